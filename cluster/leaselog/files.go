package leaselog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"port67/internal/atomicfile"
)

const (
	current = "leases.log"
	// finished is the name format of a finished file: the day of its lines, and the time of the last line,
	// such as 235959.
	finished = "leases-%s-%06d.log"
	// tailLen is large enough for any line, because Apply limits the length of the fields.
	tailLen = 64 << 10
)

// files is the folder of a lease log. It holds leases.log, which is being written, and finished files, which
// are removed only when they expire.
type files struct {
	dir  string
	max  int64 // size limit of one file, in bytes
	keep int   // days; 0: forever

	file *os.File // nil: not open
	size int64
	day  string    // of the lines in file, such as 2026-12-18
	end  time.Time // time of the last line
	done string    // the name of the file that was finished last

	synced bool // nothing has been written to file since its last sync
}

func (f *files) isOpen() bool { return f.file != nil }

// open opens leases.log, and cuts off a partial line that a crash has left. It returns the last line, or nil
// if there is none.
func (f *files) open() (*line, error) {
	if err := os.Mkdir(f.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	path := filepath.Join(f.dir, current)
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	last, size, err := lastLine(file)
	if err == nil {
		err = file.Truncate(size)
	}
	if err == nil && last == nil {
		last, err = f.lastFinished()
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	f.file, f.size, f.day = file, size, ""
	if last != nil {
		f.day, f.end = last.Time.Format(time.DateOnly), last.Time
	}
	return last, nil
}

// lastFinished returns the last line of the newest finished file.
func (f *files) lastFinished() (*line, error) {
	paths, err := f.list("*")
	if err != nil || len(paths) == 0 {
		return nil, err
	}
	file, err := os.Open(paths[len(paths)-1])
	if err != nil {
		return nil, err
	}
	defer file.Close()
	last, _, err := lastLine(file)
	return last, err
}

// list returns the finished files of a day, oldest first.
func (f *files) list(day string) ([]string, error) {
	paths, err := filepath.Glob(filepath.Join(f.dir, "leases-"+day+"-??????.log"))
	slices.Sort(paths)
	return paths, err
}

// lastLine returns the last complete line of a file, or nil if there is none, and its end offset.
func lastLine(file *os.File) (last *line, end int64, err error) {
	info, err := file.Stat()
	if err != nil {
		return nil, 0, err
	}
	begin := max(0, info.Size()-tailLen)
	tail, err := io.ReadAll(io.NewSectionReader(file, begin, tailLen))
	if err != nil {
		return nil, 0, err
	}
	n := bytes.LastIndexByte(tail, '\n')
	if n < 0 && begin == 0 {
		return nil, 0, nil
	}
	text := tail[:max(n, 0)]
	l, err := parseLine(text[bytes.LastIndexByte(text, '\n')+1:])
	if err != nil {
		return nil, 0, fmt.Errorf("%s: the last line is not a lease log line: move the file away: %w",
			file.Name(), err)
	}
	return &l, begin + int64(n) + 1, nil
}

// full reports whether a line with time t belongs in the next file, given that pending bytes are not written
// yet.
func (f *files) full(t time.Time, pending int) bool {
	day := t.Format(time.DateOnly)
	if f.size+int64(pending) == 0 {
		f.day = day
	} else if day > f.day || f.size+int64(pending) >= f.max {
		return true
	}
	f.end = t
	return false
}

// finalName returns the final name of leases.log. No name is used twice, even if its file was moved away,
// because both may be moved to the same place.
func (f *files) finalName() (string, error) {
	same, err := f.list(f.day)
	if err != nil {
		return "", err
	}
	last := f.done
	if len(same) > 0 {
		last = max(last, filepath.Base(same[len(same)-1]))
	}
	hour, minute, second := f.end.Clock()
	number, taken := hour*10_000+minute*100+second, 0
	if _, err := fmt.Sscanf(last, "leases-"+f.day+"-%d.log", &taken); err == nil {
		number = max(number, taken+1)
	}
	return fmt.Sprintf(finished, f.day, number), nil
}

func (f *files) write(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	n, err := f.file.Write(b)
	f.size += int64(n)
	f.synced = false
	return err
}

// sync makes the new lines durable. Without new lines it does nothing, because each sync wakes the disk.
func (f *files) sync() error {
	if f.synced {
		return nil
	}
	err := f.file.Sync()
	f.synced = err == nil
	return err
}

func (f *files) close() {
	if f.file != nil {
		_ = f.file.Close() // The file is synced, or will be read again.
		f.file = nil
	}
}

// closeIfGone closes the file if somebody has removed or moved it, so that the log continues in a new file.
func (f *files) closeIfGone() {
	if !f.isOpen() {
		return
	}
	open, _ := f.file.Stat() // After an error, the files count as different, and open reports the cause.
	named, _ := os.Stat(filepath.Join(f.dir, current))
	if !os.SameFile(open, named) {
		f.close()
	}
}

// finish gives leases.log its final name, creates the next one for lines of time t, and removes old files.
func (f *files) finish(t, now time.Time) error {
	if err := f.sync(); err != nil {
		return err
	}
	name, err := f.finalName()
	if err != nil {
		return err
	}
	path := filepath.Join(f.dir, current)
	if err := os.Rename(path, filepath.Join(f.dir, name)); err != nil {
		return err
	}
	f.done = name
	f.close()
	f.file, err = os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		f.file = nil
		return err
	}
	f.size, f.day, f.end = 0, t.Format(time.DateOnly), t
	return errors.Join(atomicfile.SyncDir(f.dir), f.expire(now))
}

// expire removes finished files that are older than the retention period, including compressed ones.
func (f *files) expire(now time.Time) error {
	if f.keep == 0 {
		return nil
	}
	paths, err := filepath.Glob(filepath.Join(f.dir, "leases-????-??-??-*.log*"))
	oldest := fmt.Sprintf(finished, f.oldestDay(now), 0)
	for _, path := range paths {
		if filepath.Base(path) < oldest {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// oldestDay returns the first day of the retention period.
func (f *files) oldestDay(now time.Time) string {
	return now.UTC().AddDate(0, 0, -f.keep).Format(time.DateOnly)
}

// outdated reports whether all lines of leases.log are older than the retention period.
func (f *files) outdated(now time.Time) bool {
	return f.keep > 0 && f.isOpen() && f.size > 0 && f.day < f.oldestDay(now)
}
