package main

import (
	"testing"

	"github.com/goccy/go-yaml"

	"port67/ops/load"
	"port67/storage/option"
)

// For every option that the client library knows, it decodes the same value as the server, and the value is
// shown in the notation of the configuration file.
func TestProbe_ValuesInWords(t *testing.T) {
	d := option.NewDefinitions(nil, nil)
	read := 0
	for code := range uint8(255) {
		def := d.ByCode(code)
		var value any
		if err := yaml.Unmarshal([]byte(def.Example), &value); err != nil {
			t.Fatal(err)
		}
		data, _, err := d.Encode(def, value)
		if err != nil {
			continue // Sub-options and records, which the library does not know.
		}
		v, err := d.Decode(def, data)
		if err != nil {
			t.Fatalf("option %d: %v", code, err)
		}
		if load.FormatOption(code, data) != "" {
			read++
		}
		if _, got := formatOption(load.ProbeOption{Code: code, Data: data}); got != option.Format(v) {
			t.Errorf("option %d, % x: %q, want %q", code, data, got, option.Format(v))
		}
	}
	if read < 60 {
		t.Errorf("the library reads %d options, want 60 at least", read)
	}
	for _, c := range []struct {
		code              uint8
		data, name, value string
	}{
		{3, "\x0a\x46\x00\x01\x0a", "routers", "hex:0a4600010a"},
		{12, "a\x00", "host-name", "hex:6100"},
		{121, "\x21\x0a", "classless-static-route", "hex:210a"},
		{224, "abcd", "option-224", "text:abcd"},
	} {
		name, value := formatOption(load.ProbeOption{Code: c.code, Data: []byte(c.data)})
		if name != c.name || value != c.value {
			t.Errorf("option %d of % x: %s %q, want %s %q", c.code, c.data, name, value, c.name, c.value)
		}
	}
}
