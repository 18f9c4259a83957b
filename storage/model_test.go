package storage

import (
	"math/rand"
	"net/netip"
	"testing"

	"pgregory.net/rapid"

	"port67/storage/config"
	"port67/storage/lease"
)

// deeds is the simplest model of address ownership, with one record per address. It covers one link with ten
// addresses, one reservation and default settings. It predicts the result of every REQUEST for an address,
// not only of the dangerous ones.
type deeds map[netip.Addr]deed

// deed records the current or last client of an address, and when the address becomes free.
type deed struct {
	client   byte
	bound    bool // the address was bound, not only offered
	free     lease.Instant
	declined bool
	out      lease.Instant // end of the quarantine for the client that declined the address
	since    lease.Instant // time of the decline
}

// of reports whether the address belongs to the client. A declined address does so again after a while.
func (d *deed) of(client byte, now lease.Instant) bool {
	return d.client == client && (!d.declined || d.out <= now)
}

const (
	modelLease = 600
	modelGrace = 100 + 60 + 7 // fixed grace, pause allowance, and just over 1 % of the lease (TestRest)
	modelQuiet = 3000         // quarantine
	modelOwner = 1            // the client for which modelOwned is reserved
	modelOwned = "10.67.0.100"
)

func modelConfig() *config.Config {
	return office(printer(modelOwned), func(c *config.Config) {
		told := lease.Seconds(modelLease)
		c.Lease.Default = &told
		c.Booking = config.Booking{FactorPercent: 100, Grace: 100, Pause: 60, GracePermille: 10}
		c.Decline.Quarantine = modelQuiet
	})
}

// may reports whether the client gets the address that it asks for.
func (d deeds) may(client byte, a netip.Addr, now lease.Instant) bool {
	held, owned := d[a], addr(modelOwned)
	mine, reserved := held.of(client, now), d[owned]
	switch {
	case held.free > now && !mine: // Somebody else may still use it, or it was found in use.
		return false
	case a == owned:
		return client == modelOwner
	case !span("10.67.0.10", "10.67.0.19").Contains(a):
		return false
	case client == modelOwner && (reserved.free <= now || reserved.of(client, now)) &&
		!(reserved.client == client && reserved.declined && reserved.since+modelQuiet > now):
		return false // The client must take its reserved address.
	}
	others := 0
	for b, x := range d {
		if b != a && x.client == client && x.bound && !x.declined && x.free > now {
			others++
		}
	}
	return held.free > now && mine && held.bound || others < 3
}

// TestApply_KnowsWhoMayHoldWhat checks Apply against the simplest model. Each number is a command, and 0 is a
// no-op.
func TestApply_KnowsWhoMayHoldWhat(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, d, r := newWorld(t, modelConfig()), deeds{}, rand.New(rand.NewSource(0))
		for _, seed := range rapid.SliceOfN(rapid.Int64(), 100, 100).Draw(t, "commands") {
			if r.Seed(seed); seed == 0 {
				continue
			}
			n, a := byte(1+r.Intn(5)), netip.AddrFrom4([4]byte{10, 67, 0, byte(9 + r.Intn(12))})
			if r.Intn(8) == 0 {
				a = addr(modelOwned)
			}
			d.step(w, r.Intn(10), n, a, lease.Seconds(r.Intn(2)*r.Intn(400)))
		}
	})
}

// step applies one command some time after the last, and records its expected effect.
func (d deeds) step(w *world, kind int, n byte, a netip.Addr, later lease.Seconds) {
	w.t.Helper()
	now := w.s.clock.Add(later)
	switch {
	case kind < 6:
		may := d.may(n, a, now)
		result := w.after(later, selecting(n, a.String()))
		if got := result.Refusal == Granted; got != may {
			w.t.Fatalf("at %d client %d asks for %v: refusal %d (%s); the model says %t by %+v", now, n, a, result.Refusal,
				result.Detail, may, d)
		}
		if may {
			d[a] = deed{client: n, bound: true, free: max(now+modelLease+modelGrace, d[a].free)}
			d.forgetOffers(n, a)
		}
	case kind < 7:
		if r := w.after(later, Offer{Client: client(n), Link: link, Wish: a}); r.Refusal == Granted {
			d.offered(w, n, r.Lease.Addr, now)
		}
	case kind < 8:
		w.after(later, Release{Addr: a, Key: client(n).Key}) // This does not change which client may have the address.
	case kind < 9:
		if r := w.after(later, Decline{Addr: a, Key: client(n).Key}); r.Refusal == Granted {
			if d[a].client != n || d[a].free <= now && !d[a].bound {
				w.t.Fatalf("client %d declined %v, which is not its own by %+v", n, a, d[a])
			}
			if !d[a].declined {
				if out := r.Lease.Withheld; out != now+modelQuiet && out != now+lease.Instant(doubtFor) {
					w.t.Fatalf("at %d %v is out of service until %d", now, a, out)
				}
				d[a] = deed{client: n, bound: true, declined: true, free: max(d[a].free, r.Lease.Withheld), out: r.Lease.Withheld,
					since: now}
			}
		}
	default:
		w.after(later, Tick{})
	}
}

// offered checks that the client may have the offered address a, and records the hold.
func (d deeds) offered(w *world, n byte, a netip.Addr, now lease.Instant) {
	held := d[a]
	mine := held.of(n, now)
	if held.free > now && !mine || (a == addr(modelOwned)) != (n == modelOwner) && a == addr(modelOwned) {
		w.t.Fatalf("at %d client %d is offered %v: %+v", now, n, a, held)
	}
	until := now + lease.Instant(OfferHold)
	if mine && held.free >= until {
		return // No hold is needed, and a declined address stays declined.
	}
	d[a] = deed{client: n, bound: mine && held.bound, free: until}
}

// forgetOffers drops the offers to a client that has taken another address.
func (d deeds) forgetOffers(n byte, taken netip.Addr) {
	for a, x := range d {
		if a != taken && x.client == n && !x.bound {
			delete(d, a)
		}
	}
}
