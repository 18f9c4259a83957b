package server

import (
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp/outcome"
)

// joins reports whether this node serves a message without waiting for the leader, which answers next.
func (w *watcher) joins(in Datagram) bool {
	defer w.notice("n2", in)
	before := w.waited
	if w.server.StandBy(in) {
		return false
	}
	w.serve(in)
	return w.waited == before
}

// HA-002: only repeats call in the followers. A step has the pause before a message, the nodes that should
// answer, and the message. "missed" marks a message that reaches only the leader.
func TestServe4_Repeats(t *testing.T) {
	const accepts, renews = " REQUEST sid=10.67.0.3 ip=10.67.1.9 ", " REQUEST ciaddr=10.67.1.9 "
	for name, steps := range map[string][]string{
		"iPXE, and then GRUB": {
			"0s one DISCOVER xid=2 secs=4", "1s one DISCOVER xid=2 secs=10", "2s one" + accepts + "xid=2 secs=18",
			"16s one DISCOVER xid=3 secs=45799", "1s one" + accepts + "xid=3 secs=45799",
		},
		"a lost offer": {
			"0s one DISCOVER xid=2", "4s all DISCOVER xid=2 secs=4", "1s all" + accepts + "xid=2 secs=4",
		},
		"a new XID":      {"0s one DISCOVER xid=2", "1s one DISCOVER xid=3 secs=1", "2s all DISCOVER xid=4 secs=3"},
		"a long pause":   {"0s one DISCOVER xid=2 secs=60", "65s all DISCOVER xid=2 secs=125"},
		"another boot":   {"0s one DISCOVER xid=2 secs=4", "5m one DISCOVER xid=3 secs=4"},
		"a lost message": {"0s missed DISCOVER xid=2", "4s all DISCOVER xid=2 secs=4"},
		"HA-003 W-005 swapped octets": {
			"0s one DISCOVER xid=2", "2s one DISCOVER xid=3 secs=512", "1s all DISCOVER xid=4 secs=768",
		},
		"renewals that count from the boot": {
			"0s one DISCOVER xid=2", "1s one" + accepts + "xid=2", "7s one" + renews + "xid=2 secs=7",
			"30m one" + renews + "xid=3 secs=1807", "30m one" + renews + "xid=3 secs=3607",
		},
		"lost answers to a renewal": {
			"0s one" + renews + "xid=2", "11m all" + renews + "xid=2 secs=660", "61s all" + renews + "xid=3 secs=721",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWatcher(t)
			if o := w.serve(w.datagram("REQUEST xid=9 sid=10.67.0.2 ip=10.67.1.9")); o != outcome.Acknowledged {
				t.Fatalf("the first lease: %v", o)
			}
			w.now = w.now.Add(time.Hour)
			for _, step := range steps {
				words := strings.SplitN(step, " ", 3)
				pause, err := time.ParseDuration(words[0])
				if err != nil {
					t.Fatal(err)
				}
				w.now = w.now.Add(pause)
				if in := w.datagram(words[2]); words[1] == "missed" {
					w.notice("n2", in)
				} else if got := w.joins(in); got != (words[1] == "all") {
					t.Errorf("%s: the follower answers: %t", step, got)
				}
			}
		})
	}
}

// HA-031: the elapsed time alone calls in no follower, but a repeat does, even after the longest back-off.
func TestServe6_Repeats(t *testing.T) {
	w := newWatcher(t)
	for i, elapsed := range []time.Duration{4 * time.Second, 0xffff * 10 * time.Millisecond} {
		if got := w.joins(w.solicit(2, dhcpv6.OptElapsedTime(elapsed))); got != (i > 0) {
			t.Errorf("message %d: the follower answers: %t", i+1, got)
		}
		w.now = w.now.Add(time.Hour)
	}
}

func TestStandBy_FirstMessageWithSecs(t *testing.T) {
	w := newWatcher(t)
	w.standBy(w.datagram("DISCOVER xid=2 secs=4"))
	w.standBy(w.solicit(2, dhcpv6.OptElapsedTime(4*time.Second)))
}
