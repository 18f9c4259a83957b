package dnsmasq

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/option/opt4"
)

// option reads a dhcp-option.
func (t *translator) option(l *line) {
	if strings.Contains(l.value, "option6:") {
		t.option6(l)
		return
	}
	o, err := t.optionOf(l, false)
	if o.slot() == opt4.BootFile && (len(o.octets) > 0 || err != nil) {
		t.Had(importer.BootFile, l.Place, false)
	}
	if err != nil {
		t.Lose(importer.Option, l.Place, err.Error(), "correct the line, or set the option by hand")
		return
	}
	if o.vendor != "" {
		tag := "vendor " + o.vendor
		if len(t.rules[tag]) == 0 {
			t.rule(tagRule{Place: l.Place, tag: tag, test: contains("option[60].hex", o.vendor)})
		}
		o.when = append(o.when, tag)
	}
	t.opts = append(t.opts, &o)
}

// slot returns the code of the top-level option that is sent.
func (o *opt) slot() uint16 {
	switch {
	case o.code6 != 0:
		return o.code6
	case o.inside != 0:
		return uint16(o.inside)
	}
	return uint16(o.code)
}

// findPerSubnet finds the slots that must be set per subnet, because a line depends on the tag of a range or
// on dnsmasq's address in the subnet. All lines of the slot are then set there, so that they keep their
// precedence.
func (t *translator) findPerSubnet() {
	several := slices.ContainsFunc(t.subnets, func(s *subnet) bool { return t.addressIn(s) != t.self })
	for _, s := range t.subnets {
		if at := s.Place; several && !cmp.Or(t.own(s), s.via).IsValid() {
			at.Element = "subnet " + s.prefix.String()
			t.Say(at, importer.Changed, "dnsmasq has several addresses, and "+t.self.String()+" was assumed as the "+
				"address that the relay agents use", "check the DNS server and next-server of the subnet")
		}
	}
	for _, o := range t.opts {
		if t.ofRanges(o.when) || len(o.own) > 0 || o.slot() == bootSlot && several {
			t.perSubnet[o.slot()] = true
		}
	}
}

// defaultsPerSubnet moves the routers and DNS servers for some clients to the subnets, if the other clients
// get dnsmasq's address. That address would otherwise override them.
func (t *translator) defaultsPerSubnet() {
	for _, slot := range []uint16{3, 6} {
		if lines := t.index.lines(slot, nil); len(lines) > 0 && len(lines[len(lines)-1].when) > 0 {
			t.perSubnet[slot] = true
		}
	}
}

// level is a part of the configuration that can have options.
type level struct {
	*importer.Value
	tags []string   // the tags that all its clients have
	when condition  // restricts all its values
	own  netip.Addr // dnsmasq's address
	// inner is set for a pool or a reservation, which can inherit a value that its clients must not get.
	inner bool
	// only is set if the level inherits all lines except those that need one of these tags.
	only []string
	// skip is set for a subnet whose ranges have different tags. The lines with these tags are left to the pools
	// and reservations.
	skip *subnet
}

// options adds the global values to a level, or those that depend on the subnet. It returns the slots that
// have a value for all clients at that level, or that are suppressed.
func (t *translator) options(l level, inSubnet bool) map[uint16]bool {
	settled := make(map[uint16]bool)
	for _, slot := range t.index.slots(append([]string{""}, l.tags...)...) {
		if t.perSubnet[slot] == inSubnet && slot != bootSlot {
			settled[slot] = t.slot(l, slot)
		}
	}
	return settled
}

// slot adds the values of one slot to a level, and reports whether the last value is for all clients.
func (t *translator) slot(l level, slot uint16) bool {
	lines := t.index.lines(slot, l.tags)
	if l.skip != nil {
		lines = slices.DeleteFunc(lines, func(o *opt) bool { return l.skip.setsAny(o.when) })
	}
	joins := slices.ContainsFunc(lines, func(o *opt) bool { return o.inside != 0 })
	candidates := lines
	if joins { // A line with more tags comes first, because it includes the sub-options of lines with fewer.
		candidates = append(t.combinations(l, lines), lines...)
		slices.SortStableFunc(candidates, func(a, b *opt) int { return len(t.open(b, l)) - len(t.open(a, l)) })
	}
	list := t.choices(candidates, l)
	if l.only != nil && !joins && !t.suppressed[slot] {
		list = throughLast(list, l.only)
	}
	if slot == bootSlot {
		t.boot(l.Value, list, l.own)
		return true
	}
	var earlier []string
	for _, c := range list {
		if c.used = true; c.suppresses() {
			earlier = t.suppress(l, c, earlier)
		} else {
			t.value(l, c, lines)
		}
		earlier = append(earlier, c.guard)
	}
	return len(list) > 0 && list[len(list)-1].guard == ""
}

// combinationsMax is the maximum number of values that combinations adds to a slot.
const combinationsMax = 32

// combinations returns a line for each set of conditions that a client can meet together, because the client
// gets the sub-options of all of them. Different vendors, and values of one sub-option, are alternatives.
func (t *translator) combinations(l level, lines []*opt) (out []*opt) {
	var all []*opt
	for _, o := range lines {
		if o.inside == 0 || len(t.open(o, l)) == 0 {
			continue
		}
		for _, k := range all {
			when := condition(slices.Compact(slices.Sorted(slices.Values(slices.Concat(k.when, o.when)))))
			alternative := k.code == o.code || k.vendor != "" && o.vendor != "" && k.vendor != o.vendor
			opposite := slices.ContainsFunc(when, func(tag string) bool { return slices.Contains(when, "!"+tag) })
			if alternative || opposite || len(when) <= max(len(k.when), len(o.when)) {
				continue
			}
			if len(out) == combinationsMax {
				t.Say(o.Place, importer.Omitted, "too many conditions select sub-options, so a client that meets "+
					"several gets only some of them", "set the option in classes by hand")
				return out
			}
			both := *o
			both.when = when
			both.vendor = cmp.Or(o.vendor, k.vendor)
			out = append(out, &both)
			all = append(all, &both)
		}
		all = append(all, o)
	}
	return out
}

// open returns the tags of a line whose state differs among the clients of a level.
func (t *translator) open(o *opt, l level) condition {
	return slices.DeleteFunc(slices.Clone(o.when), func(tag string) bool {
		other, not := strings.CutPrefix(tag, "!")
		return slices.Contains(l.tags, tag) || not && t.rangeTags[other] && !slices.Contains(l.tags, other)
	})
}

// suppresses reports whether a line has no value, so that its clients do not get the option.
func (o *opt) suppresses() bool { return len(o.octets) == 0 && o.inside == 0 }

// suppress converts a line without a value. earlier holds the guards of the lines that take precedence, and
// the result replaces it.
func (t *translator) suppress(l level, c choice, earlier []string) []string {
	t.Say(c.Place, importer.Imported, "the option is not sent", "")
	if c.guard == "" && !l.inner {
		return earlier
	}
	except := ""
	if len(earlier) > 0 {
		except = t.anyOf(c.Place, "other-values", earlier)
		earlier = []string{except}
	}
	v := optionValue(c.Place, c.slot(), nil)
	v.Set("never-send", importer.NewTruth(c.Place, true))
	within(l.Value, c.Place, c.guard, except).Add("option-data", v)
	if l.only == nil {
		t.suppressed[c.slot()] = true
	}
	return earlier
}

// timers maps the options T1 and T2 to their settings.
var timers = map[uint16]string{58: "renew-timer", 59: "rebind-timer"}

// value adds one value. lines holds all lines of its slot.
func (t *translator) value(l level, c choice, lines []*opt) {
	octets := slices.Clone(c.octets)
	for _, i := range c.own {
		if !l.own.IsValid() {
			t.Lose(importer.Option, c.Place, "0.0.0.0 means the address of dnsmasq, which is not in the configuration",
				"enter the address, or run the import on the dnsmasq host with --local")
			return
		}
		copy(octets[i:], l.own.AsSlice())
	}
	switch slot := c.slot(); {
	case slot == opt4.TFTPServer || slot == opt4.BootFile:
		t.staysWithDnsmasq(c.Place, string(octets))
	case slot == opt4.TFTPAddresses:
		for four := range slices.Chunk(octets, 4) {
			a, _ := netip.AddrFromSlice(four)
			t.staysWithDnsmasq(c.Place, a.String())
		}
	}
	if key := timers[c.slot()]; key != "" && len(octets) == 4 {
		t.Had(importer.Option, c.Place, true)
		within(l.Value, c.Place, c.guard, "").Set(key,
			importer.NewNumber(c.Place, uint64(binary.BigEndian.Uint32(octets))))
		return
	}
	if c.inside != 0 {
		octets = encapsulated(t.suboptions(l, c.opt, lines))
	}
	v := optionValue(c.Place, c.slot(), octets)
	if c.force || l.inner && t.suppressed[c.slot()] { // always-send cancels an outer never-send.
		v.Set("always-send", importer.NewTruth(c.Place, true))
	}
	if c.guard != "" {
		v.Add("client-classes", importer.NewText(c.Place, c.guard))
	}
	l.Add("option-data", v)
}

func optionValue(at importer.Place, code uint16, octets []byte) *importer.Value {
	v := &importer.Value{Place: at, Form: importer.Object}
	v.Set("code", importer.NewNumber(at, uint64(code)))
	v.Set("csv-format", importer.NewTruth(at, false))
	v.Set("data", importer.NewText(at, "0x"+hex.EncodeToString(octets)))
	return v
}

// suboptions returns the encapsulated options that all clients of o get, starting with the last line.
func (t *translator) suboptions(l level, o *opt, lines []*opt) []*opt {
	out := slices.DeleteFunc(slices.Clone(lines), func(k *opt) bool {
		return k.inside == 0 || (k.maker == 0) != (o.maker == 0) ||
			slices.ContainsFunc(t.open(k, l), func(tag string) bool { return !slices.Contains(o.when, tag) })
	})
	slices.SortFunc(out, func(a, b *opt) int { return b.position - a.position })
	for _, k := range out {
		if k.used = true; k != o {
			t.Had(importer.Option, k.Place, true)
			t.Say(k.Place, importer.Imported, "", "")
		}
	}
	return out
}

// encapsulated returns the value of the option that holds the sub-options.
func encapsulated(parts []*opt) (out []byte) {
	done := make(map[uint32]bool)
	for _, first := range parts {
		if done[first.maker] {
			continue
		}
		done[first.maker] = true
		var inner []byte
		for _, k := range parts {
			if k.maker == first.maker {
				inner = append(append(inner, k.code, byte(len(k.octets))), k.octets...)
			}
		}
		if first.maker == 0 {
			return append(inner, 255) // dnsmasq appends the end option.
		}
		out = append(append(binary.BigEndian.AppendUint32(out, first.maker), byte(len(inner))), inner...)
	}
	return out
}

// unusedValue is the reason for a line that no client gets.
const unusedValue = "no client gets this value: other lines override it, or the lines that set its tags " +
	"are missing or were not imported"

// unused reports the options that no client gets.
func (t *translator) unused() {
	todo := ""
	if len(t.from.Interfaces) == 0 {
		todo = "if a tag is the name of an interface, run the import on the dnsmasq host with --local"
	}
	for _, o := range t.opts {
		switch {
		case o.used:
		case o.boot != nil:
			t.Say(o.Place, importer.Omitted, unusedValue, todo)
		default:
			t.Lose(importer.Option, o.Place, unusedValue, todo)
		}
	}
}
