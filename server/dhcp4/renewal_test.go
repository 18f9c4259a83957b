package dhcp4

import (
	"strings"
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// renewalScene is client 1 with 10.67.0.120 booked for two lease times of an hour.
func renewalScene(t *testing.T) (*world, *Query, *dhcp.Ingress) {
	t.Helper()
	w := newWorld(t, testConfig())
	bound(1, "10.67.0.120")(w)
	return w, query(Request, 1).from("", "10.67.0.120"), heard("10.67.0.120", "10.67.0.2")
}

func TestRenewal_InsideTheBookingWithoutTheLog(t *testing.T) {
	w, q, in := renewalScene(t)
	w.advance(1800)
	a := w.exchange(q, in)
	if a.verdict() != ack || a.d.Proposal.Command != nil || a.result.AckedTime != 3600 {
		t.Fatalf("got %v told %d, want an ACK of 3600 s from this node alone", a, a.result.AckedTime)
	}
	wantOption(t, &a.msg, opt4.LeaseTime, seconds(3600))
	w.advance(600) // 4800 s are left, less than one and a half lease times.
	a = w.exchange(q, in)
	if a.d.Proposal.Command != nil || a.d.Answer.Extend == nil || a.d.Answer.Extend.Addr != ip("10.67.0.120") ||
		a.d.Answer.Extend.Key != a.d.Key {
		t.Errorf("got %v later %+v, want the booking raised behind the ACK", a, a.d.Answer.Extend)
	}
}

func TestRenewal_AfterAnOutageHasAnEvent(t *testing.T) {
	w, q, in := renewalScene(t)
	w.must(storage.Checkpoint{Wall: 1000})
	w.advance(60)
	w.must(storage.Checkpoint{Wall: 90_000})
	a := w.exchange(q, in)
	if e := a.d.Answer.Extend; a.d.Proposal.Command != nil || a.result.AckedTime != 3600 || e == nil || !e.OnlyEvent {
		t.Errorf("got %v later %+v, want the usual ACK, and an event", a, e)
	}
}

func TestRenewal_P1_NeverMoreThanIsBooked(t *testing.T) {
	w, q, in := renewalScene(t)
	w.advance(4500)
	a := w.exchange(q, in)
	left := w.self.Upper.Until(w.lease("10.67.0.120").Booked)
	if a.verdict() != ack || a.d.Proposal.Command == nil && a.result.AckedTime > left {
		t.Errorf("got %v told %d with %d s left", a, a.result.AckedTime, left)
	}
}

// The rest of a booking is only for an outage. A follower that gave it at once would never extend the lease.
func TestRenewal_HA_012_AFollowerAsksTheLog(t *testing.T) {
	w, q, in := renewalScene(t)
	w.self.Leader = "another node"
	w.advance(6000)
	if a := w.exchange(q, in); a.verdict() != ack || a.result.AckedTime != 3600 {
		t.Errorf("got %v told %d, want an ACK of 3600 s", a, a.result.AckedTime)
	}
}

func TestRenewal_HA_012_WithoutAQuorum(t *testing.T) {
	for _, c := range []struct {
		name     string
		passed   lease.Seconds
		fallback bool
	}{
		{"V4-165 more than a minute left", 6000, true},
		{"V4-079 exactly what is left", 7000, true},
		{"less than a minute left", 7150, false},
		{"ran out", 7300, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w, q, in := renewalScene(t)
			w.advance(c.passed)
			d := w.decide(q, in)
			if d.Proposal.Command == nil || d.Proposal.Fallback != c.fallback {
				t.Fatalf("command %T fallback %v, want a Bind and fallback %v", d.Proposal.Command, d.Proposal.Fallback,
					c.fallback)
			}
			if !c.fallback {
				return
			}
			m, why := Reply(&d, d.Answer.Result, &Scratch{})
			left := w.self.Upper.Until(w.lease("10.67.0.120").Booked)
			if why != 0 || m.Type != ACK || d.Answer.Result.AckedTime != left {
				t.Errorf("told %d (%s, %d), want the %d s that are left", d.Answer.Result.AckedTime, kinds[m.Type], why,
					left)
			}
		})
	}
}

func TestRenewal_EverythingThroughTheLog(t *testing.T) {
	for _, c := range []struct {
		name  string
		scene func(*world)
	}{
		{"no upper bound on cluster time", func(w *world) { w.self.Anchored = false }},
		{"renewals: committed", func(w *world) {
			w.reconfigure(func(c *config.Config) { c.Renewals = config.RenewalsCommitted })
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w, q, in := renewalScene(t)
			c.scene(w)
			if d := w.decide(q, in); d.Proposal.Command == nil || d.Proposal.Fallback || d.Answer.Extend != nil {
				t.Errorf("decision %+v: want a Bind that nothing replaces", d)
			}
		})
	}
}

func TestRenewal_P13_NoDenialFromOwnKnowledge(t *testing.T) {
	w := newWorld(t, testConfig())
	bound(9, "10.67.0.120")(w)
	for _, q := range []*Query{
		query(Request, 1).from("", "10.67.0.120"),
		query(Request, 1, with(opt4.RequestedAddress, "10.67.0.120")),
		query(Request, 1, with(opt4.RequestedAddress, "10.99.0.1")),
		query(Request, 1, with(opt4.RequestedAddress, "10.67.0.120"), with(opt4.ServerID, addrN1)),
	} {
		d := w.decide(q, heard("", ""))
		if b, ok := d.Proposal.Command.(storage.Bind); !ok || b.Link != link67 {
			t.Errorf("HA-015 V4-149 mode %d: decision %+v, want a Bind", d.mode, d)
		}
		if _, why := Reply(&d, storage.Result{Refusal: storage.HolderWaits}, &Scratch{}); why != outcome.HolderWaits {
			t.Errorf("mode %d: the last holder hears %d, want silence", d.mode, why)
		}
		for _, r := range []storage.Refusal{storage.RateLimited, storage.Internal, storage.NoSuchLink,
			storage.Exhausted} {
			if m, why := Reply(&d, storage.Result{Refusal: r, Known: true,
				Authoritative: true, Revision: d.revision}, &Scratch{}); why == 0 {
				t.Errorf("mode %d refusal %d: client hears %s, want silence", d.mode, r, kinds[m.Type])
			}
		}
	}
}

func TestRequest_HA_014_OptionsOfTheOffer(t *testing.T) {
	w := newWorld(t, testConfig())
	offer := w.exchange(query(Discover, 1), heard("", ""))
	w.reconfigure(func(c *config.Config) { c.Options = []config.Option{option(opt4.DNSServers, 9, 9, 9, 9)} })
	sid := with(opt4.ServerID, addrN1)
	a := w.exchange(query(Request, 1, sid, with(opt4.RequestedAddress, offer.msg.YIAddr)), heard("", ""))
	if a.verdict() != ack {
		t.Fatalf("got %v, want an ACK", a)
	}
	wantOption(t, &a.msg, opt4.DNSServers, []byte{10, 67, 0, 53}) // V4-067
	other := w.exchange(query(Request, 2, sid, with(opt4.RequestedAddress, "10.67.0.177")), heard("", ""))
	wantOption(t, &other.msg, opt4.DNSServers, []byte{9, 9, 9, 9})
}

// A renewal with another name goes through the log, but not more often than every few seconds, and not without
// a leader. Option 81 reports the name that the lease has afterwards.
func TestRenewal_RFC4702_4_ChangesTheName(t *testing.T) {
	w := newWorld(t, testConfig())
	w.reconfigure(func(c *config.Config) { c.DDNS.Domain = ptr("example.org") })
	m, _ := dora(t, w, query(Discover, 1, with(opt4.Hostname, "first")), heard("", ""))
	addr := m.YIAddr.String()
	renew := func(sent, want string, logged bool) {
		t.Helper()
		a := w.exchange(query(Request, 1, with(opt4.FQDN, "\x01\x00\x00"+sent)).from("", addr), heard(addr, "10.67.0.2"))
		has, told := w.lease(addr).Hostname, string(a.msg.option(opt4.FQDN))
		if a.verdict() != ack || has != want || !strings.HasSuffix(told, want+".example.org") ||
			logged != (a.d.Proposal.Command != nil) || logged && !a.d.Proposal.Fallback {
			t.Errorf("sent %s: %v, named %q, told %q, proposal %+v; want %s, logged: %t", sent, a, has, told, a.d.Proposal, want, logged)
		}
	}
	w.advance(1)
	renew("FIRST.example.org", "first", false)
	renew("second", "second", true)
	renew("third", "second", false)
	w.advance(10)
	w.self.InTouch = false
	renew("third", "second", false)
	w.self.InTouch = true
	renew("third", "third", true)
}
