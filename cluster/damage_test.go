package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/disk"
)

// flipInLog flips one bit in the middle of the log in a data folder, in the entry that contains text.
func flipInLog(t *testing.T, dir, text string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
	if err != nil || len(names) != 1 {
		t.Fatalf("segments: %v, %v", names, err)
	}
	b, err := os.ReadFile(names[0])
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(b, []byte(text))
	if at < 0 {
		t.Fatalf("%s: nothing with %x", names[0], text)
	}
	b[at] ^= 1
	if err := os.WriteFile(names[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestDamage_ANodeWithADamagedLogBecomesAnother: this includes the node that created the cluster, which knows
// the other nodes only from its log.
func TestDamage_ANodeWithADamagedLogBecomesAnother(t *testing.T) {
	t.Parallel()
	members := three(t)
	for i := range 20 {
		members[0].mustPropose(bind(i))
	}
	victim := members[0]
	eventually(t, "it has written down who the others are", func() bool {
		b, err := os.ReadFile(filepath.Join(victim.dir, fileMembers))
		return err == nil && bytes.Contains(b, []byte(`"n3"`))
	})
	if err := victim.kill(); err != nil {
		t.Fatal(err)
	}
	flipInLog(t, victim.dir, "\x02\x67\x00\x00\x00\x05")
	leader, _ := leaderOf(t, members[1:])
	victim.relisten()
	victim.start()
	if victim.Serving() && victim.InTouch() {
		t.Error("it serves without what it had")
	}
	victim.becomesAnother(leader)
}

func TestDamage_ANodeAloneSaysWhatIsMissingAndWhatToDo(t *testing.T) {
	t.Parallel()
	m := found(t)
	for i := range 20 {
		m.mustPropose(bind(i))
	}
	if err := m.kill(); err != nil {
		t.Fatal(err)
	}
	flipInLog(t, m.dir, "\x02\x67\x00\x00\x00\x05")
	_, err := Open(Options{Dir: m.dir, Node: m.info, AllowSlowDisk: true})
	if !errors.Is(err, disk.ErrDamaged) {
		t.Fatalf("Open = %v, want %v", err, disk.ErrDamaged)
	}
	for _, want := range []string{m.dir, ".wal", "log entry ", "backup.md"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nlacks %q", err, want)
		}
	}

	// An operator who accepts the loss continues with the readable data, and still no address goes to two
	// clients.
	old, err := ReadFolder(m.dir)
	if err != nil {
		t.Fatal(err)
	}
	next := newMember(t, "n1")
	if _, err := Revive(next.dir, next.info, nil, old.State); err != nil {
		t.Fatal(err)
	}
	next.start()
	eventually(t, "leadership", func() bool { return next.leader.current().ready })
	next.Read(func(v storage.View) {
		for i, want := range map[int]bool{0: true, 4: true, 5: false, 19: false} {
			if _, ok := v.Lease(bind(i).Addr); ok != want {
				t.Errorf("lease %d is known: %t, want %t", i, ok, want)
			}
		}
	})
	taken := bind(100)
	taken.Addr = bind(19).Addr
	if r := next.mustPropose(taken); r.Refusal != storage.HolderWaits {
		t.Errorf("a new client gets an address that was lost from sight: %v", r.Refusal)
	}
}

// TestDamage_AnyFlippedBit: after any bit flip in any file of the data folder, the node has all leases or
// reports the damage. PORT67_FLIPS sets the number of flips.
func TestDamage_AnyFlippedBit(t *testing.T) {
	t.Parallel()
	count, err := strconv.Atoi(cmp.Or(os.Getenv("PORT67_FLIPS"), "8"))
	if err != nil {
		t.Fatal(err)
	}
	whole := found(t)
	for i := range 20 {
		if i == 10 {
			if err := whole.raft.Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		whole.mustPropose(bind(i))
	}
	eventually(t, "all files", func() bool { return whole.data.folder.Has(fileMembers) })
	if err := whole.kill(); err != nil {
		t.Fatal(err)
	}
	var names []string
	err = filepath.WalkDir(whole.dir, func(path string, d os.DirEntry, err error) error {
		if info, statErr := d.Info(); err == nil && statErr == nil && info.Mode().IsRegular() && info.Size() > 0 {
			names = append(names, strings.TrimPrefix(path, whole.dir))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(5, 7))
	for n := range count {
		name := names[(n+random.IntN(2))%len(names)]
		if strings.HasSuffix(name, reserveName) {
			continue
		}
		m := newMember(t, "n1")
		if err := errors.Join(os.CopyFS(m.dir, os.DirFS(whole.dir)), os.Chmod(m.dir, 0o700)); err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(m.dir + name)
		if err != nil {
			t.Fatal(err)
		}
		at, bit := random.IntN(max(1, len(bytes.TrimRight(b, "\x00")))), random.IntN(8)
		b[at] ^= 1 << bit
		if err := os.WriteFile(m.dir+name, b, 0o600); err != nil {
			t.Fatal(err)
		}
		judge(t, m, fmt.Sprintf("%s, octet %d, bit %d", name, at, bit))
		_ = os.RemoveAll(m.dir)
	}
}

// transcript is a log that is read while goroutines of the library may still write.
type transcript struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *transcript) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *transcript) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// reserveName is a file that is never read.
const reserveName = "/reserve"

// judge starts a node whose folder has been changed, and expects 20 leases or a report of the damage.
func judge(t *testing.T, m *member, what string) {
	t.Helper()
	var said transcript
	log := slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelWarn}))
	node, err := Open(Options{
		Dir: m.dir, Node: m.info, AllowSlowDisk: true, Listen: m.peerPort, Timing: quick(), Logger: log,
	})
	if err != nil {
		t.Logf("%s: %v", what, err)
		return
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx) }()
	end, look := time.After(10*time.Second), time.NewTicker(5*time.Millisecond)
	defer look.Stop()
	ready := false
	for waiting := true; waiting && !ready; {
		select {
		case <-end:
			waiting = false
		case <-node.Stopped():
			waiting = false
		case <-look.C:
			ready = node.leader.current().ready
		}
	}
	missing := 0
	node.Read(func(v storage.View) {
		for i := range 20 {
			if _, ok := v.Lease(bind(i).Addr); !ok {
				missing++
			}
		}
	})
	why := node.trouble()
	cancel()
	err = <-done
	t.Logf("%s: ready: %t, %d leases missing, %v, %s%s", what, ready, missing, err, why, said.String())
	if missing > 0 && err == nil && why == "" && !strings.Contains(said.String(), "data folder") {
		t.Errorf("%s: %d of 20 leases are missing, and not a word", what, missing)
	}
	if !ready && err == nil && why == "" {
		t.Errorf("%s: does not lead, and does not say why", what)
	}
}
