package storage

import (
	"strings"
	"testing"

	"port67/internal/feature"
)

func TestSetTicket(t *testing.T) {
	w := newWorld(t, nil)
	long := strings.Repeat("a", ticketMax+1)
	won := TakeOver{Node: nodeA, Wall: 1_800_000_000}
	for i, step := range []struct {
		command  SetTicket
		refusal  Refusal
		ticket   string
		tookOver TakeOver
	}{
		{SetTicket{Ticket: "5eed"}, Granted, "5eed", TakeOver{}},
		{SetTicket{Ticket: long}, Internal, "5eed", TakeOver{}},
		{SetTicket{TookOver: TakeOver{Node: NodeID(long)}}, Internal, "5eed", TakeOver{}},
		{SetTicket{TookOver: won}, Granted, "", won},
		{SetTicket{Ticket: long[1:]}, Granted, long[1:], won},
		{SetTicket{}, Granted, "", won},
	} {
		w.want(step.refusal, step.command)
		if v := w.view(); v.Ticket() != step.ticket || v.LastTakeOver() != step.tookOver {
			t.Errorf("step %d: got %q and %+v, want %q and %+v", i+1, v.Ticket(), v.LastTakeOver(), step.ticket,
				step.tookOver)
		}
	}
}

func TestSetTicket_NeedsItsLevel(t *testing.T) {
	w := &world{t: t, s: New()}
	w.must(Found{ClusterID: "x", Node: node(nodeA, func(n *Node) { n.Level = feature.Tickets - 1 })})
	w.want(WrongLevel, SetTicket{Ticket: "5eed"})
	if got := w.view().Ticket(); got != "" {
		t.Errorf("got the ticket %q, want none", got)
	}
}
