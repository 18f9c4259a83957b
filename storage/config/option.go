package config

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strconv"

	"port67/internal/feature"
	"port67/storage/config/placeholder"
	"port67/storage/option"
	"port67/storage/option/opt4"
	"port67/storage/option6"
)

// An option is stored as its code, its wire octets, and the name of its sub-option space. The octets of
// option 43 do not show their vendor, so without the name they could not be written back as text or merged.
// The name is set only if the value was written as sub-options, and is never guessed. A tree of separate
// sub-options would force inheritance, diffs, the API and the packet path to handle two kinds of options.
//
// The octets are canonical: ascending codes, each code once, and an End only if the space requires it. So
// equal configurations have equal octets.
//
// Two levels are merged by sub-option only if they have the same space; otherwise the inner level wins.
//
// Enterprises are independent of each other, so a level keeps the inherited enterprises that it does not
// list. In DHCPv6 option 17, the stored form does not say whether a value consists of sub-options, so two
// values of an enterprise are merged if both can be read as sub-options.
//
// Spaces nest two deep, because no standard needs more, and cannot contain themselves.
//
// Options that never came into use have no name.
//
// add-default-to-121 and nul-terminate are applied when the reply is built, because they depend on several
// options or levels.
//
// Limits: if the definition of a space changes, values that no longer fit must be written again, which
// applying the file does. Lengths are checked only outside classes, so if a class takes one enterprise beyond
// 255 octets, only the class's sub-options are sent. Options 99, 123, 144 and 220 are plain octets.
//
// The size of a reply depends on what the client requests and allows, so the configuration check can only
// estimate it. It warns if all options of a subnet together exceed 576 octets.

// Definitions returns the standard options together with the options that c defines. Invalid definitions are
// omitted; Validate reports them.
func (c *Config) Definitions() *option.Definitions {
	own := make([]option.Def, 0, len(c.OptionDefinitions))
	for i := range c.OptionDefinitions {
		if def, err := c.OptionDefinitions[i].compiled(); err == nil && def.Code != 0 {
			own = append(own, def)
		}
	}
	spaces := make([]option.Space, 0, len(c.OptionSpaces))
	for i := range c.OptionSpaces {
		s := &c.OptionSpaces[i]
		out := option.Space{Name: s.Name, Enterprise: s.Enterprise, End: s.End}
		for j := range s.Options {
			if def, err := s.Options[j].compiled(); err == nil {
				out.Options = append(out.Options, def)
			}
		}
		spaces = append(spaces, out)
	}
	return option.NewDefinitions(own, spaces)
}

// compiled converts o to the registry's form.
func (o *OptionDefinition) compiled() (option.Def, error) {
	def := option.Def{Code: o.Code, Name: o.Name, Type: option.Type{Space: o.Space}}
	switch {
	case o.Name == "" || o.Code == 255:
		return def, errors.New("name or code missing")
	case o.Space != "" && (len(o.Type) > 0 || len(o.Fields) > 0 || o.Repeat):
		return def, errors.New("both type and space are set: a value consists of either fields or sub-options")
	case o.Space != "":
		return def, nil
	}
	var err error
	def.Type, err = option.ParseType(o.Type, o.Fields, o.Repeat)
	return def, err
}

// SortOptions sorts options by code, the canonical order for comparing and storing them.
func SortOptions(options []Option) {
	slices.SortStableFunc(options, func(a, b Option) int { return cmp.Compare(a.Code, b.Code) })
}

// SortOptions sorts the options of both protocols by code. The values of one option keep their order.
func (s *Settings) SortOptions() {
	SortOptions(s.Options)
	slices.SortStableFunc(s.Guarded, func(a, b GuardedOption) int { return cmp.Compare(a.Code, b.Code) })
	slices.SortStableFunc(s.Options6, func(a, b Option6) int { return cmp.Compare(a.Code, b.Code) })
	slices.SortStableFunc(s.Guarded6, func(a, b GuardedOption6) int { return cmp.Compare(a.Code, b.Code) })
}

// OptionValue is one value that a level gives to an option of either protocol.
type OptionValue struct {
	Code     uint16
	Name     string
	Classes  []string // empty if the value is for all clients
	Template bool     // the value contains placeholders

	nth         int                 // counts the guarded values of the option from 1; 0 if not guarded
	definitions *option.Definitions // nil for DHCPv6
	four        Option
	six         Option6
}

// OptionValues returns the values of the DHCPv4 options: first Options, then Guarded.
func (s *Settings) OptionValues(d *option.Definitions) (out []OptionValue) {
	for _, o := range s.Options {
		out = append(out, valueOf(d, o, false))
	}
	for _, o := range s.Guarded {
		out = appendGuarded(out, valueOf(d, o.Option, o.Template), o.Classes)
	}
	return out
}

// OptionValues6 is OptionValues for DHCPv6.
func (s *Settings) OptionValues6() (out []OptionValue) {
	for _, o := range s.Options6 {
		out = append(out, valueOf6(o, false))
	}
	for _, o := range s.Guarded6 {
		out = appendGuarded(out, valueOf6(o.Option6, o.Template), o.Classes)
	}
	return out
}

func valueOf(d *option.Definitions, o Option, template bool) OptionValue {
	return OptionValue{Code: uint16(o.Code), Name: d.Name(o.Code), Template: template, definitions: d, four: o}
}

func valueOf6(o Option6, template bool) OptionValue {
	return OptionValue{Code: o.Code, Name: option6.Name(o.Code), Template: template, six: o}
}

func appendGuarded(list []OptionValue, o OptionValue, classes []string) []OptionValue {
	o.Classes, o.nth = classes, 1
	if n := len(list); n > 0 && list[n-1].Code == o.Code {
		o.nth += list[n-1].nth
	}
	return append(list, o)
}

// Value returns the value in the form of the configuration: text, a list or an option.Mapping.
func (o *OptionValue) Value() any {
	v, _ := o.value()
	return v
}

// value is Value, and also reports whether the placeholder node stands for an address.
func (o *OptionValue) value() (v any, nodeAsAddress bool) {
	standIn := placeholder.Node6
	if d := o.definitions; d != nil {
		v, standIn = d.Value(d.ByCode(o.four.Code), o.four.Data, o.four.Space), placeholder.Node4
	} else {
		def := option6.ByCode(o.Code)
		v, _ = def.Value(o.six.Data)
	}
	if !o.Template {
		return v, false
	}
	return placeholder.ShowNode(v, standIn)
}

// path returns the path of the value. options is the path of the mapping that contains the option.
func (o *OptionValue) path(options string) string {
	if o.nth == 0 {
		return options + "." + o.Name
	}
	return options + "." + o.Name + "[" + strconv.Itoa(o.nth-1) + "]"
}

// Unsendable returns why an option cannot be listed in always-send or, if never is true, in never-send. It
// returns "" if the option can be listed.
func Unsendable(code uint8, never bool) string {
	if never && code == opt4.NonceCapable {
		return ""
	}
	return RefusedOption(code)
}

// RefusedOption returns why an option cannot be configured and what to do instead, or "" if it can be
// configured. It refuses only the options that the protocol controls in ordinary replies.
func RefusedOption(code uint8) string {
	switch code {
	case opt4.Pad, opt4.End:
		return "is Pad or End, not an option"
	case opt4.LeaseTime:
		return "is the lease time: set lease.default, lease.min and lease.max"
	case opt4.Overload:
		return "is used by the server when a reply does not fit otherwise"
	case opt4.MessageType, opt4.Message:
		return "is part of the protocol and set by the server"
	case opt4.ServerID:
		return "is the server's address: set service-address of the subnet, or server-identifier behind NAT"
	case opt4.T1:
		return "is the renewal time: set t1"
	case opt4.T2:
		return "is the rebinding time: set t2"
	case opt4.ClientID:
		return "is returned as the client sent it: set echo-client-id"
	case opt4.RequestedAddress, opt4.ParameterList, opt4.MaxSize:
		return "is sent by clients only, and is forbidden in replies (RFC 2131 §4.3.1)"
	case opt4.MachineID:
		return "is returned to boot firmware as the firmware sent it"
	case opt4.RapidCommit:
		return "is sent to clients that are bound at once: set rapid-commit"
	case opt4.FQDN:
		return "is set by the server for clients that sent it"
	case opt4.RelayInfo, opt4.SubnetSelection:
		return "belongs to the relay agent and is returned unchanged"
	case opt4.Authentication, opt4.NonceCapable:
		return "is set by the server for clients that support FORCERENEW; add forcerenew-nonce-capable to " +
			"never-send to suppress options 90 and 145"
	}
	return ""
}

// Contradictions returns the options and lease times of c that conflict with its subnets, with their paths.
// Only code that reads new user input calls it, because a configuration in force must stay valid: see
// Validate. Options for certain classes are treated as deliberate exceptions.
func (c *Config) Contradictions() []Problem {
	v := c.linkValidator()
	v.leaseOfClasses()
	return v.everywhere(v.contradictions)
}

// linkValidator returns a validator of c that knows which subnets share a link.
func (c *Config) linkValidator() *validator {
	v := &validator{config: c, definitions: c.Definitions(), networkOf: make(map[netip.Prefix]int)}
	for i := range c.SharedNetworks {
		for _, p := range c.SharedNetworks[i].Subnets {
			v.networkOf[p] = i
		}
	}
	return v
}

// everywhere calls look for each subnet with the levels that apply there, and again for each pool and
// reservation that has its own options. It returns the problems of v, one per path.
func (v *validator) everywhere(look func(p netip.Prefix, levels []pathSettings)) []Problem {
	c := v.config
	v.sortSubnets()
	for _, p := range v.prefixes {
		if p.value.Addr().Is6() {
			break // IPv6 subnets sort last and have none of these options.
		}
		s, path := &c.Subnets[p.index], "subnets["+strconv.Itoa(p.index)+"]"
		levels := []pathSettings{{path, &s.Settings}}
		if n, ok := v.networkOf[s.Prefix]; ok {
			network := "shared-networks[" + strconv.Itoa(n) + "]"
			levels = append(levels, pathSettings{network, &c.SharedNetworks[n].Settings})
		}
		for _, top := range slices.Backward(c.topOf(s.Part)) {
			levels = append(levels, top)
		}
		look(s.Prefix, levels)
		inner := func(key string, i int, settings *Settings) {
			if len(settings.Options) > 0 {
				at := pathSettings{path + key + "[" + strconv.Itoa(i) + "]", settings}
				look(s.Prefix, append([]pathSettings{at}, levels...))
			}
		}
		for i := range s.Pools {
			inner(".pools", i, &s.Pools[i].Settings)
		}
		for i := range s.Reservations {
			inner(".reservations", i, &s.Reservations[i].Settings)
		}
	}
	// A wrong value at an outer level affects several subnets: report it once.
	slices.SortStableFunc(v.problems, func(a, b Problem) int { return cmp.Compare(a.Path, b.Path) })
	return slices.CompactFunc(v.problems, func(a, b Problem) bool { return a.Path == b.Path })
}

// pathSettings pairs settings with their path.
type pathSettings struct {
	path string
	*Settings
}

// effectiveOption returns the option that clients get from levels, which are ordered innermost first, and the
// option's path. The path is empty if no level sets the option.
func (v *validator) effectiveOption(levels []pathSettings, code uint8) (at string, o Option) {
	for _, l := range levels {
		if i, ok := slices.BinarySearchFunc(l.Options, code, byCode); ok {
			return l.path + ".options." + v.definitions.Name(code), l.Options[i]
		}
	}
	return "", Option{}
}

// contradictions checks the options that clients of subnet p get from levels, which are ordered innermost
// first.
func (v *validator) contradictions(p netip.Prefix, levels []pathSettings) {
	is := func(o Option, a netip.Addr) bool { return string(o.Data) == string(a.AsSlice()) }
	mask := address(uint64(^uint32(0)) << (32 - p.Bits()))
	at, o := v.effectiveOption(levels, opt4.SubnetMask)
	if at != "" && is(o, broadcast) {
		return // A /32 mask isolates clients: they send everything through a router, which may be anywhere.
	}
	if at != "" && !is(o, mask) {
		v.problem(at, "%s is not the mask of %s: remove the option, and clients get %s",
			FormatValue(v.definitions, o), p, mask)
	}
	at, o = v.effectiveOption(levels, opt4.Broadcast)
	if last := LastAddr(p); at != "" && p.Bits() <= 30 && !is(o, last) && !is(o, p.Addr()) && !is(o, broadcast) {
		v.problem(at, "%s is not the broadcast address of %s: remove the option, and clients get %s",
			FormatValue(v.definitions, o), p, last)
	}
	at, o = v.effectiveOption(levels, opt4.Routers)
	for data := o.Data; len(data) >= 4; data = data[4:] {
		a := netip.AddrFrom4([4]byte(data))
		if a == LastAddr(p) && unusable(p, a) {
			v.problem(at, "%s is the broadcast address of %s: use the address of the router, such as %s", a, p,
				a.Prev())
		}
		if s := v.subnetOf(a); s != nil && !v.onOneLink(s.Prefix, p) {
			v.problem(at, "%s lies in %s, which clients of %s cannot reach directly: use a router on their link, "+
				"or put both subnets into a shared network", a, s.Prefix, p)
		}
	}
}

// onOneLink reports whether the subnets p and q share a link.
func (v *validator) onOneLink(p, q netip.Prefix) bool {
	n, in := v.networkOf[p]
	m, also := v.networkOf[q]
	return p == q || in && also && n == m
}

var definitionKeys = []Entry[OptionDefinition]{
	{
		Key:   Key{Name: "name", Text: "The name of the option. Required."},
		field: plain(words, func(o *OptionDefinition) *string { return &o.Name }),
	},
	{
		Key: Key{Name: "code", Text: "The option code, 1 to 254. Codes from 224 up are free for private " +
			"use (RFC 3942 §4). Vendors use 128 to 135, 150, 160 and 175 to 177 in different ways, so you " +
			"can also define these codes. Required."},
		field: fieldOf(codes, func(o *OptionDefinition) *uint8 { return &o.Code }, // A sub-option may have code 0.
			func(o *OptionDefinition, code uint8) { o.Code = code }),
	},
	{
		Key: Key{Name: "type", Text: "The type of each field of the value. The last field may repeat, as in " +
			"`ipv4-address list`. The types are hex, empty, ipv4-address, ipv6-address, bool, uint8, uint16, " +
			"uint32, uint64, int8, int16, int32, text, domain-name, ipv4-address-pair, classless-route, uri, " +
			"counted-text, ipv4-address-group, name-or-address and sip-servers."},
		field: list(words, func(o *OptionDefinition) *[]string { return &o.Type }),
	},
	{
		Key:   Key{Name: "fields", Text: "The names of the fields."},
		field: list(words, func(o *OptionDefinition) *[]string { return &o.Fields }),
	},
	{
		Key:   Key{Name: "repeat", Default: "off", Text: "Whether the whole record repeats."},
		field: toggle(func(o *OptionDefinition) *bool { return &o.Repeat }),
	},
	{
		Key: Key{Name: "space", Text: "The space whose sub-options make up the value. Use this key instead " +
			"of `type`."},
		field: plain(words, func(o *OptionDefinition) *string { return &o.Space }),
	},
}

var spaceKeys = []Entry[OptionSpace]{
	{
		Key:   Key{Name: "name", Text: "The name of the space. Required."},
		field: plain(words, func(s *OptionSpace) *string { return &s.Name }), names: true,
	},
	{
		Key:   Key{Name: "enterprise", Source: "RFC 3925 §4", Text: "The IANA enterprise number, for option 125."},
		field: plain(enterprises, func(s *OptionSpace) *uint32 { return &s.Enterprise }),
	},
	{
		Key: Key{Name: "end", Default: "off", Source: "RFC 2132 §8.4", Text: "Close option 43 with an End " +
			"sub-option. Some boot ROMs require this."},
		field: toggle(func(s *OptionSpace) *bool { return &s.End }),
	},
	{
		Key:   Key{Name: "options", Text: "The sub-options, with the keys of `option-definitions`."},
		field: mappings(func(s *OptionSpace) *[]OptionDefinition { return &s.Options }),
		parts: func(f *flattener, parent *item, s *OptionSpace) {
			f.definitionsOf(parent, "sub-option", s.Options)
		},
	},
}

// guardedKeys returns the keys of an option value for certain classes.
func guardedKeys[G any](classes func(*G) *[]string) []Entry[G] {
	return []Entry[G]{
		{
			Key:   Key{Name: "value", Text: "The value of the option. Either this key or `template` is required."},
			field: field[G]{Kind: "value of the option", Said: func(*G) bool { return true }},
		},
		{
			Key: Key{Name: "template", Since: feature.Templates, Text: "A value with placeholders in its texts, " +
				"including the texts of sub-options. `{{node}}` is the address of the node that answers. In " +
				"`http://{{node}}`, it is that address with the port for boot files. " +
				"`{{node}}` can also stand for an address in an option, as in " +
				"`{template: [\"{{node}}\", 10.0.0.9]}`. `{{address}}` and " +
				"`{{hardware}}` are the client's addresses. `{{address}}` has no value while the client's " +
				"address differs from its reserved address. `{{hostname}}`, `{{name}}` and `{{label.KEY}}` " +
				"come only from the client's reservation, and are percent-encoded if `://` comes before " +
				"them in the same word. `{{{{` stands for two braces.\n" +
				"If a placeholder has no value, or if its value contains a control character, the next entry of the " +
				"list applies. After the last entry, the value of the outer level applies. So even a " +
				"template without `classes` need not be the last entry."},
			field: field[G]{Kind: "value of the option", Said: func(*G) bool { return true }},
		},
		{
			Key: Key{Name: "classes", Text: "Classes whose clients get the value. Write `not-` before a class " +
				"to exclude its clients. If you omit this key from the last value in a list, that value " +
				"applies to all other clients."},
			field: list(classNames, classes),
		},
	}
}
