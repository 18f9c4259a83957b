package isc

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
)

// testMax is the maximum length of a test in Kea's syntax; longer tests are split. The translated test is up
// to twice as long. testsMax is the maximum number of joined tests, because each adds a nesting level.
const (
	testMax  = 1800
	testsMax = 30
)

// nobody is a test that matches no client.
const nobody = "not member('ALL')"

// rule describes how dhcpd assigns clients to a class. A client must pass the test, and also have the value
// of a subclass if the class has a match expression.
type rule struct {
	test     string // from match if; empty if there is none
	match    []word // the expression whose values the subclasses list
	spawns   bool   // every value has a subclass
	template string // the octets of the value, if the class becomes a template
	limit    *statement
	rest     []*statement // the settings for the members
}

// makeClasses translates the classes, including the settings of their enclosing scopes. A class applies
// everywhere, wherever it is declared.
func (t *translator) makeClasses(root *scope) {
	t.timesOfPlaces = t.placeTimes(root)
	for _, c := range t.classes {
		t.names[t.className(c.at.word(1).text)] = true
	}
	for _, c := range t.classes {
		t.Had(importer.Class, c.at.Place, false) // A successful import overrides this.
		if r, ok := t.rule(c); ok {
			t.class(c, r)
		}
	}
}

// className returns a class's name for Kea's format, avoiding names that have a special meaning there.
func (t *translator) className(name string) string {
	switch name {
	case "ALL", "KNOWN", "UNKNOWN", "BOOTP":
		return name // These come from permits; dhcpd has no such classes.
	}
	for _, prefix := range []string{"VENDOR_CLASS_", "SPAWN_", "HA_", dropClass, "not-"} {
		if strings.HasPrefix(name, prefix) {
			return "class-" + name
		}
	}
	return name
}

// newName returns a unique name for a generated class.
func (t *translator) newName(name string) string {
	out := name
	for t.names[out] {
		t.suffixes[name] = max(t.suffixes[name], 1) + 1
		out = fmt.Sprintf("%s-%d", name, t.suffixes[name])
	}
	t.names[out] = true
	return out
}

// suffix returns the end of the name of a generated class: its line, or a digest of its test.
func (t *translator) suffix(at importer.Place, test string) string {
	if !t.stableNames {
		return line(&statement{Place: at})
	}
	digest := sha256.Sum256([]byte(test))
	return hex.EncodeToString(digest[:4])
}

// rule reads the membership rule of a class. It returns false if the rule cannot be translated.
func (t *translator) rule(c *scope) (r rule, ok bool) {
	for _, p := range c.own {
		var err error
		switch key := p.key(); {
		case key == "match" && p.word(1).is("if"):
			r.test, err = t.expression(p.words[2:])
			r.test = "(" + r.test + ")"
		case key == "match":
			r.match = p.words[1:]
		case key == "spawn" && p.word(1).is("with"):
			r.match, r.spawns = p.words[2:], true
			r.template, err = t.template(r.match)
		case isLimit(p):
			r.limit = p
			continue
		default:
			r.rest = append(r.rest, p)
			continue
		}
		if err != nil {
			t.Lose(importer.Class, c.at.Place, "the test cannot be converted: "+err.Error(),
				"write the class by hand; until then it has no members, and everything restricted to it is omitted")
			t.unbarred(c.own)
			return r, false
		}
		t.taken(p)
	}
	r.rest = slices.Concat(t.elsewhere(&scope{at: c.at, parent: c.parent}), r.rest)
	return r, true
}

// unbarred reports the statements that refuse clients who cannot be identified here.
func (t *translator) unbarred(list []*statement) {
	for _, p := range list {
		if nameOf(p) == "allow booting" && p.key() != "allow" && !t.ipv6 {
			t.omit(p, "clients that dhcpd refuses get an answer, because their class cannot be converted",
				"write a class with ignore: on by hand")
		}
	}
}

// class creates a class, preceded by one class for each subclass that has its own settings.
func (t *translator) class(c *scope, r rule) {
	name := t.className(c.at.word(1).text)
	each, err := t.template(r.match)
	many := err == nil && r.template == "" && r.limit != nil && len(t.members[c.at.word(1).text]) > testsMax
	if many { // One template for the limit replaces a class for each subclass.
		r.template = each
	}
	listed, limited := t.subclasses(c, &r)
	switch {
	case many && len(listed) > 0:
		r.test = r.and(t.splitTests(c.at, name, listed))
		t.spawning(c, &r, limited)
	case r.template != "" && !many:
		t.spawning(c, &r, limited)
	case r.match != nil && len(listed) > 0: // The limit applies to each subclass separately.
		t.addClass(c.at, name, r.and(t.splitTests(c.at, name, listed)), r.rest)
	case r.match == nil && r.test != "":
		t.limit(t.addClass(c.at, name, r.test, r.rest), r.limit)
	default:
		t.addClass(c.at, name, nobody, r.rest)
	}
}

// and returns a test for the clients that pass both the test of the class and another test.
func (r *rule) and(test string) string {
	if r.test == "" {
		return test
	}
	return r.test + " and (" + test + ")"
}

// subclasses creates a class for each subclass that has its own settings or limit. It returns the tests for
// the values of all subclasses, and for those of the subclasses that set their own limit.
func (t *translator) subclasses(c *scope, r *rule) (listed, limited []string) {
	name := c.at.word(1).text
	computed := only(r.rest, computedNames(r.rest, nil))
	for _, m := range t.members[name] {
		test, err := t.expression(slices.Concat(r.match, []word{{text: "="}, m.at.word(2)}))
		if err != nil || r.match == nil {
			t.omit(m.at, "the match expression of the class, or the value of the subclass, cannot be converted",
				"write a class by hand")
			if !r.spawns && !t.partial[name] {
				t.partial[name] = true
				t.unbarred(c.own)
			}
			t.unbarred(m.own)
			continue
		}
		t.taken(m.at)
		test = "(" + test + ")"
		listed = append(listed, test)
		value, _ := octetsIn(m.at.word(2))
		own := t.withResults(computed, m.own, []fact{{r.match, value}})
		if slices.ContainsFunc(own, isLimit) {
			limited = append(limited, test)
		} else if r.limit != nil && r.template == "" {
			own = append(slices.Clone(own), r.limit)
		}
		if len(own) > 0 {
			t.addClass(m.at, t.newName(t.className(name)+"-"+t.suffix(m.at.Place, test)), r.and(test), own)
		}
	}
	return listed, limited
}

func isLimit(p *statement) bool { return p.key() == "lease" && p.word(1).is("limit") }

// spawning creates a class whose template has a value for each subclass that dhcpd would spawn. limited holds
// the tests of the subclasses to which the limit of the class does not apply.
func (t *translator) spawning(c *scope, r *rule, limited []string) {
	name := t.className(c.at.word(1).text)
	value := "hexstring(" + r.template + ", '')"
	if 2*longest(r.template) > valueMax { // Long identifiers are usually text, which is half as long as hex.
		value = fmt.Sprintf("ifelse(substring(%s, %d, 1) == '', %s, %[1]s)", r.template, valueMax/2, value)
	}
	within := func(test string) string {
		if test == "" {
			return value
		}
		return "ifelse(" + test + ", " + value + ", '')"
	}
	if len(limited) == 0 {
		v := t.newClass(c.at, name, "template-test", within(r.test))
		t.tests[v] = "member('" + name + "')"
		t.classSettings(v, name, r.and("not ("+r.template+" == '')"), r.rest)
		t.limit(v, r.limit)
		return
	}
	own, others := t.splitTests(c.at, name, limited), t.newName(name+"-others")
	t.limit(t.newClass(c.at, others, "template-test", within(r.and("not ("+own+")"))), r.limit)
	t.addClass(c.at, name, "member('"+others+"') or ("+r.and(own)+")", r.rest)
}

// valueMax is the maximum length of the value of a template.
const valueMax = config.ValueOctetsMax

// splitTests returns a test that matches if any of the tests does. If they do not fit into one test, it
// creates helper classes for groups of them.
func (t *translator) splitTests(k *statement, name string, tests []string) string {
	whole := strings.Join(tests, " or ")
	if len(whole) <= testMax && len(tests) <= testsMax {
		return whole
	}
	var parts []string
	for len(tests) > 0 {
		n, size := 0, 0
		for n < min(len(tests), testsMax) && (n == 0 || size+len(tests[n]) <= testMax) {
			size += len(tests[n]) + len(" or ")
			n++
		}
		part := t.newName(fmt.Sprintf("%s-part-%d", name, len(parts)+1))
		t.newClass(k, part, "test", strings.Join(tests[:n], " or "))
		parts, tests = append(parts, "member('"+part+"')"), tests[n:]
	}
	return t.splitTests(k, name+"-all", parts)
}

// addClass creates a class with its settings.
func (t *translator) addClass(k *statement, name, test string, rest []*statement) *importer.Value {
	v := &importer.Value{Place: k.Place, Form: importer.Object}
	t.tests[v] = test
	for _, p := range rest {
		if isLimit(p) {
			t.limit(v, p)
		}
	}
	rest = slices.DeleteFunc(slices.Clone(rest), isLimit)
	t.classSettings(v, name, test, rest)
	v.Set("name", importer.NewText(k.Place, name))
	v.Set("test", importer.NewText(k.Place, test))
	t.out.Add("client-classes", v)
	return v
}

// classSettings translates the settings of a class. Conditional settings go into separate classes that come
// before it, because the first class that sets a value takes precedence.
func (t *translator) classSettings(v *importer.Value, name, test string, rest []*statement) {
	l := &levelBuilder{translator: t, obj: v, class: true, classTest: test}
	l.settings(rest)
	for _, s := range l.all {
		if s.key() == "vendor-option-space" && s.when.everybody() {
			t.options.classes = append(t.options.classes, vendorClass{name, strings.ToLower(s.word(1).text)})
		}
	}
	for _, b := range l.some {
		if len(b.obj.Keys) == 0 && len(l.variants) == 0 {
			continue
		}
		branch := t.newName(name + "-" + t.suffix(b.obj.Place, b.when.whole()))
		b.obj.Set("name", importer.NewText(b.obj.Place, branch))
		b.obj.Set("test", importer.NewText(b.obj.Place, both("("+test+")", t.shortened(b.when).whole())))
		t.out.Add("client-classes", b.obj)
	}
}

// limit sets the maximum number of addresses that the clients of a class can hold together.
func (t *translator) limit(v *importer.Value, k *statement) {
	if k == nil {
		return
	}
	n, err := strconv.ParseUint(k.word(2).text, 10, 32)
	if err != nil {
		t.omit(k, "the limit is not a number of leases", "set limit in the class")
		return
	}
	limits := &importer.Value{Place: k.Place, Form: importer.Object}
	limits.Set("address-limit", importer.NewNumber(k.Place, n))
	context := &importer.Value{Place: k.Place, Form: importer.Object}
	context.Set("limits", limits)
	v.Set("user-context", context)
}

// newClass adds a class.
func (t *translator) newClass(k *statement, name, key, test string) *importer.Value {
	v := &importer.Value{Place: k.Place, Form: importer.Object}
	v.Set("name", importer.NewText(k.Place, name))
	v.Set(key, importer.NewText(k.Place, test))
	t.out.Add("client-classes", v)
	return v
}

// guard returns the class names that select the clients that meet a condition.
func (t *translator) guard(c condition, at importer.Place) []string {
	var out []string
	if c = t.shortened(c); c.test != "" {
		out = append(out, t.conditionClass(c.test, at))
	}
	for _, test := range c.not {
		out = append(out, "not-"+t.conditionClass(test, at))
	}
	return out
}

// shortened returns c with helper classes for the tests of its earlier branches, if there are too many for
// one guard or test.
func (t *translator) shortened(c condition) condition {
	all := strings.Join(c.not, " or ")
	if len(c.not) <= testsMax && len(all) <= testMax {
		return c
	}
	if t.conditions[all] == "" {
		k := &statement{Place: c.at}
		name := t.newName("before-" + t.suffix(c.at, all))
		t.newClass(k, name, "test", t.splitTests(k, name, c.not))
		t.conditions[all] = name
	}
	c.not = []string{"(member('" + t.conditions[all] + "'))"}
	return c
}

// conditionClass returns the class for the test of a condition. Identical tests share one class.
func (t *translator) conditionClass(test string, at importer.Place) string {
	if name, ok := strings.CutPrefix(test, "(member('"); ok && strings.Count(test, "'") == 2 &&
		!strings.Contains(test, "not") {
		return strings.TrimSuffix(name, "'))")
	}
	if name := t.conditions[test]; name != "" {
		return name
	}
	if place, ok := t.places[test]; ok {
		at = place
	}
	name := t.newName("if-" + t.suffix(at, test))
	t.newClass(&statement{Place: at}, name, "test", test)
	t.conditions[test] = name
	return name
}

// dropClass is the class whose clients get no answer.
const dropClass = "DROP"

// deniedMax is the maximum number of hosts that dropClass lists itself.
const deniedMax = 50

// drop records that clients that match a test get no answer.
func (t *translator) drop(at importer.Place, test string) {
	if t.ignoredAt.Line == 0 {
		t.ignoredAt = at
	}
	if !t.isIgnored[test] {
		t.ignored, t.isIgnored[test] = append(t.ignored, test), true
	}
}

// ignore creates the class of clients that get no answer, if there are any.
func (t *translator) ignore() {
	if len(t.ignored) == 0 {
		return
	}
	listed := 0 // Kea's translator lists these hosts in one test.
	for _, host := range t.denied {
		if listed < deniedMax || host.Get("hw-address") == nil || host.Get("client-id") != nil {
			listed++
			host.Add("client-classes", importer.NewText(host.Place, dropClass))
		} else {
			t.drop(host.Place, "(pkt4.mac == "+octetsOf(word{text: textIn(host, "hw-address")})+")")
		}
	}
	v := &importer.Value{Place: t.ignoredAt, Form: importer.Object}
	v.Set("name", importer.NewText(t.ignoredAt, dropClass))
	if tests := slices.DeleteFunc(t.ignored, func(s string) bool { return s == "" }); len(tests) > 0 {
		v.Set("test", importer.NewText(t.ignoredAt, t.splitTests(&statement{Place: t.ignoredAt}, "denied", tests)))
	}
	t.out.Add("client-classes", v)
}
