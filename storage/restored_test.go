package storage

import (
	"fmt"
	"net/netip"
	"os"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// noon is the wall time of the backups in these tests. Their leases last an hour, and are booked for two.
const (
	noon   = 1_800_000_000
	hour   = 3600
	day    = 24 * hour
	aKnown = "10.67.0.12"
)

// backupAtNoon returns a snapshot of w, in which the wall time is noon.
func (w *world) backupAtNoon() []byte {
	w.t.Helper()
	w.must(w.view().Checkpoint(noon))
	return w.snapshot()
}

// officeWithClient4 returns a cluster in which client 4 has aKnown.
func officeWithClient4(t *testing.T, change ...func(*config.Config)) *world {
	t.Helper()
	w := newWorld(t, office(change...))
	w.must(selecting(4, aKnown))
	return w
}

func TestRestored_ABootingDeviceGetsItsAddress(t *testing.T) {
	backup := officeWithClient4(t).backupAtNoon()
	for _, mode := range []Mode{Selecting, InitReboot, Rapid} {
		w := revivedAt(t, noon+hour, backup).restored()
		if a, r := w.view().Suitable(client(4), link, netip.Addr{}, nil, nil); a != addr(aKnown) {
			t.Errorf("client 4 would be offered %v (%v)", a, r)
		}
		w.want(HolderWaits, bindIn(Renewing, 5, aKnown)) // It cannot have got the address.
		if l := w.must(bindIn(mode, 4, aKnown)).Lease; l.Addr != addr(aKnown) || l.Restored != lease.NotRestored {
			t.Errorf("mode %d: client 4 gets %+v", mode, l)
		}
	}
}

// TestRestored_P1_WhenABookingIsUncertain: in each case the old cluster may have given the address to client
// 5. So client 4 does not get it by booting, and the client that renews it keeps it.
func TestRestored_P1_WhenABookingIsUncertain(t *testing.T) {
	plain := officeWithClient4(t).backupAtNoon()
	firmware, booting := newWorld(t, office()), selecting(4, aKnown)
	booting.Client.Firmware = true
	firmware.must(booting)
	later, advanced := officeWithClient4(t), officeWithClient4(t)
	later.backupAtNoon()
	later.after(600, Tick{})
	advanced.backupAtNoon()
	advanced.must(AdvanceTime{By: hour})
	level3 := newWorldAt(t, feature.Restore-1, office())
	level3.must(selecting(4, aKnown))
	early := SetConfig{Expected: 1, Config: office(earlyReuse)}
	level4 := newWorldAt(t, feature.Restore, office())
	level4.must(selecting(4, aKnown))
	unstated := level4.backupAtNoon()
	for name, restore := range map[string]func() *world{
		"the booking has ended":        func() *world { return revivedAt(t, noon+2*hour, plain) },
		"by a clock that runs fast":    func() *world { return revivedAt(t, noon+2*hour-60, plain) },
		"clock before the backup":      func() *world { return revivedAt(t, noon-1, plain) },
		"clock before its last entry":  func() *world { return revivedAt(t, noon+60, later.snapshot()) },
		"a backup of level 3":          func() *world { return revivedAt(t, noon, level3.backupAtNoon()) },
		"time was advanced":            func() *world { return revivedAt(t, noon+hour, advanced.snapshot()) },
		"time was advanced later":      func() *world { return revivedAt(t, noon+hour, plain, AdvanceTime{By: hour}) },
		"firmware":                     func() *world { return revivedAt(t, noon, firmware.backupAtNoon()) },
		"early-reuse":                  func() *world { return revivedAt(t, noon, officeWithClient4(t, earlyReuse).backupAtNoon()) },
		"early-reuse after the backup": func() *world { return revivedAt(t, noon, unstated, early) },
		"early-reuse in a newer file": func() *world {
			w := preparedAt(t, noon, unstated)
			w.must(early)
			return w.startedAt(noon)
		},
		"prepared in time, and started late": func() *world {
			w := preparedAt(t, noon, plain)
			w.must(SetConfig{Expected: 1, Config: office(), Wall: noon + hour})
			return w.restored().startedAt(noon + 2*hour)
		},
		"prepared twice, and started late": func() *world {
			w := preparedAt(t, noon, plain)
			w.s.identity.clusterID = "never started"
			w.s.settled.changed()
			return revivedAt(t, noon+2*hour, w.snapshot())
		},
		"deleted by force": func() *world {
			return revivedAt(t, noon, plain, DeleteLease{Addr: addr(aKnown), Force: true})
		},
		"uncertain in an earlier restore": func() *world {
			return revivedAt(t, noon, revivedAt(t, noon+2*hour, plain).lostAgain())
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, renewer := range []byte{4, 5} {
				w := restore()
				w.t = t
				w.want(Exhausted, Offer{Client: client(4), Link: link})
				w.want(HolderWaits, selecting(4, aKnown))
				w.want(HolderWaits, bindIn(InitReboot, 4, aKnown))
				c := client(4)
				if _, _, _, left := w.view().Renewal(addr(aKnown), 0, &c, 0, w.s.clock); left > 0 {
					t.Errorf("a node without a quorum would tell client 4 of %d s", left)
				}
				w.must(bindIn(Renewing, renewer, aKnown))
			}
		})
	}
}

// lostAgain returns a backup of a restored cluster, from which another one can be restored.
func (w *world) lostAgain() []byte {
	w.s.identity.clusterID = "lost again"
	w.s.settled.changed()
	return w.backupAtNoon()
}

func TestRestored_ABookingStaysCertainInASecondRestore(t *testing.T) {
	backup := revivedAt(t, noon, officeWithClient4(t).backupAtNoon()).lostAgain()
	revivedAt(t, noon+hour, backup).must(selecting(4, aKnown))
	revivedAt(t, noon+3*hour, backup).want(HolderWaits, selecting(4, aKnown))
}

// TestRestored_P3_TheEndOfTheRecoveryOpensNoBooking: the backup was taken shortly before the booking ended,
// and its age is unknown. The client may have renewed at the last moment of the old cluster.
func TestRestored_P3_TheEndOfTheRecoveryOpensNoBooking(t *testing.T) {
	old := officeWithClient4(t)
	old.after(2*hour-100, Tick{})
	for _, end := range []EndRecovery{{}, {Probe: true}} {
		w := revived(t, old.snapshot())
		w.must(end)
		w.after(hour, Tick{})
		l := w.lease(aKnown)
		if use := w.view().PoolUsage(w.s.config.AllPools()[0]); use.Bound != 1 || l.StatusAt(w.s.clock) != lease.Bound {
			t.Errorf("%d addresses are counted as bound, and the lease is %v", use.Bound, l.StatusAt(w.s.clock))
		}
		w.want(InUse, selecting(5, aKnown))
		for n := range byte(9) {
			w.must(bindIn(Rapid, 10+n, aKnown))
		}
		w.want(Exhausted, bindIn(Rapid, 5, aKnown))
		w.after(w.s.clock.Until(l.Reusable), Tick{})
		w.must(selecting(5, aKnown))
	}
}

// The first renewal goes through the log, which removes the mark. Without a quorum the client gets its booking.
func TestRestored_TheLogHearsTheFirstRenewal(t *testing.T) {
	w, c := revivedAt(t, noon, officeWithClient4(t).backupAtNoon()), client(4)
	if _, _, ok, left := w.view().Renewal(addr(aKnown), 0, &c, 0, w.s.clock); ok || left != hour {
		t.Errorf("answered without the log: %t; without a quorum %d s, want an hour", ok, left)
	}
	w.must(bindIn(Renewing, 4, aKnown))
	if _, _, ok, _ := w.view().Renewal(addr(aKnown), 0, &c, 0, w.s.clock); !ok {
		t.Error("the second renewal needs the log, too")
	}
}

// An infinite booking is certain whatever the clocks say, unless a RELEASE could have ended it.
func TestRestored_P1_InfiniteLeases(t *testing.T) {
	endless := func(c *config.Config) { c.Lease.Default, c.Lease.Max = ptrTo(lease.Infinite), ptrTo(lease.Infinite) }
	revived(t, officeWithClient4(t, endless).snapshot()).must(selecting(4, aKnown))
	revived(t, officeWithClient4(t, endless, earlyReuse).snapshot()).want(HolderWaits, selecting(4, aKnown))
}

// delegating6 adds an IPv6 subnet with addresses, and with prefixes of the given length.
func delegating6(length uint8) func(*config.Config) {
	return func(c *config.Config) {
		addresses, prefixes := netip.MustParsePrefix("2001:db8:67::/64"), netip.MustParsePrefix("2001:db8:1000::/46")
		routers := *poolOf(prefixes)
		routers.Length = length
		c.Subnets = append(c.Subnets, config.Subnet{Prefix: addresses, Pools: []config.Pool{*poolOf(addresses), routers}})
	}
}

// bind6 is a Bind on the link that delegating6 adds.
func bind6(mode Mode, c Client, a string, bits uint8) Bind {
	b := rapid6(c, a, bits)
	b.Link, b.Mode = "2001:db8:67::/64", mode
	return b
}

func TestRestored_IPv6(t *testing.T) {
	old := newWorld(t, office(delegating6(56)))
	solicits := []Bind{bind6(Rapid, host(1), "", 0), bind6(Rapid, router(1), "", 0)}
	had := []lease.Lease{old.must(solicits[0]).Lease, old.must(solicits[1]).Lease}
	backup := old.backupAtNoon()
	for i, b := range solicits {
		if l := revivedAt(t, noon+hour, backup).must(b).Lease; l.Addr != had[i].Addr || l.Bits != had[i].Bits {
			t.Errorf("got %v/%d, had %v/%d", l.Addr, l.Bits, had[i].Addr, had[i].Bits)
		}
		revivedAt(t, noon+2*hour, backup).want(Exhausted, b)
	}
}

// TestRestored_P1_OverlappingPrefixes: routers 1 and 2 have a /56 in the backup, router 2 for longer. After the
// backup the pool delegated /48s.
func TestRestored_P1_OverlappingPrefixes(t *testing.T) {
	old := newWorld(t, office(delegating6(56)))
	old.must(bind6(Selecting, router(1), "2001:db8:1000::", 56))
	old.after(hour, bind6(Selecting, router(2), "2001:db8:1000:100::", 56))
	backup, wider := old.backupAtNoon(), SetConfig{Expected: 1, Config: office(delegating6(48))}
	renewal := bind6(Renewing, router(3), "2001:db8:1000::", 48)

	w := revivedAt(t, noon+hour+600, backup) // The booking of router 2 certainly still runs.
	w.must(wider)
	w.want(HolderWaits, renewal)
	w.must(EndRecovery{})
	w.want(InUse, bind6(Selecting, router(3), "2001:db8:1000::", 48))

	w = revivedAt(t, noon+3*hour, backup) // Both may have ended.
	w.must(wider)
	w.must(renewal)
	if r := w.do(bind6(Renewing, router(2), "2001:db8:1000:100::", 56)); r.Refusal == Granted {
		t.Error("router 2 gets a part of the prefix of router 3")
	}
}

// closedFor returns for how long each pool is closed, in whole hours.
func (w *world) closedFor() map[string]lease.Seconds {
	out := map[string]lease.Seconds{}
	for _, p := range w.s.config.AllPools() {
		out[p.Range.First.String()] = w.s.clock.Until(w.view().ClosedUntil(p)) / hour
	}
	return out
}

// campus adds to the office a second pool, an unused subnet with leases of eight days, and IPv6.
func campus(c *config.Config) {
	upToADay(c)
	c.Subnets[0].Pools = append(c.Subnets[0].Pools, config.Pool{Range: span("10.67.0.30", "10.67.0.39")})
	unused := config.Subnet{
		Prefix: netip.MustParsePrefix("10.68.0.0/24"), Pools: []config.Pool{{Range: span("10.68.0.10", "10.68.0.19")}},
	}
	unused.Lease.Default, unused.Lease.Max = ptrTo(lease.Seconds(8*day)), ptrTo(lease.Seconds(8*day))
	c.Subnets = append(c.Subnets, unused)
	delegating6(56)(c)
}

func TestWaits_EachPoolByItsOwnLeases(t *testing.T) {
	old, asks := newWorld(t, office(campus)), selecting(4, "10.67.0.30")
	asks.AskedLease = 5 * hour
	old.must(asks)
	w := revived(t, old.snapshot()).restored()
	want := "map[10.67.0.10:2 10.67.0.30:10 10.68.0.10:387 2001:db8:1000:::2 2001:db8:67:::2]"
	if got := fmt.Sprint(w.closedFor()); got != want {
		t.Errorf("closed for %s hours, want %s", got, want)
	}
	w.want(Exhausted, bind6(Rapid, router(1), "", 0))
	w.after(3*hour, Tick{})
	if a := w.must(bindIn(Rapid, 5, "10.67.0.31")).Lease.Addr; !span("10.67.0.10", "10.67.0.19").Contains(a) {
		t.Errorf("a new client gets %v, want an address of the pool that is open", a)
	}
	w.want(HolderWaits, selecting(6, "10.67.0.31"))
	w.must(bind6(Rapid, host(1), "", 0))
	w.must(bind6(Rapid, router(1), "", 0))
	w.want(Exhausted, Offer{Client: client(7), Link: "10.68.0.0/24"})
}

// TestWaits_P1_ALeaseThatLeftItsPool: the pool has given a long lease for an address that is excluded by now.
func TestWaits_P1_ALeaseThatLeftItsPool(t *testing.T) {
	old, asks := newWorld(t, office(campus)), selecting(4, "10.67.0.30")
	asks.AskedLease = 5 * hour
	old.must(asks)
	old.must(SetConfig{Expected: 1, Config: office(campus, func(c *config.Config) {
		c.Subnets[0].Exclude = []config.AddrRange{span("10.67.0.30", "10.67.0.30")}
	})})
	if got := revived(t, old.snapshot()).closedFor()["10.67.0.30"]; got != 10 {
		t.Errorf("closed for %d hours, want 10", got)
	}
}

// TestWaits_P1_WhatTheConfigurationGives: the first client of a class, or with a reservation, may have come after the
// backup.
func TestWaits_P1_WhatTheConfigurationGives(t *testing.T) {
	long := config.Settings{Lease: config.LeaseTimes{Default: ptrTo(lease.Seconds(5 * hour))}}
	device := config.Reservation{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}, Settings: long}
	for name, change := range map[string]func(*config.Config){
		"class": func(c *config.Config) { c.Classes = []config.Class{{Name: "phones", Test: "true", Settings: long}} },
		"by class": func(c *config.Config) {
			c.Subnets[0].ByClass = []config.ClassSettings{{Classes: []string{config.PXE}, Settings: long}}
		},
		"reservation":        func(c *config.Config) { c.Subnets[0].Reservations = []config.Reservation{device} },
		"global reservation": func(c *config.Config) { c.Reservations = []config.Reservation{device} },
	} {
		if got := revived(t, newWorld(t, office(change)).snapshot()).closedFor()["10.67.0.10"]; got != 10 {
			t.Errorf("%s: closed for %d hours, want 10", name, got)
		}
	}
}

// TestWaits_P1_PoolsThatChange: the wait belongs to the addresses, whichever pool has them later. It also
// survives a second restore.
func TestWaits_P1_PoolsThatChange(t *testing.T) {
	w := revived(t, newWorld(t, office(campus)).snapshot())
	w.must(SetConfig{Expected: 1, Config: office(campus, func(c *config.Config) {
		c.Subnets[0].Pools[0].Range = span("10.67.0.5", "10.67.0.25")
		c.Subnets[1].Lease = config.LeaseTimes{}
		c.Subnets = append(c.Subnets, config.Subnet{
			Prefix: netip.MustParsePrefix("10.69.0.0/24"), Pools: []config.Pool{{Range: span("10.69.0.10", "10.69.0.19")}},
		})
	})})
	want := "map[10.67.0.30:2 10.67.0.5:2 10.68.0.10:387 10.69.0.10:387 2001:db8:1000:::2 2001:db8:67:::2]"
	if got := fmt.Sprint(w.closedFor()); got != want {
		t.Errorf("closed for %s hours, want %s", got, want)
	}
	if got := fmt.Sprint(revived(t, w.lostAgain()).closedFor()); got != want {
		t.Errorf("after a second restore closed for %s hours, want %s", got, want)
	}
}

// TestRestored_P16_Level3IsAsBefore continues a recovery that software of level 3 began. The digest is the one that
// the same commands gave in that software.
func TestRestored_P16_Level3IsAsBefore(t *testing.T) {
	f, err := os.Open("testdata/level3-recovery.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	s, err := Restore(f)
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, s: s, n: 1}
	if c := w.view().Checkpoint(noon); MinLevel(c) != 1 || MinLevel(Checkpoint{Wall: noon}) != 4 {
		t.Errorf("a leader at level 3 writes %+v, or a wall time needs no level 4", c)
	}
	upgraded := w.restored()
	upgraded.must(PutNode{node(nodeB)})
	upgraded.must(SetLevel{Level})
	upgraded.restored().want(Exhausted, Offer{Client: client(6), Link: link})

	w.want(HolderWaits, selecting(4, aKnown))
	w.want(Exhausted, Offer{Client: client(6), Link: link})
	w.must(bindIn(Renewing, 6, aKnown))
	w.must(SetConfig{Expected: 1, Config: office(), Wall: noon})
	w.must(AdvanceTime{By: 60})
	w.must(EndRecovery{Probe: true})
	w.must(selecting(7, "10.67.0.13"))
	const want = "54c16a4720ba468d78457ce2394b750d54db6bd044eea0f0bb46558480bc9d5f"
	if got := fmt.Sprintf("%x", w.s.Digest()); got != want {
		t.Errorf("digest %s, want %s", got, want)
	}
}

// TestRestOfBooking_P1: a node without a quorum gives a booting client only an address that no other client
// can have got.
func TestRestOfBooking_P1(t *testing.T) {
	rest := func(w *world, n byte) lease.Seconds {
		c := client(n)
		c.RelayInfo = "\x01\x02p1"
		r, _ := w.view().RestOfBooking(&c, link, netip.Addr{}, 0, w.lease(aKnown).Booked-600)
		return r.AckedTime
	}
	after := func(c Command) *world {
		w := officeWithClient4(t)
		w.must(c)
		return w
	}
	booting, atPlace := selecting(4, aKnown), selecting(4, aKnown)
	booting.Client.Firmware, atPlace.Client.RelayInfo = true, "\x01\x02p1"
	firmware := newWorld(t, office())
	firmware.must(booting)
	oneDevice := newWorld(t, office(func(c *config.Config) {
		c.Subnets[0].Reservations = []config.Reservation{
			{Address: addr(aKnown), CircuitID: [][]byte{[]byte("p1")}, OneDevice: true},
		}
	}))
	oneDevice.must(atPlace)
	backup := officeWithClient4(t).backupAtNoon()
	if own, other := rest(revivedAt(t, noon, backup), 4), rest(officeWithClient4(t), 5); own != 600 || other != 0 {
		t.Errorf("the client gets %d s and another one %d s, want 600 and 0", own, other)
	}
	for name, w := range map[string]*world{
		"early-reuse": officeWithClient4(t, earlyReuse), "firmware": firmware, "one-device": oneDevice,
		"renewals committed":  officeWithClient4(t, func(c *config.Config) { c.Renewals = config.RenewalsCommitted }),
		"released":            after(Release{Addr: addr(aKnown), Key: client(4).Key}),
		"declined":            after(Decline{Addr: addr(aKnown), Key: client(4).Key}),
		"reserved to another": after(SetConfig{Expected: 1, Config: office(printer(aKnown))}),
		"uncertain":           revived(t, backup),
	} {
		if told := rest(w, 4); told != 0 {
			t.Errorf("%s: the client gets %d s", name, told)
		}
	}
}
