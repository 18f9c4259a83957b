package config

import (
	"cmp"
	"math/bits"
	"net/netip"
	"slices"

	"port67/storage/lease"
	"port67/storage/option"
)

// A client that cannot get its reserved address or prefix gets a substitute from a pool, with the settings of
// its reservation. The lease time is the exception: it is at most that of the pool and of the client's
// classes. A shorter lease time of the reservation applies, because the client then moves sooner. bootp.lease
// is not shortened, because a BOOTP client does not ask again.

// defaultSettings returns the settings that apply if nothing is configured.
//
//	lease      1 h: short enough that an address comes back within the day, long enough that renewals
//	           are rare; option 51 is clamped to between 5 min and that time (RFC 2131 §4.3.1)
//	pressure   at 80 % pool usage or more, if lease.pressure.max is set
//	T1, T2     one half and seven eighths of the lease time (RFC 2131 §4.4.5)
//	authoritative     a roaming client is told at once that its old address is wrong (RFC 2131 §4.3.2)
//	echo of option 61 RFC 6842 §3
//	identity          RFC 2131 §4.2, but firmware passes its address to the system (design/clients.md)
//	layout            as in RFC 1542 §2.1 and RFC 2131 §4.1; a default route is added to option 121,
//	                  because clients that use option 121 ignore option 3 (RFC 3442)
func defaultSettings() *Effective {
	e := new(Effective)
	for i := range settings {
		if text := settings[i].Default; text != "" {
			_ = settings[i].preset(e, text) // A test reads every default.
		}
	}
	e.LeaseMax = e.LeaseDefault
	e.T2IPv6 = 800 // RFC 9915 §21.4
	return e
}

// Option returns the value of an option in wire format. The caller must not change it.
func (e *Effective) Option(code uint8) ([]byte, bool) {
	i, ok := slices.BinarySearchFunc(e.Options, code, byCode)
	if !ok {
		return nil, false
	}
	return e.Options[i].Data, true
}

// EffectiveFor returns the settings for a client of these classes that is served from pool, or by reservation
// res, in sub (V4-064). The order of precedence is reservation, classes, pool, subnet, shared network, part,
// global settings. If two classes conflict, the first in the file wins. Any argument may be nil; without sub
// the global settings apply.
//
// The result is shared, so the caller must not change it. If no class has settings, the call does not
// allocate, unless both pool and reservation have their own settings, the reservation is in another subnet of
// the link, or an option has a guard. If the reservation is in another subnet, the client gets the
// reservation's own settings on top of the settings of the subnet that serves it.
func (c *Compiled) EffectiveFor(sub *CompiledSubnet, pool *CompiledPool, res *CompiledReservation,
	classes []string,
) *Effective {
	e := c.inherited(sub, pool, res, classes)
	if pool.substitutes(res) && res.layer.said != 0 && !c.beforeSubstitutes {
		e = e.noLongerThan(c.inherited(sub, pool, nil, classes))
	}
	// Validation does not see every combination of levels, so their lease times can be out of order.
	if most := max(e.LeaseMax, e.LeaseDefault); e.LeaseMin > most && !c.beforeCeilings {
		ordered := *e
		ordered.LeaseMin = most
		return &ordered
	}
	return e
}

// substitutes reports whether a lease from p takes the place of an address or prefix that res reserves. Both
// may be nil.
func (p *CompiledPool) substitutes(res *CompiledReservation) bool {
	switch {
	case p == nil || res == nil:
		return false
	case p.Length > 0:
		return res.Prefix.IsValid()
	}
	return res.Address.IsValid() && res.Address.Is4() == p.Range.First.Is4()
}

// noLongerThan returns e with lease times that do not exceed those of limit. A client with a substitute
// address then asks again, and moves to its reserved address.
func (e *Effective) noLongerThan(limit *Effective) *Effective {
	short := *e
	short.LeaseDefault = min(e.LeaseDefault, limit.LeaseDefault)
	short.LeaseMin = min(e.LeaseMin, limit.LeaseMin)
	short.LeaseMax = min(e.LeaseTime(lease.Infinite), limit.LeaseTime(lease.Infinite))
	return &short
}

// inherited combines the levels for EffectiveFor. ceilings.go follows the same order for all clients at once.
func (c *Compiled) inherited(sub *CompiledSubnet, pool *CompiledPool, res *CompiledReservation,
	classes []string,
) *Effective {
	outer := c.Global
	if sub != nil {
		outer = sub.Effective
	}
	if pool != nil {
		outer = pool.Effective
	}
	outer = outer.resolved(classes)
	inClasses := c.settingsOf(classes)
	switch {
	case len(inClasses) > 0:
		for _, l := range slices.Backward(inClasses) {
			outer = outer.with(l)
		}
	case res == nil:
		return outer.forClasses(classes)
	case res.Subnet == sub && (pool == nil || pool.Effective == sub.Effective):
		return res.Effective.resolved(classes).forClasses(classes)
	}
	if res != nil {
		outer = outer.with(res.layer).resolved(classes)
	}
	return outer.forClasses(classes)
}

// Above returns the settings that the subnet with this prefix inherits in a part, and the levels that set
// them, outermost first. The subnet need not be configured. Settings for classes are left out.
func (c *Config) Above(part string, prefix netip.Prefix, featureLevel uint32) (*Effective, []Level) {
	e := defaultsAt(featureLevel)
	levels := c.levelsAbove(part, prefix)
	for _, level := range levels {
		e = e.under(level.Settings)
	}
	return e, levels
}

// levelsAbove returns the levels of Above.
func (c *Config) levelsAbove(part string, prefix netip.Prefix) []Level {
	levels := []Level{{"global", &c.Settings}}
	if i := c.partIndex(part); i >= 0 {
		levels = append(levels, Level{"part " + part, &c.Parts[i].Settings})
	}
	for i := range c.SharedNetworks {
		if n := &c.SharedNetworks[i]; slices.Contains(n.Subnets, prefix) {
			levels = append(levels, Level{"shared network " + n.Name, &n.Settings})
		}
	}
	return levels
}

// forClasses returns e with the guarded options for these classes applied, except templates: see Fill.
func (e *Effective) forClasses(classes []string) *Effective {
	if len(e.guarded) == 0 && (e.Options6 == nil || len(e.Options6.guarded) == 0) {
		return e
	}
	out := *e
	out.guarded, out.Options6 = nil, e.Options6.forClasses(classes)
	for _, o := range slices.Backward(e.guarded) {
		switch {
		case !o.guard.open(classes):
		case o.template:
			out.unfilled = e
		default:
			out.Options = overlay(out.Options, []Option{o.Option})
		}
	}
	if e.Options6 != nil && slices.ContainsFunc(e.Options6.guarded, func(o compiledOption6) bool {
		return o.template && o.guard.open(classes)
	}) {
		out.unfilled = e
	}
	return &out
}

// settingsOf returns the settings of the given classes in order of precedence, skipping classes without
// settings.
func (c *Compiled) settingsOf(classes []string) []layer {
	var ranks []int
	for _, name := range classes {
		if i, ok := c.rank[name]; ok {
			ranks = append(ranks, i)
		}
	}
	if len(ranks) == 0 {
		return nil
	}
	slices.Sort(ranks)
	out := make([]layer, 0, len(ranks))
	for _, i := range slices.Compact(ranks) {
		out = append(out, c.layers[i])
	}
	return out
}

// layer holds the settings of one level. said has a bit for each table entry that the level sets, so that a
// layer that is applied for every message is scanned only once.
type layer struct {
	*Settings
	said uint64
}

const _ = uint(64 - len(settings)) // said has a bit for every entry.

func layerOf(s *Settings) layer {
	l := layer{Settings: s}
	for i := range settings {
		if settings[i].Said(s) {
			l.said |= 1 << i
		}
	}
	return l
}

// empty reports whether nothing is set in s.
func (s *Settings) empty() bool { return layerOf(s).said == 0 }

// under returns the result of applying s on top of e. It returns e itself if s is empty.
func (e *Effective) under(s *Settings) *Effective { return e.with(layerOf(s)) }

// with is under for a layer.
func (e *Effective) with(l layer) *Effective {
	if l.said == 0 {
		return e
	}
	inner := *e
	for said := l.said; said != 0; said &= said - 1 {
		settings[bits.TrailingZeros64(said)].inherit(&inner, l.Settings)
	}
	inner.setLeaseBounds(e.leaseBounds().under(&l.Lease))
	inner.Probe.Written = e.Probe.Written || l.Probe != Probe{}
	inner.varyUnder(e, l.Settings)
	return &inner
}

// send marks options as always sent or never sent. The innermost level wins, so setting one mark clears the
// other.
func (e *Effective) send(codes []uint8, always bool) {
	for _, code := range codes {
		e.AlwaysSend[code], e.NeverSend[code] = always, !always
	}
}

// guardedUnder returns the guarded options that result from applying s on top of outer: the guarded options
// of s, then the options of outer that s does not override for all clients. In option 125, s overrides only
// the enterprises that it has.
func guardedUnder(outer []compiledOption, s *Settings) []compiledOption {
	if len(outer) == 0 && len(s.Guarded) == 0 {
		return nil
	}
	var out []compiledOption
	for _, o := range s.Guarded {
		out = append(out, compiledOption{o.Option, compileGuard(o.Classes), o.Template})
	}
	for _, o := range outer {
		i, overruled := slices.BinarySearchFunc(s.Options, o.Code, byCode)
		if overruled && o.Space == option.Enterprises && s.Options[i].Space == o.Space {
			o.Data = option.OtherEnterprises(o.Data, s.Options[i].Data)
			overruled = len(o.Data) == 0
		}
		if !overruled {
			out = append(out, o)
		}
	}
	return out
}

// byCode compares an option with a code.
func byCode(o Option, code uint8) int { return cmp.Compare(o.Code, code) }

func override[T any](to *T, from *T) {
	if from != nil {
		*to = *from
	}
}

// overlay returns outer with the options of inner added or substituted, sorted by code. Sub-options of the
// same space are merged.
func overlay(outer, inner []Option) []Option {
	if len(inner) == 0 {
		return outer
	}
	out := slices.Clone(outer)
	for _, o := range inner {
		i, found := slices.BinarySearchFunc(out, o.Code, byCode)
		if found {
			if o.Space != "" && o.Space == out[i].Space {
				o.Data, _ = option.Merge(o.Space, out[i].Data, o.Data)
			}
			out[i] = o
		} else {
			out = slices.Insert(out, i, o)
		}
	}
	return out
}

// LeaseTime returns the lease time for a client that requests asked (option 51; 0 if absent): the request
// clamped to LeaseMin and LeaseMax, or LeaseDefault without a request. An infinite lease is granted only if
// LeaseMax is infinite; otherwise a request for infinity yields LeaseMax (V4-070 … V4-074, RFC 2131 §4.3.1).
func (e *Effective) LeaseTime(asked lease.Seconds) lease.Seconds {
	if asked == 0 {
		return e.LeaseDefault
	}
	if e.LeaseMax != 0 && asked > e.LeaseMax {
		return e.LeaseMax
	}
	return max(asked, e.LeaseMin)
}

// LeaseTimeAt is LeaseTime for a client whose pool has the given usage.
func (e *Effective) LeaseTimeAt(asked lease.Seconds, use Permille) lease.Seconds {
	t := e.LeaseTime(asked)
	if e.PressureMax == 0 || use < e.PressureAbove {
		return t
	}
	return min(t, max(e.PressureMax, e.LeaseMin))
}
