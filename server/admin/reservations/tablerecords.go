package reservations

import (
	"errors"
	"fmt"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/storage"
	"port67/storage/config"
)

// LoadRecords adds the reservations of a table to a private state, whose View and Apply are given, and
// returns their number. Rows for a device or an address that the configuration reserves are skipped, because
// the configuration takes precedence. name is the file name to use in errors.
func LoadRecords(name string, file []byte, v storage.View, apply func(storage.Command) storage.Result,
) (int, error) {
	options, _ := optionsFor("", nil, v.Config(), v.Reservations()) // Only a named column can be wrong.
	table, err := devicetable.Open(file, options)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	p := sheetPlan{conf: v.Config(), written: configuredIn(v.Config().Config)}
	var wrong []error
	added := 0
	err = table.Each(func(in devicetable.Row, layout *devicetable.Layout) error {
		r := &sheetRow{sheetForm: &sheetForm{layout, in.Fields}}
		if p.check(r, &in); r.result == 0 && p.configured(in.Reservation) == nil {
			loadRow(p.conf, r, in.Reservation, apply)
			added++
		}
		for _, problem := range r.problems {
			wrong = append(wrong, fmt.Errorf("%s: row %d: %s", name, in.Number, problem.GetText()))
		}
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	return added, errors.Join(wrong[:min(len(wrong), problemsMax)]...)
}

// loadRow applies the reservation of a row, or refuses the row.
func loadRow(c *config.Compiled, r *sheetRow, said *adminv1.Reservation,
	apply func(storage.Command) storage.Result,
) {
	record, err := recordFrom(c, said)
	if err != nil {
		r.refuse("", violationOf(err).GetDescription())
		return
	}
	result := apply(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: record}}})
	if result.Refusal != storage.Granted {
		r.refuse("", result.Detail)
	}
}
