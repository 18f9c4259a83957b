package spreadsheet

import (
	"io"
	"maps"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/table"
)

// outputColumn is a column of the tables that we write.
type outputColumn struct {
	name   string
	always bool // the column is written even if all its cells are empty
	cell   func(*adminv1.Reservation) string
}

// Write writes reservations as a table from which Read restores them, except for their options.
func Write(w io.Writer, all []*adminv1.Reservation) error {
	columns := writtenColumns()
	labels := make(map[string]bool)
	for _, r := range all {
		for key := range r.GetLabels() { //tidy:sorted the result is a set
			labels[key] = true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		columns = append(columns, outputColumn{
			name: labelMark + key, cell: func(r *adminv1.Reservation) string { return r.GetLabels()[key] },
		})
	}
	columns = slices.DeleteFunc(columns, func(c outputColumn) bool {
		return !c.always && !slices.ContainsFunc(all, func(r *adminv1.Reservation) bool { return c.cell(r) != "" })
	})
	rows := make([][]string, 1+len(all))
	for _, c := range columns {
		rows[0] = append(rows[0], c.name)
		for i, r := range all {
			rows[i+1] = append(rows[i+1], c.cell(r))
		}
	}
	return table.Write(w, rows)
}

// writtenColumns returns the standard columns. Octets get the prefix hex:, because a spreadsheet would treat
// a value with only digits as a number and lose some of them.
func writtenColumns() []outputColumn {
	type reservation = *adminv1.Reservation
	octets := func(values []string) string {
		var out []string
		for _, v := range values {
			if !strings.HasPrefix(v, duidMark) {
				v = "hex:" + v
			}
			out = append(out, v)
		}
		return strings.Join(out, " ")
	}
	truth := func(t bool) string {
		if t {
			return "yes"
		}
		return ""
	}
	return []outputColumn{
		{fieldAddress, true, reservation.GetAddress},
		{"delegated_prefix", false, reservation.GetPrefix},
		{fieldHostname, true, reservation.GetHostname},
		{fieldHardware, true, func(r reservation) string { return strings.Join(r.GetHardware(), " ") }},
		{fieldClientID, true, func(r reservation) string { return octets(r.GetClientId()) }},
		{fieldCircuitID, false, func(r reservation) string { return octets(r.GetCircuitId()) }},
		{fieldRemoteID, false, func(r reservation) string { return octets(r.GetRemoteId()) }},
		{fieldRelayID, false, func(r reservation) string { return octets(r.GetRelayId()) }},
		{"client_class", false, func(r reservation) string { return strings.Join(r.GetClass(), "\n") }},
		{fieldOneDevice, false, func(r reservation) string { return truth(r.GetOneDevice()) }},
		{fieldRARP, false, func(r reservation) string { return truth(r.GetRarp()) }},
		{fieldSubnet, true, reservation.GetSubnet},
		{fieldName, true, reservation.GetName},
		{fieldNote, true, reservation.GetNote},
	}
}
