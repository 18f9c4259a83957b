package metrics

import "strings"

func (m *Metrics) newBoot() {
	m.bootRequests = m.counters("boot_requests_total",
		"Requests for boot files, by protocol (tftp or http) and result: sent, refused, broken (the transfer "+
			"began but did not end) or busy (too many transfers or connections), and for tftp also repeated (the "+
			"transfer is in progress) or invalid (not a read request). dhcpctl device shows the reason.",
		"protocol", "result")
	for _, result := range []string{"sent", "refused", "broken", "busy"} { // Each series starts at 0.
		m.bootRequests.WithLabelValues("tftp", result)
		m.bootRequests.WithLabelValues("http", result)
	}
	for _, result := range []string{"repeated", "invalid"} {
		m.bootRequests.WithLabelValues("tftp", result)
	}
}

// BootRequest counts a request for a boot file that has ended.
func (m *Metrics) BootRequest(protocol, result string) {
	m.bootRequests.WithLabelValues(strings.ToLower(protocol), result).Inc()
}
