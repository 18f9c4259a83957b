package places

import (
	"fmt"
	"net/netip"

	"port67/internal/humanize"
	"port67/storage/config"
)

// Reserved collects the addresses and the delegated prefixes that a change reserves.
type Reserved []netip.Prefix

// Add notes the address and the prefix of now, unless was has them too. Either may be nil.
func (r *Reserved) Add(was, now *config.Reservation) {
	if now == nil {
		return
	}
	if was == nil || was.Address != now.Address {
		r.addAddress(now.Address)
	}
	if now.Prefix.IsValid() && (was == nil || was.Prefix != now.Prefix) {
		*r = append(*r, now.Prefix)
	}
}

func (r *Reserved) addAddress(a netip.Addr) {
	if a.IsValid() {
		*r = append(*r, netip.PrefixFrom(a, a.BitLen()))
	}
}

// Warnings returns one warning if conf excludes any of r. conf may be nil.
func (r *Reserved) Warnings(conf *config.Compiled) []string {
	var first []string
	var count int
	for _, p := range *r {
		exclusion, ok := exclusionOf(conf, p)
		if !ok {
			continue
		}
		count++
		if count > namedMax {
			continue
		}
		text := config.AddrRange{First: p.Addr(), Last: config.LastAddr(p)}.String()
		if text != exclusion.String() {
			text += " (in " + exclusion.String() + ")"
		}
		first = append(first, text)
	}
	if count == 0 {
		return nil
	}
	if count > namedMax {
		first = append(first, fmt.Sprint(count-namedMax, " more"))
	}
	return []string{fmt.Sprintf("%s %s excluded from the pools, but a reservation still applies: make sure "+
		"that no other device was given %s by hand", humanize.List(first, "and"),
		humanize.Plural(count, "is", "are"),
		humanize.Plural(count, "it", "them"))}
}

// exclusionOf returns the first exclusion that overlaps an address or a delegated prefix.
func exclusionOf(conf *config.Compiled, p netip.Prefix) (config.AddrRange, bool) {
	if conf == nil {
		return config.AddrRange{}, false
	}
	if sub, ok := conf.SubnetOf(p.Addr()); ok {
		for _, r := range sub.Exclude {
			if r.Contains(p.Addr()) || p.Contains(r.First) {
				return r, true
			}
		}
	}
	return config.AddrRange{}, false
}
