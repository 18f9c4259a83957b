package kea

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"net/netip"
	"path"
	"reflect"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/ops/importer/kea/expression"
	"port67/storage/config"
	"port67/storage/lease"
)

// reservationIdentifiers maps Kea's reservation identifiers to ours.
var reservationIdentifiers = []struct {
	key string
	by  config.Identifier
}{
	{"hw-address", config.ByHardware},
	{"client-id", config.ByClientID},
	{"circuit-id", config.ByCircuitID},
	{"flex-id", config.ByClass},
	{"duid", config.ByClientID},
	{"remote-id", config.ByRemoteID}, // Used by other servers; Kea does not have it.
}

// byIdentifier returns our identifier for a Kea identifier.
func byIdentifier(key string) config.Identifier {
	for _, id := range reservationIdentifiers {
		if id.key == key {
			return id.by
		}
	}
	return ""
}

// reservation translates a reservation. It returns nil if the client cannot be identified here. suffix is
// appended to the host name.
func (t *translator) reservation(n *node, suffix string) *reservation {
	r := &reservation{at: n}
	if t.classesFirst && n.get("precedence") != nil { // Kea does not have this key.
		precedence, at := t.uint(n, "precedence")
		r.precedence = *precedence
		t.taken(at)
	}
	var wrong, todo string
	for _, id := range reservationIdentifiers {
		text, at := t.text(n, id.key)
		if at == nil {
			continue
		}
		if why, what := t.identify(r, id.key, id.by, text); why != "" {
			wrong, todo = why, what
			continue
		}
		if id.by == config.ByHardware && len(r.hardware[0]) == lease.GUIDLen {
			t.changed(at, "the old server matches only clients that send this address in the field chaddr; here "+
				"the GUID also matches a port that sends it in its client identifier, as RFC 4390 requires", "")
			continue
		}
		t.taken(at)
	}
	if r.kinds() == nil {
		wrong = cmp.Or(wrong, "the reservation has no client identifier")
		t.omit(n, wrong, todo)
		return nil
	}
	if wrong != "" {
		t.omit(firstOf(n, "duid", "circuit-id", "flex-id", "hw-address", "client-id", "remote-id"), wrong, todo)
	}
	if t.ipv6 {
		t.promised6(n, r)
	} else if a, at := t.address(n, "ip-address"); at != nil {
		r.address = a
		t.taken(at)
	}
	t.hostname(n, r, suffix)
	t.settingsOf(n, &r.settings, t.firstLevel().apart())
	switch {
	case r.address.IsValid():
		t.keepComment(n, "address: "+r.address.String())
	case len(r.hardware) > 0:
		t.keepComment(n, `hardware: "`+config.FormatHardware(r.hardware[0])+`"`)
	}
	byFlexID := n.get("flex-id") != nil
	if !byFlexID {
		t.rolled = append(t.rolled, itemsOf(n, "client-classes")...)
	}
	for _, name := range itemsOf(n, "client-classes") {
		if byFlexID {
			t.omit(name, "a reservation by flex-id cannot assign classes, because classes are evaluated first", "")
		}
	}
	return r
}

// eitherDeviceOrPlace is the reason for a host of another server that has identifiers of both kinds.
const eitherDeviceOrPlace = "a reservation is for either a device or a switch port here, so this " +
	"identifier was left out"

// cardIn returns the Ethernet address or the GUID in the value of hw-address.
func cardIn(octets []byte) (card []byte, ok bool) {
	if guid, ok := config.ParseGUID(config.FormatHardware(octets)); ok {
		return guid, true
	}
	return octets, len(octets) == 6
}

// identify adds an identifier to r. If that is not possible, it returns the reason and the remedy.
func (t *translator) identify(r *reservation, key string, by config.Identifier, text string,
) (why, todo string) {
	octets, err := parseOctets(text)
	switch {
	case err != nil && by == config.ByHardware:
		return "the hardware address " + err.Error(), "correct the card"
	case err != nil:
		return key + ": " + err.Error(), "correct the value"
	case !slices.Contains(t.draft.lookedFor, key):
		return "Kea ignores " + key + " because it is not listed in host-reservation-identifiers", ""
	case len(r.circuitID) > 0 && by == config.ByRemoteID: // Both identify the client's location.
	case t.classesFirst && len(r.hardware)+len(r.clientID)+len(r.duid) > 0 &&
		(by == config.ByCircuitID || by == config.ByRemoteID):
		return eitherDeviceOrPlace, "to reserve for the port instead, remove the device's identifier"
	case t.classesFirst && len(r.circuitID) > 0:
		return eitherDeviceOrPlace, "to reserve for the device instead, remove the port's identifier"
	case r.kinds() != nil && (by == config.ByCircuitID || by == config.ByClass || r.circuitID != nil):
		return "the reservation has more than one identifier", "keep only one identifier"
	}
	switch {
	case key == "duid":
		if n := len(octets); n < 3 || n > 130 {
			return fmt.Sprintf("the DUID has %d octets, but must have 3 to 130", n), "correct the value"
		}
		r.duid = append(r.duid, octets)
	case by == config.ByHardware:
		card, ok := cardIn(octets)
		if !ok {
			return fmt.Sprintf("the hardware address has %d octets, but an Ethernet address has 6", len(octets)),
				"correct the card, or reserve by client-id"
		}
		r.hardware = append(r.hardware, card)
	case by == config.ByClientID:
		r.clientID = append(r.clientID, octets)
	case by == config.ByCircuitID:
		r.circuitID = append(r.circuitID, octets)
	case by == config.ByRemoteID:
		r.remoteID = append(r.remoteID, octets)
	default:
		class, ok := t.flexClass(octets)
		if !ok {
			return "no imported expression produces this flex-id, or it is longer than 64 characters",
				"write a class with a template, and reserve by class"
		}
		r.class = append(r.class, class)
	}
	return "", ""
}

// kinds returns the kinds of identifiers that r has.
func (r *reservation) kinds() []config.Identifier {
	var out []config.Identifier
	add := func(n int, by config.Identifier) {
		if n > 0 {
			out = append(out, by)
		}
	}
	add(len(r.hardware), config.ByHardware)
	add(len(r.clientID)+len(r.duid), config.ByClientID)
	add(len(r.circuitID), config.ByCircuitID)
	add(len(r.remoteID), config.ByRemoteID)
	add(len(r.class), config.ByClass)
	return out
}

// flexID is the class that replaces Kea's flexible identifier.
type flexID struct {
	name  string
	words bool // the values are text rather than octets in hex
}

// flexIDHook is the hook library for flexible identifiers.
const flexIDHook = "libdhcp_flex_id"

// flexIdentifier translates the hook's expression into a class whose template yields the identifier.
func (t *translator) flexIdentifier(obj *node) {
	for _, n := range itemsOf(obj, "hooks-libraries") {
		if !strings.HasPrefix(path.Base(textOf(n, "library")), flexIDHook) {
			continue
		}
		params := n.get("parameters")
		src, at := t.text(params, "identifier-expression")
		if at == nil {
			t.omit(n, "identifier-expression is missing", "add the expression")
			continue
		}
		s := t.speaker()
		p, wrong := s.Template(src)
		if wrong != nil {
			t.omit(n, "identifier-expression cannot be converted: "+wrong.Error(),
				"write a class with a template by hand, and reserve by class")
			continue
		}
		theirs, has := t.classes.ours["flex-id"]
		flex := &flexID{name: t.nameClass("flex-id"), words: p.IsText()}
		if delete(t.classes.ours, "flex-id"); has {
			t.classes.ours["flex-id"] = theirs
		}
		k := &class{at: n, name: flex.name, template: p.String()}
		if !flex.words {
			k.template = "hex(" + p.String() + ")"
		}
		t.flex = flex
		t.draft.classes = append(t.draft.classes, k)
		t.changed(n, "converted to the class "+flex.name+", whose template is "+k.template, "")
		if replaces := params.get("replace-client-id"); replaces != nil && replaces.yes {
			t.omit(replaces, "leases are still identified by option 61 or the hardware address, so a replacement "+
				"device gets the address only when the old device can no longer use it",
				"set one-device: on in the reservations for places at which each device is off before the next")
		}
	}
}

// flexClass returns the class of the clients with a given flexible identifier.
func (t *translator) flexClass(octets []byte) (string, bool) {
	switch {
	case t.flex == nil:
		return "", false
	case t.flex.words:
		return config.ClassOfValue(t.flex.name, string(octets))
	}
	return config.ClassOfValue(t.flex.name, hex.EncodeToString(octets))
}

// firstOf returns the first member with one of the keys that has no remark yet.
func firstOf(n *node, keys ...string) *node {
	for _, k := range keys {
		if m := n.get(k); m != nil && !m.told {
			return m
		}
	}
	return nil
}

// hostname translates a host name. Kea appends the DDNS suffix, even if DNS updates are off, and sends the
// name in lower case.
func (t *translator) hostname(n *node, r *reservation, suffix string) {
	name, at := t.text(n, "hostname")
	if at == nil {
		return
	}
	r.hostname = strings.TrimSuffix(name, ".")
	suffix = strings.Trim(suffix, ".")
	if !t.classesFirst {
		r.hostname = strings.ToLower(r.hostname)
		if name != "" && suffix != "" && r.hostname == strings.ToLower(name) &&
			!strings.HasSuffix("."+r.hostname, "."+suffix) {
			r.hostname += "." + strings.ToLower(suffix)
		}
	}
	if r.hostname == name {
		t.taken(at)
		return
	}
	t.changed(at, "converted to "+r.hostname+", the name that Kea sends to the client", "")
}

// globalReservations translates the global reservations, if they apply in any subnet. A reserved address is
// imported only if it is in a subnet where global reservations apply.
func (t *translator) globalReservations() {
	d, around := t.draft, t.draft.subnetsAround()
	counts := func(s *subnet) bool { return s.countsGlobal }
	anywhere := slices.ContainsFunc(d.subnets, counts)
	for _, n := range t.globals {
		if !anywhere {
			t.omit(n, "Kea ignores global reservations unless reservations-global is true", "")
			continue
		}
		r := t.reservation(n, t.suffix)
		if r == nil {
			t.lostHost(n, around)
			continue
		}
		if r.address.IsValid() && !slices.ContainsFunc(around(r.address), counts) {
			todo := t.out.site.ForStray("declare the subnet")
			if len(around(r.address)) > 0 {
				todo = "set reservations-global in its subnet, or correct the address"
			}
			t.omit(cmp.Or(n.get("ip-address"), n.get("ip-addresses")),
				r.address.String()+" is not in any subnet where global reservations apply", todo)
			r.address = netip.Addr{}
		}
		d.reservations = append(d.reservations, r)
	}
	all := d.reservations
	t.claim(all)
	d.reservations = t.mergeHosts(all)
	kept := make(map[netip.Addr]bool)
	for _, r := range d.reservations {
		kept[r.address] = true
	}
	for _, r := range all {
		if !kept[r.address] {
			t.lostHost(r.at, around)
		}
	}
}

// duidExpression extracts the DUID from a client identifier that consists of ff, four octets of IAID, and the
// DUID (RFC 4361 §6.1). Kea compares only the DUID.
const duidExpression = `substring(pkt.raw("dhcp-client-identifier"), 5, -1)`

// memberList holds the clients that reservations assign to a class.
type memberList struct {
	hardware, clientIDs, circuits, duids []string
	ipv6                                 bool // the clients are DHCPv6 clients
}

func (r memberList) empty() bool {
	return len(r.hardware)+len(r.clientIDs)+len(r.circuits)+len(r.duids) == 0
}

// tests returns tests of which each client matches one. No test is longer than testMax.
func (r memberList) tests() (out []string) {
	add := func(of string, values []string) {
		for _, list := range joined(values, ", ", testMax-len(of+" in []")) {
			out = append(out, of+" in ["+list+"]")
		}
	}
	add("pkt.hardware", r.hardware)
	add(`pkt.raw("dhcp-client-identifier")`, r.clientIDs)
	add("relay.circuit_id", r.circuits)
	if r.ipv6 {
		add("pkt6.duid", r.duids)
	} else {
		add(duidExpression, r.duids)
	}
	return out
}

// collectMembers collects the clients that reservations assign to each class. A client that cannot be
// identified here is in no class, and its reservation is not imported.
func (t *translator) collectMembers(obj *node) {
	global := obj.get("reservations-global")
	t.collectMembersAt(obj, global != nil && global.yes || textOf(obj, "reservation-mode") == "global")
	above := countsInSubnet(obj, true)
	for _, s := range itemsOf(obj, t.subnets()) {
		t.collectMembersAt(s, countsInSubnet(s, above))
	}
	for _, n := range itemsOf(obj, "shared-networks") {
		shared := countsInSubnet(n, above)
		for _, s := range itemsOf(n, t.subnets()) {
			t.collectMembersAt(s, countsInSubnet(s, shared))
		}
	}
}

// countsInSubnet reports whether subnet reservations apply at a level.
func countsInSubnet(n *node, above bool) bool {
	if mode := textOf(n, "reservation-mode"); mode != "" {
		above = mode == "all" || mode == "out-of-pool"
	}
	if in := n.get("reservations-in-subnet"); in != nil {
		return in.yes
	}
	return above
}

// collectMembersAt collects the class assignments from the reservations of one level, if these reservations
// apply.
func (t *translator) collectMembersAt(obj *node, counts bool) {
	if !counts {
		return
	}
	for _, r := range itemsOf(obj, "reservations") {
		for _, name := range itemsOf(r, "client-classes") {
			list := t.classes.assigned[name.text]
			list.ipv6 = t.ipv6
			octets, err := parseOctets(textOf(r, "hw-address"))
			if card, ok := cardIn(octets); err == nil && ok {
				list.hardware = append(list.hardware, expression.TextLiteral(config.FormatHardware(card)))
			}
			if octets, err := parseOctets(textOf(r, "client-id")); err == nil && len(octets) > 1 {
				list.clientIDs = append(list.clientIDs, expression.BytesLiteral(string(octets)))
			}
			if octets, err := parseOctets(textOf(r, "circuit-id")); err == nil && len(octets) > 0 {
				list.circuits = append(list.circuits, expression.BytesLiteral(string(octets)))
			}
			if octets, err := parseOctets(textOf(r, "duid")); err == nil && len(octets) > 0 {
				list.duids = append(list.duids, expression.BytesLiteral(string(octets)))
			}
			t.classes.assigned[name.text] = list
		}
	}
}

// itemsOf returns the items of obj[key], or nil if that member is not a list.
func itemsOf(obj *node, key string) []*node {
	if n := obj.get(key); n != nil && n.form == isList {
		return n.items
	}
	return nil
}

func textOf(obj *node, key string) string {
	if n := obj.get(key); n != nil && n.form == isText {
		return n.text
	}
	return ""
}

// reportMembers reports the result for the classes that reservations assign. It runs after pruning, when it
// is known which classes are kept.
func (t *translator) reportMembers() {
	kept := make(map[string]bool)
	for _, k := range t.draft.classes {
		kept[k.name] = true
	}
	for _, name := range t.rolled {
		if ours := t.classes.ours[name.text]; kept[ours] {
			t.changed(name, "the client was added to the test of the class "+ours+", which applies on every link", "")
		} else {
			t.omit(name, "the class is missing or was not imported", "")
		}
	}
}

// knownOnly is the precedence of a reservation that another importer adds only to make a client known.
const knownOnly = math.MaxUint32

// uniqueHosts leaves one reservation for each client on each link, and merges those with the same address.
func (t *translator) uniqueHosts() {
	links := make(map[*network][]*reservation)
	for _, s := range t.draft.subnets {
		if s.network == nil {
			t.claim(s.reservations)
		} else {
			links[s.network] = append(links[s.network], s.reservations...)
		}
	}
	for _, n := range t.draft.networks {
		t.claim(links[n])
	}
	for _, s := range t.draft.subnets {
		all := s.reservations
		s.reservations = t.mergeHosts(all)
		for _, r := range all {
			if r.kinds() == nil {
				t.keepPromised(s, r.address)
			}
		}
	}
}

// claim leaves each identifier only in the reservation with the lowest precedence, or else in the first one.
func (t *translator) claim(list []*reservation) {
	owners := make(map[[2]string]*reservation)
	byPrecedence := func(a, b *reservation) int { return cmp.Compare(a.precedence, b.precedence) }
	for _, r := range slices.SortedStableFunc(slices.Values(list), byPrecedence) {
		first := r
		taken := func(kind string) func([]byte) bool {
			return func(id []byte) bool {
				key := [2]string{kind, string(id)}
				owner := owners[key]
				owners[key], first = cmp.Or(owner, r), cmp.Or(owner, first)
				return owner != nil
			}
		}
		r.hardware = slices.DeleteFunc(r.hardware, taken("hardware"))
		r.clientID = slices.DeleteFunc(r.clientID, taken("client-id"))
		r.duid = slices.DeleteFunc(r.duid, taken("duid"))
		if len(r.circuitID)+len(r.remoteID)+len(r.class) > 0 &&
			taken("place")(fmt.Append(nil, r.circuitID, r.remoteID, r.class)) {
			r.circuitID, r.remoteID, r.class = nil, nil, nil
		}
		if first != r {
			t.reportDuplicate(r, first)
		}
	}
}

// reportDuplicate reports that first has taken an identifier of r.
func (t *translator) reportDuplicate(r, first *reservation) {
	why := fmt.Sprintf("the reservation in %s:%d is for the same client", first.at.file, first.at.line)
	switch {
	case r.precedence == knownOnly:
		r.at.line = 0 // The report neither lists nor counts such a node.
	case r.kinds() != nil:
		t.remarkOn(r.at, r.at.element, why+", so only the other identifiers were kept")
	case r.address == first.address && r.prefix == first.prefix && r.hostname == first.hostname &&
		reflect.DeepEqual(r.settings.config(), first.settings.config()):
		first.merged = append(first.merged, r.at)
		t.remarkOn(r.at, r.at.element, why+" and has the same values, so both were merged")
	default:
		t.omit(r.at, why+", has other values, and takes precedence", "remove the wrong one, and import again")
	}
}

// mergeHosts merges reservations with the same address, which Kea accepts if ip-reservations-unique is false.
// They are the interfaces of one host, or locations of which only one is in use. The result lacks the
// reservations that have lost all identifiers to claim.
func (t *translator) mergeHosts(list []*reservation) []*reservation {
	first := make(map[netip.Addr]*reservation)
	return slices.DeleteFunc(slices.Clone(list), func(r *reservation) bool {
		if r.kinds() == nil {
			return true
		}
		k := first[r.address]
		if !r.address.IsValid() || k == nil {
			first[r.address] = r
			return false
		}
		device := func(r *reservation) bool { return len(r.hardware)+len(r.clientID)+len(r.duid) > 0 }
		like := device(r) == device(k) && len(r.remoteID)+len(k.remoteID) == 0 &&
			(len(r.class) > 0) == (len(k.class) > 0)
		if !like || !reflect.DeepEqual(r.settings.config(), k.settings.config()) {
			return false
		}
		k.hardware, k.clientID = append(k.hardware, r.hardware...), append(k.clientID, r.clientID...)
		k.duid, k.merged = append(k.duid, r.duid...), append(append(k.merged, r.at), r.merged...)
		k.circuitID, k.class = append(k.circuitID, r.circuitID...), append(k.class, r.class...)
		if len(k.hardware) > 1 || r.at.file != k.at.file || r.at.line != k.at.line || r.at.column != k.at.column {
			t.remarkOn(r.at, r.at.element, importer.MarkSharedAddress+", so both were merged into "+
				"one reservation with both identifiers; if they identify devices, these count as one client")
		}
		t.joinNames(k, r)
		return true
	})
}

// joinNames adds the host name of r to k, after r was merged into k. A device can have one name per hardware
// address, but a location has only one name.
func (t *translator) joinNames(k, r *reservation) {
	all := len(k.hardware) + len(k.clientID)
	switch {
	case r.hostname == "" && len(k.names) == 0, r.hostname == k.hostname && len(k.names) == 0:
	case k.hostname == "":
		k.hostname = r.hostname
	case len(k.clientID)+len(k.duid) > 0 || len(k.hardware) == 0:
		t.omit(r.at.get("hostname"), "the host can have only one name here: "+k.hostname, "")
	default:
		for len(k.names) < all-len(r.hardware) {
			k.names = append(k.names, k.hostname)
		}
		for len(k.names) < all {
			k.names = append(k.names, cmp.Or(r.hostname, k.hostname))
		}
	}
}
