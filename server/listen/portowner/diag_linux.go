package portowner

import (
	"net/netip"
	"strconv"

	"github.com/vishvananda/netlink"
)

// socketsFromDiag asks the kernel for all UDP sockets and their bindings. It returns nil if the kernel lacks
// the module udp_diag.
func socketsFromDiag(family uint8) []socket {
	list, err := netlink.SocketDiagUDP(family)
	if err != nil {
		return nil
	}
	out := make([]socket, 0, len(list))
	for _, s := range list {
		found := socket{inode: strconv.FormatUint(uint64(s.INode), 10), port: s.ID.SourcePort}
		found.addr, _ = netip.AddrFromSlice(s.ID.Source)
		found.addr = found.addr.Unmap()
		if s.ID.Interface != 0 {
			found.device = nameOf(int(s.ID.Interface))
		}
		out = append(out, found)
	}
	return out
}
