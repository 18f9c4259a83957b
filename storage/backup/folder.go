package backup

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The suffixes of the files in a backup folder.
const (
	wholeSuffix   = ".backup"
	changesSuffix = ".changes"
	// extraSuffix marks a full backup that was made in place of an incremental backup.
	extraSuffix = "_extra" + wholeSuffix
)

// prefix returns the prefix of the file names of a cluster's backups.
func prefix(cluster string) string { return "port67-" + cluster[:min(8, len(cluster))] + "-" }

// indexPart returns the part of a file name that follows the prefix, for changes that end at the given log
// index.
func indexPart(index uint64) string { return fmt.Sprintf("%012d-", index) }

// Name returns the file name of a backup. Full backups sort by age. Changes sort by log index, because the
// clocks of nodes differ.
func (m *Manifest) Name() string {
	created := m.Created.Format("20060102T150405Z")
	if m.After > 0 {
		return prefix(m.Cluster) + indexPart(m.Index) + created + changesSuffix
	}
	return prefix(m.Cluster) + created + "-" + m.Node + wholeSuffix
}

// ExtraName is Name for a full backup that was made in place of an incremental backup.
func (m *Manifest) ExtraName() string { return strings.TrimSuffix(m.Name(), wholeSuffix) + extraSuffix }

// list returns the sorted paths of a cluster's files in dir that have the suffix.
func list(dir, cluster, suffix string) (paths []string, err error) {
	all, err := os.ReadDir(dir)
	for _, f := range all {
		if strings.HasPrefix(f.Name(), prefix(cluster)) && strings.HasSuffix(f.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, f.Name()))
		}
	}
	return paths, err
}

// changes returns the files with changes in dir: those that m already contains, and those that follow m.
func (m *Manifest) changes(dir string) (past, next []string, err error) {
	all, err := list(dir, m.Cluster, changesSuffix)
	first, _ := slices.BinarySearch(all, filepath.Join(dir, prefix(m.Cluster)+indexPart(m.Index)))
	return all[:first], all[first:], err
}

// Ends returns the unverified manifests of a cluster's newest changes and of its newest full backup in dir.
// It returns none if there is no full backup.
func Ends(dir, cluster string) ([]Manifest, error) {
	whole, err := list(dir, cluster, wholeSuffix)
	if err != nil || len(whole) == 0 {
		return nil, err
	}
	changes, err := list(dir, cluster, changesSuffix)
	if err != nil {
		return nil, err
	}
	var ends []Manifest
	for _, path := range slices.Concat(changes[max(0, len(changes)-1):], whole[len(whole)-1:]) {
		m, err := peek(path)
		if err != nil {
			return nil, err
		}
		ends = append(ends, m)
	}
	if !bytes.Equal(ends[0].Authority, ends[len(ends)-1].Authority) && ends[0].Index < ends[len(ends)-1].Index {
		return ends[1:], nil // Changes from before a replacement of the authority cannot be continued.
	}
	return ends, nil
}

// peek returns the unverified manifest of a file.
func peek(path string) (Manifest, error) {
	f, err := openStored(path)
	if err != nil {
		return Manifest{}, err
	}
	defer f.Close()
	m, _, err := readManifest(f, sizeOf(path))
	if err != nil {
		return m, fmt.Errorf("%s: %w", path, err)
	}
	return m, nil
}

// extrasMax is the maximum number of extra backups in a folder. Under a very high load, each run creates one.
const extrasMax = 24

// PruneExtras removes the oldest extra backups of a cluster beyond extrasMax.
func PruneExtras(dir, cluster string) error {
	extras, err := list(dir, cluster, extraSuffix)
	for _, path := range extras[:max(0, len(extras)-extrasMax)] {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// Prune removes old files from the folder that contains name, which must be an intact full backup. It
// retains name, the newest keep-1 other full backups, and the changes that the oldest kept backup does not
// contain. Extra backups do not count, because they would displace the backups of earlier days. They are
// removed like changes.
func Prune(name, cluster string, keep int) error {
	dir := filepath.Dir(name)
	others, err := list(dir, cluster, wholeSuffix)
	if err != nil {
		return err
	}
	name = filepath.Clean(name)
	isExtra := func(path string) bool { return strings.HasSuffix(path, extraSuffix) }
	extras := slices.DeleteFunc(slices.Clone(others), func(other string) bool { return !isExtra(other) })
	others = slices.DeleteFunc(others, func(other string) bool { return other == name || isExtra(other) })
	first := max(0, len(others)-(keep-1))
	oldestKept := append(others[first:], name)[0]
	extras = slices.DeleteFunc(extras, func(extra string) bool { return extra >= oldestKept })
	var past []string // Stays empty if the oldest backup is damaged, because its index is unknown.
	if oldest, err := peek(oldestKept); err == nil {
		if past, _, err = oldest.changes(dir); err != nil {
			return err
		}
	}
	var errs []error
	for _, path := range slices.Concat(others[:first], extras, past) {
		errs = append(errs, os.Remove(path))
	}
	return errors.Join(errs...)
}
