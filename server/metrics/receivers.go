package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// receivers holds the metrics of the configured event receivers.
type receivers struct {
	events *prometheus.CounterVec
	behind *prometheus.GaugeVec
}

func newReceivers() receivers {
	return receivers{
		prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: namespace, Name: "receiver_events_total",
			Help: "Events for a receiver, by result: told (delivered by this node), failed (a failed attempt), " +
				"refused (rejected by the receiver) or lost (no longer in any node's history).",
		}, []string{"receiver", "result"}),
		prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Namespace: namespace, Name: "receiver_behind_seconds",
			Help: "Age of the oldest event that has not been delivered to a receiver. Reported by the leader.",
		}, []string{"receiver"}),
	}
}

// EventsTold counts events for a receiver by the result of their delivery.
func (m *Metrics) EventsTold(receiver, result string, count int) {
	m.receivers.events.WithLabelValues(receiver, result).Add(float64(count))
}

// EventsBehind sets the age of the oldest undelivered event of a receiver. If gone is true, this node has
// stopped sending to the receiver, and the series is removed.
func (m *Metrics) EventsBehind(receiver string, behind time.Duration, gone bool) {
	if gone {
		m.receivers.behind.DeleteLabelValues(receiver)
		return
	}
	m.receivers.behind.WithLabelValues(receiver).Set(behind.Seconds())
}
