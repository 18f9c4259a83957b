package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/metadb"
	"golang.org/x/sys/unix"
)

// errLost refuses a write that would recreate a part of a lost folder.
var errLost = errors.New("the data folder was emptied or moved")

// noteLogFiles records the files that stay open, under the same names, until the log is closed. Segments are
// not among them, because compaction deletes segments.
func (f *Folder) noteLogFiles() {
	f.logFiles = map[string]fs.FileInfo{}
	for _, name := range []string{logFile, stableFile, filepath.Join(segmentsDir, metadb.FileName)} {
		info, err := os.Stat(f.Path(name))
		if err == nil { // Each format has only some of the files.
			f.logFiles[name] = info
		}
	}
}

// Lost reports whether the next start would certainly not find the open log, because its files were deleted,
// moved, or replaced by copies. Other errors of the disk prove nothing, so they do not count. Lost blocks if
// the disk hangs (see the package comment).
//
// Lost does not notice the deletion of other files, such as a segment, a snapshot or a certificate. A node
// whose folder is lost takes no snapshots, and cannot catch up after a long interruption. If the folder was
// emptied, the log grows in memory. If the folder itself is missing, the node cannot be elected leader.
func (f *Folder) Lost() bool {
	for name, opened := range f.logFiles {
		named, err := os.Stat(f.Path(name))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
			return true
		}
		if err == nil && !os.SameFile(opened, named) {
			return true
		}
	}
	return false
}

// createInMemory creates a file that has no name in any folder, and exists until it is closed.
func createInMemory(name string) (*os.File, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	return os.NewFile(uintptr(fd), name), nil
}
