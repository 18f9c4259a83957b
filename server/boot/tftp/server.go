// Package tftp is a TFTP server that only sends (RFC 1350, RFC 2347 to RFC 2349, RFC 7440;
// design/boot.md#the-servers). The caller decides who gets which file.
//
// The functions in packet.go are pure, and sender.go knows no sockets.
//
// The package uses no library, because a library owns the sockets and the loop of a transfer. The node needs
// both for the MTU, for VRFs, for windows, and to stay silent when it is busy. It follows these rules:
//
//   - A block is at most as large as the MTU of the route allows, because U-Boot and many ROMs drop
//     fragments. Above an MTU of 1,500, larger blocks need boot.tftp-block-size, because a client may ask for
//     more than its own link carries.
//   - Block 0 follows block 65,535, because firmware expects that.
//   - A window has at most 64 blocks and 96 KiB, because it is sent in one burst.
//   - At most 1,032 octets are sent before the first acknowledgement, because the source of a request may be
//     forged.
//   - A repeated request starts no second transfer, because the client would continue only one of them.
//   - A request that is cancelled at once is not recorded, because UEFI asks for the size, cancels, and asks
//     again.
//
// # Speed
//
// This command measures a boot storm, and compares TFTP with dnsmasq:
//
//	sudo go test -tags lab,grpcnotrace ./test/lab -v -run TestBootFiles_Storm -boot-figures
//
// The clients run on the same 2 cores as the servers, and use blocks of 1,468 octets. The ratios to dnsmasq
// are the medians of nine runs, each with 11 turns of each server. The other figures are from one run.
//
//   - TFTP to one client: 1.12 times dnsmasq (0.99 to 1.17).
//   - TFTP to 100 clients: 1.02 times dnsmasq (0.88 to 1.12).
//   - 40 MB at a round trip of 2 ms, which the client adds: 4.1 s with a window of 16, and 60 s without a
//     window.
//   - 500 transfers of 174 kB from the leader, with 5 % loss in each direction: all complete within 30 s,
//     without an election.
//   - New leases, at 300 clients per second: 300 per second before the transfers, and 300 meanwhile.
//
// Without a window, both servers spend most of their time in the kernel, so neither can be much faster. One
// loop for all transfers, as in dnsmasq, is no faster, and would use only one core.
//
// This package is a shell.
package tftp

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// The reasons for which a packet does not reach Server.Serve.
const (
	Busy     = "busy"     // too many requests are in progress, or the server is stopping
	Repeated = "repeated" // the request is in progress
	Invalid  = "invalid"  // the packet is no read request, and belongs to no transfer
)

// ethernet4 and ethernet6 are the largest blocks at an MTU of 1,500.
const ethernet4, ethernet6 = 1468, 1448

// Server answers requests. Its exported fields must not change after the first call of Run.
type Server struct {
	// Serve is called for each read request, in a goroutine of its own. If it calls no method of the Transfer,
	// the client gets no answer, and repeats its request.
	Serve func(*Transfer)
	// Count is called with the reason for each packet that is not served.
	Count func(reason string)
	// Most is the maximum number of calls of Serve in progress.
	Most int
	// Block limits the size of blocks, besides the MTU of the route. If it is 0, blocks fit into Ethernet.
	Block int
	// SinglePort makes transfers use the port of the request. They then have no windows, because somebody who
	// forges a source knows that port, and could have a whole window sent for each forged acknowledgement.
	SinglePort bool

	mu      sync.Mutex
	running map[key]*Transfer
	serving int
	// thread is held by the one transfer that has an ownThread, which occupies a processor of the scheduler.
	thread sync.Mutex
}

// key identifies a transfer. With SinglePort, request is empty, because acknowledgements do not name it.
type key struct {
	from    netip.AddrPort
	to      netip.Addr
	request string
}

// Transfer is a read request.
type Transfer struct {
	From netip.AddrPort
	To   netip.Addr // the address that was asked, or after a broadcast, the server's address on that link
	Name string

	arrival
	request request
	server  *Server
	again   atomic.Bool
	inbox   chan []byte // the client's packets, with SinglePort; closed if another request replaces this one
}

// arrival is a packet, and the way on which it came.
type arrival struct {
	key
	socket    *net.UDPConn
	device    int // the index of the device that answers must use, or 0
	broadcast bool
}

// Run serves the requests on c until ctx is done. It returns when the transfers have ended too, and closes c.
// device is the index of the VRF to which c is bound, or 0. Run may be called for several sockets at once.
func (s *Server) Run(ctx context.Context, c *net.UDPConn, device int) {
	var transfers sync.WaitGroup
	transfers.Add(1)
	stop := context.AfterFunc(ctx, func() {
		s.mu.Lock() // No transfer begins after this.
		transfers.Done()
		s.mu.Unlock()
		transfers.Wait()
		_ = c.Close()
	})
	defer stop()
	for b, control := make([]byte, 2048), make([]byte, 128); ; {
		n, m, _, from, err := c.ReadMsgUDPAddrPort(b, control)
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err == nil {
			a := arrival{key: key{from: from, request: string(b[:n])}, socket: c, device: device}
			a.locate(control[:m])
			s.mu.Lock()
			reason := s.dispatch(ctx, a, &transfers)
			s.mu.Unlock()
			if reason != "" {
				s.Count(reason)
			}
		}
	}
}

// dispatch starts a transfer or passes a packet to it, or else returns the reason. The caller holds s.mu.
func (s *Server) dispatch(ctx context.Context, a arrival, transfers *sync.WaitGroup) (reason string) {
	k, packet := a.key, []byte(a.request)
	if s.SinglePort {
		k.request = ""
	}
	old := s.running[k]
	switch op := operation(packet); {
	case !a.to.IsValid() || a.to.IsMulticast() || a.from.Addr().IsUnspecified() || a.from.Port() == 0:
		return Invalid
	case op != opRead && op != opWrite: // An answer could start an endless exchange with another server.
		if old == nil || len(old.inbox) == cap(old.inbox) {
			return Invalid
		}
		old.inbox <- packet[:min(len(packet), header)]
		return ""
	case old != nil && old.key == a.key:
		old.again.Store(true)
		return Repeated
	case ctx.Err() != nil || s.serving >= s.Most:
		return Busy
	}
	r, refusal := parse(packet)
	if refusal != "" {
		a.refuse(refusal)
		return Invalid
	}
	if old != nil {
		close(old.inbox)
	}
	t := &Transfer{From: a.from, To: a.to, Name: r.name, arrival: a, request: r, server: s}
	if s.SinglePort {
		t.inbox = make(chan []byte, 8)
	}
	if s.running == nil {
		s.running = map[key]*Transfer{}
	}
	s.running[k] = t
	s.serving++
	transfers.Go(func() {
		s.Serve(t)
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.serving--; s.running[k] == t {
			delete(s.running, k)
			if t.again.Load() { // The client has ended this transfer, and has already asked for the next.
				s.dispatch(ctx, a, transfers)
			}
		}
	})
	return ""
}

// NotFound tells the client that there is no such file, which makes it give up.
func (t *Transfer) NotFound() {
	t.again.Store(false)
	t.refuse(notFound)
}

// Send sends content of a size, until ctx is done. It calls pace before each block, with the size of the
// packet. If the error comes from content or pace, the client is told that the transfer is aborted.
func (t *Transfer) Send(ctx context.Context, content io.Reader, size int64, pace func(int) error) error {
	c, block, err := t.dial()
	if err != nil {
		return err
	}
	defer c.Close()
	s, window := sender{wire: newOwnPort(c), pace: pace, again: &t.again}, windowMax
	if t.server.SinglePort {
		_ = c.Close() // It was needed for the MTU.
		s.wire, window = sharedPort{t, ctx}, 1
	} else if runtime.GOMAXPROCS(0) > 1 && t.server.thread.TryLock() {
		defer t.server.thread.Unlock()
		if own, err := newOwnThread(ctx, c); err == nil {
			defer unix.Close(own.fd)
			s.wire = own
		}
	}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	frame := ethernet4 // A client may ask for more than its own link carries.
	if t.To.Is6() {
		frame = ethernet6
	}
	block = min(block, cmp.Or(t.server.Block, frame))
	if s.terms = t.request.negotiate(size, block, window); t.request.netascii {
		content = &netascii{text: content}
	}
	switch err = s.run(content, size); {
	case err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, errUnanswered) && t.broadcast:
		return ErrDeclined
	case err != nil && !slices.Contains([]error{ErrDeclined, errCancelled, s.gone()}, err):
		s.wire.send([]byte(aborted))
	}
	return err
}
