package coverage

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/delivery"
)

const (
	// arrivalSlack is the time by which the two sockets may differ about the arrival of a message.
	arrivalSlack = 100
	// proofMax is the time for which a proof holds while only other nodes serve the clients.
	proofMax = 24 * 3600 * 1000
)

// SweepWith sets the function that brings the evidence of clients up to date. It is called before the first
// message.
func (t *Table) SweepWith(sweep func()) { t.sweep = sweep }

// Shown records the evidence of clients.
func (t *Table) Shown(evidence map[delivery.Origin]*delivery.Evidence) {
	t.mu.Lock()
	defer t.mu.Unlock()
	widespread := t.widespread(evidence)
	for origin, shown := range evidence {
		if e := t.entryOf(origin); e != nil && e.Results.Add(shown, widespread && e.Urgent) {
			t.tell(e)
		}
	}
}

// widespread reports whether enough former clients have got stuck at shared addresses since this node has
// last served anybody there. They may be behind different relay agents. t.mu is held.
func (t *Table) widespread(evidence map[delivery.Origin]*delivery.Evidence) bool {
	var stuck []delivery.Client
	for origin, shown := range evidence {
		if e := t.entryOf(origin); e != nil && e.Urgent {
			t.confirmed = cmp.Or(shown.Confirmed, t.confirmed)
			stuck = append(stuck, shown.Stuck...)
		}
	}
	witnesses := map[uint32]bool{}
	for _, c := range stuck {
		if c.Known && c.First > t.confirmed {
			witnesses[c.Hash] = true
		}
	}
	return len(witnesses) >= delivery.WitnessesMin
}

// Arrived records a message that was seen in front of the machine's firewall. If Asked has not had a message
// from its source since then, the firewall drops them.
func (t *Table) Arrived(in dhcp.Ingress, g dhcp.PacketSummary, retransmits bool, at time.Time) {
	k, ok := delivery.OriginOf(&in, &g)
	t.mu.Lock()
	defer t.mu.Unlock()
	early, e := at.UnixMilli()-arrivalSlack, t.entryOf(k)
	known := e != nil && e.Last != 0
	forgotten := agentOf(&k).forgottenAt(t.forgotten)
	// A firewall may well admit only the real relay agents. So another source needs a client that retransmits,
	// unless nothing has ever reached this node at its shared address.
	switch {
	case !ok, e == nil && early <= max(t.ignored, forgotten), known && e.Last >= early:
	case known && k.Relay.IsValid() && e.From != in.Src.Addr():
	case !known && !retransmits && (t.received || !t.urgent(&in)):
	default:
		if e = t.enter(k, &in, at); e != nil {
			e.noteClient(clientOf(&g))
			e.noteExchange(exchangeOf(&g), at.UnixMilli())
			e.Results.Dropped(at.UnixMilli())
			t.tell(e)
		}
	}
}

// urgent returns the value of entry.Urgent for a message.
func (t *Table) urgent(in *dhcp.Ingress) (is bool) {
	if c := t.config(); c != nil {
		_, is = c.ServiceAddress(in.Dst)
	}
	return is || slices.Contains(in.Loopback, in.Dst)
}

// Answered records this node's answer to a message that Asked has had.
func (t *Table) Answered(from delivery.Origin, k delivery.Kind, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entryOf(from)
	if e == nil {
		return
	}
	e.Results.Answered(k, at.UnixMilli())
	establishes := e.NoLease && k == delivery.Ack
	if establishes {
		e.NoLease = false
	}
	if establishes || k == delivery.NotSent || k == delivery.Unroutable {
		t.tell(e)
	}
}

// tell wakes the Collector if another node should perhaps get the address to which the source of e sends.
func (t *Table) tell(e *entry) {
	if e.Urgent {
		select {
		case t.news <- struct{}{}:
		default:
		}
	}
}

// measured returns the fault that this machine has shown with the messages of e, or "".
func (e *entry) measured(now time.Time) string {
	port, source := "67", "on "+e.Interface
	if e.IPv6 {
		port = "547"
	}
	if e.Relay.IsValid() {
		source = "from " + e.From.String()
	}
	switch e.Results.Fault(e.Urgent, now.UnixMilli()) {
	case delivery.Dropped:
		return "its firewall or rp_filter drops the messages " + source + " to UDP port " + port
	case delivery.Refused:
		return "its firewall drops its replies from UDP port " + port
	case delivery.None, delivery.Bypassed:
	}
	return ""
}

// excused reports whether a witness is known to ignore the answers of a node that serves other clients.
func (g *Segment) excused(stuck delivery.Stuck) bool {
	return slices.ContainsFunc(g.sources, func(s witnessed) bool {
		return s.Last >= stuck.Last-burstMillis && slices.ContainsFunc(s.Results.Deaf, func(client uint32) bool {
			return slices.Contains(stuck.Witnesses[:], client)
		})
	})
}

// blames reports whether the stuck clients of s show a fault of the member that reported s. They do not if
// they are excused, or if that member has served a client since they began to ask. If all nodes receive the
// messages, a client that any node has served clears the member too, because the stuck clients ignore that
// node as well. Behind a shared address, they have asked only this member, so other nodes cannot clear it.
func (g *Segment) blames(s witnessed) bool {
	stuck := s.Results.Stuck
	return stuck.Since > s.Results.Confirmed && (g.Shared.IsValid() || stuck.Since > g.Confirmed) &&
		!g.excused(stuck)
}

// proves reports whether the replies of the member of s are known to reach the clients.
func (g *Segment) proves(s witnessed) bool {
	return s.Results.Confirmed > max(s.Results.Doubted, g.Confirmed-proofMax) && !g.blames(s)
}

// lastFailure returns the latest source on which the member i has failed. It returns nil if another source of
// the same clients has worked at that time.
func (g *Segment) lastFailure(i int, fails func(witnessed) bool) (last *Source) {
	var worked int64
	for _, s := range g.sources {
		switch {
		case s.member != i || s.Missed:
		case fails(s):
			if last == nil || s.tried() > last.tried() {
				last = s.Source
			}
		case s.Fault == "":
			worked = max(worked, s.Last)
		}
	}
	if last == nil || worked+burstMillis >= last.tried() {
		return nil
	}
	return last
}

// obstacleTo returns why this node could not reply to a relay agent that sends to another node now, or "".
func (h *Host) obstacleTo(s *Source) (why string, gateway bool) {
	from, tried := netip.Addr{}, map[int]bool{}
	if slices.Contains(h.Addresses, s.To) {
		from = s.To
	}
	for i := range h.Attached { // The messages could arrive in any VRF.
		if vrf := h.Attached[i].VRF; !tried[vrf] {
			tried[vrf] = true
			why, gateway = h.Obstacle(from, s.Back, vrf)
			if why == "" {
				break
			}
		}
	}
	return why, gateway
}
