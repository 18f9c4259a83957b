package metrics

import "github.com/prometheus/client_golang/prometheus"

// impairments collects what clients notice while every node may call itself well.
type impairments struct {
	count func() map[string]int
	found gauge
}

func newImpairments(count func() map[string]int) *impairments {
	const help = "Problems that clients notice while all nodes may look healthy, by kind: commits (nothing is " +
		"committed), offers (clients do not accept the offers of this node), subnet (no node serves its link), " +
		"zone (no names are written into a zone of DNS servers), receiver (one gets no events), log (this node " +
		"has restarted, and cannot apply its log without a quorum)."
	return &impairments{count, newGauge("impairments", help, "kind")}
}

// Describe implements prometheus.Collector.
func (i *impairments) Describe(to chan<- *prometheus.Desc) { to <- i.found.desc }

// Collect implements prometheus.Collector.
func (i *impairments) Collect(to chan<- prometheus.Metric) {
	if i.count == nil {
		return
	}
	for kind, n := range i.count() {
		i.found.send(to, float64(n), kind)
	}
}
