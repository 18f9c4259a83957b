package change

import (
	"bytes"
	"cmp"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/storage/config"
)

// Links finds the links whose clients a change cannot affect. A link is edited if its own part of the
// configuration differs. Links are joined if one message can lead to either of them, and an edit touches all
// joined links. CompareLinks finds what the configurations show, and the caller adds what the clients show.
//
// Links are identified by their names, which both configurations share.
type Links struct {
	both [2]*config.Compiled
	// all is set if every link is touched.
	all             bool
	edited, touched map[string]bool
	// parent leads from a link to the link that stands for all links that are joined with it.
	parent map[string]string
	// domains has the DNS domains in which names may pass to other clients.
	domains map[string]bool
	// servers has the shared server identifiers that only one configuration has.
	servers map[netip.Addr]bool
	// devices holds the global reservations that only one of the configurations has.
	devices []*config.Compiled
}

// CompareLinks compares two configurations. Whole parts are compared, so that no key can be forgotten.
func CompareLinks(old, next *config.Compiled) *Links {
	t := &Links{
		both:    [2]*config.Compiled{old, next},
		all:     !sameSite(old, next),
		edited:  map[string]bool{},
		touched: map[string]bool{},
		parent:  map[string]string{},
		domains: map[string]bool{},
		servers: map[netip.Addr]bool{},
	}
	t.compareLinks()
	t.compareGlobalHosts()
	t.compareNamedHosts()
	if !t.all {
		t.joinOverlapping()
		t.joinWays()
	}
	return t
}

// sameSite reports whether everything is equal that is not per link, and no limit connects the links.
func sameSite(old, next *config.Compiled) bool {
	was, is := *old.Config.TextOf(""), *next.Config.TextOf("")
	was.OptionDefinitions, is.OptionDefinitions = old.Config.OptionDefinitions, next.Config.OptionDefinitions
	was.OptionSpaces, is.OptionSpaces = old.Config.OptionSpaces, next.Config.OptionSpaces
	for _, c := range []*config.Config{&was, &is} {
		c.Subnets = nil
		c.SharedNetworks = nil
		c.Reservations = nil
	}
	return old.Quotas == nil && same(&was, &is) && reflect.DeepEqual(siteFacts(old), siteFacts(next))
}

// siteFacts returns the facts about the whole site that a single subnet or reservation can change.
func siteFacts(c *config.Compiled) []any {
	everywhere := func(classes []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(classes), func(name string) bool {
			return !c.IsClassOn(nil, name)
		}), "\n")
	}
	return []any{
		everywhere(c.Named), everywhere(c.ReservingTemplates), c.ReservesClasses(), c.Patient, c.Pressure,
		c.Probes(), c.Boots,
		c.Config.ServesWithoutQuorum(), len(c.NameDomains()) > 0, c.NamePrefixes(),
	}
}

// same reports whether two configurations, or parts of them, are stored as the same text. That ignores the
// difference between an empty list and none, which the log does not keep.
func same(a, b *config.Config) bool {
	if reflect.DeepEqual(a, b) { // That is quicker.
		return true
	}
	x, errA := a.Marshal()
	y, errB := b.Marshal()
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

// editedParts returns the named parts of next whose own settings or classes differ. They concern all links of
// the part.
func editedParts(old, next *config.Config) map[string]bool {
	edited := map[string]bool{}
	for i := range next.Parts {
		name := next.Parts[i].Name
		was, is := old.TextOf(name), next.TextOf(name)
		edited[name] = !same(&config.Config{Settings: was.Settings, Classes: was.Classes},
			&config.Config{Settings: is.Settings, Classes: is.Classes})
	}
	return edited
}

// ownKeysOf returns a function that returns the subnets and the shared network of a link.
func ownKeysOf(c *config.Compiled) func(link string) *config.Config {
	networks := map[netip.Prefix][]config.SharedNetwork{}
	for i := range c.Config.SharedNetworks {
		for _, p := range c.Config.SharedNetworks[i].Subnets {
			networks[p] = c.Config.SharedNetworks[i : i+1]
		}
	}
	part := new(config.Config)
	return func(link string) *config.Config {
		part.Subnets = part.Subnets[:0]
		part.SharedNetworks = nil
		for _, sub := range subnetsOf(c, link) {
			if !sub.Delegates {
				part.Subnets = append(part.Subnets, *sub.Subnet)
				part.SharedNetworks = networks[sub.Prefix]
			}
		}
		return part
	}
}

func subnetsOf(c *config.Compiled, link string) []*config.CompiledSubnet {
	if l, ok := c.Link(link); ok {
		return l.Subnets
	}
	return nil
}

// compareLinks finds the edited links.
func (t *Links) compareLinks() {
	old, next := t.both[0], t.both[1]
	before, after := ownKeysOf(old), ownKeysOf(next)
	edited := editedParts(old.Config, next.Config)
	compare := func(link string) {
		was, is := before(link), after(link)
		if len(is.Subnets) > 0 && edited[is.Subnets[0].Part] {
			t.edited[link] = true
			t.noteSharedValues(link)
			return
		}
		if same(was, is) {
			return
		}
		t.edited[link] = true
		for _, part := range []*config.Config{was, is} {
			for i := range part.Subnets {
				clearValues(&part.Subnets[i].Settings)
			}
		}
		if !same(was, is) {
			t.noteSharedValues(link)
		}
	}
	for _, l := range old.Links {
		compare(l.Name)
	}
	for _, l := range next.Links {
		if _, known := old.Link(l.Name); !known {
			compare(l.Name)
		}
	}
}

// noteSharedValues notes the domains and the server identifiers of an edited link, which other links can use.
func (t *Links) noteSharedValues(link string) {
	for i, c := range t.both {
		for _, sub := range subnetsOf(c, link) {
			t.domains[sub.Effective.NameDomain] = true
			if a := sub.SharedIdentifier(); a.IsValid() && !t.both[1-i].IsSharedIdentifier(a) {
				t.servers[a] = true
				t.JoinAt(link, a)
			}
		}
	}
}

// compareNamedHosts touches the links whose pools gain or lose an address, because any link names a server
// there.
func (t *Links) compareNamedHosts() {
	old, next := t.both[0], t.both[1]
	for _, p := range old.AllPools() {
		if !slices.Equal(old.HostsIn(p.Range), next.HostsIn(p.Range)) {
			t.Touch(p.Subnet.Link.Name)
		}
	}
}

// compareGlobalHosts edits the links of the global reservations that differ, and notes their devices.
func (t *Links) compareGlobalHosts() {
	var texts [2][]string
	count := map[string]int{}
	for i, c := range t.both {
		for j := range c.Config.Reservations {
			text, err := (&config.Config{Reservations: c.Config.Reservations[j : j+1]}).Marshal()
			t.all = t.all || err != nil
			texts[i] = append(texts[i], string(text))
			count[texts[i][j]]++ // A valid configuration has no reservation twice.
		}
	}
	for i, c := range t.both {
		var devices []config.Reservation
		for j, text := range texts[i] {
			if count[text] < len(t.both) {
				devices = append(devices, t.editHost(&c.Config.Reservations[j]))
			}
		}
		t.addDevices(devices)
	}
}

// editHost edits the links of the address and the prefix of r, and returns a reservation for the same device.
func (t *Links) editHost(r *config.Reservation) config.Reservation {
	for _, c := range t.both {
		for _, a := range []netip.Addr{r.Address, r.Prefix.Addr()} {
			if sub, ok := c.SubnetOf(a); ok {
				t.edited[sub.Link.Name] = true
			}
		}
	}
	return config.Reservation{Hardware: r.Hardware, ClientID: r.ClientID, DUID: r.DUID, Hostname: "edited"}
}

// addDevices compiles reservations, so that the usual look-up finds their clients. That fails if one is for a
// place or a class, and so for any client.
func (t *Links) addDevices(devices []config.Reservation) {
	if len(devices) == 0 {
		return
	}
	c, problems := config.Compile(&config.Config{
		Subnets:      []config.Subnet{{Prefix: netip.MustParsePrefix("192.0.2.0/24")}},
		Reservations: devices,
	})
	if len(problems) > 0 {
		t.all = true
		return
	}
	t.devices = append(t.devices, c)
}

// joinOverlapping joins the links that share addresses, such as a pool of prefixes and a subnet in it.
func (t *Links) joinOverlapping() {
	var all []*config.CompiledSubnet
	for _, l := range slices.Concat(t.both[0].Links, t.both[1].Links) {
		all = append(all, l.Subnets...)
	}
	slices.SortFunc(all, func(a, b *config.CompiledSubnet) int {
		return cmp.Or(a.Prefix.Addr().Compare(b.Prefix.Addr()), a.Prefix.Bits()-b.Prefix.Bits())
	})
	var outer *config.CompiledSubnet
	for _, sub := range all {
		if outer == nil || !outer.Prefix.Overlaps(sub.Prefix) {
			outer = sub
		}
		t.Join(outer.Link.Name, sub.Link.Name)
	}
}

// joinWays joins the links that share a relay agent, an interface, an interface ID or a shared network.
func (t *Links) joinWays() {
	for _, c := range t.both {
		for _, sub := range c.Subnets() {
			link := sub.Link.Name
			for _, a := range sub.Relays {
				t.JoinAt(link, a)
			}
			for _, name := range sub.Interfaces {
				t.JoinInterface(link, name)
			}
			for _, id := range sub.InterfaceIDs {
				t.JoinInterfaceID(link, id)
			}
			if twin := sub.Link.Twin; twin != nil {
				t.Join(link, twin.Name)
			}
		}
	}
	// The order in the file decides between the subnets that share a way.
	was, is := t.order(t.both[0]), t.order(t.both[1])
	for group := range was {
		if !slices.Equal(was[group], is[group]) {
			t.Touch(group)
		}
	}
}

// order returns the subnets of each group of joined links, in the order of the file.
func (t *Links) order(c *config.Compiled) map[string][]netip.Prefix {
	groups := map[string][]netip.Prefix{}
	for i := range c.Config.Subnets {
		sub, _ := c.Subnet(c.Config.Subnets[i].Prefix)
		group := t.group(sub.Link.Name)
		groups[group] = append(groups[group], sub.Prefix)
	}
	return groups
}

// group returns the link that stands for all links that are joined with link.
func (t *Links) group(link string) string {
	parent, joined := t.parent[link]
	if !joined {
		return link
	}
	t.parent[link] = t.group(parent)
	return t.parent[link]
}

// Join records that a change of either link can affect the clients of the other.
func (t *Links) Join(a, b string) {
	a = t.group(a)
	b = t.group(b)
	if a != b {
		t.parent[a] = b
	}
}

// joinFirst joins a link with subnets that share a way. The first is enough, because joinWays joins the rest.
func (t *Links) joinFirst(link string, subnets []*config.CompiledSubnet) {
	if len(subnets) > 0 {
		t.Join(link, subnets[0].Link.Name)
	}
}

// JoinAt joins a link with the links that address a can select, also as the address of a relay agent.
func (t *Links) JoinAt(link string, a netip.Addr) {
	for _, c := range t.both {
		if sub, ok := c.SubnetOf(a); ok {
			t.Join(link, sub.Link.Name)
		}
		t.joinFirst(link, c.BehindRelay(a))
	}
}

// JoinInterface joins a link with the links that list an interface.
func (t *Links) JoinInterface(link, name string) {
	for _, c := range t.both {
		t.joinFirst(link, c.OnInterface(name))
	}
}

// JoinInterfaceID joins a link with the links that list an interface ID.
func (t *Links) JoinInterfaceID(link string, id []byte) {
	for _, c := range t.both {
		t.joinFirst(link, c.WithInterfaceID(id))
	}
}

// Touch records that the change can affect a client of a link.
func (t *Links) Touch(link string) { t.touched[link] = true }

// TouchAll records that the change can affect any client.
func (t *Links) TouchAll() { t.all = true }

// All reports whether the change is known to touch every link.
func (t *Links) All() bool { return t.all }

// Edited reports whether the link's own part of the configuration differs.
func (t *Links) Edited(link string) bool { return t.edited[link] }

// EditsServer reports whether a is a shared server identifier in only one of the configurations.
func (t *Links) EditsServer(a netip.Addr) bool { return t.servers[a] }

// EditsGlobalHosts reports whether the global reservations differ. They apply on every link.
func (t *Links) EditsGlobalHosts() bool { return len(t.devices) > 0 }

// EditsHostOf reports whether a global reservation that differs matches a client. identity returns the
// client's identifiers under a configuration.
func (t *Links) EditsHostOf(identity func(*config.Compiled) config.ClientIdentity) bool {
	return slices.ContainsFunc(t.devices, func(c *config.Compiled) bool {
		id := identity(c)
		_, found := c.Links[0].ReservationFor(&id)
		return found
	})
}

// EditsNamesOn reports whether the change can affect which DNS names the clients of a link get.
func (t *Links) EditsNamesOn(l *config.Link) bool {
	return slices.ContainsFunc(l.Subnets, func(sub *config.CompiledSubnet) bool {
		domain := sub.Effective.NameDomain
		return domain != "" && (t.domains[domain] || t.EditsGlobalHosts())
	})
}

// Untouched returns the links of the old configuration whose clients the change cannot affect.
func (t *Links) Untouched() map[*config.Link]bool {
	if t.all {
		return nil
	}
	groups := map[string]bool{}
	for _, links := range []map[string]bool{t.edited, t.touched} {
		for link := range links {
			groups[t.group(link)] = true
		}
	}
	untouched := map[*config.Link]bool{}
	for _, l := range t.both[0].Links {
		if !groups[t.group(l.Name)] {
			untouched[l] = true
		}
	}
	return untouched
}
