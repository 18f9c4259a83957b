package isc

import (
	"slices"
	"strings"

	"port67/ops/importer"
)

// scope is a part of the configuration with its statements: the file, a network, a subnet, a pool, a group, a
// host or a class. It inherits the settings that it does not set from the enclosing scopes.
type scope struct {
	at     *statement // nil for the file
	parent *scope
	own    []*statement          // parameters and conditionals, in file order
	value  *importer.Value       // the converted scope; nil if it has no object of its own
	subnet *subnet               // nil if the scope is not a subnet
	byName map[string]*statement // the last statement of each name; nil after a change of own
}

// is reports whether s begins with the keyword or its DHCPv6 variant.
func (s *scope) is(key string) bool { return s.at != nil && strings.TrimSuffix(s.at.key(), "6") == key }

// within reports whether s is outer or is nested in outer.
func (s *scope) within(outer *scope) bool {
	for ; s != nil; s = s.parent {
		if s == outer {
			return true
		}
	}
	return false
}

// said returns the statements that apply in s, outermost first, except those of outer and its enclosing
// scopes.
func (s *scope) said(outer *scope) []*statement {
	if s == nil || outer.within(s) {
		return nil
	}
	return slices.Concat(s.parent.said(outer), s.parameters())
}

// parameters returns the statements of s itself, without the permits of a pool.
func (s *scope) parameters() []*statement {
	if !s.is("pool") {
		return s.own
	}
	return slices.DeleteFunc(slices.Clone(s.own), permits)
}

// around returns the nearest enclosing scope that is not a group.
func (s *scope) around() *scope {
	for s = s.parent; s.is("group"); s = s.parent {
	}
	return s
}

// last returns the last unconditional statement with the given name in s, or else in the enclosing scopes.
func (s *scope) last(name string) *statement {
	for ; s != nil; s = s.parent {
		if s.byName == nil {
			s.byName = make(map[string]*statement)
			for _, k := range s.parameters() {
				s.byName[nameOf(k)] = k
			}
		}
		if k := s.byName[name]; k != nil {
			return k
		}
	}
	return nil
}

// span is a range of addresses with the scope in which it is declared.
type span struct {
	*statement
	in *scope
}

// collect reads a block: it adds the parameters to s and records the nested declarations. Their order in the
// block does not matter.
func (t *translator) collect(block []*statement, s *scope) {
	for _, k := range block {
		inner := &scope{at: k, parent: s}
		switch k.key() {
		case "subnet", "subnet6":
			t.subnet(k, inner)
		case "shared-network":
			t.networks = append(t.networks, inner)
		case "host":
			t.hosts = append(t.hosts, inner)
		case "class", "subclass":
			inner = t.declare(inner)
		case "pool", "pool6", "group":
		case "range", "range6", "prefix6":
			t.spans = append(t.spans, span{k, s})
			continue
		default:
			s.own = append(s.own, k)
			continue
		}
		t.collect(k.block, inner)
	}
}

// declare records a class or subclass, and returns the scope for its statements. dhcpd adds the statements of
// a repeated declaration to the first declaration, wherever they are in the file.
func (t *translator) declare(s *scope) *scope {
	name, value := s.at.word(1).text, ""
	if s.is("subclass") {
		value = octetsOf(s.at.word(2))
	}
	if first := t.declared[classKey(name, value)]; first != nil {
		t.Say(s.at.Place, importer.Changed, "merged with the declaration in line "+line(first.at)+
			", as in dhcpd: a class applies on every network, and its last value of each setting is used",
			"if the settings should differ by subnet, use by-class in the subnets")
		return first
	}
	t.declared[classKey(name, value)] = s
	if s.is("subclass") {
		t.members[name] = append(t.members[name], s)
	} else {
		t.classes = append(t.classes, s)
	}
	return s
}

// classKey identifies a class, or its subclass for a value.
func classKey(name, value string) string { return value + " " + name }

// declares reports whether a keyword begins a declaration, which is not allowed inside a conditional.
func declares(key string) bool {
	return slices.Contains([]string{
		"subnet", "shared-network", "group", "pool", "host", "range", "class", "subclass", "prefix",
	}, strings.TrimSuffix(key, "6"))
}

// everywhere reports whether s contains all subnets, so that its settings need not be repeated anywhere.
func (t *translator) everywhere(s *scope) bool {
	all, known := t.enclosesAll[s]
	if !known {
		all = !slices.ContainsFunc(t.subnets, func(n *subnet) bool { return !n.scope.within(s) })
		t.enclosesAll[s] = all
	}
	return all
}

// elsewhere returns the statements of a host or a class, including those inherited from enclosing scopes.
// dhcpd applies them to its clients on every network. Statements that apply to all networks anyway are
// omitted.
func (t *translator) elsewhere(s *scope) []*statement {
	outer := s.parent
	for !t.everywhere(outer) {
		outer = outer.parent
	}
	out := s.said(outer)
	if len(out) > len(s.parameters()) {
		t.Say(s.at.Place, importer.Changed,
			"the settings of the enclosing scopes apply to these clients on every network, as in dhcpd",
			"if that is not intended, move the declaration out of these scopes")
	}
	return out
}
