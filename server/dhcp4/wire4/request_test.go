package wire4

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"port67/server/dhcp4"
	"port67/storage/option/opt4"
)

func TestEncodeRequest(t *testing.T) {
	q := dhcp4.Query{
		HType:  1,
		HLen:   6,
		Hops:   2,
		XID:    0x0a0b0c0d,
		Secs:   3,
		Flags:  0x8000,
		YIAddr: netip.MustParseAddr("10.67.0.9"), // Only a server sets it.
		GIAddr: netip.MustParseAddr("10.67.0.1"),
		CHAddr: [16]byte{2, 0x67, 5: 1},
	}
	record := "\x63" + strings.Repeat("u", 99)
	classes := strings.Repeat(record, 3)
	q.Options.Append(opt4.MessageType, []byte{byte(dhcp4.Discover)})
	q.Options.Append(opt4.UserClass, []byte(classes))
	want := "\x01\x01\x06\x02\x0a\x0b\x0c\x0d\x00\x03\x80\x00" + strings.Repeat("\x00", 12) +
		"\x0a\x43\x00\x01\x02\x67\x00\x00\x00\x01" + strings.Repeat("\x00", 202) + "\x63\x82\x53\x63" +
		"\x35\x01\x01" + "\x4d\xff" + classes[:255] + "\x4d\x2d" + classes[255:]
	got := EncodeRequest(&q)
	if string(got) != want+"\xff" {
		t.Errorf("got  %x\nwant %xff", got, want)
	}
	got = AddOption(got, opt4.RapidCommit, nil)
	if string(got) != want+"\x50\x00\xff" {
		t.Errorf("with a further option: got  %x\nwant %x5000ff", got, want)
	}
}

func TestPad(t *testing.T) {
	for size, pads := range map[int]int{241: 59, 300: 0, 301: 0} {
		message := bytes.Repeat([]byte{1}, size)
		want := string(message) + strings.Repeat("\x00", pads)
		if got := Pad(message); string(got) != want {
			t.Errorf("%d octets: got %x, want %x", size, got, want)
		}
	}
}

func TestAgent_Info(t *testing.T) {
	for want, a := range map[string]Agent{
		"":                            {},
		"\x02\x01r":                   {CircuitID: []byte{}, RemoteID: []byte("r")},
		"\x01\x01c\x02\x01r\x0c\x01i": {CircuitID: []byte("c"), RemoteID: []byte("r"), RelayID: []byte("i")},
	} {
		if got := a.Info(); string(got) != want {
			t.Errorf("%q: got %x, want %x", a, got, want)
		}
	}
}
