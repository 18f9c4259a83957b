package bootserver

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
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

// inodes maps the files and folders of secrets to their Secret.What.
type inodes map[inode]string

// inodesOf returns the current files and folders of secrets. Those that the node cannot reach are left out.
func inodesOf(secrets []Secret) inodes {
	all := inodes{}
	for _, s := range secrets {
		if all.add(s.Path, s.What) {
			_ = fs.WalkDir(os.DirFS(s.Path), ".", func(name string, _ fs.DirEntry, _ error) error {
				all.add(filepath.Join(s.Path, name), s.What)
				return nil
			})
		}
	}
	return all
}

// add adds the target of path, and reports whether the target is a folder.
func (all inodes) add(path, what string) (isFolder bool) {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	all[inodeOf(info)] = what
	return info.IsDir()
}

// check returns an error if a file or a folder is a secret.
func (all inodes) check(info fs.FileInfo) error {
	if what, ok := all[inodeOf(info)]; ok {
		return withheld("it belongs to " + what + ", which the node never sends")
	}
	return nil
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
