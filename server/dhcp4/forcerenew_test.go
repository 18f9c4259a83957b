package dhcp4

import (
	"bytes"
	"encoding/hex"
	"net/netip"
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// capable is a message of a client that can be told to renew.
func capable(kind MessageType, xid uint32, options ...Option) *Query {
	q := query(kind, 1, append(options, with(opt4.NonceCapable, []byte{1}))...)
	q.XID = xid
	return q
}

// A client that supports FORCERENEW learns from the OFFER that the server does, too. It gets a nonce with
// every ACK, a different one for each exchange. The log records which exchange was the last.
func TestReply_RFC6704_3_1_3_Nonce(t *testing.T) {
	w := newWorld(t, testConfig())
	secret := ForceRenewSecret(w.view().Secret(ForceRenewPurpose))
	wantNonce := func(a answer, xid uint32) {
		t.Helper()
		if a.verdict() != ack {
			t.Fatalf("got %v, want an ACK", a)
		}
		wantOption(t, &a.msg, opt4.Authentication, secret.Nonce(a.msg.YIAddr, xid, w.now+1))
		wantOption(t, &a.msg, opt4.NonceCapable, nil)
	}
	offer := w.exchange(capable(Discover, 1), heard("", ""))
	wantOption(t, &offer.msg, opt4.NonceCapable, []byte{1})
	wantOption(t, &offer.msg, opt4.Authentication, nil)
	a := offer.msg.YIAddr.String()
	wantNonce(w.exchange(capable(Request, 1, with(opt4.RequestedAddress, a), with(opt4.ServerID, addrN1)), heard("", "")), 1)
	if l := w.lease(a); l.XID != 1 {
		t.Errorf("the log knows exchange %d, want 1", l.XID)
	}

	renewal := w.exchange(capable(Request, 2).from("", a), heard(a, "10.67.0.2"))
	wantNonce(renewal, 2)
	if renewal.d.Proposal.Command != nil || renewal.d.Answer.Extend == nil || renewal.d.Answer.Extend.XID != 2 {
		t.Fatalf("command %T, later %+v: want no commit before the ACK, and exchange 2 in the log behind it",
			renewal.d.Proposal.Command, renewal.d.Answer.Extend)
	}
	w.must(*renewal.d.Answer.Extend)
	if again := w.exchange(capable(Request, 2).from("", a), heard(a, "10.67.0.2")); again.d.Answer.Extend != nil {
		t.Errorf("the same exchange again goes to the log: %+v", again.d.Answer.Extend)
	}
}

func TestReply_RFC6704_3_1_3_NoNonce(t *testing.T) {
	for _, c := range []struct {
		name   string
		q      *Query
		change func(*config.Config)
	}{
		{"the client does not know it", query(Request, 1), func(*config.Config) {}},
		{"no algorithm of ours", query(Request, 1, with(opt4.NonceCapable, []byte{2})), func(*config.Config) {}},
		{"no exchange to refer to", capable(Request, 0), func(*config.Config) {}},
		{"not wanted", capable(Request, 1), func(c *config.Config) { c.NeverSend = []uint8{opt4.NonceCapable} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			w.reconfigure(c.change)
			c.q.Options.Append(opt4.RequestedAddress, []byte{10, 67, 0, 120})
			c.q.Options.Append(opt4.ServerID, addrN1.AsSlice())
			a := w.exchange(c.q, heard("", ""))
			if a.verdict() != ack {
				t.Fatalf("got %v, want an ACK", a)
			}
			wantOption(t, &a.msg, opt4.Authentication, nil)
			if l := w.lease("10.67.0.120"); l.XID != 0 {
				t.Errorf("the log takes the client for one that can be told to renew")
			}
		})
	}
}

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
