package tftp

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"
)

// rig is a server on loopback, and a client. Each file contains its name, and the file "missing" is missing.
type rig struct {
	*testing.T
	client  *net.UDPConn
	server  netip.AddrPort
	counted chan string
	last    string // the packet that a slow test may get again
}

func (r *rig) must(err error) {
	if r.Helper(); err != nil {
		r.Fatal(err)
	}
}

// start runs s on all addresses of network. The client sends its requests to asked.
func start(t *testing.T, s *Server, network, asked string) *rig {
	r := &rig{T: t, counted: make(chan string, 100)}
	s.Count = func(reason string) { r.counted <- reason }
	s.Serve = func(x *Transfer) {
		if x.Name == "missing" {
			x.NotFound()
			return
		}
		_ = x.Send(t.Context(), strings.NewReader(x.Name), int64(len(x.Name)), func(int) error { return nil })
	}
	c, err := Listen(network, ":0", func(syscall.RawConn) error { return nil })
	if err != nil && network == "udp6" {
		return nil
	}
	r.must(err)
	ran, end := context.WithCancel(context.Background())
	go func() { s.Run(t.Context(), c, 0); end() }()
	r.server = netip.AddrPortFrom(netip.MustParseAddr(asked), c.LocalAddr().(*net.UDPAddr).AddrPort().Port())
	r.client, err = net.ListenUDP(network, &net.UDPAddr{IP: map[string]net.IP{"udp4": {127, 0, 0, 1}}[network]})
	r.must(err)
	t.Cleanup(func() { <-ran.Done(); r.must(r.client.Close()) })
	return r
}

func (r *rig) send(to netip.AddrPort, packet []byte) {
	_, err := r.client.WriteToUDPAddrPort(packet, to)
	r.must(err)
}

// expect returns the source of the next packet, which must be want.
func (r *rig) expect(want []byte) netip.AddrPort {
	r.Helper()
	r.must(r.client.SetReadDeadline(time.Now().Add(20 * time.Second)))
	for b := make([]byte, 2048); ; {
		n, from, err := r.client.ReadFromUDPAddrPort(b)
		if got := string(b[:n]); got == string(want) {
			r.last = got
			return from
		} else if err != nil || got != r.last {
			r.Fatalf("got %q, %v; want %q", got, err, want)
		}
	}
}

func (r *rig) counts(want string) {
	if r.Helper(); <-r.counted != want {
		r.Fatalf("the packet was not counted as %s", want)
	}
}

func TestServer_AnswersFromTheAddressThatWasAsked(t *testing.T) {
	for _, single := range []bool{false, true} {
		for _, c := range [][3]string{
			{"udp4", "127.0.0.67", "127.0.0.67"}, {"udp4", "127.255.255.255", "127.0.0.1"}, {"udp6", "::1", "::1"},
		} {
			r := start(t, &Server{Most: 9, Block: 600, SinglePort: single}, c[0], c[1])
			if r == nil {
				continue // The kernel has no IPv6.
			}
			r.send(r.server, packetOf(opRead, "a\n|NetASCII|blksize|1468|windowsize|4|"))
			from := r.expect(packetOf(opOptions, "blksize|600|windowsize|"+map[bool]string{false: "4|", true: "1|"}[single]))
			if from.Addr().String() != c[2] || (from.Port() == r.server.Port()) != single {
				t.Errorf("a request to %v, single port %t: answered from %v", r.server, single, from)
			}
			r.send(from, packetOf(opAck, "||"))
			r.expect(packetOf(opData, "|\x01a\r\n"))
		}
	}
}

func TestServer_RefusesOrStaysSilent(t *testing.T) {
	r := start(t, &Server{Most: 9}, "udp4", "127.0.0.67")
	for _, silent := range [][]byte{{}, {1}, packetOf(opAck, "||"), []byte(illegal)} {
		r.send(r.server, silent)
		r.counts(Invalid)
	}
	r.send(netip.AddrPortFrom(netip.MustParseAddr("127.255.255.255"), r.server.Port()), packetOf(opRead, "a|mail|"))
	r.counts(Invalid)
	r.send(r.server, packetOf(opWrite, "a|octet|"))
	r.expect(packetOf(opError, "|\x02read only|"))
	r.send(r.server, packetOf(opRead, "missing|octet|"))
	if from := r.expect(packetOf(opError, "|\x01file not found|")); from != r.server {
		t.Errorf("refused from %v, want %v", from, r.server)
	}
}

func TestServer_RepeatedRequestStartsNoTransfer(t *testing.T) {
	for _, single := range []bool{false, true} {
		r := start(t, &Server{Most: 1, SinglePort: single}, "udp4", "127.0.0.1")
		ask := packetOf(opRead, "a|octet|tsize|0|timeout|10|")
		r.send(r.server, ask)
		from := r.expect(packetOf(opOptions, "tsize|1|timeout|10|"))
		r.send(r.server, ask)
		r.counts(Repeated)
		r.send(r.server, packetOf(opRead, "b|octet|"))
		r.counts(Busy)
		r.send(from, packetOf(opAck, "||"))
		r.expect(packetOf(opData, "|\x01a"))
	}
}

// Boot ROMs use one port for all their requests, and may not end a transfer before they begin the next.
func TestServer_OnePortAsksAgainAndAgain(t *testing.T) {
	for _, single := range []bool{false, true} {
		r := start(t, &Server{Most: 99, SinglePort: single}, "udp4", "127.0.0.1")
		r.send(r.server, packetOf(opRead, "bb|octet|tsize|0|timeout|10|"))
		r.expect(packetOf(opOptions, "tsize|2|timeout|10|"))
		for range 200 {
			r.send(r.server, packetOf(opRead, "a|octet|timeout|10|"))
			r.send(r.expect(packetOf(opOptions, "timeout|10|")), packetOf(opError, "|\x08|"))
			for len(r.counted) > 0 {
				<-r.counted
			}
		}
	}
}

func TestServer_RestartedMachineBeginsAnew(t *testing.T) {
	r := start(t, &Server{Most: 9}, "udp4", "127.0.0.1")
	ask, options := packetOf(opRead, "a|octet|tsize|0|"), packetOf(opOptions, "tsize|1|")
	r.send(r.server, ask)
	r.send(r.expect(options), packetOf(opAck, "||"))
	r.expect(packetOf(opData, "|\x01a"))
	r.send(r.server, ask)
	r.expect(options)
}
