package config

import (
	"net/netip"
	"slices"
	"strconv"

	"port67/internal/feature"
	"port67/storage/option/opt4"
)

// Pool is a range of assignable addresses in a subnet, or of prefixes for the routers on the subnet's link.
type Pool struct {
	Range AddrRange `json:"range"`
	About
	// Length is the length of the delegated prefixes; 0 for an address pool.
	Length uint8 `json:"length,omitempty"`
	// Limit is the maximum number of concurrent leases in the pool; 0 is unset.
	Limit  uint32 `json:"limit,omitempty"`
	Uplink Uplink `json:"uplink,omitzero"`
	// Classes admits clients that are in any of the listed classes; "not-NAME" excludes NAME.
	Classes []string `json:"classes,omitempty"`
	Period
	Settings
}

var poolKeys = slices.Concat(
	[]Entry[Pool]{
		{
			Key: Key{Name: "range", Text: "The addresses of the pool: FIRST-LAST, a single address or a prefix. " +
				"Clients never get the network address, the broadcast address or an address of a node, but you must " +
				"exclude the addresses of relay agents and routers. Required."},
			field: plain(ranges, func(p *Pool) *AddrRange { return &p.Range }), names: true,
		},
	},
	within(func(p *Pool) *About { return &p.About }, aboutKeys),
	[]Entry[Pool]{
		{
			Key: Key{Name: "length", Source: "RFC 9915 §6.3", Family: IPv6Only, Since: feature.IPv6,
				Text: "Delegate prefixes of this length to routers. The range must be one prefix outside " +
					"all subnets; if that prefix does contain subnets, list them in `exclude`. Without " +
					"this key, the pool assigns addresses, and its range must lie within one /64."},
			field: plain(lengths, func(p *Pool) *uint8 { return &p.Length }),
		},
		{
			Key: Key{Name: "limit", Default: "262144", Family: IPv6Only, Since: feature.IPv6,
				Text: "The maximum number of " +
					"concurrent leases in the pool, so that forged clients cannot fill the memory. A pool with `length` " +
					"has no limit unless you set this key."},
			field: plain(limits, func(p *Pool) *uint32 { return &p.Limit }),
		},
		{
			Key: Key{Name: "uplink", Source: "RFC 6603", Family: IPv6Only, Since: feature.IPv6,
				Text: "The part of " +
					"each delegated prefix that is used for the router's upstream link, written as " +
					"NUMBER/LENGTH. `0/64` is the first /64."},
			field: plain(uplinks, func(p *Pool) *Uplink { return &p.Uplink }),
		},
		{
			Key:   Key{Name: "classes", Text: guardText},
			field: list(classNames, func(p *Pool) *[]string { return &p.Classes }),
		},
	},
	within(func(p *Pool) *Period { return &p.Period }, periodKeys),
	[]Entry[Pool]{inheriting(func(p *Pool) *Settings { return &p.Settings })},
)

func (v *validator) pools(path string, s *Subnet, prefixOK bool, outer *Effective) {
	var sorted []indexed[AddrRange]
	for i := range s.Pools {
		p := &s.Pools[i]
		at := path + ".pools[" + strconv.Itoa(i) + "]"
		if v.addrRange(at+".range", p.Range) {
			sorted = append(sorted, indexed[AddrRange]{p.Range, i})
			switch {
			case v.family == IPv6Only:
				v.pool6(at, s, p, prefixOK)
			case prefixOK:
				v.poolInPrefix(at+".range", p.Range, s.Prefix)
			}
		}
		v.guard(at+".classes", p.Classes)
		v.period(at, p.Period)
		checkValues(v, at, poolKeys, p)
		v.settings(at, &p.Settings, outer)
		v.noIdentity(at, &p.Identity, "by pool")
	}
	slices.SortStableFunc(sorted, func(a, b indexed[AddrRange]) int {
		return a.value.First.Compare(b.value.First)
	})
	for i := 1; i < len(sorted); i++ {
		a, b := sorted[i-1], sorted[i]
		if a.value.Overlaps(b.value) {
			if a.index > b.index {
				a, b = b, a
			}
			v.problem(path+".pools["+strconv.Itoa(b.index)+"].range",
				"%s overlaps %s of pools[%d]: ranges must be disjoint", b.value, a.value, a.index)
		}
		if i+1 < len(sorted) && sorted[i-1].value.Last.Compare(sorted[i].value.Last) > 0 {
			sorted[i] = sorted[i-1] // The range that extends further may also overlap the next one.
		}
	}
}

// addrRange checks r and reports whether it is a valid range.
func (v *validator) addrRange(path string, r AddrRange) bool {
	switch {
	case !r.First.IsValid() && !r.Last.IsValid():
		v.problem(path, "range missing: use a value such as 10.67.1.0-10.67.1.99")
	case v.family == IPv6Only && (!is6(r.First) || !is6(r.Last)):
		v.problem(path, "%s is not a range of IPv6 addresses", r)
	case v.family != IPv6Only && (!r.First.Is4() || !r.Last.Is4()):
		v.problem(path, "%s is not a range of IPv4 addresses", r)
	case r.First.Compare(r.Last) > 0:
		v.problem(path, "%s ends before it begins", r)
	default:
		return true
	}
	return false
}

func (v *validator) poolInPrefix(path string, r AddrRange, p netip.Prefix) {
	switch {
	case !p.Contains(r.First) || !p.Contains(r.Last):
		v.problem(path, "%s lies outside %s", r, p)
	case unusable(p, r.First):
		v.problem(path, "%s begins with the network address of %s: begin with %s", r, p, r.First.Next())
	case unusable(p, r.Last):
		v.problem(path, "%s ends with the broadcast address of %s: end with %s", r, p, r.Last.Prev())
	}
}

// AddToExclude is the remedy for an address that a pool must not assign. A caller that cannot exclude
// addresses replaces it with another remedy.
const AddToExclude = "add it to exclude"

// neighbours checks that no pool would assign the address of a relay agent or router of the subnet.
func (v *validator) neighbours(path string, s *Subnet, inner *Effective) {
	const inPool = "%s lies in pools[%d] and would be assigned to a client: " + AddToExclude
	for i, a := range s.Relays {
		if j, ok := s.givenBy(a); ok {
			v.problem(path+".relays["+strconv.Itoa(i)+"]", inPool, a, j)
		}
	}
	set := slices.ContainsFunc(s.Options, func(o Option) bool { return o.Code == opt4.Routers }) ||
		slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.Code == opt4.Routers })
	for _, a := range routersOf(inner) {
		if j, ok := s.givenBy(a); ok && set {
			v.problem(path+".options.routers", inPool, a, j)
		} else if ok {
			v.problem(path+".pools["+strconv.Itoa(j)+"].range",
				"%s is a router of the subnet and would be assigned to a client: "+AddToExclude, a)
		}
	}
	for i := range s.Pools {
		for _, a := range routersOf(new(Effective).under(&s.Pools[i].Settings)) {
			if j, ok := s.givenBy(a); ok {
				v.problem(path+".pools["+strconv.Itoa(i)+"].options.routers", inPool, a, j)
			}
		}
	}
}

// givenBy returns the index of the pool of s that could assign a dynamically.
func (s *Subnet) givenBy(a netip.Addr) (int, bool) {
	i := slices.IndexFunc(s.Pools, func(p Pool) bool { return p.Range.Contains(a) })
	if i < 0 || s.Excludes(a) ||
		slices.ContainsFunc(s.Reservations, func(r Reservation) bool { return r.Address == a }) {
		return 0, false
	}
	return i, true
}

// routersOf returns the routers that are sent to clients of any class.
func routersOf(e *Effective) []netip.Addr {
	data, _ := e.Option(opt4.Routers)
	for _, o := range e.guarded {
		if o.Code == opt4.Routers {
			data = append(slices.Clip(data), o.Data...)
		}
	}
	var out []netip.Addr
	for ; len(data) >= 4; data = data[4:] {
		out = append(out, netip.AddrFrom4([4]byte(data[:4])))
	}
	return out
}
