package wire6

import (
	"net/netip"
	"strings"
	"testing"

	"port67/storage/option/opt6"
)

// enclosed returns a relay message of a type, from the link 2001:db8::1, with these options.
func enclosed(kind, options string) string {
	return kind + "\x00\x20\x01\x0d\xb8" + strings.Repeat("\x00", 11) + "\x01" +
		"\xfe\x80" + strings.Repeat("\x00", 13) + "\x01" + options
}

func TestAgent_Forward(t *testing.T) {
	link := netip.MustParseAddr("2001:db8::1")
	const message = "\x00\x09\x00\x04\x01xid"
	for _, c := range []struct {
		agent          Agent
		hardware, want string
	}{
		{Agent{}, "", message},
		{
			Agent{CircuitID: []byte("c"), RemoteID: []byte("r"), RelayID: []byte("i")}, "ether!",
			"\x00\x4f\x00\x08\x00\x01ether!" + "\x00\x12\x00\x01c" + "\x00\x25\x00\x05\x00\x00\x00\x00r" +
				"\x00\x35\x00\x01i" + message,
		},
	} {
		got := c.agent.Forward([]byte("\x01xid"), link, []byte(c.hardware))
		if want := enclosed("\x0c", c.want); string(got) != want {
			t.Errorf("%q: got %x, want %x", c.agent, got, want)
		}
	}
}

func TestRewrite(t *testing.T) {
	const client, server, rapid = "\x00\x01\x00\x01c", "\x00\x02\x00\x01s", "\x00\x0e\x00\x00"
	values := map[uint16][]byte{opt6.ServerID: []byte("new"), opt6.RapidCommit: nil}
	for name, c := range map[string]struct{ message, start, want string }{
		"the type":           {"\x03xid" + client, "\x01", "\x01xid" + client},
		"a first option":     {"\x01xid" + client, "\x03XID" + server, "\x03XID" + server + client},
		"values":             {"\x03xid" + rapid + server + client, "", "\x03xid\x00\x02\x00\x03new" + client},
		"a truncated option": {"\x03xid" + client + server[:4], "", "\x03xid" + client},
		"a truncated header": {"\x03x", "\x01", "\x03x"},
		"not the options of the relay agent": {
			enclosed("\x0c", rapid+"\x00\x09\x00\x08\x03xid"+rapid), "\x01",
			enclosed("\x0c", rapid+"\x00\x09\x00\x04\x01xid"),
		},
	} {
		if got := Rewrite([]byte(c.message), []byte(c.start), values); string(got) != c.want {
			t.Errorf("%s: got %x, want %x", name, got, c.want)
		}
	}
}

func TestUnwrap(t *testing.T) {
	const reply, circuit = "\x07xid", "\x00\x12\x00\x01c"
	once := enclosed("\x0d", circuit+"\x00\x09\x00\x04"+reply)
	for name, c := range map[string]struct{ message, want string }{
		"no relay agent":   {reply, reply},
		"one relay agent":  {once, reply},
		"two relay agents": {enclosed("\x0d", "\x00\x09\x00\x2f"+once), reply},
		"no message":       {enclosed("\x0d", circuit), ""},
	} {
		if got := Unwrap([]byte(c.message)); string(got) != c.want {
			t.Errorf("%s: got %x, want %x", name, got, c.want)
		}
	}
}
