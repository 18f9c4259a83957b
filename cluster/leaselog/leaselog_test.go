package leaselog

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/cluster/journal"
	"port67/storage/history"
	"port67/storage/lease"
)

// world is a node's history and the folder of its lease log, with a clock that the test controls.
type world struct {
	t       *testing.T
	dir     string
	cluster string
	past    []history.Record
	now     time.Time
	max     int64
	keep    int
}

func newWorld(t *testing.T) *world {
	return &world{
		t: t, dir: filepath.Join(t.TempDir(), "log"), cluster: "c1", max: 1 << 20,
		now: time.Date(2026, 12, 18, 23, 59, 0, 0, time.UTC),
	}
}

// start returns the log of a node that starts.
func (w *world) start() *Log {
	return New(Options{
		Folder: w.dir, Size: w.max, Keep: w.keep, Node: "n1", Cluster: w.cluster, After: w.after,
		Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return w.now },
	})
}

// after returns the history, two records at a time.
func (w *world) after(p journal.Place) ([]history.Record, journal.Place, error) {
	var out []history.Record
	for _, r := range w.past {
		if p.Last.Before(r.Position) && len(out) < 2 {
			out = append(out, r)
		}
	}
	if len(out) > 0 {
		last := out[len(out)-1]
		p = journal.PlaceAfter(last.Position, last.Wall)
	}
	return out, p, nil
}

// happen adds events of one entry.
func (w *world) happen(index uint64, kinds ...history.EventKind) {
	for i, what := range kinds {
		w.past = append(w.past, history.Record{Entry: history.Entry{
			Position: history.Position{Index: index, Ordinal: uint32(i)}, Clock: 1000, Wall: w.now.Unix(),
			Event: history.Event{What: what, Addr: netip.MustParseAddr("10.67.1.5"), Start: 1000, Booked: 8200},
		}})
	}
}

// files returns the content of each file as INDEX.ORDINAL.
func (w *world) files() string {
	w.t.Helper()
	paths, err := filepath.Glob(filepath.Join(w.dir, "*"))
	if err != nil {
		w.t.Fatal(err)
	}
	var out []string
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			w.t.Fatal(err)
		}
		words := []string{filepath.Base(path) + ":"}
		for s := range strings.Lines(string(text)) {
			l, err := parseLine([]byte(s))
			if err != nil {
				w.t.Fatalf("%s: %v", path, err)
			}
			words = append(words, fmt.Sprintf("%d.%d", l.LogIndex, l.Ordinal))
		}
		out = append(out, strings.Join(words, " "))
	}
	return strings.Join(out, "; ")
}

func (w *world) want(want string) {
	w.t.Helper()
	if got := w.files(); got != want {
		w.t.Errorf("files have\n%s\nwant\n%s", got, want)
	}
}

// TestRestart: each event is written exactly once, wherever a crash has cut the file.
func TestRestart(t *testing.T) {
	w := newWorld(t)
	w.happen(7, history.Bound, history.Released, history.Released)
	w.happen(9, history.Offered)
	l := w.start()
	l.round()
	l.files.close()
	path := filepath.Join(w.dir, current)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	w.want("leases.log: 7.0 7.1 7.2")
	w.happen(10, history.Bound)
	for _, cut := range []int{0, 1, len(whole) / 2, len(whole) - 1, len(whole)} {
		torn := append(slices.Clone(whole[:cut]), make([]byte, cut%2)...) // A file that was extended before its data was written.
		if err := os.WriteFile(path, torn, 0o600); err != nil {
			t.Fatal(err)
		}
		l := w.start()
		l.round()
		l.files.close()
		w.want("leases.log: 7.0 7.1 7.2 10.0")
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v (%v), want 0600", info.Mode(), err)
	}
}

func TestFiles_ByDayAndSize(t *testing.T) {
	w := newWorld(t)
	w.max, w.keep = 360, 1
	w.happen(1, history.Bound, history.Renewed, history.Renewed)
	l := w.start()
	l.round()
	w.want("leases-2026-12-18-235900.log: 1.0 1.1; leases.log: 1.2")
	w.now = w.now.Add(2 * time.Minute)
	w.happen(2, history.Renewed)
	l.round()
	w.want("leases-2026-12-18-235900.log: 1.0 1.1; leases-2026-12-18-235901.log: 1.2; leases.log: 2.0")

	// A crash between the end of one file and the first line of the next.
	l.files.close()
	if err := os.Rename(filepath.Join(w.dir, current), filepath.Join(w.dir, "leases-2026-12-19-000100.log")); err != nil {
		t.Fatal(err)
	}
	l = w.start()
	w.happen(3, history.Renewed)
	l.round()
	w.now = w.now.Add(24 * time.Hour)
	w.happen(4, history.Renewed)
	l.round()
	w.want("leases-2026-12-19-000100.log: 2.0; leases-2026-12-19-000101.log: 3.0; leases.log: 4.0")
}

// TestFiles_PutAway: finished files that are moved elsewhere never replace each other, and files that are
// compressed in place expire like the others.
func TestFiles_PutAway(t *testing.T) {
	for _, c := range []struct {
		name    string
		restart bool
		passes  time.Duration
	}{
		{"within a second", false, 0},
		{"after a restart", true, time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			w.max, w.keep = 1, 1
			l := w.start()
			names := map[string]bool{}
			for i := range 5 {
				w.happen(uint64(i+1), history.Bound)
				l.round()
				finished, err := l.files.list("*")
				if err != nil || len(finished) != min(i, 1) {
					t.Fatalf("finished: %v (%v), want %d", finished, err, min(i, 1))
				}
				for _, path := range finished {
					if names[path] {
						t.Errorf("%s comes twice", path)
					}
					names[path] = true
					if err := os.Rename(path, path+".gz"); err != nil {
						t.Fatal(err)
					}
				}
				w.now = w.now.Add(c.passes)
				if c.restart {
					l.files.close()
					l = w.start()
				}
			}
			w.now = w.now.Add(48 * time.Hour)
			w.happen(6, history.Bound)
			l.round()
			w.want("leases.log: 6.0")
		})
	}
}

// TestOtherCluster: a restored cluster has its own log, which starts from the beginning.
func TestOtherCluster(t *testing.T) {
	w := newWorld(t)
	w.happen(7, history.Bound)
	w.start().round()
	w.cluster, w.past = "c2", nil
	w.happen(3, history.Bound)
	w.start().round()
	w.want("leases.log: 7.0 3.0")
}

// TestTrouble: failed writes are repeated later, and until then operators can see the problem.
func TestTrouble(t *testing.T) {
	w := newWorld(t)
	if err := os.WriteFile(w.dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	w.happen(7, history.Bound)
	l := w.start()
	w.now = w.now.Add(time.Minute)
	l.round()
	if got := l.Behind(); got != time.Minute || l.Err() == nil {
		t.Errorf("behind by %v after a minute, operators were told %q", got, l.Err())
	}
	if err := os.Remove(w.dir); err != nil {
		t.Fatal(err)
	}
	l.round()
	if got := l.Behind(); got != 0 || l.Err() != nil {
		t.Errorf("behind by %v, operators were told %q last", got, l.Err())
	}
	w.want("leases.log: 7.0")

	// A foreign file is left alone.
	path := filepath.Join(w.dir, current)
	if err := os.WriteFile(path, []byte("dear diary\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	l = w.start()
	l.round()
	text, err := os.ReadFile(path)
	if err != nil || string(text) != "dear diary\n" || !strings.Contains(fmt.Sprint(l.Err()), "move the file") {
		t.Errorf("%q, %v; operators were told %q", text, err, l.Err())
	}
}

func TestRun_WritesWhatThereIsAtTheEnd(t *testing.T) {
	w := newWorld(t)
	w.happen(7, history.Bound)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := w.start().Run(ctx); err != nil {
		t.Error(err)
	}
	w.want("leases.log: 7.0")
}

func TestLines(t *testing.T) {
	event := history.Entry{
		Position: history.Position{Index: 812, Ordinal: 1}, Clock: 5000, Wall: 1_766_035_254, Reckoned: true,
		Event: history.Event{
			What: history.Renewed, Addr: netip.MustParseAddr("10.67.1.5"), Client: lease.HardwareKey(1, []byte("\x02g\x00\x00\x00\x05")),
			HType: 1, CHAddr: "\x02g\x00\x00\x00\x05", Hostname: "laptop", RelayInfo: "\x01\x04ge-0\x02\x02\x00\x09", AckedTime: 3600,
			Start: 4000, Booked: 12200, Author: "ada",
		},
	}
	for _, c := range []struct {
		name   string
		record history.Record
		want   string
	}{
		{"event", history.Record{Entry: event}, `{"time":"2025-12-18T05:20:54Z","time_reckoned":true,"kind":"renewed",` +
			`"address":"10.67.1.5","hardware_address":"02:67:00:00:00:05","client":"hw:1:02:67:00:00:00:05","hostname":"laptop",` +
			`"start_time":"2025-12-18T05:04:14Z","lease_time":"3600s","booked_time":"2025-12-18T07:20:54Z",` +
			`"circuit_id":"ge-0","remote_id":"hex:0009","relay_agent_info":"010467652d3002020009","author":"ada",` +
			`"node":"n1","cluster":"c1","log_index":812,"ordinal":1}`},
		{"gap", history.Record{
			Entry: history.Entry{Position: history.Position{Index: 900}, Wall: 1_766_035_254},
			Gap:   &history.Gap{Begin: 1_766_035_200, Reason: history.Disk},
		}, `{"time":"2025-12-18T05:20:54Z","kind":"gap","reason":"disk","begin_time":"2025-12-18T05:20:00Z",` +
			`"node":"n1","cluster":"c1","log_index":900}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			w.past = []history.Record{c.record}
			w.start().round()
			got, err := os.ReadFile(filepath.Join(w.dir, current))
			if err != nil || string(got) != c.want+"\n" {
				t.Errorf("%v, wrote\n%swant\n%s", err, got, c.want)
			}
		})
	}
}

// Without its length, a line would not say which addresses a router had.
func TestLine_DelegatedPrefix(t *testing.T) {
	var r history.Record
	r.What, r.Addr, r.Bits = history.Bound, netip.MustParseAddr("2001:db8:6700:100::"), 56
	if l, _ := lineOf(&r); l.Address != "2001:db8:6700:100::/56" {
		t.Errorf("address %q, want the prefix with its length", l.Address)
	}
}

// Lines expire even if no further event closes a file, and a restart does not bring them back.
func TestFiles_ExpireWithoutEvents(t *testing.T) {
	w := newWorld(t)
	w.keep = 2
	l := w.start()
	for index := range uint64(2) {
		w.happen(index+1, history.Bound)
		l.round()
		w.now = w.now.Add(24 * time.Hour)
	}
	l.round()
	w.want("leases-2026-12-18-235900.log: 1.0; leases.log: 2.0")
	w.now = w.now.Add(24 * time.Hour)
	l.round()
	w.want("leases.log: 2.0")
	w.now = w.now.Add(24 * time.Hour)
	l.round()
	w.want("leases.log:")
	l.files.close()
	l = w.start()
	l.round()
	w.want("leases.log:")
	w.happen(3, history.Bound)
	l.round()
	w.want("leases.log: 3.0")
}

// TestNoteAlone: a lease without a log entry is written, and a restart neither repeats nor skips an event.
func TestNoteAlone(t *testing.T) {
	w := newWorld(t)
	for index, want := range []string{"0.0", "0.0 7.0 7.0", "0.0 7.0 7.0 8.0 8.0"} {
		if index > 0 {
			w.happen(uint64(6+index), history.Bound)
		}
		l := w.start()
		l.NoteWithoutQuorum(lease.Lease{Addr: netip.MustParseAddr("10.67.0.9"), AckedTime: 600})
		l.round()
		l.files.close()
		w.want("leases.log: " + want)
	}
}

func TestNoteAlone_AGapReplacesWhatDoesNotFit(t *testing.T) {
	l := newWorld(t).start()
	for range noQuorumLinesMax + 1 {
		l.NoteWithoutQuorum(lease.Lease{})
	}
	if all := l.noQuorum.lines; len(all) != noQuorumLinesMax/2 || all[0].Kind != "gap" || all[0].BeginTime == nil {
		t.Errorf("got %d lines that begin with %+v, want a gap and the newer half", len(all), all[0])
	}
}

func TestRound_ContinuesAfterTheFolderWasRemoved(t *testing.T) {
	w := newWorld(t)
	l := w.start()
	defer l.files.close()
	w.happen(7, history.Bound)
	l.round()
	if err := os.RemoveAll(w.dir); err != nil {
		t.Fatal(err)
	}
	w.happen(8, history.Bound)
	l.round()
	w.want("leases.log: 8.0")
}
