package failover

import (
	"io"
	"net"
	"testing"
	"time"
)

// server accepts one connection on loopback and passes it to serve. If serve is nil, only the kernel accepts.
func server(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	if serve != nil {
		go func() {
			if conn, err := l.Accept(); err == nil {
				defer conn.Close()
				serve(conn)
			}
		}()
	}
	return l.Addr().String()
}

// The first server that sends something gets the connection, with all bytes that were written before.
func TestDialFirst_SilentServers(t *testing.T) {
	echo := func(conn net.Conn) { _, _ = io.Copy(conn, conn) }
	for name, c := range map[string]struct {
		servers  []string
		patience time.Duration
		want     int
	}{
		"two hung nodes":          {[]string{server(t, nil), server(t, nil), server(t, echo)}, time.Millisecond, 2},
		"a proxy that hangs up":   {[]string{server(t, func(net.Conn) {}), server(t, echo)}, time.Hour, 1},
		"the first node is there": {[]string{server(t, echo), server(t, echo)}, time.Hour, 0},
	} {
		conn, err := dialFirst(t.Context(), c.servers, c.patience)
		if err != nil {
			t.Fatal(err)
		}
		for _, word := range []string{"hello", "again"} {
			got := make([]byte, len(word))
			if _, err = io.WriteString(conn, word); err == nil {
				_, err = io.ReadFull(conn, got)
			}
			if err != nil || string(got) != word || conn.RemoteAddr().String() != c.servers[c.want] {
				t.Errorf("%s: got %q, %v from %v, want %q from %s", name, got, err, conn.RemoteAddr(), word,
					c.servers[c.want])
			}
		}
		conn.Close()
	}
}
