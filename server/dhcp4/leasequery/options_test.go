package leasequery

import (
	"slices"
	"testing"

	"port67/storage/config"
	"port67/storage/option/opt4"
)

// A site's value in a code of leasequery is for clients, and never reaches a requester.
func TestValue_RFC6926_6_2_KeepsItsMeaning(t *testing.T) {
	const ours, unrelated = "ftpservers=10.67.0.5", 161
	w := newWorld(t)
	c := *w.view().Config().Config
	c.Options = nil
	for _, code := range []uint8{91, 92, 151, 152, 153, 154, 155, 156, 157, unrelated, 221} {
		c.Options = append(c.Options, config.Option{Code: code, Data: []byte(ours)})
	}
	compiled, problems := config.Compile(&c)
	if compiled == nil {
		t.Fatal(problems)
	}
	w.bind(client(1, "", ""), "10.67.0.100")
	l, _ := w.view().Lease(ip("10.67.0.100"))
	b := builder{report: &leaseReport{Lease: l, at: w.moment(), known: true, config: compiled}}
	for _, o := range c.Options {
		if got := b.value(o.Code); (string(got) == ours) != (o.Code == unrelated) {
			t.Errorf("option %d: got %q, want the site's value only in option %d", o.Code, got, unrelated)
		}
	}
	if got := b.value(opt4.State); !slices.Equal(got, []byte{stateActive}) {
		t.Errorf("got state %v, want %d", got, stateActive)
	}
}
