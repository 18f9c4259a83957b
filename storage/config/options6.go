package config

import (
	"cmp"
	"slices"
	"strconv"

	"port67/storage/option"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// Option6 is a DHCPv6 option. Data holds its value in wire format, one element per option instance, because
// some values are sent as several options.
type Option6 struct {
	Code uint16   `json:"code"`
	Data [][]byte `json:"data"`
}

// GuardedOption6 is an option for clients of some classes; Classes are as in Pool.
type GuardedOption6 struct {
	Option6
	Classes  []string `json:"classes"`
	Template bool     `json:"template,omitempty"` // as in GuardedOption
}

// Unicast is the policy for messages that clients send to a node's own address.
type Unicast string

// The policies. The zero Unicast is UnicastIgnore.
const (
	UnicastIgnore Unicast = "ignore"
	UnicastAnswer Unicast = "answer"
)

// EffectiveOptions6 holds the DHCPv6 options after inheritance. It is shared and immutable. A nil value has
// no options.
type EffectiveOptions6 struct {
	Options []Option6 // each once, sorted by code; the innermost level wins
	// AlwaysSend and NeverSend are disjoint and sorted by code.
	AlwaysSend, NeverSend []uint16

	guarded []compiledOption6 // as in Effective
	// wholeEnterprises is as in Effective.
	wholeEnterprises bool
}

// compiledOption6 is an option with its guard.
type compiledOption6 struct {
	Option6
	guard    guard
	template bool
}

func byCode6(o Option6, code uint16) int { return cmp.Compare(o.Code, code) }

// Option returns the values of the options with that code, in wire format.
func (o *EffectiveOptions6) Option(code uint16) ([][]byte, bool) {
	if o == nil {
		return nil, false
	}
	i, ok := slices.BinarySearchFunc(o.Options, code, byCode6)
	if !ok {
		return nil, false
	}
	return o.Options[i].Data, true
}

// Describe returns the name of a DHCPv6 option, and its value on one line in the syntax of the configuration.
func (o Option6) Describe() (name, value string) {
	v := OptionValue{Code: o.Code, six: o}
	return option6.Name(o.Code), option.Format(v.Value())
}

// copied returns a copy that may be changed.
func (o *EffectiveOptions6) copied() *EffectiveOptions6 {
	if o == nil {
		return new(EffectiveOptions6)
	}
	out := *o
	return &out
}

// under returns the result of applying the options of s on top of o.
func (o *EffectiveOptions6) under(s *Settings, wholeEnterprises bool) *EffectiveOptions6 {
	out := o.copied()
	out.wholeEnterprises = wholeEnterprises
	outer := out.guarded
	out.guarded = nil
	for _, g := range s.Guarded6 {
		out.guarded = append(out.guarded, compiledOption6{g.Option6, compileGuard(g.Classes), g.Template})
	}
	for _, g := range outer {
		if i, found := slices.BinarySearchFunc(s.Options6, g.Code, byCode6); found {
			g.Data = out.leftOf(g.Option6, s.Options6[i])
		}
		if len(g.Data) > 0 {
			out.guarded = append(out.guarded, g)
		}
	}
	out.overlay(s.Options6...)
	return out
}

// leftOf returns the values of outer that still apply if an inner level sets the same option: the vendor
// options that inner does not have.
func (o *EffectiveOptions6) leftOf(outer, inner Option6) [][]byte {
	switch {
	case outer.Code != opt6.VendorOptions:
		return nil
	case o.wholeEnterprises:
		return option6.OtherEnterprises(outer.Data, inner.Data)
	}
	return option6.OtherSubOptions(outer.Data, inner.Data)
}

// overlay adds or substitutes the options of inner. Vendor options are merged. o must not be shared yet.
func (o *EffectiveOptions6) overlay(inner ...Option6) {
	o.Options = slices.Clone(o.Options)
	for _, own := range inner {
		i, found := slices.BinarySearchFunc(o.Options, own.Code, byCode6)
		if !found {
			o.Options = slices.Insert(o.Options, i, own)
			continue
		}
		if left := o.leftOf(o.Options[i], own); len(left) > 0 {
			own.Data = option6.JoinEnterprises(left, own.Data)
		}
		o.Options[i] = own
	}
}

// sending returns a copy of o in which codes are marked as always sent or never sent.
func (o *EffectiveOptions6) sending(codes []uint16, always bool) *EffectiveOptions6 {
	out := o.copied()
	to, other := &out.AlwaysSend, &out.NeverSend
	if !always {
		to, other = other, to
	}
	*other = slices.DeleteFunc(slices.Clone(*other), func(c uint16) bool { return slices.Contains(codes, c) })
	*to = slices.Concat(*to, codes)
	slices.Sort(*to)
	*to = slices.Compact(*to)
	return out
}

// forClasses returns o with the guarded options for these classes applied.
func (o *EffectiveOptions6) forClasses(classes []string) *EffectiveOptions6 {
	if o == nil || len(o.guarded) == 0 {
		return o
	}
	out := o.copied()
	out.guarded = nil
	for _, g := range slices.Backward(o.guarded) {
		if !g.template && g.guard.open(classes) {
			out.overlay(g.Option6)
		}
	}
	return out
}

// option6 checks one option and returns the length of its value in octets.
func (v *validator) option6(at string, o Option6) (octets int) {
	for _, data := range o.Data {
		octets += len(data)
	}
	def := option6.ByCode(o.Code)
	if why := option6.Refused(o.Code); why != "" {
		v.problem(at, "option %d %s", o.Code, why)
	} else if len(o.Data) == 0 {
		v.problem(at, "no value: omit the option if you do not want to send it")
	} else if _, whole := def.Value(o.Data); !whole {
		v.problem(at, "%d values that do not match the type of this option: enter them again", len(o.Data))
	}
	if octets > optionOctetsMax {
		v.problem(at, "%d octets: at most %d", octets, optionOctetsMax)
	}
	return octets
}

// refusedAlways6 returns why an option cannot be in always-send6, or "" if it can. The preference and the
// client's name are allowed, although their values come from other keys.
func refusedAlways6(code uint16) string {
	if code == opt6.Preference || code == opt6.FQDN {
		return ""
	}
	return option6.Refused(code)
}

// sendsName6 reports whether s sends DHCPv6 clients their names even if they send none.
func (s *Settings) sendsName6() bool { return slices.Contains(s.AlwaysSend6, opt6.FQDN) }

// serverDUIDs checks the DUIDs of the servers that this cluster replaces.
func (v *validator) serverDUIDs() {
	list := v.config.ServerDUIDs
	if len(list) > identifiersMax {
		v.problem("server-duids", "%d entries: at most %d", len(list), identifiersMax)
	}
	for i, d := range list {
		at := "server-duids[" + strconv.Itoa(i) + "]"
		if n := len(d); n < 3 || n > 130 {
			v.problem(at, "%d octets: a DUID has 3 to 130", n)
		}
		if slices.ContainsFunc(list[:i], func(o []byte) bool { return string(o) == string(d) }) {
			v.problem(at, "is listed twice: remove one")
		}
	}
}
