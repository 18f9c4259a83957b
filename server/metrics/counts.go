package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"port67/server"
)

// counts collects a gauge with one label, from a source that may be nil.
type counts[T any] struct {
	gauge
	source  func() T
	byLabel func(T) map[string]int
}

// Describe implements prometheus.Collector.
func (c counts[T]) Describe(to chan<- *prometheus.Desc) { to <- c.desc }

// Collect implements prometheus.Collector.
func (c counts[T]) Collect(to chan<- prometheus.Metric) {
	if c.source == nil {
		return
	}
	for label, n := range c.byLabel(c.source()) {
		c.send(to, float64(n), label)
	}
}

// newCounts returns a collector whose source counts by label itself.
func newCounts(g gauge, source func() map[string]int) prometheus.Collector {
	return counts[map[string]int]{g, source, func(count map[string]int) map[string]int { return count }}
}

// newImpairments collects the problems that affect clients even though every node may report that it is
// healthy.
func newImpairments(count func() map[string]int) prometheus.Collector {
	const help = "Problems that can affect clients even if all nodes look healthy, by kind: commits " +
		"(nothing is committed), offers (the replies of a node do not reach clients), subnet (no node " +
		"serves the link of a subnet), zone (updates of an external DNS zone fail), receiver (an event " +
		"receiver gets no events), wait (reserved addresses wait for a node), " +
		"log (this node has restarted, and cannot apply its log without a quorum), " +
		"predecessor (a node of the cluster from which this one was restored is running), calls (nodes cannot " +
		"call a running node), disk (the syncs of a node are slow), source (reservations do not follow their " +
		"inventory or provisioning system), boot (this node lacks boot files that the configuration names)."
	return newCounts(newGauge("impairments", help, "kind"), count)
}

// newSharedAddresses collects the addresses that several machines use.
func newSharedAddresses(count func() map[string]int) prometheus.Collector {
	const help = "Addresses that several machines use at the same time, by kind: clones (the machines send " +
		"the same identifier), takeover (a client has taken over the lease of another client that still runs). " +
		"dhcpctl doctor names the machines."
	return newCounts(newGauge("shared_addresses", help, "kind"), count)
}

// newInterfaces collects the interfaces in the node file on which the node cannot serve clients.
func newInterfaces(why func() map[string]string) prometheus.Collector {
	const help = "1 for an interface on which this node should serve clients, but cannot: it is missing, " +
		"down, a bridge port or not listed, or another program uses port 67 (or port 547, if there is an " +
		"IPv6 subnet). Served interfaces have no series."
	byName := func(unserved map[string]string) map[string]int {
		count := map[string]int{}
		for name := range unserved {
			count[name] = 1
		}
		return count
	}
	return counts[map[string]string]{newGauge("interface_unserved", help, "interface"), why, byName}
}

// newUnservedLinks collects the links on which clients ask in vain.
func newUnservedLinks(list func() []server.UnservedClients) prometheus.Collector {
	const help = "Links on which clients have repeatedly got no address from this node, by outcome. dhcpctl " +
		"doctor names the links. Only outcomes that occur have a series."
	byOutcome := func(links []server.UnservedClients) map[string]int {
		count := map[string]int{}
		for i := range links {
			count[links[i].Outcome.String()]++
		}
		return count
	}
	return counts[[]server.UnservedClients]{newGauge("unserved_links", help, "outcome"), list, byOutcome}
}
