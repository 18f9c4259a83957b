package isc

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// expression converts a test or a value to Kea's syntax.
func (t *translator) expression(words []word) (string, error) {
	e := &expression{t: t, words: words}
	out := e.either()
	if e.err == nil && len(e.words) > 0 {
		e.fail("unexpected %q after the end of the expression", e.words[0].text)
	}
	return out, e.err
}

// expression parses one expression. words holds the words that have not been read yet.
type expression struct {
	t     *translator
	words []word
	// joined tests that the options in a concatenation exist. It ends with "and".
	joined string
	depth  int
	err    error
}

func (e *expression) fail(format string, args ...any) string {
	if e.err == nil {
		e.err = fmt.Errorf(format, args...)
	}
	e.words = nil
	return ""
}

// next consumes the next word if it is one of words, and returns it in lower case. Otherwise it returns "".
func (e *expression) next(words ...string) string {
	if len(e.words) == 0 || e.words[0].quoted {
		return ""
	}
	w := strings.ToLower(e.words[0].text)
	if !slices.Contains(words, w) {
		return ""
	}
	e.words = e.words[1:]
	return w
}

func (e *expression) want(sign string) {
	if e.next(sign) == "" {
		e.fail("%s is missing", sign)
	}
}

func (e *expression) either() string {
	if e.depth++; e.depth > depthMax {
		return e.fail("the expression is nested more than %d levels deep", depthMax)
	}
	defer func() { e.depth-- }()
	out := e.both()
	for e.next("or") != "" {
		out += " or " + e.both()
	}
	return out
}

func (e *expression) both() string {
	out := e.negated()
	for e.next("and") != "" {
		out += " and " + e.negated()
	}
	return out
}

func (e *expression) negated() string {
	if e.next("not") != "" {
		return "not (" + e.compared() + ")"
	}
	return e.compared()
}

func (e *expression) compared() string {
	if len(e.words) > 0 && e.words[0].is("binary-to-ascii") {
		return e.written()
	}
	e.joined = ""
	left := e.value()
	switch e.next("=", "!=", "~", "~~") {
	case "=":
		test := left + " == " + e.value()
		if e.joined != "" { // If one part is missing, the whole concatenation is missing.
			test = "(" + e.joined + test + ")"
		}
		return test
	case "!=":
		return "not (" + left + " == " + e.value() + ")"
	case "~":
		e.want("=")
		return e.matched(left, "(?s)")
	case "~~":
		return e.matched(left, "(?si)")
	}
	return left
}

// matched reads a regular expression, which dhcpd matches anywhere in a value.
func (e *expression) matched(value, flags string) string {
	if len(e.words) == 0 || !e.words[0].quoted || strings.ContainsAny(e.words[0].text, "'\n") {
		return e.fail("the regular expression must be a quoted string without apostrophes or line breaks")
	}
	pattern := e.words[0].text
	e.words = e.words[1:]
	return "match('" + flags + ".*(?:" + pattern + ").*', " + value + ")"
}

// written reads a comparison of a formatted value, such as binary-to-ascii(16, 8, ":", hardware) =
// "1:2:67:0:0:0:1". The result compares the octets instead.
func (e *expression) written() string {
	e.words = e.words[1:]
	e.want("(")
	var how [3]word
	for i := range how {
		if len(e.words) == 0 {
			return e.fail("the arguments of binary-to-ascii are missing")
		}
		how[i], e.words = e.words[0], e.words[1:]
		e.want(",")
	}
	value := e.value()
	e.want(")")
	equal := e.next("=", "!=")
	base, err := strconv.Atoi(how[0].text)
	if equal == "" || err != nil || base < 2 || base > 16 || how[1].text != "8" || how[2].text == "" ||
		len(e.words) == 0 || !e.words[0].quoted {
		return e.fail("binary-to-ascii is supported only for comparing octets with a string")
	}
	test := value + " == 0x"
	for group := range strings.SplitSeq(e.words[0].text, how[2].text) {
		n, err := strconv.ParseUint(group, base, 8)
		if err != nil || strconv.FormatUint(n, base) != group {
			test = nobody // binary-to-ascii never produces this text.
			break
		}
		test += fmt.Sprintf("%02x", n)
	}
	e.words = e.words[1:]
	if equal == "!=" {
		return "not (" + test + ")"
	}
	return test
}

// value reads a value, or a test in parentheses.
func (e *expression) value() string {
	if len(e.words) == 0 {
		return e.fail("a value is missing")
	}
	if len(e.words) > 1 && e.words[1].is("(") && !e.words[0].is("(") {
		if octets, rest, err := constantIn(e.words, 0); err == nil {
			e.words = rest
			return fmt.Sprintf("0x%x", octets)
		}
	}
	w := e.words[0]
	e.words = e.words[1:]
	switch key := strings.ToLower(w.text); {
	case w.quoted:
		return octetsOf(w)
	case key == "(":
		out := e.either()
		e.want(")")
		return "(" + out + ")"
	case key == "option":
		return e.optionOf(".hex")
	case key == "exists":
		return e.optionOf(".exists")
	case key == "known":
		return "member('KNOWN')"
	case key == "hardware" && !e.t.ipv6:
		return "concat(0x01, pkt4.mac)"
	case key == "v6relay":
		return e.ofRelay()
	case key == "substring", key == "suffix", key == "concat", key == "lcase", key == "ucase",
		key == "pick-first-value":
		return e.function(key)
	case strings.Contains(key, ":") && strings.Trim(key, "0123456789abcdef:") == "":
		return octetsOf(w)
	}
	if a, err := netip.ParseAddr(w.text); err == nil && a.Is4() {
		return fmt.Sprintf("0x%x", a.As4())
	}
	return e.fail("%q is not supported", w.text)
}

// optionOf reads the name of an option. form is the accessor to append, such as ".hex".
func (e *expression) optionOf(form string) string {
	if len(e.words) == 0 {
		return e.fail("the option name is missing")
	}
	name := strings.ToLower(e.words[0].text)
	e.words = e.words[1:]
	if n := map[string]int{
		"agent.circuit-id": 1, "agent.remote-id": 2, "agent.docsis-device-class": 4, "agent.link-selection": 5,
	}[name]; n > 0 {
		return fmt.Sprintf("relay4[%d]%s", n, form)
	}
	space, f, ok := e.t.findOption(name)
	if e.t.ipv6 && ok && space == space6 {
		return fmt.Sprintf("option[%d]%s", f.code, form)
	}
	if enterprise, found := e.t.options.enterprises[space]; e.t.ipv6 && ok && found {
		return fmt.Sprintf("vendor[%d].option[%d]%s", enterprise, f.code, form)
	}
	if !ok || space != "" || f.code == 0 || f.code > 254 || e.t.ipv6 {
		return e.fail("option %s is unknown or not supported in a test", name)
	}
	return fmt.Sprintf("option[%d]%s", f.code, form)
}

// ofRelay reads the arguments of v6relay. dhcpd numbers relay agents from the client, and Kea from the
// server.
func (e *expression) ofRelay() string {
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
	case err != nil || !strings.HasPrefix(value, "option["):
		return e.fail("v6relay is supported only with a number and an option")
	case n == 0: // The client itself.
		return value
	}
	return fmt.Sprintf("relay6[-%d].%s", n, value)
}

// function reads the arguments of a function.
func (e *expression) function(key string) string {
	e.want("(")
	var args []string
	for {
		if len(e.words) > 0 && !e.words[0].quoted && strings.Trim(e.words[0].text, "0123456789") == "" {
			args = append(args, e.words[0].text)
			e.words = e.words[1:]
		} else {
			args = append(args, e.value())
		}
		if e.next(",") == "" {
			break
		}
	}
	e.want(")")
	switch {
	case key == "substring" && len(args) == 3, len(args) == 1 && (key == "lcase" || key == "ucase"):
		return key + "(" + strings.Join(args, ", ") + ")"
	case key == "suffix" && len(args) == 2:
		return "substring(" + args[0] + ", -" + args[1] + ", all)"
	case key == "concat" && len(args) > 1:
		for _, a := range args {
			if option, ok := strings.CutSuffix(a, ".hex"); ok {
				e.joined += option + ".exists and "
			}
		}
		return "(" + strings.Join(args, " + ") + ")"
	case key == "pick-first-value" && len(args) == 2 && strings.HasSuffix(args[0], ".hex"):
		return "ifelse(" + strings.TrimSuffix(args[0], "hex") + "exists, " + args[0] + ", " + args[1] + ")"
	}
	return e.fail("%s is not supported here with these arguments", key)
}
