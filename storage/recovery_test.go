package storage

import (
	"bytes"
	"math/rand"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// revived returns a new cluster that is restored from a snapshot. later holds the commands that the old
// cluster is known to have applied after the snapshot.
func revived(t rapid.TB, snapshot []byte, later ...Command) *world {
	t.Helper()
	return revivedAt(t, 0, snapshot, later...)
}

// revivedAt is revived on a machine whose clock shows wall.
func revivedAt(t rapid.TB, wall int64, snapshot []byte, later ...Command) *world {
	t.Helper()
	s, err := Restore(bytes.NewReader(snapshot))
	if err != nil {
		t.Fatal(err)
	}
	s.Foresee(Entry{At: s.clock, Commands: later})
	r := s.Revive(Found{ClusterID: "another", CACert: []byte{3}, CAKey: []byte{4}, Node: node(nodeB)}, wall)
	if r.Refusal != Granted {
		t.Fatalf("refused as %d: %s", r.Refusal, r.Detail)
	}
	for _, err := range Check(s) {
		t.Error(err)
	}
	return &world{t: t, s: s, n: 1}
}

// TestRevive_OnlyWhoUsesAnAddressHasIt: after a backup was taken client 2 was bound, and client 1, which the backup
// knows, lost its address to client 3.
func TestRevive_OnlyWhoUsesAnAddressHasIt(t *testing.T) {
	conf := modelConfig()
	conf.Lease.Max = conf.Lease.Default
	old := newWorld(t, conf)
	old.must(selecting(4, "10.67.0.12"))
	w := revived(t, old.snapshot())
	end := w.view().Recovery()
	if want := w.s.clock + 2*modelLease; end <= w.s.clock+modelLease || end > want {
		t.Errorf("recovery until %d, want one lease and its grace after %d", end, w.s.clock)
	}
	w.want(HolderWaits, selecting(5, "10.67.0.13"))
	w.want(Exhausted, Offer{Client: client(5), Link: link})
	w.want(HolderWaits, bindIn(InitReboot, 4, "10.67.0.12")) // Another client may have the address by now.
	w.must(bindIn(Renewing, 3, "10.67.0.12"))
	w.must(bindIn(Rebinding, 2, "10.67.0.11"))
	w.want(InUse, bindIn(Renewing, 4, "10.67.0.12"))
	w.must(bindIn(InitReboot, 2, "10.67.0.11")) // This cluster made the booking.
	w.must(selecting(modelOwner, modelOwned))
	if a, r := w.view().Suitable(client(5), link, netip.Addr{}, nil, nil); r != Exhausted {
		t.Errorf("a new client would be offered %v", a)
	}
	w.after(w.s.clock.Until(end), Tick{})
	if w.view().Recovery() != 0 {
		t.Error("the recovery does not end")
	}
	w.must(selecting(5, "10.67.0.13"))
}

// TestRevive_P1_P5_ReservedWhileInUse: an address was reserved for client 1 while client 3 held it. The
// backup shows this, so client 1 waits as it would have. If client 1 renews the address, the old cluster must
// have given it the address since.
func TestRevive_P1_P5_ReservedWhileInUse(t *testing.T) {
	const a = "10.67.0.12"
	old := newWorld(t, office())
	booked := old.must(selecting(3, a)).Lease
	old.must(SetConfig{Expected: 1, Config: office(printer(a))})
	w := revived(t, old.snapshot())
	w.want(Exhausted, Offer{Client: client(1), Link: link})
	w.want(HolderWaits, selecting(1, a))
	w.want(HolderWaits, bindIn(Renewing, 3, a))
	w.after(w.s.clock.Until(booked.Reusable), Tick{})
	if w.view().Recovery() == 0 {
		t.Fatal("the recovery is over: this tests nothing")
	}
	w.must(selecting(1, a))
	w = revived(t, old.snapshot())
	w.must(bindIn(Renewing, 1, a))
	old.s.level = feature.First // A release without this check.
	old.s.settled.changed()
	revived(t, old.snapshot()).want(HolderWaits, selecting(1, a))
}

// TestRevive_LastsAsLongAsLeasesThatWereTold: clients may ask for a hundred times the default lease time, but
// none has. New clients wait for the default time. After that they are offered probed addresses, until the
// longest possible lease has ended.
func TestRevive_LastsAsLongAsLeasesThatWereTold(t *testing.T) {
	conf := modelConfig()
	conf.Lease.Max = ptrTo(lease.Seconds(100 * modelLease))
	old := newWorld(t, conf)
	old.must(selecting(4, "10.67.0.12"))
	w := revived(t, old.snapshot())
	usual, longest := w.view().Recovery(), w.view().Doubt()
	if usual > w.s.clock+2*modelLease || longest < w.s.clock+100*modelLease {
		t.Errorf("recovery for %d s, doubt for %d s: want some %d and %d", usual-w.s.clock, longest-w.s.clock, modelLease,
			100*modelLease)
	}
	w = w.restored()
	w.after(w.s.clock.Until(usual), Tick{})
	if w.view().Recovery() != 0 || w.view().Doubt() != longest {
		t.Errorf("after the recovery: %d, doubt until %d, want 0 and %d", w.view().Recovery(), w.view().Doubt(), longest)
	}
	w.must(selecting(5, "10.67.0.13"))
	asks := selecting(6, "10.67.0.14")
	asks.AskedLease = 20 * modelLease // If one client got such a lease, others may have, too.
	old.must(asks)
	if w = revived(t, old.snapshot()); w.view().Recovery() < w.s.clock+20*modelLease {
		t.Errorf("recovery for %d s, though a client was told %d", w.view().Recovery()-w.s.clock, 20*modelLease)
	}
	w.must(EndRecovery{Probe: true})
	if w.view().Recovery() != 0 || w.view().Doubt() == 0 {
		t.Error("an operator ended the recovery and wants addresses probed: they are not")
	}
	w.must(EndRecovery{})
	if w.view().Doubt() != 0 {
		t.Error("an operator ended the recovery: addresses are probed still")
	}
}

// TestRevive_Foreseen: leases that were granted after the restored moment stay valid for their full lease
// time.
func TestRevive_Foreseen(t *testing.T) {
	conf := modelConfig()
	conf.Lease.Max = ptrTo(lease.Seconds(100 * modelLease))
	old := newWorld(t, conf)
	asks := selecting(6, "10.67.0.14")
	asks.AskedLease = 20 * modelLease
	w := revived(t, old.snapshot(), asks)
	if w.view().Recovery() < w.s.clock+20*modelLease {
		t.Errorf("recovery for %d s, though a client was told %d", w.view().Recovery()-w.s.clock, 20*modelLease)
	}
}

// TestRevive_PoolsOfBOOTPClients: BOOTP clients may have got a permanent address after the backup. Only their
// pool waits for an operator.
func TestRevive_PoolsOfBOOTPClients(t *testing.T) {
	on, conf := true, modelConfig()
	conf.Subnets[0].Pools = append(conf.Subnets[0].Pools, config.Pool{
		Range: span("10.67.0.30", "10.67.0.39"), Settings: config.Settings{BOOTP: config.BOOTPSettings{Dynamic: &on}},
	})
	old := newWorld(t, conf)
	known := old.must(booted(4)).Lease.Addr
	snapshot := old.snapshot()
	lost := old.must(booted(5)).Lease.Addr
	w := revived(t, snapshot).restored()
	if end := w.view().Recovery(); end > w.s.clock+2*modelLease {
		t.Fatalf("recovery for %d s, want one lease and its grace", end-w.s.clock)
	}
	w.after(w.s.clock.Until(w.view().Recovery()), Tick{})
	w.must(selecting(6, "10.67.0.14"))
	w.want(HolderWaits, selecting(7, lost.String()))
	w.want(Exhausted, booted(8))
	if got := w.must(booted(4)).Lease.Addr; got != known {
		t.Errorf("a BOOTP client that the backup knows gets %v, had %v", got, known)
	}
	if slow := w.view().SlowPools(); len(slow) != 1 || slow[0].Until != lease.Never || !slow[0].Contains(lost) {
		t.Errorf("pools that wait: %v", slow)
	}
	w.must(EndRecovery{Probe: true})
	if w.view().Doubt() != lease.Never || w.view().SlowPools() != nil {
		t.Error("an operator ended the recovery and wants addresses probed: they are not, or not given at all")
	}
	w.must(selecting(7, lost.String()))
}

func TestRevive_EndsOnAnOperatorsWord(t *testing.T) {
	endless := modelConfig()
	endless.Lease.Default, endless.Lease.Max = ptrTo(lease.Infinite), ptrTo(lease.Infinite)
	w := revived(t, newWorld(t, endless).snapshot())
	if w.view().Recovery() != lease.Never {
		t.Errorf("recovery until %d, though leases have no end", w.view().Recovery())
	}
	w.want(HolderWaits, selecting(5, "10.67.0.13"))
	w = w.restored()
	w.must(EndRecovery{Author: "anna"})
	w.must(selecting(5, "10.67.0.13"))
}

// TestRevive_KeepsWhatIsNotOfTheOldCluster: data that is specific to the old cluster is dropped, and the rest
// is kept.
func TestRevive_KeepsWhatIsNotOfTheOldCluster(t *testing.T) {
	old := newWorld(t, modelConfig())
	old.must(AddToken{Hash: [32]byte{1}, Expires: old.s.clock + 100})
	v := revived(t, old.snapshot()).view()
	if v.ClusterID() != "another" || len(v.Nodes()) != 1 || len(v.Tokens()) != 0 {
		t.Errorf("cluster %s of %v with tokens %v", v.ClusterID(), v.Nodes(), v.Tokens())
	}
	if v.Revision() != 1 || len(v.History()) != 1 {
		t.Errorf("revision %d, history %v", v.Revision(), v.History())
	}
}

// TestRevive_P1_OutlastsWhatIsKnown: the recovery outlasts a known lease, even one that is longer than the
// configuration allows.
func TestRevive_P1_OutlastsWhatIsKnown(t *testing.T) {
	conf := modelConfig()
	conf.Lease.Max = conf.Lease.Default
	old := newWorld(t, conf)
	usual := revived(t, old.snapshot()).view().Recovery()
	longer := modelConfig()
	longer.Lease.Default = ptrTo(lease.Seconds(100 * modelLease))
	longer.Lease.Max = longer.Lease.Default
	change := Audited{Command: SetConfig{Config: longer}}
	if end := revived(t, old.snapshot(), change).view().Recovery(); end < usual+99*modelLease {
		t.Errorf("recovery until %d, and until %d where clients were told a hundred times as much later", usual, end)
	}
	again := revived(t, old.snapshot(), change)
	want := again.view().Recovery()
	again.s.identity.clusterID = "lost again"
	again.s.settled.changed()
	if end := revived(t, again.snapshot()).view().Recovery(); end < want {
		t.Errorf("recovery until %d, and until %d after a second loss", want, end)
	}
	taken := take(5, "10.67.0.12")
	taken.Left, taken.AckedTime = 100*modelLease, 100*modelLease
	if end := revived(t, old.snapshot(), taken).view().Recovery(); end < usual+99*modelLease {
		t.Errorf("recovery until %d, and until %d where a lease of a hundred times as much was taken in later", usual, end)
	}
	l := old.must(taken).Lease
	if end := revived(t, old.snapshot()).view().Recovery(); end < l.Reusable {
		t.Errorf("recovery until %d, and a lease that was taken in lasts until %d", end, l.Reusable)
	}
}

// belief is the address that a client thinks it has, and its expiry in real time.
type belief struct {
	addr  netip.Addr
	until lease.Instant
}

// TestRevive_P1: no two clients use the same address at the same time, whatever was granted after the backup
// and however long the outage was. Some clients ask for longer leases than any client got before; a probe
// finds these clients.
func TestRevive_P1(t *testing.T) {
	t.Run("who asks for no time", func(t *testing.T) { reviveP1(t, 1) })
	t.Run("who asks for more", func(t *testing.T) { reviveP1(t, 6) })
}

func reviveP1(t *testing.T, longest lease.Seconds) {
	adopted := 0
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
		conf := modelConfig()
		conf.Lease.Max = ptrTo(longest * modelLease)
		conf.Booking.FactorPercent = 100 * uint32(1+r.Intn(2))
		w, beliefs := newWorld(t, conf), make([]belief, 14)
		now := w.s.clock
		w.after(0, Checkpoint{Wall: int64(now)})
		backup := w.snapshot()
		run := func(w *world, steps int) {
			for range steps {
				d := lease.Seconds(r.Intn(2) * r.Intn(300))
				now = now.Add(d)
				if w.after(d, Checkpoint{Wall: int64(now) * int64(r.Intn(2))}); r.Intn(20) == 0 {
					backup = w.snapshot()
				}
				if one(t, r, w, beliefs, now) && w.view().Recovery() > 0 {
					adopted++
				}
			}
		}
		run(w, 60)
		saved := backup
		run(w, r.Intn(60))
		now = now.Add(lease.Seconds(r.Intn(2) * r.Intn(2000)))
		run(revivedAt(t, int64(now)-int64(r.Intn(int(conf.Booking.Grace))), saved), 120)
	})
	if adopted == 0 {
		t.Error("nobody was bound while a cluster recovered: this tests nothing")
	}
}

// one makes a random client send a request, and reports whether it was granted.
func one(t *rapid.T, r *rand.Rand, w *world, beliefs []belief, now lease.Instant) bool {
	n := r.Intn(len(beliefs))
	b := &beliefs[n]
	c := selecting(byte(n), netip.AddrFrom4([4]byte{10, 67, 0, byte(10 + r.Intn(10))}).String())
	c.AskedLease = lease.Seconds(r.Intn(2) * r.Intn(6*modelLease))
	var told lease.Seconds
	switch holds := b.until > now; {
	case holds && r.Intn(2) == 0:
		c.Mode, c.Addr = []Mode{Renewing, Rebinding}[r.Intn(2)], b.addr
		if local, _, ok, _ := w.view().Renewal(b.addr, 0, &c.Client, 0, w.s.clock); ok {
			told = local
		}
	case b.addr.IsValid() && r.Intn(2) == 0:
		c.Mode, c.Addr = InitReboot, b.addr // The client may have no clock, and not know that its lease has ended.
	case r.Intn(2) == 0:
		offer := w.after(0, Offer{Client: c.Client, Link: link})
		if offer.Refusal != Granted {
			return false
		}
		c.Addr = offer.Lease.Addr
	}
	if told == 0 {
		inDoubt := w.view().Recovery() == 0 && w.view().Doubt() != 0
		if inDoubt && slices.ContainsFunc(beliefs, func(b belief) bool { return b.addr == c.Addr && b.until > now }) &&
			(b.addr != c.Addr || b.until <= now) {
			return false // The node would have probed the address, and got an answer.
		}
		result := w.after(0, c)
		if result.Refusal != Granted {
			return false
		}
		told = result.AckedTime
	}
	for m := range beliefs {
		if m != n && beliefs[m].addr == c.Addr && beliefs[m].until > now {
			t.Fatalf("at %d (%d by the cluster) client %d gets %v in state %d, which client %d has until %d", now,
				w.s.clock, n, c.Addr, c.Mode, m, beliefs[m].until)
		}
	}
	*b = belief{c.Addr, now.Add(told)}
	return true
}

// TestRevive_P1_WhoHadAReservedAddress: after the backup, the old cluster may have given the address to the
// client for which it was reserved. So the previous holder does not get it back, however it asks.
func TestRevive_P1_WhoHadAReservedAddress(t *testing.T) {
	const a = "10.67.0.12"
	old := newWorld(t, office(bootp(86400)))
	old.must(selecting(3, a))
	old.must(SetConfig{Expected: 1, Config: office(bootp(86400), printer(a))})
	for mode, refusal := range map[Mode]Refusal{
		Selecting: HolderWaits, InitReboot: HolderWaits, Rapid: Exhausted, BOOTP: Exhausted,
	} {
		w := revived(t, old.snapshot())
		w.must(SetConfig{Expected: w.s.revision, Config: office(bootp(86400))})
		w.want(refusal, Bind{Client: client(3), Link: link, Addr: addr(a), Mode: mode})
	}
}

// TestRevive_P1_ReservedAfterTheBackup: client 3 got an address before or after the backup, and then the
// address is reserved for client 1. It is unknown to which client the old cluster has given it. This holds
// for reservations inside and outside the configuration.
func TestRevive_P1_ReservedAfterTheBackup(t *testing.T) {
	const a = "10.67.0.12"
	for name, reserve := range map[string]Command{
		"configuration": SetConfig{Expected: 1, Config: office(printer(a))},
		"record":        change(recordOf(1, a)),
	} {
		for _, known := range []bool{false, true} {
			old := newWorld(t, office())
			if known {
				old.must(selecting(3, a))
			}
			w := revived(t, old.snapshot())
			w.must(reserve)
			w = w.restored()
			if r := w.do(selecting(1, a)); r.Refusal != HolderWaits {
				t.Errorf("%s: client 1 is answered %d, and another may have the address", name, r.Refusal)
			}
			w.must(bindIn(Renewing, 1, a))
			w = revived(t, old.snapshot())
			w.must(reserve)
			w.must(EndRecovery{})
			if known { // Its lease from the backup still holds.
				w.want(InUse, selecting(1, a))
				w.after(w.s.clock.Until(w.lease(a).Reusable), Tick{})
			}
			w.must(selecting(1, a))
		}
	}
}

// A record reserves an address for client 2, but the configuration had reserved it for client 1, which holds
// it. If the configuration drops its reservation after a restore, client 1 may still be using the address.
func TestRevive_P1_NoLongerReservedAfterTheBackup(t *testing.T) {
	const a = "10.67.0.12"
	old := newWorld(t, office())
	old.must(change(recordOf(2, a)))
	old.must(SetConfig{Expected: 1, Config: office(printer(a))})
	old.must(selecting(1, a))
	w := revived(t, old.snapshot())
	w.must(SetConfig{Expected: 2, Config: office()})
	w.want(HolderWaits, selecting(2, a))
}
