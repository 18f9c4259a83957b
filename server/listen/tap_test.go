package listen

import (
	"bytes"
	"context"
	"net/netip"
	"testing"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/tap"
)

// A capture shows the request before its reply, each with its addresses and its result.
func TestTap_HeardAndSent(t *testing.T) {
	w := newWorld(t)
	messages := new(tap.Tap)
	c, err := messages.Capture(tap.Filter{})
	w.must(err)
	var l *Listener
	l, err = Open(Options{Tap: messages, Serve: func(ctx context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
		w.must(l.Send4(ctx, reply(300), dhcp.Dest{
			Kind: dhcp.DestRaw, Addr: netip.MustParseAddr("10.67.0.100"), Port: 68, HW: w.cliMAC,
			Source: netip.MustParseAddr("10.67.0.3"), IfIndex: in.Ingress.IfIndex,
		}))
		return outcome.Offered, nil
	}})
	w.must(err)
	w.run(l)
	sent := w.discover(7)
	w.send(w.raw, sent)
	for _, want := range []struct {
		src, dst, ending string
		sent             bool
		payload          []byte
	}{
		{"0.0.0.0:68", "255.255.255.255:67", "offered", false, sent[headersLen:]},
		{"10.67.0.3:67", "10.67.0.100:68", "", true, reply(300)},
	} {
		m := next(t, c.Messages(), "a message")
		next(t, m.Ended(), "its end")
		word, _ := m.Ending()
		if m.Interface != "srv0" || m.Src.String() != want.src || m.Dst.String() != want.dst || word != want.ending ||
			m.Sent != want.sent || !bytes.Equal(m.Payload, want.payload) || m.At.IsZero() {
			t.Errorf("%+v ended as %q, want %+v", m, word, want)
		}
	}
}

// A capture shows every datagram, whatever its outcome.
func TestTap_NotServed(t *testing.T) {
	w := newWorld(t)
	messages := new(tap.Tap)
	c, err := messages.Capture(tap.Filter{})
	w.must(err)
	w.listener(Options{
		Tap: messages, Admit: func(in server.Datagram) bool { return in.Payload[7] != 1 },
		Serve:    func(context.Context, server.Datagram) (outcome.Outcome, server.Pending) { panic("on purpose") },
		Observer: newTally(),
	})
	for xid, want := range map[byte]string{1: "rate_limited", 2: "panicked"} {
		w.send(w.raw, w.discover(xid))
		m := next(t, c.Messages(), "a message")
		next(t, m.Ended(), "its end")
		if word, meaning := m.Ending(); word != want || meaning == "" {
			t.Errorf("ended as %q, %q, want %s", word, meaning, want)
		}
	}
	l := &Listener{opt: Options{Tap: messages, Port: 67, Observer: nopObserver{}}, links: &links{}}
	l.links.current.Store(&table{})
	if err := l.Send4(t.Context(), reply(300), dhcp.Dest{Kind: dhcp.DestBroadcast, IfIndex: 99}); err == nil {
		t.Error("sent by an interface that is not there")
	}
	m := next(t, c.Messages(), "a message")
	if word, meaning := m.Ending(); word != "not_sent" || meaning == "" {
		t.Errorf("ended as %q, %q", word, meaning)
	}
}
