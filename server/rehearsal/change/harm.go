package change

import (
	"cmp"
	"slices"

	"port67/server/rehearsal"
	"port67/server/wire4"
)

// explainLosses completes Result.Holders. A holder without a different address only has to rebind.
func (r *run) explainLosses() {
	causes := map[string]*rehearsal.Group{}
	groups, _ := r.result.Groups()
	for _, g := range groups {
		if (g.What == rehearsal.WhatAddress || g.What == rehearsal.WhatAnswer) && g.Before != "" {
			for _, name := range g.Clients {
				causes[name] = g
			}
		}
	}
	for a, d := range r.losers {
		if delete(r.result.Holders, a); d.compared {
			r.result.Holders[a] = causes[d.name]
		}
	}
}

// The DHCPv4 options that tell a client its router, and the client's list of requested options.
const optRouters, optClasslessRoutes, optRequested = 3, 121, 55

// checkRouter notes the subnet of the current answer if a relayed client requests a router in vain. That is
// no news if the client already gets an address without a router.
func (r *run) checkRouter(c *client) {
	lacks := func(a *rehearsal.Answer) bool {
		return a.HasAddress() && !slices.ContainsFunc(a.Options, func(o rehearsal.Option) bool {
			return o.Code == optRouters || o.Code == optClasslessRoutes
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
		if requested, _ := q.Options.Get(optRequested); slices.Contains(requested, optRouters) {
			r.result.Unrouted[sub.Prefix] = c.Relay
		}
	}
}
