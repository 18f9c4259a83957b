package wire6

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/server/dhcp6"
	"port67/storage/option/opt6"
)

// option returns an option whose value is the concatenation of values.
func option(code uint16, values ...string) string {
	value := strings.Join(values, "")
	b := binary.BigEndian.AppendUint16(nil, code)
	return string(binary.BigEndian.AppendUint16(b, uint16(len(value)))) + value
}

const (
	link    = "\x20\x01\x0d\xb8\x00\x67\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"
	nowhere = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	client  = "\xfe\x80\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x09"
	times   = "\x00\x00\x0e\x10\x00\x00\x1c\x20" // 3600 and 7200
	duid    = "\x00\x03\x00\x01\x02\x00\x00\x00\x00\x01"
)

// request returns a REQUEST for an address and a prefix.
func request(more ...string) string {
	return "\x03\x67\x00\x01" + option(opt6.ClientID, duid) + option(opt6.ServerID, "\x00\x04server") +
		option(opt6.IANA, "\x00\x00\x00\x01", times, option(opt6.IAAddr, link, times)) +
		option(opt6.IAPD, "\x00\x00\x00\x01", times, option(opt6.IAPrefix, times, "\x38", nowhere)) + strings.Join(more, "")
}

// relayed wraps a message in a relay message.
func relayed(hops byte, at, message string, more ...string) string {
	return "\x0c" + string(hops) + at + client + strings.Join(more, "") + option(opt6.RelayMessage, message)
}

func TestParse(t *testing.T) {
	b := relayed(1, nowhere, relayed(0, link, request(option(6, "\x00\x17\x00\x18"), option(opt6.Elapsed, "\x00\x0a")),
		option(18, "port 7")), option(37, "\x00\x00\x00\x09x"))
	q, err := Parse([]byte(b))
	if err != nil {
		t.Fatal(err)
	}
	if q.Type != dhcp6.Request || q.XID != 0x670001 || string(q.ClientID) != duid || string(q.ServerID) != "\x00\x04server" ||
		q.Size != len(b) || q.Broken != 0 {
		t.Errorf("read as %+v", q)
	}
	address, prefix := netip.MustParseAddr("2001:db8:67::1"), netip.IPv6Unspecified()
	want := []dhcp6.IA{
		{Kind: dhcp6.IANA, IAID: 1, Leases: []dhcp6.Lease{{Addr: address, Preferred: 3600, Valid: 7200}}},
		{Kind: dhcp6.IAPD, IAID: 1, Leases: []dhcp6.Lease{{Addr: prefix, Bits: 56, Preferred: 3600, Valid: 7200}}},
	}
	if !slices.EqualFunc(q.IAs, want, sameIA) {
		t.Errorf("V6-044: IAs %+v, want %+v", q.IAs, want)
	}
	if len(q.Relays) != 2 || q.Relays[0].Hops != 1 || q.Relays[0].Link != netip.IPv6Unspecified() ||
		q.Relays[1].Link != address || q.Relays[1].Peer != netip.MustParseAddr("fe80::9") {
		t.Errorf("relay agents %+v, want the outermost first", q.Relays)
	}
	if port, ok := q.Relays[1].Option(18); !ok || string(port) != "port 7" {
		t.Errorf("interface-id %q", port)
	}
	if !q.Requests(24) || q.Requests(25) {
		t.Error("want option 24 requested, not 25")
	}
}

func sameIA(a, b dhcp6.IA) bool {
	return a.Kind == b.Kind && a.IAID == b.IAID && slices.EqualFunc(a.Leases, b.Leases, func(a, b dhcp6.Lease) bool {
		return a.Addr == b.Addr && a.Bits == b.Bits && a.Preferred == b.Preferred && a.Valid == b.Valid
	})
}

// nested returns a message wrapped by n relay agents.
func nested(n int) string {
	b := request()
	for i := range n {
		b = relayed(byte(i), link, b)
	}
	return b
}

func TestParse_NoMessage(t *testing.T) {
	for _, c := range []struct {
		name string
		b    string
		want error
	}{
		{"nothing", "", ErrShort},
		{"half a header", "\x01\x67", ErrShort},
		{"half a relay agent's header", relayed(0, link, "")[:20], ErrShort},
		{"V6-097 nothing is relayed", "\x0c\x00" + link + client, ErrNoMessage},
		{"V6-097 two messages", relayed(0, link, request(), option(opt6.RelayMessage, request())), ErrNoMessage},
		{"an empty message is relayed", relayed(0, link, ""), ErrShort},
		{"V6-011 an option is cut off", request(option(6, "abcd")[:6]), ErrOption},
		{"V6-011 half an option header", request("\x00\x06\x00"), ErrOption},
		{"V6-011 a relay agent's option is cut off", relayed(0, link, request())[:60], ErrOption},
		{"V6-009 two client identifiers", request(option(opt6.ClientID, duid)), ErrDUID},
		{"V6-009 an empty one", "\x01\x67\x00\x01" + option(opt6.ClientID), ErrDUID},
		{"V6-009 one of 2 octets", "\x01\x67\x00\x01" + option(opt6.ClientID, "\x00\x03"), ErrDUID},
		{"V6-009 one of 131 octets", "\x01\x67\x00\x01" + option(opt6.ClientID, strings.Repeat("x", 131)), ErrDUID},
		{"V6-014 33 relay agents", nested(33), ErrNested},
	} {
		if q, err := Parse([]byte(c.b)); !errors.Is(err, c.want) || q.Type != 0 || len(q.IAs) > 0 {
			t.Errorf("%s: %+v, %v; want %v", c.name, q, err, c.want)
		}
	}
}

// This is the IA_PD in a RENEW of dhclient 4.4.3 with --prefix-len-hint 56, while it has no prefix.
func TestParse_V6_011_ShortHintOfDhclient(t *testing.T) {
	const hint = "\x00\x1a\x00\x19" + "\x00\x00\x00\x00\x00\x00\x00\x00\x38"
	for prefix, wantIAs := range map[string]int{strings.Repeat("\x00", 12): 3, link[:12]: 2} {
		q, err := Parse([]byte(request(option(opt6.IAPD, "\x00\x00\x00\x02", times, hint, prefix))))
		if err != nil || len(q.IAs) != wantIAs {
			t.Fatalf("%x: got %d IAs and %v, want %d", prefix, len(q.IAs), err, wantIAs)
		}
		if got := q.IAs[wantIAs-1].Leases; wantIAs == 3 && (len(got) != 1 || got[0].Bits != 56) {
			t.Errorf("got %v, want the hint ::/56", got)
		}
	}
}

// V6-011: a malformed part invalidates only its IA or option.
func TestParse_V6_011_BrokenParts(t *testing.T) {
	ia := func(more ...string) string {
		return option(opt6.IANA, "\x00\x00\x00\x02", times, strings.Join(more, ""))
	}
	for _, c := range []struct {
		name   string
		more   string
		ias    int // in addition to those of request
		broken int
	}{
		{"another IA", ia(), 1, 0},
		{"an unknown option in it", ia(option(13, "\x00\x00"), option(9999, "x")), 1, 0},
		{"options of an address", ia(option(opt6.IAAddr, client, times, option(13, "\x00\x00"))), 1, 0},
		{"shorter than its header", option(opt6.IANA, "\x00\x00\x00\x02"), 0, 1},
		{"an address cut off", ia(option(opt6.IAAddr, client, times)[:20]), 0, 1},
		{"an address too short", ia(option(opt6.IAAddr, client, times), option(opt6.IAAddr, client)), 0, 1},
		{"a prefix longer than an address", option(opt6.IAPD, "\x00\x00\x00\x02", times, option(opt6.IAPrefix, times, "\x81", link)), 0, 1},
		{"the same a second time", ia() + ia(), 1, 1},
		{"V6-012 IA_TA", option(opt6.IATA, "\x00\x00\x00\x02"), 0, 0},
		{"elapsed-time of one octet", option(opt6.Elapsed, "\x01"), 0, 1},
		{"rapid commit with a value", option(opt6.RapidCommit, "\x01"), 0, 1},
	} {
		q, err := Parse([]byte(request(c.more)))
		if err != nil || len(q.IAs) != 2+c.ias || q.Broken != c.broken || len(q.IAs[0].Leases) != 1 {
			t.Errorf("%s: %d IAs more, %d broken, %v; want %d and %d", c.name, len(q.IAs)-2, q.Broken, err, c.ias, c.broken)
		}
	}
	q, err := Parse([]byte(nested(32)))
	if err != nil || len(q.Relays) != 32 || len(q.IAs) != 2 {
		t.Errorf("V6-014: %d relay agents, %d IAs, %v; want 32 and 2", len(q.Relays), len(q.IAs), err)
	}
	q, err = Parse([]byte("\x0d" + nested(1)[1:]))
	if err != nil || q.Type != dhcp6.RelayReply || len(q.Relays) != 0 {
		t.Errorf("RELAY-REPL is read as %+v, %v", q, err)
	}
}

// A reused query keeps nothing from the previous message.
func TestParseInto_UsesMemoryAgain(t *testing.T) {
	var q dhcp6.Query
	first, second := []byte(nested(2)), []byte("\x01\x67\x00\x02"+option(opt6.ClientID, duid))
	if err := errors.Join(ParseInto(&q, first), ParseInto(&q, second)); err != nil {
		t.Fatal(err)
	}
	if q.ServerID != nil || len(q.IAs)+len(q.Options)+len(q.Relays) != 0 || q.XID != 0x670002 {
		t.Errorf("left of the first message: %+v", q)
	}
	if n := testing.AllocsPerRun(100, func() {
		if err := ParseInto(&q, first); err != nil {
			t.Error(err)
		}
	}); n > 0 {
		t.Errorf("%v allocations for a message like the one before, want none", n)
	}
}

// unwrap removes n relay messages from around a message.
func unwrap(t *testing.T, b []byte, n int) []byte {
	t.Helper()
	for range n {
		if len(b) < relayHeaderLen || b[0] != byte(dhcp6.RelayReply) {
			t.Fatalf("%x is no RELAY-REPL", b)
		}
		rest := b[relayHeaderLen:]
		for b = nil; b == nil; {
			o, next, ok := cut(rest)
			if !ok {
				t.Fatalf("no message in %x", rest)
			}
			if rest = next; o.Code == opt6.RelayMessage {
				b = o.Data
			}
		}
		if len(rest) > 0 {
			t.Fatalf("%x behind the message", rest)
		}
	}
	return b
}

// FuzzParse checks that every parsed message survives a round trip through Encode.
func FuzzParse(f *testing.F) {
	for _, s := range []string{request(), nested(3), relayed(1, link, request(), option(18, "x"), option(43, "\x00\x25"))} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		q, err := Parse(b)
		if err != nil || q.Type == dhcp6.RelayReply {
			return
		}
		m := dhcp6.Message{
			Type: q.Type, XID: q.XID, ClientID: q.ClientID, ServerID: q.ServerID, Options: q.Options,
			Relays: q.ReplyRelays(new(dhcp6.Scratch)),
		}
		for _, ia := range q.IAs {
			m.IAs = append(m.IAs, dhcp6.ReplyIA{Kind: ia.Kind, IAID: ia.IAID, Leases: ia.Leases})
		}
		out := Encode(&m, nil)
		again, err := Parse(unwrap(t, out, len(m.Relays)))
		if err != nil || again.Type != q.Type || again.XID != q.XID || !bytes.Equal(again.ClientID, q.ClientID) ||
			!slices.EqualFunc(again.IAs, q.IAs, sameIA) || len(again.Options) != len(q.Options) || again.Broken > 0 {
			t.Fatalf("%x\nis read as %+v,\nwritten as %x\nand read as %+v, %v", b, q, out, again, err)
		}
	})
}
