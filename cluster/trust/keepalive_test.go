package trust

import (
	"context"
	"crypto/sha256"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"port67/test/testenv"
)

// linked returns both ends of a connection between two nodes.
func linked(t *testing.T) (caller net.Conn, called *Conn) {
	t.Helper()
	a := newAuthority(t, cluster)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := NewPort(newIdentity(t, a, node("n1"), a), listener, func(Identity, string) error { return nil })
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	caller, err = newIdentity(t, a, node("n2"), a).Dial(ctx, listener.Addr().String(), "n1", ProtoRaft)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = caller.Close() })
	accepted, err := p.Raft().Accept()
	if err != nil {
		t.Fatal(err)
	}
	return caller, accepted.(*Conn)
}

// The connection to a peer that acknowledges nothing is closed, whether or not there is data to send.
func TestSilence_ADeadPeerIsNoticed(t *testing.T) {
	for name, idle := range map[string]bool{"there is something to send": false, "idle": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			caller, called := linked(t)
			deafen(t, called.NetConn().(*closeWatch).Conn.(*net.TCPConn))
			if !idle {
				if _, err := caller.Write([]byte("hello")); err != nil {
					t.Fatal(err)
				}
			}
			began := time.Now()
			if err := caller.SetReadDeadline(began.Add(30 * time.Second)); err != nil {
				t.Fatal(err)
			}
			_, err := caller.Read(make([]byte, 1))
			if took := time.Since(began); err == nil || took > 5*ackTimeout {
				t.Errorf("given up after %v: %v", took, err)
			}
		})
	}
}

// deafen makes the kernel drop everything that arrives on a connection.
func deafen(t *testing.T, c *net.TCPConn) {
	t.Helper()
	testenv.NeedRoot(t) // Only privileged processes may attach a filter to a TCP socket.
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	drop := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
	var refused error
	err = raw.Control(func(fd uintptr) {
		refused = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
			&unix.SockFprog{Len: 1, Filter: &drop})
	})
	if err != nil || refused != nil {
		t.Fatal(err, refused)
	}
}

// A peer that reads nothing for longer than the timeout for dead peers, as while it writes a snapshot to a
// slow disk, still gets all data.
func TestSilence_ASlowReaderIsNone(t *testing.T) {
	conn, reader := linked(t)
	snapshot := make([]byte, 32<<20) // More than the kernel's buffers hold.
	for i := range snapshot {
		snapshot[i] = byte(i >> 10)
	}
	sent := make(chan error, 1)
	go func() {
		_, err := conn.Write(snapshot)
		sent <- err
	}()
	select {
	case err := <-sent:
		t.Fatalf("sent before anybody read: %v", err)
	case <-time.After(2 * ackTimeout):
	}
	sum := sha256.New()
	if n, err := io.CopyN(sum, reader, int64(len(snapshot))); err != nil {
		t.Fatalf("%d octets of %d arrived: %v", n, len(snapshot), err)
	}
	if want := sha256.Sum256(snapshot); [32]byte(sum.Sum(nil)) != want {
		t.Error("other octets arrived than were sent")
	}
	if err := <-sent; err != nil {
		t.Errorf("sent: %v", err)
	}
}

func TestSilence_Lasts(t *testing.T) {
	type look struct {
		unacked uint32
		probes  uint8
		heard   uint32 // milliseconds ago
		want    time.Duration
	}
	for name, looks := range map[string][]look{ // The checks are one second apart.
		"idle for long":                      {{0, 0, 60_000, 0}, {0, 0, 61_000, 0}},
		"idle, then sent, and acknowledged":  {{0, 0, 60_000, 0}, {1, 0, 61_000, 0}, {0, 0, 500, 0}},
		"sent, and nothing comes back":       {{9, 0, 60_000, 0}, {9, 0, 61_000, time.Second}, {9, 0, 62_000, 2 * time.Second}},
		"sends on, and is acknowledged":      {{9, 0, 10, 0}, {9, 0, 10, 0}, {9, 0, 10, 0}},
		"does not read, and says so":         {{0, 0, 900, 0}, {0, 1, 1900, 0}, {0, 0, 800, 0}, {0, 0, 1800, 0}},
		"does not read, and is gone":         {{0, 1, 900, 0}, {0, 2, 1900, time.Second}, {0, 2, 2900, 2 * time.Second}},
		"gone, and back before it was ended": {{9, 0, 900, 0}, {9, 0, 1900, time.Second}, {9, 0, 10, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			var s ackWatch
			now := time.Unix(1000, 0)
			for i, l := range looks {
				now = now.Add(time.Second)
				info := unix.TCPInfo{Unacked: l.unacked, Probes: l.probes, Last_ack_recv: l.heard}
				if got := s.overdueFor(&info, now); got != l.want {
					t.Errorf("look %d: silent for %v, want %v", i, got, l.want)
				}
			}
		})
	}
}
