package kea

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer/kea/expression"
	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option6"
)

// classNames tracks the classes of the file that have been translated so far.
type classNames struct {
	ours      map[string]string          // our class name, by Kea name
	taken     map[string]bool            // our class names that are in use
	templates map[string]expression.Term // the expression of each template class, by Kea name
	kept      map[string]bool            // template classes that remain templates, by Kea name
	demanded  map[string]bool            // classes that apply only where they are required, by Kea name
	lost      map[string]string          // the reason why a class was not imported, by Kea name
	assigned  map[string]memberList      // the clients that reservations assign to a class, by Kea name
	defined   map[string]*class          // the imported classes of the file, by Kea name
	scoped    map[string]bool            // Kea names of classes whose test refers to an HA scope
}

// clientClasses translates the classes in file order.
func (t *translator) clientClasses(obj *node, above level) {
	t.classes = classNames{
		ours: make(map[string]string), taken: make(map[string]bool),
		templates: make(map[string]expression.Term), kept: make(map[string]bool), demanded: make(map[string]bool),
		lost: make(map[string]string), defined: make(map[string]*class),
		scoped: make(map[string]bool), assigned: make(map[string]memberList),
	}
	for name := range t.named { //lint:sorted the iterations are independent
		t.classes.taken[name] = true // DHCPv4 classes share the configuration.
	}
	for _, name := range config.ReadyMade() {
		t.classes.taken[name] = true // A Kea class with this name is a different class.
	}
	t.collectMembers(obj)
	for _, n := range t.objects(obj, "client-classes") {
		t.clientClass(n, above)
	}
	if !t.classesFirst {
		t.orderClasses()
	}
}

// orderClasses sorts the classes by Kea's order of precedence: first classes without a test, then classes
// assigned by reservations, then all others in file order, and last the classes that depend on whether the
// client has a reservation.
func (t *translator) orderClasses() {
	late := make(map[string]bool)
	rank := func(k *class) int {
		test := k.test + k.template
		depends := strings.Contains(test, `member("`+config.Known+`")`) ||
			strings.Contains(test, `member("`+config.Unknown+`")`)
		for _, rest := range strings.Split(test, `member("`)[1:] {
			name, _, _ := strings.Cut(rest, `")`)
			depends = depends || late[name]
		}
		template, value := config.TemplateOf(k.name)
		switch {
		case depends || value && late[template]:
			late[k.name] = true
			return 3
		case hasTest(k.at) || value:
			return 2
		case t.classes.assigned[k.kea].empty():
			return 0
		}
		return 1
	}
	ranks := make(map[*class]int)
	for _, k := range t.draft.classes {
		ranks[k] = rank(k)
	}
	slices.SortStableFunc(t.draft.classes, func(a, b *class) int { return ranks[a] - ranks[b] })
}

// lose omits a class. Anything restricted to the class does not become available to other clients.
func (t *translator) lose(n *node, name, why, todo string) {
	t.classes.lost[name] = why
	t.omit(n, why, todo)
}

func (t *translator) clientClass(n *node, above level) {
	name, at := t.text(n, "name")
	if at == nil || name == "" {
		t.omit(n, "the class has no name", "add a name")
		return
	}
	if t.isScope(name) && n.get("test") == nil {
		t.omit(n, "the scopes of a high-availability pair do not apply to a cluster", "")
		return
	}
	k := &class{at: n, kea: name, ignore: name == dropClass, onDemand: onDemand(n)}
	s := t.speaker()
	value, isValue := t.valueOf(name)
	isValue = isValue && !hasTest(n) && t.classes.assigned[name].empty()
	if err := t.testOf(s, n, k); err != nil {
		t.lose(n, name, "the test cannot be converted: "+err.Error(),
			"write the test by hand in classes[].test; until then the class has no members, and everything "+
				"restricted to it is omitted")
		return
	}
	if t.mergeHAClass(n, s, name, k.test) {
		return
	}
	if isValue {
		k.test, k.name = "", value
		t.classes.ours[name] = value
	} else {
		k.name = t.nameClass(name)
	}
	switch {
	case k.ignore:
		t.changed(at, "converted to ignore: on", "")
	case k.name != name:
		t.changed(at, "renamed to "+k.name, "")
	default:
		t.taken(at)
	}
	t.classLimits(n, k)
	t.local = nil
	for _, def := range t.objects(n, "option-def") {
		t.optionDef(def, true)
	}
	t.settingsOf(n, &k.settings, above.apart())
	t.local = nil
	for _, key := range []string{"test", "template-test"} {
		if test := n.get(key); test != nil {
			t.changed(test, strings.Join(append([]string{"converted to " + k.test + k.template}, s.Notes...), "; "),
				"")
		}
	}
	t.keepComment(n, "name: "+k.name)
	t.draft.classes, t.classes.defined[name] = append(t.draft.classes, k), k
	if k.onDemand {
		t.demanded(n, k)
	}
}

// hasTest reports whether a class has its own expression.
func hasTest(n *node) bool { return textOf(n, "test") != "" || textOf(n, "template-test") != "" }

// dropClass is the class whose clients Kea does not answer.
const dropClass = "DROP"

// builtIn maps Kea's built-in classes to equivalent tests.
var builtIn = map[string]string{
	"ALL": "true", "KNOWN": `member("known")`, "UNKNOWN": `member("unknown")`, "BOOTP": `member("bootp")`,
}

// testOf translates the membership condition of a class into a test or a template.
func (t *translator) testOf(s *expression.Translator, n *node, k *class) error {
	src, at := t.text(n, "test")
	template, _ := t.text(n, "template-test")
	roll := t.classes.assigned[k.kea]
	vendor, isVendor := strings.CutPrefix(k.kea, vendorClassPrefix)
	var wrong *expression.Error
	var err error
	switch {
	case template != "":
		wrong = t.templateOf(s, template, k, roll)
	case at != nil && src != "":
		k.test, wrong = s.Test(src)
	case isVendor:
		k.test = t.vendorClassTestOf(n, vendor)
	case builtIn[k.kea] != "":
		k.test = builtIn[k.kea]
	case strings.HasPrefix(k.kea, spawnPrefix):
		k.test, err = t.spawned(k.kea)
	case k.onDemand && roll.empty():
		k.test = "true"
	case roll.empty() && !t.hooked:
		k.test = "false" // Neither a reservation nor a hook assigns the class, so it has no members.
	case roll.empty():
		err = errors.New("the class has no test: its clients are assigned by reservations, hook libraries or " +
			"lists of additional classes")
	}
	if wrong != nil {
		err = wrong
	}
	if err != nil {
		return err
	}
	switch {
	case roll.empty():
	case k.test == "":
		k.test = t.memberTestOf(k, roll, testMax)
	default:
		k.own = k.test
		k.test = "(" + k.test + ") || "
		k.test += t.memberTestOf(k, roll, testMax-len(k.test))
	}
	if n := max(len(k.test), len(k.template)); n > testMax {
		return fmt.Errorf("the result would be %d bytes long, and the maximum is %d", n, testMax)
	}
	return nil
}

// templateOf translates a template. The class remains a template if the expression yields a string and no
// reservation assigns clients to it. Otherwise the class gets a test, and so does each value that the file
// names.
func (t *translator) templateOf(s *expression.Translator, src string, k *class, roll memberList,
) *expression.Error {
	p, wrong := s.Template(src)
	if wrong != nil {
		return wrong
	}
	t.classes.templates[k.kea] = p
	switch {
	case p.IsText() && roll.empty():
		k.template = p.String()
		t.classes.kept[k.kea] = true
		s.Note("only values of 1 to 64 printable ASCII characters create a class")
	case p.IsText():
		k.test = p.Close() + ` != ""`
	default:
		k.test = "size(" + p.String() + ") > 0"
	}
	return nil
}

// mergeHAClass reports whether a class is the counterpart of an earlier class in an HA pair: it has no
// settings, and the same test once the HA scopes are removed. Both then become one class, so that their pools
// can be merged.
func (t *translator) mergeHAClass(n *node, s *expression.Translator, name, test string) bool {
	if !s.Scoped {
		return false
	}
	t.classes.scoped[name] = true
	for _, m := range n.members {
		if m.key != "name" && m.key != "test" {
			return false
		}
	}
	for _, k := range t.draft.classes {
		if t.classes.scoped[k.kea] && k.test == test && len(k.at.members) == 2 {
			t.classes.ours[name] = k.name
			n.whole = true
			t.changed(n, "merged with the class "+k.name+", which differs only in its high-availability scope", "")
			return true
		}
	}
	return false
}

// testMax is the maximum length of a translated test.
const testMax = 4096

// Name prefixes of the classes that Kea creates automatically.
const (
	vendorClassPrefix = "VENDOR_CLASS_"
	spawnPrefix       = "SPAWN_"
)

// vendorClassTest returns the test for a class that Kea derives from a vendor class. It also works for
// DHCPv6.
func vendorClassTest(vendor string) string {
	return `pkt.raw("vendor-class-identifier") == ` + expression.BytesLiteral(vendor)
}

// vendorClassTestOf is vendorClassTest for the class n. A DHCPv6 client can send one vendor class for each
// enterprise, so the test also checks those of the enterprises whose options the class sets.
func (t *translator) vendorClassTestOf(n *node, vendor string) string {
	tests := []string{vendorClassTest(vendor)}
	for _, o := range itemsOf(n, "option-data") {
		if enterprise, ok := enterpriseOf(textOf(o, "space")); ok && t.ipv6 {
			tests = appendOnce(tests,
				fmt.Sprintf("pkt6.vendor_class(%d) == %s", enterprise, expression.BytesLiteral(vendor)))
		}
	}
	return strings.Join(tests, " || ")
}

// speaker returns an expression translator for this file.
func (t *translator) speaker() *expression.Translator {
	s := &expression.Translator{
		Option: t.optionName, Member: t.memberTest, IPv6: t.ipv6,
		Textual: func(code int) bool { return textual(t.definitions.ByCode(uint8(code)).Type) },
	}
	s.Opaque = func(code int) bool {
		return !t.classesFirst && code >= 128 && !slices.ContainsFunc(t.forms, func(f definedOption) bool {
			return f.optionRef.name == dhcp4Space && int(f.code) == code && f.encapsulates != ""
		})
	}
	if t.ipv6 {
		s.Option = t.optionName6
		s.Textual = func(code int) bool { return textual(option6.ByCode(uint16(code)).Type) }
	}
	return s
}

// textual reports whether an option's value is text, or octets that may be text.
func textual(t option.Type) bool {
	return len(t.Fields) == 1 && (t.Fields[0].Kind == option.Text || t.Fields[0].Kind == option.Hex)
}

// optionName returns the code of an option and the name that tests use for it.
func (t *translator) optionName(word string) (int, string, error) {
	def, err := t.definitions.Find(t.ownCode(dhcp4Space, word))
	if err != nil {
		return 0, "", err
	}
	if def.Name == "" || def.Code == 0 {
		return int(def.Code), strconv.Itoa(int(def.Code)), nil
	}
	return int(def.Code), expression.TextLiteral(def.Name), nil
}

// optionName6 is optionName for DHCPv6.
func (t *translator) optionName6(word string) (int, string, error) {
	def, err := option6.Find(t.ownCode(dhcp6Space, word))
	if err != nil {
		return 0, "", err
	}
	if def.Name == "" {
		return int(def.Code), strconv.Itoa(int(def.Code)), nil
	}
	return int(def.Code), expression.TextLiteral(def.Name), nil
}

// ownCode returns the code of the option that the file defines under the name word, or else word unchanged.
func (t *translator) ownCode(in, word string) string {
	for _, f := range t.forms {
		if f.optionRef.name == in && f.optionForm.name == word {
			word = strconv.Itoa(int(f.code))
		}
	}
	return word
}

// memberTest returns the translation of member('NAME'), the test for class membership.
func (t *translator) memberTest(name string) (string, error) {
	switch {
	case t.classes.lost[name] != "":
		return "", fmt.Errorf("class %s was not imported", name)
	case t.classes.demanded[name]:
		return "", fmt.Errorf("class %s applies only in some subnets", name)
	case t.classes.ours[name] != "":
		return "member(" + expression.TextLiteral(t.classes.ours[name]) + ")", nil
	case t.isScope(name):
		return "true", nil
	case builtIn[name] != "":
		return builtIn[name], nil
	case strings.HasPrefix(name, vendorClassPrefix):
		return vendorClassTest(strings.TrimPrefix(name, vendorClassPrefix)), nil
	case strings.HasPrefix(name, spawnPrefix):
		return t.spawned(name)
	}
	return "", fmt.Errorf("class %s is not defined earlier in the file", name)
}

// valueOf returns our name for a class spawned by a template class, if that class remains a template.
func (t *translator) valueOf(name string) (string, bool) {
	rest, ok := strings.CutPrefix(name, spawnPrefix)
	for i := range len(rest) {
		if ok && rest[i] == '_' && t.classes.kept[rest[:i]] {
			return config.ClassOfValue(t.classes.ours[rest[:i]], rest[i+1:])
		}
	}
	return "", false
}

// spawned returns the test for a class spawned by a template class: SPAWN_TEMPLATE_value.
func (t *translator) spawned(name string) (string, error) {
	rest := strings.TrimPrefix(name, spawnPrefix)
	for i := range len(rest) {
		p, ok := t.classes.templates[rest[:i]]
		if !ok || rest[i] != '_' {
			continue
		}
		value := rest[i+1:]
		ours, good := config.ClassOfValue(t.classes.ours[rest[:i]], value)
		switch {
		case good && t.classes.kept[rest[:i]]:
			return "member(" + expression.TextLiteral(ours) + ")", nil
		case !p.IsText():
			return p.Close() + " == " + expression.BytesLiteral(value), nil
		case expression.ASCII(value):
			return p.Close() + " == " + expression.TextLiteral(value), nil
		}
	}
	return "", fmt.Errorf("class %s is not spawned by any earlier template class", name)
}

// nameClass assigns a class a name that is valid and unique in our configuration.
func (t *translator) nameClass(name string) string {
	out := cmp.Or(strings.TrimPrefix(cleanName(name), notPrefix), "class")
	for base, i := out[:min(len(out), 56)], 2; t.classes.taken[out]; i++ {
		out = fmt.Sprintf("%s-%d", base, i)
	}
	t.classes.taken[out] = true
	t.classes.ours[name] = out
	return out
}
