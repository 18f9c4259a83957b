package coverage

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/delivery"
)

// sightingsMax limits the comparisons for a message that appears behind very many agents.
const sightingsMax = 64

// agentID identifies a relay agent. The fields are as in delivery.Origin.
type agentID struct{ relay, sender netip.Addr }

func agentOf(o *delivery.Origin) agentID { return agentID{o.Relay, o.Sender} }

func (s *Source) agent() agentID { return agentID{s.Relay, s.Sender} }

func (a agentID) compare(b agentID) int {
	return cmp.Or(a.relay.Compare(b.relay), a.sender.Compare(b.sender))
}

func (a agentID) has(address netip.Addr) bool {
	return address.IsValid() && (a.relay == address || a.sender == address)
}

// forgottenAt returns the last time at which an operator has had one of the agent's addresses forgotten.
func (a agentID) forgottenAt(forgotten map[netip.Addr]int64) int64 {
	return max(forgotten[a.relay], forgotten[a.sender])
}

// HasAgent reports whether a relay agent of g has an address as its giaddr, link address or DHCPv6 source.
func (g *Segment) HasAgent(address netip.Addr) bool {
	return slices.ContainsFunc(g.sources, func(s witnessed) bool { return s.agent().has(address) })
}

// nameAgents sets Relays in the segments of one link. A DHCPv6 agent is named by its link address, or by its
// source address if another segment has the same link address.
func nameAgents(segments []*Segment) {
	first, ambiguous := map[netip.Addr]*Segment{}, map[netip.Addr]bool{}
	for _, g := range segments {
		for _, s := range g.sources {
			first[s.Relay] = cmp.Or(first[s.Relay], g)
			ambiguous[s.Relay] = first[s.Relay] != g
		}
	}
	for _, g := range segments {
		for _, s := range g.sources {
			if ambiguous[s.Relay] {
				g.Relays = append(g.Relays, s.Sender)
			} else if s.Relay.IsValid() {
				g.Relays = append(g.Relays, s.Relay)
			}
		}
		slices.SortFunc(g.Relays, netip.Addr.Compare)
		g.Relays = slices.Compact(g.Relays)
	}
}

// sighting is the hash of an exchange or a client, with the time at which a source has forwarded it.
type sighting struct {
	Hash uint32 // 0: none
	At   int64
}

// exchangeOf returns the hash of a message's exchange, which is never 0.
func exchangeOf(g *dhcp.PacketSummary) uint32 {
	head := [5]byte{byte(g.Purpose)}
	binary.BigEndian.PutUint32(head[1:], g.XID)
	hash := fnv.New32a()
	_, _ = hash.Write(head[:]) // It never fails.
	_, _ = hash.Write(g.Client)
	return hash.Sum32() | 1
}

// noteExchange adds an exchange to Exchanges if its hash is among the smallest. Old sightings expire, so
// agents do not stay joined after the network has changed.
func (e *Evidence) noteExchange(hash uint32, at int64) {
	// DeleteFunc pads the array with zeros.
	_ = slices.DeleteFunc(e.Exchanges[:], func(s sighting) bool { return at-s.At > keepFor.Milliseconds() })
	i := slices.IndexFunc(e.Exchanges[:], func(s sighting) bool { return s.Hash == 0 || s.Hash >= hash })
	if i >= 0 && e.Exchanges[i].Hash != hash {
		copy(e.Exchanges[i+1:], e.Exchanges[i:])
		e.Exchanges[i] = sighting{hash, at}
	}
}

func (e *Evidence) shiftExchanges(by int64) {
	for i := range e.Exchanges {
		if e.Exchanges[i].Hash != 0 {
			e.Exchanges[i].At += by
		}
	}
}

// exchanges returns the sightings of exchanges. Those of the bursts join a new router with its partner,
// although it has never seen most of the partner's messages. The others keep a pair joined while the reports
// about one router are old, because its node is down.
func (e *Evidence) exchanges() []sighting {
	out := append(make([]sighting, 0, len(e.Exchanges)+len(e.Bursts)), e.Exchanges[:]...)
	for _, b := range e.Bursts {
		out = append(out, sighting{b.Exchange, b.At})
	}
	return out
}

// joinAgents joins the sources of the same relay agent. sources are sorted by agent. A source without a
// sender stands for all agents with its link address.
func joinAgents(sources []witnessed, join func(a, b int)) {
	first := 0
	for i, s := range sources {
		if f := sources[first]; f.Relay == s.Relay && (f.Sender == s.Sender || !f.Sender.IsValid()) {
			join(first, i)
		} else {
			first = i
		}
	}
}

// partnerFor is the time for which a source can forward messages on its own, and still keep its partner.
const partnerFor = time.Hour

// partner is another agent that has forwarded an exchange of a source. At is the time of the source's last
// message when that was last seen.
type partner struct {
	Relay  netip.Addr
	Sender netip.Addr `json:",omitzero"`
	At     int64
}

// joinPartners joins the sources that have forwarded the same exchange, and sets their twins. A source that
// falls silent stays with its partner. Otherwise a router that has once sent from another address would look
// like a leaf with a single helper address.
func joinPartners(sources []witnessed, join func(a, b int)) {
	joinSimultaneous(sources, (*Evidence).exchanges, func(a, b int) {
		join(a, b)
		if sources[a].agent() != sources[b].agent() {
			sources[a].twin = sources[b].agent()
			sources[b].twin = sources[a].agent()
		}
	})
	for i, s := range sources {
		wanted := agentID{s.Partner.Relay, s.Partner.Sender}
		k, found := slices.BinarySearchFunc(sources, wanted, func(o witnessed, a agentID) int {
			return o.agent().compare(a)
		})
		if found && wanted.relay.IsValid() {
			join(i, k)
		}
	}
}

// learnPartners stores the twins of this node's sources. t.mu is held.
func (t *Table) learnPartners(segments []*Segment) {
	twins := map[path]agentID{}
	for _, g := range segments {
		for _, s := range g.sources {
			if s.Relay.IsValid() && s.twin.relay.IsValid() {
				twins[path{s.Link, s.agent()}] = s.twin
			}
		}
	}
	for _, e := range t.entries {
		for _, link := range e.Links {
			if twin, ok := twins[path{link, agentOf(&e.Origin)}]; ok {
				e.Partner = partner{Relay: twin.relay, Sender: twin.sender, At: e.Last}
			}
		}
	}
}

// joinSimultaneous joins the sources that have a sighting of the same hash at the same time. The time tells
// apart equal hashes of different messages, and the boots of a device that always sends the same XID.
func joinSimultaneous(sources []witnessed, sightings func(*Evidence) []sighting, join func(a, b int)) {
	type witness struct {
		source int
		at     int64
	}
	seen := map[uint32][]witness{}
	for i := range sources {
		for _, s := range sightings(&sources[i].Evidence) {
			if s.Hash == 0 {
				continue
			}
			for _, other := range seen[s.Hash] {
				if max(other.at-s.At, s.At-other.at) <= burstMillis+slackMillis {
					join(other.source, i)
				}
			}
			if len(seen[s.Hash]) < sightingsMax {
				seen[s.Hash] = append(seen[s.Hash], witness{i, s.At})
			}
		}
	}
}
