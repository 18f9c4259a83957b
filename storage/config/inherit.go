package config

import (
	"cmp"
	"math/bits"
	"slices"

	"port67/storage/lease"
	"port67/storage/option"
)

// defaultSettings is what holds where nothing is configured.
//
//	lease      1 h, between 5 min and 24 h: short enough that an address comes back within the day, long
//	           enough that renewals are rare; option 51 is clamped to the bounds (RFC 2131 §4.3.1)
//	pressure   from 80 % of the pool on, where a lease time is set for that
//	T1, T2     one half and seven eighths of the lease time (RFC 2131 §4.4.5)
//	authoritative     a roaming client is told at once that its old address is wrong (RFC 2131 §4.3.2)
//	echo of option 61 RFC 6842 §3
//	identity          RFC 2131 §4.2, but firmware hands its address to what it boots (design/clients.md)
//	layout            what RFC 1542 §2.1 and RFC 2131 §4.1 say; a default route beside those of option 121,
//	                  since clients that follow it ignore option 3 (RFC 3442)
func defaultSettings() *Effective {
	e := new(Effective)
	for i := range settings {
		if text := settings[i].Default; text != "" {
			_ = settings[i].preset(e, text) // A test reads every default.
		}
	}
	e.T2IPv6 = 800 // RFC 9915 §21.4
	return e
}

// Option returns the value of an option as it stands on the wire. The caller does not change it.
func (e *Effective) Option(code uint8) ([]byte, bool) {
	i, ok := slices.BinarySearchFunc(e.Options, code, byCode)
	if !ok {
		return nil, false
	}
	return e.Options[i].Data, true
}

// EffectiveFor returns what holds for a client of these classes that is served from pool or by reservation
// res in sub (V4-064): the reservation overrules the classes, these the pool, the subnet, the shared network
// and the global settings. Where two classes disagree, the one that stands first in the file wins. Any
// argument may be nil; without sub the global settings hold.
//
// The result is shared: the caller does not change it. Without classes that have settings it costs no
// allocation, unless both pool and reservation have settings of their own, the reservation stands in another
// subnet of the link, or an option has a guard. Of a reservation in another subnet the client has its own
// settings, and those of the subnet it is served from.
func (c *Compiled) EffectiveFor(sub *CompiledSubnet, pool *CompiledPool, res *CompiledReservation,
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

// forClasses returns e with those of its guarded options that clients of these classes get.
func (e *Effective) forClasses(classes []string) *Effective {
	if len(e.guarded) == 0 && (e.Options6 == nil || len(e.Options6.guarded) == 0) {
		return e
	}
	out := *e
	out.guarded, out.Options6 = nil, e.Options6.forClasses(classes)
	for _, o := range slices.Backward(e.guarded) {
		if o.guard.open(classes) {
			out.Options = overlay(out.Options, []Option{o.Option})
		}
	}
	return &out
}

// settingsOf returns the settings of those classes that have any, in the order in which they count.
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

// layer is the settings of one level. said has a bit for each entry of the table that they say something
// about, so that a layer which is laid over others for each message is searched only once.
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

// empty says whether nothing is set in s.
func (s *Settings) empty() bool { return layerOf(s).said == 0 }

// under returns what holds one level below e, where s is set. It returns e itself if s is empty.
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
	inner.varyUnder(e, l.Settings)
	return &inner
}

// send makes a level say that options are always sent, or never. The innermost word on an option counts: what
// is always sent here is no longer never sent.
func (e *Effective) send(codes []uint8, always bool) {
	for _, code := range codes {
		e.AlwaysSend[code], e.NeverSend[code] = always, !always
	}
}

// guardedUnder returns the guarded options that hold where s is set under outer: those of s, then those of
// outer that s does not overrule for everybody.
func guardedUnder(outer []compiledOption, s *Settings) []compiledOption {
	if len(outer) == 0 && len(s.Guarded) == 0 {
		return nil
	}
	var out []compiledOption
	for _, o := range s.Guarded {
		out = append(out, compiledOption{o.Option, compileGuard(o.Classes)})
	}
	for _, o := range outer {
		if _, overruled := slices.BinarySearchFunc(s.Options, o.Code, byCode); !overruled {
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

// overlay returns outer with the options of inner in it or in their place, by ascending code. Of sub-options
// of the same space those that inner does not have stay.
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

// LeaseTime returns the lease time for a client that asks for asked (option 51; 0 if it does not): what it
// asks for within LeaseMin and LeaseMax, else LeaseDefault. A lease without end is given only where LeaseMax
// has none; infinity is otherwise the longest wish there is (V4-070 … V4-074, RFC 2131 §4.3.1).
func (e *Effective) LeaseTime(asked lease.Seconds) lease.Seconds {
	if asked == 0 {
		return e.LeaseDefault
	}
	if e.LeaseMax != 0 && asked > e.LeaseMax {
		return e.LeaseMax
	}
	return max(asked, e.LeaseMin)
}

// LeaseTimeAt is LeaseTime while use of the client's pool is in use.
func (e *Effective) LeaseTimeAt(asked lease.Seconds, use Permille) lease.Seconds {
	t := e.LeaseTime(asked)
	if e.PressureMax == 0 || use < e.PressureAbove {
		return t
	}
	return min(t, max(e.PressureMax, e.LeaseMin))
}

// LongestLease returns the longest lease time that any client can be told. Clients that speak BOOTP are told
// none: see BOOTPLease.
func (c *Compiled) LongestLease() lease.Seconds { return c.longest(lease.Infinite) }

// UsualLease returns the longest lease time that clients are told which ask for none.
func (c *Compiled) UsualLease() lease.Seconds { return c.longest(0) }

// longest returns the longest lease time of those who ask for asked or for none.
func (c *Compiled) longest(asked lease.Seconds) lease.Seconds {
	var longest lease.Seconds
	for s := range c.Config.everySettings {
		e := c.Global.under(s)
		longest = max(longest, e.LeaseTime(0), e.LeaseTime(asked))
	}
	return longest
}

// UsualLeases is UsualLease for each pool of each subnet and, with a nil pool, for the subnet outside its
// pools. Classes and global reservations apply everywhere, and other reservations on their whole link.
func (c *Compiled) UsualLeases(each func(*CompiledSubnet, *CompiledPool, lease.Seconds)) {
	var everywhere lease.Seconds
	for i := range c.Config.Classes {
		everywhere = max(everywhere, c.Config.Classes[i].longestDefault())
	}
	for i := range c.Config.Reservations {
		everywhere = max(everywhere, c.Config.Reservations[i].longestDefault())
	}
	for _, link := range c.Links {
		onLink := everywhere
		for _, sub := range link.Subnets {
			for i := range sub.Reservations {
				onLink = max(onLink, sub.Reservations[i].longestDefault())
			}
		}
		for _, sub := range link.Subnets {
			each(sub, nil, max(onLink, sub.Effective.longestDefault()))
			for _, pool := range sub.Pools {
				each(sub, pool, max(onLink, pool.Effective.longestDefault()))
			}
		}
	}
}

// longestDefault returns the longest default lease time that s sets for any class; 0 if it sets none.
func (s *Settings) longestDefault() (longest lease.Seconds) {
	for one := range s.all {
		if one.Lease.Default != nil {
			longest = max(longest, *one.Lease.Default)
		}
	}
	return longest
}

// longestDefault returns the default lease time, or a longer one that the levels of e set for some classes.
func (e *Effective) longestDefault() lease.Seconds {
	longest := e.LeaseDefault
	for v := e.varying; v != nil; v = v.outer.varying {
		for i := range v.level.ByClass {
			longest = max(longest, v.level.ByClass[i].longestDefault())
		}
	}
	return longest
}
