package microsoft

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/config/blocklist"
)

// This file converts the MAC filters. Windows serves no client on the deny list, even if the allow list has
// it too. If the allow list is enabled, Windows serves no client that the list lacks. The filters apply only
// to DHCPv4, and by default only to Ethernet. Sources: "Enable and Configure MAC Address Filtering" in the
// help of the DHCP console, and "How to configure Link Layer based filtering" by Microsoft's DHCP team.

const (
	denyList  = "Deny"
	allowList = "Allow"

	ethernetLen = 6

	// vendorsClass is the class of the allowed vendor prefixes, and unlistedClass the class of the clients that
	// the allow list lacks.
	vendorsClass  = "allowed-vendors"
	unlistedClass = "outside-allow-list"
	// vendorsPerClass is the number of the longest prefixes that fit into the size limit of an expression.
	vendorsPerClass = 220
	// unlistedTest is true for a DHCPv4 client on Ethernet that has no reservation. Only one message of a
	// DHCPv6 client may lack the DUID (RFC 9915 §18.2.6).
	unlistedTest = `!member('known') && pkt.htype == 1 && size(pkt6.duid) == 0 && ` +
		`pkt.type != 'INFORMATION-REQUEST'`
)

// filter is an entry of the allow list or the deny list.
type filter struct {
	at          importer.Place
	id          blocklist.Identifier
	description string
}

// filters adds the allow and deny lists to c, which is the result of the other elements. It returns an error
// if they exceed a limit, because a part of a list would serve or refuse the wrong devices.
func (t *translator) filters(c *config.Config) error {
	e := t.root.get("Filters")
	lists := t.filterLists(e)
	names := blocklist.NamesIn(c)
	allows := t.isEnabled(e.get(allowList), len(lists[allowList]))
	denies := t.isEnabled(e.get(denyList), len(lists[denyList]))
	if !allows && !denies {
		return nil
	}
	allowed := t.readFilters(lists[allowList], allows, "no device is allowed by it")
	denied := t.readFilters(lists[denyList], denies, "no device is blocked by it")
	if allows {
		t.allow(c, names, e.get(allowList), allowed)
		t.reportUnlisted(c, allowed, denied)
	}
	if len(denied) > 0 {
		t.deny(c, names, e.get(denyList), denied)
	}
	if problems := c.Validate(); len(problems) > 0 {
		return fmt.Errorf("%s:%d: the MAC filters are too many for one configuration (%s: %s): remove "+
			"filters that you do not need, or combine them into vendor prefixes", e.File, e.Line,
			problems[0].Path, problems[0].Text)
	}
	return nil
}

// filterLists returns the Filter elements of e by their list.
func (t *translator) filterLists(e *element) map[string][]*element {
	lists := map[string][]*element{}
	for _, f := range t.root.all(e.name, "Filter") {
		f.Element = "filter " + humanize.Abbreviate(f.get("MacAddress").text, 40)
		switch list := f.get("List").text; {
		case strings.EqualFold(list, allowList):
			lists[allowList] = append(lists[allowList], f)
		case strings.EqualFold(list, denyList):
			lists[denyList] = append(lists[denyList], f)
		default:
			t.Say(f.Place, importer.Omitted, "List is neither Allow nor Deny", "correct the value")
		}
	}
	return lists
}

// isEnabled reads the switch of a list with n filters, and reports the filters if the list is disabled.
func (t *translator) isEnabled(e *element, n int) bool {
	e.Element = strings.ToLower(e.name) + " list"
	switch {
	case strings.EqualFold(e.text, "true"):
		return true
	case !strings.EqualFold(e.text, "false") && (e.text != "" || n > 0):
		t.Say(e.Place, importer.Omitted, e.name+" is neither true nor false, so the list bars no device",
			"correct the value")
	case n > 0:
		t.SayFor(importer.ForOthers, e.Place, importer.Changed,
			"the list is disabled, so Windows ignores its "+describeCount(n, "filter", "filters"),
			"to use it, enable the list and export again")
	}
	return false
}

// readFilters returns the valid filters of an enabled list. loss is the effect of an invalid filter.
func (t *translator) readFilters(list []*element, enabled bool, loss string) (out []filter) {
	if !enabled {
		return nil
	}
	lines := map[blocklist.Identifier]int{}
	for _, f := range list {
		id, ok := filterIdentifier(f.get("MacAddress").text)
		switch line, isRepeated := lines[id]; {
		case !ok:
			t.Say(f.Place, importer.Omitted, "this is not an Ethernet address, or the start of one followed by *, "+
				"so "+loss, "correct the value")
		case isRepeated:
			t.Say(f.Place, importer.Changed, fmt.Sprintf("the filter in line %d has the same address, and only its "+
				"description is kept", line), "")
		default:
			lines[id] = f.Line
			out = append(out, filter{f.Place, id, blocklist.CleanReason(f.get("Description").text)})
		}
	}
	return out
}

// filterIdentifier parses the address of a filter.
func filterIdentifier(text string) (blocklist.Identifier, bool) {
	if blocklist.IsPattern(text) {
		id, err := blocklist.ParsePrefix(text)
		return id, err == nil
	}
	octets, ok := octetsOf(text)
	return blocklist.Identifier{Value: string(octets)}, ok && len(octets) == ethernetLen
}

// deny adds a block for each filter.
func (t *translator) deny(c *config.Config, names blocklist.Names, list *element, filters []filter) {
	c.Classes = slices.Grow(c.Classes, len(filters))
	for _, f := range filters {
		reason := []rune(f.description)
		if len(reason) > blocklist.ReasonMax {
			reason = reason[:blocklist.ReasonMax]
			t.Say(f.at, importer.Changed, fmt.Sprintf("the description was cut to %d characters", len(reason)), "")
		}
		c.Classes = append(c.Classes, names.NewClass(f.id, strings.TrimSpace(string(reason))))
	}
	t.Say(list.Place, importer.Changed, "converted to "+describeCount(len(filters), "block", "blocks")+
		"; a block applies to DHCPv6 too", "dhcpctl block list shows the blocks")
}

// allow adds a global reservation for each allowed card, and a class that ignores the other clients.
func (t *translator) allow(c *config.Config, names blocklist.Names, list *element, filters []filter) {
	vendors := map[int][]filter{} // by the length of the prefix
	cards := 0
	for _, f := range filters {
		if f.id.IsPrefix {
			vendors[len(f.id.Value)] = append(vendors[len(f.id.Value)], f)
			continue
		}
		c.Reservations = append(c.Reservations, config.Reservation{Hardware: [][]byte{[]byte(f.id.Value)}})
		t.Note(fmt.Sprintf("hardware: %q", f.id), f.description)
		cards++
	}
	test := unlistedTest
	for _, length := range slices.Sorted(maps.Keys(vendors)) {
		for some := range slices.Chunk(vendors[length], vendorsPerClass) {
			class := t.allowedVendors(names.Take(vendorsClass), some)
			c.Classes = append(c.Classes, class)
			test += " && !member('" + class.Name + "')"
		}
	}
	name := names.Take(unlistedClass)
	c.Classes = append(c.Classes, config.Class{Name: name, Test: test, Ignore: true})
	t.Say(list.Place, importer.Changed, fmt.Sprintf("converted to %s and %s; the class %s ignores the other "+
		"DHCPv4 clients, but every device with a reservation is allowed too",
		describeCount(cards, "global reservation", "global reservations"),
		describeCount(len(filters)-cards, "allowed vendor prefix", "allowed vendor prefixes"), name),
		"to allow a device, run dhcpctl reservation add --subnet global --hardware ADDRESS")
}

// allowedVendors returns the class of the clients with one of the prefixes, which have the same length.
func (t *translator) allowedVendors(name string, prefixes []filter) config.Class {
	var values, notes []string
	for _, f := range prefixes {
		values = append(values, "'"+config.FormatHardware([]byte(f.id.Value))+"'")
		if f.description != "" {
			notes = append(notes, f.id.String()+" "+f.description)
		}
	}
	t.Note("name: "+name, strings.Join(notes, "; "))
	return config.Class{Name: name, Test: fmt.Sprintf("hex(substring(pkt.chaddr, 0, %d), ':') in [%s]",
		len(prefixes[0].id.Value), strings.Join(values, ", "))}
}

// reportUnlisted reports the reserved cards that are on neither list. The allow list bars them in Windows,
// but their reservations allow them here.
func (t *translator) reportUnlisted(c *config.Config, allowed, denied []filter) {
	listed := map[blocklist.Identifier]bool{}
	for _, f := range slices.Concat(allowed, denied) {
		listed[f.id] = true
	}
	isListed := func(id blocklist.Identifier) bool { return listed[id] }
	unlisted := map[netip.Addr]string{}
	for i := range c.Subnets {
		for j := range c.Subnets[i].Reservations {
			r := &c.Subnets[i].Reservations[j]
			if len(r.Hardware) > 0 && !slices.ContainsFunc(blocklist.OfCard(string(r.Hardware[0])), isListed) {
				unlisted[r.Address] = config.FormatHardware(r.Hardware[0])
			}
		}
	}
	for _, scope := range t.root.all("Scopes", "Scope") {
		for _, r := range scope.all("Reservations", "Reservation") {
			address, _ := netip.ParseAddr(r.get("IPAddress").text)
			card := unlisted[address]
			if card == "" {
				continue
			}
			at := r.get("ClientId").Place
			at.Element = "allow list for " + card
			t.Say(at, importer.Omitted, "Windows does not serve this device, because the allow list lacks it, but "+
				"its reservation allows it here", "to bar it, run dhcpctl block add "+card)
		}
	}
}

// describeCount returns a number with its noun.
func describeCount(n int, one, many string) string {
	return humanize.Count(n) + " " + humanize.Plural(n, one, many)
}
