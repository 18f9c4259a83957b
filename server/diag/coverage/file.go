package coverage

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"port67/internal/atomicfile"
)

const (
	// savePause is the time per source for which a node waits before it writes its file again.
	savePause = 10 * time.Millisecond
	// renewPause replaces savePause while the number of sources stays the same. It limits the file to about
	// 40 MB of writes a day at a large site.
	renewPause = time.Second
)

// lastWrite describes the last attempt to write the file.
type lastWrite struct {
	at    time.Time
	sizes [3]int // of the lists in saved
	sum   [sha256.Size]byte
}

// within reports whether less than a pause for each source has passed since the attempt.
func (w *lastWrite) within(pause time.Duration, now time.Time) bool {
	return now.Sub(w.at) < time.Duration(w.sizes[0]+w.sizes[1]+w.sizes[2])*pause
}

// Load reads the file, and must be called first. A missing or damaged file does not keep a node from
// starting.
func (c *Collector) Load() {
	c.wake = make(chan struct{}, 1)
	var old saved
	b, err := os.ReadFile(c.Path)
	if err == nil {
		err = json.Unmarshal(b, &old)
	}
	if err == nil {
		c.Table.restore(&old)
	} else if !errors.Is(err, fs.ErrNotExist) {
		c.Log.Info("the list of relay agents is lost, and is learned again; leases are not affected",
			"file", c.Path, "error", err)
	}
}

// save writes the file if its content has changed, and its pause is over or this is the last call. It does
// not sync, because the log would have to wait.
func (c *Collector) save(now time.Time, last bool) {
	if !last && c.file.within(savePause, now) {
		return
	}
	content := saved{c.Table.list(time.Time{}, now), c.Table.misses(now), c.Table.forgottenAgents(now)}
	sizes := [3]int{len(content.Entries), len(content.Missed), len(content.Forgotten)}
	if sizes == [3]int{} {
		c.health.End(nil)
		_ = os.Remove(c.Path) // It exists only if all sources were forgotten.
		return
	}
	if c.DiskTight() || !last && sizes == c.file.sizes && c.file.within(renewPause, now) {
		return
	}
	b := content.encode()
	next := lastWrite{at: now, sizes: sizes, sum: sha256.Sum256(b)}
	if next.sum != c.file.sum || c.Err() != nil {
		c.write(b)
	}
	c.file = next
}

// Err returns the reason why the file cannot be written, or nil.
func (c *Collector) Err() error { return c.health.Err() }

func (c *Collector) write(b []byte) {
	c.health.Begin()
	err := atomicfile.Write(c.Path, b, atomicfile.Options{NoSync: true})
	if c.health.End(err) {
		c.Log.Info("the list of relay agents cannot be saved; leases are not affected", "error", err)
	}
}

// encode sorts s, so that an unchanged table gives the same bytes.
func (s *saved) encode() []byte {
	slices.SortFunc(s.Entries, func(a, b entry) int {
		return cmp.Or(agentOf(&a.Origin).compare(agentOf(&b.Origin)), cmp.Compare(a.Interface, b.Interface),
			cmp.Compare(a.Last, b.Last))
	})
	slices.SortFunc(s.Missed, func(a, b Source) int {
		return cmp.Or(a.agent().compare(b.agent()), cmp.Compare(a.Link, b.Link))
	})
	b, _ := json.Marshal(s) // All its fields can be encoded.
	return b
}
