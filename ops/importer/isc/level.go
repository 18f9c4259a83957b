package isc

import (
	"slices"
	"strings"

	"port67/ops/importer"
)

// setting is a statement with the condition under which it applies.
type setting struct {
	*statement
	when condition
}

// condition selects the clients that match test and none of the tests in not. The zero condition selects all
// clients.
type condition struct {
	test string
	not  []string
	at   importer.Place // the position of the branch
}

func (c condition) everybody() bool { return c.test == "" && len(c.not) == 0 }

func (c condition) same(o condition) bool { return c.test == o.test && slices.Equal(c.not, o.not) }

// whole returns the condition as one test.
func (c condition) whole() string {
	if len(c.not) == 0 {
		return c.test
	}
	return both(c.test, "not ("+strings.Join(c.not, " or ")+")")
}

// both joins two tests, the first of which may be empty.
func both(a, b string) string {
	if a == "" {
		return b
	}
	return a + " and " + b
}

// flatten returns the settings in a list of statements, including those inside conditionals.
func (t *translator) flatten(list []*statement, around condition) []setting {
	var out []setting
	var before chain
	lost := false // an earlier test of the chain cannot be translated
	for _, k := range list {
		words := k.words[min(1, len(k.words)):]
		switch key := k.key(); {
		case declares(key):
			t.omit(k, "declarations are not allowed inside a conditional", "move the declaration")
			continue
		case key == "if":
			before, lost = chain{}, false
		case key == "else" && k.word(1).is("if"):
			words = words[1:]
		case key != "elsif" && key != "else":
			out = append(out, setting{k, around})
			continue
		}
		when := condition{around.test, slices.Clone(around.not), k.Place}
		var own branchTest
		if len(words) > 0 {
			test, err := t.expression(words)
			if err != nil && !lost {
				t.omit(k, "the test cannot be converted: "+err.Error(), "write a class by hand")
				lost = true
				continue
			}
			own = branchTestOf("(" + test + ")")
			when.test = both(when.test, own.test)
			for _, test := range []string{own.test, when.test} {
				if _, known := t.places[test]; !known {
					t.places[test] = k.Place
				}
			}
		}
		if lost {
			t.omit(k, "this branch depends on an earlier test that was not imported", "write a class by hand")
			continue
		}
		when.not = append(when.not, before.add(own)...)
		if forced(k) {
			when = around
		}
		t.taken(k)
		out = append(out, t.flatten(k.block, when)...)
	}
	return out
}

// effective returns the settings that no later statement overrides for all of their clients.
func (t *translator) effective(all []setting) []setting {
	var out []setting
	later := make(map[[2]string]bool) // by name and condition
	for _, k := range slices.Backward(all) {
		name, when := nameOf(k.statement), k.when.whole()
		if name != "" && (later[[2]string{name, ""}] || later[[2]string{name, when}]) {
			t.taken(k.statement)
			continue
		}
		later[[2]string{name, when}] = !isComputed(k.statement) // Otherwise the earlier value remains here.
		out = append(out, k)
	}
	slices.Reverse(out)
	return out
}

// nameOf returns the name of the value that k sets. If statements have the same name, only the last
// applies. It returns "" for statements that do not override each other.
func nameOf(k *statement) string {
	switch key := k.key(); key {
	case "not":
		return strings.ToLower(k.word(1).text)
	case "option":
		if defines(k) || k.word(1).is("space") {
			return ""
		}
		return "option " + strings.ToLower(k.word(1).text)
	case "allow", "deny", "ignore":
		return "allow " + strings.ToLower(strings.TrimPrefix(phrase(k.words[1:]), "dynamic "))
	case "on", "set", "unset", "log", "execute", "eval", "zone", "key", "failover", "interface", "switch",
		"include",
		"host-identifier", "omapi-key", "append", "prepend", "default":
		return ""
	default:
		return key
	}
}

// levelBuilder is a level that is being translated.
type levelBuilder struct {
	*translator
	obj          *importer.Value
	outer        *scope // the enclosing scope
	class        bool   // the level is a class, which applies on every network
	classTest    string
	times        times // first the inherited lease times, then the effective ones
	host         bool
	all          []setting
	ownTimes     []*statement // the unconditional statements that set lease times
	variants     []variant    // the conditional ones
	vendorSpaces []setting    // the vendor-option-space statements in all
	some         []branch
}

// branch holds the settings of a level that apply only to some clients.
type branch struct {
	when    condition
	classes []string // class names, used instead of when
	obj     *importer.Value
	said    []*statement
}

// level puts the settings of a level into obj, with conditional settings under by-class. outer is the
// enclosing scope, and outside holds its lease times. level returns the effective lease times.
func (t *translator) level(list []*statement, obj *importer.Value, outer *scope, outside times) times {
	return (&levelBuilder{translator: t, obj: obj, outer: outer, times: outside}).build(list)
}

// build is level for a prepared builder.
func (l *levelBuilder) build(list []*statement) times {
	outside := l.times
	l.settings(list)
	l.varyTimes(outside)
	l.reportHostTimes(outside)
	for _, b := range l.some {
		if len(b.obj.Keys) == 0 {
			continue
		}
		if b.classes == nil {
			b.classes = l.guard(b.when, b.obj.Place)
		}
		for _, name := range b.classes {
			b.obj.Add("client-classes", importer.NewText(b.obj.Place, name))
		}
		l.obj.Add("by-class", b.obj)
	}
	return l.times
}

// settings translates the statements of a level. Conditional settings are kept in branches.
func (l *levelBuilder) settings(list []*statement) {
	l.all = l.effective(l.flatten(list, condition{}))
	// If a client meets two conditions, the last statement wins in dhcpd, but the first branch wins here. So a
	// statement joins the branch of its condition only if that branch follows all others that set its value.
	var general []*statement
	byCondition, byName := make(map[string]int), make(map[string]int) // the last such branch
	for _, k := range slices.Backward(l.all) {
		if k.when.everybody() {
			general = append(general, k.statement)
			continue
		}
		name, when := nameOf(k.statement), k.when.whole()
		i, known := byCondition[when]
		if !known || name != "" && i < byName[name] {
			i = len(l.some)
			obj := &importer.Value{Place: k.when.at, Form: importer.Object}
			l.some = append(l.some, branch{when: k.when, obj: obj})
		}
		byCondition[when], byName[name] = i, i
		l.some[i].said = append(l.some[i].said, k.statement)
	}
	slices.Reverse(general)
	l.ownTimes = l.set(general, l.obj)
	for _, b := range l.some {
		slices.Reverse(b.said)
		if said := l.set(b.said, b.obj); len(said) > 0 {
			l.variants = append(l.variants, variant{when: b.when, said: said})
			l.setTimes(b.obj, b.when, slices.Concat(l.ownTimes, said), said)
		}
	}
	if len(l.ownTimes) > 0 {
		l.setTimes(l.obj, condition{}, l.ownTimes, l.ownTimes)
		l.times = l.timesIn(l.ownTimes, l.times)
	}
	l.spaces()
}

// setTimes puts the lease times that result from all into obj, which itself has the statements own.
func (l *levelBuilder) setTimes(obj *importer.Value, when condition, all, own []*statement) {
	if l.class {
		l.classTimes(obj, when, all)
	} else {
		l.timesIn(all, l.times).into(obj, own)
	}
}

// set puts settings into obj, except the lease times, whose statements it returns.
func (l *levelBuilder) set(list []*statement, obj *importer.Value) (times []*statement) {
	for _, k := range list {
		switch {
		case l.leaseTime(k):
			if !l.ignoresTime(k) {
				times = append(times, k)
			}
		case (l.class || obj != l.obj) && l.decidesAboutUnknown(k):
			l.omit(k, "unknown clients cannot be allowed or denied by a class or a condition",
				"restrict the pools by hand, using the class known")
		case k.key() == "option":
			l.option(k, obj)
			l.defaultDomain(k, obj)
		case k.key() == "use-host-decl-names" && l.isNarrow(obj) && len(l.hosts) > 0 && !l.ipv6:
			l.omit(k, "the names of hosts cannot depend on a class, a pool or a condition", namesByHost)
		default:
			l.parameter(k, obj, obj == l.obj && !l.class && !l.host && obj.Get("pool") == nil)
		}
	}
	return times
}

// isNarrow reports whether obj is for a class, a pool or a condition.
func (l *levelBuilder) isNarrow(obj *importer.Value) bool {
	return obj != l.obj || l.class || obj.Get("pool") != nil
}
