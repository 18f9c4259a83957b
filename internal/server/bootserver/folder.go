package bootserver

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
)

// listedMax is the maximum number of entries of a folder that are compared between nodes.
const listedMax = 4096

// findTrouble returns why machines cannot boot from this node, and the remedy. Both are empty if the node has
// the files that the configuration names.
func (s *Server) findTrouble() (trouble, remedy string) {
	var needed bool
	var names []string
	s.opt.Read(func(v storage.View) {
		if c := v.Config(); c != nil && !s.opt.Witness {
			needed, names = c.Boots, c.BootFiles
		}
	})
	if s.opt.Folder == "" && needed {
		return "the configuration sends machines to this node for their boot files, but the node serves none",
			"set boot.folder in the node file, and restart the node"
	}
	if len(names) == 0 {
		return "", ""
	}
	return s.lacking(names)
}

// lacking is findTrouble for the files with these names.
func (s *Server) lacking(names []string) (trouble, remedy string) {
	var lacks []string
	secret := inodesOf(s.opt.Secrets)
	for _, name := range names {
		f, size, err := openFile(s.opt.Folder, name, secret)
		if err != nil {
			lacks = append(lacks, name+" ("+err.Error()+")")
			continue
		}
		if _ = f.Close(); size == 0 { // The remains of a failed copy. Other files may be empty.
			lacks = append(lacks, name+" (empty)")
		}
	}
	if len(lacks) == 0 {
		return "", ""
	}
	if len(lacks) > 3 {
		lacks = append(lacks[:3], fmt.Sprintf("and %d more", len(lacks)-3))
	}
	return "the configuration names boot files that the node cannot serve: " + strings.Join(lacks, ", "),
		"copy the files to " + s.opt.Folder + ", and make them readable for everybody; boot.folder must be " +
			"outside the data folder"
}

// digests caches the hashes of the files in the folder.
type digests struct {
	mu    sync.Mutex
	known map[version]string
}

// version identifies the contents of a file. Unlike the modification time, ctime cannot be set.
type version struct {
	device, inode uint64
	size          int64
	changed       syscall.Timespec
}

// Folder describes the files of this node. It returns nil if the node neither has nor needs a folder.
func (s *Server) Folder() *adminv1.BootFolder {
	out := &adminv1.BootFolder{Path: s.opt.Folder, Digests: map[string]string{}}
	if out.Trouble, out.Remedy = s.check(); out.GetPath() == "" {
		if out.GetTrouble() == "" {
			return nil
		}
		return out
	}
	d := &s.digests
	d.mu.Lock()
	defer d.mu.Unlock()
	seen, entries, secret := map[version]string{}, 0, inodesOf(s.opt.Secrets)
	// A part that cannot be read is left out, and so shows as a difference.
	_ = fs.WalkDir(os.DirFS(s.opt.Folder), ".", func(name string, entry fs.DirEntry, _ error) error {
		if entries++; entries > listedMax {
			out.Truncated = true
			return fs.SkipAll
		}
		f, _, err := openFile(s.opt.Folder, name, secret)
		if _, private := errors.AsType[withheld](err); private && entry != nil && entry.IsDir() {
			return fs.SkipDir
		} else if err == nil {
			defer f.Close()
			out.Digests[strings.ToValidUTF8(name, "?")] = d.of(f.File, seen)
		}
		return nil
	})
	d.known = seen
	return out
}

// of returns the beginning of the hash of f, and adds it to seen.
func (d *digests) of(f *os.File, seen map[version]string) string {
	var st syscall.Stat_t
	if syscall.Fstat(int(f.Fd()), &st) != nil {
		return ""
	}
	v := version{st.Dev, st.Ino, st.Size, st.Ctim}
	if seen[v] = d.known[v]; seen[v] == "" {
		h := sha256.New()
		if _, err := io.Copy(h, f); err == nil {
			seen[v] = hex.EncodeToString(h.Sum(nil)[:8])
		}
	}
	return seen[v]
}
