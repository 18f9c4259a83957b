package kea

import (
	"fmt"
	"slices"
	"strings"

	"port67/storage/config"
)

// excess resolves the problem that the options of a level are too large together. Each value for some classes
// becomes a by-class entry, which has the same meaning and a limit of its own. If only values for all clients
// remain, the import fails, because any option that it left out could be the router.
func (r *remover) excess(s *settings, protocol optionID, p config.Problem) {
	if r.reduced[s] {
		return // The next round shows whether the rest is still too large.
	}
	before := len(s.guarded)
	s.guarded = slices.DeleteFunc(s.guarded, func(g guardedOption) bool {
		if g.id()&ofDHCPv6 != protocol {
			return false
		}
		c := &classSettings{at: g.at, classes: g.Classes}
		if g.six != nil {
			c.Options6 = []config.Option6{*g.six}
		} else {
			c.Options = []config.Option{g.Option}
		}
		c.note(g.id().key(), g.at)
		s.byClass = append(s.byClass, c)
		return true
	})
	if len(s.guarded) < before {
		return
	}
	at := r.draft.root
	for _, o := range s.plain() {
		if o.at != nil && o.at.line > 0 {
			at = o.at
		}
	}
	r.t.out.TooLarge = fmt.Errorf("%s:%d: the options of this level are too large (%s): remove options that "+
		"no client needs", at.file, at.line, p.Text)
}

// toSubnets copies a mask, router or broadcast address from an outer level to the subnets that inherit it, so
// that only the subnets that it contradicts lose it. It returns false unless there are several such subnets.
func (r *remover) toSubnets(from *settings, o guardedOption) bool {
	if !slices.Contains([]optionID{1, 3, 28}, o.id()) || len(o.Data)%4 != 0 {
		return false
	}
	sets := func(s *settings) bool {
		return slices.ContainsFunc(s.Options, func(k config.Option) bool { return k.Code == o.Code })
	}
	var heirs []*subnet
	for _, s := range r.draft.subnets {
		above := &r.draft.settings
		if n := s.network; n != nil && (sets(&n.settings) || from == &n.settings) {
			above = &n.settings
		}
		if above == from && s.prefix.Addr().Is4() && !sets(&s.settings) {
			heirs = append(heirs, s)
		}
	}
	if len(heirs) < 2 {
		return false
	}
	for _, s := range heirs {
		s.Options = append(s.Options, o.Option)
		s.note(o.id().key(), s.at)
		for _, g := range from.guarded {
			if g.id() == o.id() && !g.gone {
				s.guarded = append(s.guarded, g) // The copy would otherwise override the values for classes.
			}
		}
	}
	return true
}

// memberTestOf returns a test of at most room bytes for the clients that reservations assign to k. If the
// list is too long for that, its parts become classes of their own.
func (t *translator) memberTestOf(k *class, roll memberList, room int) string {
	tests := roll.tests()
	if test := strings.Join(tests, " || "); len(test) <= room {
		return test
	}
	for made := 0; ; {
		var members []string
		for _, part := range joined(tests, " || ", testMax) {
			made++
			members = append(members, memberOf(t.addClass(k.at, fmt.Sprintf("%.48s part %d", k.kea, made), part)))
		}
		if test := strings.Join(members, " || "); len(test) <= room || len(members) == 1 {
			return test
		}
		tests = members
	}
}

// joined joins the items to as few strings as possible. Only a single item can exceed most bytes.
func joined(items []string, separator string, most int) (out []string) {
	for len(items) > 0 {
		n, size := 1, len(items[0])
		for ; n < len(items) && size+len(separator)+len(items[n]) <= most; n++ {
			size += len(separator) + len(items[n])
		}
		out, items = append(out, strings.Join(items[:n], separator)), items[n:]
	}
	return out
}
