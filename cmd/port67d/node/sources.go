package node

import (
	"context"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"port67/server/admin"
	"port67/server/dhcp"
	"port67/server/diag/coverage"
	"port67/server/metrics"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/membership"
)

// sourcesFile is the name of the file in the data folder that lists the relay agents of this node.
const sourcesFile = "relay-agents"

// newSources creates the part that knows which relay agents and links the nodes receive.
func (n *Node) newSources() *coverage.Collector {
	return &coverage.Collector{
		Table: coverage.NewTable(n.config, time.Now()), Path: filepath.Join(n.settings.Data, sourcesFile),
		Log:    n.log,
		Host:   n.reach,
		Status: func() membership.Status { return n.cluster.Status() },
		Ask: func(ctx context.Context, id storage.NodeID, forget netip.Addr) ([]byte, error) {
			return n.cluster.AskSources(ctx, id, forget)
		},
		DiskTight: func() bool { return n.cluster.DiskTight() },
		HasLeader: func() bool { return n.cluster.Leader() != "" },
	}
}

// config returns the active configuration, or nil.
func (n *Node) config() (c *config.Compiled) {
	n.cluster.Read(func(v storage.View) { c = v.Config() })
	return c
}

// reach returns the facts that say which sources this node can serve now.
func (n *Node) reach() *coverage.Host {
	return &coverage.Host{
		Config: n.config(), Obstacle: n.host.Obstacles(),
		Addresses: slices.Concat(n.listener.Reached(), n.listener.Addresses6()),
		Attached:  n.listener.Attached(),
	}
}

// uplinks returns the interfaces through which relay agents reach this node, each with the addresses that the
// agents use or may use.
func (n *Node) uplinks() map[string][]netip.Addr {
	host := n.reach()
	out := map[string][]netip.Addr{}
	maps.Copy(out, n.listener.Uplinks())
	for name, addrs := range n.sources.Table.Relayed(time.Now()) {
		addrs = slices.DeleteFunc(addrs, func(a netip.Addr) bool { return !slices.Contains(host.Addresses, a) })
		named := func(in dhcp.Ingress) bool { return in.Interface == name }
		if len(addrs) > 0 && slices.ContainsFunc(host.Attached, named) {
			out[name] = append(addrs, out[name]...)
		}
	}
	return out
}

// losses returns the forecast for the metrics.
func (n *Node) losses() (out []metrics.Loss) {
	all, _ := n.admin.Losses()
	for _, l := range all {
		out = append(out, metrics.Loss{
			Node: l.GetNode(), Room: l.GetRoom(), QuorumLost: l.GetQuorumLost(), Subnets: len(l.GetSubnets()),
		})
	}
	return out
}

// impairments counts the problems that affect clients, by kind.
func (n *Node) impairments() map[string]int {
	_, foreseen := n.admin.Losses()
	count := admin.CountImpairments(append(admin.Impairments(n.cluster, n.exchanges()), foreseen...))
	count["boot"] = 0
	if n.boot.Broken() {
		count["boot"] = 1
	}
	return count
}
