package metrics

import "github.com/prometheus/client_golang/prometheus"

// interfaces collects the interfaces in the node file on which the node cannot serve clients.
type interfaces struct {
	why      func() map[string]string
	unserved gauge
}

func newInterfaces(why func() map[string]string) *interfaces {
	const help = "1 for an interface on which this node should serve clients, but cannot: it is missing, " +
		"down or a bridge port, or another program uses port 67 (or port 547, if there is an IPv6 subnet). " +
		"There is no series for interfaces that are served."
	return &interfaces{why: why, unserved: newGauge("interface_unserved", help, "interface")}
}

// Describe implements prometheus.Collector.
func (i *interfaces) Describe(to chan<- *prometheus.Desc) { to <- i.unserved.desc }

// Collect implements prometheus.Collector.
func (i *interfaces) Collect(to chan<- prometheus.Metric) {
	if i.why == nil {
		return
	}
	for name := range i.why() {
		i.unserved.send(to, 1, name)
	}
}
