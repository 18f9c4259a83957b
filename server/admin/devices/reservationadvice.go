package devices

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/boot"
	"port67/storage/config"
)

// sourceAdvice names the refused rows of a device or, if none is known, the sources that may be the reason
// why its reservation is missing or out of date. It does not quote rows of other devices.
func (s *Service) sourceAdvice(d *device, conf *config.Compiled) []string {
	var rows, doubts []string
	for _, r := range alarms.SourceReports(s.Backend) {
		name, status := r.Source.Name, &r.State.Status
		row, known := s.Records.RefusedRow(name, status, func(cells *config.Reservation) bool {
			return d.isIdentifiedBy(reservationIdentifiers(cells))
		})
		// If this node has applied the last table, the trouble in the status is about the refused rows.
		troubled := r.Trouble != "" && (!known || status.Losses > 0 || r.Trouble != status.Trouble)
		owns := slices.ContainsFunc(d.out.GetReservations(), func(x *adminv1.Reservation) bool {
			return x.GetSource() == name
		})
		lacks := len(d.out.GetReservations()) == 0 && d.mayBeIn(r.Source, conf)
		bound := len(d.has) > 0 && d.out.GetLeases()[0].GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND
		switch {
		case row != nil:
			rows = append(rows, fmt.Sprintf("Row %d of the source %s is for this device, and is refused: %s. "+
				"Correct the inventory.", row.GetRow(), name, row.GetProblems()[0].GetText()))
		case owns && troubled:
			doubts = append(doubts, fmt.Sprintf("The reservation of the device may be out of date, because the "+
				"source %s is in trouble: see dhcpctl source show %[1]s.", name))
		case lacks && (troubled || !known && status.Refused > 0 && !bound):
			doubts = append(doubts, fmt.Sprintf("If the source %s should reserve an address for the device, see "+
				"dhcpctl source show %[1]s, because some rows of the source may not be applied.", name))
		}
	}
	if len(rows) > 0 {
		return append(rows, d.scriptAdvice(conf)...)
	}
	return append(doubts, d.scriptAdvice(conf)...)
}

// scriptAdvice names the values that scripts refuse, and the labels that a source withholds. Only these
// labels are empty, because an empty cell gives no label (design/configuration.md#outdated-rows).
func (d *device) scriptAdvice(conf *config.Compiled) (advice []string) {
	for i := range d.records {
		for _, why := range boot.RefusedValues(conf, &d.records[i]) {
			advice = append(advice, "The device cannot get "+why+".")
		}
	}
	for _, r := range d.out.GetReservations() {
		for _, key := range slices.Sorted(maps.Keys(r.GetLabels())) {
			if r.GetSource() != "" && r.GetLabels()[key] == "" {
				advice = append(advice, fmt.Sprintf("The device gets no boot script that needs the label %q, because "+
					"its row in the source %s is refused or missing, or waits to be accepted: see dhcpctl source "+
					"show %[2]s.", key, r.GetSource()))
			}
		}
	}
	return advice
}

// isIdentifiedBy reports whether the device has one of the identifiers.
func (d *device) isIdentifiedBy(ids []deviceIdentifier) bool {
	return slices.ContainsFunc(ids, func(id deviceIdentifier) bool { return slices.Contains(d.identifiers, id) })
}

// mayBeIn reports whether a source may reserve addresses on a link of the device, or no link is known.
func (d *device) mayBeIn(source *config.Source, conf *config.Compiled) bool {
	var subnets []*config.CompiledSubnet
	for _, f := range d.out.GetForecasts() {
		prefix, _ := netip.ParsePrefix(f.GetSubnet())
		if sub, ok := conf.Subnet(prefix); ok {
			subnets = append(subnets, sub.Link.Subnets...)
		}
	}
	return len(source.Subnets) == 0 || len(subnets) == 0 ||
		slices.ContainsFunc(subnets, func(sub *config.CompiledSubnet) bool {
			return slices.ContainsFunc(source.Subnets, sub.Prefix.Overlaps)
		})
}
