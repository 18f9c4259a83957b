package bootserver

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"port67/storage/config"
)

// linksMax and partsMax limit the symbolic links and the parts of a path. Each part can need a descriptor.
const linksMax, partsMax = 40, 255

var (
	errMissing    = errors.New("no such file or script")
	errLeadsOut   = errors.New("the path leads out of boot.folder")
	errNotRegular = errors.New("not a regular file")
)

// withheld is the reason why a node does not send a file that it could read.
type withheld struct{ reason, remedy string }

// Error implements error.
func (w withheld) Error() string { return w.reason + ": " + w.remedy }

// file is a file whose Read fails once the file has been overwritten, so that no machine gets parts of two
// versions. A file that was renamed or removed stays readable.
type file struct {
	*os.File
	opened fs.FileInfo
}

// Read implements io.Reader.
func (f *file) Read(b []byte) (int, error) {
	n, err := f.File.Read(b)
	now, _ := f.Stat()
	if now == nil || now.Size() != f.opened.Size() || !now.ModTime().Equal(f.opened.ModTime()) {
		return 0, errors.New("the file was overwritten meanwhile")
	}
	return n, err
}

// open opens a requested file in order to send it. Some loaders put the path of the folder before the name.
func (s *Server) open(name string) (*file, int64, error) {
	before := s.folder.secrets.current(s.opt.Secrets)
	f, err := s.find(name, before)
	rest, full := strings.CutPrefix(name, config.BootFileName(s.opt.Folder)+"/")
	if full && errors.Is(err, errMissing) {
		f, err = s.find(rest, before)
	}
	if err != nil {
		return nil, 0, err
	}
	// A key may have been replaced meanwhile.
	if err := cmp.Or(s.folder.secrets.current(s.opt.Secrets).check(f.opened), checkFile(f.opened)); err != nil {
		_ = f.Close()
		return nil, 0, err
	}
	return f, f.opened.Size(), nil
}

// checkFile returns an error unless info describes a regular file that everybody can read.
func checkFile(info fs.FileInfo) error {
	switch mode := info.Mode(); {
	case !mode.IsRegular():
		return errNotRegular
	case mode&unix.S_IROTH == 0:
		return withheld{
			fmt.Sprintf("not everybody can read the file (mode %04o)", mode.Perm()),
			"if it is a boot file, run chmod o+r on it",
		}
	}
	return nil
}

// reach opens the file or folder with exactly that name, if everybody can reach it and it is not secret (see
// the package comment). It opens boot.folder anew, so that the folder can be replaced. left reports whether a
// link on the way is absolute or leaves the folder.
func reach(folder, name string, secret inodes) (f *file, left bool, err error) {
	w := &walk{folder: folder, secret: secret}
	f, err = w.run(name)
	return f, w.left, err
}

// openAt opens a name in a folder, and reads the properties of what it has opened.
func openAt(folder int, name string, flags int) (*file, error) {
	fd, err := unix.Openat(folder, name, flags|unix.O_CLOEXEC, 0)
	for errors.Is(err, unix.EINTR) { // Network file systems are interrupted by the runtime's signals.
		fd, err = unix.Openat(folder, name, flags|unix.O_CLOEXEC, 0)
	}
	if err != nil {
		return nil, err
	}
	f := &file{File: os.NewFile(uintptr(fd), name)}
	if f.opened, err = f.Stat(); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// walk follows a path part by part. The kernel follows no link and no "..", so every folder on the way is
// checked, and a rename cannot replace it after the check.
type walk struct {
	folder string // an absolute path
	secret inodes

	root    inode
	folders []*file  // from boot.folder, or from "/", to the current folder
	rest    []string // the parts that remain
	linked  int      // the number of parts at the beginning of rest that come from links
	links   int
	left    bool // as in reach
}

func (w *walk) run(name string) (*file, error) {
	root, err := openAt(unix.AT_FDCWD, w.folder, unix.O_PATH|unix.O_DIRECTORY)
	if err != nil {
		return nil, fmt.Errorf("boot.folder cannot be opened: %w", err)
	}
	w.root, w.folders, w.rest = inodeOf(root.opened), []*file{root}, strings.Split(name, "/")
	defer w.keep(0)
	f, err := (*file)(nil), w.secret.check(root.opened)
	for parts := 0; f == nil && err == nil; parts++ {
		if parts == partsMax {
			return nil, unix.ENAMETOOLONG
		}
		f, err = w.step()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errMissing
	} else if err != nil {
		return nil, err
	}
	if err = w.check(f); !w.inside(len(w.folders)) {
		for _, folder := range w.folders {
			err = cmp.Or(err, checkFolder(folder))
		}
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// keep closes all but the first n folders.
func (w *walk) keep(n int) {
	for _, f := range w.folders[n:] {
		_ = f.Close()
	}
	w.folders = w.folders[:n]
}

// inside reports whether boot.folder is among the first n folders.
func (w *walk) inside(n int) bool {
	return slices.ContainsFunc(w.folders[:n], func(f *file) bool { return inodeOf(f.opened) == w.root })
}

// step follows the next part. It returns the opened file or folder after the last part, and otherwise nil.
func (w *walk) step() (*file, error) {
	last := len(w.folders) - 1
	here := int(w.folders[last].Fd())
	if len(w.rest) == 0 {
		return openAt(here, ".", unix.O_PATH)
	}
	part, requested := w.rest[0], w.linked == 0
	w.rest, w.linked = w.rest[1:], max(w.linked-1, 0)
	switch {
	case part == "" || part == ".":
		return nil, nil
	case part != "..":
		return w.descend(here, part)
	case requested && inodeOf(w.folders[last].opened) == w.root: // As in tftp-hpa, the top is its own parent.
	case requested && !w.inside(last):
		return nil, errLeadsOut
	case last > 0:
		w.keep(last)
	case !w.left: // The folders above boot.folder count, too, so the walk begins again at "/".
		own, err := filepath.EvalSymlinks(w.folder)
		if err != nil {
			return nil, err
		}
		return nil, w.follow(path.Dir(own))
	}
	return nil, nil
}

// descend is step for a name in the current folder.
func (w *walk) descend(here int, part string) (*file, error) {
	f, err := openAt(here, part, unix.O_PATH|unix.O_NOFOLLOW) // O_PATH does not open a device or a pipe.
	if err != nil {
		return nil, err
	}
	if f.opened.IsDir() {
		return nil, w.enter(f)
	}
	defer f.Close()
	switch mode := f.opened.Mode(); {
	case mode&fs.ModeSymlink != 0:
		buf := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(int(f.Fd()), "", buf)
		if err != nil {
			return nil, err
		}
		target, err := w.meaning(string(buf[:n]))
		if err != nil {
			return nil, err
		}
		return nil, w.follow(target)
	case len(w.rest) > 0:
		return nil, unix.ENOTDIR
	case !mode.IsRegular():
		return nil, errNotRegular
	}
	opened, err := openAt(here, part, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK) // It may be a pipe by now.
	if errors.Is(err, fs.ErrPermission) {
		err = cmp.Or(checkFile(f.opened), err)
	}
	return opened, err
}

// enter makes folder the current folder. The mode of a folder outside boot.folder is checked at the end,
// because the path may lead on into boot.folder, which the operator has published.
func (w *walk) enter(folder *file) error {
	w.folders = append(w.folders, folder)
	if err := w.check(folder); err != nil || inodeOf(folder.opened) == w.root || !w.inside(len(w.folders)) {
		return err
	}
	return checkFolder(folder)
}

// checkFolder returns an error unless everybody can enter a folder.
func checkFolder(f *file) error {
	if mode := f.opened.Mode(); mode&unix.S_IXOTH == 0 {
		return withheld{
			fmt.Sprintf("not everybody can enter the folder %q (mode %04o)", f.Name(), mode.Perm()),
			"if it holds only boot files, run chmod o+x on it; otherwise copy the files into boot.folder",
		}
	}
	return nil
}

// check returns an error if f is a secret, or is in /proc or /sys. The files there describe the machine and
// the node's own process, and their modes do not say who may read them.
func (w *walk) check(f *file) error {
	var system unix.Statfs_t
	if inodeOf(f.opened).device != w.root.device && unix.Fstatfs(int(f.Fd()), &system) == nil &&
		(system.Type == unix.PROC_SUPER_MAGIC || system.Type == unix.SYSFS_MAGIC) {
		return withheld{"it is in /proc or /sys, which the node never sends", "remove the link"}
	}
	return w.secret.check(f.opened)
}

// meaning returns the path that the target of a link in the current folder stands for. For a server that
// changes its root, as tftp-hpa does with --secure, an absolute target lies below boot.folder.
func (w *walk) meaning(target string) (string, error) {
	if !path.IsAbs(target) || !w.inside(len(w.folders)) {
		return target, nil
	}
	below := w.folder + path.Clean(target)
	inner, _ := os.Lstat(below)
	switch outer, _ := os.Lstat(target); {
	case inner == nil || os.SameFile(inner, outer):
		return target, nil
	case outer == nil:
		return below, nil
	}
	return "", withheld{
		"the target of a link exists both on this machine and below boot.folder",
		"make the link relative, or replace it by a copy of the file",
	}
}

// follow puts the target of a symbolic link before the remaining parts.
func (w *walk) follow(target string) error {
	if w.links++; w.links > linksMax {
		return unix.ELOOP
	}
	parts := strings.Split(target, "/")
	w.rest, w.linked = append(parts, w.rest...), w.linked+len(parts)
	if path.IsAbs(target) {
		top, err := openAt(unix.AT_FDCWD, "/", unix.O_PATH|unix.O_DIRECTORY)
		if err != nil {
			return err
		}
		w.keep(0)
		w.folders, w.left = append(w.folders, top), true
	}
	return nil
}
