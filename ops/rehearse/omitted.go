package rehearse

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/lease"
)

// concernsClients reports whether clients can notice an omitted element. boots tells whether the nodes
// deliver boot files.
func concernsClients(e *importer.Entry, boots bool) bool {
	return e.Verdict == importer.Omitted &&
		(e.Concern == importer.ForClients || e.Concern == importer.ForBootFiles && boots)
}

// ReadOmissions is ReadSources for the report of a configuration, and for the hosts in the reports of lease
// files. It returns nil if no omission can change an answer.
func ReadOmissions(open func(string) ([]byte, error), conf *importer.Report, leases ...*importer.Report,
) *Sources {
	all := importer.Report{Entries: slices.Clone(conf.Entries)}
	for _, r := range leases {
		for _, e := range r.Entries {
			if !strings.HasPrefix(e.Element, "lease") { // The caller counts the leases that could not be read.
				all.Entries = append(all.Entries, e)
			}
		}
	}
	if !slices.ContainsFunc(all.Entries, func(e importer.Entry) bool { return concernsClients(&e, true) }) {
		return nil
	}
	return ReadSources(&all, open)
}

// omissions holds what is needed to judge the elements that the import has omitted.
type omissions struct {
	// hosts has the hardware address of each omitted element that belongs to one host.
	hosts    map[*importer.Entry]string
	hardware map[string]bool // the values of hosts
	// unedited rehearses the imported configuration, if Move rehearses another one.
	unedited *Move
}

// findOmissions fills in m.omissions.
func (m *Move) findOmissions() (err error) {
	if m.Sources == nil {
		return nil
	}
	m.hosts, m.hardware = m.Sources.hosts(), make(map[string]bool)
	for _, hardware := range m.hosts { //lint:sorted the result is a set
		m.hardware[hardware] = true
	}
	if m.edited {
		o := m.Options
		o.Config, o.Observe = nil, nil
		m.unedited, err = New(o)
	}
	return err
}

// hosts returns the hardware addresses of the omitted elements: the address in the element's host block of
// ISC dhcpd, or else on its line.
func (s *Sources) hosts() map[*importer.Entry]string {
	found, host := make(map[string]string), ""
	for _, l := range s.lines {
		for i, w := range l.words {
			if i > 0 && l.words[i-1] == "host" {
				host = "host " + w
			}
			if b, err := config.ParseHardware(w); err == nil && len(b) == 6 && strings.ContainsAny(w, ":-") {
				found[fmt.Sprint(l.File, ":", l.Line)] = string(b)
				if i > 0 && l.words[i-1] == "ethernet" {
					found[host] = string(b)
				}
			}
		}
	}
	out := make(map[*importer.Entry]string)
	for i := range s.report.Entries {
		e := &s.report.Entries[i]
		key := fmt.Sprint(e.File, ":", e.Line)
		if name, _, _ := strings.Cut(strings.ToLower(e.Element), ": "); strings.HasPrefix(name, "host ") {
			key = strings.ReplaceAll(name, `"`, "")
		}
		if concernsClients(e, false) && found[key] != "" {
			out[e] = found[key]
		}
	}
	return out
}

// judgeOmissions counts each omitted element of a host as a client that loses something, and each other
// omitted element as a Statement. An element is left out if the capture shows its effect, because the
// comparison of the answers then judges it. A host that the rehearsed configuration has rewritten can be
// judged only by the capture.
func (m *Move) judgeOmissions() {
	if m.Sources == nil {
		return
	}
	imported := m
	if m.unedited != nil {
		m.unedited.Sources = nil
		if _, err := m.unedited.Finish(); err == nil {
			imported = m.unedited
		}
	}
	seen := imported.effects(m.Sources)
	counted := make(map[string]bool) // A statement can have several entries.
	for _, g := range m.Sources.report.Groups(importer.Omitted) {
		var first *importer.Entry
		var statement *Statement
		for _, e := range g.Entries {
			name, hardware := fmt.Sprint(e.File, ":", e.Line), m.hosts[e]
			if hardware != "" {
				name = config.FormatHardware([]byte(hardware))
			}
			if !concernsClients(e, m.stage.View().Config().Boots) || hardware == "" && seen.show(e) ||
				seen.clients[name] || counted[name+" "+e.Place()] {
				continue
			}
			counted[name+" "+e.Place()] = true
			if m.rewritten(hardware) {
				if c := m.clients[clientKey{id: hardware}]; c == nil || !c.compared && !c.filed && !c.open {
					m.result.Unjudged++
				}
				continue
			}
			if hardware != "" {
				first = cmp.Or(first, e)
				g := groupOf(first)
				m.result.AddKnown(m.stage, name, g.Difference, g.Cause)
				continue
			}
			if statement == nil {
				statement = &Statement{Group: groupOf(e)}
				m.result.Statements = append(m.result.Statements, statement)
			}
			statement.Places = append(statement.Places, e.Place())
		}
	}
}

// groupOf returns a group without clients for an omitted element.
func groupOf(e *importer.Entry) rehearsal.Group {
	return rehearsal.Group{
		Difference: rehearsal.Difference{What: rehearsal.WhatOmitted, Before: e.Element}, Example: e.Place(),
		Cause: rehearsal.Cause{
			Keyword: rehearsal.CauseOmitted, Remedy: omittedRemedy,
			Why: "The import omits " + e.Place() + ", and no captured answer shows the effect.",
		},
	}
}

// effects holds the differences of a rehearsal of the imported configuration.
type effects struct {
	places  map[string]bool // of the omitted elements that cause differences
	clients map[string]bool
	// subnets has the addresses of the subnets in which a setting differs, by the name of the setting.
	subnets map[string]map[string]bool
}

func (m *Move) effects(s *Sources) effects {
	x := effects{make(map[string]bool), make(map[string]bool), make(map[string]map[string]bool)}
	byName := make(map[string]*client, len(m.order))
	for _, c := range m.order {
		byName[c.name] = c
	}
	groups, _ := m.result.Groups()
	for _, g := range groups {
		if e := s.Find(g).Omitted; e != nil {
			x.places[e.Place()] = true
		}
		if x.subnets[g.What] == nil {
			x.subnets[g.What] = make(map[string]bool)
		}
		for _, name := range g.Clients {
			x.clients[name] = true
			for _, t := range byName[name].tenures {
				if sub, ok := m.imported.SubnetOf(t.before.Leases[0].Addr); ok {
					x.subnets[g.What][sub.Prefix.Addr().String()] = true
				}
			}
		}
	}
	return x
}

// show reports whether a difference comes from the omitted element e: it has the place of e, or e names its
// setting and its subnet.
func (x *effects) show(e *importer.Entry) bool {
	for what, subnets := range x.subnets { //lint:sorted any match will do
		name := cmp.Or(map[string]string{
			"routers": "router", "domain-name-servers": "DNS server", rehearsal.WhatBootFile: "filename",
		}[what], what)
		if what != rehearsal.WhatAddress && strings.Contains(e.Element+" "+e.Why, name) &&
			slices.ContainsFunc(wordsOf(e.Element), func(w string) bool {
				address, _, _ := strings.Cut(strings.TrimSuffix(w, ":"), "/")
				return subnets[address]
			}) {
			return true
		}
	}
	return x.places[e.Place()]
}

const omittedRemedy = "Write what the clients need into the new configuration. Then delete the statement " +
	"from your copy of the old file."

// rewritten reports whether the rehearsed configuration has another reservation for a hardware address than
// the imported one.
func (m *Move) rewritten(hardware string) bool {
	if hardware == "" || !m.edited {
		return false
	}
	of := func(c *config.Compiled) (all []config.Reservation) {
		key := lease.HardwareKey(1, []byte(hardware))
		shown := c.IdentityOf(key, key, "", nil)
		for _, sub := range c.Subnets() {
			if r, ok := sub.Link.ReservationFor(&shown); ok {
				all = append(all, *r.Reservation)
			}
		}
		return all
	}
	is := of(m.stage.View().Config())
	return len(is) > 0 && !reflect.DeepEqual(of(m.imported), is)
}

// servesOmitted reports whether an answer gives an omitted host an address in a subnet of the old server. The
// old server may serve only such hosts on one of its interfaces.
func (m *Move) servesOmitted(a *rehearsal.Answer, addr netip.Addr) bool {
	_, known := m.imported.SubnetOf(addr)
	return known && m.hardware[a.Client]
}

// omission returns the place of a group of omitted elements.
func (s *Sources) omission(g *rehearsal.Group) Place {
	for i := range s.report.Entries {
		if e := &s.report.Entries[i]; e.Verdict == importer.Omitted && strings.Contains(g.Why, e.Place()+",") {
			p := Place{File: e.File, Line: e.Line, Omitted: e}
			if i := slices.IndexFunc(s.lines, func(l sourceLine) bool {
				return l.File == e.File && l.Line == e.Line
			}); i >= 0 {
				p.Text = s.lines[i].Text
			}
			return p
		}
	}
	return Place{}
}
