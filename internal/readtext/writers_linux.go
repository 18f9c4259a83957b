package readtext

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// isOpenForWriting reports whether the kernel knows that a process has f open for writing. f must be a
// regular file that is open only for reading. The kernel refuses a read lease with EAGAIN in exactly that
// case (fcntl(2)). Other errors mean that the file system has no leases, or that the file belongs to another
// user and the process lacks CAP_LEASE.
//
// A lease delays writers, so it is released at once. A writer that comes meanwhile causes SIGIO, which Go
// programs ignore.
func isOpenForWriting(f *os.File) bool {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // Closing the file releases it too.
	}
	return errors.Is(err, unix.EAGAIN) && !isRemote(f)
}

// isRemote reports whether f is on NFS or SMB. These also answer EAGAIN if their server has not delegated the
// file to this machine.
func isRemote(f *os.File) bool {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &fs); err != nil {
		return false
	}
	switch uint32(fs.Type) {
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC:
		return true
	}
	return false
}
