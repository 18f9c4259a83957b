package stories

import (
	"errors"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/storage"
	"port67/test/clients"
	"port67/test/oracle"
)

// This file plays a node that loses its peers for longer than a booking, and the regulars: clients on the
// quiet link that keep their leases by the timers of real clients (see test/oracle/cut.go).

// longCutLease is short, but lets all regulars rebind before they give up.
const longCutLease = 270 * time.Second

// tellCut reports something to the judge of long cuts, and ends the world if the judge objects.
func (w *world) tellCut(report func(c *oracle.Cut, now time.Duration)) {
	w.mu.Lock()
	report(&w.cut, w.now())
	failures := w.cut.Failures
	w.mu.Unlock()
	if len(failures) > 0 {
		w.end(errors.New(failures[0]))
	}
}

func (w *world) cutStep(verb string) error {
	lone := w.lone.Load()
	switch {
	case w.office == nil:
		return errors.New("this step needs an office: see story_test.go")
	case verb == "regulars":
		w.switchOnRegulars()
	case lone == nil:
		return errors.New("this step must follow isolate")
	case verb == "visitors":
		return w.welcomeVisitors(lone)
	case verb == "false-sign":
		w.mislead(lone)
	default:
		return w.crashOthers(lone)
	}
	return nil
}

// isolate cuts the node off from the others, which must all be running members.
func (m *machine) isolate() error {
	m.w.net.cut(m.settings.PeerListen.String())
	m.w.lone.Store(m)
	m.w.tellCut((*oracle.Cut).Begin)
	if len(m.others()) < 2 {
		m.w.tellCut((*oracle.Cut).LoseMajority)
	}
	m.w.count("long cuts")
	return nil
}

// others returns the other machines on which a node runs.
func (m *machine) others() (out []*machine) {
	for _, other := range m.w.machines {
		if other != m && other.running.Load() != nil {
			out = append(out, other)
		}
	}
	return out
}

func (w *world) crashOthers(lone *machine) error {
	w.tellCut((*oracle.Cut).LoseMajority)
	var errs []error
	for _, m := range lone.others() {
		errs = append(errs, m.crash())
	}
	return errors.Join(errs...)
}

// endIsolation ends the comparisons, and switches the regulars off.
func (w *world) endIsolation() {
	if w.lone.Swap(nil) == nil {
		return
	}
	w.tellCut((*oracle.Cut).End)
	for _, c := range w.regulars {
		c.off.Store(true)
	}
	w.regulars = nil
}

// welcomeVisitors lets the node without a quorum hear how new clients get addresses from the majority.
func (w *world) welcomeVisitors(lone *machine) error {
	if lone.running.Load().Cluster().InTouch() {
		return errors.New("the node has not noticed the cut yet: wait first")
	}
	for range 2 { // A node may overlook one client.
		w.newcomer(quiet, false)
		w.newcomer(quiet, true)
	}
	w.tellCut((*oracle.Cut).Visited)
	return nil
}

// mislead lets new clients ask only the node without a quorum, accept offers that no node has made, and fall silent.
func (w *world) mislead(lone *machine) {
	four, six := w.newClient(quiet), w.newClient(quiet)
	four.only = lone.address
	six.only = lone.address
	other := w.machines[0].address
	if lone == w.machines[0] {
		other = w.machines[1].address
	}
	four.broadcast(dhcpv4.MessageTypeDiscover)
	m := four.message(dhcpv4.MessageTypeRequest,
		dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress([]byte{10, quiet, 0, firstHost})),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(other.AsSlice())))
	four.send4(four.relay(m), four.only, m)
	six.ask6(dhcpv6.MessageTypeSolicit, nil)
	six.serverID = w.tenant6.serverID
	six.send6(six.message6(dhcpv6.MessageTypeRequest, nil), 0)
}

func (w *world) switchOnRegulars() {
	for range 3 {
		for _, p := range []clients.Pacing{clients.Halving, clients.Minutes, clients.Doubling} {
			c := w.newClient(quiet)
			c.six = p == clients.Doubling
			w.regulars = append(w.regulars, c)
			go c.keepLease(p)
		}
	}
}

// keepLease gets a lease, and extends it for as long as the client can.
func (c *client) keepLease(p clients.Pacing) {
	c.idle(c.w.office.lease / 2)
	switchedOn := c.w.now() - time.Duration(c.chance.Int64N(int64(time.Minute)))
	for !c.bound() {
		c.start()
	}
	for c.follow(p.Schedule(c.timers, c.w.now()-switchedOn)) {
		c.endIfOff()
	}
}

// follow sends the requests of the schedule for the last reply, and reports whether one is granted.
func (c *client) follow(s clients.Schedule) bool {
	replied, grants := c.w.now(), c.grants
	for address, until := range c.leases {
		l := oracle.Lease{Client: c.card.String(), Address: address, Until: until, GivesUp: replied + s.GivesUp}
		if first := s.FirstRebind(); first > 0 {
			l.Rebinds = replied + first
		}
		c.w.tellCut(func(cut *oracle.Cut, now time.Duration) { cut.Granted(now, l) })
	}
	attempt := c.attempt4
	if c.six {
		attempt = c.attempts6()
	}
	for _, r := range s.Requests {
		pass(replied + r.At - c.w.now())
		c.endIfOff()
		c.noteRequest(r)
		attempt(r)
		if c.grants > grants {
			return true
		}
	}
	return false
}

// noteRequest tells the judge what the node without a quorum could give the client, if the request reaches that node.
func (c *client) noteRequest(r clients.Request) {
	lone := c.w.lone.Load()
	if lone == nil || !c.six && !r.Rebinds && c.server != lone.address {
		return
	}
	node := lone.running.Load().Cluster()
	upper, _ := node.Upper()
	for address := range c.leases {
		var rest time.Duration
		node.Read(func(v storage.View) {
			l, _ := v.Lease(address.Addr())
			rest = min(time.Duration(upper.Until(l.Booked))*time.Second, c.w.office.lease)
		})
		c.w.tellCut(func(cut *oracle.Cut, now time.Duration) { cut.Asked(now, address, rest) })
	}
}

// lateAnswerWait is longer than a node tries the log before it answers from its own copy.
const lateAnswerWait = 2 * replyWait

// attempt4 sends a request for the present lease once, and applies the answer.
func (c *client) attempt4(r clients.Request) {
	for len(c.replies) > 0 { // A bound client ignores answers, and this request may have their transaction ID.
		<-c.replies
	}
	m := c.message(dhcpv4.MessageTypeRequest, dhcpv4.WithClientIP(c.address().AsSlice()))
	m.NumSeconds = uint16(r.Elapsed / time.Second)
	if !r.NewID {
		m.TransactionID = c.xid
	}
	if r.Rebinds {
		c.send4(c.relay(m), netip.Addr{}, m)
	} else {
		c.send4(netip.AddrPortFrom(c.address(), 68), c.server, m)
	}
	c.accept(c.await(m, lateAnswerWait))
}

// attempts6 returns the same for DHCPv6, as a function that remembers the message that it repeats.
func (c *client) attempts6() func(clients.Request) {
	var m *dhcpv6.Message
	return func(r clients.Request) {
		if r.NewID && r.Rebinds {
			m = c.message6(dhcpv6.MessageTypeRebind, c.leases)
		} else if r.NewID {
			m = c.message6(dhcpv6.MessageTypeRenew, c.leases)
		}
		c.send6(m, r.Elapsed)
		c.accept6(c.await6(m, lateAnswerWait))
	}
}
