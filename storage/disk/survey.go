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

// Damage is log entries that others may rely on and that cannot be read any more. It wraps ErrDamaged.
type Damage struct {
	From, To uint64
	// File and At are where the damage begins, as far as it is known.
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

// Unwrap is for errors.Is.
func (d *Damage) Unwrap() error { return ErrDamaged }

// segmentName has the first entry that a file of the log is for, and the number of the file.
const segmentName = "%020d-%016x.wal"

// segmentFile is one file of the log and what it holds.
type segmentFile struct {
	name     string
	id, base uint64
	rows     []row
	rest     bool // there is something behind the last row
}

// entryAt is where an entry is.
type entryAt struct {
	place
	file int // in survey.files
}

// survey is what the files of a log hold, read without trusting any of them.
type survey struct {
	files   []segmentFile // in the order in which they were begun
	entries []entryAt     // by index, with gaps where they cannot be read
	end     uint64        // the log ends here at least, by where its newest file begins
	// foreign says that the library would find something else: it must get a log that is made anew.
	foreign bool
}

// surveyLog reads the log in dir. list is which of its files count, nil if that cannot be read; covered is
// the entry of the newest snapshot.
func surveyLog(dir string, list *types.PersistentState, covered uint64) (*survey, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil {
		return nil, err
	}
	c, content := &survey{}, bytes.Buffer{} // The same memory for each file.
	for _, name := range names {
		file := segmentFile{name: filepath.Base(name)}
		if _, err := fmt.Sscanf(file.name, segmentName, &file.base, &file.id); err != nil {
			return nil, fmt.Errorf("%s: not a segment of the log; remove it", name)
		}
		if err := readInto(&content, name); err != nil {
			return nil, err
		}
		file.rows, file.rest = readRows(content.Bytes())
		c.files = append(c.files, file)
	}
	slices.SortFunc(c.files, func(a, b segmentFile) int { return int(a.id) - int(b.id) })
	listed, ok := c.listed(list, covered)
	if ok {
		c.files = listed
	}
	c.join()
	if ok && len(c.files) == 1 && len(c.entries) == 0 {
		c.end = 0 // All was removed for a snapshot from another node, which may end earlier than the log did.
	}
	c.foreign = !ok || !c.whole()
	return c, nil
}

// readInto has b hold what the file has.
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

// listed returns the files that a list names; what it does not name was taken out of the log, and only not
// removed yet. ok is false if the list does not fit the files: it is damaged, or older than they are.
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
		if at < 0 && newest { // It is made after it is listed.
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

// finish returns where a finished segment has the places of its entries, 0 if it is not finished.
func (f *segmentFile) finish() int {
	if len(f.rows) == 0 {
		return 0
	}
	return f.rows[len(f.rows)-1].places
}

// join puts together what the files hold. A segment begins where the log ended at that time: what an earlier
// one has from there on was taken back.
func (c *survey) join() {
	for i, f := range c.files {
		for n := len(c.entries); n > 0 && c.entries[n-1].index >= f.base; n-- {
			c.entries = c.entries[:n-1]
		}
		for _, r := range f.rows {
			for _, p := range r.entries {
				c.entries = append(c.entries, entryAt{p, i})
			}
		}
		c.end = f.base - 1
	}
	if n := len(c.entries); n > 0 {
		c.end = max(c.end, c.entries[n-1].index)
	}
}

// whole says whether nothing is missing between the first entry and the end.
func (c *survey) whole() bool {
	for _, f := range c.files {
		if len(f.rows) > 1 || len(f.rows) == 1 && f.rows[0].at > 0 {
			return false
		}
	}
	return len(c.entries) == 0 || c.entries[0].index+uint64(len(c.entries)) == c.end+1
}

// judge returns what is missing of all that others may rely on: what was there before the end of the log, or
// before reached if that is later, and is not in the snapshot of entry covered either.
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

// damage says where entries are missing: behind the entry before, or in the file where the next ones are.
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

// newest returns the newest entries without a gap between them.
func (c *survey) newest() []entryAt {
	first := len(c.entries)
	for first > 0 && (first == len(c.entries) || c.entries[first-1].index+1 == c.entries[first].index) {
		first--
	}
	return c.entries[first:]
}

// cutTorn removes what a power cut has left behind the newest entry, so that it can never be taken for
// something that was there.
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

// term returns that of the newest entry.
func (c *survey) term() uint64 {
	if len(c.entries) == 0 {
		return 0
	}
	return c.entries[len(c.entries)-1].term
}
