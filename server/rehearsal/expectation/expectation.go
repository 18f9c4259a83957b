// Package expectation reads, tests and writes files that say what clients must get and must never get. The
// answers come from a rehearsal.Stage without leases.
//
//	expectation.go  the file, and its mistakes
//	client.go       the description of a client
//	value.go        one expected value, and how it is compared
//	check.go        tests the expectations, and prints the differences
//	traffic.go      remembers the clients of a capture
//	write.go        condenses these clients to a file
//	difference.go   adds the expectations that fail because of a reported difference
//
// A described client passes through the steps of dhcpctl explain. Nothing is held or granted, so no
// expectation depends on another one, or on the order of the file. Clients have the words of "explain" and
// values have the words of the configuration, so that operators learn no third language.
//
// A test that passes by accident is worse than no test. An empty server always chooses the same free address,
// so a client without a reserved address also asks for an address of every pool, and for the addresses at the
// edges of each expected range. For the same reason a client requests the options that are tested, and an
// expectation about settings fails if no link answers the client. Differences have their own exit code, so
// that a CI can tell a changed behavior from a broken file.
//
// An expectation applies to IPv4 and IPv6 links, unless it has a key that exists in only one IP version. The
// client's message is relayed if the client has the key relay or a value that a relay agent adds, or if the
// subnet lists relays. Subnets and pools with from or until are tested at the current time.
//
// Expectations that are written from a capture hold the old server's answers, not ours, because a copy of our
// answers would approve every mistake of the import. A file with one expectation per client would not be
// reviewed. So clients are grouped by their classes and their pool, under the imported and the rehearsed
// configuration, and keys are removed from the description of one example as long as its classes and its
// answer stay the same.
//
// A reported difference gets an expectation of its own with the full description, because a shorter
// description may not show the difference, and the correction may test any key.
//
// This package is a spine.
package expectation

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/server/diag/search"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/option"
)

// File is a valid file of expectations.
type File struct {
	name string
	all  []*expectation
}

// Len returns the number of expectations.
func (f *File) Len() int { return len(f.all) }

// expectation says what one client gets on some links.
type expectation struct {
	name   string
	line   int
	client client
	links  []*config.CompiledSubnet // one subnet of each link
	values []*value
}

// everyLink is the value of the key link for all links of the configuration.
const everyLink = "every"

// version is the IP version to which a key restricts an expectation; 0 means both.
type version uint8

func versionOf(a netip.Addr) version {
	if a.Is4() {
		return 4
	}
	return 6
}

// reader reads one file.
type reader struct {
	name        string
	config      *config.Compiled
	definitions *option.Definitions
	problems    []configfile.Problem
	// version is the IP version of the current expectation, and decisive is the key that has determined it.
	version  version
	decisive *configfile.Node
}

// Read reads a file of expectations for the configuration c, which names the links, classes and options. It
// returns either the file or all its problems.
func Read(name string, src []byte, c *config.Compiled) (*File, []configfile.Problem) {
	top, problems := configfile.ReadNodes(name, src)
	if len(problems) > 0 {
		return nil, problems
	}
	r, f := reader{name: name, config: c, definitions: c.Config.Definitions()}, &File{name: name}
	keys := r.keys(top, "expectations")
	if list := keys["expectations"]; list != nil && list.Value != "" {
		if _, ok := list.Value.([]any); !ok {
			r.report(list, "expected a list: begin each expectation with a dash")
			return nil, r.problems
		}
		for _, n := range list.Children {
			f.all = append(f.all, r.expectation(n))
		}
	}
	if len(f.all)+len(r.problems) == 0 {
		r.report(top, "the file tests nothing: list at least one client under the key expectations")
	}
	if len(r.problems) > 0 {
		slices.SortStableFunc(r.problems, func(a, b configfile.Problem) int { return a.Line - b.Line })
		return nil, r.problems
	}
	return f, nil
}

func (r *reader) report(n *configfile.Node, format string, args ...any) {
	r.problems = append(r.problems, configfile.Problem{
		File: r.name, Line: n.Line, Column: n.Column, Path: n.Key, Text: fmt.Sprintf(format, args...),
	})
}

// keys returns the children of a mapping by key, and reports the keys that are not valid.
func (r *reader) keys(n *configfile.Node, valid ...string) map[string]*configfile.Node {
	out := make(map[string]*configfile.Node)
	if _, ok := n.Value.(option.Mapping); !ok && n.Value != "" {
		r.report(n, "expected a mapping: use the keys %s", strings.Join(valid, ", "))
		return out
	}
	for _, c := range n.Children {
		if slices.Contains(valid, c.Key) {
			out[c.Key] = c
			continue
		}
		remedy := cmp.Or(option.Suggest(c.Key, valid), ": use one of "+strings.Join(valid, ", "))
		_, isOption := option.Known(c.Key)
		switch {
		case slices.Contains(valid, "gets") && slices.Contains(clientKeys(), c.Key):
			remedy = ": it belongs under client"
		case slices.Contains(valid, "gets") && slices.Contains(valueKeys(), c.Key):
			remedy = ": it belongs under gets or never"
		case c.Key == "link" && slices.Contains(valid, "hardware"):
			remedy = ": it belongs next to client"
		case isOption && slices.Contains(valid, "options"):
			remedy = ": it is a DHCP option and belongs under options"
		}
		r.report(&configfile.Node{Line: c.Line, Column: c.Column}, "unknown key %q%s", c.Key, remedy)
	}
	return out
}

// restrict notes that the key n applies only to one IP version.
func (r *reader) restrict(n *configfile.Node, v version) {
	switch {
	case v == 0 || v == r.version:
	case r.version == 0:
		r.version, r.decisive = v, n
	default:
		r.report(n, "this is for IPv%d, but %s in line %d is for IPv%d: write one expectation for each version",
			v, r.decisive.Key, r.decisive.Line, r.version)
	}
}

// each calls read for every key of the mapping n. The keys options and options6 are replaced by their
// children, and passed as group.
func (r *reader) each(n *configfile.Node, valid []string, read func(group string, n *configfile.Node)) {
	known := r.keys(n, valid...)
	for _, c := range n.Children {
		_, isMapping := c.Value.(option.Mapping)
		switch {
		case known[c.Key] == nil:
		case c.Key != "options" && c.Key != "options6":
			read("", c)
		case !isMapping || len(c.Children) == 0:
			r.report(c, "expected options with their values, as in the configuration: add them, or remove the key")
		default:
			for _, o := range c.Children {
				read(c.Key, o)
			}
		}
	}
}

// expectation reads one element of the list.
func (r *reader) expectation(n *configfile.Node) *expectation {
	before := len(r.problems)
	r.version = 0
	keys, e := r.keys(n, "name", "client", "link", "gets", "never"), &expectation{line: n.Line}
	if name := keys["name"]; name != nil {
		e.name = strings.Join(strings.Fields(option.Format(name.Value)), " ")
	}
	if c := keys["client"]; c != nil {
		r.each(c, clientKeys(), func(group string, n *configfile.Node) {
			v, err := e.client.set(r.definitions, entry{group, n.Key, n.Value})
			if r.restrict(n, v); err != nil {
				r.report(n, "%v", err)
			}
		})
	}
	for _, key := range []string{"gets", "never"} {
		if keys[key] != nil {
			r.values(e, keys[key])
		}
	}
	switch {
	case len(r.problems) > before:
	case len(e.values) == 0:
		r.report(n, "the expectation tests nothing: add gets or never, as in gets: {address: 10.67.0.7}")
	case e.client.Inform && e.client.Delegation:
		r.report(keys["client"], "a client that informs asks for no prefix: remove message or delegation")
	case keys["link"] == nil:
		r.report(n, "the link is missing: add link with a subnet, a shared network or the word %s", everyLink)
	default:
		r.links(e, keys["link"])
	}
	return e
}

// values reads the key gets or never.
func (r *reader) values(e *expectation, list *configfile.Node) {
	if list.Value == "" || len(list.Children) == 0 && option.Format(list.Value) == "" {
		r.report(list, "the key tests nothing: add a value such as address or options, or remove the key")
	}
	r.each(list, valueKeys(), func(group string, n *configfile.Node) {
		v, err := newValue(r.config, r.definitions, entry{group, n.Key, n.Value})
		if err != nil {
			r.report(n, "%v", err)
			return
		}
		v.line, v.never = n.Line, list.Key == "never"
		if why := v.pointless(&e.client); why != "" {
			r.report(n, "this tests nothing, because %s", why)
		}
		r.restrict(n, v.version)
		e.values = append(e.values, v)
	})
}

// links reads the key link.
func (r *reader) links(e *expectation, n *configfile.Node) {
	names, err := words(n.Value)
	if err != nil {
		r.report(n, "%v", err)
	}
	for _, name := range names {
		all := subnetsNamed(r.config, name)
		found := slices.DeleteFunc(slices.Clone(all), func(s *config.CompiledSubnet) bool {
			return r.version != 0 && versionOf(s.Prefix.Addr()) != r.version
		})
		switch {
		case len(all) == 0:
			r.report(n, "%s is not in the configuration%s: use a subnet, an address in a subnet, a shared network "+
				"or the word %s", name, option.Suggest(name, linkNames(r.config)), everyLink)
		case len(found) == 0:
			r.report(n, "%s has no IPv%d subnet, but %s in line %d is for IPv%[2]d: correct one of them", name,
				r.version, r.decisive.Key, r.decisive.Line)
		}
		for _, s := range found {
			if !slices.ContainsFunc(e.links, func(o *config.CompiledSubnet) bool { return o.Link == s.Link }) {
				e.links = append(e.links, s)
			}
		}
	}
	for _, s := range e.links {
		if relay := e.client.Relay; relay.IsValid() && !relays(r.config, relay, s.Link) {
			r.report(n, "relay agent %v is not on link %v: correct the link, or remove relay", relay, s.Prefix)
			return
		}
	}
}

// relays reports whether the relay agent with address a serves link l.
func relays(c *config.Compiled, a netip.Addr, l *config.Link) bool {
	return l.Contains(a) ||
		slices.ContainsFunc(c.BehindRelay(a), func(s *config.CompiledSubnet) bool { return s.Link == l })
}

// subnetsNamed returns the subnets that a value of the key link selects.
func subnetsNamed(c *config.Compiled, name string) (out []*config.CompiledSubnet) {
	if a, err := netip.ParseAddr(name); err == nil {
		if s, ok := c.SubnetOf(a); ok {
			return append(out, s.Home())
		}
	}
	prefix, _ := netip.ParsePrefix(name)
	for _, s := range c.Subnets() {
		if strings.EqualFold(name, everyLink) || s.Prefix == prefix || s.Link.Name == name ||
			s.Link.Twin != nil && s.Link.Twin.Name == name && !prefix.IsValid() {
			out = append(out, s)
		}
	}
	if len(out) == 0 {
		return search.Subnets(c, name)
	}
	return out
}

func linkNames(c *config.Compiled) []string {
	names := []string{everyLink}
	for _, l := range c.Links {
		names = append(names, l.Name)
	}
	for _, s := range c.Subnets() {
		if s.Name != "" {
			names = append(names, s.Name)
		}
	}
	return names
}
