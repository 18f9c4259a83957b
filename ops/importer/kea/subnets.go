package kea

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
)

// network translates a shared network with its subnets.
func (t *translator) network(n *node, above level) {
	if len(itemsOf(n, t.subnets())) == 0 {
		t.say(n, importer.Imported, "the shared network has no subnets, so it is not needed", "")
		return
	}
	name, at := t.text(n, "name")
	k := &network{at: n, name: cleanName(name)}
	switch {
	case at == nil:
		k.name = fmt.Sprintf("network-%d", len(t.draft.networks)+1)
		t.remarkOn(n, n.element, "the shared network has no name, so it was named "+k.name)
	case k.name != name:
		t.changed(at,
			"renamed to "+k.name+": names can contain only letters, digits, hyphens, underscores and dots", "")
	default:
		t.taken(at)
	}
	l := t.settingsOf(n, &k.settings, above)
	t.pingCheckIn(n, &k.settings)
	if l.global != above.global {
		k.global = &l.global
	}
	t.matchClientID(n, &k.settings, &l, false)
	var kept bool
	if k.classes, kept = t.guard(n, &l); !kept {
		t.omitGuarded(n)
		return
	}
	k.classes = t.beforeHosts(k.classes)
	t.allocator(n, &l, "in each subnet")
	t.demand(n, &k.settings)
	t.draft.networks = append(t.draft.networks, k)
	k.agents, k.iface, k.port = t.agentsOf(n), t.iface(n), t.interfaceID(n)
	t.keepComment(n, "name: "+k.name)
	for _, s := range t.objects(n, t.subnets()) {
		t.subnet(s, k, l)
	}
}

// cleanName converts s to a valid name.
func cleanName(s string) string {
	out := strings.Map(func(r rune) rune {
		if r == '-' || r == '_' || r == '.' || r >= '0' && r <= '9' || r|0x20 >= 'a' && r|0x20 <= 'z' {
			return r
		}
		return '-'
	}, s)
	if len(out) > 64 {
		out = out[:64]
	}
	if strings.Trim(out, "0123456789") == "" && out != "" {
		out = "n" + out[:min(len(out), 63)]
	}
	return out
}

// subnet translates a subnet.
func (t *translator) subnet(n *node, in *network, above level) {
	text, at := t.text(n, "subnet")
	p, err := netip.ParsePrefix(text)
	if at == nil || err != nil || !t.fits(p.Addr()) {
		t.omit(n, fmt.Sprintf("subnet %q is not an %s prefix", text, t.version()), "correct the value")
		return
	}
	s := &subnet{at: n, network: in, prefix: p.Masked()}
	if p != s.prefix {
		t.changed(at, "the prefix has host bits set, so it was changed to "+s.prefix.String(), "")
	} else {
		t.taken(at)
	}
	t.subnetID(n, s)
	l := t.settingsOf(n, &s.settings, above)
	t.pingCheckIn(n, &s.settings)
	t.unaskedNames(n, &s.settings)
	t.generatedNames(n, &s.settings, l.domain)
	if l.global != above.global {
		s.global = &l.global
	}
	t.matchClientID(n, &s.settings, &l, in != nil)
	var kept bool
	if s.classes, kept = t.guard(n, &l); !kept {
		t.omitGuarded(n)
		return
	}
	var around []*settings
	if in != nil {
		around = []*settings{&in.settings}
	}
	if in == nil {
		s.classes = t.beforeHosts(s.classes)
	}
	if in != nil && setsBoot(s.Settings) {
		t.demandBoot(in.at, &s.settings) // In Kea, the boot settings of a class precede those of the subnet.
	}
	t.demand(n, &s.settings, around...)
	t.allocator(n, &l, "")
	s.allocation = l.allocation
	t.subnetLimits(n)
	s.agents, s.iface, s.port = t.agentsOf(n), t.iface(n), t.interfaceID(n)
	if s.iface == "" && in != nil {
		s.iface = in.iface
	}
	t.keepComment(n, "prefix: "+s.prefix.String())
	for _, k := range t.objects(n, "pools") {
		t.pool(k, s, l, append(around, &s.settings))
	}
	for _, k := range t.objects(n, "pd-pools") {
		t.delegating(k, s, l, append(around, &s.settings))
	}
	t.mergeHalves(s)
	t.hosts(n, s, l)
	s.countsGlobal = l.global
	t.draft.subnets = append(t.draft.subnets, s)
}

// hosts translates the reservations of a subnet.
func (t *translator) hosts(n *node, s *subnet, l level) {
	var lost []*node
	for _, k := range t.objects(n, "reservations") {
		if !l.inSubnet {
			t.omit(k, "Kea ignores the reservations of this subnet (reservations-in-subnet)", "")
			continue
		}
		if r := t.reservation(k, l.suffix); r != nil {
			s.reservations = append(s.reservations, r)
		} else {
			lost = append(lost, k)
		}
	}
	for _, k := range lost {
		t.lostHost(k, func(netip.Addr) []*subnet { return []*subnet{s} })
	}
}

// iface translates the interface of a subnet or shared network. As in Kea, subnets that name an interface are
// tried in order for the clients on that interface, whatever address the server has there.
func (t *translator) iface(n *node) string {
	name, at := t.text(n, "interface")
	switch {
	case at == nil:
	case name == "": // Kea writes "" for "not set".
		t.taken(at)
	default:
		t.changed(at, "converted to interfaces: ["+name+"]",
			"change the name if the nodes' interfaces are named differently")
	}
	return name
}

// subnetID translates the ID by which leases, scripts and other programs refer to a subnet.
func (t *translator) subnetID(n *node, s *subnet) {
	id, at := t.uint(n, "id")
	if at == nil {
		return
	}
	if *id != 0 && t.ids[*id] {
		t.omit(at, fmt.Sprintf("another subnet also has the ID %d", *id), "give this subnet a different kea-id")
		return
	}
	t.out.SubnetIDs[s.prefix], s.id, t.ids[*id] = *id, *id, true
	t.taken(at) // 0 means no ID, like a missing kea-id in our file.
}

// orderByID sorts the subnets of each shared network and of each interface by ID, because Kea tries them in
// that order. Other subnets keep their positions.
func (t *translator) orderByID() {
	all := t.draft.subnets
	if slices.ContainsFunc(all, func(s *subnet) bool { return s.id == 0 && s.at.line != 0 }) {
		return // Kea numbers such subnets in file order.
	}
	type place struct {
		network *network
		iface   string
	}
	placeOf := func(s *subnet) place {
		if s.iface != "" {
			return place{iface: s.iface}
		}
		return place{network: s.network}
	}
	groups := make(map[place][]*subnet)
	for _, s := range slices.SortedFunc(slices.Values(all), func(a, b *subnet) int {
		return cmp.Compare(a.id, b.id)
	}) {
		groups[placeOf(s)] = append(groups[placeOf(s)], s)
	}
	for i, s := range all {
		if p := placeOf(s); p != (place{}) {
			all[i], groups[p] = groups[p][0], groups[p][1:]
		}
	}
}

// allocator translates the order in which free addresses are assigned in the subnets of this level.
func (t *translator) allocator(n *node, l *level, of string) {
	word, at := t.text(n, "allocator")
	if of != "" {
		of = " " + of
	}
	switch {
	case at == nil:
	case word == "iterative" && t.written:
		t.taken(at) // This is Kea's default.
	case word == "iterative":
		l.allocation = config.AllocationLowest
		t.changed(at, "converted to allocation: lowest"+of, "")
	case word == "random":
		l.allocation = config.AllocationSpread
		t.changed(at, "converted to allocation: spread"+of+", which spreads clients over the pools", "")
	case word == "flq":
		l.allocation = config.AllocationSpread
		t.changed(at, "converted to allocation: spread"+of+": a free address is found quickly in any order, "+
			"and among used addresses the longest unused is assigned first", "")
	default:
		t.omit(at, "unknown allocator "+word+", which was ignored",
			"set allocation: spread or lowest in the subnets")
	}
}

// limits returns the limits in the user context of n, or nil if there are none or the limits hook is not
// loaded.
func (t *translator) limits(n *node) *node {
	limits := n.get("user-context").get("limits")
	if !t.limited || limits == nil || limits.form != isObject {
		return nil
	}
	limits.told = true // Each member is reported separately.
	for _, m := range limits.members {
		switch m.key {
		case "rate-limit":
			t.omit(m.value, "rates are limited per client, circuit, relay agent and interface, not per class "+
				"or subnet", "see limits in the configuration reference")
		case "prefix-limit":
			if t.ipv6 {
				t.omit(m.value, "prefixes are limited per pool", "set limit in the pools that have length")
			} else {
				t.setAside(m.value, "this applies only to DHCPv6", "")
			}
		case "address-limit":
		default:
			t.reportRest(m.value)
		}
	}
	return limits
}

// subnetLimits reports the limits of a subnet.
func (t *translator) subnetLimits(n *node) {
	if v, at := t.uint(t.limits(n), "address-limit"); at != nil {
		t.omit(at, "a subnet is limited only by the size of its pools",
			fmt.Sprintf("give the subnet pools with %d addresses in total", *v))
	}
}

// classLimits translates the limits of a class.
func (t *translator) classLimits(n *node, k *class) {
	v, at := t.uint(t.limits(n), "address-limit")
	switch {
	case at == nil:
	case k.onDemand:
		t.omit(at, "limits do not apply to a class that is evaluated only where it is required, as in Kea", "")
	case *v == 0:
		t.omit(at, "a limit of 0 addresses is not supported",
			"set ignore: on in the class, or add not-"+k.name+" to the classes of the pools")
	case *v > limitMax:
		t.omit(at, fmt.Sprintf("the limit of %d addresses exceeds the maximum of %d", *v, limitMax), "")
	case k.template != "":
		k.limit = *v
		t.changed(at, "converted to limit, which applies to each value of the template", "")
	default:
		k.limit = *v
		t.changed(at, "converted to limit; a lease counts toward the limit until its booking ends", "")
	}
}

// limitMax is the highest limit of a class.
const limitMax = 1_000_000

// pool translates a pool. If its guard cannot be kept, the pool is omitted, so that it does not become open
// to all clients.
func (t *translator) pool(n *node, s *subnet, above level, around []*settings) {
	text, at := t.text(n, "pool")
	span, err := t.parseRange(text)
	if at == nil || err != nil {
		t.omit(n, fmt.Sprintf("pool %q is not a range of %s addresses", text, t.version()), "correct the value")
		return
	}
	p := &pool{at: n, span: span}
	if t.ipv6 {
		t.onLink(p, at)
	} else if trimmed := usable(span, s.prefix); trimmed != span {
		p.span = trimmed
		t.changed(at, "reduced to "+trimmed.String()+", without the network and broadcast addresses", "")
	} else {
		t.taken(at)
	}
	t.open(p, s, above, around)
}

// open adds a pool and its settings to a subnet.
func (t *translator) open(p *pool, s *subnet, above level, around []*settings) {
	l := t.settingsOf(p.at, &p.settings, above)
	var kept bool
	if p.classes, kept = t.guard(p.at, &l); !kept {
		t.omitGuarded(p.at)
		return
	}
	t.demand(p.at, &p.settings, around...)
	p.ha = l.ha
	t.keepComment(p.at, "range: "+p.span.String())
	s.pools = append(s.pools, p)
}

// usable returns r without the network and broadcast addresses of p, which cannot be assigned.
func usable(r config.AddrRange, p netip.Prefix) config.AddrRange {
	if p.Bits() > 30 {
		return r
	}
	if r.First == p.Addr() && r.First != r.Last {
		r.First = r.First.Next()
	}
	if next := r.Last.Next(); next.IsValid() && !p.Contains(next) && p.Contains(r.Last) && r.First != r.Last {
		r.Last = r.Last.Prev()
	}
	return r
}

// mergeHalves merges adjacent pools that an HA pair had split between its servers, if they are otherwise
// equal.
func (t *translator) mergeHalves(s *subnet) {
	var halves []*pool
	for _, p := range s.pools {
		if p.ha {
			halves = append(halves, p)
		}
	}
	slices.SortStableFunc(halves, func(a, b *pool) int { return a.span.First.Compare(b.span.First) })
	for i, p := range s.pools {
		if p.ha {
			s.pools[i], halves = halves[0], halves[1:]
		}
	}
	var out []*pool
	for _, p := range s.pools {
		if len(out) > 0 {
			last := out[len(out)-1]
			same := slices.Equal(last.classes, p.classes) &&
				reflect.DeepEqual(last.settings.config(), p.settings.config())
			if last.ha && p.ha && same && last.length == 0 && p.length == 0 && last.span.Last.Next() == p.span.First {
				last.span.Last = p.span.Last
				t.changed(p.at.get("pool"),
					"merged with the pool of the other high-availability server: "+last.span.String(), "")
				continue
			}
		}
		out = append(out, p)
	}
	s.pools = out
}

// excludedMax is the maximum number of addresses in one subnet that are excluded because of their last octet.
const excludedMax = 1024

// excludeLastOctets excludes addresses that end in .0 or .255 from the pools of subnets of size /24 or
// larger.
func (t *translator) excludeLastOctets() {
	at := t.noLastOctets
	if at == nil {
		return
	}
	for _, s := range t.draft.subnets {
		if s.prefix.Bits() > 24 {
			continue
		}
		before := len(s.exclude)
		for _, p := range s.pools {
			for a := p.span.First; a.IsValid() && !p.span.Last.Less(a) && len(s.exclude)-before <= excludedMax; {
				first := a.As4()
				first[3] = 0
				block := netip.AddrFrom4(first)
				last := netip.AddrFrom4([4]byte{first[0], first[1], first[2], 255})
				for _, end := range []netip.Addr{block, last} {
					if p.span.Contains(end) {
						s.without(end)
					}
				}
				a = last.Next()
			}
		}
		if len(s.exclude)-before > excludedMax {
			for _, r := range s.exclude[before:] {
				delete(s.excluded, r.First)
			}
			s.exclude = s.exclude[:before]
			t.leftIn(at, at.element+", "+s.prefix.String(),
				"the pools contain too many addresses that end in .0 or .255, so these addresses are not excluded")
		}
	}
	t.changed(at, "addresses that end in .0 or .255 were excluded from the pools", "")
}

// excludeRouters excludes the addresses in the routers option from the pools. Kea allows them in a pool, but
// our configuration does not.
func (t *translator) excludeRouters() {
	for _, s := range t.draft.subnets {
		levels := []*settings{&s.settings, &t.draft.settings}
		if s.network != nil {
			levels = []*settings{&s.settings, &s.network.settings, &t.draft.settings}
		}
		for _, l := range levels {
			if l.at[optionKey(3)] != nil {
				t.keepRouters(s, l)
				break
			}
		}
		for _, p := range s.pools {
			t.keepRouters(s, &p.settings)
		}
	}
}

func (t *translator) keepRouters(s *subnet, level *settings) {
	for _, o := range level.Options {
		if o.Code != 3 {
			continue
		}
		for data := o.Data; len(data) >= 4; data = data[4:] {
			t.keepRouter(s, level.at[optionKey(3)], netip.AddrFrom4([4]byte(data[:4])))
		}
	}
}

func (t *translator) keepRouter(s *subnet, at *node, a netip.Addr) {
	if s.keep(a) {
		t.remarkOn(at, s.at.element+".pools",
			a.String()+" was excluded from the pool because it is listed in the routers option")
	}
}

// keepPromised excludes the address of an omitted reservation from the pools.
func (t *translator) keepPromised(s *subnet, a netip.Addr) {
	if s.prefix.Contains(a) && s.keep(a) {
		t.remarkOn(s.at, s.at.element,
			a.String()+" was excluded from the pools because its reservation was not imported")
	}
}
