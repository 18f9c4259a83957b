package dhcp4

import (
	"bytes"
	"net/netip"
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// inCIAddr puts the client's address into ciaddr.
func inCIAddr(q *Query) *Query {
	q.CIAddr = netip.MustParseAddr("10.67.0.120")
	return q
}

func TestDecline_RFC2131_4_3_3(t *testing.T) {
	what, own := with(opt4.RequestedAddress, "10.67.0.120"), with(opt4.ServerID, addrN1)
	for _, c := range []struct {
		name  string
		scene func(*world)
		q     *Query
		want  outcome.Outcome
		gone  bool // the address is out of service
	}{
		{"V4-170 its lease", bound(1, "10.67.0.120"), query(Decline, 1, what, own), 0, true},
		{"V4-170 what it was offered", func(w *world) { w.exchange(query(Discover, 1, what), heard("", "")) },
			query(Decline, 1, what, own), 0, true},
		{"V4-171 no address", bound(1, "10.67.0.120"), query(Decline, 1, own), outcome.NothingAsked, false},
		{"V4-171 an address by RFC 1541", bound(1, "10.67.0.120"), inCIAddr(query(Decline, 1, own)), 0, true},
		{"V4-172 another's lease", bound(9, "10.67.0.120"), query(Decline, 1, what, own), outcome.NotHolder, false},
		{"V4-173 no server identifier", bound(1, "10.67.0.120"), query(Decline, 1, what), 0, true},
		{"V4-174 another server's", bound(1, "10.67.0.120"),
			query(Decline, 1, what, with(opt4.ServerID, "10.67.0.9")),
			outcome.OtherServer, false},
		{"V4-176 its reservation", bound(0x51, "10.67.0.50"),
			query(Decline, 0x51, with(opt4.RequestedAddress, "10.67.0.50"), own), 0, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			if c.scene != nil {
				c.scene(w)
			}
			a := w.exchange(c.q, heard("", ""))
			if a.why != c.want || a.msg.Type != 0 || a.result.Refusal != storage.Granted {
				t.Errorf("got %v, want no reply and why %d", a, c.want)
			}
			asked, _ := c.q.addr(opt4.RequestedAddress)
			if !asked.IsValid() {
				asked = c.q.CIAddr
			}
			l, _ := w.view().Lease(asked)
			if gone := l.Status == lease.Declined; asked.IsValid() && gone != c.gone {
				t.Errorf("status %v, out of service wanted %v", l.Status, c.gone)
			}
		})
	}
}

func TestDecline_V4_176_AnotherAddressThen(t *testing.T) {
	w := newWorld(t, testConfig())
	bound(0x51, "10.67.0.50")(w)
	w.exchange(query(Decline, 0x51, with(opt4.RequestedAddress, "10.67.0.50")), heard("", ""))
	a := w.exchange(query(Discover, 0x51), heard("", ""))
	if a.msg.Type != OfferMsg || !pool67().Contains(a.msg.YIAddr) {
		t.Errorf("got %v, want an OFFER from the pool", a)
	}
}

func TestRelease_RFC2131_4_3_4(t *testing.T) {
	own := with(opt4.ServerID, addrN1)
	release := func(i byte, a string, o ...Option) *Query { return query(Release, i, o...).from("", a) }
	from := func(a string) *dhcp.Ingress { return heard(a, "10.67.0.2") }
	for _, c := range []struct {
		name string
		q    *Query
		in   *dhcp.Ingress
		want outcome.Outcome
	}{
		{"V4-180 its lease", release(1, "10.67.0.120", own), from("10.67.0.120"), 0},
		{"V4-181 another's", release(9, "10.67.0.120", own), from("10.67.0.120"), outcome.NotHolder},
		{"V4-182 no server identifier", release(1, "10.67.0.120"), from("10.67.0.120"), 0},
		{
			"V4-182 another server's",
			release(1, "10.67.0.120", with(opt4.ServerID, "10.67.0.9")), from("10.67.0.120"), outcome.OtherServer,
		},
		{"V4-182 requested address is ignored", release(1, "10.67.0.120", own,
			with(opt4.RequestedAddress, "10.67.0.9")),
			from("10.67.0.120"), 0},
		{"no address", query(Release, 1, own), from("10.67.0.120"), outcome.NothingAsked},
		{"from another address", release(1, "10.67.0.120", own), from("10.67.0.9"), outcome.WrongSource},
		{
			"broadcast by a client that has dropped its address",
			release(1, "10.67.0.120", own), heard("", ""), 0,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			bound(1, "10.67.0.120")(w)
			before := w.lease("10.67.0.120")
			a := w.exchange(c.q, c.in)
			if a.why != c.want || a.msg.Type != 0 || a.result.Refusal != storage.Granted {
				t.Errorf("got %v, want no reply and why %d", a, c.want)
			}
			after := w.lease("10.67.0.120")
			if released := after.Status == lease.Released; released != (c.want == 0) {
				t.Errorf("status %v with why %d", after.Status, a.why)
			}
			if after.Booked < before.Booked || after.Reusable < before.Reusable {
				t.Errorf("P8: booked %d reusable %d, before the RELEASE %d and %d", after.Booked,
					after.Reusable,
					before.Booked, before.Reusable)
			}
		})
	}
}

// TestLeaving_TheLogJudgesWhatThisNodeDoesNotKnow: this node may be behind, so it proposes the command unless
// another client certainly holds the address.
func TestLeaving_TheLogJudgesWhatThisNodeDoesNotKnow(t *testing.T) {
	const a = "10.67.0.120"
	what := with(opt4.RequestedAddress, a)
	decline, release := query(Decline, 1, what), query(Release, 1).from("", a)
	late := func(w *world) {
		bound(9, a)(w)
		l := w.lease(a)
		w.advance(w.now.Until(l.FreeFrom()))
	}
	for _, c := range []struct {
		name   string
		before func(*world)
		q      *Query
		in     *dhcp.Ingress
		behind func(*world) // what this node does not know yet
		want   storage.Refusal
	}{
		{"V4-170 bound meanwhile", nil, decline, heard("", ""), bound(1, a), storage.Granted},
		{"V4-170 another's before, bound meanwhile", late, decline, heard("", ""), bound(1, a), storage.Granted},
		{"V4-180 bound meanwhile", nil, release, heard(a, "10.67.0.2"), bound(1, a), storage.Granted},
		{"V4-180 another's before, bound meanwhile", late, release, heard(a, "10.67.0.2"), bound(1, a),
			storage.Granted},
		{"V4-172 nobody's", nil, decline, heard("", ""), nil, storage.NotHolder},
		{"V4-172 another's offer", func(w *world) { w.exchange(query(Discover, 9, what), heard("", "")) },
			decline, heard("", ""), nil, storage.NotHolder},
		{"V4-181 nobody's", nil, release, heard(a, "10.67.0.2"), nil, storage.NotHolder},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			if c.before != nil {
				c.before(w)
			}
			w.self.Waited = true
			d := w.decide(c.q, c.in)
			if d.Silence != 0 || d.Proposal.Command == nil {
				t.Fatalf("why %d, command %v; want the log asked", d.Silence, d.Proposal.Command)
			}
			if c.behind != nil {
				c.behind(w)
			}
			if r := w.apply(d.Proposal.Command); r.Refusal != c.want {
				t.Errorf("refusal %d %s, want %d", r.Refusal, r.Detail, c.want)
			}
		})
	}
}

func TestRelease_V4_183_Repeated(t *testing.T) {
	w := newWorld(t, testConfig())
	bound(1, "10.67.0.120")(w)
	q, in := query(Release, 1).from("", "10.67.0.120"), heard("10.67.0.120", "10.67.0.2")
	w.exchange(q, in)
	once := w.lease("10.67.0.120")
	if a := w.exchange(q, in); a.result.Refusal != storage.Granted {
		t.Errorf("again: got %v", a)
	}
	if twice := w.lease("10.67.0.120"); twice.Status != lease.Released || twice.Reusable != once.Reusable {
		t.Errorf("after two: %+v, after one: %+v", twice, once)
	}
}

func TestInform_RFC2131_4_3_5(t *testing.T) {
	for _, c := range []struct {
		name string
		q    *Query
		in   *dhcp.Ingress
		want outcome.Outcome
	}{
		{"V4-190 direct", query(Inform, 1).from("", "10.67.0.20"), heard("10.67.0.20", ""), 0},
		{"V4-191 relayed", query(Inform, 1).from("10.68.0.1", "10.68.0.20"), relayed("10.68.0.1"), 0},
		{"V4-192 address in the IP header alone", query(Inform, 1), heard("10.67.0.20", ""), 0},
		{
			"V4-193 relayed without an address",
			query(Inform, 1).from("10.68.0.1", ""), relayed("10.68.0.1"), 0,
		},
		{"V4-194 nowhere to answer to", query(Inform, 1), heard("", ""), outcome.NothingAsked},
		{
			"V4-195 not an address of the relay's link",
			query(Inform, 1).from("10.68.0.1", "10.67.0.20"), relayed("10.68.0.1"), outcome.OffLink,
		},
		{
			"V4-196 where we may not deny",
			query(Inform, 1).from("10.71.0.1", "10.71.0.20"), relayed("10.71.0.1"), 0,
		},
		{"V4-197 server and address named", query(Inform, 1, with(opt4.ServerID, "10.67.0.9"),
			with(opt4.RequestedAddress, "10.67.0.9")).from("", "10.67.0.20"), heard("10.67.0.20", ""), 0},
		{
			"V4-198 no subnet of ours",
			query(Inform, 1).from("", "10.99.0.20"), heard("10.99.0.20", "10.67.0.2"), outcome.UnknownLink,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			before := w.view().Index()
			c.q.Options.Append(opt4.ParameterList, []byte{1, 6, 51, 58, 59})
			c.q.Options.Append(opt4.RelayInfo, []byte{1, 1, 7})
			a := w.exchange(c.q, c.in)
			if a.why != c.want || a.d.Proposal.Command != nil || w.view().Index() != before {
				t.Fatalf("V4-195 got %v, want why %d and nothing asked of the log", a, c.want)
			}
			if c.want != 0 {
				return
			}
			if a.msg.Type != ACK || a.msg.YIAddr != zero || a.msg.CIAddr != c.q.CIAddr {
				t.Errorf("got %v ciaddr %v", a, a.msg.CIAddr)
			}
			want := []byte{53, 54, 1, 6}
			if c.q.CIAddr == zero || !c.q.Relayed() {
				want = append(want, 82)
			} else if a.msg.GIAddr != zero {
				t.Errorf("V4-191 giaddr %v, want 0.0.0.0", a.msg.GIAddr)
			}
			if got := a.msg.codes(); !bytes.Equal(got, want) {
				t.Errorf("V4-051 options %v, want %v", got, want)
			}
			if c.q.Relayed() && c.q.CIAddr == zero && (a.msg.Flags&BroadcastFlag == 0 ||
				a.msg.GIAddr != c.q.GIAddr) {
				t.Errorf("V4-193 flags %04x giaddr %v", a.msg.Flags, a.msg.GIAddr)
			}
		})
	}
}

// A node that is behind still sees the previous holder of the address, so it lets the log decide.
func TestDecline_V4_172_GivenAnewSince(t *testing.T) {
	w := newWorld(t, testConfig())
	bound(9, "10.67.0.120")(w)
	free := func() lease.Instant {
		l, _ := w.view().Lease(netip.MustParseAddr("10.67.0.120"))
		return l.FreeFrom()
	}()
	for _, c := range []struct {
		upper lease.Instant
		want  bool
	}{{free - 1, true}, {free, false}} {
		q := query(Decline, 1, with(opt4.RequestedAddress, "10.67.0.120"))
		self := w.self
		self.Upper, self.Anchored = c.upper, true
		in := heard("", "")
		d := Decide(w.view(), q, in, &self)
		if got := d.Silence == outcome.NotHolder; got != c.want {
			t.Errorf("cluster time at most %d, free from %d: why %d, want NotHolder %t", c.upper, free, d.Silence, c.want)
		}
	}
}
