package storage

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

func TestDecline_P7_V4_170(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	before := w.must(selecting(1, a)).Lease
	w.want(NotHolder, Decline{Addr: addr(a), Key: client(2).Key})                        // V4-172
	w.want(NotHolder, Decline{Addr: addr(a), Key: client(2).Key, Held: true})            // booked
	w.want(NotHolder, Decline{Addr: addr("10.67.0.13"), Key: client(1).Key})             // unknown
	w.want(NotHolder, Decline{Addr: addr("10.99.0.13"), Key: client(1).Key, Held: true}) // not ours
	w.must(Decline{Addr: addr(a), Key: client(1).Key})
	declined := w.lease(a)
	if declined.Status != lease.Declined || declined.Booked != before.Booked || declined.Reusable != before.Reusable ||
		declined.FreeFrom() != w.s.clock+86400 {
		t.Errorf("declined to %+v", declined)
	}
	w.must(Decline{Addr: addr(a), Key: client(1).Key}) // received by every node
	if w.lease(a) != declined || len(w.s.declines) != 1 {
		t.Error("a second DECLINE counted")
	}
	w = w.restored()
	w.want(OutOfService, selecting(2, a))
	w.after(86400, Tick{})
	w.must(selecting(2, a)) // V4-177
}

// TestDecline_LastsUntilR_P7: the quarantine never ends before the booking's grace period.
func TestDecline_LastsUntilR_P7(t *testing.T) {
	const a = "10.67.0.12"
	short := func(c *config.Config) { c.Decline.Quarantine = 60 }
	w := newWorld(t, office(short))
	w.must(selecting(1, a))
	w.must(Decline{Addr: addr(a), Key: client(1).Key})
	w.after(60, Tick{})
	w.want(OutOfService, selecting(2, a))
	w.after(7200+253, Tick{})
	w.must(selecting(2, a))
}

func TestDecline_OfAnOffer_V4_170_W_054(t *testing.T) {
	const a, b = "10.67.0.12", "10.67.0.13"
	w := newWorld(t, office())
	w.must(Offer{Client: client(1), Link: link, Wish: addr(a)})
	w.must(Decline{Addr: addr(a), Key: client(1).Key})
	w.after(3600, Tick{})                                          // a pool this small accepts one decline per hour
	w.must(Decline{Addr: addr(b), Key: client(2).Key, Held: true}) // only the node knew of the offer
	w.want(OutOfService, selecting(3, a))
	w.want(OutOfService, selecting(3, b))
	w.must(ClearDeclined{Addr: addr(a)})
	w.want(NoSuchLease, ClearDeclined{Addr: addr(a)})
	w.must(selecting(3, a))
	w.must(ClearDeclined{})
	w.must(selecting(3, b))
}

// TestDecline_Limits_V4_175_HA_018: within one hour, three declines per client and one per hundred addresses
// of a pool (at least one) are accepted. A restored state keeps the counts.
func TestDecline_Limits_V4_175_HA_018(t *testing.T) {
	big := func(c *config.Config) { c.Subnets[0].Prefix = netip.MustParsePrefix("10.67.0.0/16") }
	wide := func(c *config.Config) { c.Subnets[0].Pools[0].Range = span("10.67.1.0", "10.67.2.143") } // 400 addresses
	for level, refusal := range map[uint32]Refusal{feature.Declines - 1: RateLimited, Level: Granted} {
		w := newWorldAt(t, level, office(big, wide))
		decline := func(n byte, last int) Command {
			return Decline{Addr: addr(fmt.Sprint("10.67.1.", last)), Key: client(n).Key, Held: true}
		}
		believed := func(want bool, c Command) {
			t.Helper()
			r := w.do(c)
			full := r.Lease.Withheld == w.s.clock+86400
			short := r.Lease.Withheld == w.s.clock+lease.Instant(doubtFor)
			if want && (r.Refusal != Granted || !full) || !want && (r.Refusal != refusal || r.Refusal == Granted && !short) {
				t.Errorf("level %d: %+v: refusal %v, out of service until %d at %d; believed should be %t", level, c, r.Refusal,
					r.Lease.Withheld, w.s.clock, want)
			}
		}
		for i := range 3 {
			believed(true, decline(1, i))
		}
		believed(false, decline(1, 4))
		w = w.restored()
		believed(false, decline(1, 5))
		if level >= 3 {
			w.after(3600, Tick{})
		}
		believed(true, decline(2, 6))
		w.after(3600, Tick{})
		believed(true, decline(3, 7))
		small := newWorldAt(t, level, office())
		small.must(Decline{Addr: addr("10.67.0.12"), Key: client(1).Key, Held: true})
		small.want(refusal, Decline{Addr: addr("10.67.0.13"), Key: client(2).Key, Held: true})
	}
}

// An operator's decline always takes full effect, however many addresses clients have declined.
func TestDecline_ByAnOperator(t *testing.T) {
	w := newWorld(t, office(printer("10.67.0.100")))
	w.must(selecting(2, "10.67.0.12"))
	w.must(Decline{Addr: addr("10.67.0.12"), Key: client(2).Key})
	w.must(selecting(2, "10.67.0.13"))
	for _, c := range []Command{Decline{Addr: addr("10.67.0.13"), Key: client(2).Key}, Conflict{Addr: addr("10.67.0.100")}} {
		if r := w.must(Audited{Command: c}); r.Lease.Withheld != w.s.clock+86400 || w.lease(r.Lease.Addr.String()) != r.Lease {
			t.Errorf("%+v: out of service until %d at %d, want a day", c, r.Lease.Withheld, w.s.clock)
		}
	}
}

// take binds client n to the address that it is offered, and returns that address. The address is invalid if
// there is no offer.
func (w *world) take(n byte) netip.Addr {
	w.t.Helper()
	a, refusal := w.view().Suitable(client(n), link, netip.Addr{}, nil, nil)
	if refusal != Granted {
		return netip.Addr{}
	}
	w.must(selecting(n, a.String()))
	return a
}

// Unknown machines use nine of ten addresses. A client that declines an address is offered another each time,
// and never the same twice (RFC 2131 §4.3.3).
func TestDecline_V4_170_NeverTheSameAgain(t *testing.T) {
	wide := func(c *config.Config) { c.Subnets[0].Pools[0].Range = span("10.67.0.10", "10.67.0.109") }
	w := newWorld(t, office(wide))
	used := func(a netip.Addr) bool { return a.As4()[3]%2 == 0 }
	for n := byte(1); n <= 30; n++ {
		seen := map[netip.Addr]bool{}
		for a := w.take(n); ; a = w.take(n) {
			if !a.IsValid() || seen[a] {
				t.Fatalf("client %d declined %v, and is offered %v", n, seen, a)
			}
			if seen[a] = true; !used(a) {
				break
			}
			w.must(Decline{Addr: a, Key: client(n).Key})
			w.after(10, Tick{})
		}
	}
}

// A host answers every ARP request, so all clients decline every address. When the host is gone, these
// clients and new ones get addresses within minutes (V4-175).
func TestDecline_V4_175_WhoAnswersForAll(t *testing.T) {
	wide := func(c *config.Config) { c.Subnets[0].Pools[0].Range = span("10.67.0.10", "10.67.0.109") }
	w := newWorld(t, office(wide))
	for range 30 {
		for n := byte(1); n <= 20; n++ {
			if a := w.take(n); a.IsValid() {
				w.must(Decline{Addr: a, Key: client(n).Key})
			}
		}
		w.after(20, Tick{})
	}
	w.after(doubtFor, Tick{})
	for n := byte(1); n <= 24; n++ {
		if a := w.take(n); !a.IsValid() {
			t.Errorf("client %d has no address ten minutes later", n)
		}
	}
}

// A client that declines everything takes only a limited number of addresses out of service, whether or not
// it waits for offers.
func TestDecline_V4_175_OneClient(t *testing.T) {
	wide := func(c *config.Config) { c.Subnets[0].Pools[0].Range = span("10.67.0.10", "10.67.0.209") }
	w := newWorld(t, office(wide))
	for range 60 {
		if a := w.take(1); a.IsValid() {
			w.must(Decline{Addr: a, Key: client(1).Key})
		}
	}
	out := func() (n int) {
		for range w.s.leases.DeclinedFrom(netip.Addr{}) {
			n++
		}
		return n
	}
	if got := out(); got != declinedMost {
		t.Errorf("%d addresses are out of service, want %d", got, declinedMost)
	}
	var trace Trace
	w.view().Traced(&trace).Suitable(client(1), link, netip.Addr{}, nil, nil)
	if steps := fmt.Sprint(trace.Steps); !strings.Contains(steps, "has declined too many addresses") {
		t.Errorf("the explanation has the steps %s, want the declines as the reason", steps)
	}
	for i := range 100 {
		a := fmt.Sprint("10.67.0.", 100+i)
		if w.do(selecting(1, a)).Refusal == Granted {
			w.must(Decline{Addr: addr(a), Key: client(1).Key})
		}
	}
	if got := out(); got > 2*declinedMost {
		t.Errorf("%d addresses are out of service that nobody offered, want %d at most", got, 2*declinedMost)
	}
}

// If a second client declines the same address, the decline is accepted even above the pool's limit (V4-175).
func TestDecline_V4_175_TwoSayTheSame(t *testing.T) {
	w := newWorld(t, office())
	for n := byte(1); n <= 3; n++ {
		a := fmt.Sprint("10.67.0.1", n)
		w.must(selecting(n, a))
		w.must(Decline{Addr: addr(a), Key: client(n).Key})
	}
	w.after(8000, Tick{})
	w.must(selecting(4, "10.67.0.15"))
	w.must(Decline{Addr: addr("10.67.0.15"), Key: client(4).Key}) // The one decline that is accepted this hour.
	w.must(selecting(5, "10.67.0.12"))
	if r := w.must(Decline{Addr: addr("10.67.0.12"), Key: client(5).Key}); r.Lease.Withheld != w.s.clock+86400 {
		t.Errorf("out of service until %d at %d, want a day", r.Lease.Withheld, w.s.clock)
	}
}

// A declined reserved address returns to its client after a few minutes, whoever declined it. Until then the
// client has another address.
func TestDecline_V4_176_Reserved(t *testing.T) {
	const own = "10.67.0.100"
	w := newWorld(t, office(printer(own)))
	if a := w.take(1); a != addr(own) {
		t.Fatalf("scene: the client of the reservation is offered %v", a)
	}
	w.must(Decline{Addr: addr(own), Key: client(1).Key})
	other := w.take(1)
	if !other.IsValid() || other == addr(own) {
		t.Errorf("after its DECLINE: %v, want one of the pool", other)
	}
	w.after(doubtFor, Tick{})
	w.must(bindIn(Renewing, 1, other.String())) // The client is not moved to the address that it has just declined.
	if a := w.take(1); a != addr(own) {
		t.Errorf("ten minutes later: %v, want %v", a, own)
	}
	w = newWorld(t, office(printer(own)))
	w.must(Conflict{Addr: addr(own)})
	w.after(doubtFor, Tick{})
	if a := w.take(1); a != addr(own) {
		t.Errorf("ten minutes after a probe: %v, want %v", a, own)
	}
}

func TestOffer_V4_106_V4_107(t *testing.T) {
	const a, b = "10.67.0.12", "10.67.0.13"
	w := newWorld(t, office())
	r := w.must(Offer{Client: client(1), Link: link, Wish: addr(a)})
	if r.Lease.Addr != addr(a) || r.Lease.Status != lease.Offered || r.Lease.Withheld != w.s.clock+120 || r.AckedTime != 3600 {
		t.Errorf("offered %+v, told %d", r.Lease, r.AckedTime)
	}
	if again := w.must(Offer{Client: client(1), Link: link, Wish: addr(b)}); again.Lease.Addr != addr(a) {
		t.Errorf("offered %v, then %v (V4-107)", addr(a), again.Lease.Addr)
	}
	if other := w.must(Offer{Client: client(2), Link: link, Wish: addr(a), Asked: addr("10.67.0.10")}); other.Lease.Addr == addr(a) {
		t.Error("one address is on offer to two clients")
	}
	w.must(selecting(3, b))
	bound := w.lease(b)
	if r := w.must(Offer{Client: client(3), Link: link, Wish: addr(a)}); r.Lease != bound {
		t.Errorf("a binding was offered as %+v, want it unchanged: %+v", r.Lease, bound)
	}
	if r := w.must(Offer{Client: client(4), Link: link, Wish: addr(b), Asked: addr("10.67.0.17")}); r.Lease.Addr != addr("10.67.0.17") {
		t.Errorf("the wish is gone: offered %v, want the one asked for", r.Lease.Addr)
	}
	w.want(NoSuchLink, Offer{Client: client(1), Link: "elsewhere"})
	w.after(120, Tick{})
	if u := w.view().Usage(lease.Range(span("10.67.0.10", "10.67.0.19"))); u.Held != 1 {
		t.Errorf("%d addresses are held after the offers lapsed, want 1", u.Held)
	}
}

func TestOffer_Exhausted_V4_105(t *testing.T) {
	w := newWorld(t, office())
	for n := byte(1); n <= 10; n++ {
		w.must(Offer{Client: client(n), Link: link})
	}
	w.want(Exhausted, Offer{Client: client(11), Link: link})
	w.must(Offer{Client: client(3), Link: link})
}

// Early reuse does not give away a released address that has been offered again.
func TestOffer_OfWhatWasReleasedEarly_P8(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office(earlyReuse))
	w.must(selecting(1, a))
	released(1, a)(w)
	w.must(Offer{Client: client(1), Link: link})
	w.want(InUse, selecting(2, a))
}

func TestEarlyReuse_FindsReleasedWhenFull_P8(t *testing.T) {
	for _, early := range []bool{false, true} {
		t.Run(fmt.Sprint(early), func(t *testing.T) {
			w := newWorld(t, office(func(c *config.Config) { c.Subnets[0].EarlyReuse = early }))
			for n := byte(1); n <= 10; n++ {
				w.must(Bind{Client: client(n), Link: link, Mode: Selecting})
			}
			l := w.s.leases.ByClient(client(4).Key)[0]
			w.must(Release{Addr: l.Addr, Key: client(4).Key})
			a, refusal := w.view().Suitable(client(11), link, netip.Addr{}, nil, nil)
			if early && (refusal != Granted || a != l.Addr) || !early && refusal != Exhausted {
				t.Errorf("Suitable = %v, %d", a, refusal)
			}
			if early {
				r := w.must(Bind{Client: client(11), Link: link, Addr: l.Addr, Mode: Selecting})
				if r.Lease.Booked < l.Booked {
					t.Error("the booking was lowered (P3)")
				}
				w.want(InUse, Bind{Client: client(4), Link: link, Addr: l.Addr, Mode: Renewing})
			}
		})
	}
}

func TestOperatorCommands(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	w.want(NoSuchLease, DeleteLease{Addr: addr(a)})
	w.want(NoSuchLease, ReleaseLease{Addr: addr(a)})
	w.want(NoSuchLease, ClearDeclined{Addr: addr(a)})
	w.must(selecting(1, a))
	if r := w.must(ReleaseLease{Addr: addr(a)}); r.Lease.Status != lease.Released {
		t.Errorf("released to %+v", r.Lease)
	}
	w.want(StillBooked, DeleteLease{Addr: addr(a)})
	w.must(AdvanceTime{By: 8000})
	w.must(DeleteLease{Addr: addr(a)})
	w.want(Internal, AdvanceTime{By: lease.Infinite})
	if w.view().LeaseCount() != 0 || w.view().Anomalies() != 1 {
		t.Errorf("%d leases, %d anomalies", w.view().LeaseCount(), w.view().Anomalies())
	}
}

// TestClearDeclined_P3: the operator ends a quarantine, but not a booking.
func TestClearDeclined_P3(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	l := w.must(selecting(1, a)).Lease
	w.must(Decline{Addr: addr(a), Key: client(1).Key})
	w.must(ClearDeclined{})
	if got := w.lease(a); got.Status != lease.Released || got.FreeFrom() != l.Reusable {
		t.Errorf("cleared to %+v", got)
	}
	w.want(InUse, selecting(2, a))
}

// conflictOn is the report of a node that has detected hardware address 02:67:00:00:00:n at a.
func conflictOn(a string, n byte) Conflict {
	return Conflict{Addr: addr(a), CHAddr: client(n).CHAddr}
}

// TestConflict_V4_108: an address that a node has found in use is out of service as after a decline, until the
// quarantine ends or an operator ends it.
func TestConflict_V4_108(t *testing.T) {
	const a = "10.67.0.12"
	short := func(c *config.Config) { c.Decline.Quarantine = 60 }
	w := newWorld(t, office(short))
	w.must(conflictOn(a, 9))
	if l := w.lease(a); l.Status != lease.Declined || l.CHAddr != client(9).CHAddr || l.HType != 1 {
		t.Errorf("the lease is %+v, want a declined one with who answered", l)
	}
	w.want(OutOfService, selecting(1, a))
	w.want(OutOfService, selecting(9, a))
	if r := w.must(conflictOn(a, 8)); !r.Known || r.Lease.CHAddr != client(9).CHAddr {
		t.Errorf("reported twice: %+v, want what is known", r)
	}
	w.after(60, Tick{})
	w.must(selecting(1, a))

	w.must(conflictOn("10.67.0.13", 9))
	w.must(ClearDeclined{Addr: addr("10.67.0.13")})
	w.must(selecting(2, "10.67.0.13"))
	w.want(NotInPool, conflictOn("10.67.0.99", 9))
	w.want(NotInPool, Conflict{})
}

// TestConflict_OfAHolder_P1_V4_109: the holder of a booking may answer probes for its address. Its binding
// survives any late or forged report.
func TestConflict_OfAHolder_P1_V4_109(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	bound := w.must(selecting(1, a)).Lease
	w.want(InUse, conflictOn(a, 1))
	w.want(InUse, Conflict{Addr: addr(a)})
	w.must(Release{Addr: addr(a), Key: client(1).Key})
	w.want(InUse, conflictOn(a, 9))
	if l := w.lease(a); l.Booked != bound.Booked || l.Client != client(1).Key {
		t.Errorf("the lease is %+v", l)
	}
	w.must(Offer{Client: client(2), Link: link, Wish: addr("10.67.0.13")})
	w.want(InUse, conflictOn("10.67.0.13", 9)) // P6: an offer stays valid
	w.after(120, Tick{})
	w.must(conflictOn("10.67.0.13", 9))
	w.want(OutOfService, selecting(2, "10.67.0.13"))
}

// TestConflict_KeepsBookings_P3: a conflict does not free a booked address for other clients.
func TestConflict_KeepsBookings_P3(t *testing.T) {
	const a = "10.67.0.12"
	short := func(c *config.Config) { c.Decline.Quarantine, c.Subnets[0].EarlyReuse = 60, true }
	w := newWorld(t, office(short))
	before := w.must(selecting(1, a)).Lease
	w.must(Release{Addr: addr(a), Key: client(1).Key})
	l := w.must(conflictOn(a, 1)).Lease
	if l.Booked != before.Booked || l.Reusable != before.Reusable {
		t.Errorf("the booking is %d, %d; was %d, %d", l.Booked, l.Reusable, before.Booked, before.Reusable)
	}
	w.after(60, Tick{})
	w.want(OutOfService, selecting(2, a))
}

// TestConflict_AndDecline_V4_170: a client declines an address that a node has found in use, or vice versa.
// Both have the same effect, and neither counts against the other's limit.
func TestConflict_AndDecline_V4_170(t *testing.T) {
	w := newWorld(t, office())
	w.must(conflictOn("10.67.0.12", 9))
	if r := w.must(Decline{Addr: addr("10.67.0.12"), Key: client(1).Key, Held: true}); !r.Known {
		t.Errorf("declined anew: %+v", r.Lease)
	}
	w.must(Decline{Addr: addr("10.67.0.13"), Key: client(1).Key, Held: true})
	if r := w.must(conflictOn("10.67.0.13", 9)); !r.Known || r.Lease.Client != client(1).Key {
		t.Errorf("found in use anew: %+v", r.Lease)
	}
	w = w.restored()
	for _, a := range []string{"10.67.0.14", "10.67.0.15", "10.67.0.16"} {
		w.must(conflictOn(a, 9))
	}
	w.want(RateLimited, conflictOn("10.67.0.17", 9)) // a pool this small accepts four conflicts per hour
	w.after(3600, Tick{})
	w.must(conflictOn("10.67.0.17", 9))
}

func TestRelease_P8_V4_180(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	before := w.must(selecting(1, a)).Lease
	w.want(NotHolder, Release{Addr: addr(a), Key: client(2).Key}) // V4-181
	w.want(NotHolder, Release{Addr: addr("10.67.0.13"), Key: client(1).Key})
	w.must(Release{Addr: addr(a), Key: client(1).Key})
	l := w.lease(a)
	if l.Status != lease.Released || l.Booked != before.Booked || l.Reusable != before.Reusable || l.Client != before.Client {
		t.Errorf("released to %+v from %+v", l, before)
	}
	w.must(Release{Addr: addr(a), Key: client(1).Key}) // V4-183
	if w.lease(a) != l {
		t.Error("a second RELEASE changed the lease")
	}
	w.want(NotHolder, Decline{Addr: addr(a), Key: client(1).Key})
	w.must(selecting(1, a))
	if l := w.lease(a); l.Status != lease.Bound || l.Start != w.s.clock {
		t.Errorf("bound again as %+v", l)
	}
}

// A RELEASE that several nodes received takes effect only once, however late the other nodes propose it,
// because the client may have bound the address again.
func TestRelease_HeardTwice_P1(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office(earlyReuse))
	heard := Release{Addr: addr(a), Key: client(1).Key, XID: 67}
	w.must(selecting(1, a))
	w.must(heard)
	w.must(heard)
	w.must(selecting(1, a))
	w.want(NotHolder, heard)
	w.want(InUse, selecting(2, a))
	heard.XID++
	w.must(heard)
	w.must(selecting(2, a))
	if l := w.lease(a); l.ReleaseXID != 0 {
		t.Errorf("of who had the address before, this is left: %+v", l)
	}
}

// A RELEASE or DECLINE waited at a node that was paused or had no leader, and the client has bound the
// address again in the meantime. The client keeps its new lease. If the order of its messages is unknown,
// other clients do not get the address early.
func TestRelease_HeardLate_P1(t *testing.T) {
	const a = "10.67.0.12"
	for _, c := range []struct {
		name  string
		after lease.Seconds // Arrival of the message after the first binding; the second binding is after 7 s.
		late  lease.Seconds // Delay between the arrival and the proposal.
		knew  bool          // The node already knew about the second binding.
		want  Refusal
		early Refusal // The result for another client that requests the address after a RELEASE.
	}{
		{"before it was bound again", 0, 5, false, NotHolder, InUse},
		{"at about the same time", 7, 0, true, Granted, InUse},
		{"at about the same time, and late", 9, 8, true, Granted, InUse},
		{"at about the same time, and the node does not know yet", 7, 0, false, Granted, InUse},
		{"a little before, by a clock that is ahead", 9, 2, false, NotHolder, InUse},
		{"long after", 10, 0, true, Granted, Granted},
		{"long after, and late, and the node did not know", 20, 60, false, Granted, Granted},
	} {
		w := newWorld(t, office(earlyReuse))
		w.must(selecting(1, a))
		heard, knew := w.s.clock.Add(c.after), w.s.clock
		w.after(7, selecting(1, a))
		if c.knew {
			knew = w.s.clock
		}
		w.after(max(7, c.after)-7+c.late, Tick{})
		other := w.restored()
		if r := w.after(0, Release{Addr: addr(a), Key: client(1).Key, XID: 67, Heard: heard, Knew: knew}); r.Refusal != c.want {
			t.Errorf("RELEASE %s: %d %s, want %d", c.name, r.Refusal, r.Detail, c.want)
		}
		if r := w.do(selecting(2, a)); r.Refusal != c.early {
			t.Errorf("RELEASE %s: another client is told %d %s, want %d", c.name, r.Refusal, r.Detail, c.early)
		}
		if r := other.after(0, Decline{Addr: addr(a), Key: client(1).Key, Heard: heard, Knew: knew}); r.Refusal != c.want {
			t.Errorf("DECLINE %s: %d %s, want %d", c.name, r.Refusal, r.Detail, c.want)
		}
	}
}

// Elections slow cluster time down, so a node's bound on it can be seconds ahead of the log. A RELEASE that
// the next REQUEST has overtaken then seems to have arrived long after the grant.
func TestRelease_HeardByAClockThatIsAhead_P1(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office(earlyReuse))
	w.must(selecting(1, a))
	w.after(0, selecting(1, a))
	now := w.s.clock
	w.after(0, Release{Addr: addr(a), Key: client(1).Key, XID: 67, Heard: now.Add(releaseBlur), Knew: now})
	w.want(InUse, selecting(2, a))
}

// take is a TakeLease of client n for a lease of one hour with half an hour left.
func take(n byte, a string) TakeLease {
	return TakeLease{Client: client(n), Addr: addr(a), Left: 1800, AckedTime: 3600, Age: 1800, Author: "anna"}
}

// TestTakeLease_P1_P6: a lease from another server stays with its client for as long as the client may use
// it.
func TestTakeLease_P1_P6(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	l := w.must(take(1, a)).Lease
	now := w.s.clock
	// The proportional grace is based on the client's full hour: 36.2 s, rounded up.
	if l.Status != lease.Bound || l.Booked != now+1800 || l.Reusable != now+1800+120+60+37 || l.Last != now-1800 {
		t.Errorf("taken in as %+v at %d", l, now)
	}
	w.want(InUse, selecting(2, a))
	if r := w.must(bindIn(Renewing, 1, a)); r.Lease.Start != l.Start {
		t.Errorf("renewed as %+v", r.Lease)
	}
	w = w.restored()
	w.want(InUse, selecting(2, a))
}

// Repeating an import changes nothing, and later messages from the client take precedence.
func TestTakeLease_TwiceIsOnce_P12(t *testing.T) {
	const a, b = "10.67.0.12", "10.67.0.13"
	w := newWorld(t, office())
	w.must(take(1, a))
	before := w.must(bindIn(Renewing, 1, a)).Lease
	again := take(1, a)
	again.Left, again.Age = 1700, 1900
	if r := w.must(again); r.Lease != before || !r.Known {
		t.Errorf("taken in again as %+v, was %+v", r.Lease, before)
	}
	long := take(1, a)
	long.Left = 100_000
	if r := w.must(long); r.Lease.Booked != w.s.clock+100_000 || r.Lease.AckedTime != before.AckedTime || r.Lease.Last != before.Last {
		t.Errorf("a longer one: %+v, was %+v", r.Lease, before)
	}
	ended := take(2, b)
	ended.Left = 0
	first := w.must(ended).Lease
	if second := w.must(ended).Lease; second != first || first.StatusAt(w.s.clock) != lease.Expired {
		t.Errorf("an ended one: %+v, then %+v", first, second)
	}
}

// TestTakeLease_OfAPair: an expired lease in one server's file does not block an active lease in the other
// server's file, in either order.
func TestTakeLease_OfAPair(t *testing.T) {
	const a = "10.67.0.12"
	ended := take(1, a)
	ended.Left = 0
	for _, order := range [][]TakeLease{{ended, take(2, a)}, {take(2, a), ended}} {
		w := newWorld(t, office())
		for _, c := range order {
			w.do(c)
		}
		if l := w.lease(a); l.Client != client(2).Key || l.Booked <= w.s.clock {
			t.Errorf("the address is remembered as %+v", l)
		}
		w.want(InUse, selecting(3, a))
	}
}

// TestTakeLease_NeverTakesAway_P3_P6: no import takes away an address that this cluster has booked.
func TestTakeLease_NeverTakesAway_P3_P6(t *testing.T) {
	const a, b, c, d = "10.67.0.12", "10.67.0.13", "10.67.0.14", "10.67.0.15"
	w := newWorld(t, office())
	w.must(selecting(1, a))
	w.want(InUse, take(2, a))
	w.must(Offer{Client: client(1), Link: link, Wish: addr(b)}) // The client already has address a.
	w.must(Offer{Client: client(3), Link: link, Wish: addr(b)})
	w.want(InUse, take(2, b))
	w.must(Decline{Addr: addr(c), Key: client(4).Key, Held: true})
	w.want(OutOfService, take(2, c))
	w.want(NoSuchLink, TakeLease{Client: client(2), Addr: netip.MustParseAddr("2001:db8::1")})
	w.must(PutNode{Node: Node{ID: nodeB, Level: Level, Addresses: []netip.Addr{addr(d)}}})
	w.want(NotInPool, take(2, d))
	w.want(Internal, TakeLease{Addr: addr(d)})
	w.after(100_000, Tick{})
	ended := take(2, a)
	ended.Left = 0
	w.want(InUse, ended) // Its last client is remembered here.
	if r := w.must(take(2, a)); r.Lease.Client != client(2).Key {
		t.Errorf("a living one displaces what has ended here: %+v", r.Lease)
	}
}

// TestTakeLease_ReservedForAnother_P5: the holder keeps the address until its booking ends, and no longer.
func TestTakeLease_ReservedForAnother_P5(t *testing.T) {
	const a = "10.67.0.100"
	w := newWorld(t, office(func(c *config.Config) {
		c.Subnets[0].Reservations = []config.Reservation{{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}, Address: addr(a)}}
	}))
	w.must(take(1, a))
	w.want(InUse, selecting(9, a))
	w.after(1800+120+60+37, Tick{})
	w.must(selecting(9, a))
}

// TestTakeLease_Declined_P7: a declined address stays out of service for the remaining time, whoever declined
// it.
func TestTakeLease_Declined_P7(t *testing.T) {
	const a, b = "10.67.0.12", "10.67.0.13"
	w := newWorld(t, office())
	declined := TakeLease{Addr: addr(a), Left: 600, AckedTime: 86400, Declined: true}
	w.must(declined)
	first := w.lease(a)
	if first.Status != lease.Declined || first.Withheld != w.s.clock+600 || first.Client == "" {
		t.Errorf("taken in as %+v", first)
	}
	w.want(OutOfService, selecting(1, a))
	shorter := declined
	shorter.Left = 500
	if w.must(shorter); w.lease(a) != first {
		t.Error("a quarantine was shortened, or counted twice")
	}
	w.must(selecting(2, b))
	declined.Addr = addr(b)
	w.want(InUse, declined)
	w.after(600, Tick{})
	w.must(selecting(1, a))
	over := TakeLease{Addr: addr("10.67.0.14"), Declined: true}
	w.must(over)
	if w.view().LeaseCount() != 2 {
		t.Errorf("%d leases, want 2", w.view().LeaseCount())
	}
}

func TestTakeLease_WithoutEnd(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	for _, told := range []lease.Seconds{lease.Infinite, 3600} {
		l := w.must(TakeLease{Client: client(1), Addr: addr(a), Left: lease.Infinite, AckedTime: told}).Lease
		if l.Booked != lease.Never || l.Reusable != lease.Never {
			t.Errorf("taken in as %+v", l)
		}
	}
}
