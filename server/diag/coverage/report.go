package coverage

import (
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/delivery"
	"port67/storage/config"
)

// Report is one node's account of its sources. Nodes send it as JSON, so the names of its fields must not
// change. Times are Unix time in milliseconds.
type Report struct {
	At, Started int64
	Addresses   []netip.Addr // as in Host
	Sources     []Source
	Forgotten   map[netip.Addr]int64 `json:",omitempty"` // as in Table

	unsure int64 // each time may really have been later by this much
}

// Source is a relay agent or an interface, for one link.
type Source struct {
	Link  string
	Relay netip.Addr `json:",omitzero"` // invalid for an interface
	// Sender is as in delivery.Origin.
	Sender netip.Addr `json:",omitzero"`
	Evidence
	// Fault says why the node cannot serve these clients now; it is empty if the node can.
	Fault string `json:",omitzero"`
	// Missed is set if the node has not received these messages. Evidence is then that of another node.
	Missed bool `json:",omitzero"`
	// Back is the address to which replies are routed. If Missed is set too, the node would receive the messages
	// through a shared address, and Fault says whether it has a route.
	Back    netip.Addr       `json:",omitzero"`
	Results delivery.Summary `json:",omitzero"`
	// Measured is true if Fault comes from the results, and Moved if Fault is that the node no longer has the
	// address to which the agent has sent.
	Measured, Moved bool `json:",omitzero"`
	// Unrouted is true if Fault is about the way back, and Gateway if the next hop there does not answer.
	Unrouted, Gateway bool `json:",omitzero"`
	// Bypassed is true if clients ask again after the node's replies, and then accept those of other nodes.
	Bypassed bool `json:",omitzero"`
}

// tried is like entry.tried.
func (s *Source) tried() int64 { return max(s.Last, s.Results.Doubted) }

// links returns the names of the links that the clients of e may be on. in is the interface of e.
func (e *entry) links(c *config.Compiled, in *dhcp.Ingress) (names []string) {
	if c == nil {
		return nil
	}
	var near []*config.CompiledSubnet
	around := func(a netip.Addr) {
		if s, ok := c.SubnetOf(a); ok {
			near = append(near, s)
		}
	}
	switch r := c.Relay(e.Relay, e.From); {
	case !e.Relay.IsValid():
		near = onInterface(c, in)
	case e.Selection.IsValid() && (r == nil || r.LinkSelection == nil || *r.LinkSelection):
		around(e.Selection)
	default:
		around(e.Relay)
		near = append(near, c.BehindRelay(e.Relay)...)
	}
	for _, s := range near {
		admitted := !e.Relay.IsValid() || len(s.Relays) == 0 || slices.Contains(s.Relays, e.Relay) ||
			slices.Contains(s.Relays, e.From)
		if admitted && s.Prefix.Addr().Is6() == e.IPv6 && !slices.Contains(names, s.Link.Name) {
			names = append(names, s.Link.Name)
		}
	}
	return names
}

// onInterface returns the subnets of both IP versions whose clients may be on an interface.
func onInterface(c *config.Compiled, in *dhcp.Ingress) []*config.CompiledSubnet {
	out := slices.Clone(c.OnInterface(in.Interface))
	for _, p := range slices.Concat(in.Prefixes, in.Prefixes6) {
		if s, ok := c.SubnetOf(p.Addr()); ok {
			out = append(out, s)
		}
	}
	for _, s := range out {
		if s.Prefix.Addr().Is4() && s.Link.Twin != nil {
			out = append(out, s.Link.Twin.Subnets...)
		}
	}
	return out
}

// back returns the address to which the replies for e are routed. It is invalid if they need no route.
func (e *entry) back(c *config.Compiled) netip.Addr {
	to := e.Relay
	if r := c.Relay(e.Relay, e.From); to.IsValid() && (e.IPv6 || r != nil && r.ReplyTo == config.RelaySource) {
		to = e.From
	}
	if to.IsLinkLocalUnicast() {
		return netip.Addr{}
	}
	return to
}

// examine returns the links of e. If this node cannot serve its clients now, it sets the fault of s.
func (e *entry) examine(h *Host, s *Source) (links []string) {
	i := slices.IndexFunc(h.Attached, func(in dhcp.Ingress) bool { return in.Interface == e.Interface })
	if i < 0 || h.Attached[i].UnicastOnly && !e.Relay.IsValid() {
		s.Fault = "its interface " + e.Interface + " is not served, or is down"
		return e.Links
	}
	links = e.links(h.Config, &h.Attached[i])
	if !e.Relay.IsValid() {
		if len(links) == 0 {
			s.Fault = "its interface " + e.Interface + " has no address in the subnet"
			return e.Links
		}
		return links
	}
	var from netip.Addr
	if slices.Contains(h.Addresses, e.To) {
		from = e.To
	} else if _, lent := h.Config.ServiceAddress(e.To); e.Own && !lent {
		s.Fault = "it no longer has the address " + e.To.String()
		s.Moved = true
		return links
	}
	if s.Back.IsValid() {
		s.Fault, s.Gateway = h.Obstacle(from, s.Back, h.Attached[i].VRF)
		s.Unrouted = s.Fault != ""
	}
	return links
}

// Report returns this node's Report. A link with addresses to give is a source of its interface even without
// any message.
func (t *Table) Report(h *Host, now time.Time) *Report {
	r := &Report{At: now.UnixMilli(), Started: t.since().UnixMilli(), Addresses: h.Addresses}
	if r.Forgotten = t.forgottenAgents(now); h.Config == nil {
		return r
	}
	r.Sources = t.misses(now)
	for i := range r.Sources {
		if s := &r.Sources[i]; s.Back.IsValid() {
			s.Fault, s.Gateway = h.obstacleTo(s)
		}
	}
	for _, e := range t.list(time.Time{}, now) {
		s := Source{
			Relay: e.Relay, Sender: e.Sender, Evidence: e.Evidence, Back: e.back(h.Config), Results: e.Results.Summary,
		}
		links := e.examine(h, &s)
		if s.Fault == "" {
			s.Fault = e.measured(now)
			s.Measured = s.Fault != ""
			s.Bypassed = e.Results.Fault(e.Urgent, r.At) == delivery.Bypassed
		}
		for _, s.Link = range links {
			r.Sources = append(r.Sources, s)
		}
	}
	for i := range h.Attached {
		for _, s := range onInterface(h.Config, &h.Attached[i]) {
			if HasAddresses(s.Link) && !h.Attached[i].UnicastOnly {
				r.Sources = append(r.Sources, Source{Link: s.Link.Name})
			}
		}
	}
	return r
}

// without returns r without the messages of forgotten relay agents.
func (r *Report) without(forgotten map[netip.Addr]int64) *Report {
	if len(forgotten) == 0 {
		return r
	}
	rest := *r
	rest.Sources = slices.DeleteFunc(slices.Clone(r.Sources), func(s Source) bool {
		return s.Relay.IsValid() && s.tried() <= s.agent().forgottenAt(forgotten)
	})
	return &rest
}

// HasAddresses reports whether a link has a pool, or a reservation in the configuration.
func HasAddresses(l *config.Link) bool {
	return slices.ContainsFunc(l.Subnets, func(s *config.CompiledSubnet) bool {
		return len(s.Pools)+len(s.Reserved) > 0
	})
}

// recently is the age up to which a source counts for the condition of a node.
const recently = 10 * time.Minute

// shift moves all times to the clock of this node. The report was made at an unknown moment between asked and
// arrived, so the times become the earliest possible ones.
func (r *Report) shift(asked, arrived time.Time) {
	by := asked.UnixMilli() - r.At
	r.unsure = arrived.Sub(asked).Milliseconds()
	r.At, r.Started = r.At+by, r.Started+by
	for relay := range r.Forgotten {
		r.Forgotten[relay] += by
	}
	for i := range r.Sources {
		r.Sources[i].Results.Shift(by)
		r.Sources[i].shiftExchanges(by)
		if s := &r.Sources[i]; s.Last != 0 {
			s.Last += by
			for k := range s.Bursts {
				s.Bursts[k].At += by
			}
		}
	}
}
