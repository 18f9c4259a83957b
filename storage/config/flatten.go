package config

import (
	"net/netip"
	"strconv"
	"strings"

	"port67/internal/humanize"
	"port67/storage/option"
	"port67/storage/option6"
)

// flatten returns all values that are set in c as a list of paths and values, with the keys and in file
// order.
func flatten(c *Config) []*item {
	f := &flattener{definitions: c.Definitions()}
	keysOf(f, nil, topKeys, c)
	return f.items
}

type flattener struct {
	definitions *option.Definitions
	items       []*item
	key         string // whose value is being added
}

// leaf adds an element below parent, which is nil at the top level, and returns the element.
func (f *flattener) leaf(parent *item, kind StepKind, name, value string) *item {
	i := &item{Step: Step{Kind: kind, Name: name}, parent: parent, key: f.key, value: value}
	i.path = i.Describe()
	if parent != nil {
		i.Outer, i.path = &parent.Step, parent.path+", "+i.path
	}
	f.items = append(f.items, i)
	return i
}

// keysOf adds the values that are set in h, which is the element parent, in file order.
func keysOf[H any](f *flattener, parent *item, keys []Entry[H], h *H) {
	outer := f.key
	defer func() { f.key = outer }()
	if part := partOf(h); part != "" {
		f.key = partKeyName
		f.leaf(parent, "", partKeyName, part)
	}
	for i := range keys {
		f.key = keys[i].Name
		switch k := &keys[i]; {
		case k.Inherited != nil:
			f.settings(parent, k.Inherited(h))
		case k.parts != nil:
			k.parts(f, parent, h)
		case !k.names && k.Said(h):
			f.leaf(parent, "", k.Name, k.Write(h))
		}
	}
}

// partOf returns the part of a subnet, a shared network or a class. It returns "" for other elements.
func partOf(element any) string {
	switch e := element.(type) {
	case *Subnet:
		return e.Part
	case *SharedNetwork:
		return e.Part
	case *Class:
		return e.Part
	}
	return ""
}

// elements adds the elements of a list below parent, each with its name and its keys.
func elements[H any](f *flattener, parent *item, kind StepKind, list []H, keys []Entry[H],
	name func(*H) string,
) {
	for i := range list {
		keysOf(f, f.leaf(parent, kind, name(&list[i]), ""), keys, &list[i])
	}
}

func (f *flattener) definitionsOf(parent *item, kind StepKind, list []OptionDefinition) {
	for i := range list {
		f.leaf(parent, kind, list[i].Name, list[i].words())
	}
}

func (f *flattener) networks(list []SharedNetwork) {
	for i := range list {
		n := &list[i]
		subnets := humanize.Commas(n.Subnets, netip.Prefix.String)
		keysOf(f, f.leaf(nil, StepSharedNetwork, n.Name, subnets), networkKeys, n)
	}
}

// reservations adds the reservations that have an identifier, each named by its first identifier.
func (f *flattener) reservations(parent *item, kind StepKind, list []Reservation) {
	for i := range list {
		names := list[i].Names()
		if len(names) == 0 {
			continue
		}
		r := f.leaf(parent, kind, names[0], "")
		for _, name := range names[1:] {
			f.leaf(r, "identifier", name, "")
		}
		keysOf(f, r, reservationKeys, &list[i])
	}
}

// settings adds the inherited settings that a level sets.
func (f *flattener) settings(parent *item, s *Settings) {
	outer := f.key
	defer func() { f.key = outer }()
	for i := range settings {
		f.key = settings[i].Name
		if settings[i].Write != nil && settings[i].Said(s) {
			f.leaf(parent, "", settings[i].Name, settings[i].Write(s))
		}
	}
	if len(s.BOOTP.Files) > 0 {
		f.key = "bootp.files"
		f.leaf(parent, "", "bootp.files", humanize.Commas(s.BOOTP.Files, BootFile.words))
	}
	flattenOptions(f, parent, "", s.OptionValues(f.definitions), s.AlwaysSend, s.NeverSend, f.definitions.Name)
	flattenOptions(f, parent, "6", s.OptionValues6(), s.AlwaysSend6, s.NeverSend6, option6.Name)
	f.key = "by-class"
	for i := range s.ByClass {
		entry := &s.ByClass[i]
		f.settings(f.leaf(parent, StepByClass, strings.Join(entry.Classes, ", "), ""), &entry.Settings)
	}
}

// flattenOptions adds the options of one protocol, whose keys end in suffix.
func flattenOptions[C any](f *flattener, parent *item, suffix string, values []OptionValue, always, never []C,
	name func(C) string,
) {
	f.key = "options" + suffix
	for _, o := range values {
		what := "option" + suffix + " " + o.Name
		if len(o.Classes) > 0 {
			what += " for " + strings.Join(o.Classes, ", ")
		}
		if o.Template { // Several templates may have the same classes, and their order matters.
			what += " (template in entry " + strconv.Itoa(o.nth) + ")"
		}
		f.leaf(parent, "", what, option.Format(o.Value()))
	}
	if len(always) > 0 {
		f.key = "always-send" + suffix
		f.leaf(parent, "", f.key, humanize.Commas(always, name))
	}
	if len(never) > 0 {
		f.key = "never-send" + suffix
		f.leaf(parent, "", f.key, humanize.Commas(never, name))
	}
}
