package config

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"port67/storage/config/placeholder"
	"port67/storage/lease"
	"port67/storage/option"
	"port67/storage/option6"
)

// BootHTTPPort is the port on which nodes serve boot files over HTTP. It is not a setting, so that a reply
// depends only on the replicated state and on the address of the node.
const BootHTTPPort = 6780

// Machine holds the values of the placeholders in a template (design/boot.md#templates). Every field may be
// unset.
type Machine struct {
	Node, Address netip.Addr
	HType         uint8
	Hardware      string // raw octets
	Key           lease.Key
	Reservation   *CompiledReservation

	// everyLabel, if set, is the value of all labels.
	everyLabel *string
}

const (
	placeholderNode = "node"
	labelPrefix     = "label."
)

// placeholders lists the names other than labels, and addressPlaceholders those that do not come from the
// reservation. They never change.
var (
	addressPlaceholders = []string{placeholderNode, "address", "hardware"}
	placeholders        = append(addressPlaceholders, "hostname", "name")
)

// expand replaces each placeholder in text by the result of value. word is the template's text between the
// last white space and the placeholder, and rest is the text after the placeholder.
func expand(text string, value func(name, word, rest string) (string, error)) (string, error) {
	var out strings.Builder
	for word := ""; ; {
		before, after, found := strings.Cut(text, "{{")
		out.WriteString(before)
		if !found {
			return out.String(), nil
		}
		if i := strings.LastIndexAny(before, " \t\r\n\"'"); i >= 0 {
			word, before = "", before[i+1:]
		}
		word += before
		if text, found = strings.CutPrefix(after, "{{"); found {
			out.WriteString("{{")
			continue
		}
		name, rest, closed := strings.Cut(after, "}}")
		if !closed || strings.Contains(name, "\n") {
			return "", errors.New("{{ is not closed: add }}, or write {{{{ for two braces")
		}
		name = strings.TrimSpace(name)
		key, is := strings.CutPrefix(name, labelPrefix)
		if (!is || key == "") && !slices.Contains(placeholders, name) {
			return "", fmt.Errorf("unknown placeholder %q%s: use %s or label.KEY, or write {{{{ for two braces", name,
				Suggest(name, placeholders), strings.Join(placeholders, ", "))
		}
		v, err := value(name, word, rest)
		if err != nil {
			return "", err
		}
		out.WriteString(v)
		text, word = rest, word+"{}"
	}
}

// value returns the text for a placeholder, with the arguments of expand.
func (m *Machine) value(name, word, rest string) (string, error) {
	inURL := strings.Contains(word, "://")
	switch {
	case name == placeholderNode && m.Node.IsValid():
		host := m.Node.WithZone("").String()
		if m.Node.Is6() && strings.HasSuffix(word, "://") {
			host = "[" + host + "]"
		}
		if strings.HasSuffix(strings.ToLower(word), "http://") && !strings.HasPrefix(rest, ":") {
			host += ":" + strconv.Itoa(BootHTTPPort)
		}
		return host, nil
	case name == "address" && m.Address.IsValid():
		if r := m.Reservation; r != nil && r.Address.IsValid() && r.Address != m.Address && r.Subnet != nil &&
			r.Subnet.Link.Contains(m.Address) {
			return "", fmt.Errorf("the machine has %v instead of its reserved address: see dhcpctl device %v",
				m.Address, r.Address)
		}
		return m.Address.String(), nil
	case name == "hardware" && m.Hardware != "":
		return FormatHardware([]byte(m.Hardware)), nil
	case name == "hardware" && lease.GUIDOf(m.Key, "") != "":
		return FormatHardware([]byte(lease.GUIDOf(m.Key, ""))), nil
	case name == placeholderNode:
		return "", errors.New("no address of the node on the path to the client")
	case name == "address" || name == "hardware":
		return "", errors.New("no value for " + name)
	}
	v, what := m.reserved(name)
	switch {
	case m.Reservation == nil:
		return "", errors.New("no reservation, so no " + what)
	case v == "":
		return "", errors.New("no " + what)
	case strings.ContainsFunc(v, unicode.IsControl):
		return "", errors.New("a line ending or another control character in the " + what)
	case strings.HasSuffix(word, "://") && isHostAndPort(v):
	case inURL:
		return percentEncoded(v), nil
	}
	return v, nil
}

// reserved returns the value of a placeholder that comes from the reservation, and the name for messages.
func (m *Machine) reserved(name string) (value, what string) {
	key, isLabel := strings.CutPrefix(name, labelPrefix)
	if what = name; isLabel {
		what = "label " + strconv.Quote(key)
	}
	switch r := m.Reservation; {
	case r == nil:
	case name == "hostname":
		value = r.HostnameFor(m.Key, lease.HardwareKey(m.HType, []byte(m.Hardware)))
	case name == "name":
		value = r.Name
	case m.everyLabel != nil:
		value = *m.everyLabel
	default:
		for _, l := range r.Labels {
			if l.Key == key {
				value = l.Value
			}
		}
	}
	return value, what
}

// isHostAndPort reports whether s has only the characters of a host name or an IP address, and of a port.
func isHostAndPort(s string) bool {
	return !slices.ContainsFunc([]byte(s), func(c byte) bool {
		return !isAlphanumeric(c) && strings.IndexByte("-.:[]", c) < 0
	})
}

// percentEncoded encodes all but the unreserved characters of RFC 3986 §2.3.
func percentEncoded(s string) string {
	var out []byte
	for _, c := range []byte(s) {
		if isAlphanumeric(c) || strings.IndexByte("-._~", c) >= 0 {
			out = append(out, c)
		} else {
			out = fmt.Appendf(out, "%%%02X", c)
		}
	}
	return string(out)
}

// eachPlaceholder calls f for the placeholders in a text or an option's value, as expand does.
func eachPlaceholder(v any, f func(name, word, rest string)) error {
	_, err := placeholder.MapTexts(v, func(text string) (string, error) {
		return expand(text, func(name, word, rest string) (string, error) { f(name, word, rest); return "", nil })
	})
	return err
}

// template checks the value of a template.
func (v *validator) template(path string, value any) {
	n := 0
	if err := eachPlaceholder(value, func(_, _, _ string) { n++ }); err != nil {
		v.problem(path+".template", "%v", err)
	} else if n == 0 {
		v.problem(path+".template", "no placeholder in a text: add one, such as {{hostname}}, or use value")
	}
}

// filled returns the template o with the values of m, as an option of its protocol.
func (o OptionValue) filled(m *Machine) (OptionValue, error) {
	v, err := placeholder.MapTexts(o.Value(), func(template string) (string, error) {
		text, err := expand(template, m.value)
		for _, prefix := range []string{"hex:", "text:"} { // Encode would interpret these.
			if strings.HasPrefix(text, prefix) && !strings.HasPrefix(template, prefix) {
				return "", errors.New("the text would begin with " + prefix)
			}
		}
		return text, err
	})
	if err != nil {
		return o, err
	}
	if d := o.definitions; d != nil {
		o.four.Data, _, err = d.Encode(d.ByCode(o.four.Code), v)
	} else {
		def := option6.ByCode(o.Code)
		o.six.Data, err = def.Encode(v)
	}
	if n := len(o.four.Data) + len(slices.Concat(o.six.Data...)); n > optionOctetsMax {
		err = fmt.Errorf("%d octets: at most %d", n, optionOctetsMax)
	}
	return o, err
}

// SkippedTemplate is a template that a client does not get, although its classes match.
type SkippedTemplate struct {
	OptionValue
	Why string
}

// String returns the option, its template and the reason.
func (s *SkippedTemplate) String() string {
	return s.Name + " " + option.Format(s.Value()) + " is skipped: " + s.Why
}

// Fill returns e, which EffectiveFor has returned for these classes, with the templates and next-server: node
// filled in for m. Without such settings, it returns e itself. six selects the options of DHCPv6.
// If m is nil, the templates apply with their placeholders as they are.
func (c *Compiled) Fill(e *Effective, classes []string, m *Machine, six bool) *Effective {
	if !e.NeedsMachine() {
		return e
	}
	out := *e
	if e.NextNode && m != nil {
		out.NextServer = m.Node
	}
	// choose returns the value of an entry whose classes match, and false if the next entry applies instead.
	choose := func(o OptionValue) (OptionValue, bool) {
		if o.Template && m != nil {
			filled, err := o.filled(m)
			if err != nil {
				out.Skipped = slices.Insert(out.Skipped, 0, SkippedTemplate{o, err.Error()})
				return o, false
			}
			o = filled
		}
		if o.four.Space == "" { // The entry hides all later entries, so their faults do not matter.
			out.Skipped = slices.DeleteFunc(out.Skipped, func(s SkippedTemplate) bool { return s.Code == o.Code })
		}
		return o, true
	}
	switch from := e.unfilled; {
	case from == nil:
	case !six:
		out.Options = from.Options
		for _, g := range slices.Backward(from.guarded) {
			if !g.guard.open(classes) {
				continue
			}
			if o, ok := choose(valueOf(c.definitions, g.Option, g.template)); ok {
				out.Options = overlay(out.Options, []Option{o.four})
			}
		}
	case from.Options6 != nil:
		out.Options6 = from.Options6.copied()
		out.Options6.guarded = nil
		for _, g := range slices.Backward(from.Options6.guarded) {
			if !g.guard.open(classes) {
				continue
			}
			if o, ok := choose(valueOf6(g.Option6, g.template)); ok {
				out.Options6.overlay(o.six)
			}
		}
	}
	return &out
}

// NeedsMachine reports whether Fill would change e.
func (e *Effective) NeedsMachine() bool { return e.NextNode || e.unfilled != nil }

// WithoutSkipped returns levels without the DHCPv4 templates that Fill has skipped, for OptionOrigins.
func (e *Effective) WithoutSkipped(levels []Level) []Level {
	out := slices.Clone(levels)
	for i := range out {
		s := *out[i].Settings
		s.Guarded = slices.DeleteFunc(slices.Clone(s.Guarded), func(g GuardedOption) bool {
			return g.Template && slices.ContainsFunc(e.Skipped, func(k SkippedTemplate) bool {
				return k.four.Code == g.Code && string(k.four.Data) == string(g.Data)
			})
		})
		out[i].Settings = &s
	}
	return out
}

// hasTemplate reports whether s has a template, not counting its by-class settings.
func (s *Settings) hasTemplate() bool {
	return slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.Template }) ||
		slices.ContainsFunc(s.Guarded6, func(o GuardedOption6) bool { return o.Template })
}

// hasNodeAsAddress reports whether a template of c has the placeholder node in the place of an address.
func (c *Config) hasNodeAsAddress() bool {
	if !c.anywhere((*Settings).hasTemplate) { // The definitions are costly to build.
		return false
	}
	d := c.Definitions()
	return c.anywhere(func(s *Settings) bool {
		return s.hasTemplate() && slices.ContainsFunc(append(s.OptionValues(d), s.OptionValues6()...),
			func(o OptionValue) bool { _, has := o.value(); return has })
	})
}
