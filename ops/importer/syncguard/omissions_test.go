package syncguard

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/storage/config"
)

// refusalsAfter returns the refusals for a dhcpd.conf after a person has accepted another one. Both get the
// same subnet. The resolver knows only the names that begin with "good".
func refusalsAfter(t *testing.T, accepted, next string) []Refusal {
	t.Helper()
	before := &State{}
	var refusals []Refusal
	now := &config.Config{}
	for _, text := range []string{accepted, next} {
		var failures Failures
		host := failures.Watch(Host{Lookup: func(name string) ([]netip.Addr, error) {
			if strings.HasPrefix(name, "good") {
				return []netip.Addr{netip.MustParseAddr("10.67.0.77")}, nil
			}
			return nil, &net.DNSError{Name: name, IsNotFound: true}
		}})
		file := importer.File{Name: "dhcpd.conf", Text: []byte("subnet 10.67.0.0 netmask 255.255.0.0 {}\n" + text)}
		in, err := isc.ImportFrom(isc.Sources{Files: []importer.File{file}, Lookup: host.Lookup})
		if err != nil {
			t.Fatal(err)
		}
		run := Run{Before: before, Accept: text == accepted}
		run.Begin(&in.Report, in.Config, failures.Names)
		refusals = append(run.OfFiles(), run.OfConfig(now, in.Config)...)
		refusals = append(refusals, run.Unserved()...)
		now = in.Config
		before = run.After
	}
	return refusals
}

func host(n int, address, more string) string {
	return fmt.Sprintf("host c%d { hardware ethernet 02:67:00:00:00:%02x; fixed-address %s; %s }\n", n, n, address, more)
}

func TestLosses_WhatAnAcceptedKindExcuses(t *testing.T) {
	const unsupported = "get-lease-hostnames on;"
	first := host(1, "10.67.0.11", "")
	for _, c := range []struct {
		name, accepted, next string
		want                 Guard
		line                 int
	}{
		{name: "the same statement elsewhere", accepted: "log-facility local5;", next: first + "log-facility local7;"},
		{"another statement", "log-facility local5;", "log-facility local5;\n" + unsupported, Omission, 3},
		{
			name: "a statement in each host", accepted: host(1, "10.67.0.11", unsupported),
			next: host(1, "10.67.0.11", unsupported) + host(2, "10.67.0.12", unsupported),
		},
		{name: "the same name", accepted: host(1, "bad1", ""), next: host(2, "good", "") + host(1, "bad1", "")},
		{"surplus words in another statement", "min-secs 1 s;", "min-secs 1 s;\nmax-lease-time 9 h;", Omission, 3},
		{"a longer name", host(1, "bad1", ""), host(1, "bad10", ""), LeftOut, 2},
		{"another name in an option", "option routers bad1;", "option routers bad2;", Omission, 2},
		{"a served host becomes invalid", host(2, "10.67.0.0", "") + first, host(2, "10.67.0.0", "") + host(1, "10.67.255.255", ""), Omission, 3},
		{"a served host is mistyped", host(2, "10.9.0.2", "") + first, host(2, "10.9.0.2", "") + host(1, "10.76.0.11", ""), Omission, 3},
		{name: "a further host without a card", accepted: "host a { fixed-address 10.67.0.5; }", next: "host a { fixed-address 10.67.0.5; } host b { fixed-address 10.67.0.6; }"},
		{"a further host outside the subnets", host(1, "10.9.0.1", ""), host(1, "10.9.0.1", "") + host(2, "10.9.0.2", ""), LeftOut, 3},
		{"a shared address", first, first + host(2, "10.67.0.11", ""), SharedAddress, 3},
		{name: "the same shared address", accepted: first + host(2, "10.67.0.11", ""), next: first + host(2, "10.67.0.11", "")},
		{
			"a further shared address", first + host(2, "10.67.0.11", ""),
			first + host(2, "10.67.0.11", "") + host(3, "10.67.0.11", ""), SharedAddress, 4,
		},
	} {
		got := refusalsAfter(t, c.accepted, c.next)
		if c.want == "" && len(got) > 0 {
			t.Errorf("%s: got %v, want no refusal", c.name, got)
		}
		if c.want != "" && (len(got) == 0 || got[0].Guard != c.want || got[0].Line != c.line) {
			t.Errorf("%s: got %v, want %s in line %d", c.name, got, c.want, c.line)
		}
	}
}

func TestFailures_ASilentResolverEndsTheLookups(t *testing.T) {
	var failures Failures
	asked := 0
	watched := failures.Watch(Host{Lookup: func(string) ([]netip.Addr, error) {
		asked++
		return nil, &net.DNSError{IsTimeout: true}
	}})
	for i := range 100 {
		if _, err := watched.Lookup(fmt.Sprint("c", i/2)); err == nil {
			t.Fatal("got no error")
		}
	}
	if asked != silentLookupsMax || failures.Resolver == nil {
		t.Errorf("got %d look-ups and the error %v, want %d and an error", asked, failures.Resolver, silentLookupsMax)
	}
}
