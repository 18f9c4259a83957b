package listen

import (
	"context"
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"port67/internal/wallclock"
	"port67/server"
)

const (
	// arrivalWait is the time that a request gets to pass from the packet socket to Options.Admit.
	arrivalWait = 400 * time.Millisecond
	// arrivalBuffer is the size of the packet socket's buffer. The kernel copies no request while it is full, so
	// a busy node examines only a sample.
	arrivalBuffer = 64 << 10
	// calmFor is the time after the kernel has dropped requests by itself in which no arrival counts.
	calmFor = 5 * time.Second
)

// openArrivals opens the packet sockets that see requests in front of the machine's firewall. Without
// CAP_NET_RAW there are none, and open has warned about that.
func (l *Listener) openArrivals() {
	whole := unix.SockFilter{Code: end, K: ip6Len + udpLen + payloadMax}
	for etherType, filter := range map[uint16][]unix.SockFilter{
		unix.ETH_P_IP:   toPort4(l.opt.Port),
		unix.ETH_P_IPV6: slices.Concat(require(loadByte, 6, protocolUDP), require(loadHalf, ip6Len+2, serverPort6)),
	} {
		fd, err := openFiltered(etherType, append(filter, whole))
		if err != nil {
			continue
		}
		if errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, arrivalBuffer),
			unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1),
			unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_AUXDATA, 1)) != nil {
			_ = unix.Close(fd)
			continue
		}
		l.arrivals = append(l.arrivals, os.NewFile(uintptr(fd), "arrivals"))
	}
}

// watchArrivals passes the requests of a packet socket to Options.Arrived until ctx ends. It passes only
// those that Options.Admit must have had by then, unless the machine has dropped them.
func (l *Listener) watchArrivals(ctx context.Context, socket *os.File) {
	raw, _ := socket.SyscallConn() // It fails only for a nil file.
	defer context.AfterFunc(ctx, func() { _ = socket.SetReadDeadline(time.Unix(1, 0)) })()
	octets := make([]byte, ip6Len+udpLen+payloadMax)
	for before := l.reception(); ctx.Err() == nil; {
		// A node in a storm has no time for arrivals that would not count.
		if rest := l.untilCalm(); rest > 0 {
			wallclock.Sleep(ctx, min(rest, calmFor))
			continue
		}
		var list []server.Datagram
		waited := false
		if raw.Read(func(fd uintptr) (got bool) {
			list, got = l.readArrivals(int(fd), octets)
			waited = waited || !got
			return got
		}) != nil {
			return
		}
		read, began := l.reception(), time.Now()
		if waited {
			before = read
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(arrivalWait):
		}
		if after := l.reception(); time.Since(began) < 2*arrivalWait && l.keepsUp() { // The process was not paused.
			l.passArrivals(slices.DeleteFunc(list, func(in server.Datagram) bool {
				return began.Sub(in.Heard) > 2*arrivalWait || !before.takes(&in) || !after.takes(&in)
			}))
		}
		before = read
	}
}

// passArrivals calls Options.Arrived while no reader has datagrams in its hands. A panic loses only these
// arrivals.
func (l *Listener) passArrivals(list []server.Datagram) {
	l.reading.Lock()
	defer l.reading.Unlock()
	var in server.Datagram
	defer func() {
		if cause := recover(); cause != nil {
			l.logPanic("a datagram", cause, in.Ingress.Interface, in.Payload)
		}
	}()
	for _, in = range list {
		l.opt.Arrived(in)
	}
}

// keepsUp reports whether the readers have read all requests that the kernel had for them.
func (l *Listener) keepsUp() bool {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	for _, one := range l.sockets.open {
		if one.refusing.Load() || one.hasDatagram() {
			return false
		}
	}
	return l.untilCalm() <= 0
}

// untilCalm returns the time until arrivals count again after the kernel has dropped requests.
func (l *Listener) untilCalm() time.Duration {
	return calmFor - time.Since(time.Unix(0, l.overflowed.Load()))
}

// reception says which requests the sockets receive at one moment.
type reception struct {
	links    *table
	served6  []string
	unserved map[string]string
}

func (l *Listener) reception() reception {
	l.sockets.mu.Lock()
	defer l.sockets.mu.Unlock()
	return reception{l.links.now(), l.sockets.served6, l.sockets.unserved4}
}

// takes reports whether a socket receives a request that no firewall drops.
func (r *reception) takes(in *server.Datagram) bool {
	on, src, dst := r.links.byIndex[in.Ingress.IfIndex], in.Ingress.Src.Addr(), in.Ingress.Dst
	switch {
	case on == nil || r.unserved[on.name] != "":
		return false
	case dst.Is6():
		return slices.Contains(r.served6, on.name) &&
			(r.links.local[dst] || slices.Contains(groups6(), dst) && !src.IsUnspecified())
	case r.links.local[dst]:
		return on.served || on.uplink
	}
	// The kernel itself may drop a broadcast from an address of another network.
	return on.served && dst == limitedBroadcast() && src.IsUnspecified()
}

// readArrivals returns the intact requests that wait on a packet socket, and whether any packet waited.
func (l *Listener) readArrivals(fd int, octets []byte) (list []server.Datagram, got bool) {
	var control [controlMax]byte
	for range arrivalBuffer / frameBufferSize * 4 {
		n, nn, _, from, err := unix.Recvmsg(fd, octets, control[:], unix.MSG_DONTWAIT)
		if err != nil {
			break
		}
		got = true
		at, ok := from.(*unix.SockaddrLinklayer)
		if !ok || at.Pkttype > unix.PACKET_MULTICAST {
			continue
		}
		on := l.links.now().byIndex[at.Ifindex]
		if src, dst, payload := datagramIn(octets[:n], checked(control[:nn])); on != nil && payload != nil {
			in := server.Datagram{Payload: slices.Clone(payload), Ingress: on.ingress()}
			in.Heard, in.Ingress.Src, in.Ingress.Dst = l.readControl(control[:nn], nil).at, src, dst
			list = append(list, in)
		}
	}
	return list, got
}

// checked reports whether the kernel has no need to verify the UDP checksum of a packet.
func checked(control []byte) bool {
	all, _ := unix.ParseSocketControlMessage(control) // After an error, the checksum is verified.
	return slices.ContainsFunc(all, func(m unix.SocketControlMessage) bool {
		return m.Header.Level == unix.SOL_PACKET && m.Header.Type == unix.PACKET_AUXDATA && len(m.Data) >= 4 &&
			binary.NativeEndian.Uint32(m.Data)&(unix.TP_STATUS_CSUMNOTREADY|unix.TP_STATUS_CSUM_VALID) != 0
	})
}

// datagramIn returns the addresses and the payload of an IP packet with a UDP datagram. The payload is nil if
// the packet is a fragment, or so damaged that the kernel drops it.
func datagramIn(b []byte, checked bool) (src netip.AddrPort, dst netip.Addr, payload []byte) {
	if len(b) < ip6Len+udpLen {
		return src, dst, nil
	}
	addresses, udp, length := b[8:ip6Len], b[ip6Len:], int(binary.BigEndian.Uint16(b[4:]))
	if b[0]>>4 != 6 {
		addresses, udp, length = b[12:ipLen], b[ipLen:], int(binary.BigEndian.Uint16(b[2:]))-ipLen
		if fold(sum(0, b[:ipLen])) != 0xffff || binary.BigEndian.Uint16(b[6:])&0x3fff != 0 {
			return src, dst, nil
		}
		checked = checked || binary.BigEndian.Uint16(udp[6:]) == 0 // It has no checksum.
	}
	if length < udpLen || length > len(udp) || length != int(binary.BigEndian.Uint16(udp[4:])) ||
		!checked && fold(sum(sum(uint64(protocolUDP+length), addresses), udp[:length])) != 0xffff {
		return src, dst, nil
	}
	from, _ := netip.AddrFromSlice(addresses[:len(addresses)/2])
	dst, _ = netip.AddrFromSlice(addresses[len(addresses)/2:])
	return netip.AddrPortFrom(from, binary.BigEndian.Uint16(udp)), dst, udp[udpLen:length]
}
