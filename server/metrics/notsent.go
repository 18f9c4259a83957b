package metrics

import "port67/server/dhcp/outcome"

// newNotSent creates the counters of messages that did not leave the node.
func (m *Metrics) newNotSent() {
	m.notSent = m.counters("replies_not_sent_total",
		"Replies that did not leave the node, by reason: next_hop (no answer to ARP or neighbour discovery), "+
			"no_route, no_buffer (full neighbour table or interface queue), send_buffer, firewall, interface "+
			"or other.", "reason")
	for _, f := range outcome.SendFaults() {
		m.notSent.WithLabelValues(f.String())
	}
}

// NotSent counts a reply that the listener could not send.
func (m *Metrics) NotSent(f outcome.SendFault) { m.notSent.WithLabelValues(f.String()).Inc() }
