package kea

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/lease"
)

// Kea's defaults.
const (
	keaLifetime    = 7200
	keaT1Permille  = 500
	keaT2Permille  = 875
	keaT2Permille6 = 800
	// keaPreferred is Kea's default preferred lifetime in seconds, which does not depend on the lease time. Our
	// default is usualPreferred, in thousandths of the lease time.
	keaPreferred   = 3600
	usualPreferred = 625
	keaQuarantine  = 86400
)

// level holds the effective settings at one level of the file, including inherited settings.
type level struct {
	lifetime config.LeaseTimes
	// said holds the lease times as written in the file, each from the nearest level that sets it.
	said lifetimes
	// alone is set for a class or a reservation, which does not inherit lease times.
	alone  bool
	renew  *uint32 // seconds; nil if not set
	rebind *uint32
	share  bool // calculate-tee-times
	t1, t2 config.Permille
	sent1  config.Permille // the value that our configuration has so far
	sent2  config.Permille
	usual2 config.Permille // the default T2
	// preferred is preferred-lifetime, or nil if it is not set. sentPreferred is the value that our
	// configuration has so far.
	preferred     *uint32
	sentPreferred config.Permille
	rapid         bool // rapid-commit
	ha            bool // one of the guards was an HA scope
	inSubnet      bool // reservations-in-subnet
	global        bool // reservations-global
	// threshold is the pool usage above which clients get the minimum lease time; nil if it is not set.
	threshold  *config.Permille
	allocation config.Allocation
	byMAC      bool   // match-client-id is off
	suffix     string // appended to host names
	behind     string // the configured domain for DNS updates
	domain     string // the domain that names are written to; empty if none are written
	unsent     bool   // ddns-send-updates is off
}

// lifetimes holds valid-lifetime, min-valid-lifetime and max-valid-lifetime; each is nil if not set.
type lifetimes struct{ value, least, most *uint32 }

// times returns the lease times that Kea uses: a missing value equals the values that are set. wrong is the
// reason why they cannot be used.
func (l lifetimes) times() (t config.LeaseTimes, wrong string) {
	value := cmp.Or(l.value, l.least, l.most)
	if l.value == nil && l.least != nil && l.most != nil {
		return t, "the minimum and maximum are set without valid-lifetime"
	}
	least, most := cmp.Or(l.least, value), cmp.Or(l.most, value)
	if *value == 0 || *least > *value || *value > *most {
		return t, fmt.Sprintf("min %d, default %d and max %d must be in ascending order and not zero", *least,
			*value,
			*most)
	}
	return config.LeaseTimes{Default: seconds(*value), Min: seconds(*least), Max: seconds(*most)}, ""
}

// sameTimes reports whether two levels have the same lease times.
func sameTimes(a, b config.LeaseTimes) bool {
	same := func(a, b *lease.Seconds) bool { return a == b || a != nil && b != nil && *a == *b }
	return same(a.Default, b.Default) && same(a.Min, b.Min) && same(a.Max, b.Max)
}

// firstLevel returns the defaults.
func (t *translator) firstLevel() level {
	value, t2 := uint32(keaLifetime), config.Permille(keaT2Permille)
	var preferred *uint32
	if t.ipv6 {
		t2, preferred = keaT2Permille6, new(uint32)
		*preferred = keaPreferred
	}
	return level{
		preferred: preferred,
		said:      lifetimes{value: &value},
		lifetime:  config.LeaseTimes{Default: seconds(keaLifetime)}, t1: keaT1Permille, t2: t2,
		sent1: keaT1Permille, sent2: t2, usual2: t2, sentPreferred: usualPreferred, inSubnet: true, share: t.ipv6,
	}
}

// apart returns a copy of l for a class or a reservation.
func (l level) apart() level {
	l.said, l.preferred, l.alone = lifetimes{}, nil, true
	return l
}

// settingsOf translates the settings that most levels can have, and returns the effective settings.
func (t *translator) settingsOf(obj *node, s *settings, above level) level {
	l := t.pressure(obj, s, t.lifetimes(obj, s, above))
	if t.ipv6 {
		l = t.preferred(obj, s, l)
		s.valid = cmp.Or(l.said.value, l.said.least, l.said.most)
		s.preferred = l.preferred
		l = t.settings6(obj, s, l)
	}
	l = t.timers(obj, s, l)
	t.boot(obj, s, above)
	if b, n := t.bool(obj, "authoritative"); n != nil {
		s.Authoritative = b
		t.taken(n)
	}
	if b, n := t.bool(obj, "echo-client-id"); n != nil {
		if !t.written || !*b {
			s.EchoClientID = b
		}
		t.taken(n)
	}
	if t.classesFirst {
		t.extraSettings(obj, s)
	}
	if obj != t.draft.root { // Global options refer to classes, which have not been read yet.
		t.options(obj, s)
		t.byClass(obj, s, l)
	}
	t.reservationModes(obj, &l)
	if n := obj.get("ddns-qualifying-suffix"); n != nil {
		l.suffix = n.text
	}
	t.domain(obj, s, &l)
	return l
}

// boot translates the boot fields of the message header. Empty values are unset. In a subnet or network,
// 0.0.0.0 means that there is no boot server. Elsewhere it means unset, because Kea writes it as the default.
func (t *translator) boot(obj *node, s *settings, above level) {
	if n := obj.get("next-server"); n != nil && n.text == "" {
		t.taken(n)
	}
	if n := obj.get("next-server"); n != nil && n.text == "node" { // from the import of dnsmasq's enable-tftp
		s.NextNode = true
		s.note("next-server", n)
		t.taken(n)
	} else if a, n := t.address(obj, "next-server"); n != nil {
		if !a.IsUnspecified() || (!above.alone || t.classesFirst) && obj != t.draft.root {
			s.NextServer = a
			s.note("next-server", n)
		}
		t.taken(n)
	}
	if text, n := t.text(obj, "server-hostname"); n != nil {
		s.ServerName = text
		s.note("server-name", n)
		t.taken(n)
	}
	if text, n := t.text(obj, "boot-file-name"); n != nil {
		s.BootFile = text
		s.note("boot-file-name", n)
		t.taken(n)
	}
}

// address returns the value of a member that holds an address of the current protocol.
func (t *translator) address(obj *node, key string) (netip.Addr, *node) {
	text, n := t.text(obj, key)
	if n == nil {
		return netip.Addr{}, nil
	}
	a, err := netip.ParseAddr(text)
	if err != nil || !t.fits(a) {
		t.omit(n, fmt.Sprintf("%q is not an %s address", text, t.version()), "correct the value")
		return netip.Addr{}, nil
	}
	return a, n
}

// lifetimes translates valid-lifetime and its bounds. Each value is inherited separately, but classes and
// reservations inherit none.
func (t *translator) lifetimes(obj *node, s *settings, above level) level {
	l := above
	value, nv := t.uint(obj, "valid-lifetime")
	least, nl := t.uint(obj, "min-valid-lifetime")
	most, nm := t.uint(obj, "max-valid-lifetime")
	if value == nil && least == nil && most == nil {
		return l
	}
	l.said = lifetimes{cmp.Or(value, l.said.value), cmp.Or(least, l.said.least), cmp.Or(most, l.said.most)}
	times, wrong := l.said.times()
	if wrong != "" {
		for _, n := range []*node{nv, nl, nm} {
			t.omit(n, wrong, "set lease by hand")
		}
		return above
	}
	l.lifetime = times
	if l.alone || t.classesFirst || obj == t.draft.root || !sameTimes(times, above.lifetime) {
		s.Lease = times
	}
	for _, n := range []*node{nv, nl, nm} {
		if n != nil {
			s.note("lease", n)
		}
	}
	if *times.Min == *times.Max && nl == nil && nm == nil && s.Lease != (config.LeaseTimes{}) {
		t.changed(nv,
			"converted to default, min and max, because Kea does not let clients request another lease time", "")
		return l
	}
	t.taken(nv, nl, nm)
	return l
}

func seconds(v uint32) *lease.Seconds {
	return new(lease.Seconds(v))
}

// pressure translates the pool usage above which Kea grants at most min-valid-lifetime.
func (t *translator) pressure(obj *node, s *settings, l level) level {
	n := obj.get("adaptive-lease-time-threshold")
	if n != nil && !n.told {
		share := config.Permille(1000)
		if n.form == isNumber && strings.TrimRight(n.text, ".0") == "1" {
			t.taken(n)
		} else {
			share = t.percent(obj, "adaptive-lease-time-threshold", 0)
		}
		if share != 0 {
			l.threshold = &share
		}
	}
	least := l.lifetime.Min
	shorter := least != nil && *least < *l.lifetime.Default
	switch {
	case l.threshold == nil:
		return l
	case n == nil && s.Lease == (config.LeaseTimes{}):
		return l // The inherited value applies.
	case n != nil && !shorter:
		t.omit(n, "has no effect, because min-valid-lifetime is not shorter than valid-lifetime at this level",
			"set lease.pressure to shorten leases when a pool fills up")
		l.threshold = nil
		return l
	case n != nil:
		t.instead(n, fmt.Sprintf("converted to lease.pressure: leases last at most %s once %s of a pool is in use",
			config.FormatSeconds(*least), *l.threshold))
		s.note("lease", n)
	}
	s.Lease.Pressure = config.Pressure{Above: l.threshold, Max: least}
	return l
}

// timers translates T1 and T2. They are fixed durations, or fractions of the lease time if Kea is configured
// to calculate them. A duration takes precedence over a fraction, at whichever level it is set. If Kea sends
// neither timer, clients use the default fractions.
func (t *translator) timers(obj *node, s *settings, l level) level {
	share, ns := t.bool(obj, "calculate-tee-times")
	if share != nil {
		l.share = *share
		t.taken(ns)
	}
	l.t1 = t.percent(obj, "t1-percent", l.t1)
	l.t2 = t.percent(obj, "t2-percent", l.t2)
	renew, n1 := t.uint(obj, "renew-timer")
	rebind, n2 := t.uint(obj, "rebind-timer")
	l.renew, l.rebind = cmp.Or(renew, l.renew), cmp.Or(rebind, l.rebind)
	late := (n1 != nil || n2 != nil) && l.renew != nil && l.rebind != nil && *l.rebind > 0 &&
		*l.renew >= *l.rebind
	if late {
		t.omit(cmp.Or(n1, n2), fmt.Sprintf("T1 (%d s) is not less than T2 (%d s), so Kea does not send it",
			*l.renew,
			*l.rebind), "")
		n1, l.renew = nil, new(uint32)
	}
	t1, t2 := config.Permille(keaT1Permille), l.usual2
	if l.share && l.t1 < l.t2 {
		t1, t2 = l.t1, l.t2
	}
	span := func(v *uint32, n *node, after **lease.Seconds) bool {
		if n == nil || *v == 0 {
			return false
		}
		*after = seconds(*v)
		return true
	}
	own1, own2 := span(renew, n1, &s.T1After), span(rebind, n2, &s.T2After)
	set1 := !own1 && (l.renew == nil || *l.renew == 0) && (t1 != l.sent1 || late || n1 != nil)
	set2 := !own2 && (l.rebind == nil || *l.rebind == 0) && (t2 != l.sent2 || n2 != nil)
	if set1 {
		s.T1, l.sent1 = &t1, t1
	}
	if set2 {
		s.T2, l.sent2 = &t2, t2
	}
	for _, n := range []*node{obj, ns, n2, n1} {
		if n != nil && (own1 || own2 || set1 || set2) {
			s.note("t1", n)
			s.note("t2", n)
		}
	}
	t.taken(n1, n2)
	return l
}

// percent reads a fraction, which Kea writes in the form 0.875.
func (t *translator) percent(obj *node, key string, above config.Permille) config.Permille {
	n := obj.get(key)
	if n == nil || n.told {
		return above
	}
	whole, fraction, _ := strings.Cut(n.text, ".")
	digits := (fraction + "000")[:3]
	v, err := strconv.ParseUint(digits, 10, 32)
	if n.form != isNumber || strings.Trim(whole, "0") != "" || err != nil || v == 0 {
		t.omit(n, "the value is not a fraction between 0 and 1, such as 0.5", "set the corresponding key by hand")
		return above
	}
	if len(fraction) > 3 && strings.Trim(fraction[3:], "0") != "" {
		t.changed(n, "rounded down to three decimal places", "")
	} else {
		t.taken(n)
	}
	return config.Permille(v)
}

// keaMatch describes how the imported setting differs from Kea's match-client-id.
const keaMatch = "a device that sends a client identifier in only some of its messages is one client in " +
	"Kea and two clients here"

// keaMatchTodo is the remedy for keaMatch.
const keaMatchTodo = "if no hosts share a hardware address, set identity: {match: cid-then-mac}, or " +
	"{match: mac} if devices renew without their identifier"

// matchClientID translates whether Kea uses client identifiers. within is set for a level inside a link,
// which must match clients in the same way as the link.
func (t *translator) matchClientID(obj *node, s *settings, l *level, within bool) {
	b, n := t.bool(obj, "match-client-id")
	switch {
	case n == nil:
	case within && *b == l.byMAC:
		t.omit(n, "client matching can only be set for the whole shared network",
			"set identity.match in the shared network")
	case *b:
		if l.byMAC {
			s.Identity.Match = config.MatchStrict
		}
		l.byMAC = false
		t.changed(n, keaMatch, keaMatchTodo)
	default:
		if !l.byMAC {
			s.Identity.Match = config.MatchHardware
		}
		l.byMAC = true
		t.taken(n)
	}
}

// compatibility translates the flags for non-compliant clients and relay agents.
func (t *translator) compatibility(n *node) {
	if n == nil {
		return
	}
	for _, m := range n.members {
		on, at := t.bool(n, m.key)
		switch {
		case at == nil:
		case m.key == "lenient-option-parsing", !*on:
			t.taken(at) // Malformed options are always skipped.
		case m.key == "ignore-rai-link-selection":
			t.draft.relays = append(t.draft.relays, config.Relay{
				Address: netip.PrefixFrom(netip.IPv4Unspecified(), 0), LinkSelection: new(bool),
			})
			t.changed(at, "converted to link-selection: off for all relay agents (0.0.0.0/0)", "")
		case m.key == "exclude-first-last-24":
			t.noLastOctets = at // Applied later, when the pools are known.
		case m.key == "ignore-dhcp-server-identifier":
			t.omit(at, "clients that selected another server are not answered",
				"set service-address to the server identifier that these clients send")
		}
	}
}

// reservationModes translates where Kea looks for reservations, including the older reservation-mode.
func (t *translator) reservationModes(obj *node, l *level) {
	if mode, n := t.text(obj, "reservation-mode"); n != nil {
		l.inSubnet = mode == "all" || mode == "out-of-pool"
		l.global = mode == "global"
		t.taken(n)
	}
	if b, n := t.bool(obj, "reservations-global"); n != nil {
		l.global = *b
		t.taken(n)
	}
	if b, n := t.bool(obj, "reservations-in-subnet"); n != nil {
		l.inSubnet = *b
		t.taken(n)
	}
	if _, n := t.bool(obj, "reservations-out-of-pool"); n != nil {
		t.taken(n) // Addresses can always be reserved inside or outside a pool.
	}
}

// parseUint parses a decimal number.
func parseUint(s string, bits int) (uint64, bool) {
	v, err := strconv.ParseUint(s, 10, bits)
	return v, err == nil
}

// byClass translates the class-specific settings of a level. Only servers other than Kea have them.
func (t *translator) byClass(obj *node, s *settings, l level) {
	if !t.classesFirst {
		return
	}
	for _, n := range t.objects(obj, "by-class") {
		c := &classSettings{at: n}
		var kept bool
		if c.classes, kept = t.guard(n, nil); !kept || len(c.classes) == 0 {
			t.omitGuarded(n)
			continue
		}
		t.settingsOf(n, &c.settings, l.apart())
		s.byClass = append(s.byClass, c)
	}
}

// truths maps the boolean settings of other servers to their fields.
var truths = map[string]func(*settings) **bool{
	"always-broadcast":     func(s *settings) **bool { return &s.AlwaysBroadcast },
	"dynamic-bootp":        func(s *settings) **bool { return &s.BOOTP.Dynamic },
	"always-reply-rfc1048": func(s *settings) **bool { return &s.BOOTP.AlwaysOptions },
	"option-overload":      func(s *settings) **bool { return &s.OptionOverload },
	"ping-check":           func(s *settings) **bool { return &s.Probe.ICMP },
	"one-lease-per-client": func(s *settings) **bool { return &s.Identity.OneLease },
}

// extraSettings translates settings that other servers have but Kea does not. It is used only by Translate.
func (t *translator) extraSettings(obj *node, s *settings) {
	for _, m := range obj.members {
		field, ok := truths[m.key]
		if !ok {
			continue
		}
		if on, at := t.bool(obj, m.key); at != nil {
			*field(s) = on
			s.note(truthPaths[m.key], at)
			t.taken(at)
		}
	}
	if on, at := t.bool(obj, "no-boot-file"); at != nil {
		s.NoBootFile = *on
		t.taken(at)
	}
	if v, at := t.uint(obj, "min-secs"); at != nil {
		s.MinSecs = new(lease.Seconds(*v))
		s.note("min-secs", at)
		t.taken(at)
	}
}

// truthPaths maps the keys of truths to the keys under which Validate reports their problems.
var truthPaths = map[string]string{
	"always-broadcast": "always-broadcast", "dynamic-bootp": "bootp", "always-reply-rfc1048": "bootp",
	"ping-check": "probe", "one-lease-per-client": "identity", "option-overload": "option-overload",
}

// alwaysSent records an option that another server always sends at a level, whichever level sets its value.
func (t *translator) alwaysSent(n *node, d *optionEntry, s *settings) bool {
	always := n.get("always-send")
	if !t.classesFirst || n.get("data") != nil || always == nil || !always.yes || d.in != t.space() ||
		strings.TrimSpace(textOf(n, "encapsulate")) != "" {
		return false
	}
	id, _ := t.idOf(d.code)
	s.always(id)
	s.note(id.key(), n)
	t.taken(n)
	return true
}

// impliedBootServer reports a boot file for which no setting names a server, because firmware then loads the
// file from the DHCP server. level is the object that sets the file.
func (t *translator) impliedBootServer(level, file *node) {
	if t.namesServer == nil {
		t.namesServer = make(map[*node]bool)
	}
	// A file outside the subnets can meet a server of any subnet. Classes and global reservations apply
	// everywhere.
	scope := level
	for scope.parent != nil && scope.get("subnet") == nil && scope.get("subnet4") == nil {
		scope = scope.parent
	}
	named := t.hasServer(scope) || t.root6 != nil && partOf(file, map[*node]bool{t.root6: true})
	for n := scope.parent; n != nil && !named; n = n.parent {
		named = slices.ContainsFunc(n.members, func(m member) bool {
			return m.key != "subnet4" && m.key != "shared-networks" && m.key != "Dhcp4" && t.isServer(m)
		})
	}
	if !named {
		t.implied(file, file.element, keywordResult{
			importer.Changed, "no boot server is named, so firmware asks the DHCP server for the file, which is " +
				"now a node", "set next-server to the old host's address, or copy the file to boot.folder on each node",
			importer.ForBootFiles,
		})
	}
}

// isServer reports whether m is or contains a setting that names a boot server.
func (t *translator) isServer(m member) bool {
	switch text := m.value.text; m.key {
	case "next-server", "server-hostname":
		return text != "" && text != "0.0.0.0"
	case "code", "name":
		return slices.Contains([]string{"66", "150", "tftp-server-name", "tftp-server-address"}, text)
	}
	return t.hasServer(m.value)
}

// hasServer is isServer for all parts of n. It remembers the result, so that the import takes linear time.
func (t *translator) hasServer(n *node) bool {
	has, known := t.namesServer[n]
	if !known && len(n.members)+len(n.items) > 0 {
		has = slices.ContainsFunc(n.members, t.isServer) || slices.ContainsFunc(n.items, t.hasServer)
		t.namesServer[n] = has
	}
	return has
}

// dataText returns the value of a text option.
func dataText(option *node) string {
	data := textOf(option, "data")
	if csv := option.get("csv-format"); csv != nil && !csv.yes {
		octets, _ := parseOctets(data) // The option was omitted if it is invalid.
		return string(octets)
	}
	return data
}
