package config

import (
	"net/netip"
	"slices"

	"port67/storage/option/opt4"
)

const (
	// replySizeUsual is the size of the replies that every client accepts (RFC 2131 §2).
	replySizeUsual = 576
	// replyFixed is the size of the headers, the cookie, and the options 1, 51, 53, 54, 58, 59, 61 and End.
	replyFixed = 28 + 236 + 4 + 42 + 1
	// The room for options that the overloaded fields add, after option 52 and their End options.
	fileRoom, snameRoom = 128 - 4, 64 - 1
)

// sizes warns if the options of levels, which are ordered innermost first, do not fit into a reply. It names
// the largest option. Of the classes it counts only the one with the most octets, because few clients are in
// several such classes.
func (v *validator) sizes(ofClass classOptions, levels []pathSettings) {
	layout, overloaded := defaultSettings().Layout, fileRoom+snameRoom
	var all classOptions
	for _, l := range slices.Backward(levels) {
		override(&layout.OptionOverload, l.OptionOverload)
		override(&layout.MaxReplySize, l.MaxReplySize)
		ofClass.enlarge(l.path, l.Settings, false)
		all = all.with(placed(l.path, l.Settings))
	}
	if all = all.with(ofClass); len(all) == 0 {
		return
	}
	if slices.ContainsFunc(levels, func(l pathSettings) bool { return l.BootFile != "" }) {
		overloaded -= fileRoom
	}
	if !layout.OptionOverload {
		overloaded = 0
	}
	total := all.size()
	largest := slices.MaxFunc(all, func(a, b placedOption) int { return len(a.Data) - len(b.Data) })
	const does = "does not fit: it has %d of the %d octets of options here, and a reply of %d octets " +
		"has room for about %d"
	room := func(size int) int { return max(size, replySizeMin) - replyFixed + overloaded }
	at := func() string { return largest.path + ".options." + v.definitions.Name(largest.Code) }
	if most := int(layout.MaxReplySize); total > room(most) {
		v.problem(at(), does+"; max-reply-size allows no more, so a client that asks for all options loses some: "+
			"shorten this one, or restrict it to a class", len(largest.Data), total, most, room(most))
	} else if total > room(replySizeUsual) {
		v.problem(at(), does+"; a client that asks for all options loses some, unless it allows a larger reply "+
			"(option 57): shorten this one, or restrict it to a class", len(largest.Data), total, replySizeUsual,
			room(replySizeUsual))
	}
}

// placedOption is an option with the path of its level.
type placedOption struct {
	Option
	path string
}

// classOptions holds options that one client gets together.
type classOptions []placedOption

// placed returns the options that s gives to all its clients, including a boot file that exceeds its field.
func placed(path string, s *Settings) (out classOptions) {
	const fieldMax = 127
	if len(s.BootFile) > fieldMax {
		out = append(out, placedOption{Option{Code: opt4.BootFile, Data: []byte(s.BootFile)}, path})
	}
	for _, o := range s.Options {
		out = append(out, placedOption{o, path})
	}
	return out
}

// with returns o with more options, which replace those with the same code. It may overwrite o.
func (o classOptions) with(more classOptions) classOptions {
	for _, inner := range more {
		o = append(slices.DeleteFunc(o, func(outer placedOption) bool { return outer.Code == inner.Code }), inner)
	}
	return o
}

// size returns the octets of o in a reply.
func (o classOptions) size() (total int) {
	for i := range o {
		total += len(o[i].Data) + 2*((len(o[i].Data)+254)/255)
	}
	return total
}

// enlarge replaces o with the options of a class in s, if those are larger. whole is true if all of s is for
// a class.
func (o *classOptions) enlarge(path string, s *Settings, whole bool) {
	take := func(other classOptions) {
		if other.size() > o.size() {
			*o = other
		}
	}
	if whole {
		take(placed(path, s))
	}
	for i := range s.Guarded {
		take(classOptions{{s.Guarded[i].Option, path}})
	}
	for i := range s.ByClass {
		o.enlarge(element(path+".by-class", i), &s.ByClass[i].Settings, true)
	}
}

// oversized returns a warning for each option that is the largest of a reply without enough room.
func (c *Config) oversized() []Problem {
	var largest classOptions
	for i := range c.Classes {
		largest.enlarge(element("classes", i), &c.Classes[i].Settings, true)
	}
	for i := range c.Reservations {
		largest.enlarge(element("reservations", i), &c.Reservations[i].Settings, true)
	}
	v := c.linkValidator()
	return v.everywhere(func(_ netip.Prefix, levels []pathSettings) { v.sizes(largest, levels) })
}
