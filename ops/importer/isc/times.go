package isc

import (
	"cmp"
	"slices"
	"strings"

	"port67/ops/importer"
)

// dhcpd takes each of the three lease times from the last statement that applies to a client, and then
// reconciles them. Here they must agree at every level. So a level that sets one time gets all three, and
// repeats the times of the conditionals and classes whose result it changes.

// times holds lease times in seconds. With -6 dhcpd ignores the bounds: clients get the default time, and
// preferred is the preferred lifetime.
type times struct {
	standard, most   uint64
	least, preferred uint64 // 0 if not set
	ipv6             bool
}

// dhcpdTimes returns dhcpd's default lease times.
func (t *translator) dhcpdTimes() times { return times{standard: 43200, most: 86400, ipv6: t.ipv6} }

const (
	infinite     = 1<<32 - 1 // the infinite lease time, which dhcpd also accepts as -1
	defaultLeast = 300
)

// reconciled returns the times that clients get. A minimum that the file sets wins over the maximum.
func (s times) reconciled() times {
	if !s.ipv6 {
		least := cmp.Or(s.least, min(defaultLeast, s.most))
		return times{standard: max(min(s.standard, s.most), least), least: least, most: max(s.most, least)}
	}
	preferred := s.standard/2 + s.standard/8
	if s.standard == infinite {
		preferred = infinite
	}
	return times{standard: s.standard, preferred: cmp.Or(s.preferred, preferred), ipv6: true}
}

// into puts the lease times into obj. said holds the statements by which the level sets them.
func (s times) into(obj *importer.Value, said []*statement) {
	placeOf := func(key string) (at importer.Place) {
		if i := slices.IndexFunc(said, func(k *statement) bool { return k.key() == key }); i >= 0 {
			at = said[i].Place
		}
		return at
	}
	at := placeOf("default-lease-time")
	if s = s.reconciled(); s.ipv6 {
		obj.Set("valid-lifetime", importer.NewNumber(at, s.standard))
		obj.Set("preferred-lifetime", importer.NewNumber(placeOf("preferred-lifetime"), s.preferred))
		return
	}
	at = cmp.Or(at, placeOf("min-lease-time"), placeOf("max-lease-time"))
	obj.Set("valid-lifetime", importer.NewNumber(at, s.standard))
	obj.Set("min-valid-lifetime", importer.NewNumber(at, s.least))
	obj.Set("max-valid-lifetime", importer.NewNumber(at, s.most))
}

// field returns the time that k sets, or nil if k is another statement.
func (s *times) field(k *statement) *uint64 {
	switch k.key() {
	case "default-lease-time":
		return &s.standard
	case "min-lease-time":
		return &s.least
	case "max-lease-time":
		return &s.most
	case "preferred-lifetime":
		return &s.preferred
	}
	return nil
}

// timesIn returns the lease times that result from the unconditional statements in list.
func (t *translator) timesIn(list []*statement, now times) times {
	for _, k := range list {
		if field := now.field(k); field != nil {
			if octets, err := t.number(k.value(), 32); err == nil {
				*field = numberOf(octets)
			}
			if field == &now.least {
				now.least = max(now.least, 1)
			}
		}
	}
	return now
}

// leaseTime reports a statement that sets a lease time. It returns false for other statements.
func (t *translator) leaseTime(k *statement) bool {
	if new(times).field(k) == nil {
		return false
	}
	if _, err := t.number(k.value(), 32); err != nil {
		t.omit(k, err.Error(), "use a number of seconds")
	} else if t.ignoresTime(k) {
		t.Say(k.Place, importer.Imported, "dhcpd uses this setting only for DHCPv4", "")
	} else {
		t.taken(k)
	}
	return true
}

// ignoresTime reports whether k is a bound of the lease time in a file for dhcpd -6.
func (t *translator) ignoresTime(k *statement) bool {
	return t.ipv6 && (k.key() == "min-lease-time" || k.key() == "max-lease-time")
}

// variant holds the statements that set lease times for a class, or for the clients that meet a condition.
type variant struct {
	class *importer.Value
	moved bool // the class itself has no lease times, because they depend on the subnet or pool
	when  condition
	said  []*statement
	// hides holds the later classes with lease times in which a client of the class can be too.
	hides []*importer.Value
}

// overlaps reports whether a client of v can also be a client of a variant with lower precedence.
func (v variant) overlaps(later variant) bool {
	if v.class != nil && later.class != nil {
		return slices.Contains(v.hides, later.class)
	}
	return !v.when.excludes(later.when)
}

// timedLevel holds the conditional lease times of a level. If the level has unconditional lease times too, it
// is closed, and variants includes those of the outer levels.
type timedLevel struct {
	variants []variant
	closed   bool
}

// timedClassesMax is the maximum number of classes whose lease times are repeated in other levels.
const timedClassesMax = 64

// placeTimes returns the different lease times that subnets and pools have.
func (t *translator) placeTimes(root *scope) []times {
	places := t.served()
	if len(places) == 0 {
		places = []*scope{root}
	}
	var out []times
	seen := make(map[times]bool)
	for _, s := range places {
		if now := t.timesIn(s.said(nil), t.dhcpdTimes()); !seen[now] {
			seen[now], out = true, append(out, now)
		}
	}
	return out
}

// classTimes puts lease times into a class if its clients get the same times everywhere. Otherwise the levels
// that have lease times get the times of the class in by-class.
func (l *levelBuilder) classTimes(obj *importer.Value, when condition, said []*statement) {
	when.test = strings.TrimSuffix(both(l.classTest, when.test), " and ")
	v := variant{class: obj, when: when, said: said}
	first := l.timesIn(said, l.timesOfPlaces[0])
	v.moved = slices.ContainsFunc(l.timesOfPlaces, func(now times) bool {
		return l.timesIn(said, now).reconciled() != first.reconciled()
	})
	if len(l.timedClasses) < timedClassesMax {
		for i, earlier := range l.timedClasses {
			if !earlier.when.excludes(when) {
				l.timedClasses[i].hides = append(l.timedClasses[i].hides, obj)
				v.moved = v.moved || earlier.moved // The times in a class override those that have moved.
			}
		}
		l.timedClasses = append(l.timedClasses, v)
	} else if v.moved {
		v.moved = false
		l.Say(said[0].Place, importer.Changed, "the class has the same lease times in all subnets, but dhcpd "+
			"also applies each subnet's default-lease-time, min-lease-time and max-lease-time", "")
	}
	if !v.moved {
		first.into(obj, said)
	}
}

// reportHostTimes reports the lease times of a host without a fixed address, if dhcpd completes them with
// other times of a subnet or pool. The reservation has the same times everywhere.
func (l *levelBuilder) reportHostTimes(outside times) {
	if !l.host || l.outer != nil {
		return
	}
	for _, own := range append([]variant{{said: l.ownTimes}}, l.variants...) {
		if len(own.said) == 0 {
			continue
		}
		said := slices.Concat(l.ownTimes, own.said)
		ours := l.timesIn(said, outside).reconciled()
		if slices.ContainsFunc(l.timesOfPlaces, func(now times) bool {
			differs := func(v variant) bool { return l.timesIn(said, l.timesIn(v.said, now)).reconciled() != ours }
			return differs(variant{}) || slices.ContainsFunc(l.timedBranches, differs)
		}) {
			l.omit(own.said[0], "the host gets the same lease times everywhere, but dhcpd takes the times that the "+
				"host does not set from the subnet, pool or condition", "set all lease times in the host declaration")
		}
	}
}

// varyTimes adds branches for the clients whose lease times are also set by an outer conditional or a class.
// outside holds the inherited times.
func (l *levelBuilder) varyTimes(outside times) {
	own := timedLevel{variants: l.variants, closed: len(l.ownTimes) > 0 || l.obj == l.out}
	defer func() { l.timedLevels[l.obj] = own }()
	if !own.closed && len(own.variants) == 0 {
		return
	}
	branchFor := func(v variant, said []*statement, always bool) []branch {
		now := l.timesIn(said, outside)
		if !always && now.reconciled() == l.times.reconciled() {
			return nil
		}
		b := branch{when: v.when, obj: &importer.Value{Place: v.said[0].Place, Form: importer.Object}}
		if v.class != nil {
			b.classes = []string{v.class.Get("name").Text}
		}
		now.into(b.obj, v.said)
		return []branch{b}
	}
	if !l.host {
		l.timedBranches = append(l.timedBranches, l.variants...)
	}
	outer := l.outerVariants()
	l.reportCombinedTimes(outer, outside)
	var conditions, classes []branch
	for _, v := range slices.Backward(outer) {
		if own.closed {
			v.said = slices.Concat(v.said, l.ownTimes)
			conditions = slices.Concat(branchFor(v, v.said, len(conditions) > 0), conditions)
			own.variants = slices.Insert(slices.Clip(own.variants), len(l.variants), v)
		}
	}
	for _, v := range l.timedClasses { // Classes override all levels except hosts.
		hides := len(v.hides) > 0
		if l.host && own.closed {
			hides = hides || len(conditions) > 0
			classes = append(classes, branchFor(v, slices.Concat(v.said, l.ownTimes), hides)...)
		} else if v.moved && !l.host {
			hides = hides || len(own.variants)+len(outer) > 0
			classes = append(classes, branchFor(v, slices.Concat(l.ownTimes, v.said), hides)...)
		}
	}
	if l.host {
		l.some = slices.Concat(l.some, classes, conditions)
	} else {
		l.some = slices.Concat(classes, l.some, conditions)
	}
}

// outerVariants returns the conditional lease times of the enclosing levels, in the order of precedence.
func (l *levelBuilder) outerVariants() (out []variant) {
	for s := l.outer; s != nil; s = s.parent {
		outer := l.timedLevels[s.value]
		out = append(out, outer.variants...)
		if outer.closed {
			break
		}
	}
	return out
}
