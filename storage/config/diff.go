package config

import (
	"encoding/json"
	"iter"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/storage/lease"
)

// Changes describes the effect of replacing an old Config with a new one.
type Changes struct {
	// Changes lists additions and changes in the order of the new Config, then removals in the order of the
	// old one.
	Changes []Change
	// Stranded lists the leases that their clients may not keep, in the order in which Diff received them.
	Stranded []UnentitledLease
}

// Change describes one difference.
type Change struct {
	Kind ChangeKind
	Path string // At in words: subnet 10.67.0.0/16, pool 10.67.1.0-10.67.1.99, lease.max
	Text string // changed from 24h to 2h; printed after "PATH: "
	At   *Step
}

// ChangeKind is the kind of a Change.
type ChangeKind string

// The kinds of change.
const (
	Added   ChangeKind = "added"
	Changed ChangeKind = "changed"
	Removed ChangeKind = "removed"
)

// String returns path and text as one line.
func (c Change) String() string { return c.Path + ": " + c.Text }

// UnentitledLease is a lease whose address its client may not keep under the new Config. The lease is not
// revoked: its booking runs to the end, but is not extended.
type UnentitledLease struct {
	Lease  lease.Lease
	Reason string // its subnet is gone; printed after "ADDRESS: "
}

// Diff describes the effect of replacing old with updated. Both must be valid; old may be nil. leases are the
// leases to check; the caller omits leases whose booking has ended. A lease is reported only if its client
// could keep it under old.
func Diff(old, updated *Config, leases iter.Seq[lease.Lease]) Changes {
	if old == nil {
		old = new(Config)
	}
	out := Changes{Changes: diffItems(flattenUnlike(old, updated))}
	if leases == nil {
		return out
	}
	before, problemsBefore := Compile(old)
	after, problemsAfter := Compile(updated)
	if len(problemsBefore) > 0 || len(problemsAfter) > 0 {
		return out
	}
	for l := range leases {
		if why := after.Strands(before, &l); why != "" {
			out.Stranded = append(out.Stranded, UnentitledLease{Lease: l, Reason: why})
		}
	}
	return out
}

// DroppedElements returns the paths of the lists that have gained an element between base and current, and
// that lack this element in updated.
func DroppedElements(base, current, updated *Config) map[string]bool {
	before, _ := flattenUnlike(base, updated)
	now, after := flattenUnlike(current, updated)
	had, keeps := byPath(before), byPath(after)
	dropped := map[string]bool{}
	for _, list := range now {
		elements := list.elements()
		known := slices.Concat(had[list.path].elements(), keeps[list.path].elements())
		isLost := func(e string) bool { return !slices.Contains(known, e) }
		if len(elements) > 1 && slices.ContainsFunc(elements, isLost) {
			dropped[list.path] = true
		}
	}
	return dropped
}

// flattenUnlike flattens two configurations without the subnets that are the same in both.
func flattenUnlike(old, updated *Config) (was, is []*item) {
	a, b := *old, *updated
	if sameStored(a.OptionDefinitions, b.OptionDefinitions) && sameStored(a.OptionSpaces, b.OptionSpaces) {
		before, same := make(map[netip.Prefix]*Subnet, len(a.Subnets)), make(map[netip.Prefix]bool)
		for i := range old.Subnets {
			before[old.Subnets[i].Prefix] = &old.Subnets[i]
		}
		for i := range updated.Subnets {
			s := &updated.Subnets[i]
			same[s.Prefix] = before[s.Prefix] != nil && sameStored(before[s.Prefix], s)
		}
		for _, c := range []*Config{&a, &b} {
			c.Subnets = slices.DeleteFunc(slices.Clone(c.Subnets), func(s Subnet) bool { return same[s.Prefix] })
		}
	}
	return flatten(&a), flatten(&b)
}

// sameStored reports whether two elements of a Config are stored as the same text.
func sameStored(a, b any) bool { return storedForm(a) == storedForm(b) }

// storedForm returns an element of a Config as it is stored.
func storedForm(element any) string {
	text, _ := json.Marshal(element) // No field of a Config can fail.
	return string(text)
}

// Strands returns why the holder of l may keep the lease under old, but not under c. Otherwise it returns "".
// A lease does not show the classes of its client, so only the classes known and unknown count.
func (c *Compiled) Strands(old *Compiled, l *lease.Lease) string {
	why := c.stranded(l)
	if why == "" || old.stranded(l) != "" {
		return ""
	}
	if _, served := c.SubnetOf(l.Addr); !served { // A pool of prefixes may lie outside its subnet.
		was, _ := old.SubnetOf(l.Addr)
		if _, stays := c.Subnet(was.Home().Prefix); stays {
			return inNoPool
		}
	}
	return why
}

const inNoPool = "it is in no pool"

// stranded returns why the holder of l may not keep the lease under c, or "" if it may.
func (c *Compiled) stranded(l *lease.Lease) string {
	s, ok := c.SubnetOf(l.Addr)
	if !ok {
		return "its subnet is gone"
	}
	holder := c.Holder(l)
	own, reserved := s.Link.ReservationFor(&holder)
	if at, ok := s.ReservationAt(l.Addr); ok {
		if reserved && own.Is(at) {
			return ""
		}
		return "it is reserved for another client"
	}
	switch {
	case reserved && s.Delegates && own.Prefix.IsValid():
		return "its client has " + own.Prefix.String() + " reserved"
	case reserved && !s.Delegates && own.Address.IsValid() && own.Subnet.Link == s.Link:
		return "its client has " + own.Address.String() + " reserved"
	}
	if s.Excludes(l.Addr) {
		return "it is excluded"
	}
	p, ok := s.PoolOf(l.Addr)
	if !ok {
		return inNoPool
	}
	if p.Length != l.Bits {
		return "its pool " + p.Range.String() + " delegates prefixes of another length"
	}
	class := Unknown
	if reserved {
		class = Known
	}
	switch {
	case slices.Contains(c.Config.Deny, class):
		return class + " clients are denied"
	case s.Link.guard.rejectsAll(class):
		return "its shared network " + s.Link.Name + " is not open to " + class + " clients"
	case s.guard.rejectsAll(class):
		return "its subnet " + s.Prefix.String() + " is not open to " + class + " clients"
	case p.guard.rejectsAll(class):
		return "its pool " + p.Range.String() + " is not open to " + class + " clients"
	}
	return ""
}

// item is one element of a Config that can be added, changed or removed.
type item struct {
	Step
	parent *item  // nil at the top level
	path   string // the Step in words
	key    string // of the table, such as lease.max, options or pools
	value  string
}

// elements returns the value of i, which may be nil, as a list.
func (i *item) elements() []string {
	if i == nil {
		return nil
	}
	return strings.Split(strings.Trim(i.value, "[]"), ", ")
}

// diffItems compares two lists. If an element is added or removed as a whole, its parts are not listed.
func diffItems(old, updated []*item) []Change {
	was, is := byPath(old), byPath(updated)
	var out []Change
	for _, i := range updated {
		o, known := was[i.path]
		switch {
		case known && o.value != i.value:
			out = append(out, Change{Changed, i.path, "changed from " + o.shown(nil) + " to " + i.shown(o), &i.Step})
		case !known && has(was, i.parent):
			out = append(out, Change{Added, i.path, reading(Added, i.shown(nil)), &i.Step})
		}
	}
	for _, o := range old {
		if !has(is, o) && has(is, o.parent) {
			out = append(out, Change{Removed, o.path, reading(Removed, o.shown(nil)), &o.Step})
		}
	}
	return out
}

func reading(kind ChangeKind, value string) string {
	if value == "" {
		return string(kind)
	}
	return string(kind) + ", " + value
}

func byPath(items []*item) map[string]*item {
	out := make(map[string]*item, len(items))
	for _, i := range items {
		out[i.path] = i
	}
	return out
}

// has reports whether items has an element with the path of i. The top level, which is nil, always exists.
func has(items map[string]*item, i *item) bool { return i == nil || items[i.path] != nil }

// DiffValues calls f for each difference between two configurations, with the old and the new value. Unlike
// Diff, it also reports the parts of an element that is added or removed, and a new order of elements. old
// may be nil.
func DiffValues(old, updated *Config, f func(kind ChangeKind, at *Step, before, after string)) {
	if old == updated {
		return
	}
	if old == nil {
		old = new(Config)
	}
	before, after := flattenUnlike(trimmed(old, updated))
	was, is := byPath(before), byPath(after)
	for _, i := range after {
		if o := was[i.path]; o == nil {
			f(Added, &i.Step, "", i.shown(nil))
		} else if o.value != i.value && is[i.path] == i {
			f(Changed, &i.Step, o.shown(nil), i.shown(o))
		}
	}
	for _, o := range before {
		if !has(is, o) {
			f(Removed, &o.Step, o.shown(nil), "")
		}
	}
	_, oldOrder := ordersOf(before, is)
	lists, newOrder := ordersOf(after, was)
	for _, at := range lists {
		if a, b := oldOrder[at.String()], newOrder[at.String()]; !slices.Equal(a, b) {
			f(Changed, at, strings.Join(a, "; "), strings.Join(b, "; "))
		}
	}
}

// trimmed returns copies of two configurations without the reservations that are equal and have kept their
// place. A subnet can have 100,000 reservations, and a change usually affects few.
func trimmed(old, updated *Config) (*Config, *Config) {
	a, b := *old, *updated
	a.Subnets = slices.Clone(a.Subnets)
	b.Subnets = slices.Clone(b.Subnets)
	before := make(map[netip.Prefix]*Subnet, len(a.Subnets))
	for i := range a.Subnets {
		before[a.Subnets[i].Prefix] = &a.Subnets[i]
	}
	for i := range b.Subnets {
		if s := before[b.Subnets[i].Prefix]; s != nil {
			s.Reservations, b.Subnets[i].Reservations = trimEqual(s.Reservations, b.Subnets[i].Reservations)
		}
	}
	a.Reservations, b.Reservations = trimEqual(a.Reservations, b.Reservations)
	return &a, &b
}

func trimEqual(a, b []Reservation) (restOfA, restOfB []Reservation) {
	for len(a) > 0 && len(b) > 0 && reflect.DeepEqual(&a[len(a)-1], &b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	common := min(len(a), len(b))
	for i := range common {
		if !reflect.DeepEqual(&a[i], &b[i]) {
			restOfA = append(restOfA, a[i])
			restOfB = append(restOfB, b[i])
		}
	}
	return append(restOfA, a[common:]...), append(restOfB, b[common:]...)
}

// ordersOf returns a Step for each list of elements, and by its path the names of the elements that others
// has too. It omits subnets and reservations, whose order has no effect.
func ordersOf(items []*item, others map[string]*item) (lists []*Step, names map[string][]string) {
	names = map[string][]string{}
	for _, i := range items {
		unordered := slices.Contains([]StepKind{"", StepPart, StepSubnet, StepReservation, StepGlobalReservation},
			i.Kind)
		if unordered || !has(others, i) {
			continue
		}
		at := &Step{Name: "order (" + string(i.Kind) + ")", Outer: i.Outer}
		path := at.String()
		if names[path] == nil {
			lists = append(lists, at)
		}
		names[path] = append(names[path], i.Name)
	}
	return lists, names
}
