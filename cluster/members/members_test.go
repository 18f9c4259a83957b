package members

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"port67/cluster/trust"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// directory returns the Directory of n1. Its state has n1, n2 and the removed n3; another member has told it
// of n2, n4 and the removed n5; Raft's configuration has n1, n2 and n6, which has no vote.
func directory(t *testing.T) (d *Directory, unknown *[]storage.NodeID) {
	t.Helper()
	state := storage.New()
	for i, c := range []storage.Command{
		storage.Found{ClusterID: "c", CACert: []byte{1}, CAKey: []byte{2}, Node: node("n1", "10.0.0.1:1")},
		storage.PutNode{Node: node("n2", "10.0.0.2:1")},
		storage.PutNode{Node: node("n3", "10.0.0.3:1")},
		storage.RemoveNode{ID: "n3"},
	} {
		if r := state.Apply(uint64(i+1), storage.Entry{At: 1, Commands: []storage.Command{c}})[0]; r.Refusal != storage.Granted {
			t.Fatalf("%T: %v %s", c, r.Refusal, r.Detail)
		}
	}
	unknown = new([]storage.NodeID)
	d = New("n1", Sources{
		Read: func(f func(storage.View)) { f(storage.ViewOf(state)) },
		Servers: func() []raft.Server {
			return []raft.Server{
				{ID: "n1", Address: "n1@10.0.0.1:1"}, {ID: "n2", Address: "n2@10.0.0.99:1"},
				{ID: "n6", Address: "n6@10.0.0.6:1", Suffrage: raft.Nonvoter},
			}
		},
		OnUnknown: func(id storage.NodeID) { *unknown = append(*unknown, id) },
	})
	gone := node("n5", "10.0.0.5:1")
	gone.Removed = true
	told := ListToProto([]storage.Node{node("n2", "10.0.0.98:1"), node("n4", "10.0.0.4:1"), gone})
	if !d.Learn(told) || d.Learn(told) {
		t.Error("what a member tells is news once")
	}
	return d, unknown
}

func node(id storage.NodeID, addr string) storage.Node {
	return storage.Node{ID: id, Name: "name-" + string(id), PeerAddr: addr, Level: storage.Level}
}

func TestDirectory_JoinsItsSources(t *testing.T) {
	d, _ := directory(t)
	var ids []storage.NodeID
	for _, n := range d.All() {
		ids = append(ids, n.ID)
	}
	if slices.Sort(ids); !slices.Equal(ids, []storage.NodeID{"n1", "n2", "n4", "n6"}) {
		t.Errorf("members %q", ids)
	}
	if len(d.Others()) != 3 {
		t.Errorf("others: %v", d.Others())
	}
	for id, want := range map[raft.ServerID]raft.ServerAddress{
		"n2": "n2@10.0.0.2:1", "n4": "n4@10.0.0.4:1", "n6": "n6@10.0.0.6:1", "n7": "",
	} {
		if got, err := d.ServerAddr(id); got != want || (err == nil) != (want != "") {
			t.Errorf("address of %s: %q, %v; want %q", id, got, err, want)
		}
	}
	if v := d.Voters(); !reflect.DeepEqual(v, map[storage.NodeID]bool{"n1": true, "n2": true}) {
		t.Errorf("voters %v", v)
	}
	if s, ok := d.Server("n6"); !ok || s.Suffrage != raft.Nonvoter {
		t.Errorf("n6 gets the log without a vote, not as %+v", s)
	}
	if _, ok := d.Server("n4"); ok {
		t.Error("n4 gets no log yet")
	}
	if a, b := d.Name("n4"), d.Name("n6"); a != "name-n4" || b != "n6" {
		t.Errorf("names %q and %q", a, b)
	}
}

func TestDirectory_Admit(t *testing.T) {
	d, unknown := directory(t)
	for _, c := range []struct {
		id         string
		raft, peer bool
	}{{"n2", true, true}, {"n3", false, true}, {"n4", true, true}, {"n5", false, true}, {"n6", true, true}, {"n7", false, false}} {
		id := trust.Identity{Cluster: "c", Role: trust.RoleNode, Name: c.id}
		if got := d.Admit(id, trust.ProtoRaft) == nil; got != c.raft {
			t.Errorf("%s may use Raft: %t, want %t", c.id, got, c.raft)
		}
		if got := d.Admit(id, trust.ProtoPeer) == nil; got != c.peer {
			t.Errorf("%s may call: %t, want %t", c.id, got, c.peer)
		}
	}
	if !slices.Equal(*unknown, []storage.NodeID{"n7", "n7"}) {
		t.Errorf("unknown: %q", *unknown)
	}
}

func TestDirectory_Reports(t *testing.T) {
	d, _ := directory(t)
	d.Report(node("n2", "10.0.0.22:1"))
	if got := d.Reports()["n2"].PeerAddr; got != "10.0.0.22:1" {
		t.Errorf("reported %q", got)
	}
	if d.ForgetReports(); len(d.Reports()) != 0 {
		t.Error("reports from before the leadership count")
	}
}

func TestDirectory_OutlivesARestart(t *testing.T) {
	d, _ := directory(t)
	var file []byte
	writes := 0
	for range 2 {
		if err := d.Save(func(b []byte) error { file, writes = b, writes+1; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	if writes != 1 {
		t.Errorf("written %d times, want once", writes)
	}
	empty := storage.New()
	again := New("n1", Sources{
		Read: func(f func(storage.View)) { f(storage.ViewOf(empty)) }, Servers: func() []raft.Server { return nil },
	})
	if err := again.Load(file); err != nil {
		t.Fatal(err)
	}
	if n, ok := again.Get("n2"); !ok || n.PeerAddr != "10.0.0.2:1" {
		t.Errorf("after a restart n2 is %+v", n)
	}
	if n, ok := again.Get("n3"); !ok || !n.Removed {
		t.Errorf("after a restart the removed n3 is %+v", n)
	}
	if again.Load([]byte("{")) == nil {
		t.Error("no error for a damaged file")
	}
}

func TestProto_BothWays(t *testing.T) {
	n := storage.Node{
		ID: "n2", Name: "two", PeerAddr: "a:1", AdminAddr: "a:2", Level: storage.Level, Version: "1",
		Drained: true, Removed: true,
		Addresses: []netip.Addr{netip.MustParseAddr("10.0.0.2")},
	}
	if got := FromProto(ToProto(n)); !reflect.DeepEqual(got, n) {
		t.Errorf("%+v, want %+v", got, n)
	}
	if got := FromProto(&peerv1.Member{Addresses: [][]byte{{1}}}); len(got.Addresses) != 0 {
		t.Errorf("an address of one octet: %v", got.Addresses)
	}
}

// A member that has just started tells its outdated state.
func TestDirectory_RemovalIsPermanent(t *testing.T) {
	d, _ := directory(t)
	d.Learn(ListToProto([]storage.Node{node("n5", "10.0.0.5:1")}))
	if !d.ToldRemoved("n5") {
		t.Error("n5 is a member again, want it removed")
	}
}
