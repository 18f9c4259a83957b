package ports

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// SetOption sets an option of a socket.
func SetOption(c syscall.RawConn, level, option, value int) (err error) {
	closed := c.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, value) })
	return errors.Join(closed, err)
}

// Share lets sockets of the same user that are bound to a device use the port of c too.
func Share(c syscall.RawConn) error { return SetOption(c, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) }

// BindToDevice binds a socket to the interface or VRF with an index, unless the index is 0. It needs
// Linux 5.0.
func BindToDevice(c syscall.RawConn, index int) error {
	if index == 0 {
		return nil
	}
	return SetOption(c, unix.SOL_SOCKET, unix.SO_BINDTOIFINDEX, index)
}
