package arbiter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Folder is the path of a folder on a file share. It is never created. For each cluster, it holds:
//
//	CLUSTER.value.OLD     an empty file, whose name is the value; a swap renames it
//	CLUSTER.next.OLD/NEW  during a swap, the only value to which that file may be renamed
//	CLUSTER.spare.RANDOM  a file with the same owner, which the nodes rename to prove that they can
//
// A rename alone is no swap, because SMB renames an open file: if two clients have opened it, both succeed.
// So a node first moves a folder of its own to the name next.OLD, which fails if another node has done so.
// Every result comes from a listing, because a rename over NFS can succeed and report an error.
//
// Two simultaneous swaps from the empty value can both store their values. The next swap removes the other.
//
// A Folder has been tested with the NFS and SMB clients of Linux 6.1, and with these servers and mounts:
//   - the NFS server of Linux 6.1: vers=4.2; vers=4.1,soft; vers=4.0; vers=3,nolock
//   - Samba 4.17: vers=3.1.1; vers=3.0,seal
type Folder string

// The kinds of names in a Folder.
const (
	valueKind = "value"
	nextKind  = "next"
	spareKind = "spare"
)

// stepsMax limits the steps of one swap. It needs four if it finishes another swap first.
const stepsMax = 6

// Swap implements Arbiter.
func (f Folder) Swap(_ context.Context, cluster, from, to string) (stored string, err error) {
	if err := checkArguments(cluster, from, to); err != nil {
		return "", err
	}
	c := clusterFiles{folder: string(f), cluster: cluster}
	var failure error
	for range stepsMax {
		l, err := c.list(from, to)
		if err != nil {
			return "", err
		}
		stored = cmp.Or(l.next, l.value)
		switch {
		case stored != from && stored != to:
			return stored, nil
		case from == to:
			failure = c.prove(l)
			if failure == nil {
				return stored, nil
			}
		case l.next != "":
			failure = os.Rename(c.path(valueKind, l.value), c.path(valueKind, l.next))
		case stored == to:
			c.tidy(l)
			return stored, nil
		case from == "":
			failure = c.prove(l)
			if failure == nil {
				failure = create(c.path(valueKind, to))
			}
		default:
			failure = c.announce(from, to)
		}
	}
	return "", cmp.Or(failure, fmt.Errorf("%s does not show the changes of this node", f))
}

// clusterFiles are the files of one cluster in a Folder.
type clusterFiles struct{ folder, cluster string }

func (c clusterFiles) path(kind, name string) string {
	return filepath.Join(c.folder, c.cluster+"."+kind+"."+name)
}

// listing is the content of a Folder for one cluster.
type listing struct {
	names       map[string][]string // by kind
	value, next string
}

// list reads the folder. Among several values, it prefers to, and then from.
func (c clusterFiles) list(from, to string) (listing, error) {
	// A client discards its cached listing when it changes the folder. A read-only folder is still listed.
	if scratch := c.path(nextKind, NewTicket()); os.Mkdir(scratch, 0o700) == nil {
		_ = os.Remove(scratch) // Otherwise tidy removes it.
	}
	entries, err := os.ReadDir(c.folder)
	if err != nil {
		return listing{}, err
	}
	l := listing{names: map[string][]string{}}
	for _, e := range entries {
		rest, ours := strings.CutPrefix(e.Name(), c.cluster+".")
		kind, name, _ := strings.Cut(rest, ".")
		if ours && name != "" && (kind == nextKind || isValue(name)) {
			l.names[kind] = append(l.names[kind], name)
		}
	}
	values := l.names[valueKind]
	for _, v := range append([]string{to, from}, values...) {
		if slices.Contains(values, v) {
			l.value = v
			break
		}
	}
	if !slices.Contains(l.names[nextKind], l.value) {
		return l, nil
	}
	entries, err = os.ReadDir(c.path(nextKind, l.value))
	if errors.Is(err, fs.ErrPermission) {
		return listing{}, err // After other errors, the swap has usually just ended, and announce fails or is void.
	}
	for _, e := range entries {
		if isValue(e.Name()) {
			l.next = e.Name()
		}
	}
	return l, nil
}

// announce makes to the successor of the value from. It fails if from has a successor.
func (c clusterFiles) announce(from, to string) error {
	draft := c.path(nextKind, from+"."+NewTicket())
	if err := os.Mkdir(draft, 0o700); err != nil {
		return err
	}
	// The other node may have another user number. A share without modes refuses the change.
	_ = os.Chmod(draft, 0o777) //nolint:gosec // The folder above it decides who has access.
	err := os.Mkdir(filepath.Join(draft, to), 0o700)
	if err == nil {
		err = os.Rename(draft, c.path(nextKind, from))
	}
	if err != nil {
		_ = os.RemoveAll(draft) // Otherwise tidy removes it.
	}
	return err
}

// prove takes the steps of a swap with the spare file, so that the value keeps its name for the other node.
func (c clusterFiles) prove(l listing) error {
	name := NewTicket()
	if err := c.announce(name, name); err != nil {
		return err
	}
	if err := os.RemoveAll(c.path(nextKind, name)); err != nil {
		return err
	}
	if len(l.names[spareKind]) == 0 {
		return create(c.path(spareKind, name))
	}
	for _, spare := range l.names[spareKind] {
		if err := os.Rename(c.path(spareKind, spare), c.path(spareKind, name)); err != nil {
			return err
		}
	}
	return nil
}

// tidy removes what belongs to other values than the current one. The next swap repeats what fails here.
func (c clusterFiles) tidy(l listing) {
	for _, kind := range []string{valueKind, nextKind} {
		for _, name := range l.names[kind] {
			if value, _, _ := strings.Cut(name, "."); value != l.value {
				_ = os.RemoveAll(c.path(kind, name))
			}
		}
	}
}

// create makes an empty file.
func create(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return file.Close()
}
