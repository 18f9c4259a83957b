package server

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"port67/server/diag/waiting"
)

// later is a clock on which all attempts are forgotten.
type later struct{ cutOff }

func (l later) Now() time.Time { return l.cutOff.Now().Add(waiting.Memory) }

// A client counts once, however often it asks, and only until any node has served it.
func TestWaitingClients(t *testing.T) {
	s, other := newSite(t)
	alone := cutOff{s}
	cut := New(Options{
		Self: "n1", Cluster: "test", Reader: s, Proposer: alone, Timekeeper: alone, Notifier: s, Sender: alone,
		Observer: s, Clock: alone, Logger: slog.New(slog.DiscardHandler),
	})
	say := func(to *Server, line string, want int) string {
		t.Helper()
		payload, in := parseScript(t, strings.Fields(line))
		o := to.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
		if got := len(cut.WaitingClients()); got != want {
			t.Errorf("after %s (%v): got %d waiting clients, want %d", line, o, got, want)
		}
		_, a := s.reply(uint32(payload[7]))
		return a.String()
	}
	a := say(other, "DISCOVER xid=1", 0)
	say(cut, "REQUEST xid=2 sid=10.67.0.2 ip="+a, 1)
	say(cut, "REQUEST xid=3 sid=10.67.0.2 ip="+a, 1)
	say(other, "REQUEST xid=4 sid=10.67.0.2 ip="+a, 0)
	s.alone.Pass(5 * time.Second)
	say(cut, "REQUEST xid=7 sid=10.67.0.2 ip=10.67.1.77", 0) // An attempt may end after the other node's ACK.
	say(other, "RELEASE xid=5 sid=10.67.0.2 ciaddr="+a+" src="+a+" dst=10.67.0.2", 0)

	say(cut, "REQUEST xid=6 sid=10.67.0.2 ip="+a, 1)
	cut.clock = later{alone}
	if got := len(cut.WaitingClients()); got != 0 {
		t.Errorf("got %d waiting clients after they have stopped asking, want 0", got)
	}
}
