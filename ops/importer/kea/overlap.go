package kea

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/storage/config"
)

// This file covers the settings that Kea takes from several classes, pools or subnets for one client.

// reportPrefixPools reports the prefix pools whose clients get other options from Kea if they also request an
// address. Kea then uses the subnet of the prefix, and both pools if that subnet has them. Here the options
// come from the subnet and the pool of the address.
func (t *translator) reportPrefixPools(link []*subnet) {
	type source struct {
		in           *subnet
		subnet, pool string
	}
	var sources []source
	for _, s := range link {
		options := s.describeOptions()
		if slices.ContainsFunc(s.reservations, func(r *reservation) bool { return r.address.IsValid() }) {
			sources = append(sources, source{s, options, ""})
		}
		for _, p := range s.pools {
			if p.length == 0 {
				sources = append(sources, source{s, options, p.describeOptions()})
			}
		}
	}
	for _, s := range link {
		options := s.describeOptions()
		for _, p := range s.pools {
			own := p.describeOptions()
			if p.length > 0 && slices.ContainsFunc(sources, func(a source) bool {
				return a.subnet != options || a.pool != own && (own != "" || a.in != s)
			}) {
				t.implied(p.at, p.at.element+", options", left("a client that also requests an address gets the "+
					"options of the address's pool and subnet, whereas Kea also uses those of the prefix",
					"give the pools of addresses and of prefixes the same options"))
			}
		}
	}
}

// describeOptions returns a text that is equal for levels with the same DHCPv6 options, and empty for none.
func (s *settings) describeOptions() string {
	c := s.config()
	if len(c.Options6)+len(c.Guarded6) == 0 && c.Preference == nil {
		return ""
	}
	return fmt.Sprint(c.Options6, c.Guarded6, *cmp.Or(c.Preference, new(uint8)))
}

// reportSharedHosts reports the reservations of a shared network that apply in more cases than in Kea. Kea
// uses a reservation only for a lease of its own subnet, and assigns its classes after the lease.
func (t *translator) reportSharedHosts(link []*subnet) {
	var guards []string
	var addresses, prefixes []*subnet // the subnets that have such pools
	for _, s := range link {
		guards = append(guards, s.classes...)
		for _, p := range s.pools {
			guards = append(guards, p.classes...)
			if p.length == 0 {
				addresses = append(addresses, s)
			} else {
				prefixes = append(prefixes, s)
			}
		}
	}
	for _, s := range link {
		other := func(o *subnet) bool { return o != s }
		closed := len(s.classes) > 0
		for _, r := range s.reservations {
			moves := (closed || !r.address.IsValid()) && slices.ContainsFunc(addresses, other) ||
				(closed || !r.prefix.IsValid()) && slices.ContainsFunc(prefixes, other)
			if moves && r.hasSettings() {
				t.implied(r.at, r.at.element+", settings", left("the client keeps its name, options and classes if "+
					"its lease is from another subnet of the shared network, whereas Kea then ignores them",
					"make the reservation global, or reserve an address in a subnet that admits the client"))
			}
			for _, name := range itemsOf(r.at, "client-classes") {
				if k := t.classes.defined[name.text]; k != nil && (t.decidesLease(k, guards) || t.competes(k)) {
					t.implied(name, name.element, left("the class selects the client's pool or lease time, or overrides "+
						"another class, whereas in a shared network Kea assigns it last", "make the reservation global"))
				}
			}
		}
	}
}

// hasSettings reports whether r gives its client more than an address and a prefix.
func (r *reservation) hasSettings() bool {
	return r.hostname != "" || len(r.plain())+len(r.guarded)+len(itemsOf(r.at, "client-classes")) > 0 ||
		r.NextServer.IsValid() || r.ServerName != "" || r.BootFile != ""
}

// decidesLease reports whether k, or a class whose test refers to k, is among the guards or has lease times.
func (t *translator) decidesLease(k *class, guards []string) bool {
	return slices.ContainsFunc(t.draft.classes, func(o *class) bool {
		return (o == k || strings.Contains(o.test, memberOf(k.name))) &&
			(slices.Contains(guards, o.name) || o.Lease != config.LeaseTimes{})
	})
}

// competes reports whether a class with a test sets one of the values of k.
func (t *translator) competes(k *class) bool {
	return slices.ContainsFunc(t.draft.classes, func(o *class) bool {
		return o != k && hasTest(o.at) &&
			(slices.ContainsFunc(k.plain(), func(g guardedOption) bool { return o.has(g.id()) }) ||
				k.NextServer.IsValid() && o.NextServer.IsValid() || k.ServerName != "" && o.ServerName != "" ||
				k.BootFile != "" && o.BootFile != "")
	})
}

// reportOverlaps makes the reports of this file for each link.
func (t *translator) reportOverlaps() {
	shared := make(map[*network][]*subnet)
	for _, s := range t.draft.subnets {
		if s.network == nil {
			t.reportPrefixPools([]*subnet{s})
		} else {
			shared[s.network] = append(shared[s.network], s)
		}
	}
	for _, n := range t.draft.networks {
		t.reportPrefixPools(shared[n])
		t.reportSharedHosts(shared[n])
	}
}

// completeLifetimes sets the preferred fraction of the classes that have only one of the two lifetimes. Kea
// takes the other lifetime from a later class of the client, or else from the subnet.
func (t *translator) completeLifetimes() {
	for i, k := range t.draft.classes {
		if (k.valid == nil) == (k.preferred == nil) || k.onDemand {
			continue
		}
		others := make([]*settings, 0, len(t.draft.subnets))
		for _, s := range t.draft.subnets {
			others = append(others, &s.settings)
		}
		for j, o := range t.draft.classes {
			if !o.onDemand && (j > i || o.valid == nil || o.preferred == nil) {
				others = append(others, &o.settings)
			}
		}
		var shares []config.Permille
		for _, o := range others {
			valid, preferred := cmp.Or(k.valid, o.valid), cmp.Or(k.preferred, o.preferred)
			switch {
			case valid == nil || preferred == nil:
			case *preferred > *valid: // Kea uses this fraction since version 2.4.
				shares = appendOnce(shares, usualPreferred)
			default:
				shares = appendOnce(shares, config.Permille(max(uint64(*preferred)*1000/uint64(*valid), 1)))
			}
		}
		if len(shares) > 0 {
			k.Lease.Preferred = &shares[0]
		}
		if at := cmp.Or(k.at.get("valid-lifetime"), k.at.get("preferred-lifetime"), k.at); len(shares) > 1 {
			t.implied(at, at.element, left("the preferred lifetime of the class is "+shares[0].String()+
				" of the lease time everywhere, whereas Kea takes the missing lifetime from the subnet or another class",
				"set both valid-lifetime and preferred-lifetime in the class"))
		}
	}
}
