package isc

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

func line(k *statement) string { return strconv.Itoa(k.Line) }

// ends returns the first and the last address of a range.
func (r *span) ends() (first, last netip.Addr, err error) {
	if r.key() != "range" {
		return r.ends6()
	}
	words := r.words[1:]
	if len(words) > 0 && words[0].is("dynamic-bootp") {
		words = words[1:]
	}
	if len(words) < 1 || len(words) > 2 {
		return first, last, errors.New("this is not a range of addresses")
	}
	first, err = netip.ParseAddr(words[0].text)
	last, wrong := netip.ParseAddr(words[len(words)-1].text)
	if last.Less(first) { // dhcpd accepts either order.
		first, last = last, first
	}
	return first, last, errors.Join(err, wrong)
}

// makePools creates a pool for every range, with its settings.
func (t *translator) makePools() {
	for _, r := range t.spans {
		first, last, err := r.ends()
		n, prefixes := t.subnetFor(&r, first), r.key() == "prefix6"
		switch {
		case errors.Is(err, errTemporary):
			t.Lose(importer.Range, r.Place, err.Error(), "")
			continue
		case !t.isServed(r.in):
			t.Lose(importer.Range, r.Place, "the range is in a subnet that was not imported", "")
			continue
		case err != nil || first.Is4() == t.ipv6 || n == nil || !prefixes && !n.prefix.Contains(last):
			t.Lose(importer.Range, r.Place, "this is not a range of addresses within one subnet",
				"write the first and the last address, both in the same subnet")
			continue
		case n.link() != r.in.link():
			t.Lose(importer.Range, r.Place, "the range is outside the subnet in which it is declared",
				"move the range into the subnet that contains its addresses")
			continue
		}
		pool := &importer.Value{Place: r.Place, Form: importer.Object}
		if !prefixes {
			pool.Set("pool", importer.NewText(r.Place, fmt.Sprintf("%v-%v", first, last)))
		}
		if r.servesBOOTP() {
			pool.Set("dynamic-bootp", importer.NewTruth(r.Place, true))
		}
		if r.in.is("pool") {
			t.level(r.in.said(r.in.around()), pool, n.scope, n.times)
		}
		switch open := t.permit(&r, pool); {
		case open && prefixes:
			t.delegate(&r, n, pool, first, last)
		case open:
			n.value.Add("pools", pool)
		}
	}
}

// servesBOOTP reports whether BOOTP clients get addresses of a range. In a pool they do, unless the pool
// denies them.
func (r *span) servesBOOTP() bool {
	if k := r.in.last("allow bootp"); r.key() != "range" || k != nil && k.key() != "allow" {
		return false
	}
	if !r.in.is("pool") {
		return r.word(1).is("dynamic-bootp")
	}
	return !slices.ContainsFunc(r.in.permits(), func(k *statement) bool {
		return nameOf(k) == "allow bootp clients" && k.key() != "allow"
	})
}

// permit sets the classes of a pool. It returns false if the pool admits no client, or if its restriction
// cannot be translated.
func (t *translator) permit(r *span, pool *importer.Value) bool {
	var allowed, denied []string
	all := false
	if k := r.in.last("allow booting"); k != nil && k.key() != "allow" && !t.ipv6 {
		t.Lose(importer.Range, r.Place, "no client is answered here: "+phrase(k.words),
			"to use the range, add it by hand without this statement")
		return false
	}
	for _, p := range r.in.permits() {
		name, ok := permitted(strings.ToLower(phrase(p.words[1:])), p)
		if !ok || p.key() != "allow" && t.partial[name] {
			t.Lose(importer.Range, r.Place,
				"the restriction cannot be converted, and without it the pool would be open to other clients: "+
					phrase(p.words),
				"write a class and the pool by hand")
			t.omit(p, "the restriction cannot be converted", "write a class and the pool by hand")
			return false
		}
		t.taken(p)
		switch {
		case name == "BOOTP" && p.key() != "allow" && !r.servesBOOTP():
			// BOOTP clients get no address from this range anyway.
		case p.key() == "allow" && name == "ALL":
			all = true
		case p.key() == "allow":
			allowed = append(allowed, t.className(name))
		case name == "ALL":
			t.Lose(importer.Range, r.Place, "the pool admits no clients: "+phrase(p.words), "")
			return false
		default:
			denied = append(denied, t.className(name))
		}
	}
	if all {
		allowed = nil
	}
	if t.noteAccess(r, slices.Concat(allowed, denied)) {
		denied = slices.Insert(denied, 0, "UNKNOWN")
	}
	if i := slices.Index(denied, "UNKNOWN"); i >= 0 && len(allowed) == 0 {
		allowed, denied = []string{"KNOWN"}, slices.Delete(denied, i, i+1)
	}
	for _, name := range allowed {
		pool.Add("client-classes", importer.NewText(r.Place, name))
	}
	for _, name := range denied {
		pool.Add("client-classes", importer.NewText(r.Place, "not-"+name))
	}
	return true
}

// permits returns the statements that control which clients get a pool's addresses.
func (s *scope) permits() []*statement {
	if !s.is("pool") {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.own), func(k *statement) bool { return !permits(k) })
}

// permitted returns the class that a permit refers to. It returns false for a permit that cannot be expressed
// as a class of clients.
func permitted(what string, p *statement) (string, bool) {
	what = strings.TrimPrefix(what, "dynamic ")
	switch {
	case strings.HasPrefix(what, "members of"):
		return p.word(3).text, true
	case what == "unknown-clients", what == "unknown clients":
		return "UNKNOWN", true
	case what == "known-clients", what == "known clients":
		return "KNOWN", true
	case what == "all clients":
		return "ALL", true
	case what == "bootp clients":
		return "BOOTP", true
	}
	return "", false
}

// noteAccess records how a range treats the hosts of other links, and reports whether it refuses them. They
// are known for the permits, which refer to classes, but unknown for a statement outside the permits.
func (t *translator) noteAccess(r *span, classes []string) (closed bool) {
	if !t.ipv6 && t.deniesUnknown(r.in) {
		t.closed = append(t.closed, *r)
		return true
	}
	t.open = append(t.open, *r)
	if slices.Contains(classes, "KNOWN") || slices.Contains(classes, "UNKNOWN") {
		t.strangers = append(t.strangers, r.in.link())
	}
	return false
}

// denyInPools is the remedy for a deny unknown-clients that acts here as it would in a pool of dhcpd.
const denyInPools = "if that is acceptable, move the statement into the pools"

// reportPartlyClosed reports the statements that deny unknown clients for only some ranges of a link. dhcpd
// evaluates them after it has chosen an address, so it does not try the other ranges.
func (t *translator) reportPartlyClosed() {
	open := make(map[*scope]bool)
	for _, r := range t.open {
		open[r.in.link()] = open[r.in.link()] || r.permitsUnknown()
	}
	for _, r := range t.closed {
		if open[r.in.link()] && r.permitsUnknown() {
			t.omitOnce(denialOfUnknown(r.in), "unknown clients get an address from the other ranges of the "+
				"network, whereas dhcpd does not answer if it has chosen one of these ranges", denyInPools)
		}
	}
}

// permitsUnknown reports whether the permits of a range can admit an unknown client.
func (r *span) permitsUnknown() bool {
	var allowed []string
	for _, p := range r.in.permits() {
		name, _ := permitted(strings.ToLower(phrase(p.words[1:])), p)
		if p.key() == "allow" {
			allowed = append(allowed, name)
		} else if name == "UNKNOWN" {
			return false
		}
	}
	return !slices.Equal(slices.Compact(allowed), []string{"KNOWN"})
}

// deniesUnknown reports whether s refuses clients that have no host declaration.
func (t *translator) deniesUnknown(s *scope) bool { return denialOfUnknown(s) != nil }

// denialOfUnknown returns the statement by which s refuses clients without a host declaration, or nil.
func denialOfUnknown(s *scope) *statement {
	for ; s != nil; s = s.parent {
		for _, k := range slices.Backward(s.parameters()) {
			var allows bool
			switch nameOf(k) {
			case "allow unknown-clients", "allow unknown clients":
				allows = k.key() == "allow"
			case "boot-unknown-clients":
				allows = k.on()
			default:
				continue
			}
			if allows {
				return nil
			}
			return k
		}
	}
	return nil
}

// decidesAboutUnknown reports whether k denies unknown clients, or allows them although a range denies them.
func (t *translator) decidesAboutUnknown(k *statement) bool {
	names := []string{"allow unknown-clients", "allow unknown clients", "boot-unknown-clients"}
	if t.ipv6 || !slices.Contains(names, nameOf(k)) {
		return false
	}
	return t.deniesUnknown(&scope{own: []*statement{k}}) ||
		slices.ContainsFunc(t.spans, func(r span) bool { return t.deniesUnknown(r.in) })
}
