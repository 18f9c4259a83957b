package boot

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// ErrNotServed is the refusal for a machine whose subnet does not boot from the nodes.
var ErrNotServed = errors.New("no setting of its subnet names a node as the boot server: " +
	"set next-server: node, or boot-all-subnets: on")

// admit returns why m gets no boot files at all, or nil.
func admit(c *config.Compiled, m *config.Machine, nodes []storage.Node) error {
	sub, ok := c.SubnetOf(m.Address)
	if !ok {
		return errors.New("its address is in no subnet of the configuration")
	}
	if !served(c, sub, nodes, m.Node) && !bootsByRecord(m.Reservation, leadsToNode(c, nodes, m.Node)) {
		return ErrNotServed
	}
	return nil
}

// bootsByRecord reports whether r, which may be nil, is a record whose own settings can send its client to a
// node. The subnet knows only the reservations in the configuration.
func bootsByRecord(r *config.CompiledReservation, isNode func(netip.Addr) bool) bool {
	if r == nil || r.Record == 0 {
		return false
	}
	has := func(code uint8) bool {
		return slices.ContainsFunc(r.Options, func(o config.Option) bool { return o.Code == code })
	}
	if next := r.NextServer; next.IsValid() && isNode(next) {
		return true
	}
	ownFile := r.BootFile != "" && (!r.NextServer.IsValid() || strings.Contains(r.BootFile, "://"))
	return ownFile || r.ServerName != "" || has(opt4.TFTPServer) || has(opt4.BootFile) ||
		slices.ContainsFunc(r.Options6, func(o config.Option6) bool { return o.Code == opt6.BootFileURL })
}

// Used reports whether the nodes serve boot files to any subnet.
func Used(v storage.View) bool {
	c, nodes := v.Config(), v.Nodes()
	return c != nil && slices.ContainsFunc(c.Subnets(), func(s *config.CompiledSubnet) bool {
		return served(c, s, nodes, netip.Addr{})
	})
}

// served reports whether the nodes serve boot files to a subnet. asked is the destination of a request, which
// counts because the state lacks some addresses of the nodes, such as those of IPv6.
func served(c *config.Compiled, sub *config.CompiledSubnet, nodes []storage.Node, asked netip.Addr) bool {
	return c.Config.BootAllSubnets || sub.BootsAt(leadsToNode(c, nodes, asked))
}

// leadsToNode returns a test for the addresses of the nodes, with the arguments of served.
func leadsToNode(c *config.Compiled, nodes []storage.Node, asked netip.Addr) func(netip.Addr) bool {
	return func(a netip.Addr) bool {
		has := func(n storage.Node) bool { return !n.Removed && slices.Contains(n.Addresses, a) }
		return a == asked.WithZone("") || c.IsSharedIdentifier(a) || slices.ContainsFunc(nodes, has)
	}
}
