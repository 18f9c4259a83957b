package config

import (
	"iter"
	"strings"
)

// Step names one element of a Config, such as a subnet or a setting, inside the element Outer.
type Step struct {
	Kind  StepKind
	Name  string // 10.67.0.0/16, lease.max
	Outer *Step  // nil at the top level
}

// StepKind is the word that is printed before the name of a Step. It is empty for a setting.
type StepKind string

// The kinds of Step that callers distinguish. There are others.
const (
	StepSubnet            StepKind = "subnet"
	StepSharedNetwork     StepKind = "shared network"
	StepClass             StepKind = "class"
	StepReservation       StepKind = "reservation of"
	StepGlobalReservation StepKind = "global reservation of"
	StepByClass           StepKind = "for"
)

const (
	stepReceiver StepKind = "event receiver"
	stepSource   StepKind = "reservation source"
)

// Describe returns the kind and the name, without the outer steps.
func (s *Step) Describe() string { return strings.TrimPrefix(string(s.Kind)+" "+s.Name, " ") }

// String returns the path from the top level to s, which is unique in a Config.
func (s *Step) String() string {
	if s.Outer == nil {
		return s.Describe()
	}
	return s.Outer.String() + ", " + s.Describe()
}

// Outwards yields s, and then each step that contains it. It yields nothing if s is nil.
func (s *Step) Outwards() iter.Seq[*Step] {
	return func(yield func(*Step) bool) {
		for at := s; at != nil && yield(at); at = at.Outer {
		}
	}
}

// Within reports whether s names the same element as outer, or a part of that element.
func (s *Step) Within(outer *Step) bool {
	for at := range s.Outwards() {
		if at.same(outer) {
			return true
		}
	}
	return false
}

func (s *Step) same(o *Step) bool {
	if s == nil || o == nil {
		return s == o
	}
	return s.Kind == o.Kind && s.Name == o.Name && s.Outer.same(o.Outer)
}
