package kea

import (
	"cmp"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/ops/importer/kea/expression"
	"port67/storage/config"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// guardOf returns the class restriction of n: client-classes or the older client-class. It returns nil if
// there is none.
func guardOf(n *node) *node {
	for _, key := range []string{"client-class", "client-classes"} {
		if g := n.get(key); g != nil && (g.text != "" || len(g.items) > 0) {
			return g
		}
	}
	return nil
}

// isScope reports whether a class is an HA scope, which holds the clients that one server of a pair serves.
func (t *translator) isScope(name string) bool {
	return t.pair && strings.HasPrefix(name, "HA_") && (len(t.scopes) == 0 || slices.Contains(t.scopes, name))
}

// guard returns our names of the classes that n is restricted to, or nil if n is for all clients. kept is
// false if none of these classes was imported, or if an excluded class was not imported. The caller must then
// omit n, because n would otherwise be open to other clients. If l is not nil, guard records HA scopes in it.
func (t *translator) guard(n *node, l *level) (classes []string, kept bool) {
	g := guardOf(n)
	if g == nil {
		t.taken(firstOf(n, "client-class", "client-classes"))
		return nil, true
	}
	names := []string{g.text}
	if g.form == isList {
		names = t.words(g)
	}
	var only, without, lost []string
	everybody := false
	for _, name := range names {
		if t.isScope(name) && t.classes.ours[name] == "" && t.classes.lost[name] == "" {
			t.changed(g, "the high-availability scope was dropped: every node serves all clients", "")
			if l != nil {
				l.ha = true
			}
			return nil, true
		}
		if name == "ALL" && t.classes.ours[name] == "" {
			everybody = true
			continue
		}
		if l != nil {
			l.ha = l.ha || t.classes.scoped[name]
		}
		excluded, isExcluded := t.excluded(name)
		switch {
		case isExcluded:
			ours := t.guardName(excluded, g)
			if ours == "" {
				return nil, false
			}
			without = appendOnce(without, notPrefix+ours)
		default:
			if ours := t.guardName(name, g); ours == "" {
				lost = append(lost, name)
			} else {
				only = appendOnce(only, ours)
			}
		}
	}
	if everybody {
		only, lost = nil, nil
	}
	if len(lost) > 0 && len(only) > 0 {
		t.leftIn(g, g.element, noClass+strings.Join(lost, ", ")+"; its clients are excluded")
	}
	if !g.told {
		t.taken(g)
	}
	return slices.Concat(only, without), len(only) > 0 || len(lost) == 0
}

// notPrefix before a class name excludes the clients of the class. Only Translate accepts it; Kea does not.
const notPrefix = "not-"

// excluded returns the class that a name in a guard excludes. If classes exist both with and without the
// prefix, the name is ambiguous and the guard is not kept.
func (t *translator) excluded(name string) (string, bool) {
	class, ok := strings.CutPrefix(name, notPrefix)
	if !ok || !t.classesFirst {
		return "", false
	}
	if t.classes.ours[name] == "" && t.classes.lost[name] == "" {
		return class, true
	}
	_, both := t.classes.ours[class]
	return "", both
}

func appendOnce[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// Report texts for guards that cannot be kept.
const (
	noClass = "missing or not imported: class "
	noGuard = "it would be open to all clients without its class restriction: "
	doGuard = "define the class by hand, then add this element again"
)

// omitGuarded omits an element because none of the classes that it is restricted to was imported.
func (t *translator) omitGuarded(n *node) {
	g := guardOf(n)
	names := g.text
	if g.form == isList {
		names = strings.Join(t.words(g), ", ")
	}
	t.omit(n, noGuard+noClass+names, doGuard)
}

// beforeHosts returns the guard for a standalone subnet or a shared network. Kea selects these before it
// looks up reservations, so clients that a reservation assigns to a class are not yet members.
func (t *translator) beforeHosts(classes []string) []string {
	out := slices.Clone(classes)
	for i, name := range out {
		at := slices.IndexFunc(t.draft.classes, func(k *class) bool { return k.name == name && k.own != "" })
		if at < 0 || t.classesFirst {
			continue
		}
		k := t.draft.classes[at]
		if k.byTest == "" {
			k.byTest = t.nameClass(k.name + "-by-test")
			t.draft.classes = append(t.draft.classes, &class{at: k.at, name: k.byTest, test: k.own})
		}
		out[i] = k.byTest
	}
	return out
}

// guardName returns our name for a class used in a guard, or "" if the class does not exist here. A class
// that Kea creates automatically gets a definition.
func (t *translator) guardName(name string, g *node) string {
	switch {
	case t.classes.ours[name] != "" && !t.classes.demanded[name]:
		return t.classes.ours[name]
	case name == "KNOWN":
		return config.Known
	case name == "UNKNOWN":
		return config.Unknown
	case name == "BOOTP":
		return config.BOOTP
	}
	if value, ok := t.valueOf(name); ok {
		return value
	}
	test, err := t.memberTest(name)
	if err != nil {
		return ""
	}
	k := &class{at: g, kea: name, name: t.nameClass(name), test: test}
	t.draft.classes = append(t.draft.classes, k)
	t.changed(g, "Kea's built-in class was converted to "+k.name+": "+k.test, "")
	return k.name
}

// onDemandKeys mark a class that applies only where it is required, and demandKeys require such classes. The
// older keyword comes first.
var (
	onDemandKeys = []string{"only-if-required", "only-in-additional-list"}
	demandKeys   = []string{"require-client-classes", "evaluate-additional-classes"}
)

func onDemand(n *node) bool {
	for _, key := range onDemandKeys {
		if only := n.get(key); only != nil && only.yes {
			return true
		}
	}
	return false
}

// demanded saves the options of a class that applies only where it is required, for the levels that require
// it. Settings that cannot be used there are omitted.
func (t *translator) demanded(n *node, k *class) {
	t.classes.demanded[k.kea] = true
	for _, key := range []string{"valid-lifetime", "min-valid-lifetime", "max-valid-lifetime"} {
		if m := n.get(key); m != nil {
			t.omit(m, "has no effect: Kea assigns the lease before it evaluates additional classes", "")
		}
	}
	s := k.settings
	k.boot = bootOf(s.Settings)
	k.settings = settings{}
	k.options = s.plain()
	for _, code := range s.AlwaysSend {
		k.always = append(k.always, id4(code))
	}
	for _, code := range s.AlwaysSend6 {
		k.always = append(k.always, id6(code))
	}
	for _, g := range s.guarded {
		t.omit(g.at, "the option is restricted to classes, inside a class that applies only in some subnets",
			"set the option in these subnets")
	}
	if only := firstOf(n, onDemandKeys...); only != nil {
		t.changed(only, "the settings of the class were copied to the subnets and pools that require it, "+
			"restricted to the class", "")
	}
}

// demand adds the options of the classes that n requires to its settings. As in Kea, options set by n or by
// an enclosing level take precedence.
func (t *translator) demand(n *node, s *settings, around ...*settings) {
	for _, name := range slices.Concat(itemsOf(n, demandKeys[0]), itemsOf(n, demandKeys[1])) {
		k := t.classes.defined[name.text]
		switch {
		case k == nil:
			t.omit(name, "class "+name.text+" is missing or was not imported", "")
			continue
		case !k.onDemand:
			t.taken(name) // The class is evaluated for every client anyway.
			continue
		}
		for _, o := range k.options {
			if slices.ContainsFunc(append(around, s), o.yieldsTo) {
				t.remarkOn(name, name.element+", "+o.id().key(),
					"the option is already set there, and that value takes precedence over the value of the class")
				continue
			}
			o.demand, o.Classes = true, []string{k.name}
			s.guarded = append(s.guarded, t.afterClasses(o)...)
			if slices.Contains(k.always, o.id()) {
				s.always(o.id())
			}
		}
		t.changed(name, "the settings of the class were copied to this level, restricted to the class "+k.name, "")
	}
	t.demandBoot(n, s)
}

// demandBoot adds the boot settings of the classes that n requires to s.
func (t *translator) demandBoot(n *node, s *settings) {
	for _, name := range slices.Concat(itemsOf(n, demandKeys[0]), itemsOf(n, demandKeys[1])) {
		if k := t.classes.defined[name.text]; k != nil && k.onDemand && setsBoot(k.boot) {
			c := &classSettings{at: name, classes: []string{k.name}}
			c.Settings = k.boot
			s.byClass = append(s.byClass, c)
		}
	}
}

// bootOf returns the settings of s that Kea sends in the header of a reply.
func bootOf(s config.Settings) config.Settings {
	return config.Settings{NextServer: s.NextServer, ServerName: s.ServerName, BootFile: s.BootFile}
}

func setsBoot(s config.Settings) bool { return !reflect.DeepEqual(bootOf(s), config.Settings{}) }

// afterClasses restricts an option of a required class to the clients whose other classes do not set it,
// because Kea evaluates required classes last. Option 17 is split where such a class sets only a part of it.
func (t *translator) afterClasses(o guardedOption) []guardedOption {
	parts := []guardedOption{o}
	for _, other := range t.draft.classes {
		var next []guardedOption
		for _, part := range parts {
			rest := part
			part.Classes = append(slices.Clip(part.Classes), notPrefix+other.name)
			if rest.yieldsTo(&other.settings) {
				next = append(next, part)
				continue
			}
			next = append(next, rest)
			if part.id() == id6(opt6.VendorOptions) && !reflect.DeepEqual(part.six, rest.six) {
				shared := option6.OtherSubOptions(part.six.Data, rest.six.Data)
				part.six = &config.Option6{Code: opt6.VendorOptions, Data: shared}
				next = append(next, part)
			}
		}
		parts = slices.DeleteFunc(next, func(g guardedOption) bool { return g.six != nil && len(g.six.Data) == 0 })
	}
	return parts
}

// yieldsTo reports whether s replaces the whole value of g. It removes the sub-options of option 17 that
// s sets from g, because Kea looks up each of them separately.
func (g *guardedOption) yieldsTo(s *settings) bool {
	if g.id() != id6(opt6.VendorOptions) {
		return s.has(g.id())
	}
	for _, o := range s.Options6 {
		if o.Code == opt6.VendorOptions {
			g.six = &config.Option6{Code: o.Code, Data: option6.OtherSubOptions(g.six.Data, o.Data)}
		}
	}
	return len(g.six.Data) == 0
}

// demoteClassOptions moves an option of a class to the global level if a network, subnet or pool also sets
// it. In Kea these levels take precedence over classes, whereas here classes take precedence.
func (t *translator) demoteClassOptions() {
	d := t.draft
	var inner []*settings
	for _, n := range d.networks {
		inner = append(inner, &n.settings)
	}
	for _, s := range d.subnets {
		inner = append(inner, &s.settings)
		for _, p := range s.pools {
			inner = append(inner, &p.settings)
		}
	}
	var moved []guardedOption
	for _, k := range d.classes {
		moves := func(id optionID) bool {
			return slices.ContainsFunc(inner, func(s *settings) bool { return s.has(id) })
		}
		for _, g := range k.plain() {
			if !moves(g.id()) {
				continue
			}
			g.Classes = []string{k.name}
			moved = append(moved, g)
			t.instead(g.at, "moved to the global options, restricted to the class "+k.name+
				", because in Kea the options of a subnet or pool take precedence over those of a class")
		}
		k.settings.drop(moves)
	}
	d.guarded = append(moved, d.guarded...)
}

// interfaceIDMax is the maximum length of an interface ID.
const interfaceIDMax = 255

// ports converts the selection of DHCPv6 links by interface-id. Links that share a relay agent get classes,
// because the first of them also serves all other IDs.
func (t *translator) ports(list []*link) {
	byAgent := make(map[netip.Addr][]*link)
	for _, l := range list {
		for _, a := range l.agents {
			byAgent[a.addr] = appendOnce(byAgent[a.addr], l)
		}
	}
	for _, l := range list {
		if l.byPort || len(l.ports()) == 0 {
			continue
		}
		group := sharing(l, list, byAgent)
		if len(group) > 1 {
			t.guardPorts(group)
			t.joinPorts(group)
			continue
		}
		for _, at := range l.ports() {
			if len(at.text) > interfaceIDMax {
				t.omit(at, "an interface ID has at most 255 octets here", "configure a shorter ID in the relay agent")
				continue
			}
			for _, s := range l.subnets {
				if s.port == at || s.port == nil && l.network != nil && l.network.port == at {
					s.interfaceID = at.text
				}
			}
			t.taken(at)
		}
	}
}

// ports returns the interface-ids that select l.
func (l *link) ports() (out []*node) {
	if l.network != nil && l.network.port != nil {
		out = append(out, l.network.port)
	}
	for _, s := range l.subnets {
		if s.port != nil {
			out = append(out, s.port)
		}
	}
	return out
}

// sharing returns first and the links that share relay agents with it, in the order in which Kea tries them
// for an unknown interface-id: the links that list an agent, then the links that contain its address.
func sharing(first *link, list []*link, byAgent map[netip.Addr][]*link) []*link {
	found, seen := map[*link]bool{first: true}, make(map[netip.Addr]bool)
	var agents []netip.Addr
	for todo := []*link{first}; len(todo) > 0; todo = todo[1:] {
		for _, a := range todo[0].agents {
			if !seen[a.addr] {
				seen[a.addr], agents = true, append(agents, a.addr)
				todo = append(todo, byAgent[a.addr]...)
			}
		}
		found[todo[0]] = true
	}
	var listing, around []*link
	for _, l := range list {
		switch {
		case l.byPort:
		case found[l]:
			listing = append(listing, l)
		case slices.ContainsFunc(l.subnets, func(s *subnet) bool {
			return slices.ContainsFunc(agents, s.prefix.Contains)
		}):
			around = append(around, l)
		}
	}
	return append(listing, around...)
}

// portsPerClass is the number of interface-ids in one test, so that the test stays within testMax.
const portsPerClass = 24

// guardPorts restricts each link to the clients of its interface-ids. As in Kea, the first link that admits
// the classes of a client also serves it if no link has its interface-id.
func (t *translator) guardPorts(group []*link) {
	var all []*node
	for _, l := range group {
		all = append(all, l.ports()...)
	}
	var rest []string // the conditions for the clients that no link has taken so far
	for part := range slices.Chunk(all, portsPerClass) {
		rest = append(rest, "!"+memberOf(t.addClass(part[0], "listed-interface-ids", portTest(part))))
	}
	unlisted := strings.Join(rest, " && ")
	for _, l := range group {
		l.byPort = true
		var tests []string
		at, name := l.subnets[0].at, "other-interface-ids"
		if own := l.ports(); len(own) > 0 {
			at, name, tests = own[0], "interface-id-"+own[0].text, []string{portTest(own)}
		}
		if rest != nil {
			tests = append(tests, strings.Join(rest, " && "))
		}
		test := cmp.Or(strings.Join(tests, " || "), unlisted) // Such a link may have agents of its own.
		if l.network != nil {
			rest = t.restrict(&l.network.classes, at, name, test, rest)
		} else {
			rest = t.restrict(&l.subnets[0].classes, at, name, test, rest)
		}
	}
}

// restrict narrows a guard to the clients that also match test. It returns rest without the clients that the
// guard admitted before, or nil if the guard admitted all clients.
func (t *translator) restrict(guard *[]string, at *node, name, test string, rest []string) []string {
	own := humanize.Each(*guard, memberOf)
	if len(own) > 0 {
		test = "(" + test + ") && (" + strings.Join(own, " || ") + ")"
	}
	*guard = []string{t.addClass(at, name, test)}
	t.remarkOn(at, at.element, "restricted to the class "+(*guard)[0]+": "+test)
	if len(own) == 0 || rest == nil {
		return nil
	}
	return append(rest, "!("+strings.Join(own, " || ")+")")
}

// addClass adds a class and returns its name.
func (t *translator) addClass(at *node, name, test string) string {
	k := &class{at: at, name: t.nameClass(name), test: test}
	t.draft.classes = append(t.draft.classes, k)
	return k.name
}

func memberOf(class string) string { return "member(" + expression.TextLiteral(class) + ")" }

// portTest returns the test for the clients behind any of the interface-ids.
func portTest(ports []*node) string {
	var tests []string
	for _, p := range ports {
		tests = appendOnce(tests, "relay.circuit_id == "+expression.BytesLiteral(p.text))
	}
	return strings.Join(tests, " || ")
}

// joinPorts lets the relay agents reach all links of a group. Standalone subnets become one shared network.
// Shared networks keep their own settings, so their subnets list the agents in relays instead.
func (t *translator) joinPorts(group []*link) {
	for _, l := range group {
		for _, at := range l.ports() {
			at.told = true // restrict has reported the class.
		}
	}
	if !slices.ContainsFunc(group, func(l *link) bool { return l.network != nil }) {
		k := t.newNetwork(group[0].subnets[0])
		for _, l := range group {
			t.toNetwork(l.subnets[0], k)
			l.network = k
		}
		return
	}
	for _, l := range group {
		for _, a := range l.agents {
			for _, s := range l.subnets {
				s.relays = appendOnce(s.relays, a.addr)
			}
			t.changed(a.at, "converted to relays, which also rejects other relay agents", "")
		}
		l.agents = nil
	}
}
