package dnsmasq

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"port67/ops/importer"
)

// condition is a list of tags that a client must have. A tag with the prefix ! must be absent.
type condition []string

// prefixed returns the tag after tag:, set: or the older net:.
func prefixed(word string) (tag string, ok bool) {
	for _, p := range []string{"tag:", "set:", "net:"} {
		if rest, found := strings.CutPrefix(word, p); found {
			return strings.Replace(bare(rest), "#", "!", 1), true
		}
	}
	return "", false
}

// conditionOf splits the leading tags from a list of words.
func conditionOf(list []string) (condition, []string) {
	var out condition
	for len(list) > 0 {
		tag, ok := prefixed(list[0])
		if !ok {
			break
		}
		if list = list[1:]; tag != "" {
			out = append(out, tag)
		}
	}
	return out, list
}

// ofRanges reports whether a condition depends on the range from which a client gets its address.
func (t *translator) ofRanges(c condition) bool {
	return slices.ContainsFunc(c, func(tag string) bool { return t.rangeTags[strings.TrimPrefix(tag, "!")] })
}

// guard returns the class of the clients that meet a condition in a range with the given tags. An empty name
// means all clients, and the prefix not- means the clients outside the class. never is true if no client can
// meet the condition.
func (t *translator) guard(at importer.Place, c condition, tags []string) (name string, never bool) {
	var tests, names []string
	for _, tag := range c {
		bareTag, not := strings.CutPrefix(tag, "!")
		if slices.Contains(tags, bareTag) {
			if not {
				return "", true
			}
			continue
		}
		class := t.classOf(at, bareTag)
		switch {
		case class == "" && !not:
			return "", true
		case class == "":
		case not:
			tests, names = append(tests, "not member('"+class+"')"), append(names, "not-"+class)
		default:
			tests, names = append(tests, "member('"+class+"')"), append(names, class)
		}
	}
	switch {
	case len(names) == 0:
		return "", false
	case len(names) == 1 && names[0] == "not-KNOWN":
		return "UNKNOWN", false
	case len(names) == 1:
		return names[0], false
	}
	name = strings.Join(names, "-and-")
	if rest, not := strings.CutPrefix(name, "not-"); not { // In a guard, the prefix would invert the class.
		name = "without-" + rest
	}
	test := strings.Join(tests, " and ")
	if t.classes[test] == "" { // No tag has the form of a test.
		t.classes[test] = t.addClass(at, name, test)
	}
	return t.classes[test], false
}

// classOf returns the class for a tag, and creates it if necessary. It returns "" if no line sets the tag.
func (t *translator) classOf(at importer.Place, tag string) string {
	if class, known := t.classes[tag]; known {
		return class
	}
	builtIn := map[string]string{"known": "KNOWN", "bootp": "BOOTP"}[tag]
	if builtIn != "" && len(t.rules[tag]) == 0 {
		return builtIn
	}
	t.classes[tag] = "" // Stops the recursion if the tag's own test refers to the tag.
	var tests []string
	for _, s := range t.rules[tag] {
		if len(tests) == 0 {
			at = s.Place
		}
		if s.test != "" {
			tests = append(tests, "("+s.test+")")
		} else if name, never := t.guard(s.Place, s.when, nil); !never {
			tests = append(tests, testOf(name))
		}
	}
	switch {
	case builtIn != "":
		tests = append(tests, testOf(builtIn))
	case t.local[tag]: // A class lists its hosts for all links, but a host is known only on its own link.
		t.members[tag] = t.addClass(at, tag+"-listed", "")
		tests = append(tests, "("+testOf(t.members[tag])+" and "+testOf("KNOWN")+")")
	case len(tests) > 0 || t.hostTags[tag] > 0:
	case t.isInterface(tag):
		tests = []string{"pkt.iface == '" + tag + "'"}
	default:
		return ""
	}
	t.classes[tag] = t.addClass(at, tag, t.either(at, tag, tests))
	if builtIn == "" && !t.local[tag] {
		t.members[tag] = t.classes[tag]
	}
	return t.classes[tag]
}

// rule records a line that sets a tag for DHCPv4 clients.
func (t *translator) rule(s tagRule) {
	t.setters, t.rules[s.tag] = append(t.setters, s), append(t.rules[s.tag], s)
}

// testOf returns the test for the clients of a guard.
func testOf(guard string) string {
	if class, not := strings.CutPrefix(guard, "not-"); not {
		return "not member('" + class + "')"
	}
	return "member('" + cmp.Or(guard, "ALL") + "')"
}

// testsPerClass is the number of alternatives in one test, so that the converted test is not too long.
const testsPerClass = 10

// either returns a test for the clients that match any of the tests. The parts of a long list become classes.
func (t *translator) either(at importer.Place, name string, tests []string) string {
	for made := 0; len(tests) > testsPerClass; {
		var members []string
		for part := range slices.Chunk(tests, testsPerClass) {
			made++
			class := t.addClass(at, fmt.Sprintf("%.48s-part-%d", name, made), strings.Join(part, " or "))
			members = append(members, testOf(class))
		}
		tests = members
	}
	return strings.Join(tests, " or ")
}

// anyOf returns a class for the clients of any of the guards.
func (t *translator) anyOf(at importer.Place, name string, guards []string) string {
	if len(guards) == 1 && !strings.HasPrefix(guards[0], "not-") {
		return guards[0]
	}
	tests := make([]string, len(guards))
	for i, guard := range guards {
		tests[i] = testOf(guard)
	}
	key := strings.Join(tests, " or ") // No tag has the form of a test.
	if t.classes[key] == "" {
		t.classes[key] = t.addClass(at, name, t.either(at, name, tests))
	}
	return t.classes[key]
}

// isInterface reports whether a tag is the name of an interface of the dnsmasq host, or looks like one.
func (t *translator) isInterface(tag string) bool {
	return interfaceName.MatchString(tag) ||
		slices.ContainsFunc(t.from.Interfaces, func(i Interface) bool { return i.Name == tag })
}

// interfaceName matches common interface names, because dnsmasq also sets the interface name as a tag.
var interfaceName = regexp.MustCompile(`^(eth|en[opsx]|br|wl|lan|bond|team|vlan|vmbr|virbr|tap|veth)` +
	`[a-z0-9.-]*\d[a-z0-9.-]*$`)

// addClass adds a class. A class without a test contains only the clients that hosts assign to it.
func (t *translator) addClass(at importer.Place, name, test string) string {
	name = strings.NewReplacer("'", "", "!", "not-").Replace(name)
	for base, i := name, 2; t.named[name]; i++ {
		name = fmt.Sprintf("%s-%d", base, i)
	}
	t.named[name] = true
	v := &importer.Value{Place: at, Form: importer.Object}
	v.Set("name", importer.NewText(at, name))
	if test != "" {
		v.Set("test", importer.NewText(at, test))
	}
	t.out.Add("client-classes", v)
	return name
}

// tagRule is a line that sets a tag for clients that match a test or that have other tags.
type tagRule struct {
	importer.Place
	tag  string
	test string
	when condition
}

// contains returns a test for whether a value that the client sends contains text.
func contains(of, text string) string {
	if option, ok := strings.CutSuffix(of, ".hex"); ok && text == "" {
		return option + ".exists"
	}
	text = strings.ReplaceAll(regexp.QuoteMeta(text), "'", `\x27`)
	return fmt.Sprintf(`match('(.|\n)*%s(.|\n)*', %s)`, text, of)
}

// byClient reads dhcp-vendorclass and the similar lines that match one option.
func (t *translator) byClient(l *line) {
	list := words(l.value)
	tag, _ := strings.CutPrefix(list[0], "set:")
	value := bare(list[len(list)-1])
	s := tagRule{Place: l.Place, tag: bare(tag)}
	octets, isHex := colonHex(list[len(list)-1])
	if !isHex {
		octets = []byte(value)
	}
	sub := map[string]int{"dhcp-circuitid": 1, "dhcp-remoteid": 2, "dhcp-subscrid": 6}[l.key]
	switch {
	case len(list) < 2 || value == "" && sub != 0:
		t.Say(l.Place, importer.Omitted, "the line needs a tag and a value", "correct the line")
		return
	case len(list) > 2 && (len(list) > 3 || l.key != "dhcp-vendorclass" || !isEnterprise.MatchString(list[1])):
		t.Say(l.Place, importer.Omitted, "the line has more than a tag and a value",
			"put a value with commas in quotes")
		return
	case l.key == "dhcp-vendorclass":
		s.test = contains("option[60].hex", value)
		if len(list) == 3 {
			t.set6(s, contains("vendor-class["+strings.TrimPrefix(list[1], "enterprise:")+"].data", value))
		}
	case l.key == "dhcp-userclass":
		s.test = contains("option[77].hex", value)
		t.set6(s, contains("option[15].hex", value))
	default:
		s.test = fmt.Sprintf("relay4[%d].hex == 0x%x", sub, octets)
	}
	t.rule(s)
	t.Say(l.Place, importer.Imported, "", "")
}

// colonHex parses octets in the form 01:02:a.
func colonHex(s string) ([]byte, bool) {
	if !strings.Contains(s, ":") {
		return nil, false
	}
	var out []byte
	for _, part := range strings.Split(s, ":") {
		if len(part) == 1 {
			part = "0" + part
		}
		b, err := hex.DecodeString(part)
		if err != nil || len(b) != 1 {
			return nil, false
		}
		out = append(out, b[0])
	}
	return out, true
}

// masked returns a test that matches octets against a pattern in which * matches any octet. It returns "" if
// the pattern is invalid.
func masked(of, pattern string) string {
	var tests []string
	for i, part := range strings.Split(pattern, ":") {
		if part == "*" {
			continue
		}
		octets, ok := colonHex(part + ":0")
		if !ok {
			return ""
		}
		tests = append(tests, fmt.Sprintf("substring(%s, %d, 1) == 0x%02x", of, i, octets[0]))
	}
	return strings.Join(tests, " and ")
}

// byMACLine reads dhcp-mac.
func (t *translator) byMACLine(l *line) {
	list := words(l.value)
	test := ""
	if len(list) == 2 {
		test = macTest(bare(list[1]))
	}
	if test == "" {
		t.Say(l.Place, importer.Omitted, "this is not a pattern for an Ethernet address", "correct the value")
		return
	}
	tag := bare(strings.TrimPrefix(list[0], "set:"))
	rule := tagRule{Place: l.Place, tag: tag, test: test}
	t.rule(rule)
	t.set6(rule, macTest6(bare(list[1])))
	t.Say(l.Place, importer.Imported, "", "")
}

// macTest returns the test for a hardware address with wildcards, or "" if it is not an Ethernet address.
func macTest(pattern string) string {
	pattern = strings.TrimPrefix(pattern, "01-")
	if strings.Count(pattern, ":") != 5 {
		return ""
	}
	if octets, ok := colonHex(pattern); ok {
		return fmt.Sprintf("pkt4.mac == 0x%x", octets)
	}
	if pattern == "*:*:*:*:*:*" {
		return testOf("")
	}
	return masked("pkt4.mac", pattern)
}

// byOption reads dhcp-match.
func (t *translator) byOption(l *line) {
	if strings.Contains(l.value, "option6:") {
		t.byOption6(l)
		return
	}
	o, err := t.optionOf(l, true)
	if err != nil || len(o.when) != 1 || o.inside != 0 {
		why := oneOption
		if err != nil {
			why = err.Error()
		}
		t.Say(l.Place, importer.Omitted, why, "write a class by hand")
		return
	}
	t.rule(tagRule{Place: l.Place, tag: o.when[0], test: o.matchTest(uint16(o.code))})
	t.Say(l.Place, importer.Imported, "", "")
}

const oneOption = "only a test of one top-level option that sets one tag can be converted"

// matchTest returns the test for whether the client's option with the given code matches the value of o.
func (o *opt) matchTest(code uint16) string {
	of := fmt.Sprintf("option[%d].hex", code)
	switch {
	case len(o.octets) == 0 && o.pattern == "":
		return fmt.Sprintf("option[%d].exists", code)
	case o.pattern != "":
		return masked(of, o.pattern)
	case o.isText:
		return contains(of, string(o.octets))
	}
	var tests []string
	for i := range 4 { // Match any of the first four values of this length.
		n := len(o.octets)
		tests = append(tests, fmt.Sprintf("substring(%s, %d, %d) == 0x%x", of, i*n, n, o.octets))
	}
	return strings.Join(tests, " or ")
}

// byName reads dhcp-name-match, which matches the host name that a client sends.
func (t *translator) byName(l *line) {
	list := words(l.value)
	if len(list) != 2 {
		t.Say(l.Place, importer.Omitted, "the line needs a tag and a name", "correct the line")
		return
	}
	name, more := strings.CutSuffix(strings.ToLower(bare(list[1])), "*")
	test := fmt.Sprintf("lcase(option[12].text) == '%s'", name)
	if more {
		test = fmt.Sprintf("substring(lcase(option[12].text), 0, %d) == '%s'", len(name), name)
	}
	tag := bare(strings.TrimPrefix(list[0], "set:"))
	t.rule(tagRule{Place: l.Place, tag: tag, test: test})
	t.Say(l.Place, importer.Imported, "", "")
}

// reportEarlyTests reports the tag-if lines that test a tag before another tag-if sets it.
func (t *translator) reportEarlyTests(tag string) {
	for _, at := range t.tested[tag] {
		t.Say(at, importer.Omitted, "dnsmasq tests the tag "+tag+" before a later tag-if sets it, but here the "+
			"order has no effect", "reorder the lines, or remove this line")
	}
	delete(t.tested, tag)
}

// byTags reads tag-if, which sets tags for clients that have other tags.
func (t *translator) byTags(l *line) {
	var when condition
	var set []string
	for _, w := range words(l.value) {
		if tag, ok := strings.CutPrefix(w, "set:"); ok {
			set = append(set, bare(tag))
		} else if tag, ok := strings.CutPrefix(w, "tag:"); ok {
			when = append(when, bare(tag))
		} else if w != "" { // Without a condition, more clients would get the tags.
			t.surplus(l, "write set: or tag: before each tag")
			return
		}
	}
	pattern := slices.ContainsFunc(when, func(s string) bool { return strings.HasSuffix(s, "*") })
	if t.ofRanges(when) || len(set) == 0 || pattern {
		t.Say(l.Place, importer.Omitted,
			"the line depends on the tag of a range or on a tag pattern, or sets no tag",
			"write a class by hand")
		return
	}
	for _, tag := range set {
		t.reportEarlyTests(tag)
		rule := tagRule{Place: l.Place, tag: tag, when: when}
		t.rule(rule)
		t.setters6 = append(t.setters6, rule)
	}
	for _, tag := range when {
		tag = strings.TrimPrefix(tag, "!")
		t.tested[tag] = append(t.tested[tag], l.Place)
	}
	t.Say(l.Place, importer.Imported, "", "")
}
