package listen

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"port67/internal/rawudp"
)

// pair returns a quietConn on the loopback interface, and a socket that sends to it.
func pair(t *testing.T) (*quietConn, net.Conn) {
	t.Helper()
	plain, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	c, err := takeFromPoller(plain)
	if err != nil {
		t.Fatal(err)
	}
	client, err := net.Dial("udp4", c.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = c.Close(), client.Close() })
	if err := c.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	return c, client
}

func read(c *quietConn) (string, error) {
	r := rawudp.Receiver{Conn: &c.raw}
	var payloads [batchMax][16]byte
	for i := range payloads {
		r.SetBuffer(i, payloads[i][:])
	}
	if _, err := r.Read(); err != nil {
		return "", err
	}
	return string(payloads[0][:r.Datagram(0).Size]), nil
}

// watchers returns the number of this process's epoll instances that wait for datagrams on the socket of c.
func watchers(t *testing.T, c syscall.Conn) (count int) {
	t.Helper()
	raw, _ := c.SyscallConn()
	var socket unix.Stat_t
	files, err := filepath.Glob("/proc/self/fdinfo/*")
	if err = errors.Join(err, quietControl(raw, func(fd int) error { return unix.Fstat(fd, &socket) })); err != nil {
		t.Fatal(err)
	}
	// An odd event mask includes EPOLLIN.
	entry := regexp.MustCompile(fmt.Sprintf(`events: +\w*[13579bdf] .* ino:%x `, socket.Ino))
	for _, name := range files {
		text, _ := os.ReadFile(name) // The descriptor of the folder is closed by now.
		count += len(entry.FindAll(text, -1))
	}
	return count
}

func TestConn_IsWatchedOnlyWhileTheReaderIsAwake(t *testing.T) {
	c, client := pair(t)
	if got := watchers(t, c); got != 1 {
		t.Errorf("%d epoll instances watch the socket, want only its own", got)
	}
	c.unwatched(func() {
		if got := watchers(t, c); got != 0 {
			t.Errorf("%d epoll instances watch the socket of a sleeping reader, want none", got)
		}
	})
	if c.Sleep(0); watchers(t, c) != 1 {
		t.Error("the socket is not watched after a sleep")
	}
	go func() { _, _ = client.Write([]byte("hello")) }()
	if got, err := read(c); got != "hello" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestConn_ReadEnds(t *testing.T) {
	for want, end := range map[error]func(*quietConn) error{
		net.ErrClosed:          (*quietConn).Close,
		os.ErrDeadlineExceeded: func(c *quietConn) error { return c.SetReadDeadline(time.Unix(1, 0)) },
	} {
		c, _ := pair(t)
		go func() { _ = end(c) }()
		if _, err := read(c); !errors.Is(err, want) {
			t.Errorf("the read ends with %v, want %v", err, want)
		}
	}
}
