package imports

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"port67/test/conformance"
)

// Difference is a difference between the replies of two servers to one client.
type Difference struct {
	Client *Client
	What   string // answer, address, next-server, server-name, boot-file, option 3, pool; see also values6
	Theirs string // empty if the reply does not have the value
	Ours   string
	Kind   byte // the message type of the reply
	Boots  bool // their reply names a boot file
}

// Title returns the text that Known matches.
func (d *Difference) Title() string { return d.Client.Name + ": " + d.What }

// String returns the difference in one line.
func (d *Difference) String() string {
	return fmt.Sprintf("%s: %s before, %s now", d.Title(), cmp.Or(d.Theirs, "none"), cmp.Or(d.Ours, "none"))
}

// differences compares two replies, either of which may be nil.
func (c *Client) differences(theirs, ours *conformance.Reply) []Difference {
	var out []Difference
	see := func(what, a, b string) {
		if a != b {
			out = append(out, Difference{Client: c, What: what, Theirs: a, Ours: b})
		}
	}
	see("answer", answer(theirs), answer(ours))
	if theirs == nil || ours == nil || len(out) > 0 {
		return out
	}
	see("address", theirs.YIAddr.String(), ours.YIAddr.String())
	see("next-server", theirs.SIAddr.String(), ours.SIAddr.String())
	see("server-name", field(theirs, 44, 64, 2), field(ours, 44, 64, 2))
	see("boot-file", field(theirs, 108, 128, 1), field(ours, 108, 128, 1))
	for code := 1; code < 255; code++ {
		a, b := octets(theirs.Get(byte(code))), octets(ours.Get(byte(code)))
		if code != optOverload && a != b {
			see(fmt.Sprintf("option %d", code), a, b)
		}
	}
	for i := range out {
		out[i].Kind = ours.Kind()
		out[i].Boots = field(theirs, 108, 128, 1) != "" || theirs.Get(67) != nil
	}
	return out
}

// answer returns the type of a reply as text.
func answer(r *conformance.Reply) string {
	switch {
	case r == nil:
		return "silence"
	case r.Kind() == typeOffer:
		return "OFFER"
	case r.Kind() == typeACK:
		return "ACK"
	case r.Kind() == typeNAK:
		return "NAK"
	}
	return "a reply"
}

// field returns the text in a header field, or "" if the field is overloaded with options.
func field(r *conformance.Reply, at, length int, overload byte) string {
	if r.Overload&overload != 0 {
		return ""
	}
	text, _, _ := bytes.Cut(r.Payload[at:at+length], []byte{0})
	return string(text)
}

// octets formats the value of an option, as text if it is printable.
func octets(b []byte) string {
	if b == nil {
		return ""
	}
	if len(b) > 3 && !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' && c != '\n' || c > '~' }) {
		return fmt.Sprintf("%q", b)
	}
	return fmt.Sprintf("[% x]", b)
}

// usualISC returns the intended differences between dhcpd and us.
func usualISC() []Usual {
	return []Usual{
		{"we send the default T1 and T2, whereas dhcpd leaves them to the client", more(58, 59)},
		{"next-server and filename are also sent as options on request", more(66, 67)},
		{"the broadcast address is sent on request, even if it is not configured", more(28)},
		{"the routes of option 121 are also sent as option 249, which old Windows versions request", more(249)},
		{"option 67 is also copied to the file field", func(d *Difference) bool {
			return d.What == "boot-file" && d.Theirs == ""
		}},
		{"a client without a request list gets the mask, routers, name servers and domain name; dhcpd sends " +
			"all options",
			func(d *Difference) bool {
				silent := d.Client.Asks != nil && len(d.Client.Asks) == 0
				return silent && strings.HasPrefix(d.What, "option ") && d.Ours == ""
			}},
		{"option 81 concerns DNS updates", func(d *Difference) bool { return d.What == "option 81" }},
		{"dhcpd measures the lease time from the start of the current second", func(d *Difference) bool {
			return d.What == "option 51" && d.seconds(d.Ours)-d.seconds(d.Theirs) == 1
		}},
		{"dhcpd leases cannot last beyond 2038", func(d *Difference) bool {
			return d.What == "option 51" && d.Ours == "[ff ff ff ff]" && d.seconds(d.Theirs) > 1<<28
		}},
	}
}

// more matches options that only we send.
func more(codes ...int) func(*Difference) bool {
	return func(d *Difference) bool {
		return d.Theirs == "" && slices.ContainsFunc(codes, func(code int) bool {
			return d.What == fmt.Sprintf("option %d", code)
		})
	}
}

// seconds parses a lease time in the format of a Difference.
func (d *Difference) seconds(s string) int64 {
	n, _ := strconv.ParseInt(strings.Join(strings.Fields(strings.Trim(s, "[]")), ""), 16, 64)
	return n
}
