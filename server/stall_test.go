package server

import (
	"fmt"
	"testing"
	"time"

	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
)

// stalled is the report of a leader whose messages have waited during a stall.
func stalled() exchange.Load { return exchange.Load{Delay: 250 * time.Millisecond, Handover: 192} }

// newClients returns the first messages of 200 clients of each family.
func (w *watcher) newClients() map[string][]Datagram {
	all := map[string][]Datagram{}
	for i := range byte(200) {
		all["DHCPv4"] = append(all["DHCPv4"], w.datagram(fmt.Sprintf("DISCOVER xid=2 cid=01%02x", i)))
		all["DHCPv6"] = append(all["DHCPv6"], w.solicit(i+2))
	}
	return all
}

// storm makes the leader keep its clients.
func (w *watcher) storm() {
	w.server.LoadOf("n2", exchange.Load{Delay: time.Second})
	for i := 0; w.ended[outcome.HandledElsewhere] == 0; i++ {
		if i > 5000 {
			w.tb.Fatal("the node drops no message in a storm")
		}
		w.standBy(w.datagram(fmt.Sprintf("DISCOVER xid=3 cid=02%04x", i)))
	}
}

// The leader may have left these clients to this node, so this node must not drop them.
func TestStall_ClientsOfAStalledLeaderAreAnsweredLate(t *testing.T) {
	for _, family := range []string{"DHCPv4", "DHCPv6"} {
		w := newWatcher(t)
		w.server.LoadOf("n2", exchange.Load{Delay: stalled().Delay})
		for _, in := range w.newClients()[family] {
			w.standBy(in)
		}
		early := len(w.sweep(time.Second))
		late := len(w.sweep(300 * time.Millisecond))
		if early != 0 || late != 200 {
			t.Errorf("%s: %d messages are due within a second and %d later, want 0 and 200", family, early, late)
		}
	}
}

func TestStall_ANodeTakesItsShareOfThePendingMessagesInAStorm(t *testing.T) {
	for _, family := range []string{"DHCPv4", "DHCPv6"} {
		w := newWatcher(t)
		clients := w.newClients()[family]
		for _, in := range clients {
			w.standBy(in)
		}
		w.storm()
		w.server.LoadOf("n2", stalled())
		due := map[string]bool{}
		for _, in := range w.sweep(SweepEvery) {
			due[string(in.Payload)] = true
		}
		own := 0
		for _, in := range clients {
			first := !w.server.anotherIsFirst(in)
			if first {
				own++
			}
			if due[string(in.Payload)] != first {
				t.Fatalf("%s: this node is first: %t, but the message is due: %t", family, first, !first)
			}
		}
		if own < 50 {
			t.Errorf("%s: this node is first for %d of 200 clients, want about 75", family, own)
		}
	}
}

func TestStall_AHandoverDuringTheWaitDropsNoClient(t *testing.T) {
	for _, family := range []string{"DHCPv4", "DHCPv6"} {
		w := newWatcher(t)
		w.storm()
		w.duringWait = func() { w.server.LoadOf("n2", stalled()) }
		answered := 0
		for _, in := range w.newClients()[family] {
			w.server.LoadOf("n2", exchange.Load{Delay: time.Second})
			if w.serve(in) != outcome.HandledElsewhere {
				answered++
			}
		}
		if answered < 50 || answered > 100 {
			t.Errorf("%s: this node answers %d of 200 clients, want about 75", family, answered)
		}
	}
}
