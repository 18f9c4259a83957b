package disk

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// filled returns the closed folder of a node whose log has count entries, each stored separately.
func filled(t *testing.T, format uint32, count int) *Folder {
	t.Helper()
	f, err := Create(filepath.Join(t.TempDir(), "data"), format)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	log := openLog(t, f)
	for i := range count {
		if err := log.StoreLog(entry(uint64(i + 1))); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(log.SetUint64([]byte("CurrentTerm"), 7), log.SetUint64([]byte("LastVoteTerm"), 6),
		log.Set([]byte("LastVoteCand"), []byte("n2")), log.Close(), f.Seal()); err != nil {
		t.Fatal(err)
	}
	return f
}

// newestSegment returns the path and the content of the file that the log is appended to.
func newestSegment(t *testing.T, f *Folder) (path string, content []byte) {
	t.Helper()
	names, err := filepath.Glob(f.Path(segmentsDir + "/*.wal"))
	if err != nil || len(names) == 0 {
		t.Fatalf("segments: %v, %v", names, err)
	}
	path = names[len(names)-1]
	if content, err = os.ReadFile(path); err != nil {
		t.Fatal(err)
	}
	return path, content
}

// TestLog_AMissingFile: the error names the file.
func TestLog_AMissingFile(t *testing.T) {
	f := filled(t, stableFormat, 8)
	path, _ := newestSegment(t, f)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	_, err := f.Log(nil, hclog.NewNullLogger())
	if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(path)) {
		t.Errorf("%v, want damage of %s", err, filepath.Base(path))
	}
}

// TestLog_AFlippedBitInTheMiddle: the library would mistake the damage for the end of the log, and addresses
// that were granted after it would be given to other clients.
func TestLog_AFlippedBitInTheMiddle(t *testing.T) {
	for _, format := range []uint32{segmentsFormat, stableFormat} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			f := filled(t, format, 128)
			path, b := newestSegment(t, f)
			rows, _ := readBatchRuns(b)
			b[rows[0].entries[60].at-batchAlign] ^= 4
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			before := tree(t, f.Path(segmentsDir))
			_, err := f.Log(nil, hclog.NewNullLogger())
			var damage *Damage
			if !errors.As(err, &damage) || damage.From != 61 || damage.To != 61 || damage.File != filepath.Base(path) {
				t.Errorf("Log = %v, want entry 61 missing in %s", err, path)
			}
			if after := tree(t, f.Path(segmentsDir)); !strings.Contains(after, fmt.Sprintf("%q", b)) {
				t.Errorf("the log was\n%s\nand is\n%s", before, after)
			}
		})
	}
}

// snapshotAt makes a snapshot of everything up to an entry.
func snapshotAt(t *testing.T, f *Folder, index uint64) {
	t.Helper()
	store, err := f.Snapshots(hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := snapshot(t, store, index, "content"); err != nil {
		t.Fatal(err)
	}
}

// copied returns a copy of a node's folder, as after a crash or on another day.
func copied(t *testing.T, f *Folder) *Folder {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	if err := errors.Join(os.CopyFS(dir, os.DirFS(f.Dir())), os.Chmod(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	return &Folder{dir: dir}
}

// TestLog_APowerCutIsNoDamage: any part of the last write may be present, with or without zeros after it.
// Everything before that write was synced, and is intact.
func TestLog_APowerCutIsNoDamage(t *testing.T) {
	f := filled(t, stableFormat, 20)
	log := openLog(t, f)
	_, before := newestSegment(t, f)
	entries := []*raft.Log{entry(21), entry(22), entry(23)}
	for _, e := range entries {
		e.Data = []byte(strings.Repeat("\x01\x00\x00\x00\x08\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00", 40))
	}
	if err := log.StoreLogs(entries); err != nil {
		t.Fatal(err)
	}
	crashed := copied(t, f) // The recorded end of the log is from before these entries.
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	path, after := newestSegment(t, crashed)
	from, to := 0, len(after)
	for ; from < len(before) && before[from] == after[from]; from++ {
	}
	for ; to > 0 && after[to-1] == 0; to-- {
	}
	random := rand.New(rand.NewPCG(1, 2))
	for n := range 600 {
		torn := append([]byte(nil), after...)
		switch step := n % 200 * (to - from) / 200; {
		case n < 200: // The file ends somewhere.
			torn = torn[:from+step]
		case n < 400: // Some bytes were written first.
			clear(torn[from+step:])
		default: // Some sectors were not written.
			for at := from / 512 * 512; at < to; at += 512 {
				if random.IntN(2) == 0 {
					clear(torn[max(at, from):min(at+512, to)])
				}
			}
		}
		if err := os.WriteFile(path, torn, 0o600); err != nil {
			t.Fatal(err)
		}
		list, _, err := readList(crashed.Path(segmentsDir))
		if err != nil {
			t.Fatal(err)
		}
		found, err := surveyLog(crashed.Path(segmentsDir), list, 0)
		if err != nil || found.foreign || found.end != 20 && found.end != 23 {
			t.Fatalf("case %d: %+v, %v, want 20 entries or 23", n, found, err)
		}
		if err := found.judge(0, 20); err != nil {
			t.Errorf("case %d: %v", n, err)
		}
		if n%100 != 50 {
			continue
		}
		again := copied(t, crashed)
		log := openLog(t, again)
		last, err := log.LastIndex()
		if err != nil || last != found.end {
			t.Errorf("case %d: LastIndex = %d, %v, want %d", n, last, err, found.end)
		}
		if err := errors.Join(log.StoreLog(entry(last+1)), log.Close()); err != nil {
			t.Errorf("case %d: %v", n, err)
		}
		_, b := newestSegment(t, again)
		if rows, rest := readBatchRuns(b); len(rows) != 1 || rest {
			t.Errorf("case %d: something is left behind the newest entry", n)
		}
	}
}

// flips returns the number of bits that TestFolder_AnyFlippedBit flips. PORT67_FLIPS raises it.
func flips(t *testing.T) int {
	t.Helper()
	text := os.Getenv("PORT67_FLIPS")
	if text == "" {
		return 60
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestFolder_AnyFlippedBit: after any bit flip in the log or the votes, the node has all data or reports the
// damage.
func TestFolder_AnyFlippedBit(t *testing.T) {
	const want = "1 to 40, term 7, voted in 6 for n2"
	whole := map[uint32]*Folder{}
	for _, format := range []uint32{segmentsFormat, stableFormat} {
		whole[format] = filled(t, format, 40)
	}
	random := rand.New(rand.NewPCG(3, 4))
	for n := range flips(t) {
		format := segmentsFormat + uint32(n)%2
		f := copied(t, whole[format])
		var names []string
		for _, pattern := range []string{"log/*", "*.db", formatFile} {
			found, err := filepath.Glob(f.Path(pattern))
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, found...)
		}
		name := names[random.IntN(len(names))]
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		used := len(bytes.TrimRight(b, "\x00"))
		at, bit := random.IntN(used), random.IntN(8)
		b[at] ^= 1 << bit
		if err := os.WriteFile(name, b, 0o600); err != nil {
			t.Fatal(err)
		}
		what := fmt.Sprintf("format %d, %s, octet %d, bit %d", format, filepath.Base(name), at, bit)
		opened, err := Open(f.Dir(), stableFormat)
		if err != nil {
			t.Logf("%s: %v", what, err)
			continue
		}
		log, err := opened.Log(nil, hclog.NewNullLogger())
		if err != nil {
			t.Logf("%s: %v", what, err)
			_ = opened.Close()
			continue
		}
		got := inLog(t, log)
		if format < stableFormat { // Its votes have no checksum.
			got = strings.Split(got, ",")[0] + strings.TrimPrefix(want, "1 to 40")
		}
		if got != want && len(opened.Warnings()) == 0 {
			t.Errorf("%s: %s, want %s, and not a word", what, got, want)
		}
		if len(opened.Warnings()) > 0 {
			t.Logf("%s: %v", what, opened.Warnings())
		}
		if err := errors.Join(log.StoreLog(entry(41)), log.Close(), opened.Close()); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}
