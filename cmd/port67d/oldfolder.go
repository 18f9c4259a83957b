package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"port67/cluster"
	"port67/cmd/port67d/node"
	"port67/storage"
	"port67/storage/disk"
)

// readFolder returns the state in the data folder dir of a stopped node, and a description of its origin. It
// warns if a part of the log cannot be read.
func readFolder(s *node.Settings, dir string, warnings io.Writer) (*storage.State, string, error) {
	source, err := os.Stat(dir)
	if err != nil {
		return nil, "", err
	}
	if target, err := os.Stat(s.Data); err == nil && os.SameFile(source, target) {
		return nil, "", fmt.Errorf("--restore %s: this is the data folder of the new node: move its content "+
			"to another folder, and restore from there", dir)
	}
	r, err := cluster.ReadFolder(dir)
	if err != nil {
		return nil, "", withRestoreRemedy(dir, err)
	}
	if r.Damage != nil {
		fmt.Fprintf(warnings, "Warning: %v. All changes from entry %d on are missing. The data folder of another "+
			"node, or a backup, may have them.\n", r.Damage, r.Damage.From)
	}
	v := storage.ViewOf(r.State)
	return r.State, fmt.Sprintf("the data folder %s: everything up to log entry %d (leases: %d, configuration "+
		"revision: %d)", dir, v.Index(), v.LeaseCount(), v.Revision()), nil
}

// withRestoreRemedy replaces the remedies of a starting node that would be harmful in a restore from dir:
// init would create an empty cluster, and a failing disk should not be written to.
func withRestoreRemedy(dir string, err error) error {
	switch {
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("--restore %s: the file system is read-only: copy the folder to a writable disk, and "+
			"restore from the copy", dir)
	case errors.Is(err, disk.ErrNone) && !errors.Is(err, disk.ErrNoFormat):
		return fmt.Errorf("--restore %s: this is not a data folder: specify the folder that contains the file "+
			"node-id, usually %s on the old disk, or a backup file", dir, defaultData)
	}
	return err
}
