package storage

import (
	"slices"
	"testing"

	"port67/internal/feature"
)

func TestWitness_IsAlwaysDrained(t *testing.T) {
	w := newWorld(t, nil)
	witness := node(nodeB, func(n *Node) { n.Room, n.Witness = "cloud", true })
	for _, step := range []struct {
		command Command
		drained bool
	}{
		{PutNode{node(nodeB)}, false},
		{PutNode{witness}, true},
		{DrainNode{ID: nodeB, Drained: false}, true},
		{PutNode{node(nodeB)}, false},
		{PutNode{witness}, true},
	} {
		w.must(step.command)
		got, _ := w.restored().view().Node(nodeB)
		_, idle := w.view().Serving()
		if got.Drained != step.drained || got.Witness != step.drained || (got.Room == "cloud") != step.drained ||
			slices.Contains(idle, nodeB) == step.drained {
			t.Errorf("after %+v: got %+v, and the turn of %v", step.command, got, idle)
		}
	}
}

// A release that stores no rooms must get the same digest, and must be able to read every entry.
func TestWitness_P16(t *testing.T) {
	placed := node(nodeB, func(n *Node) { n.Room = "east" })
	for _, c := range []Command{PutNode{placed}, UseToken{Node: placed}, ReplaceNode{Old: nodeA, Node: placed}} {
		if _, beyond := Beyond(c, feature.Rooms-1); !beyond {
			t.Errorf("%T with a room is accepted below level %d", c, feature.Rooms)
		}
	}
	if _, beyond := Beyond(PutNode{placed.AsOf(feature.Rooms - 1)}, feature.Rooms-1); beyond {
		t.Error("AsOf keeps a field of a higher level")
	}
}
