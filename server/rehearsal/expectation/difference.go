package expectation

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/server/dhcp4/wire4"
	"port67/server/rehearsal"
	"port67/storage/option/opt4"
)

// untestedMax is the maximum number of differences that Written.Untested describes one by one.
const untestedMax = 10

// proof holds the expectations for the cases that one correction resolves together: those with the same old
// value, link, classes and reservation. Lost addresses of a pool have two, for the lowest and the highest.
type proof struct {
	lowest, highest *kind
	low, high       netip.Addr
	samples         []*sample
}

// writeDifferences appends expectations that fail because of the cases. They describe the client in full,
// because nobody knows yet which keys the corrected configuration will test. Each is tried before it is
// written, so no difference is lost in silence.
func (w *writer) writeDifferences(b *strings.Builder, t *Traffic, cases []rehearsal.Case, out *Written) {
	var order []*proof
	byID, untested := make(map[string]*proof), 0
	for i := range cases {
		k, at := w.kindOfCase(t, &cases[i])
		if k == nil || !w.fails(k) {
			if untested++; untested <= untestedMax {
				out.Untested += cases[i].Title() + "\n"
			}
			continue
		}
		s, want := k.samples[0], k.gets
		id := w.treatment(k, s, slices.DeleteFunc(slices.Clone(k.client), entry{key: keyAsked}.sameKey))
		if at.IsValid() {
			want = w.addresses(k, s)
		}
		id += fmt.Sprint(k.subnet, want, cases[i].Difference.After == "", s.inform)
		p := byID[id]
		if p == nil {
			p = &proof{lowest: k, highest: k, low: at, high: at}
			byID[id], order = p, append(order, p)
		}
		if p.samples = append(p.samples, s); at.Less(p.low) {
			p.lowest, p.low = k, at
		} else if p.high.Less(at) {
			p.highest, p.high = k, at
		}
	}
	if len(order)+untested > 0 {
		b.WriteString("  # The rehearsal has reported these differences.\n")
	}
	for _, p := range order {
		for _, k := range slices.Compact([]*kind{p.lowest, p.highest}) {
			k.samples = p.samples
			k.write(b)
			out.Differences++
		}
	}
	if untested > untestedMax {
		out.Untested += rehearsal.Counted(untested-untestedMax, "more", "more") + "\n"
	}
	for line := range strings.Lines(out.Untested) {
		b.WriteString("  # Only a rehearsal can test this: " + line)
	}
}

// keyAsked is the key for the address that a client asks for.
const keyAsked = "requested-address"

// kindOfCase returns the expectation that the client of c gets the old value, or nil. lost is the address
// that the expectation is about, if it is about one.
func (w *writer) kindOfCase(t *Traffic, c *rehearsal.Case) (k *kind, lost netip.Addr) {
	before, after := c.Observation.Before, c.Observation.After
	s := &sample{message: *c.Message, answer: *before}
	s.inform = before.Kind == rehearsal.Information ||
		!before.HasAddress() && after.Kind == rehearsal.Information
	at, _ := t.read(s, c.Message)
	for _, l := range slices.Backward(slices.Concat(before.Leases, after.Leases)) {
		at = append([]netip.Addr{l.Addr}, at...)
	}
	if s.subnet = t.subnetOf(at, c.Message.IsIPv6()); !s.subnet.IsValid() {
		if !before.HasAddress() {
			return nil, lost
		}
		s.subnet = netip.PrefixFrom(at[0], at[0].BitLen()) // The subnet is missing in every configuration.
	}
	k = &kind{subnet: s.subnet, samples: []*sample{s}, client: w.describe(s), title: c.Title()}
	if !slices.ContainsFunc(k.client, entry{key: "request"}.sameKey) {
		k.client = append(k.client, entry{key: "request", value: none})
	}
	if i := slices.IndexFunc(before.Leases, func(l rehearsal.Lease) bool { return l.Bits == 0 }); i >= 0 {
		k.client = append(k.client, entry{key: keyAsked, value: before.Leases[i].String()})
	}
	switch {
	case c.What == rehearsal.WhatTemporary:
		return nil, lost
	case c.What == rehearsal.WhatAddress || c.What == rehearsal.WhatAnswer:
		k.gets, lost = w.service(k, s, after)
	default:
		k.gets = w.setting(k, s, &c.Difference)
	}
	return k, lost
}

// service returns the values that say whether and with which address the old server has served s.
func (w *writer) service(k *kind, s *sample, after *rehearsal.Answer) (gets []entry, lost netip.Addr) {
	switch {
	case s.answer.Kind == rehearsal.Information:
		return []entry{{key: rehearsal.WhatAnswer, value: anything}}, lost
	case s.inform:
		return []entry{{key: rehearsal.WhatAnswer, value: none}}, lost
	case !s.answer.HasAddress():
		for _, l := range after.Leases {
			key := map[bool]string{false: rehearsal.WhatAddress, true: keyPrefix}[l.Bits > 0]
			gets = append(gets, entry{key: key, value: none})
		}
		return slices.CompactFunc(gets, entry.sameKey), lost
	}
	gets = w.addresses(k, s) // A client cannot be described as asking for a prefix, so a prefix has its pool.
	for _, l := range slices.Backward(s.answer.Leases) {
		if l.Bits == 0 {
			gets[0].value, lost = l.String(), l.Addr
		}
	}
	if i := slices.IndexFunc(s.answer.Leases, func(l rehearsal.Lease) bool { return l.Bits > 0 }); i >= 0 {
		gets = append(gets, entry{key: keyLength, value: strconv.Itoa(int(s.answer.Leases[i].Bits))})
	}
	return gets, lost
}

// setting returns the old value of a setting. For a lease time, it adds the client's wish to k.
func (w *writer) setting(k *kind, s *sample, d *rehearsal.Difference) []entry {
	e := entry{key: d.What, value: cmp.Or(d.Before, none)}
	if !slices.Contains(valueKeys(), e.key) {
		e.group = map[bool]string{false: "options", true: "options6"}[s.message.IsIPv6()]
	}
	if d.What == rehearsal.WhatLeaseTime && !s.message.IsIPv6() {
		q, _ := wire4.Parse(s.message.Payload)
		if wish, _ := q.Options.Get(opt4.LeaseTime); len(wish) == 4 {
			k.client = append(k.client, entry{"options", "51", fmt.Sprint(binary.BigEndian.Uint32(wish))})
		}
	}
	if e.group == "" || d.Before == "" {
		return []entry{e}
	}
	return slices.DeleteFunc(s.settings(w.definitions), func(o entry) bool { return !e.sameKey(o) })
}

// fails reports whether the rehearsed configuration violates k. It does if it lacks the link.
func (w *writer) fails(k *kind) bool {
	trials, values := w.try(w.stages[0], k.subnet, k.client, k.gets)
	return len(values) == len(k.gets) && slices.ContainsFunc(values, func(v *value) bool {
		return slices.ContainsFunc(trials, func(t rehearsal.Trial) bool { return !v.holds(w.definitions, &t) })
	})
}
