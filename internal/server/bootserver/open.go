package bootserver

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// fileMax is the size of the largest file that is served. Kernels and images belong on a web server.
	fileMax = 32 << 20
	// linksMax and partsMax limit the symbolic links and the parts of a path. Each part can need a descriptor.
	linksMax, partsMax = 8, 255
)

var (
	errLeadsOut   = errors.New("the path or a symbolic link leads out of boot.folder")
	errNotRegular = errors.New("not a regular file")
)

// withheld is the reason why a node does not send a file that it could read.
type withheld string

// Error implements error.
func (w withheld) Error() string { return string(w) }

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

// open opens a file in order to send it.
func (s *Server) open(name string) (*file, int64, error) {
	secret := inodesOf(s.opt.Secrets)
	f, size, err := openFile(s.opt.Folder, name, secret)
	if err != nil {
		return nil, 0, err
	}
	for _, one := range s.opt.Secrets { // A key may have been replaced meanwhile.
		secret.add(one.Path, one.What)
	}
	if err := secret.check(f.opened); err != nil {
		_ = f.Close()
		return nil, 0, err
	}
	return f, size, nil
}

// openFile opens a regular file in a folder, if everybody can read it and it is not secret
// (design/boot.md#private-files). It opens the folder anew, so that the folder can be replaced.
func openFile(folder, name string, secret inodes) (*file, int64, error) {
	root, err := openAt(unix.AT_FDCWD, folder, unix.O_PATH|unix.O_DIRECTORY)
	if err != nil {
		return nil, 0, fmt.Errorf("boot.folder cannot be opened: %w", err)
	}
	w := walk{secret: secret, folders: []*file{root}, rest: strings.Split(name, "/")}
	defer w.close()
	f, err := (*file)(nil), secret.check(root.opened)
	for parts := 0; f == nil && err == nil; parts++ {
		if parts == partsMax {
			return nil, 0, unix.ENAMETOOLONG
		}
		f, err = w.step()
	}
	if errors.Is(err, fs.ErrNotExist) || name == "" {
		return nil, 0, errors.New("no such file or script")
	} else if err != nil {
		return nil, 0, err
	}
	err = secret.check(f.opened)
	switch mode := f.opened.Mode(); {
	case err != nil:
	case !mode.IsRegular():
		err = errNotRegular
	case mode&unix.S_IROTH == 0:
		err = withheld(fmt.Sprintf("not everybody can read the file (mode %04o): "+
			"if it is a boot file, run chmod o+r on it", mode.Perm()))
	case f.opened.Size() > fileMax:
		err = errors.New("larger than 32 MiB")
	default:
		return f, f.opened.Size(), nil
	}
	_ = f.Close()
	return nil, 0, err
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
	secret  inodes
	folders []*file  // from boot.folder to the current folder
	rest    []string // the parts that remain
	links   int
}

func (w *walk) close() {
	for _, f := range w.folders {
		_ = f.Close()
	}
}

// step follows the next part. It returns the opened file after the last part, and otherwise nil.
func (w *walk) step() (*file, error) {
	if len(w.rest) == 0 {
		return nil, errNotRegular
	}
	part, last := w.rest[0], len(w.folders)-1
	w.rest = w.rest[1:]
	switch {
	case part == "" || part == ".":
		return nil, nil
	case part == ".." && last == 0:
		return nil, errLeadsOut
	case part == "..":
		_ = w.folders[last].Close()
		w.folders = w.folders[:last]
		return nil, nil
	}
	here := int(w.folders[last].Fd())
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
		return nil, w.follow(f)
	case len(w.rest) > 0:
		return nil, unix.ENOTDIR
	case !mode.IsRegular():
		return nil, errNotRegular
	}
	return openAt(here, part, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK) // It may be a pipe by now.
}

func (w *walk) enter(folder *file) error {
	w.folders = append(w.folders, folder)
	if err := w.secret.check(folder.opened); err != nil {
		return err
	}
	if mode := folder.opened.Mode(); mode&unix.S_IXOTH == 0 {
		return withheld(fmt.Sprintf("not everybody can enter the folder %q (mode %04o): "+
			"if it holds boot files, run chmod o+x on it", folder.Name(), mode.Perm()))
	}
	return nil
}

// follow puts the target of a symbolic link before the remaining parts.
func (w *walk) follow(link *file) error {
	if w.links++; w.links > linksMax {
		return unix.ELOOP
	}
	buf := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(int(link.Fd()), "", buf)
	if err != nil {
		return err
	}
	target := string(buf[:n])
	if path.IsAbs(target) {
		return errLeadsOut
	}
	w.rest = append(strings.Split(target, "/"), w.rest...)
	return nil
}
