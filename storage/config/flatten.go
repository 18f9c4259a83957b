package config

import (
	"net/netip"
	"strings"

	"port67/storage/option"
	"port67/storage/option6"
)

// flatten returns all values that are set in c as a list of paths and values, with the keys and in file
// order.
func flatten(c *Config) []item {
	f := &flattener{definitions: c.Definitions()}
	keysOf(f, "", topKeys, c)
	return f.items
}

type flattener struct {
	definitions *option.Definitions
	items       []item
}

// leaf adds an element below parent and returns its path.
func (f *flattener) leaf(parent, name, value string) string {
	path := name
	if parent != "" {
		path = parent + ", " + name
	}
	f.items = append(f.items, item{parent: parent, path: path, value: value})
	return path
}

// keysOf adds the values that are set in h, whose path is parent, in file order.
func keysOf[H any](f *flattener, parent string, keys []Entry[H], h *H) {
	for i := range keys {
		switch k := &keys[i]; {
		case k.Inherited != nil:
			f.settings(parent, k.Inherited(h))
		case k.parts != nil:
			k.parts(f, parent, h)
		case !k.names && k.Said(h):
			f.leaf(parent, k.Name, k.Write(h))
		}
	}
}

func (f *flattener) relays(list []Relay) {
	for i := range list {
		path := f.leaf("", "relay agents "+FormatRequester(list[i].Address), "")
		keysOf(f, path, relayKeys, &list[i])
	}
}

func (f *flattener) zones(list []DNSZone) {
	for i := range list {
		keysOf(f, f.leaf("", "zone "+list[i].Zone, ""), zoneKeys, &list[i])
	}
}

func (f *flattener) receivers(list []Receiver) {
	for i := range list {
		keysOf(f, f.leaf("", "event receiver "+list[i].Name, ""), receiverKeys, &list[i])
	}
}

func (f *flattener) definitionsOf(parent, word string, list []OptionDefinition) {
	for i := range list {
		f.leaf(parent, word+list[i].Name, list[i].words())
	}
}

func (f *flattener) spaces(list []OptionSpace) {
	for i := range list {
		keysOf(f, f.leaf("", "option space "+list[i].Name, ""), spaceKeys, &list[i])
	}
}

func (f *flattener) classes(list []Class) {
	for i := range list {
		keysOf(f, f.leaf("", "class "+list[i].Name, ""), classKeys, &list[i])
	}
}

func (f *flattener) networks(list []SharedNetwork) {
	for i := range list {
		n := &list[i]
		keysOf(f, f.leaf("", "shared network "+n.Name, joined(n.Subnets, netip.Prefix.String)), networkKeys, n)
	}
}

func (f *flattener) subnets(list []Subnet) {
	for i := range list {
		keysOf(f, f.leaf("", "subnet "+list[i].Prefix.String(), ""), subnetKeys, &list[i])
	}
}

func (f *flattener) pools(parent string, list []Pool) {
	for i := range list {
		keysOf(f, f.leaf(parent, "pool "+list[i].Range.String(), ""), poolKeys, &list[i])
	}
}

func (f *flattener) excluded(parent string, list []AddrRange) {
	for _, r := range list {
		f.leaf(parent, "exclude "+r.String(), "")
	}
}

// reservations adds the reservations that have an identifier, each named by its first identifier.
func (f *flattener) reservations(parent, word string, list []Reservation) {
	for i := range list {
		names := list[i].Names()
		if len(names) == 0 {
			continue
		}
		path := f.leaf(parent, word+names[0], "")
		for _, name := range names[1:] {
			f.leaf(path, "identifier "+name, "")
		}
		keysOf(f, path, reservationKeys, &list[i])
	}
}

// settings adds the inherited settings that a level sets.
func (f *flattener) settings(parent string, s *Settings) {
	for i := range settings {
		if settings[i].Write != nil && settings[i].Said(s) {
			f.leaf(parent, settings[i].Name, settings[i].Write(s))
		}
	}
	if len(s.BOOTP.Files) > 0 {
		f.leaf(parent, "bootp.files", joined(s.BOOTP.Files, BootFile.words))
	}
	flattenOptions(f, parent, "", s.OptionValues(f.definitions), s.AlwaysSend, s.NeverSend, f.definitions.Name)
	flattenOptions(f, parent, "6", s.OptionValues6(), s.AlwaysSend6, s.NeverSend6, option6.Name)
	for i := range s.ByClass {
		f.settings(f.leaf(parent, "for "+strings.Join(s.ByClass[i].Classes, ", "), ""), &s.ByClass[i].Settings)
	}
}

// flattenOptions adds the options of one protocol, whose keys end in suffix.
func flattenOptions[C any](f *flattener, parent, suffix string, values []OptionValue, always, never []C,
	name func(C) string,
) {
	for _, o := range values {
		what := "option" + suffix + " " + o.Name
		if o.nth > 0 {
			what += " for " + strings.Join(o.Classes, ", ")
		}
		f.leaf(parent, what, option.Words(o.Value()))
	}
	if len(always) > 0 {
		f.leaf(parent, "always-send"+suffix, joined(always, name))
	}
	if len(never) > 0 {
		f.leaf(parent, "never-send"+suffix, joined(never, name))
	}
}

func joined[T any](items []T, format func(T) string) string {
	words := make([]string, 0, len(items))
	for _, v := range items {
		words = append(words, format(v))
	}
	return strings.Join(words, ", ")
}
