package logcodec_test

import (
	"bytes"
	"net/netip"
	"testing"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// The addresses that dualStackStory grants.
const (
	claimedAddress  = "10.67.1.60"
	formerAddress   = "10.68.1.60"
	reservedAddress = "10.67.0.100"
	hostAddress     = "2001:db8:67::1ab"
	routerPrefix    = "2001:db8:1000:ab00::"
)

// dualStackStory continues story from the time t with the feature levels 7 to 11. n1 is the only member.
func dualStackStory(t lease.Instant, n1 storage.Node) []storage.Entry {
	addr := netip.MustParseAddr
	one := func(at lease.Instant, c ...storage.Command) storage.Entry {
		return storage.Entry{At: at, Commands: c}
	}
	upgrade := func(at lease.Instant, level uint32) storage.Entry {
		n1.Level = level
		return one(at, storage.PutNode{Node: n1}, storage.SetLevel{Level: level})
	}
	card := func(last byte) storage.Client {
		hardware := []byte{2, 0x67, 0, 0, 0, last}
		return storage.Client{Key: lease.HardwareKey(1, hardware), HType: 1, CHAddr: string(hardware)}
	}
	bind := func(c storage.Client, link, a string, bits uint8) storage.Bind {
		return storage.Bind{Client: c, Link: link, Addr: addr(a), Bits: bits, Mode: storage.Selecting}
	}
	laptop := card(6)
	laptop.Hostname = "laptop"
	host := card(7)
	host.Key = lease.AddressesKey(1, []byte("\x00\x04router"))
	router := card(7)
	router.Key = lease.PrefixesKey(1, []byte("\x00\x04router"))
	withIPv6 := n1
	withIPv6.Level = 9
	withIPv6.Addresses6 = []netip.Addr{addr("2001:db8:67::2")}
	level10 := withIPv6
	level10.Level = 10
	level11 := withIPv6
	level11.Level = 11
	bootHost := reservation.Record{
		Subnet:   netip.MustParsePrefix("10.67.0.0/16"),
		Address:  addr("10.67.0.102"),
		Hardware: [][]byte{{2, 0x67, 0, 0, 0, 11}},
		Extras:   [][]byte{{10, 67, 0, 69}, []byte("boot"), []byte("ipxe.efi")},
	}
	withNames := dualStackConfig()
	withNames.AlwaysSend6 = []uint16{39}
	return []storage.Entry{
		upgrade(t, 7),
		one(t+1,
			storage.EndRecovery{TookOver: 7},
			storage.EndRecovery{Author: "anna"},
			storage.DrainNode{ID: n1.ID, Drained: true, Cause: storage.DrainForStop},
			storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: bootHost}}}),
		upgrade(t+10, 8),
		one(t+11, storage.SetConfig{Expected: 1, Config: dualStackConfig(), Source: "subnets: …\n"}),
		one(t+12, bind(card(9), "10.67.0.0/16", reservedAddress, 0)),
		one(t+13, storage.Extend{Addr: addr(reservedAddress), Key: card(9).Key, OnlyEvent: true}),
		upgrade(t+20, 9),
		one(t+21, storage.PutNode{Node: withIPv6}),
		one(t+22, storage.Batch{Commands: []storage.Command{
			bind(host, "2001:db8:67::/64", hostAddress, 0),
			bind(router, "2001:db8:67::/64", routerPrefix, 56),
		}}),
		one(t+23, bind(laptop, "10.67.0.0/16", claimedAddress, 0)),
		one(t+24, bind(laptop, "10.68.0.0/16", formerAddress, 0)),
		one(t+26, storage.Extend{Addr: addr(claimedAddress), Key: laptop.Key, Booted: t + 25}),
		one(t+30, storage.PutNode{Node: level10}, storage.SetLevel{Level: 10}),
		one(t+31, storage.Audited{
			Origin:  access.Origin{Author: "anna", Role: access.Operator, Method: "ConfigService/ApplyConfig"},
			Command: storage.SetConfig{Expected: 2, Config: withNames, Source: "subnets: …\n"},
			Diff:    sampleValues(),
		}),
		one(t+40, storage.BeginRecovery{Term: 8, Since: t + 35, Wall: 1_800_000_600}),
		one(t+50, storage.PutNode{Node: level11}, storage.SetLevel{Level: 11}),
	}
}

// sampleValues returns the old and new values of an audit record, in their stored form.
func sampleValues() access.Stored {
	const text = "4:salt,1:0,6:global,7:changed,1:1,12:always-send6,0:,11:client-fqdn,"
	return access.Stored{Text: text, Restricted: true}
}

// dualStackConfig adds names, a second link, IPv6 and the keys of levels 7 and 8 to goldenConfig.
func dualStackConfig() *config.Config {
	between := func(first, last string) config.AddrRange {
		return config.AddrRange{First: netip.MustParseAddr(first), Last: netip.MustParseAddr(last)}
	}
	c := goldenConfig()
	c.Lease.Max = c.Lease.Default
	c.Lease.Single = true
	c.DDNS.Domain = new("example.org")
	c.Identity.OldDeviceGone = new(true)
	c.Subnets[0].Reservations[0].Keep = true
	c.Subnets = append(c.Subnets,
		config.Subnet{
			Prefix: netip.MustParsePrefix("10.68.0.0/16"),
			Pools:  []config.Pool{{Range: between("10.68.1.10", "10.68.1.200")}},
		},
		config.Subnet{
			Prefix: netip.MustParsePrefix("2001:db8:67::/64"),
			Pools: []config.Pool{
				{Range: between("2001:db8:67::100", "2001:db8:67::1ff")},
				{Range: between("2001:db8:1000::", "2001:db8:1000:ffff:ffff:ffff:ffff:ffff"), Length: 56},
			},
		})
	return c
}

// TestGolden_TheSampleHasTheLatestLevel fails if a new feature level has no entries in the story. The sample
// of the release would otherwise repeat that of its predecessor, and protect none of the new data.
func TestGolden_TheSampleHasTheLatestLevel(t *testing.T) {
	s, _ := replay(t, next)
	if level := storage.ViewOf(s).Level(); level != storage.Level {
		t.Errorf("the sample ends at feature level %d, want %d: append entries with the new data to the story, "+
			"and run this package's tests with -update", level, storage.Level)
	}
}

// TestGolden_TheSnapshotHasTheDualStackSite fails if a refusal has kept a stored field out of the sample.
func TestGolden_TheSnapshotHasTheDualStackSite(t *testing.T) {
	s, err := storage.Restore(bytes.NewReader(read(t, golden(next, ".snapshot"))))
	if err != nil {
		t.Fatal(err)
	}
	v := storage.ViewOf(s)
	for address, wanted := range map[string]func(lease.Lease) bool{
		claimedAddress:  func(l lease.Lease) bool { return l.Claimed != 0 },
		formerAddress:   func(l lease.Lease) bool { return l.Moved },
		reservedAddress: func(l lease.Lease) bool { return l.Reserved },
		hostAddress:     func(l lease.Lease) bool { return l.Client.IsIA() },
		routerPrefix:    func(l lease.Lease) bool { return l.Bits == 56 },
	} {
		if l, _ := v.Lease(netip.MustParseAddr(address)); l.Status != lease.Bound || !wanted(l) {
			t.Errorf("the lease of %s is %+v", address, l)
		}
	}
	if n1 := v.Nodes()[0]; len(n1.Addresses6) == 0 {
		t.Errorf("node %s has no IPv6 address", n1.Name)
	}
	trail := v.Trail()
	if got := trail.Last().Diff.Stored; got != sampleValues() {
		t.Errorf("the last audit record has the values %+v", got)
	}
	if len(v.Config().Config.AlwaysSend6) == 0 || v.Recovery() == 0 {
		t.Errorf("got always-send6 %v and a recovery until %d, want both", v.Config().Config.AlwaysSend6,
			v.Recovery())
	}
}
