package configs

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/server/admin/api"
	"port67/storage/config"
)

// mayWriteParts refuses a change by an account that is restricted to subnets, unless the account has all
// parts that the change writes, and no client outside its subnets can notice (design/configuration.md#teams).
func mayWriteParts(ctx context.Context, now *State, next *Next) error {
	caller := api.CallerOf(ctx)
	if len(caller.Subnets) == 0 {
		return nil
	}
	old := cmp.Or(now.Config, new(config.Config))
	for i := range next.texts {
		part := next.texts[i].part
		if err := api.MayWritePart(ctx, part); err != nil {
			return err
		}
		if err := checkPrefixes(caller, old.TextOf(part).Subnets, next.Config.TextOf(part).Subnets); err != nil {
			return err
		}
	}
	if at := config.ForbiddenToTeams(old, next.Config); at != nil {
		return api.ErrDenied("%v: this key can affect other clients, so the account %s may not change it: ask an "+
			"editor without a restriction to subnets", at, caller.Name)
	}
	compiled, _ := config.Compile(next.Config) // Parts need the latest feature level, and next is valid.
	if now.Compiled == nil {
		return api.ErrDenied("the account %s may not apply the first configuration", caller.Name)
	}
	if err := checkForeignRelays(caller, old, next.Config); err != nil {
		return err
	}
	if err := checkNames(caller, old, next.Config); err != nil {
		return err
	}
	return checkEffects(caller, now.Compiled, compiled)
}

// checkNames refuses a new name of a subnet if a subnet of others has that name, because their commands could
// no longer use it.
func checkNames(caller api.Caller, old, next *config.Config) error {
	foreign := map[string]netip.Prefix{}
	names := map[netip.Prefix]string{}
	for i := range old.Subnets {
		s := &old.Subnets[i]
		names[s.Prefix] = s.Name
		if s.Name != "" && !covers(caller, prefixRange(s.Prefix)) {
			foreign[strings.ToLower(s.Name)] = s.Prefix
		}
	}
	for i := range next.Subnets {
		s := &next.Subnets[i]
		if other, taken := foreign[strings.ToLower(s.Name)]; taken && names[s.Prefix] != s.Name {
			return api.ErrDenied("%q is the name of %v, which is outside the subnets of the account %s: choose "+
				"another name", s.Name, other, caller.Name)
		}
	}
	return nil
}

// checkForeignRelays refuses a subnet that begins to draw the clients of a relay agent, if a subnet of others
// lists that agent.
func checkForeignRelays(caller api.Caller, old, next *config.Config) error {
	for i := range next.Subnets {
		foreign := &next.Subnets[i]
		for _, a := range foreign.Relays {
			if !covers(caller, addrRange(a)) || covers(caller, prefixRange(foreign.Prefix)) {
				continue
			}
			for _, own := range subnetsOfAgent(next, a) {
				if !slices.Contains(subnetsOfAgent(old, a), own) {
					return api.ErrDenied("%v would take the clients of the relay agent %v from %v, so the account %s "+
						"may not add it: ask an editor without a restriction to subnets", own, a, foreign.Prefix,
						caller.Name)
				}
			}
		}
	}
	return nil
}

// subnetsOfAgent returns the subnets that contain or list the address of a relay agent.
func subnetsOfAgent(c *config.Config, agent netip.Addr) (prefixes []netip.Prefix) {
	for i := range c.Subnets {
		if s := &c.Subnets[i]; s.Prefix.Contains(agent) || slices.Contains(s.Relays, agent) {
			prefixes = append(prefixes, s.Prefix)
		}
	}
	return prefixes
}

func addrRange(a netip.Addr) config.AddrRange { return config.AddrRange{First: a, Last: a} }

func prefixRange(p netip.Prefix) config.AddrRange {
	return config.AddrRange{First: p.Addr(), Last: config.LastAddr(p)}
}

// checkPrefixes refuses the old or new subnets of a part, their pools of prefixes, and their new relay
// agents, if they lie outside the caller's subnets.
func checkPrefixes(caller api.Caller, old, next []config.Subnet) error {
	type agentOf struct {
		subnet netip.Prefix
		agent  netip.Addr
	}
	known := map[agentOf]bool{}
	for i, s := range slices.Concat(old, next) {
		ranges := []config.AddrRange{prefixRange(s.Prefix)}
		for j := range s.Pools {
			ranges = append(ranges, s.Pools[j].Range)
		}
		for _, a := range s.Relays {
			if i < len(old) {
				known[agentOf{s.Prefix, a}] = true
			} else if !known[agentOf{s.Prefix, a}] {
				ranges = append(ranges, addrRange(a))
			}
		}
		for j, r := range ranges {
			if covers(caller, r) {
				continue
			}
			what := s.Prefix.String()
			if j > 0 {
				what = r.String() + " of the subnet " + what
			}
			return api.ErrDenied("%s is outside the subnets of the account %s (%s)", what, caller.Name,
				humanize.Commas(caller.Subnets, netip.Prefix.String))
		}
	}
	return nil
}

func covers(caller api.Caller, r config.AddrRange) bool {
	return slices.ContainsFunc(caller.Subnets, func(p netip.Prefix) bool {
		return p.Contains(r.First) && p.Contains(r.Last)
	})
}

// checkEffects refuses the effects that allowed keys can have on the pools of others.
func checkEffects(caller api.Caller, old, next *config.Compiled) error {
	if was := old.Ceilings.Highest(); was.Max(next.Ceilings.Highest()) != was {
		return api.ErrDenied("this change raises the longest lease times of the cluster, and with them the "+
			"recovery after a restore, so the account %s may not make it: use at most the default %s, the "+
			"maximum %s and the minimum %s, and no keep-expiry or bootp.dynamic beyond those of other subnets, or "+
			"ask an editor without a restriction to subnets", caller.Name, config.FormatSeconds(was.Usual),
			config.FormatSeconds(was.Asked), config.FormatSeconds(was.Least))
	}
	for _, p := range next.AllPools() {
		for _, a := range next.HostsIn(p.Range) {
			_, assigns := next.PoolOf(a)
			if assigns && !old.NamesHost(a) && !covers(caller, addrRange(a)) {
				return api.ErrDenied("%v is in the pool %v, which would no longer assign it, so the account %s may "+
					"not name it as a server: ask an editor to exclude the address there", a, p.Range, caller.Name)
			}
		}
	}
	return nil
}
