package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"port67/server"
)

// conflicts collects metrics about devices that use addresses without a lease, and about other DHCP servers.
type conflicts struct {
	probed  func() server.ProbeStats
	servers func() []server.ForeignServer

	probes, found, foreign gauge
}

func newConflicts(probed func() server.ProbeStats, servers func() []server.ForeignServer) *conflicts {
	c := &conflicts{
		probed: probed, servers: servers,
		probes: newGauge("probes_total", "Checks of addresses before they are offered, by result: silent "+
			"(not in use), in_use, not_asked (no probe could be sent), disbelieved (a router answers for "+
			"everybody), skipped (a rate limit was reached).", "result"),
		found: newCounter("probe_conflicts_total",
			"Addresses that were taken out of service because another device answered the probe."),
		foreign: newGauge("foreign_servers", "Other DHCP servers seen within the last hour that are not in "+
			"known-servers, by evidence: heard "+
			"(they send replies), stray (one or two replies) or named (only clients mentioned them).",
			"interface", "evidence"),
	}
	c.probes.kind = prometheus.CounterValue
	return c
}

// Describe implements prometheus.Collector.
func (c *conflicts) Describe(to chan<- *prometheus.Desc) {
	for _, g := range []gauge{c.probes, c.found, c.foreign} {
		to <- g.desc
	}
}

// Collect implements prometheus.Collector.
func (c *conflicts) Collect(to chan<- prometheus.Metric) {
	if c.probed != nil {
		s := c.probed()
		c.probes.send(to, float64(s.Silent), "silent")
		c.probes.send(to, float64(s.InUse), "in_use")
		c.probes.send(to, float64(s.Unasked), "not_asked")
		c.probes.send(to, float64(s.Disbelieved), "disbelieved")
		c.probes.send(to, float64(s.Skipped), "skipped")
		c.found.send(to, float64(s.Conflicts))
	}
	if c.servers == nil {
		return
	}
	type label struct{ iface, evidence string }
	count := map[label]int{}
	now := time.Now()
	list := c.servers()
	for i := range list {
		f := &list[i]
		if f.Known || !f.Present(now) {
			continue
		}
		evidence := "named"
		if server.IsStray(f.Heard, f.Named) {
			evidence = "stray"
		} else if f.Heard > 0 {
			evidence = "heard"
		}
		count[label{f.Interface, evidence}]++
	}
	for l, n := range count {
		c.foreign.send(to, float64(n), l.iface, l.evidence)
	}
}
