package alarms

import (
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/server/dhcp/outcome"
	"port67/server/diag/coverage"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

const (
	// The maximum age of the nodes' reports: for an operator's request, and for alarms and metrics.
	FreshForOperators = 500 * time.Millisecond
	FreshForAlarms    = 10 * time.Second
	// desertedFor limits the reports about a link without an attached node. A link that has been silent for
	// longer is probably out of use.
	desertedFor = time.Hour
	// wordsMax is the maximum number of subnets or relay agents in one text, and of findings about them.
	wordsMax, findingsMax = 3, 10

	lostRemedy = "check the route from the nodes to the clients, the firewalls on that route, and DHCP " +
		"snooping on the switches; dhcpctl capture shows the replies"

	impairedRelay    = "relay"
	impairedRoom     = "room"
	impairedDistance = "distance"
	impairedLevel    = "level"
)

// Sources reports the origins of the broadcasts that each member receives.
// coverage.Collector documents the methods.
type Sources interface {
	Reports(st *membership.Status, maxAge time.Duration) map[storage.NodeID]*coverage.Report
	Forget(st *membership.Status, relay netip.Addr)
}

// Outlook holds the clients that are served now, and forecasts the effect of failures on them.
type Outlook struct {
	*redundancy.Site
	Quorate  bool
	now      []redundancy.Set // the result of Serving without a failure
	canWin   redundancy.Set   // the members of a pair that would take over automatically
	Segments []*coverage.Segment
	Unjudged []string
	noQuorum []string // the subnets whose reserved devices are served without a quorum
	victims  map[waiting.Cause]waiting.Group
	links    []*config.Link
	// speakers holds for each link the segment under which its stuck devices are reported.
	speakers map[*config.Link]*coverage.Segment
	barren   func(*config.Link) bool // reports whether a link has no addresses to give
}

// Outlook returns the outlook in this node's view.
func (ev *Evaluator) Outlook(st *membership.Status, maxAge time.Duration) *Outlook {
	o := &Outlook{Site: redundancy.SiteOf(st.Members), victims: ev.victimsByCause()}
	o.Quorate, o.now = st.FailureTolerance >= 0 && o.HasQuorum(0), o.Serving(0)
	o.canWin = o.Where(func(m *membership.Member) bool { return slices.Contains(st.Arbiter.CanWin, m.Node.ID) })
	var c *config.Compiled
	ev.Cluster.Read(func(v storage.View) { c = v.Config() })
	if c == nil {
		return o
	}
	o.Segments, o.noQuorum = coverage.Segments(o.Site, c, ev.Sources.Reports(st, maxAge)), noQuorumSubnets(c)
	o.links = c.Links
	o.speakers = map[*config.Link]*coverage.Segment{}
	o.barren = func(l *config.Link) (is bool) {
		ev.Cluster.Read(func(v storage.View) { is = !waiting.GivesAddresses(v, l) })
		return is
	}
	for _, g := range o.Segments {
		// Several segments may have the same DHCPv6 link address.
		speaker, relay := o.speakers[g.Link], o.waiting(g, outcome.Offered).Relay
		if speaker == nil || g.HasAgent(relay) && (!speaker.HasAgent(relay) || g.Unheeded != 0) {
			o.speakers[g.Link] = g
		}
	}
	for _, l := range c.Links {
		if o.speakers[l] == nil && coverage.HasAddresses(l) {
			o.Unjudged = append(o.Unjudged, SubnetsOn(l)...)
		}
	}
	return o
}

// Confirmed returns the last time at which a new client is known to have got an address, or the zero time.
func (o *Outlook) Confirmed() (at time.Time) {
	for _, g := range o.Segments {
		if t := time.UnixMilli(g.Confirmed); g.Confirmed != 0 && t.After(at) {
			at = t
		}
	}
	return at
}

// isIdle reports whether g is a link of the nodes on which no client would get an address anyway.
func (o *Outlook) isIdle(g *coverage.Segment) bool { return len(g.Relays) == 0 && o.barren(g.Link) }

// waiting returns the devices on the link of g that wait for one cause.
func (o *Outlook) waiting(g *coverage.Segment, why outcome.Outcome) waiting.Group {
	return o.victims[waiting.Cause{Outcome: why, Link: g.Link.Name}]
}

// SubnetsOn returns the subnets of a link, by name if they have one.
func SubnetsOn(l *config.Link) (names []string) {
	for _, s := range l.Subnets {
		if !s.Delegates {
			names = append(names, subnetName(s))
		}
	}
	return names
}

// Loss returns the forecast for the failure of some members. harmless is true if only the replies of the
// other nodes are unproven. That is normal for a while after a start, and if a relay agent sends to a shared
// address.
func (o *Outlook) Loss(lost redundancy.Set) (l *adminv1.Loss, harmless bool) {
	if lost.Len() != 1 || o.canWin&^lost == 0 || o.HasQuorum(lost) {
		return o.lossOf(lost, "clients notice nothing", "clients should notice nothing")
	}
	const pause = "new clients wait up to 10 s for the automatic take-over"
	return o.Yielded(bits.TrailingZeros64(uint64(lost))).lossOf(lost, pause, pause)
}

// lossOf is Loss without an automatic take-over. proven and unproven describe a loss after which all clients
// are served, depending on the evidence for that.
func (o *Outlook) lossOf(lost redundancy.Set, proven, unproven string) (l *adminv1.Loss, harmless bool) {
	l, serving := &adminv1.Loss{QuorumLost: !o.HasQuorum(lost)}, o.Serving(lost)
	// These are parts of the unproven subnets: no other node is known to receive their messages, or the replies
	// of the other nodes seem to be lost.
	var unheard, unheeded []string
	for _, g := range o.Segments {
		switch heard := redundancy.Served(serving, g.Hear); {
		case !g.Established, o.isIdle(g), !redundancy.Served(o.now, g.Hear|g.Unproven):
		case g.DeadGateway != 0 && g.Hear&g.Proven == 0: // Probably no node can serve these clients.
		case heard && (g.Last == 0 || g.Hear&lost == 0):
		case redundancy.Served(serving, g.Hear&g.Proven):
		case redundancy.Served(serving, g.Hear|g.Unproven):
			l.UnprovenSubnets = append(l.UnprovenSubnets, SubnetsOn(g.Link)...)
			if !heard {
				unheard = append(unheard, SubnetsOn(g.Link)...)
			} else if !redundancy.Served(serving, g.Hear&^g.Unheeded) {
				unheeded = append(unheeded, SubnetsOn(g.Link)...)
			}
		default:
			l.Subnets = append(l.Subnets, SubnetsOn(g.Link)...)
		}
	}
	l.Subnets, l.UnprovenSubnets = sortedOnce(l.Subnets), sortedOnce(l.UnprovenSubnets)
	switch full := o.Names(o.FullDisks(lost)); {
	case l.GetQuorumLost() && o.Answering&^lost != 0 && len(o.noQuorum) > 0:
		l.Text = "no new leases, except for the reserved devices in " + some(o.noQuorum)
	case l.GetQuorumLost() || o.Answering&^lost == 0:
		l.QuorumLost, l.Text = true, "no new leases anywhere"
	case len(full) > 0:
		l.QuorumLost, l.Text = true, "no new leases anywhere, because too few disks have room"
		l.Remedy = "free some space on " + humanize.List(full, "or")
	case len(l.GetSubnets()) > 0:
		l.Text = GetNoAnswer(l.GetSubnets())
	case len(unheeded) > 0:
		l.Text = "clients may get no answer, because the replies of the other nodes seem to be lost in " +
			some(sortedOnce(unheeded))
	case len(unheard) > 0:
		l.Text = "not known yet whether another node receives the broadcasts of " + some(sortedOnce(unheard))
	case len(l.GetUnprovenSubnets()) > 0:
		l.Text = unproven + ", but no other node has served a client yet in " + some(l.GetUnprovenSubnets())
		return l, true
	default:
		l.Text = proven
	}
	return l, false
}

func sortedOnce(words []string) []string { return slices.Compact(slices.Sorted(slices.Values(words))) }

// some lists the first words, and counts the others.
func some(words []string) string {
	if more := len(words) - wordsMax; more > 1 {
		words = append(words[:wordsMax:wordsMax], fmt.Sprint(more, " more"))
	}
	return humanize.List(words, "and")
}

// GetNoAnswer returns a clause such as "the subnet voice gets no answer".
func GetNoAnswer(subnets []string) string {
	if len(subnets) == 1 {
		return "the subnet " + subnets[0] + " gets no answer"
	}
	return "the subnets " + some(subnets) + " get no answer"
}

// Losses returns the forecast for each running member, and then for each room that has one.
func (o *Outlook) Losses() (out []*adminv1.Loss) {
	if !o.Quorate || !slices.ContainsFunc(o.Members, func(m membership.Member) bool { return m.Leader }) {
		return nil
	}
	alive := o.Where(func(m *membership.Member) bool { return m.Alive })
	for i := range o.Members {
		if alive.Has(i) {
			l, _ := o.Loss(redundancy.Only(i))
			l.Node, out = o.Members[i].Node.Name, append(out, l)
		}
	}
	for _, room := range o.Rooms() {
		if o.In(room)&alive != 0 {
			l, _ := o.Loss(o.In(room))
			l.Room, out = room, append(out, l)
		}
	}
	return out
}

// Impairments returns the segments that get no answer or depend on one node, and the rooms that have too many
// votes.
func (o *Outlook) Impairments() (out []Impairment) {
	count := map[string]int{}
	for _, g := range o.Segments {
		if i := o.ImpairmentOf(g); i.Kind != "" {
			if count[i.Kind]++; count[i.Kind] <= findingsMax {
				out = append(out, i)
			}
		}
	}
	for n, kind := range []string{ImpairedSubnet, impairedRelay, ImpairedOffers} {
		if more := count[kind] - findingsMax; more > 0 {
			k := []alarmKind{linkDeserted, linkAtRisk, linkAtRisk}[n]
			out = append(out, impaired(kind, k.of(fmt.Sprint(more, " more links"), &Alarm{
				Subject: "more of kind " + kind, Remedy: "dhcpctl relay list",
				Text: fmt.Sprint(more, " more relay agents or links have such a problem"),
			})))
		}
	}
	for _, room := range o.Rooms() {
		// The votes of two machines are always equal, and the status explains that by itself.
		if in, all := o.Votes(o.In(room)); 2*in >= all && in < all && all > 2 {
			out = append(out, impaired(impairedRoom, roomAtRisk.of(room, &Alarm{
				Subject: "room " + room,
				Text:    fmt.Sprintf("the cluster cannot lose this room, which has %d of %d votes", in, all),
			})))
		}
	}
	return out
}

// segmentAlarm begins an alarm about a segment.
func segmentAlarm(g *coverage.Segment) *Alarm {
	return &Alarm{
		Subject: alarmid.SegmentSubject(some(SubnetsOn(g.Link)), some(FormatRelays(g))),
		Subnet:  g.Link.Subnets[0].Home().Prefix.String(),
	}
}

// ImpairmentOf describes a segment that gets no answer, or depends on one node or room. Otherwise it has no
// Kind.
func (o *Outlook) ImpairmentOf(g *coverage.Segment) Impairment {
	fault := o.faultOf(g)
	if a := o.stuckOn(g); a.GetSeverity() == critical && fault.Kind != ImpairedSubnet {
		return impaired(ImpairedSubnet, a)
	}
	return fault
}

// faultOf is ImpairmentOf without the guess that all replies are lost.
func (o *Outlook) faultOf(g *coverage.Segment) Impairment {
	if o.isIdle(g) {
		return Impairment{}
	}
	regular := o.Where(func(m *membership.Member) bool { return !m.Node.Witness })
	maybe, subnets := g.Hear|g.Unproven, SubnetsOn(g.Link)
	i := segmentAlarm(g)
	i.Remedy = o.remedyFor(g, regular&^maybe)
	if !redundancy.Served(o.now, maybe) {
		detached := maybe == 0 && len(g.Relays) == 0 && (len(g.Faults) > 0 || !g.Direct)
		if !o.Quorate || o.Answering == 0 || g.Last == 0 || !g.Established && len(g.Faults) == 0 ||
			detached && time.Since(time.UnixMilli(g.Last)) > desertedFor {
			return Impairment{}
		}
		i.Text = "its clients get no answer: no node can reply to them"
		if g.Measured != 0 {
			i.Text = "its clients get no answer: no node can serve them"
		}
		if names := humanize.List(o.Names(maybe), "and"); names != "" {
			i.Node = o.Names(maybe)[0]
			i.Text = "its clients get no answer: their messages reach only " + names
			if len(g.Faults) > 0 {
				i.Text += ", and nodes that cannot reply"
			}
			i.Remedy = strings.TrimSuffix("bring "+names+" back into service; or "+i.Remedy, "; or ")
		}
		linkDeserted.of(some(subnets), i)
		if !o.hasVictims(g) {
			i.Severity = warning
			return impaired(impairedRelay, i)
		}
		return impaired(ImpairedSubnet, i)
	}
	return o.riskOf(g, i)
}

// hasVictims reports whether devices wait on a segment that no node serves. If no node would notice them, it
// assumes that they do, unless the sender may be a scanner.
func (o *Outlook) hasVictims(g *coverage.Segment) bool {
	if o.waiting(g, outcome.SendFailed).IsOutage() {
		return true
	}
	return !o.barren(g.Link) && g.Plausible(time.Now()) && !g.Audible(time.Now())
}

// riskOf is ImpairmentOf for a segment that is served. i has the subject and the remedy.
func (o *Outlook) riskOf(g *coverage.Segment, i *Alarm) Impairment {
	regular := o.Where(func(m *membership.Member) bool { return !m.Node.Witness })
	maybe, subnets := g.Hear|g.Unproven, SubnetsOn(g.Link)
	// A node that is down has an alarm of its own. Clients on a link in one room fail together with that room.
	name := ""
	if maybe.Len() == 1 && regular.Len() > 1 {
		name = o.Names(maybe)[0]
	}
	for _, room := range o.Rooms() {
		if in := o.In(room); name == "" && len(g.Relays) > 0 && maybe&^in == 0 && regular&^in != 0 {
			name = "room " + room
		}
	}
	if name != "" && g.Plausible(time.Now()) {
		i.Text = "depends on " + name + ": if " + name + " fails, " + GetNoAnswer(subnets)
	} else if len(g.Relays) > 0 && len(g.Faults) > 0 || g.Measured != 0 {
		var mute redundancy.Set
		for member := range g.Faults {
			mute |= redundancy.Only(member)
		}
		i.Text = humanize.List(o.Names(mute), "and") + " cannot reply to its clients"
		if g.Measured != 0 {
			i.Text = humanize.List(o.Names(mute), "and") + " cannot serve its clients"
		}
		i.Remedy = o.remedyFor(g, mute)
	} else {
		return o.guessOf(g, i)
	}
	return impaired(impairedRelay, linkAtRisk.of(some(subnets), i))
}

// guessOf is riskOf for a segment without a known fault. A guess may stand for months, so it must not hide a
// fact.
func (o *Outlook) guessOf(g *coverage.Segment, i *Alarm) Impairment {
	if a := o.stuckOn(g); a.GetSeverity() == warning {
		return impaired(ImpairedOffers, a)
	}
	// Clients that ignore all nodes say nothing about one of them.
	if names := o.Names(g.Unheeded); len(names) > 0 && (g.Hear|g.Unproven)&^g.Unheeded != 0 {
		i.Text = "the replies of " + humanize.List(names, "and") + " do not reach its clients"
		i.Node, i.Remedy = names[0], lostRemedy
		return impaired(ImpairedOffers, offersUntaken.of(humanize.List(names, "and"), i))
	}
	return Impairment{}
}

// remedyFor returns the steps after which the members in deaf serve a segment.
func (o *Outlook) remedyFor(g *coverage.Segment, deaf redundancy.Set) string {
	var steps, others []string
	for i := range o.Members {
		n := &o.Members[i].Node
		switch {
		case !deaf.Has(i):
		case g.Faults[i] != "":
			steps = append(steps, "repair "+n.Name+": "+g.Faults[i])
		case len(n.Addresses) > 0 && len(g.Relays) > 0 && g.Relays[0].Is4():
			others = append(others, n.Name+" ("+n.Addresses[0].String()+")")
		default:
			others = append(others, n.Name)
		}
	}
	switch names := humanize.List(others, "and"); {
	case names == "":
	case len(g.Relays) > 0:
		steps = append(steps, "add "+names+" to the helper addresses of the relay agent, and let the firewalls "+
			"pass its messages")
	default:
		steps = append(steps, "connect "+names+" to the link, or add a relay agent there")
	}
	if g.Measured&deaf != 0 {
		steps = append(steps, "a node counts as repaired when it has served a new client")
	}
	if len(g.Relays) > 0 && time.Since(time.UnixMilli(g.Last)) > time.Minute {
		steps = append(steps, "if the agent is gone: dhcpctl relay forget "+g.Relays[0].String())
	}
	return strings.Join(steps, "; ")
}

// FormatRelays returns the addresses of the segment's relays as text.
func FormatRelays(g *coverage.Segment) []string { return humanize.Each(g.Relays, netip.Addr.String) }
