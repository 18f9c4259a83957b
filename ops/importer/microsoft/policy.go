package microsoft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
)

// Windows assigns BOOTP clients to a user class with the data bootpData. The name of that class depends on
// the language of the server. Kea's format has the built-in class bootp for these clients.
const (
	bootpData = "BOOTP.Microsoft"
	bootp     = "BOOTP"
	bootpTest = "member('BOOTP')"
)

// standardClasses holds the data of the classes that every Windows server has, by type and name.
var standardClasses = map[string]string{
	"Vendor Microsoft Windows 2000 Options":        "0x4d53465420352e30",
	"Vendor Microsoft Windows 98 Options":          "0x4d534654203938",
	"Vendor Microsoft Options":                     "0x4d534654",
	"User Default Routing and Remote Access Class": "0x525241532e4d6963726f736f6674",
	"User Default BOOTP Class":                     "0x424f4f54502e4d6963726f736f6674",
}

// anyWindows is the vendor class data of all Windows clients, which append a version to it.
const anyWindows = "MSFT"

// classTest returns the test for a vendor class or user class that the export defines. A * after the name
// also matches clients whose value only starts with the class data.
func (t *translator) classTest(kind, name string) (string, error) {
	name, more := strings.CutSuffix(name, "*")
	data, ok := octetsOf(t.classes[kind+" "+name])
	if !ok {
		return "", fmt.Errorf("the export does not define the %s class %s", strings.ToLower(kind), name)
	}
	if kind == "User" && string(data) == bootpData {
		return bootpTest, nil
	}
	code := map[string]int{"Vendor": 60, "User": 77}[kind]
	if more || string(data) == anyWindows {
		return fmt.Sprintf("substring(option[%d].hex, 0, %d) == 0x%x", code, len(data), data), nil
	}
	return fmt.Sprintf("option[%d].hex == 0x%x", code, data), nil
}

// guardOf returns the class of the clients that a value applies to: those of a policy, a vendor class, a user
// class, or a combination. It returns "" if the value applies to all clients.
func (t *translator) guardOf(at *element, vendor, user, policy string) (string, error) {
	var names, tests []string
	if policy != "" {
		names, tests = []string{policy}, []string{"member('" + policy + "')"}
	}
	for _, k := range [][2]string{{"Vendor", vendor}, {"User", user}} {
		if k[1] == "" {
			continue
		}
		test, err := t.classTest(k[0], k[1])
		if err != nil {
			return "", err
		}
		names, tests = append(names, k[1]), append(tests, test)
	}
	if len(names) == 0 || len(names) == 1 && policy != "" {
		return policy, nil
	}
	return t.class(at.Place, strings.Join(names, " "), strings.Join(tests, " and ")), nil
}

// class returns the name of the class with the given test, and creates the class if necessary.
func (t *translator) class(at importer.Place, name, test string) string {
	if known := t.byTest[test]; known != "" {
		return known
	}
	name = strings.NewReplacer("'", "", "*", "").Replace(name)
	for base, i := name, 2; t.named[name]; i++ {
		name = fmt.Sprintf("%s-%d", base, i)
	}
	t.named[name], t.byTest[test] = true, name
	v := &importer.Value{Place: at, Form: importer.Object}
	v.Set("name", importer.NewText(at, name))
	v.Set("test", importer.NewText(at, test))
	t.out.Add("client-classes", v)
	return name
}

// attributes maps the policy conditions that can be translated to the message fields that they test. Windows
// omits the first octet of an identifier, and uses the hardware address if the client sends no identifier.
var attributes = map[string][]string{
	"MacAddress":   {"pkt4.mac"},
	"RelayAgent":   {"option[82].hex"},
	"CircuitId":    {"relay4[1].hex"},
	"RemoteId":     {"relay4[2].hex"},
	"SubscriberId": {"relay4[6].hex"},
	"ClientId":     {"substring(option[61].hex, 1, all)", "pkt4.mac"},
}

// condition returns the tests for one attribute, whose values follow their comparators. A condition with NE
// is also true for clients that send no value to compare.
func (t *translator) condition(e *element, name string) ([]string, error) {
	var out, values []string
	comparator := ""
	end := func() {
		if len(values) > 0 {
			test := "(" + strings.Join(values, " or ") + ")"
			if comparator == "NE" {
				test = "not " + test
			}
			out, values = append(out, test), nil
		}
	}
	for _, i := range e.each(name) {
		if i.text == "" {
			continue
		}
		if word := strings.ToUpper(i.text); word == "EQ" || word == "NE" {
			end()
			comparator = word
			continue
		}
		if comparator == "" {
			return nil, fmt.Errorf("%s has no comparator EQ or NE", name)
		}
		test, err := t.comparison(name, i.text)
		if err != nil {
			return nil, err
		}
		values = append(values, test)
	}
	end()
	return out, nil
}

// comparison returns the test for one value of an attribute. The value may begin or end with a *.
func (t *translator) comparison(name, value string) (string, error) {
	if kind, ok := strings.CutSuffix(name, "Class"); ok {
		return t.classTest(kind, value)
	}
	rest, more := strings.CutSuffix(value, "*")
	rest, before := strings.CutPrefix(rest, "*")
	octets, ok := octetsOf(rest)
	if !ok || more && before {
		return "", fmt.Errorf("%s %.60q is not a list of octets with an optional * at one end", name, value)
	}
	var tests []string
	for _, of := range attributes[name] {
		switch {
		case more:
			of = fmt.Sprintf("substring(%s, 0, %d)", of, len(octets))
		case before:
			of = fmt.Sprintf("substring(%s, -%d, all)", of, len(octets))
		}
		tests = append(tests, fmt.Sprintf("%s == 0x%x", of, octets))
	}
	if len(tests) == 2 {
		return fmt.Sprintf("(option[61].exists and %s or not option[61].exists and %s)", tests[0], tests[1]), nil
	}
	return tests[0], nil
}

// policyTest returns the test for the clients of a policy.
func (t *translator) policyTest(e *element) (string, error) {
	if e.get("Fqdn").text != "" {
		return "", errors.New("conditions on the client's name (Fqdn) cannot be converted")
	}
	var all []string
	for _, name := range []string{
		"VendorClass", "UserClass", "MacAddress", "ClientId", "RelayAgent", "CircuitId", "RemoteId", "SubscriberId",
	} {
		tests, err := t.condition(e, name)
		if err != nil {
			return "", err
		}
		all = append(all, tests...)
	}
	if len(all) == 0 {
		return "", errors.New("the policy has no condition")
	}
	by := " or "
	if t.oneOf(e.get("Condition"), "OR", "AND") == "AND" {
		by = " and "
	}
	return strings.Join(all, by), nil
}

// policyRange is an address range for the clients of a policy. If class is empty, no client gets the
// addresses.
type policyRange struct {
	config.AddrRange
	at    importer.Place
	class string
}

// policies translates the policies of the server or a scope, and returns their ranges. Their options are
// added to obj in the order in which Windows processes the policies.
func (t *translator) policies(e *element, obj *importer.Value) []policyRange {
	list := e.all("Policies", "Policy")
	order := make(map[*element]uint64)
	for _, p := range list {
		order[p] = t.numberOf(p.get("ProcessingOrder"), uint64(len(list)))
	}
	slices.SortStableFunc(list, func(a, b *element) int { return cmp.Compare(order[a], order[b]) })
	active := t.isOn(e.get("ActivatePolicies"), true)
	var out []policyRange
	for _, p := range list {
		p.Element = e.Element + ": policy " + p.get("Name").text
		out = append(out, t.policy(p, obj, t.isOn(p.get("Enabled"), true) && active)...)
	}
	return out
}

// policy translates one policy. If the policy is not imported, no client gets the addresses in its ranges.
func (t *translator) policy(p *element, obj *importer.Value, counts bool) []policyRange {
	var ranges []policyRange
	for _, x := range p.all("IPRanges", "IPRange") {
		r, err := config.ParseAddrRange(x.get("StartRange").text + "-" + x.get("EndRange").text)
		if err != nil {
			t.Lose(importer.Range, x.Place, "this is not a range of addresses", "correct the value")
			continue
		}
		x.Element = p.Element + ": range"
		ranges = append(ranges, policyRange{AddrRange: r, at: x.Place})
	}
	if len(ranges) == 0 && isIdle(p, counts) {
		t.Say(p.Place, importer.Imported, "the policy changes no answer", "")
		p.useAll()
		return nil
	}
	test, err := t.policyTest(p)
	if !counts {
		err = errors.New("the policy is disabled")
	}
	if err != nil {
		why := err.Error()
		if len(ranges) > 0 {
			why += "; its ranges were omitted, so that they are not open to all clients"
		}
		t.Lose(importer.Class, p.Place, why, "if you need the policy, write a class with its conditions")
		for _, r := range ranges {
			t.Had(importer.Range, r.at, false)
		}
		return ranges
	}
	_, shared := t.byTest[test]
	name := t.class(p.Place, p.get("Name").text, test)
	if name != bootp {
		t.Had(importer.Class, p.Place, shared) // A successful import of a new class overrides this.
	}
	for i := range ranges {
		ranges[i].class = name
	}
	t.setForClass(p, obj, "51", func(to *importer.Value) { t.leaseDuration(p, to, name) })
	t.options(p, obj, name)
	if suffix := p.get("DnsSuffix"); suffix.text != "" {
		suffix.Element = p.Element + ": DnsSuffix"
		t.SayFor(importer.ForOthers, suffix.Place, importer.Omitted,
			"all clients of a subnet have their names in the same domain",
			"give these clients a subnet of their own, with ddns: {domain: "+suffix.text+"}")
	}
	return ranges
}

// isIdle reports whether a policy sets nothing, or is disabled and sets only a lease time.
func isIdle(p *element, enabled bool) bool {
	options := p.all("OptionValues", "OptionValue")
	if !enabled {
		return !slices.ContainsFunc(options, func(o *element) bool { return standardCode(o) != "51" })
	}
	return len(options) == 0 && p.get("LeaseDuration").text == "" && p.get("DnsSuffix").text == ""
}
