package metrics

import "port67/server"

// newNames creates the metrics for DNS queries, and for updates of external DNS zones.
func (m *Metrics) newNames(r server.Reader) {
	m.queries = m.counters("dns_questions_total",
		"DNS queries for client names, by response code. The code none means that the datagram was not a "+
			"DNS message. The codes queue_full and too_long count queries that a node without a quorum has "+
			"dropped.", "rcode")
	m.transfers = m.counters("dns_transfers_total",
		"Zone transfers requested by secondary servers, by result: done, slow (the server did not read "+
			"the zone in time), broken (the server closed the connection) or busy (other transfers were running "+
			"the whole time).", "result")
	m.updates = m.countersByResult("dns_updates_total",
		"Updates that this node has sent to an external DNS zone, by result: written (a name was "+
			"added or removed) or, for a failed update, the server's response. The result silent means "+
			"that the server did not respond.", "zone",
		byResult{reader: r, names: zoneNames, results: []string{"written"}})
	m.waiting = m.gauges("dns_names_waiting",
		"Names that are waiting to be added to or removed from an external DNS zone. Reported by the "+
			"leader.", "zone")
}

// NamesWritten counts updates of a zone by their result.
func (m *Metrics) NamesWritten(zone, result string, count int) {
	m.updates.WithLabelValues(zone, result).Add(float64(count))
}

// NamesWaiting sets the number of names that are waiting to be written to a zone.
func (m *Metrics) NamesWaiting(zone string, count int) {
	m.waiting.WithLabelValues(zone).Set(float64(count))
}

// Asked counts a DNS query by its response code, or by the reason why it was dropped.
func (m *Metrics) Asked(rcode string) { m.queries.WithLabelValues(rcode).Inc() }

// Transferred counts a zone transfer to a secondary server by its result.
func (m *Metrics) Transferred(result string) { m.transfers.WithLabelValues(result).Inc() }
