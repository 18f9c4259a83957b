package listen

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"port67/internal/wallclock"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/rarp"
)

// RARPOptions configure when RARP requests (RFC 903) are received and how they are served. The zero value
// disables RARP.
type RARPOptions struct {
	// Wanted reports whether any device could be answered. It is polled at the interval Every, by default
	// every second. The socket is closed while Wanted returns false.
	Wanted func() bool
	Every  time.Duration
	// Serve processes one frame and sends its reply. It is called from one goroutine, and the frame's octets
	// are overwritten after it returns.
	Serve func(context.Context, server.RARPFrame) outcome.Outcome
}

const (
	// wantedEvery is the interval at which the configuration is polled.
	wantedEvery = time.Second
	// rarpOctetsMax is the number of octets read from a frame; the rest is padding.
	rarpOctetsMax = 128
)

var (
	// errNoRaw means that this process is not permitted to send raw frames.
	errNoRaw = errors.New("cannot send raw frames: give port67d CAP_NET_RAW")
	// errReadsFail means that every read from a socket fails.
	errReadsFail = errors.New("too many errors in a row")
)

// runRARP serves RARP while it is wanted, until ctx ends. If the socket cannot be opened or read, runRARP
// warns once and keeps retrying.
func (l *Listener) runRARP(ctx context.Context) {
	o := l.opt.RARP
	if o.Every <= 0 {
		o.Every = wantedEvery
	}
	warned := false
	for {
		if o.Wanted() {
			err := l.hearRARP(ctx, &o)
			if err != nil && !warned {
				l.opt.Log.Warn("cannot answer RARP requests", "error", err,
					"remedy", rawRemedy+", or remove rarp: on from the configuration")
			}
			warned = err != nil
		} else {
			warned = false
		}
		if !wallclock.Wait(ctx, o.Every) {
			return
		}
	}
}

// hearRARP opens a socket and serves its frames until RARP is not wanted any more or ctx ends.
func (l *Listener) hearRARP(ctx context.Context, o *RARPOptions) error {
	if l.raw == nil {
		return errNoRaw
	}
	s, err := openRARP()
	if err != nil {
		return err
	}
	defer s.file.Close()
	l.opt.Log.Info("listening for RARP", "interfaces", l.links.now().servedNames())
	// Wake the reader, which checks ctx after it has set its own deadline.
	defer context.AfterFunc(ctx, func() { _ = s.file.SetReadDeadline(time.Unix(1, 0)) })()
	for ctx.Err() == nil && o.Wanted() {
		if err := s.file.SetReadDeadline(time.Now().Add(o.Every)); err != nil {
			return wrapError("RARP socket", err)
		}
		if err := l.readRARP(ctx, s, o); err != nil {
			return err
		}
	}
	l.opt.Log.Info("stopped listening for RARP")
	return nil
}

// rarpSocket receives the RARP frames of all interfaces. One socket is enough, because the kernel reports the
// interface (or VLAN interface) of each frame, and interfaces can come and go without any action.
type rarpSocket struct {
	file      *os.File
	conn      syscall.RawConn
	octets    [rarpOctetsMax]byte
	control   [256]byte
	overflows uint32 // the kernel's last drop count
}

// openRARP opens the socket. It binds last, so that every frame has a timestamp.
func openRARP() (*rarpSocket, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, wrapError("RARP socket", err)
	}
	s := &rarpSocket{file: os.NewFile(uintptr(fd), "rarp")}
	for _, option := range []int{unix.SO_TIMESTAMPNS, unix.SO_RXQ_OVFL} {
		if err == nil {
			err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, option, 1)
		}
	}
	if err == nil {
		err = unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: networkOrder(rarp.EtherType)})
	}
	if err == nil {
		s.conn, err = s.file.SyscallConn()
	}
	if err != nil {
		_ = s.file.Close()
		return nil, wrapError("RARP socket", err)
	}
	return s, nil
}

// readRARP serves frames until the deadline of s.
func (l *Listener) readRARP(ctx context.Context, s *rarpSocket, o *RARPOptions) error {
	for errorsInRow := 0; ctx.Err() == nil; {
		var n, nControl int
		var from unix.Sockaddr
		var failed error
		err := s.conn.Read(func(fd uintptr) bool {
			n, nControl, _, from, failed = unix.Recvmsg(int(fd), s.octets[:], s.control[:], 0)
			return !errors.Is(failed, unix.EAGAIN)
		})
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return nil
		case err != nil:
			return wrapError("reading RARP", err)
		case failed != nil:
			l.opt.Observer.Dropped(DropReadError)
			if errorsInRow++; errorsInRow > readErrorsMax {
				return wrapError("reading RARP", errors.Join(errReadsFail, failed))
			}
			continue
		}
		errorsInRow = 0
		heard := l.readControl(s.control[:nControl], &s.overflows).at
		in, drop := l.describeRARP(from)
		if drop != "" {
			l.opt.Observer.Dropped(drop)
			continue
		}
		in.Octets, in.Heard = s.octets[:n], heard
		l.serveRARP(ctx, o, &in)
	}
	return nil
}

// describeRARP returns the interface on which a frame arrived, or the reason to drop the frame (RP-013).
func (l *Listener) describeRARP(from unix.Sockaddr) (in server.RARPFrame, drop string) {
	ingress, drop := l.links.now().ingressOf(from)
	if drop != "" {
		return in, drop
	}
	if !ingress.ethernet {
		return in, DropNotServed
	}
	return server.RARPFrame{
		Own: ingress.mac,
		Ingress: dhcp.Ingress{
			IfIndex: ingress.index, Interface: ingress.name, Local: ingress.local, Prefixes: ingress.prefixes,
		},
	}, ""
}

// serveRARP serves one frame. A panic loses only that frame.
func (l *Listener) serveRARP(ctx context.Context, o *RARPOptions, in *server.RARPFrame) {
	began := time.Now()
	defer func() {
		cause := recover()
		if cause == nil {
			return
		}
		l.logPanic("a RARP frame", cause, in.Ingress.Interface, in.Octets)
		l.opt.Observer.Ended(dhcp.Kind{Family: dhcp.RARP}, outcome.Panicked, time.Since(began))
	}()
	o.Serve(ctx, *in)
}

// SendRARP sends a frame on the interface with the given index (server.SenderRARP). It blocks only briefly,
// if the send buffer is full.
func (l *Listener) SendRARP(ctx context.Context, ifIndex int, frame []byte) error {
	out, ok := l.links.now().byIndex[ifIndex]
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case l.raw == nil:
		return errNoRaw
	case !ok:
		return wrapError(fmt.Sprintf("RARP reply on interface %d", ifIndex), errNoLink)
	}
	at := unix.SockaddrLinklayer{Protocol: networkOrder(rarp.EtherType), Ifindex: ifIndex, Halen: 6}
	copy(at.Addr[:], frame) // A frame begins with its destination.
	if err := l.rawOut.send(ctx, func(fd int) error { return unix.Sendto(fd, frame, 0, &at) }); err != nil {
		return wrapError("RARP reply on "+out.name, err)
	}
	return nil
}

var _ server.SenderRARP = (*Listener)(nil)
