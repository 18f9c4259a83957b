package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
)

// rowsShown is the maximum number of rows that are shown for each result without --all.
const rowsShown = 40

const importCSVHelp = `Compare a table of devices with the reservations of the cluster, and show what each row
would change. --apply makes the changes, in atomic steps of up to 20,000 reservations.

FILE is a table that a spreadsheet, Windows, NetBox, phpIPAM or Infoblox has saved as
CSV or text, or - for standard input. It has up to 100,000 rows in UTF-8, UTF-16 or
Windows-1252, with commas, semicolons, tabs, vertical bars or spaces between the cells.
Rows that begin with # are skipped and counted, except for the headings. A table without
headings, such as /etc/ethers, must have a column of hardware addresses.

Columns are recognized by their headings, in any order. A new reservation needs an
address or a subnet, and an identifier such as the hardware address, the client
identifier or the DUID. If several columns fit the same field, the table is refused until
you choose one with --column. docs/operations/inventory.md lists the headings and the
fields.

To name a column without a unique heading, use its letter, as in
--column 'address=column D'. With --column v6.address=HEADING, each row gives the same
device a second reservation, which shares the other columns of the row.

A row updates the reservation of its device or, if there is none, the reservation of its
address. A new reservation without an address gets a free address from its subnet. A row
is refused if it would change a reservation in the configuration file. Fields for which
the table has no column are not changed, and reservations that are not in the table are
kept. An empty cell removes the value, except for the address and the subnet. If a step
fails, import the table again.

To reserve the current address of each device, import the output of dhcpctl lease list
-o csv. A reservation with a delegated prefix is added to the configuration file.

If rows are refused, dhcpctl asks for confirmation before it imports the other rows. In
a script, add --yes to confirm, or --strict to fail.

--old-device-gone covers only the rows that add a reservation, or change the address or
device of a reservation. If the address of any other row is booked for another client,
the output names the command that frees the address. Only the rows that the import adds
or changes count for the exit code 5.

With --source, the table is the complete list of that source's reservations, so
reservations and fields that the table lacks are removed. A row with an address is then
read even if it begins with #. Refused rows need no confirmation, and unchanged rows are
never listed. The exit code is 1 if changes wait for a person to accept them, or if the
source still has a problem, for example because all or many rows are refused. See
docs/operations/inventory.md.`

// importCSV returns the command that imports reservations from a table.
func importCSV(inv *invocation.Invocation) *cobra.Command {
	var subnet, source, accept string
	var named []string
	var old oldDevice
	var apply, strict, all bool
	c := &cobra.Command{
		Use:   "csv FILE",
		Short: "Import reservations from a spreadsheet",
		Long:  importCSVHelp,
		Example: `  dhcpctl import csv devices.csv
  dhcpctl import csv devices.csv --apply
  dhcpctl import csv printers.csv --subnet 10.67.0.0/16 --apply --strict
  dhcpctl import csv servers.csv --column address=host_ip --column hardware=host_mac
  dhcpctl import csv machines.csv --source cmdb --apply`,
		Args: cli.Exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := readFile(inv, args[0])
			if err != nil {
				return err
			}
			req := &adminv1.ImportReservationsRequest{
				Table: file, Subnet: subnet, Source: source, Accept: accept, Columns: named,
				OldDeviceGone: old.gone, WithoutNodes: old.without, ValidateOnly: true,
			}
			err = checkDeclaration(inv, c, old, func() (*adminv1.FreedAddresses, error) {
				resp, err := importRows(inv, c, req)
				if !apply && resp.GetFreed() != nil { // A preview needs no confirmation.
					resp.Freed.Addresses = nil
				}
				return resp.GetFreed(), err
			})
			if err != nil {
				return err
			}
			if source == "" {
				return importTable(inv, c, args[0], req, apply, strict, all)
			}
			return deliverTable(inv, c, args[0], req, apply, strict, all)
		},
	}
	f := c.Flags()
	f.StringVar(&subnet, "subnet", "", "subnet for rows that contain neither an address nor a subnet")
	f.StringVar(&source, "source", "", "reservation source whose complete table this is")
	f.StringVar(&accept, "accept", "", "digest of the removals that exceed max-removals of the source")
	f.StringArrayVar(&named, "column", nil, "meaning of a column, as FIELD=HEADING; bmc.FIELD=HEADING is for a "+
		"further reservation")
	f.BoolVar(&apply, "apply", false, "make the changes")
	f.BoolVar(&strict, "strict", false, "fail, and change nothing, if a row is refused")
	f.BoolVar(&all, "all", false, "list all rows, including those that change nothing")
	old.flags(c)
	return inv.Asks(c)
}

// deliverTable imports the table of a source. name is the name of its file.
func deliverTable(inv *invocation.Invocation, c *cobra.Command, name string,
	req *adminv1.ImportReservationsRequest, apply, strict, all bool,
) error {
	req.ValidateOnly, req.LeaveRefused = !apply || inv.DryRun, !strict
	resp, err := importRows(inv, c, req)
	if err != nil {
		return fmt.Errorf("%s: %w", sourceName(name), err)
	}
	err = showSourceRows(inv, resp, all, !req.ValidateOnly, "this command with --apply --accept")
	if err == nil && strict && resp.GetRefused() > 0 {
		return invocation.Exit(invocation.ExitRefused)
	}
	if err == nil {
		err = checkSource(inv, c, req.GetSource(), resp, !req.ValidateOnly)
	}
	if err != nil || !apply {
		return err
	}
	return checkFreed(inv, req.GetOldDeviceGone(), blocksOfChanges(resp))
}

// importTable imports a table that belongs to no source. name is the name of its file.
func importTable(inv *invocation.Invocation, c *cobra.Command, name string,
	req *adminv1.ImportReservationsRequest, apply, strict, all bool,
) error {
	req.ValidateOnly = true
	resp, err := importRows(inv, c, req)
	if err != nil {
		return fmt.Errorf("%s: %w", sourceName(name), err)
	}
	refused := resp.GetRefused() > 0
	if !apply || inv.DryRun || refused && strict {
		if err := showRows(inv, resp, all, false); err != nil {
			return err
		}
		if refused && strict {
			fmt.Fprintln(inv.Err, "nothing was changed (--strict)")
			return invocation.Exit(invocation.ExitRefused)
		}
		return checkFreed(inv, apply && req.GetOldDeviceGone(), blocksOfChanges(resp))
	}
	if refused {
		if err := confirmRows(inv, c, resp, all); err != nil {
			return err
		}
	}
	req.ValidateOnly, req.LeaveRefused, req.Plan = false, refused, resp.GetPlan()
	if changesOf(resp) > 0 {
		if resp, err = importRows(inv, c, req); err != nil {
			return fmt.Errorf("%s: %w", sourceName(name), err)
		}
	}
	if err := showRows(inv, resp, all, true); err != nil {
		return err
	}
	return checkFreed(inv, req.GetOldDeviceGone(), blocksOfChanges(resp))
}

// importRows asks the cluster to compare a table with its reservations, or to import the table.
func importRows(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ImportReservationsRequest,
) (*adminv1.ImportReservationsResponse, error) {
	return inv.APIWithin(c, waitEdit).ImportReservations(c.Context(), req)
}

// confirmRows shows what would change, and asks whether to continue without the refused rows.
func confirmRows(inv *invocation.Invocation, c *cobra.Command, resp *adminv1.ImportReservationsResponse,
	all bool) error {
	refused, others := output.Count(uint64(resp.GetRefused()), "row"),
		output.Count(changesOf(resp), "reservation")
	switch {
	case inv.Yes:
		return nil
	case inv.Interactive:
		if err := rowsForPeople(inv.Err, resp, all, false); err != nil {
			return err
		}
		return inv.Confirm(c, "Leave out %s and change the other %s?", refused, others)
	}
	if err := showRows(inv, resp, all, false); err != nil {
		return err
	}
	fmt.Fprintf(inv.Err, "nothing was changed, because of %s: correct the table, or add --yes to change the "+
		"other %s\n", refused, others)
	return invocation.Exit(invocation.ExitRefused)
}

// showRows prints the result, or the expected result, of each row.
func showRows(inv *invocation.Invocation, resp *adminv1.ImportReservationsResponse, all, applied bool) error {
	return inv.Show(resp, func(bool) error { return rowsForPeople(inv.Out, resp, all, applied) })
}

// rowsForPeople prints the rows that change something or are refused, or all rows, followed by a summary.
func rowsForPeople(w io.Writer, resp *adminv1.ImportReservationsResponse, all, applied bool) error {
	if err := rowDetails(w, resp, all, applied); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, rowSummary(resp, applied))
	return err
}

// rowDetails is rowsForPeople without the summary.
func rowDetails(w io.Writer, resp *adminv1.ImportReservationsResponse, all, applied bool) error {
	for _, line := range slices.Concat(devicetable.Meanings(resp.GetColumns()), resp.GetRemarks()) {
		fmt.Fprintln(w, line)
	}
	table, more := rowTable(resp, all)
	if len(table.Rows) > 0 {
		if err := table.Print(w, false); err != nil {
			return err
		}
	}
	if more > 0 {
		fmt.Fprintf(w, "and %s more, listed by --all\n", output.Count(more, "row"))
	}
	if resp.GetFreed() != nil {
		fmt.Fprintln(w, strings.TrimSpace(describeFreed(resp.GetFreed(), applied)))
	}
	return nil
}

// rowTable lists the rows. By default it lists only the first rows for each result, and omits unchanged rows.
// more is the number of rows beyond that limit.
func rowTable(resp *adminv1.ImportReservationsResponse, all bool) (table output.Table, more uint64) {
	table.Columns = []string{"ROW", "RESULT", "RESERVATION", "CHANGE OR REASON"}
	shown := make(map[adminv1.ImportedRowResult]int)
	for _, r := range resp.GetRows() {
		result := r.GetResult()
		if !all && result == adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_UNCHANGED {
			continue
		}
		if shown[result]++; !all && shown[result] > rowsShown {
			more++
			continue
		}
		var why []string
		for _, p := range r.GetProblems() {
			if p.GetColumn() != "" {
				why = append(why, p.GetColumn()+": "+p.GetText())
			} else {
				why = append(why, p.GetText())
			}
		}
		for _, c := range r.GetChanges() {
			why = append(why, fmt.Sprintf("%s: %s → %s", c.GetField(), output.OrNone(c.GetBefore()),
				output.OrNone(c.GetAfter())))
		}
		word := strings.ToLower(strings.TrimPrefix(result.String(), "IMPORTED_ROW_RESULT_"))
		name := strings.TrimSpace(reservationName(r.GetReservation()))
		if r.GetWaits() {
			word += ", if accepted"
		}
		var number any = r.GetRow()
		if r.GetRow() == 0 {
			number = output.OrNone("")
		}
		table.Add(number, word, output.OrNone(name), strings.Join(why, "; "))
	}
	return table, more
}

// rowSummary counts the rows by their result or expected result.
func rowSummary(resp *adminv1.ImportReservationsResponse, applied bool) string {
	format, steps := "%s to add, %d to change, %d unchanged, %d refused; --apply makes the changes", ""
	if applied {
		format = "%s added, %d changed, %d unchanged, %d refused"
	}
	if n := resp.GetSteps(); n > 1 {
		steps = fmt.Sprintf(" in %d steps, each of them atomic", n)
	}
	return fmt.Sprintf(format, output.Count(uint64(resp.GetAdded()), "reservation"), resp.GetChanged(),
		resp.GetUnchanged(), resp.GetRefused()) + steps
}

// changesOf returns how many reservations a table adds or changes.
func changesOf(resp *adminv1.ImportReservationsResponse) uint64 {
	return uint64(resp.GetAdded() + resp.GetChanged())
}
