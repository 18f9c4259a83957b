package main

import (
	"slices"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

func TestObstacles_AStartingNodeDoesNotKnowWhoHasClients(t *testing.T) {
	for quorum, want := range map[bool]string{false: "no leader", true: "node n2: has no clients yet"} {
		got := new(steadiness).obstaclesIn(&adminv1.GetStatusResponse{
			HasQuorum: quorum, QuorumMargin: "no leader", Nodes: []*adminv1.Node{{Name: "n2", Alive: true}},
		})
		if !slices.Equal(got, []string{want}) {
			t.Errorf("quorum %t: got %q, want only %q", quorum, got, want)
		}
	}
}
