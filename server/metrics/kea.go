package metrics

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"port67/server/dhcp/outcome"
)

// keaMetrics holds the node's metrics under the names of kea-exporter, so that Kea dashboards keep working
// after a migration. Labels that have no equivalent in Port67 are omitted. The ID of a subnet is its prefix.
//
// An address counts as assigned while no other client can get it, even after a release. Allocation failures
// are not split by subnet.
type keaMetrics struct {
	received, sent, failed, assigned, declined, total *prometheus.GaugeVec
}

// serveKea answers a scrape with keaMetrics, which it derives from the node's own metrics each time.
func (m *Metrics) serveKea(w http.ResponseWriter, r *http.Request) {
	registry := prometheus.NewRegistry()
	named := func(name, help string, labels ...string) *prometheus.GaugeVec {
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: "kea_dhcp4", Name: name, Help: help}, labels)
		registry.MustRegister(v)
		return v
	}
	k := keaMetrics{
		received: named("packets_received_total", "Messages from clients.", "operation"),
		sent:     named("packets_sent_total", "Replies.", "operation"),
		failed:   named("allocations_failed_total", "Clients that got no address outside a recovery.", "context"),
		assigned: named("addresses_assigned_total",
			"Addresses that no other client can get now.", "subnet", "subnet_id", "pool"),
		declined: named("addresses_declined_total", "Addresses found in use.", "subnet", "subnet_id", "pool"),
		total: named("addresses_total",
			"Addresses in the pool, or in all pools of the subnet.", "subnet", "subnet_id", "pool"),
	}
	if err := each(m.registry, k.add); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, r)
}

// each calls f for every counter and gauge. The name is passed without the prefix port67_.
func each(from prometheus.Gatherer, f func(name string, labels map[string]string, value float64)) error {
	families, err := from.Gather()
	if err != nil {
		return err
	}
	for _, family := range families {
		for _, one := range family.GetMetric() {
			labels := make(map[string]string)
			for _, l := range one.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			f(strings.TrimPrefix(family.GetName(), namespace+"_"), labels,
				one.GetCounter().GetValue()+one.GetGauge().GetValue()) // One of the two is 0.
		}
	}
	return nil
}

// Packets calls f with the count of each combination of message type and outcome that has occurred.
func (m *Metrics) Packets(f func(kind, outcome string, count uint64)) {
	counted := prometheus.NewRegistry()
	counted.MustRegister(m.packets)
	// Gathering a single counter vector cannot fail.
	_ = each(counted, func(_ string, labels map[string]string, value float64) {
		if value > 0 {
			f(labels["type"], labels["outcome"], uint64(value))
		}
	})
}

// add adds one of the node's samples to the corresponding Kea metric. Kea has a series for each pool, and a
// series with an empty pool label for the whole subnet, including its reserved addresses. Dashboards use
// both.
func (k *keaMetrics) add(name string, labels map[string]string, value float64) {
	if strings.Contains(labels["subnet"], ":") {
		return // The metrics describe only IPv4.
	}
	pool := []string{labels["subnet"], labels["subnet"], labels["pool"]}
	subnet := []string{labels["subnet"], labels["subnet"], ""}
	switch name {
	case "packets_total":
		if strings.HasPrefix(labels["type"], prefix6) {
			return
		}
		k.received.WithLabelValues(labels["type"]).Add(value)
		if reply := outcome.ReplyOf(labels["outcome"]); reply != "" {
			k.sent.WithLabelValues(reply).Add(value)
		}
	case "allocation_failures_total":
		reason := labels["reason"]
		if strings.HasPrefix(reason, outcome.Recovering.String()) || reason == outcome.UntrustedRelay.String() {
			return // Dashboards for Kea would show an exhausted subnet.
		}
		k.failed.WithLabelValues("subnet").Add(value)
	case "subnet_leases":
		k.total.WithLabelValues(subnet...).Add(0) // Creates the series even for a subnet without pools.
		switch labels["status"] {
		case "bound":
			k.assigned.WithLabelValues(subnet...).Add(value)
		case "declined":
			k.declined.WithLabelValues(subnet...).Add(value)
		}
	case "pool_bound_addresses": // Both subnet_leases and pool_used_addresses include these.
		k.assigned.WithLabelValues(subnet...).Sub(value)
	case "pool_used_addresses":
		k.assigned.WithLabelValues(pool...).Add(value)
		k.assigned.WithLabelValues(subnet...).Add(value)
	case "pool_declined_addresses":
		k.declined.WithLabelValues(pool...).Add(value)
	case "pool_addresses":
		k.total.WithLabelValues(pool...).Add(value)
		k.total.WithLabelValues(subnet...).Add(value)
	}
}
