package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"port67/internal/atomicfile"
)

// These names are used to hand a folder over to a new node. The new node's small files are collected in
// nextNew, which is then atomically renamed to nextDir. Before the rename the folder belongs to the old node,
// and afterwards to the new node. The remaining steps are idempotent, and Open runs them first.
const (
	nextNew     = "next.new"
	nextDir     = "next"
	asideList   = "aside"      // in nextDir: the target folder, then the names to set aside
	asidePrefix = "set-aside-" // followed by the old node's name; the latest is kept as evidence
)

// Replace hands the folder over to a new node at the next Open, and adds the given small files. The log, the
// snapshots and the names in aside are moved to a folder whose name contains old. The folder from an earlier
// Replace is removed. After an error, the data folder may belong to either node, and the next Open shows to
// which.
func (f *Folder) Replace(old string, files map[string][]byte, aside ...string) error {
	return f.replace(old, files, aside, func() error { return nil })
}

// replace implements Replace. before is called before each change on the disk, so that tests can simulate a
// power cut.
func (f *Folder) replace(old string, files map[string][]byte, aside []string, before func() error) error {
	lines := append([]string{AsideName(old), logFile, segmentsDir, stableFile, snapshotsDir}, aside...)
	for name := range files {
		if slices.Contains(lines, name) || name == asideList {
			return fmt.Errorf("data folder %s: %s: cannot be both set aside and written", f.dir, name)
		}
	}
	next := Folder{dir: f.Path(nextNew)}
	steps := []func() error{
		func() error { return os.RemoveAll(next.dir) },
		func() error { return os.Mkdir(next.dir, 0o700) },
		func() error { return next.WriteFile(asideList, []byte(strings.Join(lines, "\n"))) },
	}
	for name, content := range files {
		steps = append(steps, func() error { return next.WriteFile(name, content) })
	}
	steps = append(steps,
		func() error { return os.Rename(next.dir, f.Path(nextDir)) },
		f.sync)
	return f.inSteps(steps, before)
}

// AsideName returns the folder in which Replace sets aside the data of the node old.
func AsideName(old string) string { return asidePrefix + old }

// finishReplace completes a Replace. before has the same meaning as in replace.
func (f *Folder) finishReplace(before func() error) error {
	if !f.Has(nextDir) {
		return os.RemoveAll(f.Path(nextNew))
	}
	list, err := os.ReadFile(f.Path(nextDir + "/" + asideList))
	if errors.Is(err, fs.ErrNotExist) { // Everything is already in place.
		return f.inSteps([]func() error{func() error { return os.RemoveAll(f.Path(nextDir)) }, f.sync}, before)
	}
	if err != nil {
		return fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	names := strings.Split(string(list), "\n")
	steps, err := f.clearAside(names[0])
	if err != nil {
		return err
	}
	for _, name := range names[1:] {
		steps = append(steps, func() error { return f.move(name, names[0]+"/"+name) })
	}
	steps = append(steps, func() error { return atomicfile.SyncDir(f.Path(names[0])) }, f.sync)
	entries, err := os.ReadDir(f.Path(nextDir))
	if err != nil {
		return fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	for _, e := range entries {
		if name := e.Name(); name != asideList {
			steps = append(steps, func() error { return f.move(nextDir+"/"+name, name) })
		}
	}
	steps = append(steps, f.sync,
		func() error { return os.Remove(f.Path(nextDir + "/" + asideList)) },
		func() error { return os.RemoveAll(f.Path(nextDir)) },
		f.sync)
	return f.inSteps(steps, before)
}

// clearAside returns the steps that remove earlier set-aside folders and create the folder name.
func (f *Folder) clearAside(name string) ([]func() error, error) {
	earlier, err := filepath.Glob(f.Path(asidePrefix + "*"))
	if err != nil {
		return nil, fmt.Errorf("data folder %s: %w", f.dir, err)
	}
	var steps []func() error
	for _, dir := range earlier {
		if filepath.Base(dir) != name {
			steps = append(steps, func() error { return os.RemoveAll(dir) })
		}
	}
	return append(steps, func() error {
		err := os.Mkdir(f.Path(name), 0o700)
		if errors.Is(err, fs.ErrExist) {
			return nil
		}
		return err
	}), nil
}

// move renames an entry of the folder, unless it has already been moved.
func (f *Folder) move(from, to string) error {
	err := os.Rename(f.Path(from), f.Path(to))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (f *Folder) inSteps(steps []func() error, before func() error) error {
	for _, step := range steps {
		err := before()
		if err == nil {
			err = step()
		}
		if err != nil {
			return fmt.Errorf("data folder %s: replacing the node: %w", f.dir, err)
		}
	}
	return nil
}
