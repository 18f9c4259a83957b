package isc

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// value reads a value, or a test in parentheses.
func (e *expression) value() term {
	if len(e.words) == 0 {
		return e.fail("a value is missing")
	}
	if len(e.words) > 1 && e.words[1].is("(") && !e.words[0].is("(") {
		if octets, rest, err := constantIn(e.words, 0); err == nil {
			e.words = rest
			return term{text: fmt.Sprintf("0x%x", octets)}
		}
	}
	if hex, ok := e.padded(); ok {
		return hex
	}
	w := e.words[0]
	e.words = e.words[1:]
	key := strings.ToLower(w.text)
	if w.quoted || isOctets(key) {
		return term{text: octetsOf(w)}
	}
	switch key {
	case "(":
		out := e.either()
		e.want(")")
		if out != null {
			out.text, out.joint = "("+out.text+")", ""
		}
		return out
	case "option":
		return e.option()
	case "exists":
		return term{text: e.option().present}
	case "known":
		e.t.testsKnown = true
		return term{text: "member('KNOWN')"}
	case "null":
		return null
	case "binary-to-ascii":
		if e.raw {
			return term{text: e.format().of}
		}
		return e.fail("binary-to-ascii is supported only in spawn with, and in a comparison of its result, or " +
			"of the start of its result, with a string")
	case "v6relay":
		return e.ofRelay()
	case "substring", "suffix", "concat", "lcase", "ucase", "pick-first-value":
		return e.function(key)
	}
	if field, ok := headerFields[key]; ok && !e.t.ipv6 {
		return field
	}
	if a, err := netip.ParseAddr(w.text); err == nil && a.Is4() {
		return term{text: fmt.Sprintf("0x%x", a.As4())}
	}
	return e.fail("%q is not supported", w.text)
}

// isOctets reports whether a word is one octet or a list of octets, such as 7 or 1:0a.
func isOctets(s string) bool {
	return s != "" && strings.Trim(s, "0123456789abcdefABCDEF:") == "" &&
		(len(strings.TrimLeft(s, "0")) <= 2 || strings.Contains(s, ":"))
}

// headerFields holds the fields of the client's message. An empty name is null.
var headerFields = map[string]term{
	"hardware":    {text: hardware},
	"filename":    {text: "pkt4.file", present: "not (pkt4.file == '')"},
	"server-name": {text: "pkt4.sname", present: "not (pkt4.sname == '')"},
}

// option reads the name of an option of the client.
func (e *expression) option() term {
	if len(e.words) == 0 {
		return e.fail("the option name is missing")
	}
	name := strings.ToLower(e.words[0].text)
	e.words = e.words[1:]
	if space, f, ok := e.t.findOption(name); ok && space == "vendor-class" && !e.t.ipv6 {
		// The code is an enterprise number. Clients send one enterprise in option 124 (RFC 3925 §3).
		return term{
			text: "substring(option[124].hex, 5, all)", partial: true,
			present: fmt.Sprintf("substring(option[124].hex, 0, 4) == 0x%08x", f.code),
		}
	}
	path, ok := e.t.pathTo(name)
	switch {
	case !ok:
		return e.fail("option %s is unknown or not supported in a test", name)
	case path == "":
		return null
	}
	return term{text: path + ".hex", present: path + ".exists"}
}

// pathTo returns an option of the client in Kea's syntax, or "" if dhcpd never finds the option in a message.
func (t *translator) pathTo(name string) (path string, ok bool) {
	space, f, ok := t.findOption(name)
	top, most := "", uint64(254)
	if t.ipv6 {
		top, most = space6, 65535
	}
	enterprise, ofEnterprise := t.options.enterprises[space]
	holders := t.options.holders[space]
	switch {
	case !ok || t.irregular(space) && len(holders) > 0 && holders[0].in == top:
		return "", false
	case space == top:
		return fmt.Sprintf("option[%d]", f.code), f.code > 0 && f.code <= most
	case space == "" || space == space6: // The option is of the other protocol.
		return "", true
	case space == "agent":
		return fmt.Sprintf("relay4[%d]", f.code), true
	case ofEnterprise:
		return fmt.Sprintf("vendor[%d].option[%d]", enterprise, f.code), !t.irregular(space)
	case len(holders) > 0:
		return fmt.Sprintf("option[%d].option[%d]", holders[0].code, f.code), holders[0].in == top
	}
	// No option of this protocol contains the space, unless dhcpd itself defines that option, or
	// parse-vendor-option finds the space in option 43.
	builtIn := strings.Contains(standardOptions, " E"+space+".")
	return "", !builtIn && !t.options.vendors[space] && !t.options.byEnterprise[space]
}

// ofRelay reads the arguments of v6relay. dhcpd numbers relay agents from the client, and Kea from the
// server.
func (e *expression) ofRelay() term {
	e.want("(")
	if len(e.words) == 0 {
		return e.fail("v6relay requires the number of a relay agent")
	}
	n, err := strconv.ParseUint(e.words[0].text, 10, 8)
	e.words = e.words[1:]
	e.want(",")
	value := e.value()
	e.want(")")
	switch {
	case err != nil || !strings.HasPrefix(value.text, "option["):
		return e.fail("v6relay is supported only with a number and an option")
	case n == 0: // The client itself.
		return value
	}
	relay := fmt.Sprintf("relay6[-%d].", n)
	return term{text: relay + value.text, present: relay + value.present}
}

// function reads the arguments of a function. Its value is null if an argument is null.
func (e *expression) function(key string) term {
	if e.depth++; e.depth > depthMax {
		return e.fail("the expression is nested more than %d levels deep", depthMax)
	}
	raw := e.raw
	defer func() { e.raw = raw; e.depth-- }()
	e.raw = raw && key != "substring" && key != "suffix" // A part of the text is not a part of the octets.
	e.want("(")
	out := e.value()
	switch key {
	case "lcase", "ucase":
		out.text = key + "(" + out.text + ")"
	case "substring":
		e.want(",")
		from := e.count()
		e.want(",")
		out.text = fmt.Sprintf("substring(%s, %d, %d)", out.text, from, e.count())
	case "suffix":
		e.want(",")
		out.text = fmt.Sprintf("substring(%s, -%d, all)", out.text, e.count())
	case "concat":
		for e.next(",") != "" {
			part := e.value()
			out.text, out.present = out.text+" + "+part.text, allOf(out.present, part.present)
		}
		out.text, out.partial = "("+out.text+")", true
	default:
		list := []term{out}
		for e.next(",") != "" {
			list = append(list, e.value())
		}
		out = firstPresent(list)
	}
	e.want(")")
	if len(out.text) > termMax {
		return e.fail("the value is too long")
	}
	return out
}

// firstPresent returns the first of the values that is not null.
func firstPresent(values []term) term {
	out := values[len(values)-1]
	for _, v := range slices.Backward(values[:len(values)-1]) {
		if v.present == "" {
			out = v
			continue
		}
		out.text, out.present = "ifelse("+v.present+", "+v.text+", "+out.text+")", anyOf(v.present, out.present)
	}
	return out
}
