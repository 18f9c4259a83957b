package bootserver

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// spellingsMax limits the paths that can fit one request, and listingsMax the folders whose names are cached.
const spellingsMax, listingsMax = 32, 4096

// find is reach for a name in any letter case, because the loaders of Windows expect that. The exact name
// takes precedence. Other spellings must all lead to the same file.
func (s *Server) find(name string, secret inodes) (*file, error) {
	if name == "" {
		return nil, errMissing
	}
	found, _, err := reach(s.opt.Folder, name, secret)
	if !errors.Is(err, errMissing) {
		return found, err
	}
	all := s.spellings(name, secret)
	if len(all) > spellingsMax {
		return nil, errors.New("too many names differ from it only in letter case: rename some of them")
	}
	var first string
	for _, other := range all {
		f, _, why := reach(s.opt.Folder, other, secret)
		if errors.Is(why, errMissing) {
			continue
		} else if first == "" {
			first, found, err = other, f, why
			continue
		}
		same := f != nil && found != nil && os.SameFile(f.opened, found.opened)
		if f != nil {
			_ = f.Close()
		}
		if !same {
			if found != nil {
				_ = found.Close()
			}
			return nil, fmt.Errorf("both %q and %q fit, in another letter case: remove one of them, or add a link "+
				"with the requested name", first[1:], other[1:])
		}
	}
	return found, err
}

// spellings returns the paths that equal name but for their letter case, each with a leading slash. It stops
// if there are more than spellingsMax.
func (s *Server) spellings(name string, secret inodes) []string {
	paths, parts := []string{""}, strings.Split(name, "/")
	if len(parts) > partsMax/8 { // Each part needs a walk of its own.
		return nil
	}
	for _, part := range parts {
		var longer []string
		for _, p := range paths {
			if part == ".." {
				longer = append(longer, p+"/..")
			} else if folder, _, err := reach(s.opt.Folder, p, secret); err == nil {
				for _, n := range s.folder.listings.of(folder)[strings.ToLower(part)] {
					longer = append(longer, p+"/"+n)
				}
				_ = folder.Close()
			}
		}
		if paths = longer; len(paths) > spellingsMax {
			break
		}
	}
	return paths
}

// listings caches the names in folders, because loaders ask for many files that do not exist.
type listings struct {
	mu    sync.Mutex
	known map[inode]listing
}

type listing struct {
	version
	names map[string][]string
}

// of returns the names in a folder, sorted, by their lower case. The caller must not change the result.
func (c *listings) of(folder *file) map[string][]string {
	v := versionOf(folder.opened)
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.known[v.inode]; l.version == v {
		return l.names
	}
	l, settled := listing{v, map[string][]string{}}, v.settled()
	names, err := namesIn(folder)
	for _, n := range names {
		l.names[strings.ToLower(n)] = append(l.names[strings.ToLower(n)], n)
	}
	if c.known == nil || len(c.known) >= listingsMax {
		c.known = map[inode]listing{}
	}
	if settled && err == nil {
		c.known[v.inode] = l
	}
	return l.names
}

// namesIn returns the sorted names in a folder that reach has opened.
func namesIn(folder *file) ([]string, error) {
	f, err := openAt(int(folder.Fd()), ".", unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(0)
	slices.Sort(names)
	return names, err
}
