package problems

import (
	"net/netip"
	"slices"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/storage"
	"port67/storage/config"
)

// rivals returns the other DHCP servers that can take clients from the cluster. It omits the servers that
// have gone, and the servers on links where the cluster assigns no addresses.
func (fi *Finder) rivals() (out []ForeignServer) {
	for _, f := range fi.Foreign() {
		if seen := (server.ForeignServer{Last: f.Last}); f.Last.IsZero() || seen.Present(time.Now()) {
			out = append(out, f)
		}
	}
	if len(out) == 0 || fi.Describe == nil {
		return out
	}
	interfaces, unserved := fi.Describe().GetInterfaces(), map[string]bool{}
	fi.Cluster.Read(func(v storage.View) {
		for _, i := range interfaces {
			if v.Config() != nil && i.GetTrouble() == "" { // Otherwise its subnets are unknown.
				unserved[i.GetName()] = !assignsIPv4(v, subnetsBehind(v.Config(), i))
			}
		}
	})
	return slices.DeleteFunc(out, func(f ForeignServer) bool { return unserved[f.Interface] })
}

// subnetsBehind returns the subnets of all links that an interface is attached to.
func subnetsBehind(c *config.Compiled, i *adminv1.ServedInterface) (out []*config.CompiledSubnet) {
	for _, s := range c.OnInterface(i.GetName()) {
		out = append(out, s.Link.Subnets...)
	}
	for _, text := range i.GetPrefixes() {
		p, _ := netip.ParsePrefix(text) // Describe has written the text.
		if s, ok := c.SubnetOf(p.Addr()); ok {
			out = append(out, s.Link.Subnets...)
		}
	}
	return out
}

// assignsIPv4 reports whether one of the subnets has a pool or a reservation for DHCPv4 clients.
func assignsIPv4(v storage.View, subnets []*config.CompiledSubnet) bool {
	return slices.ContainsFunc(subnets, func(s *config.CompiledSubnet) bool {
		if !s.Prefix.Addr().Is4() {
			return false
		}
		inside := func(r config.Reservation) bool { return s.Prefix.Contains(r.Address) }
		return len(s.Pools) > 0 || len(s.Reserved) > 0 || v.Reservations().Within(s.Prefix) > 0 ||
			slices.ContainsFunc(v.Config().Config.Reservations, inside)
	})
}
