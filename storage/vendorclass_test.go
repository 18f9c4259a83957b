package storage

import (
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/lease"
)

func TestVendorClass_FollowsTheClient(t *testing.T) {
	const a = "10.67.0.10"
	w := movedLaptop(t, Level)
	with := func(b Bind, class string) Bind {
		b.VendorClass = class
		return b
	}
	long := strings.Repeat("x", lease.VendorClassMax)
	for _, step := range []struct {
		name    string
		command Command
		want    string
	}{
		{"firmware", with(selecting(1, a), "PXEClient\x00"), "PXEClient"},
		{"a renewal without a class", bindIn(Renewing, 1, a), "PXEClient"},
		{"an extension without a class", Extend{Addr: addr(a), Key: client(1).Key}, "PXEClient"},
		{"an extension", Extend{Addr: addr(a), Key: client(1).Key, VendorClass: long + "y"}, long},
		{"a system without a class", selecting(1, a), ""},
	} {
		w.must(step.command)
		if got := w.restored().lease(a).VendorClass; got != step.want {
			t.Errorf("after %s: got %q, want %q", step.name, got, step.want)
		}
	}
	if got := MinLevel(with(selecting(1, a), "MSFT 5.0")); got != feature.VendorClasses {
		t.Errorf("a vendor class needs level %d, want %d", got, feature.VendorClasses)
	}
}
