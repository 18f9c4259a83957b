package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"

	"port67/cluster"
	"port67/server/listen"
)

// Host is the machine on which a node runs. Every field is required.
type Host struct {
	// Clients connects the node to its DHCP clients. A witness does not call it.
	Clients func(listen.Options) (ClientListener, error)
	// Cluster may replace the clock, the network between the nodes, the disk, the timing and the program.
	Cluster func(cluster.Options) cluster.Options
	// ListenTCP opens the ports for other nodes, operators and metrics.
	ListenTCP func(network, address string) (net.Listener, error)
	// Obstacles returns coverage.Host.Obstacle for the current routes.
	Obstacles func() func(from, to netip.Addr, vrf int) (why string, gateway bool)
	// NoDNSPort keeps port 53 closed, because the addresses of Clients do not belong to this machine.
	NoDNSPort bool
	Version   string
}

// NoObstacles is Host.Obstacles for a simulated network, to which the routes of this machine do not apply.
func NoObstacles() func(from, to netip.Addr, vrf int) (why string, gateway bool) {
	return func(_, _ netip.Addr, _ int) (string, bool) { return "", false }
}

// Options holds the arguments of Run.
type Options struct {
	Settings Settings
	Host     Host
	Log      *slog.Logger
	// LogQueue is the queue to which Log writes; nil: none.
	LogQueue *LogQueue
	// NotifySocket is the socket of the service manager; empty: none.
	NotifySocket string
	// Signals stop the node. After the first signal it hands over its work, and after the second it stops at
	// once. Signals may be nil.
	Signals <-chan os.Signal
	// Built receives each new node before that node runs. It may be nil.
	Built func(*Node)
}

// Run builds a node, and runs it until a component fails, a signal arrives or ctx ends. A node that has
// rejoined as a new member is built again, as after a restart.
func Run(ctx context.Context, o Options) error {
	for {
		n, err := build(o)
		if err != nil {
			return err
		}
		o.Log.Info("node starting", "name", o.Settings.Name, "id", n.cluster.Self(), "version", o.Host.Version)
		if o.Built != nil {
			o.Built(n)
		}
		err = n.lifecycle(notifier{o.NotifySocket}).run(ctx, o.Signals)
		if !errors.Is(err, cluster.ErrReplaced) {
			return err
		}
	}
}

// Settings returns the settings with which the node was built.
func (n *Node) Settings() Settings { return n.settings }

// Cluster returns the node's part of the cluster.
func (n *Node) Cluster() *cluster.Node { return n.cluster.Node }

// Trouble returns the reason why the node must not serve clients, or "" if it may.
func (n *Node) Trouble() string { return n.cluster.trouble() }
