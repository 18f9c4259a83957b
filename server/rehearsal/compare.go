package rehearsal

import (
	"bytes"
	"net/netip"
	"slices"

	"port67/server/dhcp4"
	"port67/storage/lease"
	"port67/storage/option"
)

// Difference is one part in which two answers to the same client differ.
type Difference struct {
	// What is one of the What constants, or the name of an option.
	What string
	// Before and After are the readable values. A value is empty if the answer does not have the part.
	Before, After string
	// Harmless is the reason why no client notices the difference. If it is set, the values are left out.
	Harmless string

	code uint16 // of an option
	ia   ia     // of an address or a prefix, if both answers have leases; otherwise zero
}

// ia identifies the leases of an answer that replace each other. All IPv4 leases have the same ia.
type ia struct {
	id            uint32
	prefix, valid bool
}

func (l Lease) ia() ia { return ia{id: l.IAID, prefix: l.Bits > 0, valid: true} }

// only returns a copy of a with the leases of one IA.
func (a *Answer) only(x ia) *Answer {
	part := *a
	part.Leases = nil
	part.RunsOut = netip.Addr{}
	for _, l := range a.Leases {
		if l.ia() != x {
			continue
		}
		part.Leases = append(part.Leases, l)
		if l.Addr == a.RunsOut {
			part.RunsOut = l.Addr
		}
	}
	return &part
}

// Compare returns the differences between two answers to the same message. d names the DHCPv4 options.
//
// If one answer has no address or no content, that is the only difference. An offer and a grant of the same
// address are equal, and the lease time of an offer is not compared, because only the grant counts. More
// differences are recognized as harmless if after comes from a Stage, because the client's message is then
// known.
func Compare(before, after *Answer, d *option.Definitions) []Difference {
	return (&Comparer{Definitions: d}).Compare(before, after)
}

// Comparer compares the answers of many clients. It reuses its memory, and formats an option only when its
// value differs from the last value, because most clients have the same differences.
type Comparer struct {
	Definitions *option.Definitions

	before, after *Answer
	found         []Difference
	query         dhcp4.Query // the client's message, for omitted options
	was, is       lastValues
}

// lastValues has the last readable value of each option.
type lastValues map[optionKey]lastValue

type optionKey struct {
	code uint16
	ipv6 bool
}

type lastValue struct{ data, words string }

// of returns the result of optionValue.
func (l *lastValues) of(d *option.Definitions, ipv6 bool, same []Option) string {
	if len(same) != 1 {
		return optionValue(d, ipv6, same)
	}
	key := optionKey{same[0].Code, ipv6}
	last, known := (*l)[key]
	if !known || last.data != string(same[0].Data) {
		if last = (lastValue{string(same[0].Data), optionValue(d, ipv6, same)}); *l == nil {
			*l = lastValues{}
		}
		(*l)[key] = last
	}
	return last.words
}

// Compare is like the function Compare. The result is valid until the next call.
func (c *Comparer) Compare(before, after *Answer) []Difference {
	switch {
	case before.Kind == after.Kind && (before.Kind == Silence || before.Kind == Refusal):
		return nil
	case before.Kind == Silence && after.Kind == Refusal, before.Kind == Refusal && !after.HasAddress():
		return []Difference{{What: WhatAnswer, Harmless: BenignNoAddress.String()}}
	case before.Temporary.IsValid() && !before.HasAddress():
		return []Difference{{What: WhatTemporary, Before: before.field(WhatTemporary)}}
	case before.Kind == Silence || after.Kind == Silence,
		before.Kind != after.Kind && !before.HasAddress() && !after.HasAddress():
		return []Difference{{What: WhatAnswer, Before: before.content(), After: after.content()}}
	case before.HasAddress() != after.HasAddress():
		return []Difference{{What: WhatAddress, Before: before.field(WhatAddress), After: after.field(WhatAddress)}}
	}
	c.before, c.after, c.found = before, after, c.found[:0]
	if !slices.Equal(before.Leases, after.Leases) || after.RunsOut.IsValid() {
		c.leases()
	}
	if before.Kind == Grant && after.Kind == Grant && !after.RunsOut.IsValid() {
		c.field(WhatLeaseTime, TimesDiffer(before.LeaseTime, after.LeaseTime), NotBenign)
	}
	c.field(WhatTemporary, before.Temporary != after.Temporary, NotBenign)
	c.field(WhatBootFile, before.BootFile != after.BootFile, NotBenign)
	if before.NextServer != after.NextServer {
		c.server(WhatNextServer, c.harmlessNextServer())
	}
	if before.ServerName != after.ServerName {
		c.server(WhatServerName, c.harmlessServerName())
	}
	for a, b := before.Options, after.Options; len(a)+len(b) > 0; {
		code := firstCode(a, b)
		var was, is []Option
		was, a = take(a, code)
		is, b = take(b, code)
		c.option(code, was, is)
	}
	return c.found
}

// leases adds a difference for each IA whose leases differ.
func (c *Comparer) leases() {
	var compared []ia
	for _, l := range slices.Concat(c.before.Leases, c.after.Leases) {
		if slices.Contains(compared, l.ia()) {
			continue
		}
		compared = append(compared, l.ia())
		was := c.before.only(l.ia())
		is := c.after.only(l.ia())
		d := Difference{What: WhatAddress, Before: was.field(WhatAddress), After: is.field(WhatAddress), ia: l.ia()}
		if d.Before == d.After && is.RunsOut.IsValid() && !was.RunsOut.IsValid() {
			d.After = "another " + d.unit() + " when the lease ends"
		}
		if d.Before != d.After {
			c.found = append(c.found, d)
		}
	}
}

// unit returns the noun for the leases of a difference.
func (d *Difference) unit() string {
	if d.ia.prefix {
		return "prefix"
	}
	return "address"
}

// TimesDiffer reports whether two lease times differ. ISC dhcpd counts from the start of the second, and its
// leases end in 2038 at the latest.
func TimesDiffer(a, b lease.Seconds) bool {
	a, b = min(a, 1<<28), min(b, 1<<28)
	return max(a, b)-min(a, b) > 1
}

// content returns the addresses of a, or else its kind. It is empty for silence.
func (a *Answer) content() string {
	if a.Kind == Silence || a.HasAddress() {
		return a.field(WhatAddress)
	}
	return a.Kind.String()
}

// firstCode returns the lowest code of two sorted lists, of which one may be empty.
func firstCode(a, b []Option) uint16 {
	if len(a) == 0 || len(b) > 0 && b[0].Code < a[0].Code {
		return b[0].Code
	}
	return a[0].Code
}

func (c *Comparer) field(what string, differs bool, kind Benign) {
	switch {
	case !differs:
	case kind != NotBenign:
		c.found = append(c.found, Difference{What: what, Harmless: kind.String()})
	default:
		c.found = append(c.found, Difference{What: what, Before: c.before.field(what), After: c.after.field(what)})
	}
}

// server adds the difference of the next servers, or of the server names. A Stage only assumes the address of
// its node, so that address is not shown.
func (c *Comparer) server(what string, kind Benign) {
	c.field(what, true, kind)
	d := &c.found[len(c.found)-1]
	if c.before.nextNode && d.Before == c.before.field(WhatNextServer) {
		d.Before = "node"
	}
	if c.after.nextNode && d.After == c.after.field(WhatNextServer) {
		d.After = "node"
	}
}

// option compares the instances of one option.
func (c *Comparer) option(code uint16, was, is []Option) {
	if slices.EqualFunc(was, is, func(a, b Option) bool { return bytes.Equal(a.Data, b.Data) }) {
		return
	}
	ipv6 := c.after.IPv6
	d := Difference{What: optionName(c.Definitions, ipv6, code), code: code}
	if d.Harmless = c.harmlessOption(code, was, is).String(); d.Harmless == "" {
		d.Before, d.After = c.was.of(c.Definitions, ipv6, was), c.is.of(c.Definitions, ipv6, is)
		if d.Before == d.After {
			return
		}
	}
	c.found = append(c.found, d)
}
