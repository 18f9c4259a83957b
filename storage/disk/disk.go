// Package disk stores a node's persistent data: the data folder with the node's identity, the log, the
// snapshots and the journal. It stores bytes and does not interpret them.
//
//	DIR/           0700
//	  format       which releases can use the folder; written last, so it marks a complete folder
//	  lock         held as long as a process uses the folder
//	  …            small files: identity, certificates; written atomically, 0600
//	  log/         the log and the votes, in segments
//	  log.db       the log and the votes below feature level 2 (bbolt)
//	  reserve      space that is released when the disk is full
//	  set-aside-…/ log and snapshots of the node that this node has replaced, for diagnosis
//	  journal/     the history of leases, in segments; losing it does not affect the service
//	  snapshots/   the newest three; 0700, because the library makes its files readable by all
//
// # Log segments
//
// hashicorp/raft-wal stores the log in append-only files of 16 MiB.
//
// Port67 supplies the file layer. Files are readable only by their owner, and are synced without their
// modification time. 256 KiB of zeros are written ahead of the entries, because syncing an already written
// region is a single write. Syncing a growing file, or a region reserved by "fallocate", also writes file
// system metadata, which takes two to three times as long on ext4.
//
// These alternatives are worse:
//   - raft-boltdb: it syncs twice per commit, stalls new entries while it removes old ones, never shrinks,
//     and cannot detect a damaged entry.
//   - raft-boltdb with one sync: its pages have no checksums, so nobody could tell whether they were written
//     before the page that refers to them.
//   - A log format of our own: a mistake costs most here, and raft-wal is widely used.
//
// Release 0.1.0 reads only raft-boltdb, so a node keeps that format below feature level 2. The conversion can
// be interrupted at any moment: it copies the votes first, renames the new folder when it is complete, and
// then deletes the old file. Both formats must stay while a release supports a direct upgrade from 0.1.0.
//
// # The check at each start
//
// The check reads the whole log, which has a few hundred megabytes at most.
//
// The file promises.db stores the term, the votes, and the index up to which the log was stored. That index
// is written once per second and at shutdown, because writing it with each entry would add a second sync to
// every ACK.
//
// Votes are also stored in the database of the segments. A flipped bit can silently revert a bbolt database
// by one transaction, and a forgotten vote could be cast twice.
//
// # Lost data folders
//
// A node can keep writing to files that were deleted or moved, so no write reveals the loss. Twice per
// second, it checks that the paths of its log's databases still lead to the files that it has open.
//
// This package is a shell.
package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"port67/internal/atomicfile"
)

const (
	formatFile  = "format"
	lockFile    = "lock"
	logFile     = "log.db"
	segmentsDir = "log"
	segmentsNew = "log.new"
	reserveFile = "reserve"
	stableFile  = "promises.db"
	formatText  = "port67 data %d\n"

	// segmentsFormat is the first format with the log in segments. Raising a folder to this format does not
	// convert the log, because the log is in use. The next start converts it.
	segmentsFormat = 2
	// stableFormat is the first format with a separate file for the votes and the end of the log. The next
	// start creates the file.
	stableFormat = 3
)

// The errors of opening a folder, grouped by what the caller should do.
var (
	// ErrNone means that the folder belongs to no node yet.
	ErrNone = errors.New("contains no node")
	// ErrNoFormat is the ErrNone of a folder that has a log, but has lost the file that names its format.
	ErrNoFormat = fmt.Errorf("%w, but there is a log", ErrNone)
	// ErrTaken means that the folder belongs to a node already.
	ErrTaken = errors.New("already contains a node")
	// ErrInUse means that another process has the folder open.
	ErrInUse = errors.New("in use by another process")
)

// Folder is an open data folder. It is locked against other processes until Close.
type Folder struct {
	dir      string
	lock     *os.File
	warnings []string
	fresh    *undoLog               // from Create to Seal
	logFiles map[string]fs.FileInfo // by name; set by Log, and constant afterwards
}

// undoLog records what was created and changed since Create, so that Discard can undo exactly that.
type undoLog struct {
	format  uint32
	folders []string // outermost first; the data folder is last, if it was created
	files   map[string]bool
	mode    fs.FileMode // the folder's original mode, if remode is set
	remode  bool
}

// Create starts a new data folder of the given format at dir, and locks it. An existing folder must be empty.
// The folder belongs to a node only after Seal; until then, Discard removes what was created. Errors may be
// ErrTaken and ErrInUse. After any error the disk is unchanged.
func Create(dir string, format uint32) (*Folder, error) {
	f := &Folder{dir: dir, fresh: &undoLog{format: format, files: map[string]bool{}}}
	err := f.makeFolders()
	if err == nil {
		err = f.occupy()
	}
	if err == nil {
		return f, nil
	}
	if undone := f.Discard(); undone != nil {
		err = fmt.Errorf("%w; and %v", err, undone)
	}
	return nil, err
}

// makeFolders creates the data folder and its missing parents.
func (f *Folder) makeFolders() error {
	var missing []string
	for dir := filepath.Clean(f.dir); ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		} else if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("data folder %s: %w", f.dir, err)
		}
		missing = append(missing, dir)
	}
	for _, dir := range slices.Backward(missing) {
		err := os.Mkdir(dir, 0o700)
		if errors.Is(err, fs.ErrExist) {
			continue // Another process has created it, so Discard must not remove it.
		}
		if err != nil {
			return fmt.Errorf("data folder %s: %w", f.dir, err)
		}
		f.fresh.folders = append(f.fresh.folders, dir)
	}
	return nil
}

// occupy locks the folder if it is suitable for a new node, and restricts access to its owner. It checks the
// folder before locking, so that nothing is written to a foreign folder. It checks again under the lock,
// because another process may have finished in the meantime.
func (f *Folder) occupy() error {
	switch _, err := os.Lstat(f.Path(lockFile)); {
	case errors.Is(err, fs.ErrNotExist):
		if err := f.checkEmpty(); err != nil {
			return err
		}
	case f.Has(formatFile):
		return f.checkEmpty()
	}
	if err := f.acquire(); err != nil {
		return err
	}
	if err := f.checkEmpty(); err != nil {
		return err
	}
	info, err := os.Stat(f.dir)
	if err != nil {
		return fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	if info.Mode().Perm() == 0o700 {
		return nil
	}
	if err := os.Chmod(f.dir, 0o700); err != nil {
		return fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	f.fresh.mode, f.fresh.remode = info.Mode(), true
	return nil
}

// checkEmpty returns an error if the folder is not suitable for a new node.
func (f *Folder) checkEmpty() error {
	if f.Has(formatFile) {
		return fmt.Errorf("data folder %s: %w; choose another folder, or move this one aside if its node is "+
			"no longer needed", f.dir, ErrTaken)
	}
	if f.Has(logFile) || f.Has(segmentsDir) {
		return fmt.Errorf("data folder %s: contains a log, but no complete node; the log may contain leases, so "+
			"move the folder aside and start again", f.dir)
	}
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	for _, e := range entries {
		if e.Name() != lockFile && e.Name() != "lost+found" {
			return fmt.Errorf("data folder %s: is not empty, it contains %s: choose an empty folder", f.dir, e.Name())
		}
	}
	return nil
}

// Open opens the data folder of a node and locks it. A folder with a format above newest is refused and left
// unchanged. Errors may be ErrNone and ErrInUse.
func Open(dir string, newest uint32) (*Folder, error) {
	f := &Folder{dir: dir}
	format, err := f.format()
	switch {
	case errors.Is(err, fs.ErrNotExist) && (f.Has(logFile) || f.Has(segmentsDir)):
		// Format 1 is safe to suggest, because the other files reveal a later format.
		return nil, fmt.Errorf("data folder %s: %w, so do not empty the folder; if a node has run here, "+
			"recreate the missing file: echo 'port67 data 1' > %s", dir, ErrNoFormat, f.Path(formatFile))
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("data folder %s: %w; if it should, mount its disk first; otherwise create a node "+
			"with init or join", dir, ErrNone)
	case err != nil:
		return nil, err
	case format > newest:
		return nil, fmt.Errorf("data folder %s: format %d, but this release reads only formats up to %d; run the "+
			"release that the other nodes use", dir, format, newest)
	}
	if err := f.acquire(); err != nil {
		return nil, err
	}
	err = errors.Join(f.restrictMode(), f.mendFormat(format))
	if err == nil {
		err = f.finishReplace(func() error { return nil })
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// format returns the format of the folder. Only releases that read this format or a later one can use the
// folder. A single flipped bit in the file cannot turn a later format into an older one.
func (f *Folder) format() (format uint32, err error) {
	text, err := os.ReadFile(f.Path(formatFile))
	if err == nil && len(text) == 0 && (f.Has(logFile) || f.Has(segmentsDir)) {
		err = fs.ErrNotExist // A file system repair can leave an empty file.
	}
	if err != nil {
		return 0, fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	if _, err := fmt.Sscanf(string(text), formatText, &format); err != nil || format == 0 {
		for n := uint32(stableFormat); n > 0 && format == 0; n-- {
			if flipped(text, fmt.Appendf(nil, formatText, n)) == 1 {
				format = n
			}
		}
	}
	if format == 0 {
		return 0, fmt.Errorf("data folder %s: unknown format %q; run the release that wrote it, or, if the file "+
			"%s is damaged, copy it from another node, where it is the same",
			f.dir, strings.TrimSpace(string(text)), formatFile)
	}
	switch {
	case f.Has(stableFile):
		format = max(format, stableFormat)
	case f.Has(segmentsDir):
		format = max(format, segmentsFormat)
	}
	return format, nil
}

// flipped returns how many bits differ between a and b.
func flipped(a, b []byte) (count int) {
	if len(a) != len(b) {
		return 8 * max(len(a), len(b))
	}
	for i := range a {
		count += bits.OnesCount8(a[i] ^ b[i])
	}
	return count
}

// mendFormat rewrites the format file if it is damaged.
func (f *Folder) mendFormat(format uint32) error {
	text, err := os.ReadFile(f.Path(formatFile))
	want := fmt.Appendf(nil, formatText, format)
	if err != nil || bytes.Equal(text, want) {
		return err
	}
	f.warn("the file %s was damaged and has been repaired from %q to %q", formatFile, text, want)
	return f.WriteFile(formatFile, want)
}

// formatNow is like format, but also works for a folder that is not sealed yet.
func (f *Folder) formatNow() (uint32, error) {
	if f.fresh != nil {
		return f.fresh.format, nil
	}
	return f.format()
}

// Raise raises the format of the folder, which locks out releases that cannot read it. It never lowers the
// format.
func (f *Folder) Raise(format uint32) error {
	present, err := f.formatNow()
	if err != nil || format <= present {
		return err
	}
	if f.fresh != nil { // Seal writes it.
		f.fresh.format = format
		return nil
	}
	return f.WriteFile(formatFile, fmt.Appendf(nil, formatText, format))
}

// Format returns the format of the folder, or 0 if it cannot be read.
func (f *Folder) Format() uint32 {
	format, _ := f.formatNow()
	return format
}

// restrictMode restricts the folder to its owner, because it contains the cluster's keys.
func (f *Folder) restrictMode() error {
	info, err := os.Stat(f.dir)
	if err != nil {
		return fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	mode := info.Mode().Perm()
	if mode == 0o700 {
		return nil
	}
	if err := os.Chmod(f.dir, 0o700); err != nil {
		return fmt.Errorf("data folder %s: mode %#o, must be 0700 because it contains the cluster's keys: %w",
			f.dir, mode, err)
	}
	const put = "mode was %#o, set to 0700"
	if mode&0o077 != 0 {
		f.warn(put+"; others on this host may have read the cluster's keys", mode)
	} else {
		f.warn(put, mode)
	}
	return nil
}

func (f *Folder) warn(format string, args ...any) {
	f.warnings = append(f.warnings, fmt.Sprintf("data folder %s: "+format, append([]any{f.dir}, args...)...))
}

// Warnings returns the repairs by Open and Log that operators should know about.
func (f *Folder) Warnings() []string { return f.warnings }

func (f *Folder) acquire() error {
	file, err := os.OpenFile(f.Path(lockFile), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	made := err == nil
	if errors.Is(err, fs.ErrExist) {
		file, err = os.OpenFile(f.Path(lockFile), os.O_RDWR|unix.O_NOFOLLOW, 0)
	}
	if errors.Is(err, unix.EROFS) {
		return fmt.Errorf("data folder %s: %w; mount it writable. If it was writable before, check the kernel "+
			"log (dmesg) for disk errors", f.dir, err)
	}
	if err != nil {
		return fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	err = unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == nil && !f.isLock(file) {
		err = unix.EWOULDBLOCK // The previous holder has just removed the file, so this lock is void.
	}
	if err != nil {
		_ = file.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return fmt.Errorf("data folder %s: %w; stop that process first", f.dir, ErrInUse)
		}
		return fmt.Errorf("data folder %s: lock: %w", f.dir, err)
	}
	f.lock = file
	if made {
		f.made(lockFile)
	}
	return nil
}

// isLock reports whether file is still the folder's lock file.
func (f *Folder) isLock(file *os.File) bool {
	opened, err := file.Stat()
	if err != nil {
		return false
	}
	named, err := os.Lstat(f.Path(lockFile))
	return err == nil && os.SameFile(opened, named)
}

// made records that the named entry of the folder was created here, for Discard.
func (f *Folder) made(name string) {
	if f.fresh != nil {
		f.fresh.files[name] = true
	}
}

// Seal completes the folder as the folder of a node. Everything written so far is durable when it returns.
func (f *Folder) Seal() error {
	for _, dir := range f.fresh.folders {
		if err := atomicfile.SyncDir(filepath.Dir(dir)); err != nil {
			return fmt.Errorf("data folder %s: %w", f.dir, err)
		}
	}
	if err := f.WriteFile(formatFile, fmt.Appendf(nil, formatText, f.fresh.format)); err != nil {
		return err
	}
	f.fresh = nil
	return nil
}

// Discard undoes exactly the changes since Create, and closes the folder. It must not be called after Seal
// has returned nil. The lock is removed last, so that no other process starts in between.
func (f *Folder) Discard() error {
	var errs []error
	for name := range f.fresh.files {
		if name != lockFile {
			errs = append(errs, os.RemoveAll(f.Path(name)))
		}
	}
	if f.fresh.remode {
		errs = append(errs, os.Chmod(f.dir, f.fresh.mode))
	}
	if f.fresh.files[lockFile] {
		errs = append(errs, os.Remove(f.Path(lockFile)))
	}
	for _, dir := range slices.Backward(f.fresh.folders) {
		err := os.Remove(dir)
		if errors.Is(err, unix.ENOTEMPTY) {
			break // Another process is using it.
		}
		errs = append(errs, err)
	}
	if f.lock != nil {
		errs = append(errs, f.Close())
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("data folder %s: cleanup incomplete: %w", f.dir, err)
	}
	return nil
}

// Close unlocks the folder. The log must be closed first.
func (f *Folder) Close() error { return f.lock.Close() }

// Dir returns the path of the folder.
func (f *Folder) Dir() string { return f.dir }

// Path returns the path of the named file in the folder.
func (f *Folder) Path(name string) string { return filepath.Join(f.dir, name) }

func (f *Folder) sync() error { return atomicfile.SyncDir(f.dir) }

func writeSynced(file *os.File, content []byte) error {
	_, err := file.Write(content)
	if err == nil {
		err = file.Sync()
	}
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	return err
}
