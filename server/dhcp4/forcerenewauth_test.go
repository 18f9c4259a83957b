package dhcp4

import (
	"bytes"
	"encoding/hex"
	"net/netip"
	"testing"

	"port67/storage/lease"
)

// scene returns a secret of the octets 0 to 31 and a lease that was bound with it. The expected values were
// computed from these with independent software (Python's hmac).
func scene() (ForceRenewSecret, lease.Lease) {
	var s ForceRenewSecret
	for i := range s {
		s[i] = byte(i)
	}
	return s, lease.Lease{
		Addr: netip.MustParseAddr("10.67.1.5"), HType: 1, CHAddr: "\x02\x67\x00\x00\x00\x01", XID: 0x67006701,
	}
}

func TestNonce_RFC6704_3_1_2_InTheACK(t *testing.T) {
	s, l := scene()
	got := hex.EncodeToString(s.Nonce(l.Addr, l.XID, 1_000_000))
	if want := "030100" + "00000000000f4240" + "01" + "2afee8e61ffb2d000fc3f3b0535033ea"; got != want {
		t.Errorf("option 90 is %s, want %s", got, want)
	}
	for name, other := range map[string][]byte{
		"address":  s.nonce(l.Addr.Next(), l.XID),
		"exchange": s.nonce(l.Addr, l.XID+1),
		"secret":   new(ForceRenewSecret).nonce(l.Addr, l.XID),
	} {
		if bytes.Equal(other, s.nonce(l.Addr, l.XID)) {
			t.Errorf("another %s has the same nonce", name)
		}
	}
}

func TestMessage_RFC6704_3_1_2_Digest(t *testing.T) {
	s, l := scene()
	b := s.Message(&l, netip.MustParseAddr("10.67.0.2"), 1_000_000)
	want, err := hex.DecodeString("020106006700670100000000000000000000000000000000000000000267000000010000" +
		"0000000000000000")
	if err != nil {
		t.Fatal(err)
	}
	if len(b) != 300 || !bytes.Equal(b[:44], want) || !bytes.Equal(b[44:236], make([]byte, 192)) {
		t.Errorf("%d octets that begin with %x, want 300 and %x", len(b), b[:44], want)
	}
	options := "63825363" + "350109" + "36040a430002" + "5a1c" + "030100" + "00000000000f4236" + "02" +
		"f992fed3bfa5bc524d16b55bca4f847a" + "ff"
	if got := hex.EncodeToString(b[236:280]); got != options {
		t.Errorf("options are\n%s, want\n%s", got, options)
	}
}

func TestTakes_RFC6704_3_1_1_Algorithms(t *testing.T) {
	for _, c := range []struct {
		algorithms []byte
		want       bool
	}{{[]byte{1}, true}, {[]byte{2, 1}, true}, {[]byte{2}, false}, {nil, false}} {
		if got := AcceptsForceRenew(c.algorithms); got != c.want {
			t.Errorf("%v: %v", c.algorithms, got)
		}
	}
}
