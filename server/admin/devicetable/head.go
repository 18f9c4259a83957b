package devicetable

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"port67/internal/csvfile"
)

const (
	// headRows is the number of rows that are searched for the headings, because titles may come first.
	headRows = 30
	// headLen is the number of bytes that are searched for the headings.
	headLen = 256 << 10
	// columnMark precedes the letter of a column that has no heading.
	columnMark = "column "
)

// ErrNetBox is the error for the exports that NetBox offers by itself, none of which has both the card and
// the address.
var ErrNetBox = errors.New("this is a default export of NetBox, which does not pair cards with addresses: " +
	"use the export template in docs/operations/inventory.md, with export=port67 in the URL")

// ErrNoTable is the cause if a file has no column that identifies devices.
var ErrNoTable = errors.New("no column for hardware addresses, client identifiers or DUIDs")

// head describes where a table begins and how its cells are separated.
type head struct {
	separator rune      // 0 for a list with spaces
	number    int       // the row number of the headings; 0 if there are none
	width     int       // the number of cells in that row, including empty cells at its end
	headings  []string  // if number is 0, the cells of a first row that has no values
	cards     int       // the number of cards in the first rows, if there are no headings
	known     int       // the number of recognized columns, or of values if there are no headings
	infoblox  bool      // each row begins with its kind, and each kind has its own headings
	content   []content // of a table without headings
}

// sample returns the first rows of a text, as UTF-8.
func (r *Reader) sample(separator rune, withComments bool) (rows []csvfile.Row) {
	s := csvfile.Scanner{Rest: r.text.Raw[:min(len(r.text.Raw), headLen)], Separator: separator, Most: cellsMax}
	for len(rows) < 2*headRows && s.Next() {
		if withComments || !isComment(s.Cells) {
			rows = append(rows, csvfile.Row{Number: s.Number, Cells: slices.Clone(s.Cells)})
		}
	}
	return rows
}

// findHead finds the headings, and the separator with which the most headings are recognized. If the file
// declares a separator, only that separator is tried.
func (r *Reader) findHead(declared rune) (best head, err error) {
	separators := append(csvfile.Separators[:], 0)
	if declared != 0 {
		separators = []rune{declared}
	}
	for _, separator := range separators {
		rows := r.sample(separator, true)
		for i := range min(len(rows), headRows) {
			if row := rows[i].Cells; separator != 0 && isInfoblox(row[0]) && len(row) > 1 &&
				!slices.ContainsFunc(row, isValue) {
				return head{separator: separator, infoblox: true}, nil
			}
			if h := r.headAt(rows[i:], separator); h.known > best.known && (separator != 0 || best.width <= 1) {
				best = h
			} else if isNetBox(rows[i].Cells) {
				err = ErrNetBox
			}
		}
	}
	if best.known > 0 {
		return best, nil
	}
	for _, separator := range separators {
		h := plainHead(r.sample(separator, false), separator)
		if h.known > best.known && (separator != 0 || h.cards > best.cards || best.width == 1) {
			best = h
		}
	}
	if best.known > 0 && best.separator == 0 && best.headings != nil {
		return best, fmt.Errorf("%w: the words of the first row are not one heading for each column: remove that "+
			"row, or save the table with commas or tabs", ErrNoTable)
	}
	start := strings.TrimSpace(r.text.Raw)
	if first, _, _ := strings.Cut(start[:min(len(start), 1000)], "\n"); err != nil || isNetBoxJSON(start) {
		return best, ErrNetBox
	} else if best.known == 0 {
		return best, fmt.Errorf("%w: name the columns in the first row, for example address,hardware,name,note; "+
			"the first row is %.80q", ErrNoTable, r.text.UTF8(first))
	}
	return best, nil
}

// headAt returns the head for the first of these rows. Its known is 0 if that row is no row of headings.
func (r *Reader) headAt(rows []csvfile.Row, separator rune) head {
	row := rows[0].Cells
	h := head{separator: separator, number: rows[0].Number, width: len(row), headings: r.headings(row)}
	below := slices.DeleteFunc(slices.Clone(rows[1:]), func(o csvfile.Row) bool { return isComment(o.Cells) })
	holdsCard := func(i int) bool {
		return slices.ContainsFunc(below, func(o csvfile.Row) bool {
			return i < len(o.Cells) && isHardware(o.Cells[i])
		})
	}
	isSplit := func(o csvfile.Row) bool { return len(o.Cells) > 1 }
	if slices.ContainsFunc(row, isValue) || len(h.headings) > columnsMax || separator == 0 && row[0] == "#" ||
		isComment(row) && len(below) > 0 && len(row) > 1 && !slices.ContainsFunc(below, isSplit) {
		return head{}
	}
	columns := columnsOf(h.headings)
	client, address, subnet, likely := false, false, false, map[string]bool{}
	for _, c := range columns {
		certain := separator != 0 && (c.exact || endsAs(c.fits, plainHeading(c.Name)))
		client = client || isClient(c.fits) && (certain || holdsCard(c.index))
		address = address || certain && (c.fits == fieldAddress || c.fits == fieldListed)
		subnet = subnet || c.fits == fieldSubnet
		if c.fits != "" && (c.exact || !likely[c.fits]) {
			h.known++
		}
		likely[c.fits] = true
	}
	if r.hasNamed(columns, h.headings) {
		h.known, client = h.known+len(r.opt.Named), true
	}
	if isNetBox(row) && len(r.opt.Named) == 0 && (!client || !address && !subnet) ||
		!client && (!address || h.known < 2) {
		return head{}
	}
	return h
}

// hasNamed reports whether columns are named by their headings, and a row has all of these.
func (r *Reader) hasNamed(columns []Column, headings []string) (has bool) {
	for _, named := range r.opt.Named {
		if strings.HasPrefix(named.Heading, columnMark) {
			continue
		}
		at := find(columns, named.Heading, true)
		if has = len(at) > 0 && headings[at[0]] != ""; !has {
			break
		}
	}
	return has
}

// headings returns the cells of a row as text, without the empty cells at its end.
func (r *Reader) headings(row []string) []string {
	for len(row) > 0 && row[len(row)-1] == "" {
		row = row[:len(row)-1]
	}
	out := make([]string, len(row))
	for i, cell := range row {
		out[i] = strings.Clone(Clean(r.plain(cell[:min(len(cell), 2*HeadingMax)])))
	}
	return out
}

// isValue reports whether a cell contains an address with any separator, and so cannot be a heading.
func isValue(cell string) bool {
	separates := func(r rune) bool { return r == '\n' || slices.Contains(csvfile.Separators[:], r) }
	for word := range strings.FieldsFuncSeq(cell, separates) {
		if isAddress(word) || isHardware(word) {
			return true
		}
	}
	return false
}

// isNetBox reports whether a row has the headings of NetBox's table of addresses, devices, interfaces or
// cards.
func isNetBox(row []string) bool {
	has := func(plain ...string) bool { return len(row) < columnsMax && hasHeading(row, plain...) }
	return has("vrf", "rack", "cluster") && has("tenant") && has("status") && has("role") && has("ipaddress") ||
		has("device") && has("label") && has("enabled") && has("type") || has("virtualmachine") && has("enabled") ||
		has("macaddress") && has("primary") && has("parent") && has("interface")
}

// isNetBoxJSON reports whether a text begins like a page of NetBox's API.
func isNetBoxJSON(start string) bool {
	start = strings.Join(strings.Fields(start[:min(len(start), 200)]), "")
	return strings.HasPrefix(start, `{"count":`) && strings.Contains(start, `"next":`)
}

// plainHead returns the head of a table without headings. Its known is 0 if no column has cards.
func plainHead(rows []csvfile.Row, separator rune) head {
	h := head{separator: separator}
	for _, row := range rows {
		for i, cell := range row.Cells {
			card := isHardware(cell)
			if card {
				h.cards++
			}
			if value := card || isAddress(cell); value || separator != 0 && cell != "" {
				h.width = max(h.width, i+1)
				if value {
					h.known++
				}
			}
		}
	}
	if separator == 0 {
		h.width++ // The rest of a line is one cell.
	}
	if h.cards == 0 {
		return head{}
	}
	if !slices.ContainsFunc(rows[0].Cells, isValue) {
		h.headings = rows[0].Cells
	}
	return h
}

// plainColumns returns the columns of a table without headings, as their values suggest them. The first two
// columns of text are the name and the note.
func (r *Reader) plainColumns() []Column {
	columns := make([]Column, r.head.width)
	for i := range columns {
		columns[i] = Column{Name: columnMark + csvfile.Letter(i), index: i}
	}
	r.head.content = r.survey(columns, func(*Column) bool { return true })
	texts := []string{fieldName, fieldNote}
	if len(r.opt.Named) > 0 { // An operator who names columns also names these.
		texts = nil
	} else if has := r.head.content; r.head.separator == 0 && has[0].cards > 0 &&
		(len(has) == 2 || len(has) == 3 && has[2].filled == 0) {
		columns[0].fits, columns[1].fits, columns[1].exact = fieldHardware, fieldEthers, true
		return columns[:2]
	}
	for i, has := range r.head.content {
		switch c := &columns[i]; {
		case has.addresses > has.cards && (i == 0 || 10*has.addresses >= has.filled || r.head.separator == 0):
			c.fits = fieldAddress
		case has.cards > 0 && 10*has.cards >= has.filled:
			c.fits = fieldHardware
		case i < len(r.head.headings) && len(r.head.headings[i]) <= HeadingMax && IsSecret(r.head.headings[i]):
			c.secret = true
		case has.filled > 0 && len(texts) > 0:
			c.fits, c.exact, texts = texts[0], true, texts[1:]
		}
	}
	if r.head.separator == 0 && r.head.content[len(columns)-1].filled == 0 {
		return columns[:len(columns)-1]
	}
	return columns
}
