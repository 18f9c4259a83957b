package testenv

import "golang.org/x/sys/unix"

// This file finds a place for the data folders of nodes whose tests do not judge the disk. A sync costs
// almost no processor time there.

// RAMDisk returns a file system in memory that has enough room, or "".
func RAMDisk() string {
	const dir = "/dev/shm"
	var s unix.Statfs_t
	if unix.Access(dir, unix.W_OK) != nil || unix.Statfs(dir, &s) != nil || s.Bavail*uint64(s.Bsize) < 1<<30 {
		return ""
	}
	return dir
}
