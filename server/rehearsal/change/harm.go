package change

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/server/dhcp4/wire4"
	"port67/server/rehearsal"
	"port67/storage/option/opt4"
)

// explainLosses completes Result.Holders. A holder without a different address only has to rebind.
func (r *run) explainLosses() {
	type loser struct {
		name   string
		prefix bool // the group is about one prefix of each client
	}
	causes := map[loser]*rehearsal.Group{}
	groups, _ := r.result.Groups()
	for _, g := range groups {
		if (g.What == rehearsal.WhatAddress || g.What == rehearsal.WhatAnswer) && g.Before != "" {
			_, err := netip.ParsePrefix(g.Before)
			for _, name := range g.Clients {
				causes[loser{name, err == nil}] = g
			}
		}
	}
	for l, d := range r.losers {
		delete(r.result.Holders, l.Addr)
		if d.compared {
			r.result.Holders[l.Addr] = cmp.Or(causes[loser{d.name, l.Bits > 0}], causes[loser{d.name, false}])
		}
	}
}

// spared returns those of the leases that the current answer under the rehearsed configuration lets the
// client keep.
func (r *run) spared(leases []rehearsal.Lease) []rehearsal.Lease {
	return slices.DeleteFunc(slices.Clone(leases), func(l rehearsal.Lease) bool {
		return l.Addr == r.after.RunsOut || !slices.Contains(r.after.Leases, l)
	})
}

// checkRouter notes the subnet of the current answer if a relayed client requests a router in vain. That is
// no news if the client already gets an address without a router.
func (r *run) checkRouter(c *client) {
	lacks := func(a *rehearsal.Answer) bool {
		return a.HasAddress() && !slices.ContainsFunc(a.Options, func(o rehearsal.Option) bool {
			return o.Code == opt4.Routers || o.Code == opt4.Routes
		})
	}
	c = cmp.Or(c.start, c)
	if !c.Relay.Is4() || !lacks(&r.after) || lacks(&r.before) {
		return
	}
	sub, ok := r.next.View().Config().SubnetOf(r.after.Leases[0].Addr)
	if !ok || r.result.Unrouted[sub.Prefix].IsValid() {
		return
	}
	if q, err := wire4.Parse(c.Payload); err == nil {
		if requested, _ := q.Options.Get(opt4.ParameterList); slices.Contains(requested, opt4.Routers) {
			r.result.Unrouted[sub.Prefix] = c.Relay
		}
	}
}
