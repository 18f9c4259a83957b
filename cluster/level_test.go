package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/internal/feature"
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
	t.Parallel()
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
	t.Parallel()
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
	t.Parallel()
	members := three(t)
	leader, others := leaderOf(t, members)
	away, next := others[0], others[1]
	_ = away.kill()
	old := away.describe()
	old.Level = 2
	next.members.Report(old)
	leader.mustTransfer(next.id)
	eventually(t, "it leads", func() bool { return next.leader.current().ready })
	if _, ok := next.members.Reports()[away.id]; ok {
		t.Error("it will write down what it heard before it led")
	}
}

// A command above the cluster's level does not reach the log, wherever it is proposed. The other commands of
// its entry are committed.
func TestLevel_TheGateIsInFrontOfTheLog_P16(t *testing.T) {
	t.Parallel()
	leader := newMember(t, "n1")
	leader.info.Level = feature.First
	if _, err := Found(leader.dir, leader.info, nil); err != nil {
		t.Fatal(err)
	}
	leader.start()
	eventually(t, "leadership", func() bool { return leader.leader.current().ready })
	// Apply would grant this command at every level, so only the gate can refuse it.
	later := storage.Checkpoint{Wall: 1}
	if r := leader.mustPropose(later); r.Refusal != storage.WrongLevel {
		t.Errorf("proposed on this node: got %v, want %v", r.Refusal, storage.WrongLevel)
	}
	forwarded, err := leader.proposer.enqueue(patient(t), later, true)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := leader.proposer.await(forwarded); r.Refusal != storage.WrongLevel {
		t.Errorf("forwarded by another node: got %v, %v, want %v", r.Refusal, err, storage.WrongLevel)
	}
	results, err := leader.proposer.commitEntry(patient(t),
		[]storage.Command{later, storage.Tick{}, later, storage.RemoveNode{ID: "unknown"}})
	var got []storage.Refusal
	for _, r := range results {
		got = append(got, r.Refusal)
	}
	want := []storage.Refusal{storage.WrongLevel, storage.Granted, storage.WrongLevel, storage.NoSuchNode}
	if !slices.Equal(got, want) {
		t.Errorf("in one entry: got %v, %v, want %v", got, err, want)
	}
}
