package dhcp4

import (
	"testing"

	"port67/storage/config"
)

// capable is a message of a client that can be told to renew.
func capable(kind MessageType, xid uint32, options ...Option) *Query {
	q := query(kind, 1, append(options, with(optNonceCapable, []byte{1}))...)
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
		wantOption(t, &a.msg, optAuthentication, secret.Nonce(a.msg.YIAddr, xid, w.now+1))
		wantOption(t, &a.msg, optNonceCapable, nil)
	}
	offer := w.exchange(capable(Discover, 1), heard("", ""))
	wantOption(t, &offer.msg, optNonceCapable, []byte{1})
	wantOption(t, &offer.msg, optAuthentication, nil)
	a := offer.msg.YIAddr.String()
	wantNonce(w.exchange(capable(Request, 1, with(optRequestedAddress, a), with(optServerID, addrN1)), heard("", "")), 1)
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
		{"no algorithm of ours", query(Request, 1, with(optNonceCapable, []byte{2})), func(*config.Config) {}},
		{"no exchange to refer to", capable(Request, 0), func(*config.Config) {}},
		{"not wanted", capable(Request, 1), func(c *config.Config) { c.NeverSend = []uint8{optNonceCapable} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, testConfig())
			w.reconfigure(c.change)
			c.q.Options.Append(optRequestedAddress, []byte{10, 67, 0, 120})
			c.q.Options.Append(optServerID, addrN1.AsSlice())
			a := w.exchange(c.q, heard("", ""))
			if a.verdict() != ack {
				t.Fatalf("got %v, want an ACK", a)
			}
			wantOption(t, &a.msg, optAuthentication, nil)
			if l := w.lease("10.67.0.120"); l.XID != 0 {
				t.Errorf("the log takes the client for one that can be told to renew")
			}
		})
	}
}
