// Package spreadsheet reads tables of devices from spreadsheets, Windows DHCP servers, NetBox, phpIPAM,
// Infoblox and similar programs. For each row it returns the reservation or the row's problems. It does not
// check whether the cluster would accept the reservation.
//
// This package is a codec.
package spreadsheet

import (
	"io"
	"net/netip"

	"port67/internal/server/sheet"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

type (
	// Table is the parsed content of a file.
	Table = sheet.Table
	// Column is a column of a table.
	Column = sheet.Column
	// Row is the reservation that a row describes.
	Row = sheet.Row
	// Problem describes an error in a row, with the remedy.
	Problem = sheet.Problem
)

// RowsMax is the maximum number of rows in a table.
const RowsMax = sheet.RowsMax

// ErrTooLong means that a table has more than RowsMax rows.
var ErrTooLong = sheet.ErrTooLong

// Read reads a table of devices. It returns an error if the file is not such a table.
func Read(file []byte) (*Table, error) { return sheet.Read(file, sheet.Options{}) }

// ReadWhole is like Read, for a table whose missing rows are removed. So a damaged row gets a problem, and is
// neither skipped nor the reason to refuse the file.
func ReadWhole(file []byte) (*Table, error) { return sheet.Read(file, sheet.Options{Whole: true}) }

// Write writes reservations as a table from which Read restores them, except for their options.
func Write(w io.Writer, all []*adminv1.Reservation) error { return sheet.Write(w, all) }

// Take removes the device reservations from an imported configuration and returns them for Write.
// Reservations with their own settings stay. about holds the names and notes, by address.
func Take(c *config.Config, about map[netip.Addr]config.About) []*adminv1.Reservation {
	return sheet.Take(c, about)
}

// Put is the inverse of Take: it adds the rows of a table to c. name is the table's name for messages.
func Put(c *config.Config, name string, file []byte) error { return sheet.Put(c, name, file) }
