package importer_test

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
	"port67/storage/config"
)

// windowsExempt holds the changes of testdata/windows.xml that mean nothing to clients.
var windowsExempt = map[string]string{
	"DHCPServer/MajorVersion":   "the version of Windows",
	"DHCPServer/MinorVersion":   "the version of Windows",
	"IPv4/NpsUnreachableAction": "it applies only with NapEnabled, which is reported",
	"Scope/NapProfile":          "it applies only with NapEnable, which is reported",
	"Leases":                    "the report names the leases as a whole, and --leases reads them",

	"Class/Description":             "a text for operators",
	"Policy/Description":            "a text for operators",
	"OptionDefinition/Name":         "a text for operators; values name their option by its code",
	"OptionDefinition/Description":  "a text for operators",
	"OptionDefinition/DefaultValue": "the console proposes this value, but the server does not send it",

	"IPv4/ConflictDetectionAttempts: other value": "any number of pings above 0 turns the probe on",
	"Reservation/Type: Dhcp":                      "a device that uses DHCP sends no BOOTP requests",
	"Scope/LeaseDuration: removed":                "option 51 of the scope has the same value",
}

// windowsDefaults holds the elements whose removal means nothing, because the importer assumes their values.
// The option 51 repeats the LeaseDuration of its scope.
var windowsDefaults = []string{
	"<NapEnabled>false<", "<NapEnable>false<", "<ActivatePolicies>true<", "<Enabled>true<", "<Condition>OR<",
	"<State>Active<", "<MaxBootpClients>4294967295<", "<Delay>0<", "<Type>Both</Type> <Description>",
	"<Type>User<", "<OptionValue> <OptionId>51</OptionId> <Value>86400<",
}

// windowsLost holds the elements of the sample that the import omits as a whole, by the text that they begin
// with. The omission of any other element does not excuse its children.
var windowsLost = []string{"<IPv6>", "<Policy> <Name>by name<", "<OptionValue> <OptionId>81<"}

// windowsAlternatives holds another valid value for the values that do not end in a number.
var windowsAlternatives = map[string][]string{
	"true": {"false"}, "false": {"true"}, "EQ": {"NE"}, "NE": {"EQ"}, "AND": {"OR"}, "OR": {"AND"},
	"Active": {"Inactive"}, "Both": {"Dhcp", "Bootp"}, "Allow": {"Deny"}, "Deny": {"Allow"},
	"User": {"Vendor"}, "Vendor": {"User"}, "IPv4Address": {"String"}, "Word": {"DWord"},
}

func TestEffects_Windows(t *testing.T) {
	sample, err := os.ReadFile("testdata/windows.xml")
	if err != nil {
		t.Fatal(err)
	}
	before, after, _ := strings.Cut(string(sample), "<!-- more filters -->")
	var filters strings.Builder // They only make the list long, so they are not changed.
	for i := range 100 {
		fmt.Fprintf(&filters, "<Filter><List>Deny</List><MacAddress>02-67-00-00-01-%02d</MacAddress></Filter>\n", i)
	}
	isFiller := func(c change) bool { return len(before) <= c.start && c.start < len(before)+filters.Len() }
	effects{
		read:    readForFirmware,
		sample:  before + filters.String() + after,
		changes: func(sample string) []change { return slices.DeleteFunc(windowsChanges(t, sample), isFiller) },
		exempt:  windowsExempt,
	}.check(t)
}

// readForFirmware imports an export, and removes option 66 from the result. UEFI firmware does not read this
// option, so the option has its full effect only through next-server.
func readForFirmware(src []byte) (*kea.Imported, error) {
	in, err := microsoft.Import("dhcp.xml", src)
	if err != nil {
		return nil, err
	}
	remove := func(s *config.Settings) {
		s.Options = slices.DeleteFunc(s.Options, func(o config.Option) bool { return o.Code == 66 })
		s.Guarded = slices.DeleteFunc(s.Guarded, func(o config.GuardedOption) bool { return o.Code == 66 })
	}
	remove(&in.Config.Settings)
	for i := range in.Config.Subnets {
		subnet := &in.Config.Subnets[i]
		remove(&subnet.Settings)
		for j := range subnet.Reservations {
			remove(&subnet.Reservations[j].Settings)
		}
	}
	return in, nil
}

// openElement is an XML element whose end has not been read.
type openElement struct {
	name           string
	start, content int // the offsets of its start tag, and after that tag
}

// windowsChanges removes each element, gives each container an unknown child, and gives each other element
// an invalid value and other valid values.
func windowsChanges(t *testing.T, sample string) []change {
	var out []change
	var open []openElement
	for d := xml.NewDecoder(strings.NewReader(sample)); ; {
		before := int(d.InputOffset())
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		switch tag := token.(type) {
		case xml.StartElement:
			open = append(open, openElement{tag.Name.Local, before, int(d.InputOffset())})
		case xml.EndElement:
			out = append(out, changesOfLast(sample, open, before, int(d.InputOffset()))...)
			open = open[:len(open)-1]
			if tag.Name.Local == "OptionId" && open[len(open)-1].name == "OptionValue" {
				parent := &open[len(open)-1]
				_, code, _ := strings.Cut(sample[parent.content:before], "<OptionId>")
				parent.name = open[len(open)-3].name + " option " + code
			}
		}
	}
}

// changesOfLast returns the changes of the last open element, whose end tag is sample[from:to].
func changesOfLast(sample string, open []openElement, from, to int) []change {
	e := open[len(open)-1]
	text := sample[e.content:from]
	if text == "" {
		return nil
	}
	base := change{element: windowsName(open), start: e.start}
	for _, parent := range open {
		if beginsWithOneOf(sample[parent.start:], windowsLost) {
			base.parents = append(base.parents, parent.start)
		}
	}
	var out []change
	add := func(how string, from, to int, text string) {
		c := base
		c.how, c.from, c.to, c.text = how, from, to, text
		out = append(out, c)
	}
	if !beginsWithOneOf(sample[e.start:], windowsDefaults) {
		add(removed, e.start, to, "")
	}
	if strings.Contains(text, "<") {
		base.start = from // An entry for another child does not name the new child.
		add(surplus, from, from, "<Novelty>on</Novelty>")
		return out
	}
	add("invalid value", e.content, from, "what?")
	for _, other := range otherValues(text) {
		how := otherValue
		if len(windowsAlternatives[text]) > 1 {
			how = other
		}
		add(how, e.content, from, other)
	}
	return out
}

// beginsWithOneOf reports whether text has one of the prefixes, in which a space stands for any white space.
func beginsWithOneOf(text string, prefixes []string) bool {
	head := strings.Join(strings.Fields(text[:min(200, len(text))]), " ")
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(head, prefix) })
}

// windowsName names the last open element by its parent and its own name. All parts of Leases have one name.
func windowsName(open []openElement) string {
	if slices.ContainsFunc(open, func(e openElement) bool { return e.name == "Leases" }) {
		return "Leases"
	}
	return open[max(0, len(open)-2)].name + "/" + open[len(open)-1].name
}

// otherValues returns valid values that differ from text: its alternatives, or text with another last digit.
func otherValues(text string) []string {
	if others := windowsAlternatives[text]; others != nil {
		return others
	}
	i := strings.LastIndexAny(text, "0123456789")
	if i < 0 {
		return []string{"x" + text}
	}
	return []string{text[:i] + string(text[i]^1) + text[i+1:]}
}
