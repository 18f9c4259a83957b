package load

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"

	"github.com/mdlayher/packet"
	"golang.org/x/net/ipv4"

	"port67/internal/ippacket"
)

const (
	serverPort = 67
	clientPort = 68
	// room is the buffer size for the answers to all clients of a load. Real clients have one socket each, so
	// they lose no answers when many clients are answered at once.
	room      = 256 << 20
	etherIPv4 = 0x0800
	protoUDP  = 17
)

// datagram is a UDP payload from a server.
type datagram struct {
	from    netip.Addr
	payload []byte
}

// sockets are all sockets that the clients use.
type sockets struct {
	relays []*net.UDPConn
	turn   []int // index of the next server of each relay that sends in turn
	opts   Options
	uni    *ipv4.PacketConn
	uniUDP *net.UDPConn
	raw    *packet.Conn
	ifi    *net.Interface
	// ownFrames makes readRaw accept frames to the interface's own address, for a Probe with that address.
	ownFrames bool

	closing sync.Once
}

func openSockets(o Options) (s *sockets, err error) {
	s = &sockets{opts: o, turn: make([]int, len(o.Relays))}
	if o.Send != nil {
		return s, nil
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	for _, r := range o.Relays {
		conn, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(r.GIAddr, serverPort)))
		if err != nil {
			return s, fmt.Errorf("relay agent %v: %w", r.GIAddr, err)
		}
		s.relays = append(s.relays, conn)
		if err := setRoom(conn); err != nil {
			return s, fmt.Errorf("relay agent %v: %w", r.GIAddr, err)
		}
	}
	if !o.NoUnicast {
		if err := s.openUnicast(); err != nil {
			return s, err
		}
	}
	if o.Interface != "" {
		return s, s.openRaw(o.Interface)
	}
	return s, nil
}

func (s *sockets) openUnicast() error {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{Port: clientPort})
	if err != nil {
		return err
	}
	s.uniUDP, s.uni = conn, ipv4.NewPacketConn(conn)
	if err := s.uni.SetControlMessage(ipv4.FlagDst, true); err != nil {
		return fmt.Errorf("clients' port: %w", err)
	}
	return setRoom(conn)
}

func (s *sockets) openRaw(name string) error {
	ifi, err := net.InterfaceByName(name)
	if err != nil {
		return fmt.Errorf("interface %s: %w", name, err)
	}
	s.ifi = ifi
	if s.raw, err = packet.Listen(ifi, packet.Raw, etherIPv4, nil); err != nil {
		return fmt.Errorf("interface %s: %w", name, err)
	}
	return nil
}

// close may be called twice.
func (s *sockets) close() error {
	var errs []error
	s.closing.Do(func() {
		for _, c := range s.relays {
			errs = append(errs, c.Close())
		}
		if s.uniUDP != nil {
			errs = append(errs, s.uniUDP.Close())
		}
		if s.raw != nil {
			errs = append(errs, s.raw.Close())
		}
	})
	return errors.Join(errs...)
}

// run reads all sockets into heard until ctx ends or a socket fails, and closes them.
func (s *sockets) run(ctx context.Context, heard chan<- datagram) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var readers []func(chan<- datagram, <-chan struct{}) error
	for _, c := range s.relays {
		readers = append(readers, func(h chan<- datagram, done <-chan struct{}) error {
			return readRelay(c, h, done)
		})
	}
	if s.uni != nil {
		readers = append(readers, s.readUnicast)
	}
	if s.raw != nil {
		readers = append(readers, s.readRaw)
	}
	var group sync.WaitGroup
	errs := make([]error, len(readers))
	for i, read := range readers {
		group.Go(func() {
			defer cancel()
			if err := read(heard, ctx.Done()); ctx.Err() == nil {
				errs[i] = err
			} // Otherwise the error comes from closing the socket.
		})
	}
	<-ctx.Done()
	closed := s.close()
	group.Wait()
	return errors.Join(append(errs, closed)...)
}

func pass(h chan<- datagram, done <-chan struct{}, from netip.Addr, payload []byte) {
	select {
	case h <- datagram{from: from.Unmap(), payload: append([]byte(nil), payload...)}:
	case <-done:
	}
}

func readRelay(c *net.UDPConn, h chan<- datagram, done <-chan struct{}) error {
	b := make([]byte, 1<<16)
	for {
		n, from, err := c.ReadFromUDPAddrPort(b)
		if err != nil {
			return err
		}
		pass(h, done, from.Addr(), b[:n])
	}
}

// readUnicast receives the datagrams to a client's own address. readRaw receives the broadcasts.
func (s *sockets) readUnicast(h chan<- datagram, done <-chan struct{}) error {
	b := make([]byte, 1<<16)
	for {
		n, control, from, err := s.uni.ReadFrom(b)
		if err != nil {
			return err
		}
		if udp, ok := from.(*net.UDPAddr); ok && (control == nil || !control.Dst.Equal(net.IPv4bcast)) {
			pass(h, done, udp.AddrPort().Addr(), b[:n])
		}
	}
}

// readRaw receives broadcasts, and frames to the clients' hardware addresses. It ignores frames to the
// interface's own address, which the kernel delivers to readUnicast.
func (s *sockets) readRaw(h chan<- datagram, done <-chan struct{}) error {
	b := make([]byte, 1<<16)
	for {
		n, _, err := s.raw.ReadFrom(b)
		if err != nil {
			return err
		}
		if from, payload, ok := s.parseFrame(b[:n]); ok {
			pass(h, done, from, payload)
		}
	}
}

func (s *sockets) parseFrame(b []byte) (from netip.Addr, payload []byte, ok bool) {
	if len(b) < 14+20+8 || !s.ownFrames && string(b[:6]) == string(s.ifi.HardwareAddr) ||
		binary.BigEndian.Uint16(b[12:]) != etherIPv4 {
		return from, nil, false
	}
	ip := b[14:]
	header := int(ip[0]&15) * 4
	if ip[9] != protoUDP || header < 20 || len(ip) < header+8 {
		return from, nil, false
	}
	udp := ip[header:]
	size := int(binary.BigEndian.Uint16(udp[4:]))
	if binary.BigEndian.Uint16(udp[2:]) != clientPort || size < 8 || size > len(udp) {
		return from, nil, false
	}
	return netip.AddrFrom4([4]byte(ip[12:16])), udp[8:size], true
}

// send sends a message. If the kernel refuses it, the message is lost and send returns the error.
func (s *sockets) send(p outgoing) error {
	switch {
	case p.relay >= 0 && !p.to.IsValid():
		return s.relay(p)
	case s.opts.Send != nil:
		return s.opts.Send(p.from, p.to, p.payload)
	case p.to.IsValid():
		_, err := s.uni.WriteTo(p.payload, &ipv4.ControlMessage{Src: p.from.AsSlice()},
			&net.UDPAddr{IP: p.to.AsSlice(), Port: serverPort})
		return err
	case s.raw != nil:
		frame := broadcastFrame(p.hw, p.payload)
		_, err := s.raw.WriteTo(frame, &packet.Addr{HardwareAddr: broadcastHW()})
		return err
	}
	return errors.New("a direct client needs an interface")
}

func (s *sockets) relay(p outgoing) error {
	r := s.opts.Relays[p.relay]
	servers := r.Servers
	if r.InTurn {
		i := s.turn[p.relay] % len(servers)
		s.turn[p.relay]++
		servers = servers[i : i+1]
	}
	var failed error
	for _, a := range servers {
		var err error
		if s.opts.Send != nil {
			err = s.opts.Send(r.GIAddr, a, p.payload)
		} else {
			_, err = s.relays[p.relay].WriteToUDPAddrPort(p.payload, netip.AddrPortFrom(a, serverPort))
		}
		failed = cmp.Or(err, failed)
	}
	return failed
}

func broadcastHW() net.HardwareAddr { return net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff} }

// broadcastFrame wraps payload in a broadcast from a client without an address: Ethernet, IPv4 and UDP
// headers with their checksums.
func broadcastFrame(hw [6]byte, payload []byte) []byte {
	b := make([]byte, 0, 14+20+8+len(payload))
	b = append(b, broadcastHW()...)
	b = append(b, hw[:]...)
	b = binary.BigEndian.AppendUint16(b, etherIPv4)
	return ippacket.Append(b, netip.AddrPortFrom(netip.IPv4Unspecified(), clientPort),
		netip.AddrPortFrom(netip.AddrFrom4([4]byte{255, 255, 255, 255}), serverPort), payload)
}
