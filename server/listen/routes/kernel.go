package routes

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"sync"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Way holds the properties of a datagram by which the kernel selects a route.
type Way struct {
	From netip.Addr // invalid or unspecified if the kernel chooses the source
	To   netip.Addr
	Via  int // index of the outgoing interface or of a VRF; 0 means the default VRF
	// FromPort and ToPort are the UDP ports, by which policy rules can select. Both are 0 if they do not matter.
	FromPort, ToPort uint16
}

// Control returns the control message that sends a datagram along w.
func (w Way) Control() []byte {
	if w.To.Is4() {
		info := unix.Inet4Pktinfo{Ifindex: int32(w.Via)}
		copy(info.Spec_dst[:], w.From.AsSlice())
		return unix.PktInfo4(&info)
	}
	info := unix.Inet6Pktinfo{Ifindex: uint32(w.Via)}
	copy(info.Addr[:], w.From.AsSlice())
	return unix.PktInfo6(&info)
}

// Hop is the neighbour to which the kernel passes a datagram.
type Hop struct {
	Link int // interface index; 0 if the destination is this machine
	Addr netip.Addr
}

// State says what the kernel knows about a Hop.
type State uint8

// The states of a Hop.
const (
	Usable    State = iota // the kernel sends at once, or does not report the state
	Absent                 // the neighbour table has no entry
	Resolving              // the kernel keeps datagrams while it asks for the hardware address
	Failed                 // the kernel has asked in vain
)

// Kernel looks up single routes and neighbours. It is safe for concurrent use. Package netlink cannot look up
// one neighbour, and allocates 64 KiB for each answer.
type Kernel struct {
	mu     sync.Mutex
	fd     int
	answer [4096]byte
}

// Open returns a Kernel for the caller's network namespace.
func Open() (*Kernel, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, os.NewSyscallError("netlink socket", err)
	}
	return &Kernel{fd: fd}, nil
}

// Close closes the socket. Later lookups fail.
func (k *Kernel) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	_ = unix.Close(k.fd)
	k.fd = -1
}

// NextHop returns the next hop of w, or the error that a datagram would get.
func (k *Kernel) NextHop(w Way) (Hop, error) {
	header := &nl.RtMsg{RtMsg: unix.RtMsg{Family: family(w.To), Dst_len: uint8(w.To.BitLen())}}
	q := nl.NewNetlinkRequest(unix.RTM_GETROUTE, 0)
	q.AddData(header)
	q.AddData(nl.NewRtAttr(unix.RTA_DST, w.To.AsSlice()))
	q.AddData(nl.NewRtAttr(unix.RTA_OIF, nl.Uint32Attr(uint32(w.Via))))
	if w.From.IsValid() && !w.From.IsUnspecified() {
		header.Src_len = header.Dst_len
		q.AddData(nl.NewRtAttr(unix.RTA_SRC, w.From.AsSlice()))
	}
	if w.ToPort != 0 {
		q.AddData(nl.NewRtAttr(unix.RTA_IP_PROTO, []byte{unix.IPPROTO_UDP}))
		q.AddData(nl.NewRtAttr(unix.RTA_SPORT, nl.BEUint16Attr(w.FromPort)))
		q.AddData(nl.NewRtAttr(unix.RTA_DPORT, nl.BEUint16Attr(w.ToPort)))
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	b, err := k.ask(q)
	if err != nil || nl.DeserializeRtMsg(b).Type == unix.RTN_LOCAL {
		return Hop{}, err
	}
	hop := Hop{Addr: w.To}
	attributes, err := nl.ParseRouteAttr(b[unix.SizeofRtMsg:])
	for _, a := range attributes {
		switch a.Attr.Type {
		case unix.RTA_OIF:
			hop.Link = int(binary.NativeEndian.Uint32(a.Value))
		case unix.RTA_GATEWAY:
			hop.Addr, _ = netip.AddrFromSlice(a.Value)
		case unix.RTA_VIA: // An IPv6 next hop of an IPv4 route, after its address family (RFC 8950).
			hop.Addr, _ = netip.AddrFromSlice(a.Value[2:])
		}
	}
	return hop, err
}

// State returns the state of h. Before Linux 5.0, it is always Usable.
func (k *Kernel) State(h Hop) State {
	const stateAt = 8 // in struct ndmsg
	q := h.request(unix.RTM_GETNEIGH, 0, 0)
	k.mu.Lock()
	defer k.mu.Unlock()
	b, err := k.ask(q)
	if err != nil {
		if errors.Is(err, unix.ENOENT) {
			return Absent
		}
		return Usable
	}
	switch binary.NativeEndian.Uint16(b[stateAt:]) {
	case unix.NUD_NONE:
		return Absent
	case unix.NUD_INCOMPLETE:
		return Resolving
	case unix.NUD_FAILED:
		return Failed
	}
	return Usable
}

// Resolve makes the kernel ask for the hardware address of h, as a datagram through h would. The error is
// EPERM without CAP_NET_ADMIN, and ENOBUFS if the neighbour table is full. h must not be Usable, because a
// permanent entry would become an ordinary entry.
func (k *Kernel) Resolve(h Hop) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, err := k.ask(h.request(unix.RTM_NEWNEIGH, unix.NLM_F_CREATE|unix.NLM_F_ACK, unix.NTF_USE))
	return err
}

// request returns a request about the neighbour entry of h.
func (h Hop) request(kind, flags int, entryFlags uint8) *nl.NetlinkRequest {
	const linkAt, flagsAt = 4, 10 // in struct ndmsg
	q := nl.NewNetlinkRequest(kind, flags)
	header := make([]byte, unix.SizeofNdMsg)
	header[0], header[flagsAt] = family(h.Addr), entryFlags
	binary.NativeEndian.PutUint32(header[linkAt:], uint32(h.Link))
	q.AddRawData(append(header, nl.NewRtAttr(unix.NDA_DST, h.Addr.AsSlice()).Serialize()...))
	return q
}

// Entries returns the number of entries in the neighbour table to which h belongs, and their maximum
// (gc_thresh3). Both are 0 if the kernel does not report them.
func (h Hop) Entries() (count, most uint32) {
	const thresh3, config, entriesAt = 4, 5, 4 // NDTA_THRESH3, NDTA_CONFIG, and a field of struct ndt_config
	header := []byte{family(h.Addr), 0, 0, 0}  // struct ndtmsg
	q := nl.NewNetlinkRequest(unix.RTM_GETNEIGHTBL, unix.NLM_F_DUMP)
	q.AddRawData(header)
	parts, err := q.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWNEIGHTBL)
	if err != nil || len(parts) == 0 {
		return 0, 0
	}
	attributes, _ := nl.ParseRouteAttr(parts[0][len(header):]) // The other parts describe interfaces.
	for _, a := range attributes {
		switch a.Attr.Type {
		case thresh3:
			most = binary.NativeEndian.Uint32(a.Value)
		case config:
			count = binary.NativeEndian.Uint32(a.Value[entriesAt:])
		}
	}
	return count, most
}

// ask returns the body of the answer to q, which the next call overwrites. The kernel answers before the
// request returns, so ask never waits.
func (k *Kernel) ask(q *nl.NetlinkRequest) ([]byte, error) {
	if _, err := unix.Write(k.fd, q.Serialize()); err != nil {
		return nil, err
	}
	n, _, err := unix.Recvfrom(k.fd, k.answer[:], unix.MSG_DONTWAIT)
	if err != nil {
		return nil, err
	}
	body := k.answer[unix.SizeofNlMsghdr:n]
	code := -int32(binary.NativeEndian.Uint32(body)) // An acknowledgement is an error with the code 0.
	if binary.NativeEndian.Uint16(k.answer[4:]) == unix.NLMSG_ERROR && code != 0 {
		return nil, syscall.Errno(code)
	}
	return body, nil
}

func family(a netip.Addr) uint8 {
	if a.Is4() {
		return unix.AF_INET
	}
	return unix.AF_INET6
}
