package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft-wal/types"
)

// Damage is a range of log entries that other nodes may rely on, but that cannot be read. It wraps
// ErrDamaged.
type Damage struct {
	From, To uint64
	// File and At give the position where the damage begins, if it is known.
	File string
	At   int
}

// Error is part of error.
func (d *Damage) Error() string {
	entries := fmt.Sprintf("log entries %d to %d", d.From, d.To)
	if d.From == d.To {
		entries = fmt.Sprintf("log entry %d", d.From)
	}
	return fmt.Sprintf("%s: %v at byte %d: %s cannot be read", d.File, ErrDamaged, d.At, entries)
}

// Unwrap returns ErrDamaged.
func (d *Damage) Unwrap() error { return ErrDamaged }

// segmentName is the format of a log file's name: the index of its first entry, and the number of the file.
const segmentName = "%020d-%016x.wal"

// segmentFile describes one file of the log and its content.
type segmentFile struct {
	name     string
	id, base uint64
	rows     []batchRun
	rest     bool // data follows the last intact batch
}

// logLocation is the location of an entry in the log's files.
type logLocation struct {
	entryLocation
	file int // index in survey.files
}

// survey is the verified content of a log's files.
type survey struct {
	files   []segmentFile // in order of creation
	entries []logLocation // by index; unreadable entries are missing
	end     uint64        // the log reaches at least this index, judging by its newest file
	// foreign is true if the library would read different entries, so the log must be rebuilt.
	foreign bool
}

// surveyLog reads the log in dir. list names the files that belong to the log, and is nil if it is
// unreadable. covered is the index of the newest snapshot.
func surveyLog(dir string, list *types.PersistentState, covered uint64) (*survey, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil {
		return nil, err
	}
	c, content := &survey{}, bytes.Buffer{} // The buffer is reused for each file.
	for _, name := range names {
		file := segmentFile{name: filepath.Base(name)}
		if _, err := fmt.Sscanf(file.name, segmentName, &file.base, &file.id); err != nil {
			return nil, fmt.Errorf("%s: not a segment of the log; remove it", name)
		}
		if err := readInto(&content, name); err != nil {
			return nil, err
		}
		file.rows, file.rest = readBatchRuns(content.Bytes())
		c.files = append(c.files, file)
	}
	slices.SortFunc(c.files, func(a, b segmentFile) int { return int(a.id) - int(b.id) })
	listed, ok := c.listed(list, covered)
	if ok {
		c.files = listed
	}
	c.join()
	if ok && len(c.files) == 1 && len(c.entries) == 0 {
		c.end = 0 // The log was emptied for a received snapshot, which may end before the old log did.
	}
	c.foreign = !ok || !c.whole()
	return c, nil
}

// readInto replaces the content of b with the content of the file.
func readInto(b *bytes.Buffer, name string) error {
	b.Reset()
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	if info, err := file.Stat(); err == nil {
		b.Grow(int(info.Size()) + bytes.MinRead)
	}
	_, err = b.ReadFrom(file)
	return errors.Join(err, file.Close())
}

// listed returns the files that are in list. Other files were deleted from the log, but not yet from the
// disk. ok is false if the list does not match the files, because it is damaged or outdated.
func (c *survey) listed(list *types.PersistentState, covered uint64) (files []segmentFile, ok bool) {
	if list == nil || len(list.Segments) == 0 {
		return nil, list != nil && len(c.files) == 0 && list.NextSegmentID == 0
	}
	for i := range c.files {
		if c.files[i].id >= list.NextSegmentID {
			return nil, false
		}
	}
	for i, s := range list.Segments {
		newest := i == len(list.Segments)-1
		if s.SealTime.IsZero() != newest || newest && s.ID+1 != list.NextSegmentID || s.Codec != 1 ||
			i > 0 && (s.BaseIndex != list.Segments[i-1].MaxIndex+1 || s.MinIndex != s.BaseIndex) {
			return nil, false
		}
		at := slices.IndexFunc(c.files, func(f segmentFile) bool { return f.id == s.ID })
		if at < 0 && newest { // The library lists a file before it creates it.
			name := fmt.Sprintf(segmentName, s.BaseIndex, s.ID)
			files = append(files, segmentFile{name: name, id: s.ID, base: s.BaseIndex})
			continue
		}
		if at < 0 || c.files[at].base != s.BaseIndex || c.files[at].finish() != int(s.IndexStart) {
			return nil, false
		}
		files = append(files, c.files[at])
	}
	first := list.Segments[0]
	empty := len(files) == 1 && len(files[0].rows) == 0
	return files, first.MinIndex >= first.BaseIndex && (first.MinIndex <= covered+1 || empty)
}

// finish returns the offset of a finished segment's index, or 0 if the segment is not finished.
func (f *segmentFile) finish() int {
	if len(f.rows) == 0 {
		return 0
	}
	return f.rows[len(f.rows)-1].places
}

// join merges the entries of the files. A segment begins where the log ended when it was created, so entries
// of an earlier segment from that index on had been truncated.
func (c *survey) join() {
	for i, f := range c.files {
		for n := len(c.entries); n > 0 && c.entries[n-1].index >= f.base; n-- {
			c.entries = c.entries[:n-1]
		}
		for _, r := range f.rows {
			for _, p := range r.entries {
				c.entries = append(c.entries, logLocation{p, i})
			}
		}
		c.end = f.base - 1
	}
	if n := len(c.entries); n > 0 {
		c.end = max(c.end, c.entries[n-1].index)
	}
}

// whole reports whether nothing is missing between the first entry and the end.
func (c *survey) whole() bool {
	for _, f := range c.files {
		if len(f.rows) > 1 || len(f.rows) == 1 && f.rows[0].at > 0 {
			return false
		}
	}
	return len(c.entries) == 0 || c.entries[0].index+uint64(len(c.entries)) == c.end+1
}

// judge returns a Damage if entries are missing that other nodes may rely on. These are the entries after the
// snapshot at index covered, up to the end of the log or up to reached, whichever is later.
func (c *survey) judge(covered, reached uint64) error {
	next := covered + 1
	before := -1 // the last entry before next
	for i, e := range c.entries {
		if e.index > next {
			return c.damage(next, e.index-1, before, e.file)
		}
		next, before = max(next, e.index+1), i
	}
	if end := max(c.end, reached); len(c.files) > 0 && next <= end {
		return c.damage(next, end, before, len(c.files)-1)
	}
	if next <= reached {
		return &Damage{From: next, To: reached, File: segmentsDir}
	}
	return nil
}

// damage locates missing entries: after the preceding entry if there is one, otherwise in the file with the
// following entries.
func (c *survey) damage(from, to uint64, before, file int) *Damage {
	d := &Damage{From: from, To: to, File: c.files[file].name}
	if before < 0 {
		return d
	}
	e := c.entries[before]
	for _, r := range c.files[e.file].rows {
		if r.at <= e.at && e.at < r.end {
			d.File, d.At = c.files[e.file].name, r.end
		}
	}
	return d
}

// newest returns the consecutive entries at the end of the log.
func (c *survey) newest() []logLocation {
	first := len(c.entries)
	for first > 0 && (first == len(c.entries) || c.entries[first-1].index+1 == c.entries[first].index) {
		first--
	}
	return c.entries[first:]
}

// cutTorn removes the remains of a torn write after the newest entry, so that they are never mistaken for
// stored data.
func (c *survey) cutTorn(dir string) (torn bool, err error) {
	if len(c.files) == 0 || !c.files[len(c.files)-1].rest {
		return false, nil
	}
	f := c.files[len(c.files)-1]
	end := int64(0)
	if len(f.rows) > 0 {
		end = int64(f.rows[len(f.rows)-1].end)
	}
	file, err := os.OpenFile(filepath.Join(dir, f.name), os.O_RDWR, 0)
	if err != nil {
		return true, err
	}
	return true, errors.Join(file.Truncate(end), file.Sync(), file.Close())
}

// term returns the term of the newest entry.
func (c *survey) term() uint64 {
	if len(c.entries) == 0 {
		return 0
	}
	return c.entries[len(c.entries)-1].term
}
