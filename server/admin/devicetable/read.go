// Package devicetable reads and writes tables of devices. For each row it returns the reservations or the
// row's problems. It does not check whether the cluster would accept them.
//
//	read.go      a file → its rows, one at a time
//	head.go      finds the separator and the headings
//	column.go    a heading → the kind of its column
//	choose.go    the columns that fit and those that are named → the meaning of each column
//	recall.go    the reservations of a source → the columns that gave their fields
//	layout.go    the columns → the reservations of a row
//	cell.go      a cell → its value
//	text.go      the limits of text from outside
//	whole.go     the stricter rules for a table whose missing rows are removed
//	infoblox.go  the kinds of rows in an export of Infoblox
//	leases.go    the rows of a list of leases that give reservations
//	blocks.go    a table of devices to block → its rows
//	subnets.go   a table of subnets → the requests that add them
//	write.go     reservations → a table that Read accepts
//	config.go    the configuration of another server → reservations
//
// The reader never guesses the meaning of a column, because a source applies a table while nobody is looking.
// An exact heading such as "ip" wins over one that only contains the word, so a column bmc_ip next to it
// stays a label. If several columns fit a field equally well, the table is refused. The name is the
// exception, because no client gets it. Pairing columns by their prefix would be a guess too, so it only
// produces the proposal in the message.
//
// A table with a column of Ethernet addresses and a column of InfiniBand ports gets the ports as a label. In
// an export of Infoblox, match_option selects the identifier, and hosts are imported if configure_for_dhcp is
// true. If the addresses of a host are in rows of their own, the comments and attributes of the host are left
// out.
//
// A source keeps the columns from which its reservations came, because better rules for headings must not
// stop or change a source that works. No majority of rows decides which columns these are, because a table
// may change most of its rows. Storing the reading would need a feature level, and would not help the sources
// of earlier releases.
//
// This package is a codec.
package devicetable

import (
	"fmt"
	"slices"
	"strings"

	"port67/internal/csvfile"
	"port67/internal/humanize"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// RowsMax is the maximum number of rows in a table.
const RowsMax = 100_000

// ErrTooLong means that a table has more than RowsMax rows.
var ErrTooLong = fmt.Errorf("the table has more than %d rows: split it", RowsMax)

// Table is the parsed content of a file.
type Table struct {
	Columns []Column
	Rows    []Row
	// Remarks tells the user what was guessed, and which rows were skipped.
	Remarks []string
	// Headed is true if the table has a row of headings, and Ended is true if its last row is "# end".
	Headed, Ended bool
}

// Row is the reservation that a row describes.
type Row struct {
	Number int // the row number in a spreadsheet
	// Reservation holds the values in API format. Its subnet can also be an address in the subnet, as in
	// Windows, or the subnet's name.
	Reservation *adminv1.Reservation
	// Fields lists the fields that the row sets, including those that it sets to empty.
	Fields   []string
	Problems []Problem
}

// Problem describes an error in a row, with the remedy.
type Problem struct {
	Column string // the column name; empty if the problem concerns the whole row
	Text   string
}

// Options say how a table is read.
type Options struct {
	Named []config.Column
	// Whole is for a table whose missing rows are removed. A damaged row then gets a problem, and is neither
	// skipped nor the reason to refuse the file.
	Whole bool
	// Used has the keys of the labels that the configuration uses.
	Used []string
	// Stored reports whether a record that the table may change has a label. It may be nil.
	Stored func(key string) bool
	// Reserved reports whether an address or a prefix has a reservation that a list of leases must leave alone.
	// It may be nil.
	Reserved func(unit string) bool
	// SharesCard reports whether another running device shows the card of the lease of an address or a prefix.
	SharesCard func(unit string) bool
	// Earlier is nil unless the table is that of a source. It requires Stored.
	Earlier Earlier
}

// Reader reads a table row by row, so its Table has no Rows. Remarks and Ended are complete after Each.
type Reader struct {
	Table
	Skipped int // the number of rows that give no reservation
	Read    int // the number of the other rows

	opt      Options
	text     csvfile.Text
	head     head
	found    []bool // by the index in opt.Named
	sections map[string]*section
	hosts    infobloxHosts
	leases   *leaseList // nil unless the table is a list of leases
	counts   []count
}

// count is the number of rows that a remark is about.
type count struct {
	one, many string
	n, first  int
}

// Read returns the table with all its rows.
func Read(file []byte, o Options) (*Table, error) {
	r, err := Open(file, o)
	if err != nil {
		return nil, err
	}
	t := &r.Table
	if err := r.Each(func(row Row, _ *Layout) error { t.Rows = append(t.Rows, row); return nil }); err != nil {
		return nil, err
	}
	return t, nil
}

// Open finds the columns of a table. It returns an error if the file is not a table of devices.
func Open(file []byte, o Options) (r *Reader, err error) {
	r = &Reader{opt: o, found: make([]bool, len(o.Named)), sections: make(map[string]*section)}
	declared, err := r.decode(file)
	if err != nil {
		return nil, err
	}
	if r.head, err = r.findHead(declared); err != nil {
		return nil, err
	}
	switch r.Headed = r.head.number > 0 || r.head.infoblox; {
	case r.head.infoblox:
		return r, r.openInfoblox()
	case r.Headed:
		err = r.addSection("", columnsOf(r.head.headings, r.head.ofLeases), r.head.width)
		if err == nil && r.head.ofLeases != nil {
			r.openLeases()
		}
	case r.head.width > columnsMax:
		err = errTooWide
	default:
		err = r.addSection("", r.plainColumns(), r.head.width)
	}
	return r, err
}

// decode sets the text of r, and returns the separator that the file declares, or 0.
func (r *Reader) decode(file []byte) (declared rune, err error) {
	if r.text, err = csvfile.DecodeText(file); r.text.Garbled && !r.opt.Whole {
		_, err = textfile.Decode(file)
	}
	if err != nil {
		return 0, err
	}
	if r.text.Guessed != "" {
		r.Remarks = append(r.Remarks, fmt.Sprintf("the file is not UTF-8 and was read as Windows-1252: if %q "+
			"looks wrong, save the file as CSV UTF-8", r.text.Guessed))
	}
	declared, r.text.Raw = csvfile.Named(r.text.Raw)
	return declared, nil
}

// errUnfound returns an error if the table lacks a named column.
func (r *Reader) errUnfound(columns []Column) error {
	if i := slices.Index(r.found, false); i >= 0 {
		names := humanize.Each(columns[:min(len(columns), 30)], func(c Column) string { return c.Name })
		return fmt.Errorf("%v: the table has no such column: use one of %s", r.opt.Named[i],
			strings.Join(names, ", "))
	}
	return nil
}

// scanner returns a scanner at the beginning of the table.
func (r *Reader) scanner() *csvfile.Scanner {
	s := &csvfile.Scanner{Rest: r.text.Raw, Separator: r.head.separator, Most: cellsMax}
	if s.Separator == 0 {
		s.Most = r.head.width
	}
	return s
}

// Each calls yield for each reservation, and stops at its first error. It can be called once.
func (r *Reader) Each(yield func(Row, *Layout) error) error {
	end := 0 // the number of a row "# end" that has no row after it so far
	for s := r.scanner(); s.Next(); {
		if end != 0 {
			r.skip(end, "it begins with #", "they begin with #")
		}
		var err error
		switch end = 0; {
		case s.Number == r.head.number:
		case s.Number < r.head.number:
			r.skip(s.Number, "it is above the headings", "they are above the headings")
		case isEnd(s):
			end = s.Number
		case isComment(s.Cells) && !r.keeps(s.Cells):
			r.skip(s.Number, "it begins with #", "they begin with #")
		case r.head.infoblox:
			err = r.infobloxRow(s, yield)
		case r.leases != nil:
			err = r.leaseRow(s, yield)
		default:
			err = r.row(r.sections[""], s, nil, yield)
		}
		if err != nil {
			return err
		}
	}
	r.Ended, r.text = end != 0, csvfile.Text{}
	r.head, r.hosts = head{}, infobloxHosts{} // They refer to the text.
	r.leases = nil
	r.remarkCounts()
	return r.errUnfound(r.Columns)
}

// remarkCounts adds a remark for each count.
func (r *Reader) remarkCounts() {
	for _, c := range r.counts {
		if c.n == 1 {
			r.Remarks = append(r.Remarks, fmt.Sprintf("1 row %s: row %d", c.one, c.first))
		} else {
			r.Remarks = append(r.Remarks, fmt.Sprintf("%d rows %s; the first is row %d", c.n, c.many, c.first))
		}
	}
}

// isComment reports whether a row is commented out. The row of headings may also begin with #.
func isComment(row []string) bool { return strings.HasPrefix(row[0], "#") }

// isEnd reports whether the current row is "# end".
func isEnd(s *csvfile.Scanner) bool {
	return strings.EqualFold(s.Cells[0], "# end") ||
		s.Separator == 0 && len(s.Cells) == 2 && s.Cells[0] == "#" && strings.EqualFold(s.Cells[1], "end")
}

// skip counts a row that gives no reservation. one and many are the reason for one row and for several.
func (r *Reader) skip(number int, one, many string) {
	r.Skipped++
	r.count(number, "was skipped, because "+one, "were skipped, because "+many)
}

// count counts a row for a remark.
func (r *Reader) count(number int, one, many string) {
	i := slices.IndexFunc(r.counts, func(c count) bool { return c.one == one })
	if i < 0 {
		i, r.counts = len(r.counts), append(r.counts, count{one: one, many: many, first: number})
	}
	r.counts[i].n++
}
