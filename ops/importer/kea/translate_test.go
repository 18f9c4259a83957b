package kea_test

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
)

// valueOf converts the JSON content of Dhcp4 to a Value, giving each value its own line number.
func valueOf(t *testing.T, src string) *importer.Value {
	t.Helper()
	line := 0
	tokens := json.NewDecoder(strings.NewReader(src))
	var read func(element string) *importer.Value
	read = func(element string) *importer.Value {
		line++
		at := importer.Place{File: "other.conf", Line: line, Column: 1, Element: element}
		token, err := tokens.Token()
		if err != nil {
			t.Fatalf("%v in %s", err, src)
		}
		v := &importer.Value{Place: at, Form: importer.List}
		switch word := token.(type) {
		case string:
			return importer.NewText(at, word)
		case float64:
			return importer.NewNumber(at, uint64(word))
		case bool:
			return importer.NewTruth(at, word)
		case json.Delim:
			if word == '{' {
				v.Form = importer.Object
			}
		}
		for tokens.More() {
			if v.Form == importer.List {
				v.Items = append(v.Items, read(element))
				continue
			}
			key, _ := tokens.Token()
			v.Set(key.(string), read(key.(string)))
		}
		_, _ = tokens.Token() // The closing bracket.
		return v
	}
	return read("")
}

// TestTranslate_ExcludedClasses checks that not-NAME in a guard excludes the clients of NAME, and that an
// element is omitted if the class that it excludes is not imported.
func TestTranslate_ExcludedClasses(t *testing.T) {
	noPhones := func(c *config.Config) []config.Problem {
		for i := range c.Classes {
			if c.Classes[i].Name == "bad" {
				return []config.Problem{{Path: "classes[" + string(rune('0'+i)) + "]", Text: "is not to be had"}}
			}
		}
		return nil
	}
	out := kea.Translate(valueOf(t, `{
		"client-classes": [
			{"name": "phones", "test": "option[60].hex == 'phone'"},
			{"name": "bad", "test": "option[60].hex == 'bad'"},
			{"name": "lost", "test": "no(expression"},
			{"name": "two", "test": "option[60].hex == '2'"}, {"name": "not-two", "test": "option[60].hex == '3'"}],
		"option-data": [
			{"name": "domain-name", "data": "a.example.org", "client-classes": ["not-phones"]},
			{"name": "host-name", "data": "a", "client-classes": ["not-bad"]}],
		"subnet4": [{"subnet": "10.67.0.0/24", "client-class": "not-KNOWN", "pools": [
			{"pool": "10.67.0.10-10.67.0.19", "client-class": "not-phones"},
			{"pool": "10.67.0.20-10.67.0.29", "client-classes": ["two", "not-phones"]},
			{"pool": "10.67.0.30-10.67.0.39", "client-classes": ["not-bad", "not-phones"]},
			{"pool": "10.67.0.40-10.67.0.49", "client-classes": ["bad", "not-phones"]},
			{"pool": "10.67.0.50-10.67.0.59", "client-classes": ["not-lost"]},
			{"pool": "10.67.0.60-10.67.0.69", "client-classes": ["lost", "not-phones"]},
			{"pool": "10.67.0.70-10.67.0.79", "client-class": "not-two"},
			{"pool": "10.67.0.80-10.67.0.89", "client-classes": ["ALL", "not-phones"]}]}]}`), noPhones)
	s := out.Config.Subnets[0]
	got := map[string][]string{"subnet": s.Classes}
	for _, p := range s.Pools {
		got[p.Range.First.String()] = p.Classes
	}
	want := map[string][]string{
		"subnet": {"not-known"}, "10.67.0.10": {"not-phones"}, "10.67.0.20": {"two", "not-phones"},
		"10.67.0.80": {"not-phones"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("guards: got %v, want %v\n%s", got, want, out.Report.Text(importer.Changed, importer.Omitted))
	}
	if g := out.Config.Guarded; len(g) != 1 || !reflect.DeepEqual(g[0].Classes, []string{"not-phones"}) {
		t.Errorf("class-specific options: %v", g)
	}
	if n := len(out.Config.Classes); n != 3 {
		t.Errorf("%d classes, want 3: a guard must not create a class", n)
	}
}

// TestTranslate_SubnetInSubnet checks that the contents of an omitted subnet are omitted too, and that its
// reserved addresses are excluded.
func TestTranslate_SubnetInSubnet(t *testing.T) {
	out := kea.Translate(valueOf(t, `{"subnet4": [
		{"subnet": "10.67.0.0/16", "pools": [{"pool": "10.67.0.10-10.67.9.250"}]},
		{"subnet": "10.67.5.0/24", "pools": [{"pool": "10.67.5.100-10.67.5.199"}],
			"reservations": [{"hw-address": "02:67:00:00:00:01", "ip-address": "10.67.5.7"}]}]}`))
	if n := len(out.Config.Subnets); n != 1 {
		t.Fatalf("%d subnets, want 1", n)
	}
	s := out.Config.Subnets[0]
	host := netip.MustParseAddr("10.67.5.7")
	if len(s.Pools) != 1 || len(s.Reservations) != 0 || len(s.Exclude) != 1 || !s.Exclude[0].Contains(host) {
		t.Errorf("pools %v, reservations %v, excluded %v", s.Pools, s.Reservations, s.Exclude)
	}
}

// TestTranslate_SubnetsOnAnInterface checks that subnets keep their interface, so that a client is in the
// first subnet that admits it, as in Kea.
func TestTranslate_SubnetsOnAnInterface(t *testing.T) {
	got := kea.Translate(valueOf(t, `{ "host-reservation-identifiers": [ "circuit-id", "duid", "hw-address" ],
		"client-classes": [ { "name": "phones", "test": "option[60].hex == 'x'" } ],
		"subnet4": [
			{ "subnet": "192.0.2.0/24", "interface": "eth1", "client-class": "phones", "relay": { "ip-addresses": [ "0.0.0.0" ] },
				"reservations": [ { "duid": "00:03:00:01:02:67", "ip-address": "192.0.2.9" }, { "circuit-id": "01" } ] },
			{ "subnet": "192.0.3.0/24", "interface": "eth1" },
			{ "subnet": "192.0.4.0/24", "interface": "" } ] }`))
	c := got.Config
	if len(c.SharedNetworks) > 0 || len(c.Subnets) != 3 {
		t.Fatalf("%d shared networks, %d subnets, want none and 3", len(c.SharedNetworks), len(c.Subnets))
	}
	for i, want := range [][]string{{"eth1"}, {"eth1"}, nil} {
		if got := c.Subnets[i].Interfaces; !slices.Equal(got, want) {
			t.Errorf("%s is on %v, want %v", c.Subnets[i].Prefix, got, want)
		}
	}
	if r := c.Subnets[0].Reservations[0]; len(r.DUID) != 1 || len(r.DUID[0]) != 6 {
		t.Errorf("reserved for %+v, want a DUID of 6 octets", r)
	}
	want := []config.Identifier{config.ByCircuitID, config.ByClientID, config.ByHardware}
	if !slices.Equal(c.ReservationIdentifiers, want) {
		t.Errorf("looked for by %v, want %v", c.ReservationIdentifiers, want)
	}
	for _, r := range got.Report.Entries {
		if r.Verdict == importer.Omitted {
			t.Errorf("not imported: %+v", r)
		}
	}
}

// TestTranslate_HostWithTwoInterfaces checks that reservations with the same address are merged, with one
// name per interface.
func TestTranslate_HostWithTwoInterfaces(t *testing.T) {
	out := kea.Translate(valueOf(t, `{"subnet4": [{"subnet": "10.67.0.0/24", "reservations": [
		{"hw-address": "02:67:00:00:00:01", "ip-address": "10.67.0.7", "hostname": "laptop"},
		{"hw-address": "02:67:00:00:00:02", "ip-address": "10.67.0.7", "hostname": "laptop_wifi"}]}]}`))
	r := out.Config.Subnets[0].Reservations
	if len(r) != 1 || len(r[0].Hardware) != 2 || !reflect.DeepEqual(r[0].Hostnames, []string{"laptop", "laptop_wifi"}) {
		t.Errorf("reservations %+v", r)
	}
}

// TestTranslate_ByClass checks that class-specific settings stay at their level, and are omitted if their
// class is missing.
func TestTranslate_ByClass(t *testing.T) {
	out := kea.Translate(valueOf(t, `{
		"client-classes": [{"name": "efi", "test": "option[93].hex == 0x0007"}],
		"by-class": [{"client-classes": ["efi"], "boot-file-name": "all.efi"}],
		"subnet4": [{"subnet": "10.67.0.0/24", "by-class": [
			{"client-classes": ["efi"], "next-server": "10.67.0.9", "renew-timer": 60, "valid-lifetime": 600,
				"option-data": [{"name": "domain-name", "data": "efi.example.org"}]},
			{"client-classes": ["not-efi"], "boot-file-name": "pxe.0"},
			{"client-classes": ["lost"], "boot-file-name": "lost.0"}]}]}`))
	c := out.Config
	if len(c.ByClass) != 1 || c.ByClass[0].BootFile != "all.efi" {
		t.Errorf("global: %+v", c.ByClass)
	}
	s := c.Subnets[0].ByClass
	if len(s) != 2 || s[0].NextServer != netip.MustParseAddr("10.67.0.9") || *s[0].T1After != 60 ||
		*s[0].Lease.Default != 600 || len(s[0].Options) != 1 || s[1].Classes[0] != "not-efi" {
		t.Errorf("in the subnet: %+v", s)
	}
	if text := out.Report.Text(importer.Omitted); !strings.Contains(text, "class lost") {
		t.Errorf("the report does not mention the settings for the missing class:\n%s", text)
	}
}
