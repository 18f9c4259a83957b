package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/storage"
)

// The levels of this release and of a future release.
const (
	thisLevel = storage.Level
	nextLevel = thisLevel + 1
)

func (m *member) level() (level uint32) {
	m.Read(func(v storage.View) { level = v.Level() })
	return level
}

// saysLevel waits until the replicated record of a node has this level.
func (m *member) saysLevel(id storage.NodeID, level uint32) {
	m.t.Helper()
	eventually(m.t, "the node's level is known", func() (known bool) {
		m.Read(func(v storage.View) {
			node, _ := v.Node(id)
			known = node.Level == level
		})
		return known
	})
}

// again restarts a node with another release.
func (m *member) again(level uint32) {
	m.t.Helper()
	_ = m.kill()
	m.relisten()
	m.info.Level = level
	m.start()
}

func TestLevel_RisesByHandWhenAllHaveSaidThatTheyReadIt_P16(t *testing.T) {
	first := found(t)
	second := first.grow("n2")
	if first.level() != thisLevel {
		t.Fatalf("a new cluster is at level %d, want that of its first node, %d", first.level(), thisLevel)
	}
	first.again(nextLevel)
	second.saysLevel(first.id, nextLevel)
	r := second.mustPropose(storage.SetLevel{Level: nextLevel})
	if r.Refusal != storage.WrongLevel || !strings.Contains(r.Detail, fmt.Sprint("node n2 supports only feature level ", thisLevel)) {
		t.Errorf("raised over a member's head: (%d) %s", r.Refusal, r.Detail)
	}
	second.again(nextLevel)
	first.saysLevel(second.id, nextLevel)
	if level := first.level(); level != thisLevel {
		t.Errorf("level %d before anybody has raised it, want %d", level, thisLevel)
	}
	// The level is not raised yet, so a node can still go back to the previous release.
	second.again(thisLevel)
	first.saysLevel(second.id, thisLevel)
	second.again(nextLevel)
	first.saysLevel(second.id, nextLevel)
	for _, m := range []*member{second, first} { // It works from any node, and is idempotent.
		if r := m.mustPropose(storage.SetLevel{Level: nextLevel}); r.Refusal != storage.Granted {
			t.Errorf("%s: refused (%d) %s", m.info.Name, r.Refusal, r.Detail)
		}
		eventually(t, "the next level in force", func() bool { return m.level() == nextLevel })
		eventually(t, "the next format of the data folder", func() bool {
			b, err := os.ReadFile(filepath.Join(m.dir, "format"))
			return err == nil && string(b) == fmt.Sprintf("port67 data %d\n", nextLevel)
		})
	}
	_ = second.kill()
	_, err := Open(Options{Dir: second.dir, Node: NodeInfo{Name: "n2", Level: thisLevel}})
	if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("format %d, but this release reads only formats up to %d", nextLevel, thisLevel)) {
		t.Errorf("Open with the release before: %v", err)
	}
	second.again(nextLevel)
	token, err := first.CreateToken(patient(t), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	old := newMember(t, "n3")
	err = Join(patient(t), old.dir, old.info, first.info.PeerListen, token)
	if err == nil || !strings.Contains(err.Error(), "install a newer release") {
		t.Errorf("Join with the release before: %v", err)
	}
}

func TestLevel_ANewClusterIsAtThatOfItsFirstNode(t *testing.T) {
	m := newMember(t, "n1")
	m.info.Level = nextLevel
	if _, err := Found(m.dir, m.info, nil); err != nil {
		t.Fatal(err)
	}
	m.start()
	eventually(t, "leadership", func() bool { return m.leader.current().ready })
	if m.level() != nextLevel {
		t.Errorf("level %d, want %d", m.level(), nextLevel)
	}
}

// TestLevel_ALeaderDoesNotRepeatWhatItHeardLongAgo_P16: another leader may already have committed a node's
// newer level, and the node may be down.
func TestLevel_ALeaderDoesNotRepeatWhatItHeardLongAgo_P16(t *testing.T) {
	members := three(t)
	leader, others := leaderOf(t, members)
	away, next := others[0], others[1]
	_ = away.kill()
	old := away.describe()
	old.Level = 2
	next.members.Report(old)
	if err := leader.Transfer(patient(t), next.id); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it leads", func() bool { return next.leader.current().ready })
	if _, ok := next.members.Reports()[away.id]; ok {
		t.Error("it will write down what it heard before it led")
	}
}
