package storage

import (
	"testing"

	"port67/storage/config"
)

// A subnet's serial number increases only when a client with a name arrives, changes its name, releases its
// address, or stays silent until the address is reusable.
func TestSerial_RisesWithNames(t *testing.T) {
	domain := "dhcp.example.org"
	w := newWorld(t, office(func(c *config.Config) { c.DDNS.Domain = &domain }))
	named := func(i byte, name string) Bind {
		b := selecting(i, "10.67.0.10")
		b.Client.Hostname = name
		return b
	}
	sub, _ := w.view().Config().SubnetOf(addr("10.67.0.10"))
	last := w.view().Serial(sub.Number)
	step := func(what string, rises bool, do func()) {
		t.Helper()
		do()
		now := w.view().Serial(sub.Number)
		if rises != (now > last) || now < last {
			t.Errorf("%s: serial number %d after %d, want it to rise: %t", what, now, last, rises)
		}
		if got := w.restored().view().Serial(sub.Number); got != now {
			t.Errorf("%s: %d after a restart, want %d", what, got, now)
		}
		last = now
	}
	step("a client without a name", false, func() { w.must(selecting(2, "10.67.0.11")) })
	step("a new name", true, func() { w.must(named(1, "laptop")) })
	step("a renewal", false, func() { w.must(named(1, "laptop")) })
	step("another name", true, func() { w.must(named(1, "desktop")) })
	step("a release", true, func() { w.must(Release{Addr: addr("10.67.0.10"), Key: client(1).Key}) })
	step("it comes back", true, func() { w.must(named(1, "desktop")) })
	l, _ := w.view().Lease(addr("10.67.0.10"))
	step("its grace", false, func() { w.after(w.s.clock.Until(l.FreeFrom())-1, Tick{}) })
	step("its end", true, func() { w.after(1, Tick{}) })
	step("a node", true, func() { w.must(PutNode{Node: node("another")}) })
}
