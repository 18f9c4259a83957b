package devicetable

import (
	"io"
	"maps"
	"slices"
	"strings"

	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
)

// outputColumn is a column of the tables that we write.
type outputColumn struct {
	name   string
	always bool // the column is written even if all its cells are empty
	cell   func(*adminv1.Reservation) string
}

// Write writes reservations as a table from which Read restores them, except for their options.
func Write(w io.Writer, all []*adminv1.Reservation) error {
	var columns []outputColumn
	always := []string{
		fieldAddress, fieldHostname, fieldHardware, fieldClientID, fieldSubnet, fieldName, fieldNote,
	}
	for _, f := range reservationapi.Columns() {
		if f.Kind != reservationapi.Labels {
			cell := func(r *adminv1.Reservation) string { return cellOf(f.Kind, f.Values(r)) }
			columns = append(columns, outputColumn{f.Heading, slices.Contains(always, f.Name), cell})
		}
	}
	labels := make(map[string]bool)
	for _, r := range all {
		for key := range r.GetLabels() { //lint:sorted the result is a set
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
	return csvfile.Write(w, rows)
}

// cellOf joins the values of a field. Octets get the prefix hex:, because a spreadsheet would treat a value
// with only digits as a number and lose some of them.
func cellOf(kind reservationapi.Kind, values []string) string {
	if kind == reservationapi.Names {
		return strings.Join(values, "\n")
	}
	var out []string
	for _, v := range values {
		if kind == reservationapi.Octets && !strings.HasPrefix(v, duidMark) {
			v = "hex:" + v
		}
		out = append(out, v)
	}
	return strings.Join(out, " ")
}
