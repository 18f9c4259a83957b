package dhcp4

import (
	"testing"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// set returns a scene that changes the configuration.
func set(change func(*config.Config)) func(*world) {
	return func(w *world) { w.reconfigure(change) }
}

// then runs scenes in sequence.
func then(scenes ...func(*world)) func(*world) {
	return func(w *world) {
		for _, s := range scenes {
			s(w)
		}
	}
}

func TestRequest_V4_163_AdoptUnknown(t *testing.T) {
	const addr = "10.68.0.120"
	adopt := func(c *config.Config) { c.AdoptUnknown = ptr(true) }
	direct := query(Request, 1).from("", addr)
	via := func(g, a string) *Query { return query(Request, 1).from(g, a) }
	elsewhere := heard(addr, "") // n1's eth0 is no longer in any subnet, so the client's link is unknown.
	runRequests(t, []requestCase{
		{"free", set(adopt), via("10.68.0.1", addr), relayed("10.68.0.1"), ack, addr},
		{"taken", then(set(adopt), func(w *world) { w.bind(query(Request, 9), "10.68.0.0/24", addr) }),
			via("10.68.0.1", addr), relayed("10.68.0.1"), nak, ""},
		{"off by default", nil, via("10.68.0.1", addr), relayed("10.68.0.1"), nak, ""},
		{"where we may not deny", set(adopt), via("10.71.0.1", "10.71.0.120"), relayed("10.71.0.1"), silent, ""},
		{"not on the link", set(adopt), via("10.68.0.1", "10.67.0.120"), relayed("10.68.0.1"), nak, ""},
		{"on an interface of no subnet", set(func(c *config.Config) {
			adopt(c)
			c.Subnets[1].Relays, c.Subnets = nil, c.Subnets[1:]
		}), direct, elsewhere, nak, ""},
	})
}

func TestRequest_V4_151_NAKBehindARouter(t *testing.T) {
	const addr = "10.70.0.120"
	w := newWorld(t, testConfig())
	q, in := query(Request, 1).from("", addr), heard(addr, "10.67.0.2")
	if a := w.exchange(q, in); a.why != outcome.DeniedOffLink {
		t.Errorf("by default: got %v, want silence", a)
	}
	w.reconfigure(func(c *config.Config) { c.SharedNetworks[0].NAKOffLinkRenew = ptr(true) })
	a := w.exchange(q, in)
	want := dhcp.Dest{Kind: dhcp.DestRouted, Addr: ip(addr), Port: 68, Source: addrN1}
	if a.verdict() != nak || a.d.Proposal.Command == nil || a.dest != want {
		t.Errorf("got %v to %+v, want a committed NAK to %+v", a, a.dest, want)
	}
	onLink := w.exchange(query(Request, 1).from("", "10.67.0.120"), heard("10.67.0.120", "10.67.0.2"))
	if onLink.verdict() != nak || onLink.dest.Kind != dhcp.DestBroadcast {
		t.Errorf("V4-026 on the link: got %v to %+v, want a NAK by broadcast", onLink, onLink.dest)
	}
}

func TestRequest_V4_144_UnknownLinks(t *testing.T) {
	deny := set(func(c *config.Config) { c.NAKUnknownLinks = true })
	reboot := query(Request, 1, with(opt4.RequestedAddress, "10.99.0.9")).from("10.99.0.1", "")
	runRequests(t, []requestCase{
		{"silent by default", nil, reboot, relayed("10.99.0.1"), silent, ""},
		{"rebooting", deny, reboot, relayed("10.99.0.1"), nak, ""},
		{"rebooting with an address of another link", then(deny, bound(1, "10.67.0.120")),
			query(Request, 1, with(opt4.RequestedAddress, "10.67.0.120")).from("10.99.0.1", ""), relayed("10.99.0.1"), nak, ""},
		{"P13 rebooting with an address whose subnet was removed", then(bound(1, "10.67.0.120"),
			set(func(c *config.Config) { c.NAKUnknownLinks, c.Subnets = true, c.Subnets[1:] })),
			query(Request, 1, with(opt4.RequestedAddress, "10.67.0.120")), heard("", ""), silent, ""},
		{"rebinding", deny, query(Request, 1).from("10.99.0.1", "10.99.0.9"), relayed("10.99.0.1"), silent, ""},
		{"selecting", deny, query(Request, 1, with(opt4.RequestedAddress, "10.99.0.9"), with(opt4.ServerID, addrN1)).
			from("10.99.0.1", ""), relayed("10.99.0.1"), silent, ""},
		{"a relay that is not in the list", deny,
			query(Request, 1, with(opt4.RequestedAddress, "10.68.0.9")).from("10.68.0.9", ""), relayed("10.68.0.9"), silent, ""},
	})
}

// TestRequest_V4_144_HA_015: the NAK waits for this node's turn, identifies the server, and is not sent if
// the link has got a subnet in the meantime.
func TestRequest_V4_144_HA_015_UnknownLinks(t *testing.T) {
	w := newWorld(t, testConfig())
	w.reconfigure(func(c *config.Config) { c.NAKUnknownLinks = true })
	cid := with(opt4.ClientID, []byte{1, 2, 3})
	q := query(Request, 1, with(opt4.RequestedAddress, "10.99.0.9"), cid).from("10.99.0.1", "")
	a := w.exchange(q, relayed("10.99.0.1"))
	wantOption(t, &a.msg, opt4.ServerID, addrN1.AsSlice())
	wantOption(t, &a.msg, opt4.ClientID, cid.Data)
	if a.dest.Addr != q.GIAddr || a.msg.Flags&BroadcastFlag == 0 {
		t.Errorf("V4-027 sent to %+v with flags %04x, want it broadcast by the relay", a.dest, a.msg.Flags)
	}
	known := func(w *world) {
		w.reconfigure(func(c *config.Config) {
			c.NAKUnknownLinks = true
			c.Subnets[4].Prefix, c.Subnets[4].Pools = prefixOf("10.99.0.0/24"), nil
		})
	}
	if a := w.stale(q, relayed("10.99.0.1"), known); a.verdict() != silent {
		t.Errorf("the link became ours: got %v, want silence", a)
	}
	w = newWorld(t, testConfig())
	w.reconfigure(func(c *config.Config) { c.NAKUnknownLinks = true })
	w.own(func(int) storage.NodeID { return n2 })
	if d := w.decide(q, relayed("10.99.0.1")); len(d.Ahead) == 0 {
		t.Error("n2's turn is not waited for")
	}
}

func TestReply_V4_071_KeepExpiry(t *testing.T) {
	keep := func(c *config.Config) { c.Subnets[0].KeepExpiry = ptr(true) }
	for _, c := range []struct {
		name   string
		passed lease.Seconds
		o      []Option
		want   lease.Seconds
	}{
		{"what is left", 3000, nil, 600},
		{"asked for a time", 3000, []Option{with(opt4.LeaseTime, 1200)}, 1200},
		{"the last minute is over", 3580, nil, 3600},
		{"ran out", 100_000, nil, 3600},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			w.reconfigure(keep)
			bound(1, "10.67.0.120")(w)
			w.advance(c.passed)
			offer, ackMsg := dora(t, w, query(Discover, 1, c.o...), heard("", ""))
			for _, m := range []Message{offer, ackMsg} { // V4-067: the ACK has the same values as the OFFER.
				wantOption(t, &m, opt4.LeaseTime, seconds(c.want))
			}
		})
	}
}

// TestTimers_V4_078_Spread: T1 and T2 are shifted by a fraction that depends on the client, up to the
// configured maximum. The shift is always the same, in OFFER and ACK, and the timers stay in order.
func TestTimers_V4_078_Spread(t *testing.T) {
	w := newWorld(t, testConfig())
	w.reconfigure(func(c *config.Config) { c.Subnets[0].TimerSpread = ptr(config.Permille(100)) })
	seen := map[string]bool{}
	for i := range byte(40) {
		offer, ackMsg := dora(t, w, query(Discover, i), heard("", ""))
		wantOption(t, &ackMsg, opt4.T1, offer.option(opt4.T1))
		wantOption(t, &ackMsg, opt4.T2, offer.option(opt4.T2))
		seen[string(offer.option(opt4.T1))] = true
	}
	if len(seen) < 30 {
		t.Errorf("40 clients have %d values of T1, want them spread", len(seen))
	}
}
