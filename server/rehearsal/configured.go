package rehearsal

import (
	"net/netip"
	"slices"

	"port67/server/dhcp4"
	"port67/storage/config"
	"port67/storage/option/opt4"
)

// Configured returns the settings at some levels, and the host name of r, as an answer to a client of these
// classes that requests every option. It is for comparisons where no message is known, so templates keep
// their placeholders, and the address is made up. Each level may be nil.
func Configured(c *config.Compiled, sub *config.CompiledSubnet, pool *config.CompiledPool,
	r *config.CompiledReservation, classes []string,
) Answer {
	ipv6 := sub != nil && sub.Prefix.Addr().Is6()
	e := c.Fill(c.EffectiveFor(sub, pool, r, classes), classes, nil, ipv6)
	a := Answer{Kind: Grant, IPv6: ipv6, Leases: []Lease{{Addr: netip.IPv4Unspecified()}}}
	a.LeaseTime = e.LeaseTime(0)
	switch {
	case !ipv6:
		a.BootFile, a.ServerName, a.NextServer = e.BootFile, e.ServerName, e.NextServer
		if a.nextNode = e.NextNode; a.nextNode {
			a.NextServer = anyServer()
		}
		named := r != nil && r.Hostname != ""
		if named {
			a.add4(dhcp4.Option{Code: opt4.Hostname, Data: []byte(r.Hostname)})
		}
		for _, o := range e.Options {
			if !e.NeverSend[o.Code] && (o.Code != opt4.Hostname || !named) {
				a.add4(dhcp4.Option{Code: o.Code, Data: o.Data})
			}
		}
	case e.Options6 != nil:
		for _, o := range e.Options6.Options {
			for i := 0; i < len(o.Data) && !slices.Contains(e.Options6.NeverSend, o.Code); i++ {
				a.Options = append(a.Options, Option{o.Code, o.Data[i]})
			}
		}
	}
	slices.SortFunc(a.Options, byCode)
	return a
}
