package kea

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer/kea/expression"
	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option6"
)

// roundsMax is the maximum number of rounds in which single settings are removed. After that, the whole
// element with the problem is removed, so that a large configuration with many errors is done quickly.
const roundsMax = 64

// prune removes the parts of the draft that Validate rejects, until the draft is valid. The importer
// therefore needs no list of supported features, and imports new features as soon as a release has them.
func (t *translator) prune() *config.Config {
	var before []config.Problem
	for round := 0; ; round++ {
		t.excludeRouters()
		c := t.draft.config()
		problems := c.Validate()
		for _, check := range t.checks {
			if len(problems) == 0 {
				problems = check(t.withSiteOptions(c))
			}
		}
		if len(problems) == 0 {
			return c
		}
		if t.out.TooLarge = t.tooLarge(problems); t.out.TooLarge != nil {
			return &config.Config{}
		}
		stuck := slices.Equal(problems, before)
		r := remover{
			t: t, draft: t.draft, definitions: c.Definitions(), drop: make(map[any]bool),
			inside: make(map[*settings]bool), codes: make(map[*[]uint8][]uint8),
			reduced: make(map[*settings]bool), whole: round > roundsMax || stuck,
		}
		for _, p := range problems {
			r.problem(p)
		}
		if t.out.TooLarge != nil {
			return &config.Config{}
		}
		if stuck && len(r.drop) == 0 {
			break // Nothing more can be removed.
		}
		r.sweep()
		before = problems
	}
	t.omit(t.draft.root, "the result is not a valid configuration", "this is a bug: please report it")
	return &config.Config{}
}

// remover removes the invalid parts of a draft. The indexes in the problems stay valid until sweep.
type remover struct {
	t           *translator
	draft       *draft
	definitions *option.Definitions
	drop        map[any]bool
	inside      map[*settings]bool   // levels that lose a class-specific setting
	reduced     map[*settings]bool   // levels with an invalid option
	codes       map[*[]uint8][]uint8 // the code lists that the problems' indexes refer to
	whole       bool                 // remove whole elements instead of single settings
}

// pathStep is one component of a path: a key and its index, or -1 if it has no index.
type pathStep struct {
	key   string
	index int
}

func cutStep(path string) (pathStep, string) {
	head, rest, _ := strings.Cut(path, ".")
	key, tail, found := strings.Cut(head, "[")
	if !found {
		return pathStep{head, -1}, rest
	}
	i, err := strconv.Atoi(strings.TrimSuffix(tail, "]"))
	if err != nil {
		return pathStep{key, -1}, rest
	}
	return pathStep{key, i}, rest
}

// problem removes the innermost part of the draft that p refers to.
func (r *remover) problem(p config.Problem) {
	first, rest := cutStep(p.Path)
	d := r.draft
	switch {
	case first.key == "option-definitions" && within(d.definitions, first.index):
		r.out(d.definitions[first.index], d.definitions[first.index].at, p.Text)
	case first.key == "ddns-zones" && within(d.zones, first.index):
		r.out(d.zones[first.index], d.zones[first.index].at, p.Text)
	case first.key == "option-spaces" && within(d.spaces, first.index):
		r.space(d.spaces[first.index], rest, p)
	case first.key == "classes" && within(d.classes, first.index):
		k := d.classes[first.index]
		if !r.setting(&k.settings, rest, p) {
			r.class(k, p.Text)
		}
	case first.key == "shared-networks" && within(d.networks, first.index):
		r.network(d.networks[first.index], rest, p)
	case first.key == "subnets" && within(d.subnets, first.index):
		r.subnet(d.subnets[first.index], rest, p)
	case first.key == "reservations" && within(d.reservations, first.index):
		r.reservation(d.reservations[first.index], rest, p)
	case !r.setting(&d.settings, p.Path, p):
		r.t.leftIn(d.root, p.Path, p.Text+": this is a bug: please report it")
	}
}

// tooLarge returns an error if one of the problems is a limit of the whole configuration.
func (t *translator) tooLarge(problems []config.Problem) error {
	for _, p := range problems {
		if p.Path != "subnets" && p.Path != "classes" {
			continue
		}
		todo := "divide the subnets among several clusters"
		if p.Path == "classes" {
			todo = "combine classes or subclasses, and use reservations for the settings of single devices"
		} else if strings.Contains(p.Text, "reservations") {
			todo = "remove hosts from the file, and import them from a CSV table"
		}
		return fmt.Errorf("%s: the result is too large for one configuration (%s): %s", t.draft.root.file,
			strings.Replace(p.Text, "entries", p.Path, 1), todo)
	}
	return nil
}

func within[T any](list []T, i int) bool { return i >= 0 && i < len(list) }

// out marks a part of the draft for removal.
func (r *remover) out(part any, at *node, why string) {
	if !r.drop[part] {
		r.drop[part] = true
		r.t.omit(at, "not supported here: "+why, "")
	}
}

// class removes a class, the pools restricted to it, and the classes whose tests refer to it. A missing class
// has no members, so a test that negates it would match every client.
func (r *remover) class(k *class, why string) {
	if r.drop[k] {
		return
	}
	r.out(k, k.at, why)
	for _, other := range r.draft.classes {
		asks := strings.TrimSuffix("member("+expression.TextLiteral(k.name), `"`)
		if strings.Contains(other.test, asks+`")`) || strings.Contains(other.test, asks+":") {
			r.class(other, "its test refers to the class "+k.name+", which was not imported")
		}
	}
	why = noGuard + "class " + k.name + " was not imported"
	for _, n := range r.draft.networks {
		if n.classes = r.unguard(n.classes, k, n, n.at, why); r.drop[n] {
			r.inNetwork(n)
		}
	}
	for _, s := range r.draft.subnets {
		s.classes = r.unguard(s.classes, k, s, s.at, why)
		for _, p := range s.pools {
			p.classes = r.unguard(p.classes, k, p, p.at, why)
		}
	}
	for _, s := range r.draft.subnets {
		r.reservedFor(s.reservations, k)
	}
	r.reservedFor(r.draft.reservations, k)
	for _, s := range r.draft.levels() {
		s.guarded = slices.DeleteFunc(s.guarded, func(g guardedOption) bool {
			_, kept := without(g.Classes, k.name)
			if !kept {
				r.t.omit(g.at, why, "")
			}
			return !kept
		})
		for i := range s.guarded {
			s.guarded[i].Classes, _ = without(s.guarded[i].Classes, k.name)
		}
		for _, c := range s.byClass {
			r.inside[s] = true
			c.classes = r.unguard(c.classes, k, c, c.at, why)
		}
	}
}

// reservedFor removes the reservations for a removed class or for one of its values.
func (r *remover) reservedFor(list []*reservation, k *class) {
	for _, one := range list {
		if slices.ContainsFunc(one.class, func(c string) bool {
			return c == k.name || strings.HasPrefix(c, k.name+":")
		}) {
			r.out(one, one.at, "class "+k.name+" was not imported")
		}
	}
}

// unguard removes a class from a guard. It also removes part if part would then be open to more clients.
func (r *remover) unguard(classes []string, k *class, part any, at *node, why string) []string {
	rest, kept := without(classes, k.name)
	if !kept {
		r.out(part, at, why)
		return classes
	}
	return rest
}

// without returns a guard without the named class. kept is false if the result would admit more clients,
// because the guard admitted only that class or excluded it.
func without(classes []string, name string) (rest []string, kept bool) {
	isIt := func(c string) bool { return c == name || strings.HasPrefix(c, name+":") }
	excludes := func(c string) bool { return !isIt(c) && isIt(strings.TrimPrefix(c, notPrefix)) }
	if slices.ContainsFunc(classes, excludes) {
		return nil, false
	}
	if !slices.ContainsFunc(classes, isIt) {
		return classes, true
	}
	rest = slices.DeleteFunc(slices.Clone(classes), isIt)
	return rest, slices.ContainsFunc(rest, func(c string) bool { return !strings.HasPrefix(c, notPrefix) })
}

// space removes a definition from a space, or the whole space. Options that use it are converted to octets.
func (r *remover) space(s *optionSpace, rest string, p config.Problem) {
	next, _ := cutStep(rest)
	if next.key == "options" && within(s.options, next.index) {
		def := s.options[next.index]
		r.out(def, def.at, p.Text)
		return
	}
	r.out(s, s.at, "space "+s.kea+": "+p.Text)
}

func (r *remover) network(n *network, rest string, p config.Problem) {
	if r.setting(&n.settings, rest, p) {
		return
	}
	r.out(n, n.at, p.Text)
	r.inNetwork(n)
}

// inNetwork marks the subnets of a removed network.
func (r *remover) inNetwork(n *network) {
	for _, s := range r.draft.subnets {
		if s.network == n {
			r.drop[s] = true
		}
	}
}

func (r *remover) subnet(s *subnet, rest string, p config.Problem) {
	next, inner := cutStep(rest)
	switch {
	case next.key == "pools" && within(s.pools, next.index):
		k := s.pools[next.index]
		if r.setting(&k.settings, inner, p) {
			return
		}
		r.out(k, k.at, p.Text)
	case next.key == "reservations" && within(s.reservations, next.index):
		r.reservation(s.reservations[next.index], inner, p)
	case !r.setting(&s.settings, rest, p):
		r.out(s, s.at, p.Text)
	}
}

func (r *remover) reservation(k *reservation, inner string, p config.Problem) {
	if strings.HasPrefix(inner, "hostname") {
		k.hostname = ""
		r.t.omit(k.at.get("hostname"), p.Text, "give the client a valid host name")
		return
	}
	if inner == "prefix" {
		k.prefix = netip.Prefix{}
		r.t.omit(k.at.get("prefixes"), p.Text, "")
		return
	}
	if !r.setting(&k.settings, inner, p) {
		r.out(k, k.at, p.Text)
	}
}

// setting removes a setting from s if path names a single setting.
func (r *remover) setting(s *settings, path string, p config.Problem) bool {
	first, rest := cutStep(path)
	key := first.key
	if r.whole && s != &r.draft.settings {
		return false
	}
	switch key {
	case "lease":
		s.Lease = config.LeaseTimes{}
	case "ddns":
		s.DDNS = config.DDNS{}
	case "t1", "t2":
		s.T1, s.T2, s.T1After, s.T2After = nil, nil, nil, nil
	case "next-server":
		s.NextServer, s.NextNode = netip.Addr{}, false
	case "server-name":
		s.ServerName = ""
	case "boot-file-name":
		s.BootFile = ""
	case "always-send":
		key = r.code(&s.AlwaysSend, first.index)
	case "never-send":
		key = r.code(&s.NeverSend, first.index)
	case "identity":
		s.Identity = config.Identity{}
	case "probe":
		s.Probe = config.Probe{}
	case "bootp":
		s.BOOTP = config.BOOTPSettings{}
	case "ipv6-only":
		s.IPv6Only = nil
	case "min-secs":
		s.MinSecs = nil
	case "options":
		return r.option(s, 0, rest, p)
	case "by-class":
		return r.byClass(s, first.index, rest, p)
	default:
		return r.setting6(s, key, rest, p)
	}
	r.leave(s, key, p)
	return true
}

// byClass removes one setting of a by-class entry, or the whole entry.
func (r *remover) byClass(s *settings, i int, rest string, p config.Problem) bool {
	if !within(s.byClass, i) {
		return false
	}
	if c := s.byClass[i]; !r.setting(&c.settings, rest, p) {
		r.inside[s] = true
		r.out(c, c.at, p.Text)
	}
	return true
}

// leave reports that a setting was not imported.
func (r *remover) leave(s *settings, key string, p config.Problem) {
	switch at := s.at[key]; {
	case at == nil:
		r.t.leftIn(r.draft.root, p.Path, p.Text)
	case at.form == isObject && at.get("subnet") != nil, at == r.draft.root:
		r.t.leftIn(at, at.element+", "+key, p.Text)
	default:
		r.t.omit(at, p.Text, "")
	}
}

// code removes the i-th code from a list, or all codes if i is out of range, and returns its key in at.
func (r *remover) code(list *[]uint8, i int) string {
	if r.codes[list] == nil {
		r.codes[list] = slices.Clone(*list)
	}
	if !within(r.codes[list], i) {
		*list = nil
		return ""
	}
	code := r.codes[list][i]
	*list = slices.DeleteFunc(*list, func(c uint8) bool { return c == code })
	return optionKey(code)
}

func optionKey(code uint8) string { return id4(code).key() }

// option removes the option that path names. protocol is ofDHCPv6 or 0. An option whose sub-options are
// invalid is kept as octets.
func (r *remover) option(s *settings, protocol optionID, path string, p config.Problem) bool {
	if path == "" {
		r.excess(s, protocol, p)
		return true
	}
	r.reduced[s] = true
	about := func(id optionID) bool {
		name := option6.Name(uint16(id))
		if protocol != ofDHCPv6 {
			name = r.definitions.Name(uint8(id))
		}
		rest, ok := strings.CutPrefix(path, name)
		return id&ofDHCPv6 == protocol && ok && (rest == "" || rest[0] == '[' || rest[0] == '.')
	}
	_, index, guarded := strings.Cut(path, "[")
	index, _, _ = strings.Cut(index, "]")
	nth, _ := strconv.Atoi(index)
	for i := range s.Options {
		if o := &s.Options[i]; about(id4(o.Code)) && o.Space != "" && !guarded {
			o.Space = ""
			r.t.remarkOn(s.at[optionKey(o.Code)], p.Path, "converted to octets: "+p.Text)
			return true
		}
	}
	for _, o := range s.plain() {
		if about(o.id()) && !guarded {
			s.drop(func(id optionID) bool { return id == o.id() })
			if !r.toSubnets(s, o) {
				r.leave(s, o.id().key(), p)
			}
		}
	}
	for i := range s.guarded {
		g := &s.guarded[i]
		if !about(g.id()) {
			continue
		}
		if named := guarded && nth == 0; named && g.Space != "" {
			g.Space = ""
			r.t.remarkOn(g.at, p.Path, "converted to octets: "+p.Text)
		} else if named {
			r.t.omit(g.at, p.Text, "")
			g.gone, r.inside[s] = true, true
		}
		nth--
	}
	return true
}

// sweep removes the marked parts. The address of a removed reservation is excluded from the pools of every
// subnet that contains it, because its client may still use it.
func (r *remover) sweep() {
	d := r.draft
	for s := range r.inside { //lint:sorted the iterations are independent
		s.guarded = slices.DeleteFunc(s.guarded, func(g guardedOption) bool { return g.gone })
		s.byClass = remaining(s.byClass, r.drop)
	}
	d.zones = remaining(d.zones, r.drop)
	d.definitions = remaining(d.definitions, r.drop)
	d.spaces = remaining(d.spaces, r.drop)
	for _, s := range d.spaces {
		s.options = remaining(s.options, r.drop)
	}
	d.classes = remaining(d.classes, r.drop)
	var gone []*reservation
	for _, s := range d.subnets {
		for _, k := range s.reservations {
			if r.drop[s] || r.drop[k] {
				gone = append(gone, k)
			}
		}
		s.pools = slices.DeleteFunc(remaining(s.pools, r.drop), func(p *pool) bool {
			return p.host != nil && (r.drop[p.host] || !p.host.prefix.IsValid())
		})
		s.reservations = remaining(s.reservations, r.drop)
	}
	for _, k := range d.reservations {
		if r.drop[k] {
			gone = append(gone, k)
		}
	}
	d.reservations = remaining(d.reservations, r.drop)
	d.subnets = remaining(d.subnets, r.drop)
	around := d.subnetsAround()
	for _, k := range gone {
		for _, n := range k.merged {
			r.t.omit(n, "it was merged with a reservation that was not imported", "")
		}
		for _, s := range around(k.address) {
			r.t.keepPromised(s, k.address)
		}
	}
	prefixes := d.prefixes()
	d.networks = slices.DeleteFunc(remaining(d.networks, r.drop), func(n *network) bool {
		empty := len(prefixes[n]) == 0
		if empty && !r.drop[n] {
			r.t.omit(n.at, "its subnets were not imported", "")
		}
		return empty
	})
}

func remaining[T comparable](parts []T, drop map[any]bool) []T {
	return slices.DeleteFunc(parts, func(p T) bool { return drop[p] })
}

// excess resolves the problem that the options of a level are too large together. Each value for some classes
// becomes a by-class entry, which has the same meaning and a limit of its own. If only values for all clients
// remain, the import fails, because any option that it left out could be the router.
func (r *remover) excess(s *settings, protocol optionID, p config.Problem) {
	if r.reduced[s] {
		return // The next round shows whether the rest is still too large.
	}
	before := len(s.guarded)
	s.guarded = slices.DeleteFunc(s.guarded, func(g guardedOption) bool {
		if g.id()&ofDHCPv6 != protocol {
			return false
		}
		c := &classSettings{at: g.at, classes: g.Classes}
		if g.six != nil {
			c.Options6 = []config.Option6{*g.six}
		} else {
			c.Options = []config.Option{g.Option}
		}
		c.note(g.id().key(), g.at)
		s.byClass = append(s.byClass, c)
		return true
	})
	if len(s.guarded) < before {
		return
	}
	at := r.draft.root
	for _, o := range s.plain() {
		if o.at != nil && o.at.line > 0 {
			at = o.at
		}
	}
	r.t.out.TooLarge = fmt.Errorf("%s:%d: the options of this level are too large (%s): remove options that "+
		"no client needs", at.file, at.line, p.Text)
}

// toSubnets copies a mask, router or broadcast address from an outer level to the subnets that inherit it, so
// that only the subnets that it contradicts lose it. It returns false unless there are several such subnets.
func (r *remover) toSubnets(from *settings, o guardedOption) bool {
	if !slices.Contains([]optionID{1, 3, 28}, o.id()) || len(o.Data)%4 != 0 {
		return false
	}
	sets := func(s *settings) bool {
		return slices.ContainsFunc(s.Options, func(k config.Option) bool { return k.Code == o.Code })
	}
	var heirs []*subnet
	for _, s := range r.draft.subnets {
		above := &r.draft.settings
		if n := s.network; n != nil && (sets(&n.settings) || from == &n.settings) {
			above = &n.settings
		}
		if above == from && s.prefix.Addr().Is4() && !sets(&s.settings) && !r.t.isBorrowed(s.prefix) {
			heirs = append(heirs, s)
		}
	}
	if len(heirs) < 2 {
		return false
	}
	for _, s := range heirs {
		s.Options = append(s.Options, o.Option)
		s.note(o.id().key(), s.at)
		for _, g := range from.guarded {
			if g.id() == o.id() && !g.gone {
				s.guarded = append(s.guarded, g) // The copy would otherwise override the values for classes.
			}
		}
	}
	return true
}

// memberTestOf returns a test of at most room bytes for the clients that reservations assign to k. If the
// list is too long for that, its parts become classes of their own.
func (t *translator) memberTestOf(k *class, roll memberList, room int) string {
	tests := roll.tests()
	if test := strings.Join(tests, " || "); len(test) <= room {
		return test
	}
	for made := 0; ; {
		var members []string
		for _, part := range joined(tests, " || ", testMax) {
			made++
			members = append(members, memberOf(t.addClass(k.at, fmt.Sprintf("%.48s part %d", k.kea, made), part)))
		}
		if test := strings.Join(members, " || "); len(test) <= room || len(members) == 1 {
			return test
		}
		tests = members
	}
}

// joined joins the items to as few strings as possible. Only a single item can exceed most bytes.
func joined(items []string, separator string, most int) (out []string) {
	for len(items) > 0 {
		n, size := 1, len(items[0])
		for ; n < len(items) && size+len(separator)+len(items[n]) <= most; n++ {
			size += len(separator) + len(items[n])
		}
		out, items = append(out, strings.Join(items[:n], separator)), items[n:]
	}
	return out
}
