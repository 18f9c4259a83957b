package storage

import (
	"fmt"
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// TestFactor: the factor is 2 while less than 60 % of the pool is in use, 1 at 85 % or more, and linear in
// between.
func TestFactor(t *testing.T) {
	big := func(c *config.Config) { c.Subnets[0].Pools[0].Range = span("10.67.0.10", "10.67.0.209") }
	w := newWorld(t, office(big))
	pool := w.s.config.Links[0].Subnets[0].Pools[0]
	for n := range 200 {
		if got, want := w.view().BookingFactor(pool), wantFactor(n*1000/200); got != want {
			t.Fatalf("%d of 200 in use: factor %d %%, want %d %%", n, got, want)
		}
		w.s.leases.Put(lease.Lease{
			Addr: netip.AddrFrom4([4]byte{10, 67, 0, byte(10 + n)}), Client: "c", Status: lease.Bound,
			Booked: lease.Never, Reusable: lease.Never,
		})
	}
	if got := w.s.factor(nil); got != 200 {
		t.Errorf("a reserved address has factor %d %%, want 200 %%", got)
	}
}

func wantFactor(permille int) uint64 {
	switch {
	case permille < 600:
		return 200
	case permille >= 850:
		return 100
	}
	return uint64(200 - 100*(permille-600)/250)
}

// TestFactor_OneIsCommitBeforeACK: with k = 1 the booking equals the lease time.
func TestFactor_OneIsCommitBeforeACK(t *testing.T) {
	w := newWorld(t, office(func(c *config.Config) { c.Booking.FactorPercent = 100 }))
	r := w.must(selecting(1, "10.67.0.12"))
	if got := w.s.clock.Until(r.Lease.Booked); got != r.AckedTime {
		t.Errorf("booked for %d s, told %d s", got, r.AckedTime)
	}
}

// TestRest: grace is rounded up and saturates.
func TestRest(t *testing.T) {
	b := &config.Booking{Grace: 120, GracePermille: 10, Pause: 60}
	for _, c := range []struct {
		span lease.Instant
		want lease.Instant
	}{{0, 180}, {1, 181}, {99, 181}, {100, 182}, {7200, 253}, {172800, 1917}} {
		if got := rest(1000+c.span, 1000, b) - 1000 - c.span; got != c.want {
			t.Errorf("grace of %d s is %d s, want %d s", c.span, got, c.want)
		}
	}
	if rest(lease.Never, 1000, b) != lease.Never || rest(lease.Never-10, lease.Never-20, b) != lease.Never {
		t.Error("a sum beyond the end of time did not saturate")
	}
}

// TestRest_CoversClockError_P1: with clock errors of 0.5 % in each direction, the next client starts after
// the previous client has stopped. This holds for every duration, even without the fixed part of the grace
// period.
func TestRest_CoversClockError_P1(t *testing.T) {
	b := &config.Booking{GracePermille: 10}
	for _, span := range []lease.Instant{1, 60, 199, 200, 300, 3600, 86400, 604800, 31536000, 4294967294} {
		stops := span * 1005             // the client's clock is slow
		reused := rest(span, 0, b) * 995 // cluster time is fast
		if reused < stops {
			t.Errorf("span %d s: reused at %d ms, the last client stops at %d ms", span, reused, stops)
		}
	}
}

func TestExtend(t *testing.T) {
	const a = "10.67.0.12"
	extend := func(n byte) Extend { return Extend{Addr: addr(a), Key: client(n).Key} }
	w := newWorld(t, office())
	first := w.must(selecting(1, a)).Lease
	w.after(3000, Tick{})
	r := w.must(extend(1))
	if r.Lease.Booked <= first.Booked || r.Lease.Last != w.s.clock || r.Lease.Start != first.Start {
		t.Errorf("extended to %+v from %+v", r.Lease, first)
	}
	for _, c := range []struct {
		name string
		do   func(*world)
		by   byte
		want Refusal
	}{
		{"not the holder", nil, 2, NotHolder},
		{"reserved to another (P5)", then(func(c *config.Config) {
			c.Subnets[0].Reservations = []config.Reservation{{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}, Address: addr(a)}}
		}), 1, Reserved},
		{"pool removed", then(otherPool), 1, NotInPool},
		{"V4-158 its reservation is another", then(printer("10.67.0.100")), 1, Moved},
		{"released (P8)", func(w *world) { then()(w); released(1, a)(w) }, 1, NotHolder},
	} {
		t.Run(c.name, func(t *testing.T) {
			w.t = t
			if c.do != nil {
				c.do(w)
			}
			before := w.lease(a)
			w.want(c.want, extend(c.by))
			if w.lease(a) != before {
				t.Error("a refusal changed the lease")
			}
		})
	}
}

// TestRenewal_HA_012: which renewals a node may answer without the log.
func TestRenewal_HA_012(t *testing.T) {
	const a = "10.67.0.12"
	w := newWorld(t, office())
	l := w.must(selecting(1, a)).Lease // told 3600, booked 7200
	type answer struct {
		told       lease.Seconds
		extend, ok bool
		remaining  lease.Seconds
	}
	ask := func(n byte, left lease.Instant) (got answer) {
		got.told, got.extend, got.ok, got.remaining =
			w.view().Renewal(addr(a), 0, ptrTo(client(n)), 0, l.Booked-left)
		return got
	}
	for _, c := range []struct {
		left lease.Instant
		want answer
	}{
		{7200, answer{3600, false, true, 3600}},
		{5400, answer{3600, false, true, 3600}},
		{5399, answer{3600, true, true, 3600}},
		{3599, answer{3599, true, true, 3599}},
		{3540, answer{3540, true, true, 3540}},
		{3539, answer{0, false, false, 3539}},
		{1799, answer{0, false, false, 1799}},
		{60, answer{0, false, false, 60}},
		{0, answer{}},
		{-1, answer{}},
	} {
		if got := ask(1, c.left); got != c.want {
			t.Errorf("%d s before B: %+v, want %+v", c.left, got, c.want)
		}
	}
	if got := ask(2, 7200); got != (answer{}) {
		t.Errorf("another client: %+v", got)
	}
	then(otherPool)(w)
	if got := ask(1, 7000); got != (answer{0, false, false, 3600}) {
		t.Errorf("pool removed: %+v", got)
	}
	then(printer("10.67.0.100"))(w)
	if got := ask(1, 7000); got != (answer{0, false, false, 3600}) {
		t.Errorf("V4-158 its reservation is another address: %+v", got)
	}
	then()(w)
	released(1, a)(w)
	if got := ask(1, 7000); got != (answer{}) {
		t.Errorf("released: %+v", got)
	}
}

// TestSuitable_Rungs: the order of RFC 2131 §4.3.1, with reservations first.
func TestSuitable_Rungs(t *testing.T) {
	const a, b, r = "10.67.0.12", "10.67.0.13", "10.67.0.100"
	for _, c := range []struct {
		name   string
		before []func(*world)
		asked  string
		want   string
		not    string
	}{
		{"reserved before held", []func(*world){bound(1, a), then(printer(r))}, b, r, ""},
		{"V4-176 reserved, but declined", []func(*world){then(printer(r)), bound(1, r), declinedBy(1, r)}, b, b, ""},
		{"V4-100 held before asked for", []func(*world){bound(1, a)}, b, a, ""},
		{"V4-101 held in the past", []func(*world){bound(1, a), passed(20000)}, b, a, ""},
		{"V4-101 released", []func(*world){bound(1, a), released(1, a)}, b, a, ""},
		{"V4-107 on offer", []func(*world){func(w *world) {
			w.must(Offer{Client: client(1), Link: link, Wish: addr(a)})
		}}, b, a, ""},
		{"V4-102 asked for", nil, b, b, ""},
		{"V4-104 asked for, taken", []func(*world){bound(2, b)}, b, "", b},
		{"V4-104 asked for, reserved to another", []func(*world){then(printer(r), func(c *config.Config) {
			c.Subnets[0].Reservations[0].Hardware[0][5] = 9
		})}, r, "", r},
		{"V4-104 asked for, outside of the pools", nil, "10.67.0.200", "", "10.67.0.200"},
		{"held, but the pool is gone", []func(*world){bound(1, a), then(otherPool)}, "", "", a},
		{"V4-103 lowest", []func(*world){then(func(c *config.Config) {
			c.Subnets[0].Allocation = config.AllocationLowest
		}), bound(2, "10.67.0.10")}, "", "10.67.0.11", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, office())
			for _, f := range c.before {
				f(w)
			}
			var asked netip.Addr
			if c.asked != "" {
				asked = addr(c.asked)
			}
			got, refusal := w.view().Suitable(client(1), link, asked, nil, nil)
			if refusal != Granted || c.want != "" && got != addr(c.want) || c.not != "" && got == addr(c.not) {
				t.Errorf("Suitable = %v, %d; want %q, not %q", got, refusal, c.want, c.not)
			}
		})
	}
}

// TestSuitable_OwnBucketsAndHolds_HA_013: free addresses come from the node's own buckets, except for
// addresses that are on hold.
func TestSuitable_OwnBucketsAndHolds_HA_013(t *testing.T) {
	w := newWorld(t, office())
	var own lease.BucketSet
	own.Add(14)
	own.Add(15)
	var taken *lease.Space
	offered := func(n byte) string {
		a, refusal := w.view().Suitable(client(n), link, netip.Addr{}, &own, taken)
		taken = taken.With(a)
		return fmt.Sprint(a, " ", refusal == Granted)
	}
	got := map[string]bool{offered(1): true, offered(2): true}
	if !got["10.67.0.14 true"] || !got["10.67.0.15 true"] {
		t.Errorf("offered %v, want the two of the buckets", got)
	}
	if a, refusal := w.view().Suitable(client(3), link, netip.Addr{}, &own, taken); refusal != Exhausted {
		t.Errorf("third offer: %v, %d; want Exhausted (V4-105)", a, refusal)
	}
	if _, refusal := w.view().Suitable(client(3), "elsewhere", netip.Addr{}, &own, nil); refusal != NoSuchLink {
		t.Errorf("unknown link: %d (V4-110)", refusal)
	}
}

// TestSuitable_V4_101_V4_103_OwnAddressOnHoldForAnother: a client's former address is skipped while it is
// offered to another client. An address that is booked for the client is not skipped.
func TestSuitable_V4_101_V4_103_OwnAddressOnHoldForAnother(t *testing.T) {
	w := newWorld(t, office())
	const a = "10.67.0.14"
	w.must(selecting(1, a))
	taken := new(lease.Space).With(addr(a))
	got := func() (netip.Addr, Refusal) {
		return w.view().Suitable(client(1), link, netip.Addr{}, nil, taken)
	}
	if own, refusal := got(); refusal != Granted || own != addr(a) {
		t.Errorf("booked: %v, %d; want %s", own, refusal, a)
	}
	past := w.lease(a)
	w.after(w.s.clock.Until(past.FreeFrom()), Tick{})
	if other, refusal := got(); refusal != Granted || other == addr(a) {
		t.Errorf("no longer booked: %v, %d; want another address", other, refusal)
	}
}

// Above the pressure threshold, the log and the nodes limit the time of new leases and renewals. No booking
// is shortened, and reserved addresses are not affected.
func TestPressure_P3_ToldWithinWhatIsBooked(t *testing.T) {
	most := lease.Seconds(600)
	w := newWorld(t, office(printer("10.67.0.100"), func(c *config.Config) { c.Lease.Pressure.Max = &most }))
	for n := range byte(8) {
		if r := w.must(selecting(20+n, fmt.Sprint("10.67.0.", 10+n))); r.AckedTime != 3600 {
			t.Fatalf("told %d s with %d of 10 in use, want an hour", r.AckedTime, n)
		}
	}
	b := w.lease("10.67.0.10").Booked
	if r := w.must(selecting(30, "10.67.0.18")); r.AckedTime != 600 || w.s.clock.Until(r.Lease.Booked) < 600 {
		t.Errorf("told %d s, booked for %d s; want 600 s told", r.AckedTime, w.s.clock.Until(r.Lease.Booked))
	}
	told, extend, ok, left := w.view().Renewal(addr("10.67.0.10"), 0, ptrTo(client(20)), 0, w.s.clock)
	if told != 600 || extend || !ok || left != 600 {
		t.Errorf("a node says %d s, extend %t, ok %t, left %d; want 600 s within the booking", told, extend, ok, left)
	}
	for _, r := range []Result{
		w.must(bindIn(Renewing, 20, "10.67.0.10")), w.must(Extend{Addr: addr("10.67.0.10"), Key: client(20).Key}),
	} {
		if r.AckedTime != 600 || r.Lease.Booked < b {
			t.Errorf("P3 renewed: told %d s, booked until %d, was %d", r.AckedTime, r.Lease.Booked, b)
		}
	}
	if r := w.must(Offer{Client: client(31), Link: link}); r.AckedTime != 600 {
		t.Errorf("offered %d s, want 600", r.AckedTime)
	}
	keep := true
	w.must(SetConfig{Expected: 1, Config: office(printer("10.67.0.100"), func(c *config.Config) {
		c.KeepExpiry, c.Lease.Pressure.Max = &keep, &most
	})})
	if r := w.must(selecting(21, "10.67.0.11")); r.AckedTime != 600 {
		t.Errorf("V4-071 what is left of the lease, told %d s, want 600", r.AckedTime)
	}
	if r := w.must(selecting(1, "10.67.0.100")); r.AckedTime != 3600 {
		t.Errorf("reserved: told %d s, want an hour", r.AckedTime)
	}
}

// TestExtend_V6_AnotherLength_P8: a node has renewed a router's old prefix. That must not extend the router's
// current prefix, which begins at the same address.
func TestExtend_V6_AnotherLength_P8(t *testing.T) {
	w := new6(t, delegated("2001:db8:1000::/52", 60))
	at := addr("2001:db8:1000:100::")
	w.must(Bind{Client: router(1), Link: floor, Addr: at, Bits: 60, Mode: Selecting})
	w.want(NotHolder, Extend{Addr: at, Bits: 56, Key: router(1).Key})
	w.must(Extend{Addr: at, Bits: 60, Key: router(1).Key})
	c := router(1)
	if told, _, ok, remaining := w.view().Renewal(at, 56, &c, 0, w.s.clock); ok || told > 0 || remaining > 0 {
		t.Errorf("a router with a /60 is told that it has the /56 there for %d s", max(told, remaining))
	}
	if _, _, ok, _ := w.view().Renewal(at, 60, &c, 0, w.s.clock); !ok {
		t.Error("a router is not told that it has what it has")
	}
}

// busyOffice returns a world in which two of the ten addresses of the pool are permanently in use.
func busyOffice(t *testing.T, level uint32, change ...func(*config.Config)) *world {
	t.Helper()
	w := newWorldAt(t, level, office(change...))
	for _, a := range []string{"10.67.0.18", "10.67.0.19"} {
		w.s.leases.Put(lease.Lease{
			Addr: addr(a), Client: client(99).Key, Status: lease.Bound, Booked: lease.Never, Reusable: lease.Never,
		})
	}
	return w
}

func TestBooking_OfANewcomer(t *testing.T) {
	const a = "10.67.0.12"
	written := func(c *config.Config) { c.Booking.FactorPercent = 200 }
	for name, tt := range map[string]struct {
		world *world
		want  lease.Seconds
	}{
		"a pool in use":      {busyOffice(t, Level), 3600},
		"an empty pool":      {newWorld(t, office()), 7200},
		"a written factor":   {busyOffice(t, Level, written), 7200},
		"a reserved address": {busyOffice(t, Level, reserve(forCards(a, 1))), 7200},
		"an earlier level":   {busyOffice(t, feature.Tenure-1), 7200},
	} {
		l := tt.world.must(selecting(1, a)).Lease
		if got := l.Last.Until(l.Booked); got != tt.want {
			t.Errorf("%s: booked for %d s, want %d s", name, got, tt.want)
		}
	}
}

func TestBooking_GrowsWithTheStay(t *testing.T) {
	const a = "10.67.0.12"
	w := busyOffice(t, Level)
	w.must(selecting(1, a))
	for i, want := range []lease.Seconds{3600, 3600, 5400, 7200, 7200} {
		l := w.after(1800, bindIn(Renewing, 1, a)).Lease
		if got := l.Last.Until(l.Booked); got != want {
			t.Errorf("renewal %d: booked for %d s, want %d s", i+1, got, want)
		}
	}
	l := w.after(86400, bindIn(InitReboot, 1, a)).Lease
	if got := l.Last.Until(l.Booked); got != 3600 {
		t.Errorf("on the next day: booked for %d s, want 3600 s", got)
	}
}

func TestRenewal_HA_012_HalfALeaseIsEnoughWithAWrittenFactor(t *testing.T) {
	w := newWorld(t, office(func(c *config.Config) { c.Booking.FactorPercent = 200 }))
	l := w.must(selecting(1, "10.67.0.12")).Lease
	for left, want := range map[lease.Instant]bool{1800: true, 1799: false} {
		if _, _, local, _ := w.view().Renewal(l.Addr, 0, new(client(1)), 0, l.Booked-left); local != want {
			t.Errorf("%d s before B: got a local answer %t, want %t", left, local, want)
		}
	}
}
