package checks

import (
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

const (
	lagging    = adminv1.TroubleKind_TROUBLE_KIND_LAGGING
	notServing = adminv1.TroubleKind_TROUBLE_KIND_NOT_SERVING
)

// threeNodes returns the members of a healthy cluster.
func threeNodes() (nodes []*adminv1.Node) {
	for _, name := range []string{"n1", "n2", "n3"} {
		nodes = append(nodes, &adminv1.Node{Name: name, Alive: true, Version: "1.0"})
	}
	return nodes
}

func TestSpare(t *testing.T) {
	for name, c := range map[string]struct {
		n2   *adminv1.Node
		want bool
	}{
		"two other nodes serve": {&adminv1.Node{Alive: true}, true},
		"n2 is a witness":       {&adminv1.Node{Alive: true, Witness: true, Drained: true}, false},
		"n2 is not responding":  {&adminv1.Node{}, false},
		"n2 is in trouble":      {&adminv1.Node{Alive: true, TroubleKind: notServing}, false},
	} {
		nodes := threeNodes()
		nodes[1] = c.n2
		nodes[2].Drained = true
		if got := Spare(nodes, nodes[2]); got != c.want {
			t.Errorf("%s: the drained node is spare: %t, want %t", name, got, c.want)
		}
		if got := Spare(nodes, c.n2); got != c.n2.GetWitness() {
			t.Errorf("%s: n2 is spare: %t, want that only for a witness", name, got)
		}
	}
}

// The remedy follows the fields of a node, and not the wording of its trouble.
func TestNodeRemedy(t *testing.T) {
	const lags = "9000 log entries behind and not catching up; restart it"
	for _, c := range []struct {
		node      *adminv1.Node
		hasQuorum bool
		ending    string
	}{
		{&adminv1.Node{}, true, "dhcpctl cluster remove n2"},
		{&adminv1.Node{}, false, "check the network between the nodes"},
		{&adminv1.Node{Alive: true, Trouble: "slow", TroubleKind: lagging}, true, "check its disk and the network"},
		{&adminv1.Node{Alive: true, Trouble: lags, TroubleKind: notServing}, true, "read the log of n2"},
		{&adminv1.Node{Alive: true, Split: true, TroubleKind: notServing}, true, "emergency.md"},
	} {
		c.node.Name = "n2"
		if got := NodeRemedy(c.node, c.hasQuorum); !strings.HasSuffix(got, c.ending) {
			t.Errorf("%v: got %q, want the ending %q", c.node, got, c.ending)
		}
	}
}

func TestUnconfigured(t *testing.T) {
	for name, c := range map[string]struct {
		hasQuorum                    bool
		revision, applied, committed uint64
		want                         bool
	}{
		"a new cluster":           {true, 0, 5, 5, true},
		"a configuration":         {true, 1, 5, 5, false},
		"no quorum":               {false, 0, 5, 5, false},
		"a node that catches up":  {true, 0, 5, 9, false},
		"a node that just joined": {true, 0, 0, 0, false},
	} {
		if got := Unconfigured(c.hasQuorum, c.revision, c.applied, c.committed); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}

func TestUpgrade(t *testing.T) {
	nodes := threeNodes()
	wantFault(t, "finished", Upgrade(nodes, 3, 3), "", false)
	wantFault(t, "level behind", Upgrade(nodes, 3, 4), "support feature level 4, but the cluster is at 3", false)
	nodes[0].Version = "1.1"
	wantFault(t, "mixed releases", Upgrade(nodes, 3, 3), "1.1, 1.0", false)
}
