package writer

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dns/ddns"
	"port67/server/dns/ddns/zonetest"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
	"port67/test/testenv"
)

const host = "files.example.org"

func span(first, last string) config.AddrRange {
	return config.AddrRange{First: netip.MustParseAddr(first), Last: netip.MustParseAddr(last)}
}

// overwriting sets conflict: overwrite, and adds an exclusion, a reservation, and IPv6 pools of addresses and
// of prefixes.
func overwriting(c *config.Config) {
	long(c)
	c.Zones[0].Conflict = config.ConflictOverwrite
	c.Subnets[0].Exclude = []config.AddrRange{span("10.67.50.1", "10.67.50.9")}
	c.Subnets[0].Reservations = []config.Reservation{{
		Hardware: [][]byte{{2, 0x67, 9, 9, 9, 9}}, Address: netip.MustParseAddr("10.67.0.200"),
	}}
	c.Subnets = append(c.Subnets, config.Subnet{
		Prefix: netip.MustParsePrefix("2001:db8:67::/64"),
		Pools: []config.Pool{
			{Range: span("2001:db8:67::1", "2001:db8:67::ff")},
			{Range: span("2001:db8:6800::", "2001:db8:6800:ffff:ffff:ffff:ffff:ffff"), Length: 56},
		},
	})
}

// claimHost gives a client the address and the name host, and returns the command that releases both.
func (w *world) claimHost(addr string) storage.Release {
	a := netip.MustParseAddr(addr)
	c := storage.Client{Hostname: "files", Key: lease.AddressesKey(1, []byte{0, 3, 0, 1, 2, 0x67})}
	if a.Is4() {
		c.HType = 1
		c.CHAddr = "\x02\x67\x01" + string(a.AsSlice()[1:])
		c.Key = lease.HardwareKey(1, []byte(c.CHAddr))
	}
	if r := w.apply(storage.Bind{Client: c, Addr: a, Mode: storage.Selecting}); r.Refusal != storage.Granted {
		w.t.Fatalf("%s is refused: %d %s", addr, r.Refusal, r.Detail)
	}
	<-time.After(10 * time.Second)
	return storage.Release{Addr: a, Key: c.Key, HType: c.HType, CHAddr: c.CHAddr}
}

// enter adds addresses to the name host, as an administrator would.
func (w *world) enter(addresses string) {
	for a := range strings.FieldsSeq(addresses) {
		w.zone(forwardZone).Add(zonetest.Address(host, a))
	}
}

// resolved returns the addresses of the name host.
func (w *world) resolved() string {
	var all []string
	for _, line := range w.zone(forwardZone).Lines() {
		if data := strings.TrimPrefix(line, host+" "); data != "DHCID" {
			all = append(all, data)
		}
	}
	return strings.Join(all, " ")
}

func (w *world) refusalOf(a netip.Addr) (why zone.Reason) {
	w.Read(func(v storage.View) {
		for _, r := range v.ZoneRecordsOf(a) {
			why = r.Refused
		}
	})
	return why
}

func TestWriter_OverwriteSparesServers(t *testing.T) {
	const four, six, spared = "10.67.1.5", "2001:db8:67::5", ""
	for _, tt := range []struct{ what, there, client, want string }{
		{"a new name", "", four, four},
		{"an address of a pool", "10.67.9.9", four, four},
		{"an address of an IPv6 pool", "2001:db8:67::9", six, six},
		{"a pool of the other family", "10.67.9.9", six, "10.67.9.9 " + six},
		{"a reserved address", "10.67.0.200", four, four},
		{"a host that has made its own IPv6 address", "10.67.9.9 2001:db8:1::9", four, four + " 2001:db8:1::9"},
		{"such a host after the end of its lease", "2001:db8:1::9", four, four + " 2001:db8:1::9"},

		{"a server in the subnet", "10.67.0.10", four, spared},
		{"a server elsewhere", "192.0.2.10", four, spared},
		{"an excluded address", "10.67.50.5", four, spared},
		{"a server with a second address in a pool", "10.67.0.10 10.67.9.9", four, spared},
		{"an IPv6 server", "2001:db8:67::1:10", six, spared},
		{"a server in a delegated prefix", "2001:db8:6800:100::10", six, spared},
		{"an IPv4 server and a DHCPv6 client", "10.67.0.10", six, spared},
		{"an IPv4 server that uses DHCPv6", "192.0.2.10 2001:db8:67::9", six, spared},
		{"an IPv6 server and a DHCPv4 client", "2001:db8:67::1:10", four, spared},
		{"an IPv6 server that uses DHCPv4", "10.67.9.9 2001:db8:67::1:10", four, spared},
	} {
		for _, marked := range []bool{true, false} {
			t.Run(fmt.Sprint(tt.what, ", dhcid ", marked), func(t *testing.T) {
				testenv.Bubble(t, func(t *testing.T) {
					w := newWorld(t, 1, func(c *config.Config) {
						overwriting(c)
						c.Zones[0].DHCID = &marked
					})
					w.enter(tt.there)
					before := w.zone(forwardZone).Lines()
					defer w.run(1)()
					release := w.claimHost(tt.client)
					why := w.refusalOf(release.Addr)
					if tt.want != spared {
						if got := w.resolved(); got != tt.want || why != 0 {
							t.Errorf("got %q and refusal %d, want %q", got, why, tt.want)
						}
						return
					}
					during := w.zone(forwardZone).Lines()
					w.apply(release)
					<-time.After(10 * time.Second)
					after := w.zone(forwardZone).Lines()
					if why != zone.Static || !slices.Equal(during, before) || !slices.Equal(after, before) {
						t.Errorf("got refusal %d, %q and after the release %q, want %q", why, during, after, before)
					}
				})
			})
		}
	}
}

// The cluster's own record is no server's record, even if its pool is gone.
func TestWriter_OverwriteReplacesItsOwnRecord(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, overwriting)
		defer w.run(1)()
		w.claimHost("10.67.90.5")
		var next config.Config
		change := storage.SetConfig{Config: &next, Author: "test"}
		w.Read(func(v storage.View) {
			next = *v.Config().Config
			change.Expected = v.Revision()
		})
		next.Subnets = slices.Clone(next.Subnets)
		next.Subnets[0].Pools = []config.Pool{{Range: span("10.67.1.0", "10.67.60.255")}}
		if r := w.apply(change); r.Refusal != storage.Granted {
			t.Fatal(r.Detail)
		}
		w.claimHost("10.67.1.5")
		if got := w.resolved(); got != "10.67.1.5" {
			t.Errorf("got %q, want 10.67.1.5", got)
		}
	})
}

// If an administrator adds an address to a client's name, the daily refresh keeps both addresses, and the end
// of the lease removes only the client's address.
func TestWriter_OverwriteRemovesOnlyItsOwnRecord(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, overwriting)
		defer w.run(1)()
		release := w.claimHost("10.67.1.5")
		w.enter("10.67.0.10")
		<-time.After(25 * time.Hour)
		if got := w.resolved(); got != "10.67.0.10 10.67.1.5" {
			t.Errorf("after the refresh: got %q, want both addresses", got)
		}
		w.apply(release)
		<-time.After(10 * time.Second)
		if got := w.resolved(); got != "10.67.0.10" {
			t.Errorf("after the release: got %q, want 10.67.0.10", got)
		}
	})
}

// The apex of a zone and a delegation have NS records, and an alias has a CNAME record.
func TestWriter_OverwriteSparesZonesAndAliases(t *testing.T) {
	for _, tt := range []struct {
		kind  ddns.Type
		there string
	}{{ddns.TypeNS, ""}, {ddns.TypeNS, "10.67.9.9"}, {ddns.TypeCNAME, ""}} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, 1, overwriting)
			w.enter(tt.there)
			w.zone(forwardZone).Add(ddns.RR{Name: host, Type: tt.kind, Class: ddns.ClassIN, Data: "\x01a\x00"})
			before := w.resolved()
			defer w.run(1)()
			why := w.refusalOf(w.claimHost("10.67.1.5").Addr)
			if got := w.resolved(); got != before || why != zone.Static {
				t.Errorf("%v: got %q and refusal %d, want %q", tt, got, why, before)
			}
		})
	}
}

func TestWriter_OverwriteWaitsForAFailedQuery(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, overwriting)
		w.enter("10.67.9.9")
		w.unread = host
		defer w.run(1)()
		w.claimHost("10.67.1.5")
		if got := w.resolved(); got != "10.67.9.9" {
			t.Errorf("got %q, want the record unchanged", got)
		}
	})
}

// After a migration, the zone has an old record for every client.
func TestWriter_OverwriteManyNames(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const clients = 1000
		w := newWorld(t, 1, overwriting)
		var servers []string
		for n := range clients {
			label, old := fmt.Sprint("client-", n), "10.67.9.9"
			if n%100 == 0 {
				old = "10.67.0.10"
				servers = append(servers, label+".example.org "+old)
			}
			w.zone(forwardZone).Add(zonetest.Address(label+".example.org", old))
			w.bind(n, label)
		}
		defer w.run(1)()
		<-time.After(time.Minute)
		w.judge(servers, true)
	})
}
