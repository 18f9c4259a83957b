package listen

import (
	"fmt"
	"maps"
	"net/netip"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// DNS queries are answered at the IPv6 addresses of served interfaces, including those without IPv4.
func TestListener_Addresses6(t *testing.T) {
	at := func(p string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(p)} }
	l := &Listener{links: new(links)}
	l.links.current.Store(&table{sorted: []*link{
		{served: true, prefixes6: at("2001:db8:1::2/64")},
		{prefixes6: at("2001:db8:2::2/64")},
		{served6: true, prefixes6: at("2001:db8:3::2/64")},
	}})
	if got, want := fmt.Sprint(l.Addresses6()), "[2001:db8:1::2 2001:db8:3::2]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLastingAddresses6(t *testing.T) {
	tableWith := func(flagsOf map[string]int) *table {
		served := &link{index: 1, served6: true}
		out := &table{byIndex: map[int]*link{1: served}, sorted: []*link{served}, local: map[netip.Addr]bool{}}
		for text, flags := range flagsOf {
			a, err := netlink.ParseAddr(text)
			if err != nil {
				t.Fatal(err)
			}
			a.LinkIndex = 1
			a.Flags = flags
			out.add(*a)
		}
		return out
	}
	all := tableWith(map[string]int{
		"2001:db8::2/64": unix.IFA_F_PERMANENT, "2001:db8::3/64": unix.IFA_F_PERMANENT | unix.IFA_F_DADFAILED,
		"fe80::2/64":        unix.IFA_F_PERMANENT,
		"2001:db8::aaaa/64": unix.IFA_F_TEMPORARY, "2001:db8::1:5/128": unix.IFA_F_PERMANENT,
		"2001:db8::1:6/64": 0,
	})
	if got, want := fmt.Sprint(all.lastingAddresses6()), "[2001:db8::2 2001:db8::3]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := fmt.Sprint(all.furtherAddresses()), "map[2001:db8::1:5:{true } 2001:db8::1:6:{false }]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	static := map[string]int{
		"2001:db8::2/64": unix.IFA_F_PERMANENT, "2001:db8::3/64": unix.IFA_F_PERMANENT,
		"2001:db8::1:5/128": unix.IFA_F_PERMANENT, "2001:db8::1:6/64": 0,
	}
	if !all.same(tableWith(static)) {
		t.Error("the end of a temporary address is reported as a change")
	}
	for gone := range static {
		rest := maps.Clone(static)
		delete(rest, gone)
		if all.same(tableWith(rest)) {
			t.Errorf("the end of the lasting address %s is not reported as a change", gone)
		}
	}
}

// An IPv4 address of an interface that is not served counts only on the link of a served interface.
func TestFurtherAddresses_IPv4(t *testing.T) {
	w := newWorld(t)
	w.second()
	w.address("srv1", "10.67.0.9/32")
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}})
	got := l.FurtherAddresses()
	maps.DeleteFunc(got, func(a netip.Addr, _ FurtherAddress) bool { return a.Is6() })
	if len(got) != 1 || !got[netip.MustParseAddr("10.67.0.9")].Static {
		t.Errorf("got %v, want only the static address 10.67.0.9", got)
	}
}
