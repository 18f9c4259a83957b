// Package zonetest provides an in-memory zone that applies dynamic updates like a DNS server (RFC 2136 §3),
// for tests of the code that writes to zones.
//
// This package is test machinery.
package zonetest

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"port67/server/dns/ddns"
)

// Zone is an in-memory DNS zone. The zero Zone is empty. Its methods are safe for concurrent use.
type Zone struct {
	mu      sync.Mutex
	records []ddns.RR
}

// Add inserts records directly, as an administrator would.
func (z *Zone) Add(records ...ddns.RR) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.records = append(z.records, records...)
}

// Address returns the A or AAAA record for a name and an address.
func Address(name, addr string) ddns.RR {
	a := netip.MustParseAddr(addr)
	t := ddns.TypeAAAA
	if a.Is4() {
		t = ddns.TypeA
	}
	return ddns.RR{Name: name, Type: t, Class: ddns.ClassIN, Data: string(a.AsSlice())}
}

// Lines returns the sorted content of the zone, one line per record. A DHCID record is shown without its
// data.
func (z *Zone) Lines() []string {
	z.mu.Lock()
	defer z.mu.Unlock()
	var out []string
	for _, r := range z.records {
		switch r.Type {
		case ddns.TypeA, ddns.TypeAAAA:
			a, _ := netip.AddrFromSlice([]byte(r.Data))
			out = append(out, r.Name+" "+a.String())
		case ddns.TypeDHCID:
			out = append(out, r.Name+" DHCID")
		case ddns.TypePTR:
			out = append(out, r.Name+" PTR "+text(r.Data))
		default:
			out = append(out, fmt.Sprintf("%s %d %s", r.Name, r.Type, hex.EncodeToString([]byte(r.Data))))
		}
	}
	slices.Sort(out)
	return out
}

// text decodes a name in wire format.
func text(data string) string {
	var labels []string
	for len(data) > 1 {
		n := int(data[0]) + 1
		labels = append(labels, data[1:n])
		data = data[n:]
	}
	return strings.Join(labels, ".")
}

// Query returns the records of a name and type, or the CNAME record if the name is an alias.
func (z *Zone) Query(name string, t ddns.Type) []ddns.RR {
	z.mu.Lock()
	defer z.mu.Unlock()
	return z.find(func(r ddns.RR) bool {
		return r.Name == name && (r.Type == t || r.Type == ddns.TypeCNAME)
	})
}

// Update applies a message, or returns the code of the prerequisite that failed.
func (z *Zone) Update(m ddns.Message) ddns.Code {
	z.mu.Lock()
	defer z.mu.Unlock()
	exact := make(map[string][]string)
	for _, n := range m.Needs {
		there := len(z.find(matching(n))) > 0
		switch {
		case n.Class == ddns.ClassAny && !there && n.Type == ddns.TypeAny:
			return ddns.NXDomain
		case n.Class == ddns.ClassAny && !there:
			return ddns.NXRRSet
		case n.Class == ddns.ClassNone && there && n.Type == ddns.TypeAny:
			return ddns.YXDomain
		case n.Class == ddns.ClassNone && there:
			return ddns.YXRRSet
		case n.Class == ddns.ClassIN:
			set := fmt.Sprint(n.Type, " ", n.Name)
			exact[set] = append(exact[set], n.Data)
		}
	}
	for _, n := range m.Needs {
		if n.Class != ddns.ClassIN {
			continue
		}
		want, got := exact[fmt.Sprint(n.Type, " ", n.Name)], []string(nil)
		for _, r := range z.find(matching(n)) {
			got = append(got, r.Data)
		}
		slices.Sort(want)
		slices.Sort(got)
		if !slices.Equal(slices.Compact(want), got) {
			return ddns.NXRRSet
		}
	}
	for _, c := range m.Changes {
		z.change(c)
	}
	return ddns.NoError
}

func (z *Zone) change(c ddns.RR) {
	same := func(r ddns.RR) bool { return matching(c)(r) && r.Data == c.Data }
	switch c.Class {
	case ddns.ClassAny:
		z.records = slices.DeleteFunc(z.records, matching(c))
	case ddns.ClassNone:
		z.records = slices.DeleteFunc(z.records, same)
	default:
		alias := len(z.find(matching(ddns.RR{Name: c.Name, Type: ddns.TypeCNAME}))) > 0
		if !alias && !slices.ContainsFunc(z.records, same) { // RFC 2136 §3.4.2.2
			z.records = append(z.records, c)
		}
	}
}

func (z *Zone) find(is func(ddns.RR) bool) (out []ddns.RR) {
	for _, r := range z.records {
		if is(r) {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b ddns.RR) int { return cmp.Compare(a.Data, b.Data) })
	return out
}

// matching returns a predicate for records with the name and type of n.
func matching(n ddns.RR) func(ddns.RR) bool {
	return func(r ddns.RR) bool {
		return r.Name == n.Name && (r.Type == n.Type || n.Type == ddns.TypeAny)
	}
}
