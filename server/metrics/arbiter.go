package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"port67/storage/membership"
)

// arbiterGauges are the metrics of the automatic take-over.
type arbiterGauges struct{ ready, fault, tookOver gauge }

func newArbiterGauges() arbiterGauges {
	return arbiterGauges{
		ready: newGauge("arbiter_ready", "1 if either of two nodes would take over automatically after the loss "+
			"of the other. It is absent unless a node file names an arbiter."),
		fault: newGauge("arbiter_fault", "1 for each node whose last check of the arbiter has failed. fault is "+
			"no_key, unreachable, unwritable, accepts_all or other_ticket.", "node", "fault"),
		tookOver: newGauge("automatic_take_over_timestamp_seconds",
			"Time of the last automatic take-over, in seconds since 1970, with the node that took over.", "node"),
	}
}

func (g *arbiterGauges) collect(to chan<- prometheus.Metric, a *membership.Arbiter) {
	if a.Used {
		g.ready.send(to, oneIf(a.Ready))
	}
	for _, p := range a.Problems {
		g.fault.send(to, 1, p.Node, p.Fault.String())
	}
	if a.TookOver != "" {
		g.tookOver.send(to, float64(a.TookOverAt.Unix()), a.TookOver)
	}
}
