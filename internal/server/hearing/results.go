package hearing

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"port67/internal/server/results"
	"port67/internal/storage/survival"
	"port67/server/answering"
	"port67/storage/membership"
)

// The faults that clients prove by asking again.
const (
	bypassedFault = "clients ask again after its replies, and then accept those of other nodes"
	stuckFault    = "clients keep asking after its replies"
)

const (
	// arrivalSlack is the time by which the two sockets may differ about the arrival of a message.
	arrivalSlack = 100
	// proofMax is the time for which a proof holds while only other nodes serve the clients.
	proofMax = 24 * 3600 * 1000
)

// CompareWith sets the function that says whether another node has answered a message too. It is called
// before the first message.
func (t *Table) CompareWith(elsewhere func(answering.Exchange) bool) { t.all.Elsewhere = elsewhere }

// Arrived records a message that was seen in front of the machine's firewall. If Asked has not had a message
// from its source since then, the firewall drops them.
func (t *Table) Arrived(in answering.Ingress, g answering.PacketSummary, q results.Question, at time.Time) {
	k, ok := keyOf(&in, &g)
	t.mu.Lock()
	defer t.mu.Unlock()
	early, e := at.UnixMilli()-arrivalSlack, t.entries[k]
	known := e != nil && e.Last != 0
	// A firewall may well admit only the real relay agents. So another source needs a client that retransmits,
	// unless nothing has ever reached this node at its shared address.
	switch {
	case !ok, e == nil && early <= max(t.ignored, t.forgotten[k.Relay]), known && e.Last >= early:
	case known && k.Relay.IsValid() && e.From != in.Src.Addr():
	case !known && q.Trying < results.Retrying && (t.received || !t.urgent(&in)):
	default:
		if e = t.enter(k, &in, at); e != nil {
			e.Results.Dropped(at.UnixMilli())
			t.tell(e)
		}
	}
}

// urgent returns the value of entry.Urgent for a message.
func (t *Table) urgent(in *answering.Ingress) (is bool) {
	if c := t.config(); c != nil {
		_, is = c.ServiceAddress(in.Dst)
	}
	return is || slices.Contains(in.Loopback, in.Dst)
}

// Answered records this node's answer to a message that Asked has had.
func (t *Table) Answered(in answering.Ingress, g answering.PacketSummary, a results.Answer, at time.Time) {
	k, ok := keyOf(&in, &g)
	a.Client = clientOf(&g)
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.entries[k]; ok && e != nil && e.Results.Answered(&t.all, &a, at.UnixMilli()) {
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

// Stuck returns the number of clients that keep asking although this node answers them, and for how long.
func (t *Table) Stuck(now time.Time) (clients uint64, since time.Duration) {
	for _, e := range t.list(now.Add(-recently), now) {
		if s := e.Results.Stuck; s.Since > e.Results.Finished {
			clients, since = clients+uint64(s.Clients), max(since, now.Sub(time.UnixMilli(s.Since)))
		}
	}
	return clients, since
}

// measured returns the fault that the results of e show, or "".
func (e *entry) measured(now time.Time) string {
	port, source := "67", "on "+e.Interface
	if e.IPv6 {
		port = "547"
	}
	if e.Relay.IsValid() {
		source = "from " + e.From.String()
	}
	switch e.Results.Fault(e.Urgent, now.UnixMilli()) {
	case results.Dropped:
		return "its firewall or rp_filter drops the messages " + source + " to UDP port " + port
	case results.Refused:
		return "its firewall drops its replies from UDP port " + port
	case results.Bypassed:
		return bypassedFault
	case results.None:
	}
	return ""
}

// addResults sets the fields of g that sum up the results of all members. now is the time of the newest
// report.
func (g *Segment) addResults(now int64) {
	for _, s := range g.sources {
		g.Confirmed = max(g.Confirmed, s.Results.Finished)
	}
	// A node that has not seen the last success also counts clients that ignore all answers.
	least := func(count *int, stuck results.Stuck) {
		if stuck.Since > g.Confirmed && now < stuck.Ends && !g.excused(stuck) {
			*count = min(cmp.Or(*count, stuck.Clients), stuck.Clients)
		}
	}
	for _, s := range g.sources {
		least(&g.Stuck, s.Results.Stuck)
		least(&g.Few, s.Results.Few)
	}
}

// excused reports whether a witness is known to ignore the answers of a node that serves other clients.
func (g *Segment) excused(stuck results.Stuck) bool {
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

// measuredFault returns the latest fault that the results of the member i show. It is empty if another source
// of the same clients has worked at that time. It also updates Suspect.
func (g *Segment) measuredFault(i int, r *Report) (fault string) {
	var failed, worked int64
	for _, s := range g.sources {
		if s.member != i || s.Missed {
			continue
		}
		if s.Suspect || g.blames(s) {
			g.Suspect |= survival.Only(i)
		}
		until := s.Results.Stuck.Ends
		if g.Shared.IsValid() {
			until = s.Results.Stuck.Until
		}
		switch stuck := g.blames(s) && r.At < until; {
		case s.Measured && s.tried() > failed:
			fault, failed = s.Fault, s.tried()
		case s.Fault == "" && stuck && s.tried() > failed:
			fault, failed = stuckFault, s.tried()
		case s.Fault == "" && !stuck:
			worked = max(worked, s.Last)
		}
	}
	if worked+burstMillis >= failed {
		return ""
	}
	return fault
}

// Fitness says why other nodes serve some clients better than this one. Its texts are empty if none does.
type Fitness struct {
	// Service is set if another node should have the service addresses, and Ready if routers and load balancers
	// should prefer other nodes.
	Service, Ready string
}

// fitnessOf compares the member self with the others. The best member is always fit, so neither a fault of
// all nodes nor clients that ignore all answers can make all nodes unready.
func fitnessOf(site *survival.Site, segments []*Segment, self int, now time.Time) (f Fitness) {
	others := site.Answering &^ site.Where(func(m *membership.Member) bool { return m.Node.Drained })
	where := func(is func(*Segment) bool) []*Segment {
		return slices.DeleteFunc(slices.Clone(segments), func(g *Segment) bool {
			return now.Sub(time.UnixMilli(g.Last)) > recently || !is(g)
		})
	}
	if g := outdone(where(func(g *Segment) bool { return g.Service.IsValid() }), self, others); g != nil {
		f.Service = survival.CannotHold + g.Service.String() + ": " + g.Faults[self]
	}
	g := outdone(where(func(g *Segment) bool { return g.Shared.IsValid() }), self, others)
	if len(where(func(g *Segment) bool { return g.Hear.Has(self) })) == 0 {
		g = cmp.Or(g, outdone(where(func(*Segment) bool { return true }), self, others))
	}
	if g != nil {
		f.Ready = "other nodes serve the clients of " + g.Link.Name + ", but this node cannot: " + g.Faults[self]
	}
	return f
}

// outdone returns a segment on which the member self has a fault, and for which one of others is the better
// choice. It returns nil if there is none.
//
// A member is the better choice if it has fewer faults on all segments together, and can serve the segment.
// A fault that a member detects itself counts for more than all its Unheeded faults together, because those
// may be faults of the clients. So if self has detected its fault on the segment, a member whose fault there
// is Unheeded also counts as able to serve.
func outdone(segments []*Segment, self int, others survival.Set) *Segment {
	faults := map[int]int{}
	for _, g := range segments {
		for member := range g.Faults {
			if faults[member]++; !g.Unheeded.Has(member) {
				faults[member] += len(segments)
			}
		}
	}
	for _, g := range segments {
		better := g.Hear & others
		if !g.Unheeded.Has(self) {
			better |= g.Unheeded & others
		}
		for i := 0; g.Faults[self] != "" && better>>i != 0; i++ {
			if better.Has(i) && faults[i] < faults[self] {
				return g
			}
		}
	}
	return nil
}

// obstacleTo returns why this node could not reply to a relay agent that sends to another node now, or "".
func (h *Host) obstacleTo(s *Source) (why string) {
	from, tried := netip.Addr{}, map[int]bool{}
	if slices.Contains(h.Addresses, s.To) {
		from = s.To
	}
	for i := range h.Attached { // The messages could arrive in any VRF.
		if vrf := h.Attached[i].VRF; !tried[vrf] {
			if tried[vrf], why = true, h.Obstacle(from, s.Back, vrf); why == "" {
				break
			}
		}
	}
	return why
}
