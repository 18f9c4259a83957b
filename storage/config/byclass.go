package config

import (
	"slices"
	"strconv"
	"strings"
)

// A class applies on every link. But ISC dhcpd's "if" in a subnet, Kea's additional classes and dnsmasq's
// tags apply to some clients in one place, and by-class expresses that. "identity" cannot depend on classes,
// because it must be known before them. Options keep their shorter form with "classes" per value.
//
// These alternatives are worse:
//   - A class whose test names the subnet: tests would have to know links, and would run for every client of
//     the site.
//   - Values per class for every key, as for options: each key would need a second form in the file, the log
//     and the API.

// ClassSettings are the settings of one level for certain classes, such as the boot file for one kind of
// firmware in one subnet. They override the general settings of their level, and inner levels override them.
// If several entries match a client and conflict, the first entry wins.
type ClassSettings struct {
	Classes []string `json:"classes"` // as in Pool
	Settings
}

var byClassKeys = []Entry[ClassSettings]{
	{
		Key: Key{Name: "classes", Text: "Classes whose clients get the settings. Write `not-` before a class " +
			"to exclude its clients. Required."},
		field: list(classNames, func(c *ClassSettings) *[]string { return &c.Classes }),
	},
	inheriting(func(c *ClassSettings) *Settings { return &c.Settings }),
}

// classOverrides records the inputs of an Effective that depends on by-class settings, so that level can be
// applied to outer again for a client that matches those settings.
type classOverrides struct {
	outer *Effective
	level *Settings
}

// varyUnder records that e was built from outer and s, if either has by-class settings.
func (e *Effective) varyUnder(outer *Effective, s *Settings) {
	e.overrides = nil
	if outer.overrides != nil || len(s.ByClass) > 0 {
		e.overrides = &classOverrides{outer, s}
	}
}

// resolved returns e with the by-class settings for these classes applied at every level. It returns e itself
// if none match.
func (e *Effective) resolved(classes []string) *Effective {
	if e.overrides == nil {
		return e
	}
	outer, level := e.overrides.outer.resolved(classes), e.overrides.level
	var fitting []*Settings
	for i := range level.ByClass {
		if g := compileGuard(level.ByClass[i].Classes); g.open(classes) {
			fitting = append(fitting, &level.ByClass[i].Settings)
		}
	}
	if outer == e.overrides.outer && len(fitting) == 0 {
		return e
	}
	out := outer.under(level)
	for _, s := range slices.Backward(fitting) {
		out = out.under(s)
	}
	if out != outer {
		out.overrides = nil // out is a new value for this client only.
	}
	return out
}

// byClass checks the by-class settings of a level. e holds the level's settings for all clients.
func (v *validator) byClass(path string, s *Settings, e *Effective) {
	for i := range s.ByClass {
		c := &s.ByClass[i]
		at := path + ".by-class[" + strconv.Itoa(i) + "]"
		if len(c.Classes) == 0 {
			v.problem(at, "no classes: list the classes that get the settings, or move the settings out of by-class")
		}
		v.guard(at+".classes", c.Classes)
		if c.Settings.empty() {
			v.problem(at, "no settings: add the settings for the clients of %s", strings.Join(c.Classes, ", "))
		}
		if len(c.ByClass) > 0 {
			v.problem(at+".by-class", "cannot be nested in another by-class: define a class whose test combines "+
				"both conditions")
			continue
		}
		v.settings(at, &c.Settings, e)
		v.noIdentity(at, &c.Identity, "by class")
	}
}

// all yields the settings of a level, then its by-class settings.
func (s *Settings) all(yield func(*Settings) bool) {
	if !yield(s) {
		return
	}
	for i := range s.ByClass {
		if !yield(&s.ByClass[i].Settings) {
			return
		}
	}
}

// everySettings yields the settings of all levels, including by-class settings. It copies nothing, because
// there may be a hundred thousand of them.
func (c *Config) everySettings(yield func(*Settings) bool) {
	level := func(s *Settings) bool {
		for one := range s.all {
			if !yield(one) {
				return false
			}
		}
		return true
	}
	reservations := func(list []Reservation) bool {
		for i := range list {
			if !level(&list[i].Settings) {
				return false
			}
		}
		return true
	}
	if !level(&c.Settings) || !reservations(c.Reservations) {
		return
	}
	for i := range c.Parts {
		if !level(&c.Parts[i].Settings) {
			return
		}
	}
	for i := range c.Classes {
		if !level(&c.Classes[i].Settings) {
			return
		}
	}
	for i := range c.SharedNetworks {
		if !level(&c.SharedNetworks[i].Settings) {
			return
		}
	}
	for i := range c.Subnets {
		s := &c.Subnets[i]
		if !level(&s.Settings) || !reservations(s.Reservations) {
			return
		}
		for k := range s.Pools {
			if !level(&s.Pools[k].Settings) {
				return
			}
		}
	}
}
