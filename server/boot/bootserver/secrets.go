package bootserver

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

// Secret is a file, or a folder with all its contents, that a node never sends.
type Secret struct {
	What string // for messages, as in "the data folder"
	Path string // it may be empty, and need not exist
}

// inode identifies a file or a folder under all its names, including hard links and bind mounts.
type inode struct{ device, number uint64 }

func inodeOf(info fs.FileInfo) inode {
	st := info.Sys().(*syscall.Stat_t)
	return inode{st.Dev, st.Ino}
}

// version identifies the contents of a file or a folder. Unlike the modification time, ctime cannot be set.
type version struct {
	inode
	size    int64
	changed syscall.Timespec
}

// versionOf returns the zero version for nil.
func versionOf(info fs.FileInfo) version {
	if info == nil {
		return version{}
	}
	return version{inodeOf(info), info.Size(), info.Sys().(*syscall.Stat_t).Ctim}
}

// settled reports whether the next change gives another version. The clock of a file system advances in steps
// of some milliseconds, or of whole seconds.
func (v version) settled() bool {
	age := time.Since(time.Unix(v.changed.Unix())).Abs()
	return age > 2*time.Second || age > 50*time.Millisecond && v.changed.Nsec != 0
}

// inodes maps the files and folders of secrets to their Secret.What.
type inodes map[inode]string

// check returns an error if a file or a folder is a secret.
func (all inodes) check(info fs.FileInfo) error {
	if what, ok := all[inodeOf(info)]; ok {
		return withheld{
			"it belongs to " + what + ", which the node never sends", "keep the boot files in a folder of their own",
		}
	}
	return nil
}

// secrets caches the inodes of the secrets.
type secrets struct{ last atomic.Pointer[secretList] }

// secretList is the result of one listing. It never changes afterwards.
type secretList struct {
	inodes
	// watched has the versions of the paths at which the list can change: the secrets themselves, and the
	// folders and links in them.
	watched map[string]version
	expires time.Time // because a mount changes no version
}

// current returns the files and folders of all secrets. Those that the node cannot reach are left out.
func (c *secrets) current(all []Secret) inodes {
	if l := c.last.Load(); l != nil && l.holds() {
		return l.inodes
	}
	l := &secretList{inodes{}, map[string]version{}, time.Now().Add(10 * time.Second)}
	for _, s := range all {
		if s.Path != "" && l.add(s.Path, s.What, true) {
			_ = fs.WalkDir(os.DirFS(s.Path), ".", func(name string, entry fs.DirEntry, err error) error {
				if err != nil && !errors.Is(err, fs.ErrPermission) {
					l.expires = time.Time{}
				} else if entry != nil {
					l.add(filepath.Join(s.Path, name), s.What, !entry.Type().IsRegular())
				}
				return nil
			})
		}
	}
	c.last.Store(l)
	return l.inodes
}

// add adds the target of path, and reports whether the target is a folder.
func (l *secretList) add(path, what string, watch bool) (isFolder bool) {
	info, _ := os.Stat(path)
	if watch {
		if l.watched[path] = versionOf(info); !l.watched[path].settled() {
			l.expires = time.Time{}
		}
	}
	if info != nil {
		l.inodes[inodeOf(info)] = what
	}
	return info != nil && info.IsDir()
}

// holds reports whether another listing would give the same result.
func (l *secretList) holds() bool {
	for path, v := range l.watched {
		if info, _ := os.Stat(path); versionOf(info) != v {
			return false
		}
	}
	return time.Now().Before(l.expires)
}

// Overlaps returns a warning for each secret that is in a boot folder, or contains it. folder may be empty.
func Overlaps(folder string, secrets []Secret) (warnings []string) {
	for _, s := range secrets {
		switch {
		case folder == "" || s.Path == "":
		case isWithin(folder, s.Path):
			warnings = append(warnings, fmt.Sprintf("boot.folder: %s is in %s (%s), so the node sends no files "+
				"from it: move the boot files to a folder of their own", folder, s.What, s.Path))
		case isWithin(s.Path, folder):
			warnings = append(warnings, fmt.Sprintf("boot.folder: %s contains %s (%s), which the node never sends, "+
				"although it would send a copy: move the boot files to a folder of their own", folder, s.What, s.Path))
		}
	}
	return warnings
}

// isWithin reports whether inner is outer or lies below it. Neither needs to exist yet.
func isWithin(inner, outer string) bool {
	want, _ := os.Stat(outer) // SameFile is false for nil.
	for inner, _ = filepath.Abs(inner); inner != outer; inner = filepath.Dir(inner) {
		if target, err := filepath.EvalSymlinks(inner); err == nil {
			inner = target
		}
		if info, _ := os.Stat(inner); os.SameFile(info, want) {
			return true
		}
		if inner == filepath.Dir(inner) {
			return false
		}
	}
	return true
}
