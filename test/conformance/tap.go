package conformance

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"port67/test/lab"
)

// Patience returns how long to wait for a reply. silence means that no reply is expected.
func Patience(silence bool) time.Duration {
	if silence {
		return time.Second
	}
	return 3 * time.Second
}

// Tap is a packet socket on a host's eth0. It can send any frame, and receives all frames that the server
// sends.
type Tap struct {
	MAC       [6]byte // the interface's address, which relay agents also use
	ServerMAC [6]byte
	// Idle, if set, reports whether the server has nothing to do. Await then recognizes silence within
	// milliseconds.
	Idle func() bool
	eth0 int
	raw  *os.File
}

// Await returns the next value of came, or the zero value if the server at t stays silent. silence means that
// no reply is expected.
func Await[T any](t *Tap, came <-chan T, silence bool) (none T) {
	timeout := time.After(Patience(silence))
	var looks <-chan time.Time
	if t.Idle != nil {
		ticker := time.NewTicker(2 * time.Millisecond)
		defer ticker.Stop()
		looks = ticker.C
		timeout = time.After(10 * time.Second)
	}
	enough := 150
	if silence {
		enough = 4
	}
	for idle := 0; idle < enough || len(came) > 0; {
		select {
		case v := <-came:
			return v
		case <-timeout:
			return none
		case <-looks:
			idle++
			if !t.Idle() {
				idle = 0
			}
		}
	}
	return none
}

// OpenTap opens a socket on eth0 of end, towards the server on eth0 of at.
func OpenTap(end, at *lab.Host) (*Tap, error) {
	t := &Tap{}
	err := at.In(func() error {
		eth0, err := net.InterfaceByName("eth0")
		if err == nil {
			t.ServerMAC = [6]byte(eth0.HardwareAddr)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return t, end.In(t.open)
}

func (t *Tap) open() error {
	eth0, err := net.InterfaceByName("eth0")
	if err != nil {
		return err
	}
	t.MAC, t.eth0 = [6]byte(eth0.HardwareAddr), eth0.Index
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return err
	}
	t.raw = os.NewFile(uintptr(fd), "wire")
	promiscuous := unix.PacketMreq{Ifindex: int32(eth0.Index), Type: unix.PACKET_MR_PROMISC}
	var order [2]byte
	binary.BigEndian.PutUint16(order[:], unix.ETH_P_ALL)
	return errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_AUXDATA, 1),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 4<<20),
		unix.SetsockoptPacketMreq(fd, unix.SOL_PACKET, unix.PACKET_ADD_MEMBERSHIP, &promiscuous),
		unix.Bind(fd, &unix.SockaddrLinklayer{
			Protocol: binary.NativeEndian.Uint16(order[:]), Ifindex: eth0.Index,
		}),
	)
}

// Attract makes the server on host at send its packets for address a to this tap.
func (t *Tap) Attract(ctx context.Context, at *lab.Host, a netip.Addr) error {
	_, err := at.Exec(ctx, "ip", "neigh", "replace", a.String(), "lladdr", net.HardwareAddr(t.MAC[:]).String(),
		"nud", "permanent", "dev", "eth0")
	return err
}

// Send sends a frame on the link.
func (t *Tap) Send(frame []byte) error {
	_, err := t.raw.Write(frame)
	return err
}

// Close closes the socket, which makes Frames return.
func (t *Tap) Close() error { return t.raw.Close() }

// Frames calls see for every frame from the server until the socket is closed. pending means that the frame's
// checksum was offloaded.
func (t *Tap) Frames(see func(frame []byte, pending bool)) {
	b, oob := make([]byte, 4096), make([]byte, 256)
	conn, err := t.raw.SyscallConn()
	for err == nil {
		var n, oobn int
		var received error
		err = conn.Read(func(fd uintptr) bool {
			n, oobn, _, _, received = unix.Recvmsg(int(fd), b, oob, 0)
			return !errors.Is(received, unix.EAGAIN)
		})
		if err == nil && received == nil && n >= etherLen && [6]byte(b[6:]) == t.ServerMAC {
			see(bytes.Clone(b[:n]), sumPending(oob[:oobn]))
		}
	}
}

// sumPending reports whether the kernel has offloaded the checksum of a frame to the interface.
func sumPending(oob []byte) bool {
	messages, err := unix.ParseSocketControlMessage(oob)
	if err != nil {
		return false
	}
	for _, m := range messages {
		if m.Header.Level == unix.SOL_PACKET && m.Header.Type == unix.PACKET_AUXDATA && len(m.Data) >= 4 {
			return binary.NativeEndian.Uint32(m.Data)&unix.TP_STATUS_CSUMNOTREADY != 0
		}
	}
	return false
}
