package isc

import (
	"regexp"
	"slices"
	"strings"
)

// This file reports the settings that dhcpd combines for one client, but that exclude each other here.

// reportCombinedTimes reports the lease times that dhcpd takes from a second class or condition of a client.
// Here the client gets all times from the first. outer holds the conditions of the enclosing levels.
func (l *levelBuilder) reportCombinedTimes(outer []variant, outside times) {
	list := slices.Concat(l.timedClasses, l.variants, outer) // in the order of precedence
	overriding := len(l.timedClasses) + len(l.variants)      // the number of those that override l.ownTimes
	if l.host {
		list = slices.Concat(l.variants, l.timedClasses, outer)
		overriding = len(l.variants)
	}
	result := func(first int, second []*statement, secondOverrides bool) times {
		said := slices.Concat(second, list[first].said, l.ownTimes)
		if secondOverrides {
			said = slices.Concat(l.ownTimes, second, list[first].said)
		} else if first < overriding {
			said = slices.Concat(second, l.ownTimes, list[first].said)
		}
		return l.timesIn(said, outside).reconciled()
	}
	for i, first := range list {
		for j := i + 1; j < len(list); j++ {
			for _, k := range list[j].said {
				sameTime := func(p *statement) bool { return p.key() == k.key() }
				if l.omitted[k] || slices.ContainsFunc(first.said, sameTime) || !first.overlaps(list[j]) ||
					result(i, []*statement{k}, j < overriding) == result(i, nil, false) {
					continue
				}
				l.omitOnce(k, "a client that also gets the lease times of line "+line(first.said[0])+
					" does not get this time, whereas dhcpd combines them", "set the same lease times in both places")
			}
		}
	}
}

// excludes reports whether the tests show that no client meets both conditions.
func (c condition) excludes(o condition) bool {
	needs := func(a condition) func(string) bool {
		return func(test string) bool { return strings.Contains(" and "+a.test+" and ", " and "+test+" and ") }
	}
	if slices.ContainsFunc(c.not, needs(o)) || slices.ContainsFunc(o.not, needs(c)) {
		return true
	}
	a, b := branchTestOf(c.test), branchTestOf(o.test)
	return a.excludes(b) || slices.ContainsFunc(a.requires, func(x [2]string) bool {
		return slices.ContainsFunc(b.requires, func(y [2]string) bool {
			return beginning.ReplaceAllString(x[0], "$1") == beginning.ReplaceAllString(y[0], "$1") &&
				!strings.HasPrefix(x[1], y[1]) && !strings.HasPrefix(y[1], x[1])
		})
	})
}

// beginning matches an expression for the first octets of a value.
var beginning = regexp.MustCompile(`^substring\((.*), ?0, ?\d+\)$`)

// reportPrefixPools reports the settings that differ for a DHCPv6 client that requests an address and a
// prefix. dhcpd applies the scopes of the address, and then those of the prefix. Here the options come from
// the scopes of the address, and each lease has the times of its own scopes.
func (t *translator) reportPrefixPools() {
	addresses := make(map[*scope][]*scope) // by link
	prefixes := make(map[*scope][]*scope)
	add := func(to map[*scope][]*scope, s *scope) {
		if !slices.Contains(to[s.link()], s) {
			to[s.link()] = append(to[s.link()], s)
		}
	}
	for _, r := range t.spans {
		if r.key() == "prefix6" {
			add(prefixes, r.in)
		} else {
			add(addresses, r.in)
		}
	}
	residents := make(map[*scope][]*scope) // the hosts with an address in a subnet, and without a prefix
	for _, h := range t.hosts {
		for _, a := range t.fixed(h) {
			n := t.subnetOf(a)
			if n == nil {
				continue
			}
			add(addresses, n.scope)
			if h.last("fixed-prefix6") == nil {
				residents[n.scope] = append(residents[n.scope], h)
			}
		}
	}
	for _, n := range t.subnets {
		for _, prefix := range prefixes[n.link()] {
			t.reportPrefixOfHosts(residents[n.scope], n.scope, prefix)
		}
	}
	for link, list := range prefixes { //lint:sorted the report is sorted into file order
		for _, prefix := range list {
			for _, address := range addresses[link] {
				if !address.refusesAllOf(prefix) && !prefix.refusesAllOf(address) {
					t.reportBothLeases(address, prefix)
				}
			}
		}
	}
}

// reportPrefixOfHosts reports the settings that differ for hosts with an address in the subnet home, if their
// prefixes come from the scope prefix.
func (t *translator) reportPrefixOfHosts(hosts []*scope, home, prefix *scope) {
	prefixTimes := statementsIn(prefix.said(home), t.isTime)
	isValue := func(k *statement) bool { return setsOption(k) || t.isTime(k) }
	homeValues := statementsIn(home.said(prefix), isValue)
	for _, h := range hosts {
		own := &scope{own: h.said(home)}
		omitUnlessOwn := func(list []*statement, why, todo string) {
			for _, k := range list {
				if own.last(nameOf(k)) == nil {
					t.omitOnce(k, why, todo)
				}
			}
		}
		if len(statementsIn(own.own, t.isTime)) > 0 {
			omitUnlessOwn(prefixTimes, "a host with its own lease times does not get this time for its prefix, "+
				"whereas dhcpd combines them", "set all lease times in these host declarations")
		}
		if h.within(home) {
			omitUnlessOwn(homeValues, "a host of this subnet that requests only a prefix from another subnet does "+
				"not get this value, whereas dhcpd applies it", "set the value for the shared network")
		}
	}
}

// statementsIn returns the statements of list, and those nested in them, for which wanted is true.
func statementsIn(list []*statement, wanted func(*statement) bool) (found []*statement) {
	walk(list, func(k *statement) {
		if wanted(k) {
			found = append(found, k)
		}
	})
	return found
}

// isTime reports whether k sets a lease time that has an effect.
func (t *translator) isTime(k *statement) bool {
	return new(times).field(k) != nil && !t.ignoresTime(k)
}

// setsOption reports whether k gives an option a value.
func setsOption(k *statement) bool { return k.key() == "option" && !defines(k) }

// refusesAllOf reports whether s is a pool that denies all clients that another pool allows.
func (s *scope) refusesAllOf(other *scope) bool {
	allowed := slices.DeleteFunc(other.permits(), func(k *statement) bool { return k.key() != "allow" })
	return len(allowed) > 0 && !slices.ContainsFunc(allowed, func(a *statement) bool {
		return !slices.ContainsFunc(s.permits(), func(k *statement) bool {
			return k.key() != "allow" && slices.Equal(k.words[1:], a.words[1:])
		})
	})
}

// reportBothLeases is reportPrefixPools for the scopes of one address and one prefix.
func (t *translator) reportBothLeases(address, prefix *scope) {
	const both = "if a client requests an address and a prefix, "
	const todo = "give the ranges of addresses and of prefixes the same settings"
	differs := func(k *statement, in *scope) bool {
		other := in.last(nameOf(k))
		return other == nil || !slices.Equal(other.words, k.words)
	}
	walk(prefix.said(address), func(k *statement) {
		if setsOption(k) && differs(k, address) {
			t.omitOnce(k, both+"it does not get this option, which dhcpd adds", todo)
		}
	})
	always := make(map[string]bool) // by the name of each value that the scopes of the prefix set
	walk(prefix.said(t.root), func(k *statement) { always[nameOf(k)] = false })
	for _, k := range prefix.said(t.root) {
		always[nameOf(k)] = true
	}
	walk(address.said(prefix), func(k *statement) {
		_, set := always[nameOf(k)]
		switch {
		case !differs(k, prefix):
		case setsOption(k) && set:
			t.omitOnce(k, both+"it gets this value, which dhcpd replaces with the value for the prefix", todo)
		case t.isTime(k) && !always[nameOf(k)]:
			t.omitOnce(k, both+"dhcpd also uses this time for the prefix", todo)
		}
	})
}
