package leasequery

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// active returns an active query from the agent at 10.67.0.1.
func active(change ...func(*dhcp4.Query)) *Active {
	return NewActive(ask(dhcp4.ActiveLeaseQuery, change...), ip("10.67.0.1"), ip("10.67.0.2"))
}

// next returns the messages of one call of Next, one per line. It fails the test if the query ends.
func (w *world) next(a *Active, changed ...string) (told []string) {
	w.t.Helper()
	told, more, why := w.step(a, changed...)
	if !more || why != outcome.LeaseQueryAnswered {
		w.t.Errorf("the query ends: %v, why %d", told, why)
	}
	return told
}

func (w *world) step(a *Active, changed ...string) (told []string, more bool, why outcome.Outcome) {
	w.t.Helper()
	var addrs []netip.Addr
	for _, c := range changed {
		addrs = append(addrs, ip(c))
	}
	messages, more, why := a.Next(w.view(), w.moment(), addrs)
	for i := range messages {
		m := &messages[i]
		if m.XID != 0x67 || !m.GIAddr.IsUnspecified() || !m.YIAddr.IsUnspecified() {
			w.t.Errorf("header: xid %x, giaddr %v, yiaddr %v", m.XID, m.GIAddr, m.YIAddr)
		}
		told = append(told, describe(m))
	}
	return told, more, why
}

func (w *world) want(what string, got []string, want ...string) {
	w.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func (w *world) base() string { return fmt.Sprintf(" 152=%08x", wall+int64(w.now-lease.Genesis)) }

// RFC 7724: without query-start-time, only new changes are reported, each in full.
func TestActive_TellsChanges(t *testing.T) {
	w := newWorld(t)
	relay := sub(1, "port 7") + sub(2, "modem")
	w.bind(client(9, "", ""), "10.67.0.109") // Before the query, so not reported.
	a := active()
	w.want("to begin with", w.next(a), `STATUS`+sid+` 151="\x06"`+w.base())
	w.want("nothing", w.next(a))

	w.bind(client(1, "one", relay), "10.67.0.100")
	w.want("bound", w.next(a, "10.67.0.100"), `ACTIVE 10.67.0.100 hw=1:1`+w.base()+
		` 61="one" 51=7200s 58=1800s 59=3150s 91=0s 153=0s 156=02 157=00 82="\x01\x06port 7\x02\x05modem"`)
	w.pass(600)
	w.must(storage.Extend{Addr: ip("10.67.0.100"), Key: client(1, "one", "").Key})
	w.want("renewed", w.next(a, "10.67.0.100"), `ACTIVE 10.67.0.100 hw=1:1`+w.base()+
		` 61="one" 51=7200s 58=1800s 59=3150s 91=0s 153=600s 156=02 157=00 82="\x01\x06port 7\x02\x05modem"`)
	w.pass(60)
	w.must(storage.Release{Addr: ip("10.67.0.100"), Key: client(1, "one", "").Key})
	w.pass(1)
	w.want("released", w.next(a, "10.67.0.100"), `UNASSIGNED 10.67.0.100 hw=1:1`+w.base()+
		` 61="one" 91=1s 153=1s 156=04 157=00 82="\x01\x06port 7\x02\x05modem"`)

	w.bind(client(2, "", ""), "10.67.0.102")
	w.must(storage.Decline{Addr: ip("10.67.0.102"), Key: client(2, "", "").Key})
	w.must(storage.DeleteLease{Addr: ip("10.67.0.100"), Force: true})
	w.must(storage.Offer{Client: client(6, "", ""), Link: "10.67.0.0/24", Wish: ip("10.67.0.106")})
	w.want("declined, deleted, on offer; each once", w.next(a, "10.67.0.102", "10.67.0.100", "10.67.0.102", "10.67.0.106"),
		`UNASSIGNED 10.67.0.100`+w.base()+` 156=01 157=00`,
		`UNASSIGNED 10.67.0.102 hw=1:2`+w.base()+` 91=0s 153=0s 156=05 157=00`)
}

func TestActive_ListIsHonoured(t *testing.T) {
	w := newWorld(t)
	a := active(listing(156, 3))
	w.next(a)
	w.bind(client(1, "", ""), "10.67.0.100")
	w.want("bound", w.next(a, "10.67.0.100"), "ACTIVE 10.67.0.100 hw=1:1"+w.base()+" 156=02 3=0a430001")
}

// An idle connection gets a keep-alive message every minute, and no more often.
func TestActive_ConnectionActive(t *testing.T) {
	w := newWorld(t)
	a := active()
	w.next(a)
	w.pass(keepAliveSeconds - 1)
	w.want("a second too early", w.next(a))
	w.pass(1)
	w.want("in time", w.next(a), `STATUS 151="\x06"`+w.base())
	w.want("at once again", w.next(a))
	w.pass(keepAliveSeconds - 1)
	w.bind(client(1, "", ""), "10.67.0.100")
	w.next(a, "10.67.0.100")
	w.pass(1)
	w.want("after an update", w.next(a))
}

// The changes since query-start-time come first, in their current state, including addresses whose leases
// have been deleted.
func TestActive_LQ_012_CatchesUp(t *testing.T) {
	w := newWorld(t)
	w.bind(client(1, "", ""), "10.67.0.100")
	w.bind(client(2, "", ""), "10.67.0.101")
	w.bind(client(3, "", ""), "10.67.0.102") // All of these precede the requested time.
	w.pass(1000)
	since := with(154, second(wall+1000+slack))
	w.must(storage.Release{Addr: ip("10.67.0.101"), Key: client(2, "", "").Key})
	w.must(storage.DeleteLease{Addr: ip("10.67.0.102"), Force: true})
	w.must(storage.Offer{Client: client(6, "", ""), Link: "10.67.0.0/24", Wish: ip("10.67.0.106")})
	w.bind(client(4, "", ""), "10.67.0.103")
	w.pass(100)
	one := "ACTIVE 10.67.0.100 hw=1:1" + w.base() + " 156=02"
	gone := "UNASSIGNED 10.67.0.102" + w.base() + " 156=01"
	four := "ACTIVE 10.67.0.103 hw=1:4" + w.base() + " 156=02"
	two := "UNASSIGNED 10.67.0.101 hw=1:2" + sid + w.base() + " 156=04"
	complete := `STATUS 151="\a"` + w.base()

	a := active(listing(156), since)
	if unix, ok := a.Since(); !ok || unix != wall+1000 {
		t.Errorf("since %d, %t, want %d: a little before what is asked for", unix, ok, wall+1000)
	}
	forgotten := []netip.Addr{ip("10.67.0.102"), ip("10.67.0.103"), ip("10.67.0.102")}
	a.Recall(forgotten, true)
	w.want("all is known", w.next(a, "10.67.0.100"), two, four, gone, complete)
	if !a.Live() {
		t.Error("not live after CatchUpComplete")
	}
	w.want("then changes", w.next(a, "10.67.0.100"), one)

	a = active(listing(156), since)
	a.Recall(forgotten[:1], false)
	w.want("too old", w.next(a), `STATUS`+sid+` 151="\x05not all changes since query-start-time are known: `+
		`use a bulk leasequery to get all leases"`+w.base())
	w.want("RFC 7724 §7.4.1: from then on changes only", w.next(a, "10.67.0.100"), one)
}

func TestActive_LQ_012_CatchesUpInPages(t *testing.T) {
	w := newWorld(t)
	for i := range 2*pageLeases + 1 {
		w.bind(client(byte(i), fmt.Sprintf("client %d", i), ""), fmt.Sprintf("10.68.%d.%d", i/200, 10+i%200))
	}
	a := active(listing(1), with(154, second(wall)))
	a.Recall(nil, true)
	told := 0
	for pages := 1; !a.Live(); pages++ {
		if pages > 3 {
			t.Fatal("does not end")
		}
		told += len(w.next(a))
	}
	if want := 2*pageLeases + 1 + 1; told != want {
		t.Errorf("%d messages, want %d", told, want)
	}
}

func TestActive_Ends(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*dhcp4.Query)
		do     func(*world, *Active)
		want   string
		why    outcome.Outcome
	}{
		{"LQ-002 not allowed", nil, func(w *world, _ *Active) {
			w.must(storage.SetConfig{Expected: 1, Config: nobody(*w.view().Config().Config)})
		}, `STATUS 151="\x04this requester is not listed in leasequery.requesters"`, outcome.LeaseQueryNotAllowed},
		{"LQ-011 out of touch", nil, func(w *world, _ *Active) { w.fresh = false },
			`STATUS 151="\x02this node cannot continue: query another node"`, outcome.OutOfTouch},
		{"the node stops", nil, func(_ *world, a *Active) { a.Abort() },
			`STATUS 151="\x02this node cannot continue: query another node"`, outcome.OutOfTouch},
		{"too slow", nil, func(_ *world, a *Active) { a.Behind() },
			`STATUS 151="\x02updates were missed: repeat the query with query-start-time"`, outcome.OutOfTouch},
		{"a key", byMAC(1), nil,
			`STATUS` + sid + ` 151="\x03an active query covers all leases: omit the key"`, outcome.LeaseQueryUnclear},
		{"an address", byAddr("10.67.0.100"), nil,
			`STATUS` + sid + ` 151="\x03ciaddr, yiaddr and siaddr must be zero"`, outcome.LeaseQueryUnclear},
		{"an end", with(155, second(wall)), nil,
			`STATUS` + sid + ` 151="\x03an active query has no end: omit query-end-time"`, outcome.LeaseQueryUnclear},
		{"a moment of two octets", with(154, "ab"), nil,
			`STATUS` + sid + ` 151="\x03query-start-time and query-end-time must have four octets"`, outcome.LeaseQueryUnclear},
	} {
		w := newWorld(t)
		var change []func(*dhcp4.Query)
		if tt.change != nil {
			change = append(change, tt.change)
		}
		a := active(change...)
		if tt.do != nil {
			w.next(a)
			tt.do(w, a)
		}
		got, more, why := w.step(a, "10.67.0.100")
		w.want(tt.name, got, tt.want+w.base())
		if more || why != tt.why {
			t.Errorf("%s: more %t, why %d, want the end and %d", tt.name, more, why, tt.why)
		}
	}
	w, second := newWorld(t), active()
	second.Second()
	got, more, _ := w.step(second)
	if want := `STATUS` + sid + ` 151="\x04this connection already has an active query, and only one is allowed"` + w.base(); more || got[0] != want {
		t.Errorf("a second query: %v, want %s", got, want)
	}
}

// A DHCPTLS is refused, and the connection continues without TLS (RFC 7724).
func TestBulk_TLSIsRefused(t *testing.T) {
	got, why := newWorld(t).bulk(ask(dhcp4.TLS))
	if want := `TLS` + sid + ` 151="\bTLS is off, or DHCPTLS was not the first message of the connection"`; len(got) != 1 || got[0] != want || why != outcome.LeaseQueryUnclear {
		t.Errorf("%v, why %d, want %s", got, why, want)
	}
}

// leasequery.tls determines the answer to DHCPTLS and to queries without TLS.
func TestTLS(t *testing.T) {
	for mode, want := range map[config.LeaseQueryTLS]struct{ begins, plain bool }{
		"": {false, true}, "off": {false, true}, "allow": {true, true}, "require": {true, false},
	} {
		w := newWorld(t)
		c := *w.view().Config().Config
		c.LeaseQuery.TLS = mode
		w.must(storage.SetConfig{Expected: 1, Config: &c})
		m, begins := TLS(w.view(), ask(dhcp4.TLS), ip("10.67.0.1"), ip("10.67.0.2"))
		if begins != want.begins {
			t.Errorf("%q: DHCPTLS begins TLS: %t, want %t", mode, begins, want.begins)
		}
		if got := describe(&m); begins && got != "TLS"+sid {
			t.Errorf("%q: answered by %s", mode, got)
		}
		if _, ok := TLS(w.view(), ask(dhcp4.TLS), ip("10.67.0.9"), ip("10.67.0.2")); ok {
			t.Errorf("%q: a stranger gets TLS", mode)
		}
		if _, ok := TLS(w.view(), ask(dhcp4.BulkLeaseQuery), ip("10.67.0.1"), ip("10.67.0.2")); ok {
			t.Errorf("%q: a query gets TLS unasked", mode)
		}
		if got := RequiresTLS(w.view()); got == want.plain {
			t.Errorf("%q: requires TLS: %t", mode, got)
		}
	}
	w := newWorld(t)
	b, a := NewBulk(ask(dhcp4.BulkLeaseQuery), ip("10.67.0.1"), ip("10.67.0.2")), active()
	b.Plain()
	a.Plain()
	want := sid + ` 151="\x04leasequery.tls is set to require: send DHCPTLS first"`
	page, more, why := b.Next(w.view(), w.moment())
	if len(page) != 1 || describe(&page[0]) != "DONE"+want || more || why != outcome.LeaseQueryNotAllowed {
		t.Errorf("bulk: %v, %t, %d, want %s", page, more, why, want)
	}
	if got, more, why := w.step(a); len(got) != 1 || got[0] != "STATUS"+want+w.base() || more || why != outcome.LeaseQueryNotAllowed {
		t.Errorf("active: %v, %t, %d, want %s", got, more, why, want)
	}
}

// Bookings and grace periods end with time, without a log entry.
func TestLapsed(t *testing.T) {
	w := newWorld(t)
	w.bind(client(1, "", ""), "10.67.0.100")
	w.bind(client(2, "", ""), "10.67.0.101")
	w.must(storage.Release{Addr: ip("10.67.0.101"), Key: client(2, "", "").Key})
	w.bind(client(3, "", ""), "10.67.0.102")
	w.must(storage.Decline{Addr: ip("10.67.0.102"), Key: client(3, "", "").Key})
	w.must(storage.Offer{Client: client(6, "", ""), Link: "10.67.0.0/24", Wish: ip("10.67.0.106")})
	bound, _ := w.view().Lease(ip("10.67.0.100"))
	declined, _ := w.view().Lease(ip("10.67.0.102"))
	for _, tt := range []struct {
		name        string
		after, upTo lease.Instant
		want        []string
	}{
		{"nothing yet", w.now, bound.Booked - 1, nil},
		{"the bookings end", bound.Booked - 1, bound.Booked, []string{"10.67.0.100", "10.67.0.101"}},
		{"that is no news any more", bound.Booked, bound.Reusable - 1, nil},
		{"the graces end", bound.Booked, bound.Reusable, []string{"10.67.0.100", "10.67.0.101"}},
		{"the quarantine ends", bound.Reusable, declined.FreeFrom(), []string{"10.67.0.102"}},
	} {
		addrs, next := Lapsed(w.view(), netip.Addr{}, tt.after, tt.upTo)
		var got []string
		for _, a := range addrs {
			got = append(got, a.String())
		}
		if diff := cmp.Diff(tt.want, got); diff != "" || next.IsValid() {
			t.Errorf("%s: on from %v (-want +got):\n%s", tt.name, next, diff)
		}
	}
}

func TestLapsed_Pages(t *testing.T) {
	w := newWorld(t)
	for i := range LapsePage + 3 {
		a := fmt.Sprintf("10.67.0.%d", 100+i)
		if i >= 50 {
			a = fmt.Sprintf("10.68.%d.%d", (i-40)/256, (i-40)%256)
		}
		w.bind(client(byte(i), fmt.Sprintf("client %d", i), ""), a)
	}
	first, next := Lapsed(w.view(), netip.Addr{}, w.now, w.now+100_000)
	rest, end := Lapsed(w.view(), next, w.now, w.now+100_000)
	if len(first) != LapsePage || len(rest) != 3 || end.IsValid() {
		t.Errorf("%d, then %d, then on from %v; want %d, 3 and the end", len(first), len(rest), end, LapsePage)
	}
}
