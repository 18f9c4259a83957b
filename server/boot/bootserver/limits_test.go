package bootserver

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"port67/server/boot"
)

// counted starts a server for 127.0.0.1 and 127.0.0.2, and returns the results that it counts.
func counted(t *testing.T, change func(*Options)) (*Server, chan string) {
	results := make(chan string, 1000)
	return startUntil(t.Context(), t, func(q boot.Request) boot.Answer {
		if q.From.As4()[3] > 2 {
			return boot.Answer{Stranger: true, Refusal: errors.New("stranger")}
		}
		return boot.Answer{}
	}, change, func(o *Options) { o.Count = func(protocol, result string) { results <- protocol + " " + result } }), results
}

func wantResult(t *testing.T, results chan string, want string) {
	t.Helper()
	if got := <-results; got != want {
		t.Fatalf("counted %q, want %q", got, want)
	}
}

// connect opens a connection from 127.0.0.host.
func connect(t *testing.T, s *Server, host int) net.Conn {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(host))}}
	c, err := d.Dial("tcp", s.tcp.Addr().String())
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestTFTP_BusyNodeStaysSilent(t *testing.T) {
	s, results := counted(t, func(*Options) {})
	home := netip.MustParseAddr("127.0.0.1")
	for range transfersPerAddress {
		s.admit(overTFTP, home)
	}
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: home.AsSlice()})
	must(t, err)
	defer c.Close()
	_, err = c.WriteTo([]byte("\x00\x01efi/a.efi\x00octet\x00"), s.udp[0].LocalAddr())
	must(t, err)
	wantResult(t, results, "TFTP busy")
	s.release(home)
	_, err = c.WriteTo([]byte("\x00\x01inner\x00octet\x00"), s.udp[0].LocalAddr())
	must(t, err)
	b := make([]byte, 5)
	n, from, err := c.ReadFrom(b)
	if err != nil || string(b[:n]) != "\x00\x03\x00\x01a" {
		t.Fatalf("the first answer is %q, %v; want block 1", b[:n], err)
	}
	_, err = c.WriteTo([]byte("\x00\x05\x00\x00\x00"), from)
	must(t, err)
}

func TestHTTP_IdleConnectionsDisplaceNoMachine(t *testing.T) {
	s, results := counted(t, func(*Options) {})
	var idle []net.Conn
	for i := range connectionsPerAddress + 1 {
		idle = append(idle, connect(t, s, 2), connect(t, s, 3+i))
	}
	wantResult(t, results, "HTTP busy") // of the machine
	wantResult(t, results, "HTTP busy") // of the strangers
	if got := get(t, s, "inner"); got == "" {
		t.Error("another machine gets no file")
	}
	for _, c := range idle {
		must(t, c.Close())
	}
}

func TestHTTP_MachineThatLeavesIsNotBlamedOnTheNode(t *testing.T) {
	s, results := counted(t, func(o *Options) { o.Rate = 8e6 })
	must(t, os.WriteFile(s.opt.Folder+"/a", make([]byte, 8<<20), 0o644))
	c := connect(t, s, 1)
	_, err := io.WriteString(c, "GET /a HTTP/1.1\r\nHost: node\r\n\r\n")
	must(t, err)
	_, err = io.CopyN(io.Discard, c, 50_000)
	must(t, errors.Join(err, c.Close()))
	wantResult(t, results, "HTTP broken")
	if got := s.Fetches([]string{"127.0.0.1"})[0].GetReason(); got != "the connection was closed" {
		t.Errorf("the reason is %q, want the closed connection", got)
	}
}

// deadlines counts the write deadlines of a response.
type deadlines struct {
	http.ResponseWriter
	set int
}

func (d *deadlines) SetWriteDeadline(time.Time) error { d.set++; return nil }

func TestHTTP_ProgressExtendsTheDeadline(t *testing.T) {
	s, _ := counted(t, func(*Options) {})
	must(t, os.WriteFile(s.opt.Folder+"/a", make([]byte, 10*chunkMax), 0o644))
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, s.tcp.Addr())
	w, r := &deadlines{ResponseWriter: httptest.NewRecorder()}, httptest.NewRequestWithContext(ctx, http.MethodGet, "/a", nil)
	r.RemoteAddr = "127.0.0.1:1"
	if s.readHTTP(ctx, w, r); w.set < 10 {
		t.Errorf("%d deadlines for 10 chunks", w.set)
	}
}

// At a low rate, the turns of all transfers together stay shorter than the patience of firmware.
func TestServer_RoundsStayShort(t *testing.T) {
	for protocol, want := range map[string]int{overTFTP: 166, overHTTP: transfersMax} {
		s := New(Options{Rate: 1e6, Log: slog.New(slog.DiscardHandler)})
		for i := range 2 * transfersMax {
			s.admit(protocol, netip.AddrFrom4([4]byte{10, 67, byte(i >> 8), byte(i)}))
		}
		if round := time.Duration(s.total*s.chunk()*8) * time.Microsecond; s.total != want || round > 3*time.Second {
			t.Errorf("%s: %d transfers, want %d; a round takes %v", protocol, s.total, want, round)
		}
	}
}

// The loopback interface stands for a VRF, because the kernel prefers a socket that is bound to either.
func TestSockets_InAVRF(t *testing.T) {
	lo, err := net.InterfaceByName("lo")
	must(t, err)
	outside, err := place{"127.0.0.1", "::1", 0, 0}.open(0)
	must(t, err)
	defer outside.close()
	at := place{"127.0.0.1", "::1", outside.udp[0].LocalAddr().(*net.UDPAddr).Port, outside.tcp.Addr().(*net.TCPAddr).Port}
	outside.sharePorts()
	if _, err := at.open(0); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a second node opens the ports with %v, want them in use", err)
	}
	s, _ := counted(t, func(*Options) {})
	inner := New(s.opt)
	outside.at, inner.decide, inner.opt.VRFs = at, s.decide, func() []int { return []int{0, lo.Index} }
	inner.sockets = outside
	vrfs, all := map[int]func(){}, new(sync.WaitGroup)
	inner.followVRFs(t.Context(), vrfs, func(ctx context.Context, on sockets, vrf int) {
		for _, c := range on.udp {
			all.Go(func() { inner.newTFTP(ctx).Run(ctx, c, vrf) })
		}
		all.Go(func() { inner.runHTTP(ctx, ctx, on.tcp) })
	})
	if got := get(t, inner, "inner"); len(vrfs) != 1 || !strings.HasPrefix(got, "aaa") {
		t.Errorf("%d VRFs, and %d bytes", len(vrfs), len(got))
	}
	inner.opt.VRFs = func() []int { return nil }
	inner.followVRFs(t.Context(), vrfs, nil)
	all.Wait()
}
