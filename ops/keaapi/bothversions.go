package keaapi

import (
	"context"
)

// A global reservation without an address is a host of both services. Programs delete and add each host
// separately, so a command of one service leaves the settings of the other alone.

// inBoth reports whether h is the only host of a reservation that both services return.
func (h *host) inBoth() bool {
	return h.alone && len(hostsOf(h.Reservation, false)) == 1 && len(hostsOf(h.Reservation, true)) == 1
}

// hasSettings reports whether the host of one service has options or boot fields.
func (h *host) hasSettings(v6 bool) bool {
	_, rest := h.split(v6)
	whole := h.entry()
	return jsonOf(&rest.Settings) != jsonOf(&whole.Settings)
}

// deletePart deletes only the settings of h that belong to the service of q.
func (s *server) deletePart(ctx context.Context, q *query, h *host) (_ answer, err error) {
	if h.hasSettings(q.v6) {
		n := &newHost{Entry: h.entry(), said: q, subnet: globalSubnet, conf: h.conf}
		_, rest := h.split(q.v6)
		n.Settings = rest.Settings
		err = s.configure(ctx, n, h.file)
	}
	return answer{Text: "Host deleted. Its reservation remains for the options of the other service."}, err
}

// completes reports whether n adds the part of its service to the reservation of h.
func (n *newHost) completes(h *host) bool {
	return h.inBoth() && !n.Address.IsValid() && !n.Prefix.IsValid() && !h.hasSettings(n.said.v6) &&
		(h.hasSettings(!n.said.v6) || n.Hostname == "" || n.Hostname == h.GetHostname())
}

// addPart answers reservation-add for a host n that completes h.
func (s *server) addPart(ctx context.Context, q *query, n *newHost, h *host) (answer, error) {
	if n.Hostname == "" {
		n.said.arguments["hostname"] = h.GetHostname()
	}
	return s.changeHost(ctx, q, "added")
}
