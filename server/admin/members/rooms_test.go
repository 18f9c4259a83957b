package members_test

import (
	"fmt"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/membership"
)

// inRooms is a cluster with one running voter in each of its rooms. The voter in the room cloud is a witness.
type inRooms struct {
	*admintest.Cluster
	rooms []string
}

func (c inRooms) Status() membership.Status {
	st := c.Cluster.Status()
	st.Members, st.FailureTolerance = nil, (len(c.rooms)-1)/2
	for i, room := range c.rooms {
		name := fmt.Sprint("n", i+1)
		n := storage.Node{ID: storage.NodeID(name), Name: name, Room: room, Witness: room == "cloud"}
		st.Members = append(st.Members, membership.Member{Node: n, Voter: true, Alive: true, Leader: i == 0})
	}
	return st
}

func TestStatus_Rooms(t *testing.T) {
	for rooms, want := range map[string]string{
		"east west cloud":           "can lose 1 more node, or any one room",
		"east east west west cloud": "can lose 2 more nodes, or any one room",
		"east east east":            "can lose 1 more node, but clients would notice the loss of room east",
		"east west":                 "can lose no more nodes",
		"east cloud cloud": "can lose 1 more node, but clients would notice the loss of n1, room cloud or room east" +
			"; room cloud: the cluster cannot lose this room, which has 2 of 3 votes",
		"east east west cloud": "can lose 1 more node, but clients would notice the loss of room east" +
			"; room east: the cluster cannot lose this room, which has 2 of 4 votes",
	} {
		api := adminv1.NewClusterServiceClient(admintest.Connect(t, inRooms{admintest.Sample(t), strings.Fields(rooms)}))
		st, err := api.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
		got := st.GetQuorumMargin()
		for _, i := range st.GetImpairments() {
			got += "; " + i.GetSubject() + ": " + i.GetText()
		}
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", rooms, got, err, want)
		}
	}
}

func TestRemoveNode_WarnsOfWhatIsLeft(t *testing.T) {
	for _, tt := range []struct{ rooms, node, want string }{
		{"east west cloud", "n3", "[without n3, the cluster can lose no more nodes]"},
		{"east east west west cloud", "n4", "[without n4, room east: the cluster cannot lose this room, which has 2 of 4 votes]"},
		{"east west cloud north", "n4", "[]"},
		{"cloud east", "n2", "only witnesses would have a vote"},
	} {
		api := adminv1.NewClusterServiceClient(admintest.Connect(t, inRooms{admintest.Sample(t), strings.Fields(tt.rooms)}))
		resp, err := api.RemoveNode(admintest.Deadline(t), &adminv1.RemoveNodeRequest{Node: tt.node, ValidateOnly: true})
		if got := fmt.Sprint(resp.GetWarnings(), err); !strings.Contains(got, tt.want) {
			t.Errorf("%s without %s: got %s, want %s", tt.rooms, tt.node, got, tt.want)
		}
	}
}
