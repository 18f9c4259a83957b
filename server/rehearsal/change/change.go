// Package change rehearses a change of the configuration. It plays the next renewal and the next start of
// every known client on two forks of the state, one with each configuration, and compares the answers.
//
//	change.go            the inputs, the order in which clients are played, and the result
//	client.go            the known clients, and the messages that stand for them
//	untouched.go         the links whose clients need not be played
//	touched.go links.go  the prefixes, records and links that a change can affect
//	blocks.go            the devices that a change of blocks can affect
//	harm.go              the leases that are lost, and the clients without a router
//	alike.go             the holders for which two examples are played
//	risk.go              the leases that a change may end, and whose clients were not played
//	unheard.go           the reserved hosts that no node has heard
//	unshown.go           the changed values that no played message shows
//
// Both answers are played, because a comparison with the answer that the client really got would also show
// everything else that has happened since. The node that is asked does the work, because the state and the
// messages contain secrets that dhcpctl must not receive.
//
// Each IA of a DHCPv6 client is compared separately, because a router can keep its address and lose its
// prefix. Renewals are committed on both forks, because in a nearly full pool a local renewal tells less than
// the lease time.
//
// # The clients that are played
//
// A device without a lease or a reservation stops being a client seven days after its last message. Otherwise
// a report would count every visitor that the nodes remember. The messages stay in the table, because they
// still answer a search.
//
// Holders renew first. Then the holders that lose their address start over, followed by the clients that are
// waiting for an address, and each keeps its offer. So the number of clients that a small pool leaves without
// an address is right. Clients that are away ask last, and their offers are withdrawn, because a guest
// network remembers many more clients than it has addresses. For a client without a lease, another free
// address of the same subnet is not a difference.
//
// A client is not played if only its lease is known. If classes matter, it is not played from a RELEASE
// either. An invented message lacks the options that classes test, so a forecast from it could be wrong in
// both directions. The report counts these clients instead. Their leases are judged by the pools, the
// reservations, and the classes "known" and "unknown".
//
// A reserved host that no node has heard is played with an invented start that requests the options that it
// can get now. Counting such hosts as not checked would make every edit an alarm on a site with one machine
// that is off.
//
// Firmware may not have booted since the nodes began to remember messages. So the two configurations are also
// compared directly, for each subnet, pool and reservation, with one class at a time. If the edit replaces or
// removes a boot setting or a value of a class, the report lists that value as not checked, unless a played
// message shows the difference. If only the name or the test of the class changes, a played member of the
// class is enough. Added values and the values of a new class do not count, unless the class gets another
// boot setting or no address. Two edits are found only through remembered messages: another order of classes,
// and a change of any other option that is set for all clients.
//
// # Saving work
//
// A fork shares the leases and the records with the frozen state, and copies only the parts that it changes.
// The indexes of clients are maps, which cannot be shared, so a compact index is built once for both forks.
//
// A link is untouched if its subnets, its shared network and everything outside of all links are equal in
// both configurations. Whole parts are compared, so a new key needs no rule. The clients of untouched links
// are neither played nor counted, because finding the reserved hosts that no node has heard would take most
// of the time. An edit also touches the links to which the same message can lead: through a relay agent, an
// interface, an interface ID, a selection option or overlapping prefixes. A link is also touched if its
// clients request DNS names in the domain of an edited link, unless only options or lease times differ.
// Limits and a recovery connect all links.
//
// A block is true only for its own device. So a change of nothing but blocks plays only those devices.
//
// DHCPv4 holders with the same pool, the same classes and equivalent messages form a group, of which two
// examples are played. The whole group is played if an example loses its address, or if the two notice
// different values. Special cases, such as reserved clients, form no groups. A rule that derived the affected
// clients from the edit would be a second implementation of inheritance.
//
// This package is a spine.
package change

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/classify"
	"port67/server/dhcp/outcome"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
)

// Options are the inputs of a rehearsal.
type Options struct {
	// State has the leases and the current configuration. At is the wall time of its clock.
	State   storage.Frozen
	At, Now time.Time
	// Config is the configuration to rehearse.
	Config *config.Config
	// Commands are applied together with Config.
	Commands []storage.Command
	// Messages are the last messages that the nodes remember. A client may have several.
	Messages []Message
	// Devices is the result of AffectedDevices. Other devices are neither played nor counted.
	Devices Devices
	// Classes are the compiled classes of the local node, which only save time. They may be nil.
	Classes *classify.Set
	// Served are the interfaces of the local node.
	Served []dhcp.Ingress
	// Continue is called between short batches of clients. If it returns false, the rest is not played.
	Continue func() bool

	playsAll  bool // for tests: no holder stands for others
	everyLink bool // for tests: no link counts as untouched
}

// Message is a message that a node remembers.
type Message struct {
	*lastseen.Message
	Own bool // the local node has received the message
}

// Reason says why a client was not played.
type Reason uint8

// The reasons.
const (
	NoMessage         Reason = iota // the client has a lease, but no node remembers its message
	IncompleteMessage               // the message lacks the options that decide about the client's classes
	UnknownLink                     // the message arrived on an interface that only another node knows
	Stopped                         // Options.Continue has returned false
	reasons
)

const (
	// batch is the number of clients between two calls of Options.Continue. A batch takes about 0.3 ms.
	batch = 16
	// classifiedMax is the maximum number of clients whose classes are determined, because that is slow.
	classifiedMax = 1000
)

// run is a running rehearsal.
type run struct {
	Options
	result Result
	// old and next have the current and the rehearsed configuration. old is nil without a configuration.
	// guide builds the messages for both: it is old, or else next.
	old, next, guide *rehearsal.Stage
	comparer         rehearsal.Comparer
	classes          bool // a class has an effect in one of the configurations
	devices          map[deviceKey]*device
	names            map[string]*config.Link // the link on which each device was counted first
	entrances        *rehearsal.Entrances
	affected         []*client // in the order in which they were counted
	losers           map[rehearsal.Lease]*device
	reserved         []*device             // the hosts that no node has heard
	byClass          map[*config.Link]bool // the links on which the change depends on classes
	links            *Links                // nil without a current configuration
	untouched        map[*config.Link]bool // the links whose clients are neither played nor counted
	silent           map[*config.Link]int  // the number of devices with a lease, but without a message
	kinds            *kinds                // may be nil
	listed           map[Value]bool
	shown            map[answerKey]bool
	lastSubnet       *config.CompiledSubnet // of linkAt, whose addresses usually ascend
	scratch          []byte
	steps            int
	stopped          bool
	// longest is the greatest settingsLen of the current holder. sought is set if it was offered a free address.
	longest int
	sought  bool
	// The current message and its answers. They are reused, to spare the garbage collector of the node.
	m             rehearsal.Message
	before, after rehearsal.Answer
}

// Rehearse returns which clients would notice o.Config. It fails if the state does not accept o.Config.
func Rehearse(o Options) (*Result, error) {
	r := &run{Options: o, comparer: rehearsal.Comparer{Definitions: o.Config.Definitions()}}
	r.result.Holders, r.result.Unrouted = map[netip.Addr]*rehearsal.Group{}, map[netip.Prefix]netip.Addr{}
	r.losers = map[rehearsal.Lease]*device{}
	r.Devices = o.Devices.withDUIDs(o.Messages)
	r.result.Devices = r.Devices
	if err := r.setStages(); err != nil {
		return nil, err
	}
	// Clients that need an address ask only after all holders have renewed, as after a real change. Clients that
	// are away ask last, and do not compete with each other, because they do not all return at once.
	var holders, displaced, seeking, away []*client
	r.compareLinks()
	clients := r.clients()
	r.findUntouched(clients)
	r.findValues()
	r.kinds = r.newKinds()
	for _, c := range r.withoutUntouched(clients) {
		switch {
		case c.holds || c.informs:
			holders = append(holders, c)
		case c.seeks():
			seeking = append(seeking, c)
		default:
			away = append(away, c)
		}
	}
	for _, c := range r.editedFirst(holders) {
		if r.proceed(c) && !r.repeat(c) {
			displaced = append(displaced, c)
		}
	}
	away = append(away, r.unheard(clients)...)
	slices.Reverse(seeking) // The clients that asked last are most likely still asking.
	for i, c := range slices.Concat(displaced, seeking, away) {
		if r.proceed(c) {
			r.startOver(c, i >= len(displaced)+len(seeking))
		}
	}
	r.count()
	r.countAtRisk()
	r.explainLosses()
	r.describeGroups()
	result := r.result // A copy, so that the result does not keep the states alive.
	return &result, nil
}

// setStages makes two forks of the state.
func (r *run) setStages() error {
	stage := func(choose func(current *config.Compiled) *config.Config) (*rehearsal.Stage, error) {
		state, err := r.State.Fork()
		if err != nil {
			return nil, err
		}
		s, err := rehearsal.StageOn(state, rehearsal.Committing(choose(storage.ViewOf(state).Config())), r.At)
		if err == nil {
			s.Reuse(r.Classes)
			s.Advance(r.Now)
			c := s.View().Config()
			r.classes = r.classes || len(c.Named)+len(c.ReservingTemplates) > 0
		}
		return s, err
	}
	var current *config.Compiled
	var err error
	r.next, err = stage(func(c *config.Compiled) *config.Config { current = c; return r.Config })
	if r.guide = r.next; err != nil || current == nil {
		return err
	}
	for _, c := range r.Commands {
		r.next.Apply(c)
	}
	r.old, err = stage(func(*config.Compiled) *config.Config { return current.Config })
	r.guide = r.old
	return err
}

// goesOn reports whether the rehearsal continues after one more step.
func (r *run) goesOn() bool {
	if r.steps++; r.steps%batch == 0 && !r.stopped {
		r.stopped = !r.Continue()
	}
	return !r.stopped
}

// proceed reports whether c is played, and otherwise records the reason.
func (r *run) proceed(c *client) bool {
	switch {
	case !r.goesOn():
		c.device.reason = Stopped
	case c.bare() && c.start == nil && r.classes:
		c.device.reason = IncompleteMessage
	case !r.locatable(c):
		c.device.reason = UnknownLink
	default:
		return true
	}
	return false
}

// playOld plays the current message under the current configuration.
func (r *run) playOld() {
	if r.old == nil {
		r.before = rehearsal.Answer{IPv6: r.m.IsIPv6()}
	} else {
		r.old.PlayInto(&r.before, &r.m)
	}
}

// keeps reports whether a gives the client an address that the client may also renew.
func keeps(a *rehearsal.Answer) bool { return a.HasAddress() && !a.RunsOut.IsValid() }

// stranded reports whether the IPv4 address of a is in no pool and is not reserved under the rehearsed
// configuration. Its holder has to start over in any case, so its renewal need not be played.
func (r *run) stranded(a *rehearsal.Answer) bool {
	if !a.HasAddress() || a.IPv6 {
		return false
	}
	sub, known := r.next.View().Config().SubnetOf(a.Leases[0].Addr)
	if !known {
		return true
	}
	_, pooled := sub.PoolOf(a.Leases[0].Addr)
	_, reserved := sub.ReservationAt(a.Leases[0].Addr)
	return !pooled && !reserved
}

// play plays m under both configurations, and reports whether both let the client keep the same addresses.
func (r *run) play(m *rehearsal.Message) bool {
	r.m = *m
	if r.playOld(); r.stranded(&r.before) {
		r.after = rehearsal.Answer{}
	} else {
		r.next.PlayInto(&r.after, &r.m)
	}
	return keeps(&r.before) && keeps(&r.after) && slices.Equal(r.before.Leases, r.after.Leases)
}

// repeat plays the next renewal and the next start of a client that holds a lease, or the message of a client
// that needs none. It returns false if the client does not keep its addresses under both configurations, and
// has to start over.
func (r *run) repeat(c *client) bool {
	if c.informs {
		m := r.message(c)
		r.play(&m)
		r.add(c)
		return true
	}
	starts := r.starts(c)
	renewal := r.renewal(c, &starts[0])
	return r.repeatAlike(c, &renewal, starts)
}

// renew plays the renewal and the starts of a holder, and reports whether it keeps its addresses.
func (r *run) renew(c *client, renewal *rehearsal.Message, starts []rehearsal.Message) bool {
	if !r.play(renewal) {
		return r.lose(c, renewal, nil)
	}
	r.add(c)
	held := slices.Clone(r.before.Leases)
	for _, l := range held {
		r.result.Holders[l.Addr] = nil
	}
	fate := r.guide.PlayStarts(starts, held[0].Addr, func(m *rehearsal.Message, isStart bool) (bool, bool) {
		keeps := r.play(m)
		kept := slices.Equal(r.before.Leases, held)
		if kept && keeps {
			r.add(c)
		} else if !kept && isStart { // The client does not start here, or moves anyway.
			r.sought = r.sought || r.before.HasAddress() || r.after.HasAddress()
			r.withdraw()
			r.seek(c, m, true)
		}
		return kept, kept && keeps
	})
	if fate.Start != nil {
		return r.lose(c, fate.At, fate.Start)
	}
	r.old.Withdraw(held) // The lease protects the address, so the offer would only take memory.
	r.next.Withdraw(held)
	return true
}

// lose records that m does not let the client keep its addresses, and returns false. The client starts over
// with the message start; nil stands for its first start.
func (r *run) lose(c *client, m, start *rehearsal.Message) bool {
	if r.withdraw(); keeps(&r.before) {
		for _, l := range r.before.Leases {
			r.losers[l] = c.device
		}
		c.loss = &loss{kept: r.before, at: *m, start: start, spared: r.spared(r.before.Leases)}
		r.before = rehearsal.Answer{} // The next answer must not reuse the memory.
	}
	return false
}

// withdraw withdraws the offers in the current answers.
func (r *run) withdraw() {
	if r.next.Withdraw(r.after.Leases); r.old != nil {
		r.old.Withdraw(r.before.Leases)
	}
}

// startOver plays the DISCOVER or SOLICIT of a client. If the client is away, its offers are withdrawn again.
func (r *run) startOver(c *client, away bool) {
	l := c.loss
	if l == nil {
		for i, m := range r.starts(c) {
			r.seek(c, &m, away || i > 0)
		}
		return
	}
	if l.start == nil {
		l.start = &r.starts(c)[0]
		l.start.Assumed = netip.Prefix{} // The loss does not depend on where the client starts.
	}
	r.m, r.before, c.loss = *l.start, l.kept, nil
	if r.next.PlayInto(&r.after, &r.m); slices.Equal(r.before.Leases, r.after.Leases) {
		r.m = l.at // The client gets its address back, but only after an interruption.
		r.next.PlayInto(&r.after, &r.m)
	}
	for _, kept := range r.spared(l.spared) {
		delete(r.losers, kept)
		r.result.Holders[kept.Addr] = nil
	}
	r.add(c)
}

// seek compares the offers for a DISCOVER or SOLICIT, and withdraws them if the client is away.
func (r *run) seek(c *client, m *rehearsal.Message, away bool) {
	before, after := &r.before, &r.after
	r.m = *m
	r.next.PlayInto(after, m)
	if r.playOld(); away && r.old != nil {
		r.old.Withdraw(before.Leases)
	}
	if away {
		defer r.next.Withdraw(slices.Clone(after.Leases))
	}
	if before.HasAddress() && after.HasAddress() {
		was, is := before.Leases[0].Addr, after.Leases[0].Addr
		if !r.old.Runs(was) && !r.next.Runs(is) { // The offer to a holder has the remaining time.
			before.Kind, after.Kind = rehearsal.Grant, rehearsal.Grant
		}
		if was == is && r.old.Secures(was) && !r.next.Secures(is) {
			after.RunsOut = is
		}
		for i, offered := range before.Leases {
			j := slices.IndexFunc(after.Leases, func(l rehearsal.Lease) bool { return r.interchangeable(offered, l) })
			if j >= 0 {
				before.Leases[i] = after.Leases[j]
			}
		}
	}
	r.add(c)
	// Firmware that is offered a running lease learns the lease time only from the answer to its REQUEST.
	same := keeps(after) && slices.Equal(before.Leases, after.Leases)
	if same && c.booted() && before.Kind == rehearsal.Offer {
		if request, ok := r.guide.Reboot(m, before.Leases[0].Addr); ok && r.play(&request) {
			r.add(c)
		}
	}
}

// interchangeable reports whether two offers are equally good for a client that holds neither: they are
// arbitrary free addresses or prefixes of the same subnet, for the same IA.
func (r *run) interchangeable(before, after rehearsal.Lease) bool {
	was, _ := r.old.View().Config().SubnetOf(before.Addr)
	is, _ := r.next.View().Config().SubnetOf(after.Addr)
	if before == after || was == nil || is == nil {
		return before == after
	}
	_, reserved := is.ReservationAt(after.Addr)
	return before.IAID == after.IAID && before.Bits == after.Bits && was.Prefix.Overlaps(is.Prefix) &&
		!reserved && !r.old.Secures(before.Addr)
}

// add compares the answers to the current message, and counts its client.
func (r *run) add(c *client) {
	m, before, after := &r.m, &r.before, &r.after
	served := func(a *rehearsal.Answer) bool { return a.HasAddress() || a.Kind == rehearsal.Information }
	if c.device.played = true; !served(before) && !served(after) {
		return
	}
	c.device.compared = true
	r.longest = max(r.longest, settingsLen(before), settingsLen(after))
	found := r.comparer.Compare(before, after)
	if len(found) == 1 && found[0].What == rehearsal.WhatAnswer && before.HasAddress() != after.HasAddress() {
		found[0].What = rehearsal.WhatAddress // Silence and a refusal have the same effect.
	}
	if before.HasAddress() && after.Outcome == outcome.OtherServer { // The client rebinds later.
		found = []rehearsal.Difference{{What: rehearsal.WhatRenewal, Before: "an answer"}}
	}
	r.show(found)
	r.checkRouter(c)
	name := r.nameOf(c)
	if n := len(r.affected); len(found) > 0 && (n == 0 || r.affected[n-1] != c) {
		r.affected = append(r.affected, c)
	}
	r.result.Add(r.next, &rehearsal.Observation{Client: name, Message: m, Before: before, After: after}, found)
}

// count counts the devices that are not in the Tally.
func (r *run) count() {
	for link, n := range r.silent {
		if !r.untouched[link] {
			r.result.NotPlayed[NoMessage] += n
		}
	}
	for _, d := range r.devices {
		if d.former && !r.untouched[d.link] {
			r.result.former++
		}
		switch {
		case r.untouched[d.link]:
		case !d.played && d.moved && d.reason == NoMessage:
		case !d.played:
			r.result.NotPlayed[d.reason]++
		case !d.compared:
			r.result.Unserved++
		}
	}
	r.countUnheard()
	r.result.Unchecked = r.result.Unheard
	for _, n := range r.result.NotPlayed {
		r.result.Unchecked += n
	}
}

// named returns the last affected client of the devices that describeGroups needs, by their names.
func (r *run) named(groups []*rehearsal.Group) map[string]*client {
	named := make(map[string]*client)
	for _, g := range groups {
		if named[g.Example] = nil; len(g.Clients) <= classifiedMax {
			for _, name := range g.Clients {
				named[name] = nil
			}
		}
	}
	for _, c := range r.affected {
		if _, needed := named[c.device.name]; needed {
			named[c.device.name] = c
		}
	}
	return named
}

// describeGroups finds the names of each example, and the common class of each small group.
func (r *run) describeGroups() {
	groups, _ := r.result.Groups()
	r.result.Hostnames, r.result.Classes = map[*rehearsal.Group]string{}, map[*rehearsal.Group]string{}
	r.result.ReservedNames = map[*rehearsal.Group]string{}
	left, named := classifiedMax, r.named(groups)
	for _, g := range groups {
		r.result.Hostnames[g] = named[g.Example].Hostname
		r.result.ReservedNames[g] = r.reservedName(named[g.Example])
		g.Example, _, _ = strings.Cut(g.Example, onAnotherLink)
		if len(g.Clients) > left {
			continue
		}
		common := slices.Clone(r.guide.View().Config().Named)
		for i := 0; i < len(g.Clients) && len(common) > 0; i, left = i+1, left-1 {
			m := r.starts(named[g.Clients[i]])[0]
			classes := r.guide.Classes(&m)
			common = slices.DeleteFunc(common, func(name string) bool {
				_, _, dated := config.DatedClass(name) // All clients are in such a class.
				return dated || !slices.Contains(classes, name)
			})
		}
		if len(common) > 0 {
			r.result.Classes[g] = common[0]
		}
	}
}

// Result is the forecast. Each known client of Devices outside of UntouchedLinks is counted once: in the
// Tally, in Unserved, in NotPlayed or in Unheard.
type Result struct {
	rehearsal.Tally
	// Unserved is the number of clients that get nothing under either configuration.
	Unserved  int
	NotPlayed [reasons]int
	// Unheard is the number of reserved hosts that only their own messages could judge.
	Unheard int
	// AtRisk is the number of leases whose clients were not played, although the change restricts their
	// addresses to other classes, relay agents or interfaces.
	AtRisk int
	// Unshown lists the boot settings and the values of classes that the change replaces or removes, and that no
	// played message has received.
	Unshown []Value
	// Hostnames has the names that the examples of the groups have sent.
	Hostnames map[*rehearsal.Group]string
	// ReservedNames has the names of the current reservations of those examples.
	ReservedNames map[*rehearsal.Group]string
	// Classes has, for small groups, a class that all clients of the group are in under the current
	// configuration.
	Classes map[*rehearsal.Group]string
	// Holders has an entry for each leased address whose client was played. The value is the group that says why
	// the client loses the address, or nil if the client keeps it.
	Holders map[netip.Addr]*rehearsal.Group
	// Unrouted has a relay agent for each subnet whose relayed clients would no longer get a router, or would
	// get their first address without one.
	Unrouted map[netip.Prefix]netip.Addr
	// UntouchedLinks has the names of the links that the change cannot affect. Their clients are not played.
	UntouchedLinks map[string]bool
	// Devices is Options.Devices, with the DUIDs that the messages of these devices show.
	Devices Devices

	former  int  // devices that count although their leases have ended
	skipped bool // UntouchedLinks have known clients
}

// Headline returns the first line of a report. It also counts what could not be checked.
func (r *Result) Headline() string {
	var sentences []string
	if all, _ := r.Clients(); all+r.Unchecked > 0 {
		sentences = append(sentences, r.Tally.Headline())
		if r.former > 0 {
			sentences = append(sentences, "This includes "+
				rehearsal.Counted(r.former, "device whose lease has", "devices whose leases have")+" ended.")
		}
	}
	if n := len(r.Unshown); n > 0 {
		sentences = append(sentences, rehearsal.Counted(n, "changed value", "changed values")+
			" could not be checked.")
	}
	if n := len(r.UntouchedLinks); r.skipped {
		sentences = append(sentences, rehearsal.Counted(n, "link is unchanged, so its",
			"links are unchanged, so their")+" clients were skipped.")
	}
	return strings.Join(sentences, " ")
}
