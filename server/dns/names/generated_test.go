package names

import (
	"net/netip"
	"slices"
	"testing"

	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const generating = `ddns: {domain: lab.example.org, generate: ip}
reservations: [{hardware: "02:67:01:00:00:07", hostname: door}]
subnets:
  - prefix: 10.67.0.0/22
    pools: [10.67.1.0-10.67.1.255]
    reservations:
      - {hardware: "02:67:01:00:00:08", address: 10.67.1.8, hostname: db-1}
      - {hardware: "02:67:01:00:00:09", address: 10.67.1.9}
      - {hardware: "02:67:01:00:00:63", address: 10.67.0.99, hostname: ip-10-67-1-10}
  - {prefix: 10.68.0.0/24, pools: [10.68.0.10-10.68.0.99], ddns: {generate: off}}
  - prefix: 2001:db8:67::/64
    pools: ["2001:db8:67::/64", {range: "2001:db8:6700::/48", length: 56}]
`

func newGeneratingSite(t *testing.T) site {
	t.Helper()
	s := newSite(t)
	conf, problems := configfile.Decode("dhcp.yaml", []byte(generating))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	change := storage.SetConfig{Author: "test", Config: conf, Expected: storage.ViewOf(s.State).Revision()}
	if err := s.Must(change); err != nil {
		t.Fatal(err)
	}
	return s
}

// The name that a client is told resolves in both directions.
func TestGenerated_WhoGetsWhichName(t *testing.T) {
	for _, c := range []struct {
		name             string
		client           byte
		sent, addr, want string
	}{
		{"no name", 1, "", "10.67.1.1", "ip-10-67-1-1"},
		{"localhost", 1, "localhost.localdomain", "10.67.1.1", "ip-10-67-1-1"},
		{"the name of another address", 1, "IP-10-67-1-2.lab.example.org", "10.67.1.1", "ip-10-67-1-1"},
		{"the name of an IPv6 address", 1, "ip-2001-db8-67--1", "10.67.1.1", "ip-10-67-1-1"},
		{"a sent name", 1, "laptop", "10.67.1.1", "laptop"},
		{"a sent name with the prefix", 1, "ip-phone", "10.67.1.1", "ip-phone"},
		{"a name reserved for the device", 7, "", "10.67.1.7", "door"},
		{"a name reserved for the address", 8, "", "10.67.1.8", "db-1"},
		{"a reservation without a name", 9, "", "10.67.1.9", "ip-10-67-1-9"},
		{"the name is reserved for another device", 10, "", "10.67.1.10", ""},
		{"off", 1, "", "10.68.0.10", ""},
		{"off, with the name of another address", 1, "ip-10-67-1-2", "10.68.0.10", ""},
		{"IPv6", 1, "", "2001:db8:67::a:1", "ip-2001-db8-67--a-1"},
		{"IPv6, ending in zeros", 1, "", "2001:db8:67:0:1::", "ip-2001-db8-67-0-1--0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newGeneratingSite(t)
			a := netip.MustParseAddr(c.addr)
			client, _ := machine(c.client, c.sent, a.Is6())
			want := c.want
			if want != "" {
				want += ".lab.example.org"
			}
			told, has := s.bind(client, a)
			v := storage.ViewOf(s.State)
			if reverse := Of(v, a); told != want || has != want || reverse != want {
				t.Errorf("told %q, has %q, reverse %q, want %q", told, has, reverse, want)
			}
			got := Addresses(v, c.want, "lab.example.org")
			if want != "" && !slices.Equal(got, []netip.Addr{a}) {
				t.Errorf("%s resolves to %v, want %v", want, got, a)
			}
		})
	}
}

// A generated name resolves only in its own spelling, and only while its client holds the address.
func TestGenerated_NamesThatDoNotResolve(t *testing.T) {
	s := newGeneratingSite(t)
	s.bind(machine(1, "", true))
	s.bind(machine(2, "laptop", false))
	unnamed, a := machine(3, "", false)
	unnamed.Unnamed = true
	s.bind(unnamed, a)
	gone, a := machine(4, "", false)
	s.bind(gone, a)
	if err := s.Must(storage.Release{Addr: a, Key: gone.Key}); err != nil {
		t.Fatal(err)
	}
	for _, label := range []string{
		"ip-2001-db8-67-0--1", "ip-10-67-1-2", "ip-10-67-1-3", "ip-10-67-1-4", "ip-10-67-1-5",
	} {
		if got := Addresses(storage.ViewOf(s.State), label, "lab.example.org"); len(got) > 0 {
			t.Errorf("%s resolves to %v, want nothing", label, got)
		}
	}
}

// Secondary servers learn of a generated name from the serial number of the zone.
func TestGenerated_RaisesTheSerial(t *testing.T) {
	s := newGeneratingSite(t)
	v := storage.ViewOf(s.State)
	zone := v.Config().SerialsOf("lab.example.org")
	before := v.HighestSerial(zone)
	s.bind(machine(1, "", false))
	if after := v.HighestSerial(zone); after == before {
		t.Errorf("the serial number stays %d", after)
	}
}

func TestGenerated_NotForADelegatedPrefix(t *testing.T) {
	conf := storage.ViewOf(newGeneratingSite(t).State).Config()
	for _, addr := range []string{"2001:db8:6700:100::", "2001:db8:67::"} {
		l := lease.Lease{Addr: netip.MustParseAddr(addr), Bits: 56, Status: lease.Bound}
		if got := conf.GeneratedName(&l); got != "" {
			t.Errorf("%s/56 is called %s, want no name", addr, got)
		}
	}
}
