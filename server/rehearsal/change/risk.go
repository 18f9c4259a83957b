package change

import (
	"iter"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/lease"
)

// countAtRisk sets Result.AtRisk.
func (r *run) countAtRisk() {
	if r.old == nil || r.result.NotPlayed == [reasons]int{} {
		return
	}
	v, next, changes := r.old.View(), r.next.View().Config(), r.classChanges()
	denies := changes.deniesMore(deniedIn(v.Config().Config), deniedIn(next.Config))
	isBlocked := newlyBlocked(v.Config().Config, next.Config)
	var last [2]spot // Neighbouring leases are usually in the same pool.
	var risky bool
	for l := range leasesIn(v, TouchedPrefixes(v.Config(), next, nil)) {
		from, to := spotOf(v.Config(), l.Addr), spotOf(next, l.Addr)
		if from.sub == nil || to.sub == nil || r.untouched[from.sub.Link] {
			continue
		}
		if last != [2]spot{from, to} {
			last = [2]spot{from, to}
			risky = denies || changes.mayExclude(from.admission(v.Config()), to.admission(next))
		}
		if !risky && !isBlocked(&l) || l.StatusAt(v.Clock()) != lease.Bound || l.Client == "" {
			continue
		}
		if d := r.devices[r.holderOf(&l)]; d == nil || !d.played {
			r.result.AtRisk++
		}
	}
}

// leasesIn yields the leases in the prefixes.
func leasesIn(v storage.View, prefixes []netip.Prefix) iter.Seq[lease.Lease] {
	return func(yield func(lease.Lease) bool) {
		for _, p := range prefixes {
			for l := range v.Leases(p.Addr()) {
				if !p.Contains(l.Addr) {
					break
				}
				if !yield(l) {
					return
				}
			}
		}
	}
}

// spotOf returns the subnet and the pool of an address.
func spotOf(conf *config.Compiled, a netip.Addr) (s spot) {
	if sub, ok := conf.SubnetOf(a); ok {
		s.sub = sub
		s.pool, _ = sub.PoolOf(a)
	}
	return s
}

// admission holds the conditions for an address that only a message can be tested against, and not a lease.
type admission struct {
	denied []string
	guards [3][]string // the classes of the shared network, the subnet and the pool
	subnet *config.Subnet
	link   *config.Link
	trust  config.RelayTrust
}

func (s spot) admission(conf *config.Compiled) admission {
	a := admission{subnet: s.sub.Home().Subnet, link: s.sub.Link, trust: conf.Config.RelayTrust}
	for i := range conf.Config.SharedNetworks {
		if n := &conf.Config.SharedNetworks[i]; n.Name == a.link.Name {
			a.guards[0] = slices.Clone(n.Classes)
		}
	}
	a.guards[1] = slices.Clone(a.subnet.Classes)
	if s.pool != nil {
		a.guards[2] = slices.Clone(s.pool.Classes)
	}
	for i, guard := range a.guards {
		a.guards[i] = slices.DeleteFunc(guard, func(name string) bool {
			class, negated := strings.CutPrefix(name, "not-")
			if negated {
				a.denied = append(a.denied, class)
			}
			return negated
		})
	}
	return a
}

// newlyBlocked returns a function that reports whether next, unlike old, blocks the device of a lease.
func newlyBlocked(old, next *config.Config) func(*lease.Lease) bool {
	was, is := blocklist.All(old), blocklist.All(next)
	has := func(all map[blocklist.Identifier]bool, l *lease.Lease) bool {
		isBlocked := func(id blocklist.Identifier) bool { return all[id] }
		return len(all) > 0 && slices.ContainsFunc(blocklist.OfCard(l.CHAddr), isBlocked) ||
			l.Addr.Is6() && all[blocklist.Identifier{IsDUID: true, Value: l.Client.DUID()}]
	}
	return func(l *lease.Lease) bool { return has(is, l) && !has(was, l) }
}

// deniedIn returns the classes that get no address anywhere. It omits the blocks, because a lease shows
// whether they apply.
func deniedIn(c *config.Config) []string {
	denied := slices.Clone(c.Deny)
	for i := range c.Classes {
		if c.Classes[i].Ignore && !blocklist.Is(&c.Classes[i]) {
			denied = append(denied, c.Classes[i].Name)
		}
	}
	return denied
}

// deniesMore reports whether the classes in the list is may have a client that those in was lack.
func (c *classChanges) deniesMore(was, is []string) bool {
	return slices.ContainsFunc(is, func(name string) bool {
		return c.isRetested(name) || !slices.Contains(was, name) && needsMessage(name)
	})
}

// mayExclude reports whether is may exclude a client that was admits.
func (c *classChanges) mayExclude(was, is admission) bool {
	for i, guard := range is.guards {
		if slices.ContainsFunc(guard, c.isRetested) ||
			slices.ContainsFunc(guard, needsMessage) && narrows(was.guards[i], guard) {
			return true
		}
	}
	return c.deniesMore(was.denied, is.denied) || closesWay(was, is)
}

// closesWay reports whether a relay agent or an interface may no longer lead to the subnet.
func closesWay(was, is admission) bool {
	from, to := was.subnet, is.subnet
	for _, relay := range from.Relays {
		if !slices.Contains(to.Relays, relay) && !is.link.Contains(relay) {
			return true
		}
	}
	for _, sub := range was.link.Subnets { // The relay agent may have its address in any of them.
		if sub.Home().Subnet != from && !sub.Delegates && !is.link.Contains(sub.Prefix.Addr()) {
			return true
		}
	}
	return narrows(from.Relays, to.Relays) || lacks(to.Interfaces, from.Interfaces) ||
		lacks(to.InterfaceIDs, from.InterfaceIDs) || narrows(was.trust.Agents, is.trust.Agents) ||
		was.trust.Others != is.trust.Others || was.trust.Direct != is.trust.Direct
}

func (c *classChanges) isRetested(class string) bool {
	template, _ := config.TemplateOf(class)
	return c.retested[template]
}

// needsMessage reports whether a lease does not show if its client is in the class.
func needsMessage(class string) bool { return class != config.Known && class != config.Unknown }

// narrows reports whether the list is allows less than the list was. An empty list allows everything.
func narrows[T any](was, is []T) bool { return len(is) > 0 && (len(was) == 0 || lacks(is, was)) }

// lacks reports whether an element of wanted is missing from list.
func lacks[T any](list, wanted []T) bool {
	return slices.ContainsFunc(wanted, func(w T) bool {
		return !slices.ContainsFunc(list, func(e T) bool { return reflect.DeepEqual(e, w) })
	})
}
