package rehearse

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
)

// tenure is the last lease that the old server has granted to one identity of a device on one link.
type tenure struct {
	played
	start *exchange // the message with which the client has last started; nil if it is not in the capture
	// unwritten is set if the old server's lease file does not get the lease.
	unwritten bool
}

// future holds what is needed to play the next renewal and the next start of each client.
type future struct {
	entrances *rehearsal.Entrances
	// reference has the imported configuration. It stands in for the old server for messages that are not in
	// the capture, and is nil before the end of the capture.
	reference *rehearsal.Stage
	// written4 and written6 are the times of the newest leases in the files, in seconds since 1970.
	written4, written6 int64
	// edited is set if the rehearsed configuration is not the imported one, and sameClasses if both have the
	// same classes.
	edited, sameClasses bool
	relayClasses        map[*config.Config]map[string]string // results of relayClassesOf
}

func newFuture(o *Options, imported *config.Compiled, edited bool) future {
	f := future{entrances: rehearsal.NewEntrances(imported, o.Config), edited: edited}
	f.relayClasses = make(map[*config.Config]map[string]string)
	f.sameClasses = slices.Equal(o.Imported.Deny, o.Config.Deny) &&
		slices.EqualFunc(o.Imported.Classes, o.Config.Classes, func(a, b config.Class) bool {
			a.Settings, b.Settings = config.Settings{}, config.Settings{}
			return reflect.DeepEqual(a, b)
		})
	for i := range o.Leases {
		if l := &o.Leases[i]; l.Addr.Is4() {
			f.written4 = max(f.written4, l.Heard())
		} else {
			f.written6 = max(f.written6, l.Heard())
		}
	}
	return f
}

// starts reports whether the message is the first of a client, or accepts an offer.
func (e *exchange) starts() bool { return e.key.ipv6 || e.seeks || !e.renews }

// supersedes reports whether p makes the earlier exchange l of the same identity and link irrelevant. A
// system says nothing about its firmware, and a renewal says nothing about a start.
func (p *played) supersedes(l *played) bool {
	return p.firmware == l.firmware &&
		(p.starts() || !l.starts() || !slices.Equal(p.before.Leases, l.before.Leases))
}

// playGrant plays a message that the old server has answered with a lease. Afterwards the Stage has the lease
// only if an import would bring it.
func (m *Move) playGrant(c *client, p *played) {
	m.follow(p, c.boots)
	var unwritten []rehearsal.Lease
	for _, l := range p.before.Leases {
		if m.granted[l.Addr] = true; !m.writes(p, l.Addr) && !m.stage.Runs(l.Addr) {
			unwritten = append(unwritten, l)
		}
	}
	p.after = m.stage.Play(&p.Message)
	for _, l := range unwritten {
		if slices.Contains(p.after.Leases, l) {
			m.stage.Apply(storage.DeleteLease{Addr: l.Addr, Bits: l.Bits, Force: true})
		}
	}
	a := p.before.Leases[0].Addr
	if p.after.Kind == rehearsal.Grant && slices.Equal(p.before.Leases, p.after.Leases) {
		m.rewrite(p, a)
	}
	i := slices.IndexFunc(c.tenures, func(t *tenure) bool {
		return t.sender.Key == p.sender.Key && t.firmware == p.firmware && m.sameLink(t.before.Leases[0].Addr, a)
	})
	if i < 0 {
		c.tenures = append(c.tenures[max(0, len(c.tenures)+1-tenuresMax):], new(tenure))
		i = len(c.tenures) - 1
	}
	t := c.tenures[i]
	t.played, t.unwritten = played{exchange: p.exchange, before: p.before}, len(unwritten) > 0
	if p.starts() {
		t.start = p.exchange
		m.entrances.Learn(m.stage, &p.Message, a)
	}
	if own, ok := m.interfaceOf(p); ok {
		m.entrances.Add(netip.Addr{}, &own.Ingress, a)
	}
}

// sameLink reports whether two addresses are on one link of the old server.
func (m *Move) sameLink(a, b netip.Addr) bool {
	x, _ := m.imported.SubnetOf(a)
	y, _ := m.imported.SubnetOf(b)
	return a == b || x != nil && y != nil && x.Link == y.Link
}

// interfaceOf returns an empty message on the old server's interface, if that is on the client's link.
func (m *Move) interfaceOf(p *played) (own rehearsal.Message, ok bool) {
	server, _ := netip.AddrFromSlice([]byte(p.before.Server))
	if ok = !p.key.ipv6 && m.sameLink(server, p.before.Leases[0].Addr); ok {
		m.stage.Attach(&own, server)
	}
	return own, ok
}

// startsOf returns the messages with which the client of t may start the next time.
func (m *Move) startsOf(t *tenure) (starts []rehearsal.Message) {
	defer func() {
		for i := 0; i < len(starts) && len(m.Interfaces) > 0; i++ {
			starts[i].Ingress.Interface = t.Ingress.Interface
		}
	}()
	a := t.before.Leases[0].Addr
	if t.start == nil {
		return m.entrances.Starts(m.stage, &t.Message, a, a)
	}
	start := m.stage.StartOver(&t.start.Message, a)
	if t.start.relayed || t.key.ipv6 {
		return []rehearsal.Message{start}
	}
	own, ok := m.interfaceOf(&t.played)
	if !ok {
		return m.entrances.Starts(m.stage, &start, a, a)
	}
	own.Ingress.Src, own.Ingress.Dst = start.Ingress.Src, start.Ingress.Dst
	start.Ingress = own.Ingress
	return []rehearsal.Message{start}
}

// playFutures plays the next renewal and the next start of all clients of the capture.
func (m *Move) playFutures() (err error) {
	if m.reference, err = rehearsal.NewStage(rehearsal.Committing(m.Imported), m.stage.Now()); err != nil {
		return err
	}
	for _, c := range m.order {
		for _, t := range c.tenures {
			m.playFuture(c, t)
		}
	}
	return nil
}

// holds reports whether the client of t still uses its address. Firmware gives way to its system.
func (m *Move) holds(c *client, t *tenure) bool {
	if t.firmware && slices.ContainsFunc(c.tenures, func(o *tenure) bool { return o.Time.After(t.Time) }) {
		return false
	}
	l, _ := m.stage.View().Lease(t.before.Leases[0].Addr)
	return t.unwritten || m.stage.Runs(l.Addr) && (t.key.ipv6 && l.Client.DUID() == t.key.id ||
		l.Client == t.sender.Key || l.Has(t.sender.HType, t.sender.CHAddr))
}

// loss returns the index of the addresses of t in c.lost, or -1.
func (c *client) loss(t *tenure) int {
	held := t.before.Leases
	return slices.IndexFunc(c.lost, func(p *played) bool { return slices.Equal(p.before.Leases, held) })
}

// playFuture plays the next renewal and the next start of one client. If it loses its address, it is given
// the message with which it starts over.
func (m *Move) playFuture(c *client, t *tenure) {
	starts, held := m.startsOf(t), t.before.Leases
	i := c.loss(t)
	lost, start := i >= 0, &starts[0]
	switch {
	case !m.holds(c, t):
		if !lost {
			m.playReturn(c, t, starts)
		}
	case t.key.ipv6:
		m.checkDUID(c, []byte(t.before.Server))
		lost = lost || t.unwritten && !m.stage.Secures(held[0].Addr)
	default:
		m.lend(held[0].Addr)
		last := t.Message
		last.Time = time.Time{}
		recorded := m.reference.Play(&last)
		v := visit{Move: m, c: c, held: held, unknown: rehearsal.Compare(&t.before, &recorded, m.definitions)}
		renewal := m.stage.Renewal(&t.Message, held[0].Addr)
		kept, keeps := v.play(&renewal)
		if !kept && t.start == nil {
			v.recorded, v.unknown = &t.before, []rehearsal.Difference{{What: rehearsal.WhatLeaseTime}}
		}
		if failed := v.failing(starts); failed != nil {
			if start = failed; !lost && keeps {
				m.lose(c, t, -1, start)
				return
			}
		}
		if lost = lost || !keeps; !lost {
			m.checkRelayInfo(c, t)
		}
	}
	if lost {
		start.Assumed = netip.Prefix{} // The loss does not depend on where the client starts.
		m.lose(c, t, i, start)
	}
}

// checkRelayInfo reports a client whose option 82 is unknown, if an edit concerns a class that tests the
// option. The option is known from a start, or from a lease that ISC dhcpd has written.
func (m *Move) checkRelayInfo(c *client, t *tenure) {
	a := t.before.Leases[0].Addr
	l, _ := m.stage.View().Lease(a)
	if t.start != nil || l.RelayInfo != "" || m.SkipsReserved && m.leased[a] && !t.unwritten ||
		slices.Equal(m.relayRules(m.imported, a), m.relayRules(m.stage.View().Config(), a)) {
		return
	}
	m.result.AddKnown(m.stage, c.name, rehearsal.Difference{What: rehearsal.WhatStart, Before: "an answer"},
		rehearsal.Cause{
			Keyword: rehearsal.CauseUnknownStart,
			Why: "The edit concerns a class that tests option 82. The client was seen only while it renewed, so " +
				"its option 82 is unknown.",
			Remedy: "Check the class, or add a capture in which the client starts.",
		})
}

// relayRules returns the classes of c that test option 82, and how each restricts address a, as sorted text.
func (m *Move) relayRules(c *config.Compiled, a netip.Addr) (rules []string) {
	texts, known := m.relayClasses[c.Config]
	if !known {
		texts = relayClassesOf(c.Config)
		m.relayClasses[c.Config] = texts
	}
	for _, name := range guardsOf(c, a) {
		if _, ok := texts[strings.TrimPrefix(name, "not-")]; ok {
			rules = append(rules, name)
		}
	}
	slices.Sort(rules)
	return append(rules, texts[""])
}

// relayClassesOf returns the names of the classes that test option 82, directly or through another class. The
// entry "" has their definitions.
func relayClassesOf(c *config.Config) map[string]string {
	found, all := make(map[string]string), new(strings.Builder)
	for _, k := range c.Classes {
		test := k.Test + k.Template
		if strings.Contains(test, "relay") || strings.Contains(test, "(82") ||
			slices.ContainsFunc(wordsOf(test), func(w string) bool { _, ok := found[w]; return ok }) {
			found[k.Name] = ""
			text, _ := json.Marshal(k) // A configuration is stored as JSON.
			fmt.Fprintln(all, string(text), slices.Contains(c.Deny, k.Name))
		}
	}
	found[""] = all.String()
	return found
}

// guardsOf returns the classes to which the subnet and the pool of address a are restricted.
func guardsOf(c *config.Compiled, a netip.Addr) (names []string) {
	if sub, ok := c.SubnetOf(a); ok {
		names = sub.Classes
		if pool, ok := sub.PoolOf(a); ok {
			names = slices.Concat(names, pool.Classes)
		}
	}
	return names
}

// lose makes the client of t start over with a message. i is the index of that loss in c.lost, or -1.
func (m *Move) lose(c *client, t *tenure, i int, start *rehearsal.Message) {
	e := *t.exchange
	e.Message = *start
	if p := (&played{exchange: &e, before: t.before}); i < 0 {
		c.lost = append(c.lost, p)
	} else if !c.lost[i].starts() {
		c.lost[i] = p
	}
}

// playReturn reports a client that is away, if only the rehearsed configuration has no pool for it.
func (m *Move) playReturn(c *client, t *tenure, starts []rehearsal.Message) {
	for i := range starts {
		before, after := m.reference.Play(&starts[i]), m.stage.Play(&starts[i])
		m.reference.Withdraw(before.Leases)
		if m.stage.Withdraw(after.Leases); before.HasAddress() && !after.HasAddress() &&
			after.Outcome != outcome.Exhausted && after.Outcome != outcome.ExhaustedTold {
			m.result.Add(m.stage, &rehearsal.Observation{
				Client: c.name, Message: &starts[i], Before: &t.before, After: &after,
			}, rehearsal.Compare(&t.before, &after, m.definitions))
		}
	}
}

// lend copies the Stage's running lease of address a, if there is one, to the reference.
func (m *Move) lend(a netip.Addr) {
	if l, _ := m.stage.View().Lease(a); m.stage.Runs(a) {
		m.reference.Apply(storage.TakeLease{
			Client: storage.Client{Key: l.Client, HType: l.HType, CHAddr: l.CHAddr, RelayInfo: l.RelayInfo},
			Addr:   a, Left: l.Remaining(m.stage.View().Clock()), AckedTime: l.AckedTime,
		})
	}
}

// visit plays messages that are not in the capture, for a DHCPv4 client that holds an address.
type visit struct {
	*Move
	c    *client // nil if the settings are not compared
	held []rehearsal.Lease
	// unknown holds the settings in which the reference differs from the old server. Only the capture can
	// judge those.
	unknown []rehearsal.Difference
	// recorded replaces the answers of the reference, if the import has lost the client. It may be nil.
	recorded *rehearsal.Answer
}

// play reports whether the client keeps its address under the imported and under the rehearsed
// configuration. If it does under both, the settings are compared.
func (v *visit) play(message *rehearsal.Message) (kept, keeps bool) {
	a := v.held[0].Addr
	leased, secure := v.stage.Runs(a), v.stage.Secures(a)
	before, after := v.reference.Play(message), v.stage.Play(message)
	v.reference.Withdraw(before.Leases)
	v.stage.Withdraw(after.Leases)
	if !leased && after.Kind == rehearsal.Grant && slices.Equal(after.Leases, v.held) {
		v.stage.Apply(storage.DeleteLease{Addr: a, Force: true}) // Each message may be the first after the move.
	}
	kept = slices.Equal(before.Leases, v.held) && !before.RunsOut.IsValid()
	keeps = slices.Equal(after.Leases, v.held) && !after.RunsOut.IsValid() && secure
	if v.recorded != nil {
		before = *v.recorded
	}
	if (kept || v.recorded != nil) && keeps && v.c != nil && v.edited {
		found := rehearsal.Compare(&before, &after, v.definitions)
		found = slices.DeleteFunc(found, func(d rehearsal.Difference) bool {
			return slices.ContainsFunc(v.unknown, func(u rehearsal.Difference) bool { return u.What == d.What })
		})
		v.result.Add(v.stage, &rehearsal.Observation{
			Client: v.c.name, Message: message, Before: &before, After: &after,
		}, found)
	}
	return kept, keeps
}

// failing returns the start with which the client loses its address, or nil.
func (v *visit) failing(starts []rehearsal.Message) *rehearsal.Message {
	fate := v.stage.PlayStarts(starts, v.held[0].Addr, func(m *rehearsal.Message, isStart bool) (bool, bool) {
		if !isStart && (v.c == nil || !v.edited) { // The capture shows the lease time.
			return true, true
		}
		return v.play(m)
	})
	return cmp.Or(fate.Start, fate.Unexplained)
}

// playFiled returns the answer to a client that is known only from the files, and the message for it.
func (m *Move) playFiled(who rehearsal.Client, l rehearsal.Lease) (rehearsal.Message, rehearsal.Answer) {
	first := m.stage.FirstMessage(who, l.Addr)
	got := m.stage.Play(&first)
	if got.HasAddress() && got.Leases[0].Addr == l.Addr {
		if !m.stage.Secures(l.Addr) {
			got.RunsOut = l.Addr
		} else if l.Addr.Is4() {
			m.lend(l.Addr)
			v := visit{Move: m, held: got.Leases}
			if failed := v.failing(m.entrances.Starts(m.stage, &first, l.Addr, l.Addr)); failed != nil {
				return *failed, m.stage.Play(failed)
			}
		}
	}
	return first, got
}

// covers reports whether the capture shows the future of a lease or reservation of the files. Firmware and
// other links of the device do not.
func (m *Move) covers(c *client, a netip.Addr) bool {
	return slices.ContainsFunc(c.tenures, func(t *tenure) bool {
		b := t.before.Leases[0].Addr
		return b == a || !t.firmware && (a.Is6() || m.sameLink(a, b))
	})
}

// guardsChange reports whether an edit may take address a from a client through a class. A client that is
// known only from the files does not show its classes.
func (m *Move) guardsChange(a netip.Addr) bool {
	c := m.stage.View().Config()
	denies := len(c.Config.Deny) > 0 || slices.ContainsFunc(c.Config.Classes, func(k config.Class) bool {
		return k.Ignore
	})
	return !m.sameClasses && denies ||
		m.dependsOnMessage(a) && (!m.sameClasses || !slices.Equal(guardsOf(m.imported, a), guardsOf(c, a)))
}

// checkDUID reports a DHCPv6 client whose renewals name a server that the rehearsed configuration does not
// list. duid is nil if only the files are known.
func (m *Move) checkDUID(c *client, duid []byte) {
	listed := m.Config.ServerDUIDs
	wanted := m.Imported.ServerDUIDs
	if duid != nil || len(wanted)+len(listed) == 0 {
		wanted = [][]byte{duid}
	}
	for _, d := range wanted {
		if !slices.ContainsFunc(listed, func(l []byte) bool { return bytes.Equal(l, d) }) {
			m.result.AddKnown(m.stage, c.name, rehearsal.Difference{
				What: rehearsal.WhatRenewal, Before: "an answer",
			}, rehearsal.DUIDCause(d))
		}
	}
}
