package expression

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// packet6 translates a field of a DHCPv6 message or of a relay message.
func (s *Translator) packet6(t *term) Term {
	switch t.op {
	case "option":
		return s.option6(t, "pkt6", t.words)
	case "relay6":
		return s.relay6(t)
	case "vendor", "vendor-class":
		return s.vendor6(t)
	case "pkt", "pkt6":
		p, ok := headerFields6[t.op+" "+t.path()]
		if ok {
			return p
		}
		return s.fail(t, "%s%s: this field is not supported", t.op, strings.Join(t.words, ""))
	}
	return s.fail(t, "%s is not a keyword of Kea's expression language for DHCPv6", t.op)
}

// headerFields6 holds the fields of pkt and pkt6.
var headerFields6 = map[string]Term{
	"pkt .iface":    {sort: words, text: "pkt.interface"},
	"pkt .src":      {sort: dotted6, text: "pkt.src"},
	"pkt .dst":      {sort: dotted6, text: "pkt.dst"},
	"pkt6 .transid": {sort: whole, text: "pkt.xid"},
	"pkt6 .msgtype": {sort: kind6, text: "pkt.type"},
	"pkt6 .mac":     {sort: words, text: "pkt.hardware"}, // Only other servers have this field.
}

// messageTypes6 maps message type numbers to names.
var messageTypes6 = map[string]string{
	"\x00\x00\x00\x01": "SOLICIT", "\x00\x00\x00\x03": "REQUEST", "\x00\x00\x00\x04": "CONFIRM",
	"\x00\x00\x00\x05": "RENEW", "\x00\x00\x00\x06": "REBIND", "\x00\x00\x00\x08": "RELEASE",
	"\x00\x00\x00\x09": "DECLINE", "\x00\x00\x00\x0b": "INFORMATION-REQUEST",
}

// equalLiteral6 compares an address or a message type with a literal.
func equalLiteral6(p Term, want string) string {
	text := messageTypes6[want]
	if p.sort == dotted6 && len(want) == 16 {
		text = netip.AddrFrom16([16]byte([]byte(want))).String()
	}
	if text == "" || p.sort == dotted6 && len(want) != 16 {
		return "false"
	}
	return p.text + " == " + TextLiteral(text)
}

// fields6 maps the codes of relay options to the fields that our language has for them.
var fields6 = map[int]string{18: ".interface_id", 38: ".subscriber_id", 53: ".relay_id"}

// relay6 translates relay6[N]. Kea numbers relay agents in the same way as we do.
func (s *Translator) relay6(t *term) Term {
	if len(t.words) < 2 {
		return s.fail(t, "relay6[N] must be followed by .option[…], .peeraddr or .linkaddr")
	}
	n, err := strconv.ParseInt(t.words[0], 10, 8)
	if err != nil {
		return s.fail(t, "relay6[%s]: specify the number of the relay agent", t.words[0])
	}
	of := fmt.Sprintf("pkt6.relay(%d)", n)
	switch {
	case t.words[1] == ".peeraddr" && len(t.words) == 2:
		return Term{sort: dotted6, text: of + ".peer"}
	case t.words[1] == ".linkaddr" && len(t.words) == 2:
		return Term{sort: dotted6, text: of + ".link"}
	case t.words[1] == ".option":
		return s.option6(t, of, t.words[2:])
	}
	return s.fail(t, "relay6[N] must be followed by .option[…], .peeraddr or .linkaddr")
}

// option6 translates an option or a sub-option of a message or relay message. path holds the words that
// follow "option".
func (s *Translator) option6(t *term, of string, path []string) Term {
	if len(path) < 2 {
		return s.fail(t, "an option must be followed by .hex, .text, .exists or .option[…]")
	}
	code, name, err := s.Option(path[0])
	if err != nil {
		return s.fail(t, "%v", err)
	}
	if path[1] == ".option" && len(path) == 4 {
		n, err := strconv.ParseUint(path[2], 10, 16)
		if err != nil {
			return s.fail(t, "option[%s]: specify a sub-option by its number", path[2])
		}
		return s.inside6(t, fmt.Sprintf("%s.sub(%s, %d)", of, name, n), path[3])
	}
	switch {
	case len(path) != 2:
	case path[1] == ".exists":
		return Term{sort: truth, text: of + ".has(" + name + ")"}
	case path[1] == ".hex":
		if field := fields6[code]; of != "pkt6" && field != "" {
			return Term{sort: octets, text: of + field}
		}
		return Term{sort: octets, text: of + ".raw(" + name + ")"}
	case path[1] == ".text" && !s.Textual(code):
		return s.fail(t, "option[%s].text compares Kea's printed form of the option, not its octets: use .hex",
			path[0])
	case path[1] == ".text":
		s.Note("the text of an option is compared octet by octet")
		return Term{sort: octets, text: of + ".raw(" + name + ")"}
	}
	return s.fail(t, "an option must be followed by .hex, .text, .exists or .option[…]")
}

// inside6 translates an access to a sub-option.
func (s *Translator) inside6(t *term, sub, asked string) Term {
	switch asked {
	case ".exists":
		s.Note("an empty sub-option is treated as missing")
		return Term{sort: truth, text: "size(" + sub + ") > 0", ors: true}
	case ".hex":
		return Term{sort: octets, text: sub}
	}
	return s.fail(t, "only .hex and .exists are supported for a sub-option")
}

// vendor6 translates vendor[…] and vendor-class[…].
func (s *Translator) vendor6(t *term) Term {
	name, raw := `"vendor-opts"`, `pkt6.raw("vendor-opts")`
	if t.op == "vendor-class" {
		name, raw = `"vendor-class"`, `pkt6.raw("vendor-class")`
	}
	path := t.path()
	if path == ".enterprise" {
		return Term{sort: octets, text: "substring(" + raw + ", 0, 4)"}
	}
	if t.op == "vendor-class" && (path == ".data" || path == "* .data" && t.words[0] == "*") {
		// The first value of any enterprise.
		return Term{sort: octets, text: `pkt.raw("vendor-class-identifier")`}
	}
	if len(t.words) < 2 {
		return s.fail(t, "%s requires an enterprise number in brackets", t.op)
	}
	if t.words[0] == "*" && path == "* .exists" {
		return Term{sort: truth, text: "pkt6.has(" + name + ")"}
	}
	number, err := strconv.ParseUint(t.words[0], 10, 32)
	switch {
	case err != nil:
		return s.fail(t, "%s[%s]: specify the number of the enterprise", t.op, t.words[0])
	case path == "* .exists":
		return Term{sort: truth, text: fmt.Sprintf("pkt6.has(%s, %d)", name, number)}
	case t.op == "vendor-class" && (path == "* .data" || path == "* .data *" && t.words[2] == "0"):
		return Term{sort: octets, text: fmt.Sprintf("pkt6.vendor_class(%d)", number)}
	case t.op == "vendor" && strings.HasPrefix(path, "* .option * ") && len(t.words) == 4:
		n, err := strconv.ParseUint(t.words[2], 10, 16)
		if err != nil {
			return s.fail(t, "vendor option %s: specify the option by its number", t.words[2])
		}
		return s.inside6(t, fmt.Sprintf("pkt6.vendor(%d, %d)", number, n), t.words[3])
	}
	return s.fail(t, "%s supports only .enterprise, .exists and, for a single enterprise, .option[…] or .data",
		t.op)
}
