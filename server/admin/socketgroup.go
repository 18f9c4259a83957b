package admin

import (
	"encoding/binary"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// admitGroup lets the members of SocketGroup connect to the socket. Without CAP_CHOWN, a process can give a
// file only to its own groups, but it can name any group in the file's access control list. If both fail, the
// node serves DHCP with an alarm, because root can still manage it.
func (s *Server) admitGroup() error {
	path := s.opt.Socket
	if os.Chown(path, -1, s.group) == nil {
		return nil
	}
	err := unix.Setxattr(path, "system.posix_acl_access", groupACL(s.group), 0)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("admin socket %s: access control list for group %s: %w: restart with CAP_CHOWN, or as a "+
		"member of the group, or leave the group out", path, s.opt.SocketGroup, err)
	if s.opt.ClosedPorts == nil {
		return err
	}
	s.opt.ClosedPorts.Note("admin.group", err)
	return os.Chmod(path, socketModeOwner)
}

// groupACL returns an access control list that lets only the owner and one group read and write, in the
// format of linux/posix_acl_xattr.h.
func groupACL(gid int) []byte {
	const (
		version, readWrite                        = 2, 6
		owner, ownGroup, namedGroup, mask, others = 0x01, 0x04, 0x08, 0x10, 0x20
	)
	b := binary.LittleEndian.AppendUint32(nil, version)
	for _, entry := range []struct{ tag, rights uint16 }{
		{owner, readWrite}, {ownGroup, 0}, {namedGroup, readWrite}, {mask, readWrite}, {others, 0},
	} {
		b = binary.LittleEndian.AppendUint16(b, entry.tag)
		b = binary.LittleEndian.AppendUint16(b, entry.rights)
		b = binary.LittleEndian.AppendUint32(b, uint32(gid)) // Linux reads it only for namedGroup.
	}
	return b
}
