package node

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"port67/internal/wallclock"
	"port67/storage"
)

// notifier reports the node's state to the service manager, through the datagram socket in NOTIFY_SOCKET. It
// does nothing if that variable is not set.
type notifier struct{ socket string }

// notifyWait is the maximum time for which a message waits for a service manager that does not read.
const notifyWait = time.Second

// send sends states such as READY=1 in one datagram. An error is not fatal for the node.
func (n notifier) send(states string) error {
	if n.socket == "" {
		return nil
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: n.socket, Net: "unixgram"})
	if err != nil {
		return fmt.Errorf("service manager: %w", err)
	}
	defer conn.Close()
	_ = conn.SetWriteDeadline(time.Now().Add(notifyWait)) // It fails only for a closed socket.
	_, err = conn.Write([]byte(states))
	return err
}

// watchdogEvery returns the interval for watchdog notifications, which is half of WATCHDOG_USEC. It returns
// false if the watchdog is off or is meant for another process (WATCHDOG_PID).
func watchdogEvery(usec, watched string, pid int) (time.Duration, bool) {
	n, err := strconv.ParseUint(usec, 10, 62)
	if err != nil || n == 0 || (watched != "" && watched != strconv.Itoa(pid)) {
		return 0, false
	}
	return max(time.Duration(n)*time.Microsecond/2, time.Millisecond), true
}

// feedWatchdog periodically notifies the service manager that the node is not stuck, which means that its
// state can be read, its commit path moves, and it reads its sockets. After a failure it tries again within a
// second, because the watchdog would expire at the next regular notification.
func (n *Node) feedWatchdog(ctx context.Context, every time.Duration, manager notifier) error {
	for {
		n.cluster.Read(func(storage.View) {})
		pause, soon := every, min(every, time.Second)
		if err := n.stuck(); err != nil {
			n.log.Error("this node is stuck, so the service manager will restart it", "error", err)
			pause = soon
		} else if err := manager.send("WATCHDOG=1"); err != nil {
			n.log.Warn("cannot notify the service manager", "error", err)
			pause = soon
		}
		if !wallclock.Sleep(ctx, pause) {
			return nil
		}
	}
}
