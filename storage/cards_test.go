package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// withCard returns c with the hardware address of client n.
func withCard(c Client, n byte) Client {
	c.HType = 1
	c.CHAddr = client(n).CHAddr
	return c
}

func clonedCard(n byte) Client {
	return withCard(Client{Key: lease.ClientIDKey([]byte("\xfftwin"))}, n)
}

func declineOf(c Client, a netip.Addr) Decline {
	return Decline{Addr: a, Key: c.Key, HType: c.HType, CHAddr: c.CHAddr}
}

// A second card gets the address of a running card, and declines it. The running card keeps the address, and
// the second card gets another.
func TestDecline_RunningCardKeepsItsAddress(t *testing.T) {
	laptop := func(c *config.Config) {
		c.Subnets[0].Reservations = []config.Reservation{{
			Hardware: [][]byte{[]byte(client(1).CHAddr), []byte(client(2).CHAddr)}, Address: addr("10.67.0.99"),
		}}
	}
	for _, c := range []struct {
		name            string
		w               *world
		link            string
		running, second Client
	}{
		{"a clone", newWorld(t, office()), link, clonedCard(1), clonedCard(2)},
		{"two cards of a reservation", newWorld(t, office(laptop)), link, client(1), client(2)},
		{"a clone in DHCPv6", new6(t, hosts("2001:db8:67::/64")), floor, withCard(host(1), 1), withCard(host(1), 2)},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := c.w
			w.t = t
			boot := func(who Client) netip.Addr {
				return w.must(Bind{Client: who, Link: c.link, Mode: Rapid}).Lease.Addr
			}
			a := boot(c.running)
			if got := boot(c.second); got != a {
				t.Fatalf("the second card gets %v, want %v", got, a)
			}
			w.must(declineOf(c.second, a))
			b := boot(c.second)
			if b == a {
				t.Errorf("the second card gets the declined address %v again", a)
			}
			renewed := w.must(Bind{Client: c.running, Link: c.link, Addr: a, Mode: Rebinding})
			if _, shared := renewed.Lease.Rival(w.view().Clock()); shared {
				t.Errorf("the lease says that two machines use %v", a)
			}
			w.must(Bind{Client: c.second, Link: c.link, Addr: b, Mode: Rebinding})
			w.after(doubtFor, Tick{})
			w.must(Bind{Client: c.second, Link: c.link, Addr: b, Mode: Rebinding})
			if got := boot(c.running); got != a {
				t.Errorf("the first card restarts and gets %v, want %v", got, a)
			}
		})
	}
}

// The lease that a card has declined does not count against the limit of that card's line.
func TestDecline_FreesTheLimitOfTheDecliningCard(t *testing.T) {
	w := newWorld(t, office(func(c *config.Config) { c.Limits.BindingsPerRemoteID = 1 }))
	first, second := clonedCard(1), clonedCard(2)
	first.RelayInfo = "\x02\x01a"
	second.RelayInfo = "\x02\x01b"
	a := w.must(Bind{Client: first, Link: link, Mode: Rapid}).Lease.Addr
	w.must(Bind{Client: second, Link: link, Addr: a, Mode: Selecting})
	w.must(declineOf(second, a))
	w.must(Bind{Client: second, Link: link, Mode: Rapid})
}

// The address goes out of service if no other card has had the booking, or if an operator says so.
func TestDecline_OtherwiseQuarantines(t *testing.T) {
	a := addr("10.67.0.10")
	byOperator := declineOf(clonedCard(2), a)
	byOperator.ByOperator = true
	for _, c := range []struct {
		name     string
		level    uint32
		first    Client
		declines []Decline
	}{
		{"one card", Level, clonedCard(2), []Decline{declineOf(clonedCard(2), a)}},
		{"both cards decline", Level, clonedCard(1), []Decline{declineOf(clonedCard(2), a), declineOf(clonedCard(1), a)}},
		{"an operator", Level, clonedCard(1), []Decline{byOperator}},
		{"before the feature", feature.Cards - 1, clonedCard(1), []Decline{declineOf(clonedCard(2), a)}},
	} {
		w := newWorldAt(t, c.level, office())
		w.must(Bind{Client: c.first, Link: link, Addr: a, Mode: Selecting})
		w.must(Bind{Client: clonedCard(2), Link: link, Addr: a, Mode: Selecting})
		for _, d := range c.declines {
			w.must(d)
		}
		if got := w.lease("10.67.0.10").Status; got != lease.Declined {
			t.Errorf("%s: the status is %v, want declined", c.name, got)
		}
	}
}

// A clone had the address before it was reserved for the original, which then finds the address in use.
func TestDecline_P5_AReservedAddressDoesNotReturnToAClone(t *testing.T) {
	const reserved = "10.67.0.10"
	a := addr(reserved)
	original, clone := clonedCard(1), clonedCard(2)
	w := newWorld(t, office())
	w.must(Bind{Client: clone, Link: link, Addr: a, Mode: Selecting})
	then(reserve(config.Reservation{Hardware: [][]byte{[]byte(original.CHAddr)}, Address: a}))(w)
	w.must(Bind{Client: original, Link: link, Addr: a, Mode: Selecting})
	w.must(declineOf(original, a))
	if l := w.lease(reserved); l.CHAddr != original.CHAddr || l.Status != lease.Declined {
		t.Errorf("got the status %v and the card %x, want a quarantine for the original", l.Status, l.CHAddr)
	}
	w.after(doubtFor, Bind{Client: original, Link: link, Addr: a, Mode: Selecting})
	if l := w.lease(reserved); l.Status != lease.Bound {
		t.Errorf("got the status %v after the quarantine, want bound", l.Status)
	}
}

// The cards of one identifier get at most clonesMax addresses. No address is offered that would be refused.
func TestClones_Limit(t *testing.T) {
	w := newWorld(t, &config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix("10.67.0.0/16"), Pools: []config.Pool{{Range: span("10.67.1.1", "10.67.40.0")}},
	}}})
	a := addr("10.67.1.1")
	l := w.must(Bind{Client: clonedCard(1), Addr: a, Mode: Selecting}).Lease
	clone := clonedCard(2)
	clone.Clone = true
	for n := 1; n < clonesMax; n++ {
		if n == clonesMax-1 {
			if _, r := w.view().Suitable(clone, "10.67.0.0/16", netip.Addr{}, nil, nil); r != Granted {
				t.Errorf("below the limit: got %v, want an address", r)
			}
		}
		l.Addr = l.Addr.Next()
		w.s.leases.Put(l)
	}
	if _, r := w.view().Suitable(clone, "10.67.0.0/16", netip.Addr{}, nil, nil); r != OverLimit {
		t.Errorf("at the limit: got %v, want %v", r, OverLimit)
	}
	w.want(TooMany, Bind{Client: clonedCard(2), Addr: l.Addr.Next(), Mode: Selecting})
}

// A node notes a DECLINE with an upper bound of cluster time, which can lie after the start of the next
// lease.
func TestShared_EndsAfterADecline(t *testing.T) {
	w := newWorld(t, office())
	first, second := clonedCard(1), clonedCard(2)
	a := w.must(Bind{Client: first, Link: link, Mode: Rapid}).Lease.Addr
	w.must(Bind{Client: second, Link: link, Addr: a, Mode: Selecting})
	w.must(declineOf(second, a))
	now := w.must(Bind{Client: second, Link: link, Mode: Rapid}).Lease.Start
	seen := SharedAddress{Addr: a, Until: now + 3600, Machines: [2]Sharer{
		{Machine: second.machine(), Last: now + 2}, {Machine: first.machine(), Last: now},
	}}
	if got := w.view().SharedAddresses(now, seen); len(got) > 0 {
		t.Errorf("got %v, want no shared address", got)
	}
}

func TestSharersOfCard(t *testing.T) {
	behind := func(id string) Client { return withCard(Client{Key: lease.ClientIDKey([]byte(id))}, 1) }
	for _, c := range []struct {
		name          string
		w             *world
		link          string
		first, second Client
		want          int
	}{
		{"a bridge", newWorld(t, office()), link, behind("\x00a"), behind("\x00b"), 1},
		{"a bridge and its own lease", newWorld(t, office()), link, client(1), behind("\x00b"), 1},
		{"two programs of the owner", newWorld(t, office()), link, client(1), behind("\x01" + client(1).CHAddr), 0},
		{"two cards", newWorld(t, office()), link, client(1), client(2), 0},
		{"DHCPv6", new6(t, hosts("2001:db8:67::/64")), floor, withCard(host(1), 1), withCard(host(2), 1), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := c.w
			w.t = t
			a := w.must(Bind{Client: c.first, Link: c.link, Mode: Rapid}).Lease.Addr
			b := w.must(Bind{Client: c.second, Link: c.link, Mode: Rapid}).Lease.Addr
			if got := w.view().SharersOfCard(a); len(got) != c.want {
				t.Errorf("%v shares its card with %v, want %d leases", a, got, c.want)
			}
			w.must(Release{Addr: b, Key: c.second.Key, HType: c.second.HType, CHAddr: c.second.CHAddr})
			if got := w.view().SharersOfCard(a); len(got) != 0 {
				t.Errorf("after the release, %v shares its card with %v", a, got)
			}
		})
	}
}

// All ports of a machine send the DUID that was built from the first port.
func TestInfiniBand_SecondPortGetsAnotherAddress(t *testing.T) {
	const guid = "\x02\x67\x00\x03\x00\x00\x00\x51"
	reserved := addr("10.67.0.99")
	w := newWorld(t, office(func(c *config.Config) {
		c.Subnets[0].Reservations = []config.Reservation{{Hardware: [][]byte{[]byte(guid)}, Address: reserved}}
	}))
	boot := func(id string) netip.Addr {
		port := Client{Key: lease.ClientIDKey([]byte(id)), HType: lease.HTypeInfiniBand}
		return w.must(Bind{Client: port, Link: link, Mode: Rapid}).Lease.Addr
	}
	const duid = "\x00\x03\x00\x20" + guid
	const first, second = "\xff\x00\x00\x00\x01" + duid, "\xff\x00\x00\x00\x02" + duid
	for _, id := range []string{"\x20" + guid, first} { // The system follows the firmware.
		if got := boot(id); got != reserved {
			t.Fatalf("%x gets %v, want %v", id, got, reserved)
		}
	}
	if got := boot(second); got == reserved {
		t.Errorf("the second port gets %v, which the first port uses", got)
	}
	if got := boot(first); got != reserved {
		t.Errorf("the first port restarts and gets %v, want %v", got, reserved)
	}
}
