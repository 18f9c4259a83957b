package coverage

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/membership/redundancy"
)

const (
	// missesMin is the number of messages in a row that a node must miss. One packet may simply be lost.
	missesMin = 2
	// slackMillis allows for the time that a message is on its way.
	slackMillis = 500
)

// Segment is a group of clients whose broadcasts take the same ways: through one relay agent, or through
// several agents and interfaces that have forwarded the same exchange.
type Segment struct {
	Link   *config.Link
	Relays []netip.Addr // sorted; see nameAgents
	Direct bool         // some node is attached to the link
	Last   int64        // the time of the last message; 0: none
	// Established is false if no client has completed a lease through its relay agents, which may then be
	// scanners or monitoring checks.
	Established bool

	// Hear are the members that receive its messages, or would receive them through a shared address. Unproven
	// are those without evidence. The other members do not, or are witnesses.
	Hear, Unproven redundancy.Set
	// Faults holds by member why it cannot serve the segment, although it has received messages.
	Faults map[int]string
	// Measured are the members whose fault was found with the messages of clients.
	Measured redundancy.Set
	// DeadGateway are the members whose fault is that their next hop does not answer. The router may be dead for
	// all members, which notice that only when they send through it.
	DeadGateway redundancy.Set
	// Unheeded are the members after whose replies clients ask again. That is a guess, and not a fault.
	Unheeded redundancy.Set
	// Proven are the members whose replies have reached a client, and have not failed since.
	Proven redundancy.Set
	// Confirmed is the last time at which a new client got an address, or 0.
	Confirmed int64

	// Shared is the service address, anycast address or load balancer to which the messages go, if they do.
	Shared netip.Addr
	// Service is the service address to which the messages go, or at which clients on the nodes' link renew.
	Service netip.Addr

	sources  []witnessed
	balanced bool // Shared is the server-identifier, which leads to any node
}

// witnessed is a Source in the report of a member.
type witnessed struct {
	*Source
	member int
	twin   agentID // another agent that has forwarded one of its exchanges, or zero
}

// Segments compares the reports of the members, and returns the segments by link and relay agent.
func Segments(site *redundancy.Site, c *config.Compiled, reports map[storage.NodeID]*Report,
) (out []*Segment) {
	byLink, owners := map[string][]witnessed{}, map[netip.Addr]redundancy.Set{}
	for i := range site.Members {
		if r := reports[site.Members[i].Node.ID]; r != nil {
			for _, a := range r.Addresses {
				owners[a] |= redundancy.Only(i)
			}
			for k := range r.Sources {
				source := &r.Sources[k]
				byLink[source.Link] = append(byLink[source.Link], witnessed{Source: source, member: i})
			}
		}
	}
	for _, link := range c.Links {
		for _, g := range group(link, byLink[link.Name]) {
			g.findShared(c, owners)
			for i := range site.Members {
				if n := &site.Members[i].Node; !n.Witness {
					g.judge(i, n, c, reports[n.ID])
				}
			}
			out = append(out, g)
		}
	}
	return out
}

// group joins the sources of a link that have the same relay agent or a common exchange.
func group(link *config.Link, sources []witnessed) (out []*Segment) {
	slices.SortStableFunc(sources, func(a, b witnessed) int { return a.agent().compare(b.agent()) })
	parent := make([]int, len(sources))
	root := func(i int) int {
		for parent[i] != i {
			i = parent[i]
		}
		return i
	}
	join := func(a, b int) { a, b = root(a), root(b); parent[max(a, b)] = min(a, b) }
	for i := range parent {
		parent[i] = i
	}
	joinAgents(sources, join)
	joinPartners(sources, join)
	joinByClients(sources, join)
	segments := map[int]*Segment{}
	for i, s := range sources {
		g := segments[root(i)]
		if g == nil {
			g = &Segment{Link: link, Faults: map[int]string{}}
			segments[i], out = g, append(out, g)
		}
		g.sources, g.Last = append(g.sources, s), max(g.Last, s.tried())
		g.Confirmed = max(g.Confirmed, s.Results.Finished)
		g.Established = g.Established || !s.NoLease
		g.Direct = g.Direct || !s.Relay.IsValid() && !s.Missed
	}
	nameAgents(out)
	return out
}

// Plausible reports whether g deserves a warning: it is established, or it has forwarded several clients and
// has sent a message recently, as a new relay agent does.
func (g *Segment) Plausible(now time.Time) bool {
	const clientsMin = 3
	several := func(s witnessed) bool { return s.Clients[clientsMin-1] != 0 }
	recent := now.Sub(time.UnixMilli(g.Last)) <= recently
	return g.Established || recent && slices.ContainsFunc(g.sources, several)
}

// Audible reports whether a member would notice the clients of g although it cannot serve them, because it
// only lacks a route for its replies.
func (g *Segment) Audible(now time.Time) bool {
	return slices.ContainsFunc(g.sources, func(s witnessed) bool {
		// Without a route, rp_filter drops the requests.
		dropped := s.Results.Doubted > s.Last && now.Sub(time.UnixMilli(s.Results.Doubted)) <= recently
		return s.Unrouted && !dropped
	})
}

// reachable returns the members that would receive the messages of g in the place of another member.
func (g *Segment) reachable() redundancy.Set {
	if g.balanced {
		return g.Hear | g.Unproven
	}
	return g.Hear
}

// findShared sets Shared and Service. owners holds the members that have each address.
func (g *Segment) findShared(c *config.Compiled, owners map[netip.Addr]redundancy.Set) {
	for _, s := range g.sources {
		_, service := c.ServiceAddress(s.To)
		if s.Relay.IsValid() && s.tried()+burstMillis >= g.Last && (service || owners[s.To].Len() > 1) {
			if g.Shared = s.To; service {
				g.Service = s.To
			}
		}
	}
	for _, s := range g.Link.Subnets {
		if len(g.Relays) > 0 && !g.Shared.IsValid() && s.ServerID.IsValid() && owners[s.ServerID] == 0 {
			g.Shared = s.ServerID
			g.balanced = true
		}
	}
	for i := 0; i < len(g.Link.Subnets) && g.Direct; i++ {
		g.Service = cmp.Or(g.Service, g.Link.Subnets[i].ServiceAddress)
	}
}

// judge decides whether the member i, with the record n and the report r, receives the messages of g.
func (g *Segment) judge(i int, n *storage.Node, c *config.Compiled, r *Report) {
	if r == nil {
		g.Unproven |= redundancy.Only(i)
		return
	}
	var last, known int64 // the last message that the member has received, and is known to have missed
	if s := g.lastFailure(i, func(s witnessed) bool { return s.Measured }); s != nil {
		g.Faults[i] = s.Fault
		g.Measured |= redundancy.Only(i)
		return
	}
	unheeded := func(s witnessed) bool {
		return s.Bypassed || s.Fault == "" && g.blames(s) && r.At < s.Results.Stuck.Ends
	}
	if g.lastFailure(i, unheeded) != nil {
		g.Unheeded |= redundancy.Only(i)
	}
	var faulty *Source
	usable, shared, proven := false, false, false
	for _, s := range g.sources {
		switch {
		case s.member != i:
			shared = shared || !s.Moved && s.tried()+burstMillis >= g.Last && g.shares(i, n, c, r, s.To)
		case s.Fault != "":
			faulty = cmp.Or(faulty, s.Source)
		case s.Missed && s.Back.IsValid():
		case s.Missed:
			known = max(known, s.Last)
		default:
			usable, last, proven = true, max(last, s.Last), proven || g.proves(s)
		}
	}
	if proven && !g.Unheeded.Has(i) {
		g.Proven |= redundancy.Only(i)
	}
	switch {
	case shared && (faulty == nil || faulty.Moved), g.balanced && faulty == nil && usable:
		g.Hear |= redundancy.Only(i)
	case g.balanced && faulty == nil:
		g.Unproven |= redundancy.Only(i)
	case !usable && faulty != nil:
		g.Faults[i] = faulty.Fault
		if faulty.Gateway {
			g.DeadGateway |= redundancy.Only(i)
		}
	case known > last+slackMillis, g.missed(i, max(last, r.Started)+r.unsure, r.At) >= missesMin:
	case !usable && len(g.Relays) == 0 && g.Last != 0: // The member is not attached.
	case !usable || g.missed(i, last+r.unsure, r.At) >= missesMin: // It may have been down at the time.
		g.Unproven |= redundancy.Only(i)
	default:
		g.Hear |= redundancy.Only(i)
	}
}

// shares reports whether messages to an address reach the member i if their present receiver fails: the
// address is an anycast address that the member has too, a service address that it can hold, or has moved
// from it.
func (g *Segment) shares(i int, n *storage.Node, c *config.Compiled, r *Report, to netip.Addr) bool {
	if subnet, ok := c.ServiceAddress(to); ok {
		return slices.ContainsFunc(n.Addresses, subnet.Prefix.Contains)
	}
	return slices.Contains(r.Addresses, to) || slices.ContainsFunc(g.sources, func(s witnessed) bool {
		return s.member == i && s.To == to && s.Moved
	})
}

// missed returns the most messages that another member has received from one source between two times.
func (g *Segment) missed(i int, from, until int64) (most int64) {
	for _, s := range g.sources {
		var count int64
		for _, b := range s.Bursts {
			if s.member != i && b.At > from+slackMillis && min(b.At+burstMillis, s.Last) < until-slackMillis {
				count += b.Count
			}
		}
		most = max(most, count)
	}
	return most
}
