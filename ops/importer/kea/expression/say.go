package expression

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// valueType is the type of a term in our language. Kea has only octets. We keep the types apart and never
// compare values of different types, because the result would always be false.
type valueType uint8

const (
	octets  valueType = iota + 1 // bytes
	words                        // string
	whole                        // int; in Kea four octets
	dotted                       // string of an IPv4 address; in Kea four octets
	dotted6                      // string of an IPv6 address; in Kea sixteen octets
	digits                       // int; in Kea its digits as text
	truth                        // bool
	literal                      // constant octets
	kind                         // pkt.type of DHCPv4; in Kea four octets
	kind6                        // pkt.type of DHCPv6; in Kea four octets
)

// Term is a term translated into our language.
type Term struct {
	sort  valueType
	text  string // for a literal, the octets
	inner string // for lower(…) or upper(…) of octets, the argument
	apply string // lower or upper
	width int    // for digits, the size of the number in octets
	sign  bool   // for digits, the number can be negative
	ors   bool   // needs parentheses next to an operator
}

// Translator translates the tests of one file. Its zero value knows no options and no classes.
type Translator struct {
	// Option looks up an option. name is the argument for pkt.raw: a quoted name or a number.
	Option func(word string) (code int, name string, err error)
	// Textual reports whether an option's value is text, or octets that may be text.
	Textual func(code int) bool
	// Opaque reports whether Kea does not read the sub-options of a DHCPv4 option. It may be nil.
	Opaque func(code int) bool
	Member func(class string) (string, error) // translates member('class')
	IPv6   bool                               // the tests are for DHCPv6 messages
	Scoped bool                               // a test referred to an HA scope, which was ignored
	Notes  []string                           // small differences from Kea's behavior
	err    *Error
}

// Note records a difference from Kea's behavior, unless it is already recorded.
func (s *Translator) Note(text string) {
	for _, n := range s.Notes {
		if n == text {
			return
		}
	}
	s.Notes = append(s.Notes, text)
}

func (s *Translator) fail(t *term, format string, args ...any) Term {
	if s.err == nil {
		s.err = &Error{t.at + 1, fmt.Sprintf(format, args...)}
	}
	return Term{sort: octets, text: `b""`}
}

// Test translates the test of a class.
func (s *Translator) Test(src string) (string, *Error) {
	t, err := parseExpression(src)
	if err != nil {
		return "", err
	}
	out := s.truth(t)
	return out.text, s.err
}

// Template translates a template-test into an expression that yields text or octets.
func (s *Translator) Template(src string) (Term, *Error) {
	t, err := parseExpression(src)
	if err != nil {
		return Term{}, err
	}
	out := s.say(t)
	if out.sort != words {
		out.text, out.sort = s.bytes(t, out), octets
	}
	return out, s.err
}

// truth translates a term that must be boolean.
func (s *Translator) truth(t *term) Term {
	p := s.say(t)
	if p.sort != truth && s.err == nil {
		return s.fail(t, "found octets, expected true or false")
	}
	return p
}

// IsText reports whether p yields text rather than octets.
func (p Term) IsText() bool { return p.sort == words }

// String returns the source text of p.
func (p Term) String() string { return p.text }

// Octets returns a phrase that yields octets and has the given source text.
func Octets(text string) Term { return Term{sort: octets, text: text} }

// Close returns the source text of p, in parentheses if it needs them next to an operator.
func (p Term) Close() string {
	if p.ors {
		return "(" + p.text + ")"
	}
	return p.text
}

// say translates a term.
func (s *Translator) say(t *term) Term {
	switch t.op {
	case "text":
		return Term{sort: literal, text: t.text}
	case "number":
		v, err := strconv.ParseUint(t.text, 10, 32)
		if err != nil {
			return s.fail(t, "%s is not a 32-bit number", t.text)
		}
		return Term{sort: literal, text: string(binary.BigEndian.AppendUint32(nil, uint32(v)))}
	case "address":
		a, err := netip.ParseAddr(t.text)
		if err != nil {
			return s.fail(t, "%q is not an IP address", t.text)
		}
		return Term{sort: literal, text: string(a.AsSlice())}
	case "and", "or":
		sign := " || "
		if t.op == "and" {
			sign = " && "
		}
		left, right := s.truth(t.args[0]), s.truth(t.args[1])
		if folded, ok := fold(t.op == "and", left, right); ok {
			return folded
		}
		return Term{sort: truth, text: left.Close() + sign + right.Close(), ors: true}
	case "not":
		part := s.truth(t.args[0])
		if part.text == "true" || part.text == "false" {
			return Term{sort: truth, text: strconv.FormatBool(part.text == "false")}
		}
		return Term{sort: truth, text: "!" + part.Close()}
	case "==":
		return s.equal(t, t.args[0], t.args[1])
	case "option", "vendor", "vendor-class", "relay4", "pkt", "pkt4", "relay6", "pkt6":
		if s.IPv6 {
			return s.packet6(t)
		}
		return s.packet(t)
	}
	return s.function(t)
}

// packet translates a field of a DHCPv4 message.
func (s *Translator) packet(t *term) Term {
	switch t.op {
	case "option":
		return s.optionOf(t)
	case "relay4":
		return s.relay(t)
	case "vendor", "vendor-class":
		return s.vendor(t)
	case "relay6", "pkt6":
		return s.fail(t, "%s is not a keyword of Kea's expression language for DHCPv4", t.op)
	}
	return s.header(t)
}

// fold simplifies "and" or "or" if one operand is constant.
func fold(and bool, a, b Term) (Term, bool) {
	for _, p := range [][2]Term{{a, b}, {b, a}} {
		known, other := p[0], p[1]
		switch known.text {
		case strconv.FormatBool(and): // true and x, false or x
			return other, true
		case strconv.FormatBool(!and): // false and x, true or x
			return known, true
		}
	}
	return Term{}, false
}

// equal compares two terms by their octets.
func (s *Translator) equal(t, a, b *term) Term {
	if s.neverPrinted(a, b) || s.neverPrinted(b, a) {
		return Term{sort: truth, text: "false"}
	}
	p, q := s.say(a), s.say(b)
	if p.sort == literal && q.sort != literal {
		p, q = q, p
	}
	var text string
	switch {
	case s.err != nil:
	case p.sort == truth || q.sort == truth:
		return s.fail(t, "boolean values cannot be compared")
	case p.sort == literal:
		text = strconv.FormatBool(p.text == q.text)
	case q.sort == literal:
		text = s.equalLiteral(t, p, q.text)
	case p.sort == q.sort && p.sort != words && p.sort != digits:
		text = p.Close() + " == " + q.Close()
	case p.sort == octets || q.sort == octets, p.sort == words && q.sort == words:
		return s.fail(t, "the result of this function can only be compared with a quoted string")
	default:
		return s.fail(t, "the two sides have different types: compare each with a quoted string or 0x…")
	}
	return Term{sort: truth, text: text, ors: text != "true" && text != "false"}
}

// equalLiteral compares a phrase with a literal.
func (s *Translator) equalLiteral(t *term, p Term, want string) string {
	switch p.sort {
	case octets:
		return p.Close() + " == " + BytesLiteral(want)
	case words:
		if !ASCII(want) {
			s.fail(t, "text with non-ASCII octets can only be compared with an unmodified value")
		}
		return p.Close() + " == " + TextLiteral(want)
	case whole:
		if len(want) != 4 {
			return "false" // A number has four octets in Kea.
		}
		return p.text + " == " + strconv.FormatUint(uint64(binary.BigEndian.Uint32([]byte(want))), 10)
	case dotted:
		if len(want) != 4 {
			return "false"
		}
		return p.text + " == " + TextLiteral(netip.AddrFrom4([4]byte([]byte(want))).String())
	case digits:
		v, err := strconv.ParseInt(want, 10, 64)
		if err != nil || strconv.FormatInt(v, 10) != want {
			return "false"
		}
		if v < 0 && p.sign {
			v += 1 << (8 * p.width)
		}
		return fmt.Sprintf("size(%s) == %d && number(%s) == %d", p.text, p.width, p.text, v)
	case dotted6, kind6:
		return equalLiteral6(p, want)
	case kind:
		types := map[string]string{
			"\x00\x00\x00\x01": "DISCOVER", "\x00\x00\x00\x03": "REQUEST", "\x00\x00\x00\x04": "DECLINE",
			"\x00\x00\x00\x07": "RELEASE", "\x00\x00\x00\x08": "INFORM",
		}
		if types[want] == "" {
			return "false"
		}
		return p.text + " == " + TextLiteral(types[want])
	}
	return "false"
}

// bytes converts a phrase to octets, if possible.
func (s *Translator) bytes(t *term, p Term) string {
	switch p.sort {
	case octets:
		return p.text
	case literal:
		return BytesLiteral(p.text)
	case words:
		return "bytes(" + p.text + ")"
	}
	s.fail(t, "this value cannot be converted to octets")
	return `b""`
}

// asWords converts a phrase to text, if possible. Non-ASCII octets do not matter, because the result is
// compared with ASCII.
func (s *Translator) asWords(t *term, p Term) string {
	switch p.sort {
	case octets:
		return "text(" + p.text + ")"
	case words, dotted, dotted6:
		if p.sort != words {
			return s.fail(t, "an address is not text: use addrtotext").text
		}
		return p.Close()
	case literal:
		if ASCII(p.text) {
			return TextLiteral(p.text)
		}
	}
	return s.fail(t, "this value cannot be converted to text").text
}

// match translates a regular expression that must match a whole value.
func (s *Translator) match(t *term) Term {
	if len(t.args) != 2 || t.args[0].op != "text" {
		return s.fail(t, "match requires a quoted regular expression and a value")
	}
	pattern := "^(?:" + t.args[0].text + ")$"
	if _, err := regexp.Compile(pattern); err != nil || !ASCII(pattern) {
		return s.fail(t.args[0], "the regular expression is not valid RE2 syntax, or contains non-ASCII characters")
	}
	s.Note("the regular expression matches UTF-8 characters here, but single octets in Kea")
	value := s.asWords(t.args[1], s.say(t.args[1]))
	return Term{sort: truth, text: value + ".matches(" + TextLiteral(pattern) + ")"}
}

// subOptionNames holds the sub-options of option 82 that have names in our language.
var subOptionNames = map[uint64]string{
	1: "relay.circuit_id", 2: "relay.remote_id", 6: "relay.subscriber_id", 12: "relay.relay_id",
}

// path joins the words of a term, with * for each index: option[60].hex yields "* .hex".
func (t *term) path() string {
	out := make([]string, len(t.words))
	for i, w := range t.words {
		out[i] = "*"
		if strings.HasPrefix(w, ".") {
			out[i] = w
		}
	}
	return strings.Join(out, " ")
}

// optionOf translates option[…], with or without a sub-option.
func (s *Translator) optionOf(t *term) Term {
	if len(t.words) == 0 {
		return s.fail(t, "option requires a name or a number in brackets")
	}
	code, name, err := s.Option(t.words[0])
	if err != nil {
		return s.fail(t, "%v", err)
	}
	switch t.path() {
	case "* .exists":
		return Term{sort: truth, text: "pkt.has(" + name + ")"}
	case "* .hex":
		return Term{sort: octets, text: "pkt.raw(" + name + ")"}
	case "* .text":
		if !s.Textual(code) {
			return s.fail(t, "option[%s].text compares Kea's printed form of the option, not its octets: use .hex",
				t.words[0])
		}
		s.Note("the text of an option is compared octet by octet")
		return Term{sort: octets, text: "pkt.raw(" + name + ")"}
	case "* .option * .hex", "* .option * .text", "* .option * .exists":
		return s.inside(t, code, name)
	}
	return s.fail(t, "an option must be followed by .hex, .text, .exists or .option[…]")
}

// inside translates a sub-option.
func (s *Translator) inside(t *term, code int, name string) Term {
	n, err := strconv.ParseUint(t.words[2], 10, 8)
	if err != nil {
		return s.fail(t, "option[%s]: specify a sub-option by its number", t.words[2])
	}
	exists := t.words[3] == ".exists"
	if code == 82 {
		return relaySub(n, exists)
	}
	if s.Opaque != nil && s.Opaque(code) {
		s.Note("Kea finds no sub-options without an option-def that encapsulates them, so more clients match here")
	}
	sub := fmt.Sprintf("pkt.sub(%s, %d)", name, n)
	if exists {
		s.Note("an empty sub-option is treated as missing")
		return Term{sort: truth, text: "size(" + sub + ") > 0", ors: true}
	}
	return Term{sort: octets, text: sub}
}

func relaySub(n uint64, exists bool) Term {
	switch name := subOptionNames[n]; {
	case exists:
		return Term{sort: truth, text: fmt.Sprintf("relay.has(%d)", n)}
	case name != "":
		return Term{sort: octets, text: name}
	}
	return Term{sort: octets, text: fmt.Sprintf("relay.sub(%d)", n)}
}

// relay translates relay4[N].
func (s *Translator) relay(t *term) Term {
	path := t.path()
	if path != "* .hex" && path != "* .text" && path != "* .exists" {
		return s.fail(t, "relay4[N] must be followed by .hex, .text or .exists")
	}
	n, err := strconv.ParseUint(t.words[0], 10, 8)
	if err != nil {
		return s.fail(t, "relay4[%s]: specify the number of the sub-option", t.words[0])
	}
	return relaySub(n, path == "* .exists")
}

// The vendor options (RFC 3925 §3, §4), as arguments for pkt.raw.
const (
	vendorClassOption = `"vivco-suboptions"`
	vendorOption      = `"vivso-suboptions"`
)

// vendor translates vendor[…] and vendor-class[…]. Kea examines only the first enterprise in the option.
func (s *Translator) vendor(t *term) Term {
	raw := vendorOption
	if t.op == "vendor-class" {
		raw = vendorClassOption
	}
	enterprise := "substring(pkt.raw(" + raw + "), 0, 4)"
	if t.path() == ".enterprise" {
		return Term{sort: octets, text: enterprise}
	}
	if len(t.words) == 0 {
		return s.fail(t, "%s requires an enterprise number in brackets", t.op)
	}
	number, err := strconv.ParseUint(t.words[0], 10, 32)
	any := t.words[0] == "*"
	if err != nil && !any {
		return s.fail(t, "%s[%s]: specify the number of the enterprise", t.op, t.words[0])
	}
	switch path := t.path(); {
	case path == "* .exists" && any:
		return Term{sort: truth, text: "pkt.has(" + raw + ")"}
	case path == "* .exists":
		want := string(binary.BigEndian.AppendUint32(nil, uint32(number)))
		return Term{sort: truth, text: enterprise + " == " + BytesLiteral(want), ors: true}
	case t.op == "vendor" && !any && (path == "* .option * .hex" || path == "* .option * .exists"):
		n, err := strconv.ParseUint(t.words[2], 10, 8)
		if err != nil {
			return s.fail(t, "vendor option %s: specify the option by its number", t.words[2])
		}
		sub := fmt.Sprintf("pkt.vendor(%d, %d)", number, n)
		if t.words[3] == ".exists" {
			s.Note("an empty sub-option is treated as missing")
			return Term{sort: truth, text: "size(" + sub + ") > 0", ors: true}
		}
		return Term{sort: octets, text: sub}
	}
	return s.fail(t, "%s supports only .enterprise, .exists and, for a single enterprise, .option[…]", t.op)
}

// headerFields holds the fields of pkt and pkt4.
var headerFields = map[string]Term{
	"pkt .iface":    {sort: words, text: "pkt.interface"},
	"pkt .src":      {sort: dotted, text: "pkt.src"},
	"pkt .dst":      {sort: dotted, text: "pkt.dst"},
	"pkt4 .mac":     {sort: octets, text: "pkt.chaddr"},
	"pkt4 .file":    {sort: octets, text: "pkt.file"}, // Only other servers have this field and the next.
	"pkt4 .sname":   {sort: octets, text: "pkt.sname"},
	"pkt4 .hlen":    {sort: whole, text: "pkt.hlen"},
	"pkt4 .htype":   {sort: whole, text: "pkt.htype"},
	"pkt4 .transid": {sort: whole, text: "pkt.xid"},
	"pkt4 .ciaddr":  {sort: dotted, text: "pkt.ciaddr"},
	"pkt4 .giaddr":  {sort: dotted, text: "pkt.giaddr"},
	"pkt4 .msgtype": {sort: kind, text: "pkt.type"},
}

func (s *Translator) header(t *term) Term {
	p, ok := headerFields[t.op+" "+t.path()]
	if !ok {
		return s.fail(t, "%s%s: this field is not supported", t.op, strings.Join(t.words, ""))
	}
	return p
}

// classMember translates member('NAME').
func (s *Translator) classMember(t *term) Term {
	if len(t.args) != 1 || t.args[0].op != "text" {
		return s.fail(t, "member requires a quoted class name")
	}
	text, err := s.Member(t.args[0].text)
	s.Scoped = s.Scoped || text == "true" && t.args[0].text != "ALL"
	if err != nil {
		return s.fail(t, "%v", err)
	}
	return Term{sort: truth, text: text, ors: strings.Contains(text, " ")}
}

// function translates a function call.
func (s *Translator) function(t *term) Term {
	switch t.op {
	case "member":
		return s.classMember(t)
	case "match":
		return s.match(t)
	case "substring":
		return s.substring(t)
	case "concat":
		return s.concat(t)
	case "ifelse":
		return s.ifelse(t)
	case "hexstring":
		return s.hexString(t)
	case "lcase", "ucase":
		return s.letterCase(t)
	case "split":
		return s.split(t)
	case "addrtotext":
		return s.addressText(t)
	case "int8totext", "int16totext", "int32totext", "uint8totext", "uint16totext", "uint32totext":
		return s.numberText(t)
	}
	if len(t.args) == 0 {
		return s.fail(t, "%s is not a keyword of Kea's expression language", t.op)
	}
	return s.fail(t, "the function %s is not supported", t.op)
}

// arguments reports whether t has n arguments, and records an error otherwise.
func (s *Translator) arguments(t *term, n int) bool {
	if len(t.args) != n {
		s.fail(t, "%s requires %d arguments, but has %d", t.op, n, len(t.args))
		return false
	}
	return true
}

// number returns the value of an integer literal.
func (s *Translator) number(t *term) int {
	v, err := strconv.ParseInt(t.text, 10, 32)
	if t.op != "number" || err != nil {
		s.fail(t, "expected an integer")
		return 0
	}
	return int(v)
}

func (s *Translator) substring(t *term) Term {
	if !s.arguments(t, 3) {
		return Term{}
	}
	start, length := s.number(t.args[1]), -1
	if t.args[2].op != "all" {
		if length = s.number(t.args[2]); length < 0 {
			return s.fail(t.args[2], "a negative length, which counts backward, is not supported")
		}
	}
	p := s.say(t.args[0])
	of := func(inner string) string { return fmt.Sprintf("substring(%s, %d, %d)", inner, start, length) }
	if p.apply != "" { // Case conversion works per character, so it can be applied after substring.
		inner := of(p.inner)
		return Term{sort: words, text: p.apply + "(text(" + inner + "))", inner: inner, apply: p.apply}
	}
	return Term{sort: octets, text: of(s.bytes(t.args[0], p))}
}

func (s *Translator) concat(t *term) Term {
	if !s.arguments(t, 2) {
		return Term{}
	}
	p, q := s.say(t.args[0]), s.say(t.args[1])
	switch {
	case p.sort == literal && q.sort == literal:
		return Term{sort: literal, text: p.text + q.text}
	case p.sort == words || q.sort == words:
		return Term{
			sort: words, text: s.asWords(t.args[0], p) + " + " + s.asWords(t.args[1], q), ors: true,
		}
	}
	return Term{sort: octets, text: s.beside(t.args[0], p) + " + " + s.beside(t.args[1], q), ors: true}
}

// beside returns a phrase as bytes, in parentheses if it needs them next to an operator.
func (s *Translator) beside(t *term, p Term) string {
	text := s.bytes(t, p)
	if p.ors {
		return "(" + text + ")"
	}
	return text
}

func (s *Translator) ifelse(t *term) Term {
	if !s.arguments(t, 3) {
		return Term{}
	}
	cond, p, q := s.truth(t.args[0]), s.say(t.args[1]), s.say(t.args[2])
	out := Term{sort: octets, ors: true}
	var then, otherwise string
	switch {
	case p.sort == words || q.sort == words:
		out.sort = words
		then, otherwise = s.asWords(t.args[1], p), s.asWords(t.args[2], q)
	case p.sort == q.sort && (p.sort == whole || p.sort == dotted || p.sort == dotted6):
		out.sort = p.sort
		then, otherwise = p.text, q.text
	default:
		then, otherwise = s.beside(t.args[1], p), s.beside(t.args[2], q)
	}
	out.text = cond.Close() + " ? " + then + " : " + otherwise
	if out.sort == whole || out.sort == dotted || out.sort == dotted6 {
		out.text, out.ors = "("+out.text+")", false
	}
	return out
}

func (s *Translator) hexString(t *term) Term {
	if !s.arguments(t, 2) {
		return Term{}
	}
	inner, by := s.bytes(t.args[0], s.say(t.args[0])), t.args[1]
	if by.op != "text" || !ASCII(by.text) {
		return s.fail(by, "the separator must be a quoted string")
	}
	if by.text == "" {
		return Term{sort: words, text: "hex(" + inner + ")"}
	}
	return Term{sort: words, text: "hex(" + inner + ", " + TextLiteral(by.text) + ")"}
}

func (s *Translator) letterCase(t *term) Term {
	if !s.arguments(t, 1) {
		return Term{}
	}
	word := map[string]string{"lcase": "lower", "ucase": "upper"}[t.op]
	p := s.say(t.args[0])
	if p.sort == octets {
		return Term{sort: words, text: word + "(text(" + p.text + "))", inner: p.text, apply: word}
	}
	return Term{sort: words, text: word + "(" + s.asWords(t.args[0], p) + ")"}
}

func (s *Translator) split(t *term) Term {
	if !s.arguments(t, 3) {
		return Term{}
	}
	by := t.args[1]
	if by.op != "text" || len(by.text) != 1 || !ASCII(by.text) {
		return s.fail(by, "the delimiter must be one character in quotes; several delimiters are not supported")
	}
	field := s.number(t.args[2])
	if field < 1 {
		return s.fail(t.args[2], "field numbers start at 1")
	}
	value := s.asWords(t.args[0], s.say(t.args[0]))
	return Term{sort: words, text: fmt.Sprintf("split(%s, %s, %d)", value, TextLiteral(by.text), field)}
}

func (s *Translator) addressText(t *term) Term {
	if !s.arguments(t, 1) {
		return Term{}
	}
	p := s.say(t.args[0])
	if p.sort == dotted || p.sort == dotted6 {
		return Term{sort: words, text: p.text}
	}
	return Term{sort: words, text: "address(" + s.bytes(t.args[0], p) + ")"}
}

// numberText translates the conversion of a number to text. The result can be compared with digits.
func (s *Translator) numberText(t *term) Term {
	if !s.arguments(t, 1) {
		return Term{}
	}
	bits, _ := strconv.Atoi(strings.TrimSuffix(strings.TrimLeft(t.op, "uint"), "totext"))
	return Term{
		sort: digits, text: s.bytes(t.args[0], s.say(t.args[0])), width: bits / 8, sign: t.op[0] == 'i',
	}
}

// neverPrinted reports whether a is the text of the user class, and b is a literal that this text never
// equals. Kea prints the option as "type=077, len=004: 69:50:58:45".
func (s *Translator) neverPrinted(a, b *term) bool {
	if a.op != "option" || a.path() != "* .text" || b.op != "text" || b.text == "" ||
		strings.HasPrefix(b.text, "type=") {
		return false
	}
	userClass := 77
	if s.IPv6 {
		userClass = 15
	}
	if code, _, err := s.Option(a.words[0]); err != nil || code != userClass {
		return false
	}
	s.Note(".text of the user class never equals a name in Kea, so that comparison became false")
	return true
}
