package policy

import (
	"slices"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/lease"
)

// leads returns a cluster of three healthy voters that n1 leads, modified by change.
func leads(change ...func(c *Cluster)) *Cluster {
	member := func(id storage.NodeID) Member {
		return Member{
			Node:   storage.Node{ID: id, Name: "name-" + string(id), PeerAddr: string(id) + ":1", Level: 2},
			HasLog: true, Voter: true, Heard: true, Silent: 100, Steady: 60_000, Applied: 1000,
		}
	}
	c := &Cluster{
		Members:   []Member{member("n1"), member("n2"), member("n3")},
		Timing:    Timing{Contact: 1000, Stable: 1000, Promote: 10_000},
		Listening: 60_000,
	}
	c.Members[0].Self = true
	for _, f := range change {
		f(c)
	}
	return c
}

func silent(c *Cluster)    { c.Members[2].Silent = 1000 }
func unheard(c *Cluster)   { c.Members[2].Heard, c.Members[2].Silent = false, 70_000 }
func newLeader(c *Cluster) { c.Listening = 999 }

func TestCluster_ShareBuckets(t *testing.T) {
	all := Assign([lease.Buckets]storage.NodeID{}, []storage.NodeID{"n1", "n2", "n3"})
	two := Assign([lease.Buckets]storage.NodeID{}, []storage.NodeID{"n1", "n2"})
	for _, c := range []struct {
		name    string
		cluster *Cluster
		owners  [lease.Buckets]storage.NodeID
		want    string // owners
	}{
		{"all are well", leads(), all, "n1 n2 n3"},
		{"a silent member loses its buckets", leads(silent), all, "n1 n2"},
		{"one in trouble, too", leads(func(c *Cluster) { c.Members[2].Trouble = "ill" }), all, "n1 n2"},
		{"one without a vote, too", leads(func(c *Cluster) { c.Members[2].Voter = false }), all, "n1 n2"},
		{"a removed one, too", leads(func(c *Cluster) { c.Members[2].Removed = true }), all, "n1 n2"},
		{"a drained one, too", leads(func(c *Cluster) { c.Members[2].Drained = true }), all, "n1 n2"},
		{"a leader that does not serve, too", leads(func(c *Cluster) { c.Members[0].Trouble = "ill" }), all, "n2 n3"},
		{"a new leader waits for those it has not heard", leads(unheard, newLeader), all, "n1 n2 n3"},
		{"and not for ever", leads(unheard), all, "n1 n2"},
		{"one that is back gets buckets", leads(), two, "n1 n2 n3"},
		{"but not at once", leads(func(c *Cluster) { c.Members[2].Steady = 999 }), two, "n1 n2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			owners := c.cluster.ShareBuckets(c.owners)
			var got []string
			for _, id := range owners {
				got = append(got, string(id))
			}
			slices.Sort(got)
			if got := strings.Join(slices.Compact(got), " "); got != c.want {
				t.Errorf("owners %s, want %s", got, c.want)
			}
		})
	}
}

func TestCluster_Disks_G4(t *testing.T) {
	low := func(which ...int) func(*Cluster) {
		return func(c *Cluster) {
			for _, i := range which {
				c.Members[i].DiskLow = true
			}
		}
	}
	for _, c := range []struct {
		name    string
		cluster *Cluster
		most    bool
	}{
		{"all have room", leads(), false},
		{"a follower has none", leads(low(1)), false},
		{"two followers have none", leads(low(1, 2)), true},
		{"one has none, one is dead", leads(low(1), silent), true},
		{"the leader has none", leads(low(0)), false},
		{"the leader has none, one is dead", leads(low(0), silent), true},
		{"the leader has none, and has not heard one yet", leads(low(0, 1), unheard, newLeader), true},
		{"nobody has room", leads(low(0, 1, 2)), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := c.cluster.MostDisksLow(); got != c.most {
				t.Errorf("new bindings stop: %t, want %t", got, c.most)
			}
		})
	}
}

func TestCluster_RemovalRefusal(t *testing.T) {
	alone := leads(func(c *Cluster) { c.Members = c.Members[:1] })
	two := leads(func(c *Cluster) { c.Members = c.Members[:2] })
	for _, c := range []struct {
		name    string
		cluster *Cluster
		id      storage.NodeID
		want    string
	}{
		{"one of three", leads(), "n2", ""},
		{"one of two", two, "n2", ""},
		{"the last", alone, "n1", "name-n1 is the last voter"},
		{"the dead one", leads(silent), "n3", ""},
		{"one beside a dead one", leads(silent), "n2", "without name-n2, only 1 of 2 voters would be alive, which is not a majority; start or remove name-n3 first"},
		{"a node without a vote", leads(silent, func(c *Cluster) { c.Members[1].Voter = false }), "n2", ""},
		{"an unknown one", leads(silent), "n9", ""},
	} {
		if got := c.cluster.RemovalRefusal(c.id); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCluster_ReplacementRefusal(t *testing.T) {
	old := leads().Members[1].Node
	next := old
	next.ID = "n9"
	learner := func(c *Cluster) { c.Members[2].Voter = false }
	replaced := func(c *Cluster) { c.Members[1].Was, c.Members[1].Replaced = "n0", 5000 }
	for _, c := range []struct {
		name    string
		cluster *Cluster
		next    storage.Node
		clock   lease.Instant
		want    string
	}{
		{"all are well", leads(), next, 6000, ""},
		{"by itself", leads(), old, 6000, "already used by a member"},
		{"one is dead", leads(silent), next, 6000, "not a majority"},
		{"by an older release", leads(), storage.Node{ID: "n9", Name: "name-n2", Level: 1}, 6000, "level 1, but the cluster is at 2"},
		{"another has no vote yet", leads(learner), next, 6000, "name-n3 has no vote yet"},
		{"one that was removed never gets a vote", leads(learner, func(c *Cluster) {
			c.Members[2].Removed, c.Members[2].HasLog = true, false
		}), next, 6000, ""},
		{"again", leads(replaced), next, 8599, "within the last hour"},
		{"again after an hour", leads(replaced), next, 8600, ""},
	} {
		got := c.cluster.ReplacementRefusal(old, c.next, c.clock, 2)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestJoinRefusal(t *testing.T) {
	members := []storage.Node{
		{ID: "n0", Name: "three", PeerAddr: "c:1", Removed: true},
		{ID: "n1", Name: "one", PeerAddr: "a:1"}, {ID: "n2", Name: "two", PeerAddr: "b:1"},
	}
	voters := map[storage.NodeID]bool{"n1": true}
	for _, c := range []struct {
		name string
		node storage.Node
		want string
	}{
		{"new", storage.Node{ID: "n3", Name: "three", PeerAddr: "c:1", Level: 2}, ""},
		{"the same again before it votes", storage.Node{ID: "n2", Name: "two", PeerAddr: "b:1", Level: 2}, ""},
		{"a voter", storage.Node{ID: "n1", Name: "one", PeerAddr: "a:1", Level: 2}, "already a member"},
		{"with another's name", storage.Node{ID: "n3", Name: "two", PeerAddr: "c:1", Level: 2}, "node name two: already used"},
		{"with another's address", storage.Node{ID: "n3", Name: "three", PeerAddr: "b:1", Level: 2}, "already used by member two"},
		{"of an older release", storage.Node{ID: "n3", Name: "three", PeerAddr: "c:1", Level: 1}, "install a newer release"},
	} {
		if got := JoinRefusal(c.node, members, voters, 2); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCluster_LeavingRaft(t *testing.T) {
	c := leads(func(c *Cluster) {
		for i := range c.Members {
			c.Members[i].Removed = true
		}
		c.Members[2].HasLog = false
	})
	if got := c.LeavingRaft(); !slices.Equal(got, []storage.NodeID{"n2"}) {
		t.Errorf("%q, want n2: n1 leads, and n3 has left", got)
	}
}

func TestUpdatedRecord(t *testing.T) {
	old := storage.Node{ID: "n1", Name: "one", PeerAddr: "a:1", Level: 1, Drained: true}
	moved := storage.Node{ID: "n1", Name: "one", PeerAddr: "b:1", Level: 1}
	if next, changed := UpdatedRecord(old, moved); !changed || next.PeerAddr != "b:1" || !next.Drained {
		t.Errorf("after a move %+v, changed: %t; want the new address, and still drained", next, changed)
	}
	if _, changed := UpdatedRecord(old, storage.Node{Name: "one", PeerAddr: "a:1", Level: 1}); changed {
		t.Error("that it is drained is not for it to say")
	}
	old.Removed = true
	if _, changed := UpdatedRecord(old, moved); changed {
		t.Error("a removed member does not change")
	}
}
