package isc

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// expression converts a test or a value to Kea's syntax.
func (t *translator) expression(words []word) (string, error) {
	return (&expression{t: t, words: words}).whole()
}

// template converts the expression of spawn with. Only the differences between its values matter, so the
// result may yield octets where dhcpd formats them as text.
func (t *translator) template(words []word) (string, error) {
	return (&expression{t: t, words: words, raw: true}).whole()
}

// whole reads all words.
func (e *expression) whole() (string, error) {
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
	raw    bool // binary-to-ascii may be replaced with the octets that it formats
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
	if test, ok := e.comparedText(); ok {
		return test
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
	if hex, ok := e.padded(); ok {
		return hex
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
		return hardware
	case key == "binary-to-ascii" && e.raw:
		return e.format().of
	case key == "binary-to-ascii":
		return e.fail("binary-to-ascii is supported only in spawn with, and in a comparison of its result, or " +
			"of the start of its result, with a string")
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
	if e.depth++; e.depth > depthMax {
		return e.fail("the expression is nested more than %d levels deep", depthMax)
	}
	raw := e.raw
	defer func() { e.raw = raw; e.depth-- }()
	e.raw = raw && key != "substring" && key != "suffix" // A part of the text is not a part of the octets.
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
	case key == "pick-first-value":
		if first, ok := firstPresent(args); ok {
			return first
		}
	}
	return e.fail("%s is not supported here with these arguments", key)
}

// optionValues matches the options that a value reads.
var optionValues = regexp.MustCompile(`[a-z0-9.\[\]-]+\.hex`)

// firstPresent returns the first of the values for which the client has sent all options.
func firstPresent(values []string) (string, bool) {
	out := values[len(values)-1]
	for _, v := range slices.Backward(values[:len(values)-1]) {
		if strings.Contains(v, "ifelse(") {
			return "", false
		}
		var tests []string
		for _, option := range optionValues.FindAllString(v, -1) {
			tests = append(tests, strings.TrimSuffix(option, "hex")+"exists")
		}
		if len(tests) > 0 {
			v = "ifelse(" + strings.Join(tests, " and ") + ", " + v + ", " + out + ")"
		}
		out = v
	}
	return out, true
}
