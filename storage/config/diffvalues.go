package config

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
)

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
			f(Added, &i.Step, "", i.value)
		} else if o.value != i.value && is[i.path] == i {
			f(Changed, &i.Step, o.value, i.value)
		}
	}
	for _, o := range before {
		if !has(is, o) {
			f(Removed, &o.Step, o.value, "")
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
		unordered := slices.Contains([]StepKind{"", StepSubnet, StepReservation, StepGlobalReservation}, i.Kind)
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
