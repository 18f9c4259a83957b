package bootserver

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"syscall"

	"port67/server/boot/tftp"
	"port67/server/listen/ports"
)

const tftpPort = 69

// place holds the addresses and ports at which a node listens.
type place struct {
	host4, host6 string
	tftp, http   int
}

// sockets holds the sockets of one VRF.
type sockets struct {
	at  place
	udp []*net.UDPConn
	tcp net.Listener
}

// open opens all sockets in the VRF with an index, or none. 0 is the default VRF.
func (p place) open(vrf int) (s sockets, err error) {
	prepare := func(c syscall.RawConn) error {
		if vrf == 0 {
			return nil
		}
		return errors.Join(ports.Share(c), ports.BindToDevice(c, vrf))
	}
	s.at = p
	for _, at := range [][2]string{{"udp4", p.host4}, {"udp6", p.host6}} {
		c, err := tftp.Listen(at[0], net.JoinHostPort(at[1], strconv.Itoa(p.tftp)), prepare)
		if at[0] == "udp6" && (errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EADDRNOTAVAIL)) {
			continue
		} else if err != nil {
			s.close()
			return s, err
		}
		s.udp = append(s.udp, c)
	}
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error { return prepare(c) }}
	config.SetMultipathTCP(false) // Some kernels cannot bind such a socket to a device.
	s.tcp, err = config.Listen(context.Background(), "tcp", net.JoinHostPort(p.host4, strconv.Itoa(p.http)))
	if err != nil {
		s.close()
	}
	return s, err
}

func (s *sockets) close() {
	for _, c := range s.udp {
		_ = c.Close()
	}
	if s.tcp != nil {
		_ = s.tcp.Close()
	}
	s.udp, s.tcp = nil, nil
}

// sharePorts lets the sockets of other VRFs use the same ports. A second node still cannot open these ports.
func (s *sockets) sharePorts() {
	all := []syscall.Conn{s.tcp.(syscall.Conn)}
	for _, c := range s.udp {
		all = append(all, c)
	}
	for _, c := range all {
		raw, _ := c.SyscallConn() // It never fails.
		_ = ports.Share(raw)      // After an error, open fails.
	}
}

// followVRFs runs sockets in each served VRF, because the default VRF's sockets usually receive nothing from
// there (see package server/listen). running holds the function that stops the sockets of each VRF.
func (s *Server) followVRFs(ctx context.Context, running map[int]func(),
	run func(ctx context.Context, on sockets, vrf int),
) {
	if s.tcp == nil || s.opt.VRFs == nil {
		return
	}
	served := s.opt.VRFs()
	for vrf, stop := range running {
		if !slices.Contains(served, vrf) {
			stop()
			delete(running, vrf)
		}
	}
	for _, vrf := range served {
		if vrf == 0 || running[vrf] != nil {
			continue
		}
		s.sharePorts()
		on, err := s.at.open(vrf)
		if err != nil {
			s.opt.Log.Warn("boot files are not served in a VRF: check that ports 69 and 6780 are free there, "+
				"and that the kernel is Linux 5.0 or later",
				"device", vrf, "error", err)
			continue
		}
		until, stop := context.WithCancel(ctx)
		running[vrf] = stop
		run(until, on, vrf)
	}
}
