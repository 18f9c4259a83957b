package isc

import (
	"slices"
	"strings"

	"port67/storage/importer"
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
	var before []string // the tests of the earlier branches, which must all be false
	lost := false       // one of these tests cannot be translated
	for _, k := range list {
		words := k.words[min(1, len(k.words)):]
		switch key := k.key(); {
		case declares(key):
			t.omit(k, "declarations are not allowed inside a conditional",
				"move the declaration; dhcpd would also reject it")
			continue
		case key == "if":
			before, lost = nil, false
		case key == "else" && k.word(1).is("if"):
			words = words[1:]
		case key != "elsif" && key != "else":
			out = append(out, setting{k, around})
			continue
		}
		when := condition{around.test, slices.Concat(around.not, before), k.Place}
		if len(words) > 0 {
			own, err := t.expression(words)
			if err != nil && !lost {
				t.omit(k, "the test cannot be converted: "+err.Error(), "write a class by hand")
				lost = true
				continue
			}
			own = "(" + own + ")"
			when.test, before = both(when.test, own), append(before, own)
			for _, test := range []string{own, when.test} {
				if _, known := t.places[test]; !known {
					t.places[test] = k.Place
				}
			}
		}
		if lost {
			t.omit(k, "this branch depends on an earlier test that cannot be converted", "write a class by hand")
			continue
		}
		if forced(k) {
			when = around
		}
		t.taken(k)
		out = append(out, t.flatten(k.block, when)...)
	}
	return out
}

// overruled reports whether a later statement overrides the i-th setting for all of its clients.
func overruled(all []setting, i int) bool {
	name := nameOf(all[i].statement)
	return name != "" && slices.ContainsFunc(all[i+1:], func(s setting) bool {
		return nameOf(s.statement) == name && (s.when.everybody() || s.when.same(all[i].when))
	})
}

// nameOf returns the name of the value that k sets. If statements have the same name, only the last
// applies. It returns "" for statements that do not override each other.
func nameOf(k *statement) string {
	switch key := k.key(); key {
	case "not":
		return strings.ToLower(k.word(1).text)
	case "option", "supersede":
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
	obj   *importer.Value
	outer *scope // the enclosing scope
	class bool   // the level is a class, which applies on every network
	times times  // first the inherited lease times, then the effective ones
	all   []setting
	some  []branch
}

// branch holds the settings of a level that apply only to some clients.
type branch struct {
	when    condition
	classes []string // class names, used instead of when
	obj     *importer.Value
}

// level puts the settings of a level into obj, with conditional settings under by-class. outer is the
// enclosing scope, and outside holds its lease times. level returns the effective lease times.
func (t *translator) level(list []*statement, obj *importer.Value, outer *scope, outside times) times {
	l := t.settings(list, obj, outside)
	l.outer = outer
	l.spaces()
	for _, b := range l.some {
		if len(b.obj.Keys) == 0 {
			continue
		}
		if b.classes == nil {
			b.classes = t.guard(b.when, b.obj.Place)
		}
		for _, name := range b.classes {
			b.obj.Add("client-classes", importer.NewText(b.obj.Place, name))
		}
		obj.Add("by-class", b.obj)
	}
	return l.times
}

// settings translates a level, except for the options of spaces. Conditional settings are kept in branches.
func (t *translator) settings(list []*statement, obj *importer.Value, outside times) *levelBuilder {
	l := &levelBuilder{translator: t, obj: obj, times: outside}
	for i, all := 0, t.flatten(list, condition{}); i < len(all); i++ {
		if overruled(all, i) {
			t.taken(all[i].statement) // A later statement overrides it.
		} else {
			l.all = append(l.all, all[i])
		}
	}
	l.times = l.set(condition{}, obj)
	// If a client meets two conditions, the last one wins in dhcpd, but the first one wins here.
	for i, k := range slices.Backward(l.all) {
		if k.when.everybody() || i+1 < len(l.all) && l.all[i+1].when.same(k.when) {
			continue
		}
		b := branch{when: k.when, obj: &importer.Value{Place: k.when.at, Form: importer.Object}}
		if !slices.ContainsFunc(l.some, func(o branch) bool { return o.when.same(b.when) }) {
			l.set(b.when, b.obj)
			l.some = append(l.some, b)
		}
	}
	return l
}

// set puts the settings for one condition into obj, and returns the effective lease times.
func (l *levelBuilder) set(when condition, obj *importer.Value) times {
	now := l.times
	said := make(map[string]importer.Place) // the lease times that the level sets itself
	for _, k := range l.all {
		switch {
		case !k.when.same(when):
		case l.leaseTime(k.statement, &now):
			said[k.key()] = k.Place
		case k.key() == "option":
			l.option(k.statement, obj)
			l.defaultDomain(k.statement, obj)
		default:
			l.parameter(k.statement, obj)
		}
	}
	if len(said) > 0 {
		now.into(obj, said)
	}
	return now
}
