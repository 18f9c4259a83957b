package main

import (
	"context"
	"net"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"port67/cluster"
	"port67/cmd/port67d/node"
	"port67/server/listen"
	"port67/server/listen/routes"
)

// linuxHost returns this machine as the host of a node.
func linuxHost() node.Host {
	return node.Host{
		Clients: listenForClients, Cluster: withProgram, ListenTCP: listenTCP, Obstacles: routes.Obstacles,
		Version: version(),
	}
}

// listenForClients opens the sockets for clients.
func listenForClients(o listen.Options) (node.ClientListener, error) {
	l, err := listen.Open(o)
	if err != nil {
		return nil, err // The node would mistake a nil pointer for an open listener.
	}
	return l, nil
}

// withProgram returns o with the installed program, and with the choices that were made when it was built.
func withProgram(o cluster.Options) cluster.Options {
	o.Program = installedProgram()
	o.Timing.PromoteAfter, _ = time.ParseDuration(voteAfter) // An empty text gives 0, which selects the default.
	return breakable(o)
}

// listenTCP listens on an address that this host may not have yet. The node must start even if an address
// appears late at boot, is a tentative IPv6 address, or is shared between hosts and currently elsewhere.
func listenTCP(network, address string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(network, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			// If the kernel does not support the option, a missing address makes Listen fail.
			if strings.HasSuffix(network, "6") {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_IPV6, unix.IPV6_FREEBIND, 1)
			} else {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1)
			}
		})
	}}
	return config.Listen(context.Background(), network, address)
}
