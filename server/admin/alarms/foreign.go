package alarms

import (
	"net/netip"
	"slices"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
)

// foreignServers returns the other DHCP servers that can take clients from the cluster. It omits the servers
// that have gone, and the servers on links where the cluster assigns no addresses.
func (ev *Evaluator) foreignServers() (out []server.ForeignServer) {
	for _, f := range ev.DHCP.ForeignServers() {
		if f.Last.IsZero() || f.Present(time.Now()) {
			out = append(out, f)
		}
	}
	if len(out) == 0 {
		return out
	}
	interfaces, unserved := ev.Describer.Describe().GetInterfaces(), map[string]bool{}
	ev.Cluster.Read(func(v storage.View) {
		for _, i := range interfaces {
			if v.Config() != nil && i.GetTrouble() == "" { // Otherwise its subnets are unknown.
				unserved[i.GetName()] = !givesIPv4(v, i)
			}
		}
	})
	return slices.DeleteFunc(out, func(f server.ForeignServer) bool { return unserved[f.Interface] })
}

// givesIPv4 reports whether DHCPv4 clients on an interface can get addresses.
func givesIPv4(v storage.View, i *adminv1.ServedInterface) bool {
	subnets := slices.Clone(v.Config().OnInterface(i.GetName()))
	for _, text := range i.GetPrefixes() {
		p, _ := netip.ParsePrefix(text) // Describe has written the text.
		if s, ok := v.Config().SubnetOf(p.Addr()); ok {
			subnets = append(subnets, s)
		}
	}
	return slices.ContainsFunc(subnets, func(s *config.CompiledSubnet) bool {
		return s.Prefix.Addr().Is4() && waiting.GivesAddresses(v, s.Link)
	})
}
