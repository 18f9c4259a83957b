package devicetable

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"port67/internal/csvfile"
	"port67/internal/textfile"
	"port67/storage/config"
	"port67/storage/config/blocklist"
)

// BlockRow is a hardware address or a vendor prefix to block.
type BlockRow struct {
	Number int // the row number in a spreadsheet
	ID     blocklist.Identifier
	Reason string // a result of blocklist.CleanReason
}

// blockLayout says where a table of blocks has its values. A column that the table lacks is -1.
type blockLayout struct {
	separator rune
	number    int // the row number of the headings; 0 if there are none
	headings  []string
	hardware  int
	reason    int
	list      int // the column in which Get-DhcpServerv4Filter says Allow or Deny
	valid     int // the number of the first rows that have a hardware address or a vendor prefix
}

// ReadBlocks returns the rows of a table of devices to block, and remarks on what was guessed or skipped. A
// table without headings has the hardware address first, and then the reason. If any row is wrong, ReadBlocks
// returns only an error.
func ReadBlocks(file []byte) (rows []BlockRow, remarks []string, err error) {
	r := &Reader{}
	declared, err := r.decode(file)
	if err != nil {
		return nil, nil, err
	}
	l, err := r.findBlockLayout(declared)
	if err != nil {
		return nil, nil, err
	}
	var wrong []error
	for s := l.scanner(r.text.Raw); s.Next() && len(wrong) < errorsMax; {
		switch {
		case s.Number == l.number:
		case s.Number < l.number:
			r.skip(s.Number, "it is above the headings", "they are above the headings")
		case isComment(s.Cells):
			r.skip(s.Number, "it begins with #", "they begin with #")
		case len(rows) == RowsMax:
			return nil, nil, ErrTooLong
		default:
			row, err := r.blockRow(&l, s)
			if err != nil {
				wrong = append(wrong, fmt.Errorf("row %d: %w", s.Number, err))
			}
			rows = append(rows, row)
		}
	}
	if len(wrong) > 0 {
		return nil, nil, errors.Join(wrong...)
	}
	if len(rows) == 0 {
		return nil, nil, errors.New("no row below the headings: add one row for each device")
	}
	r.remarkCounts()
	if unused := l.unused(); len(unused) > 0 {
		r.Remarks = append(r.Remarks, "columns that are left out: "+strings.Join(unused, ", "))
	}
	return rows, r.Remarks, nil
}

// findBlockLayout returns the layout with which the most rows are valid. If the file declares a separator,
// only that separator is tried.
func (r *Reader) findBlockLayout(declared rune) (best blockLayout, err error) {
	best.valid = -1
	for _, separator := range separatorsFor(declared) {
		if l, ok := r.blockLayoutFor(separator); ok && l.valid > best.valid {
			best = l
		}
	}
	if best.valid < 0 {
		return best, errors.New("no column for hardware addresses: name the columns in the first row, as in " +
			"hardware,reason")
	}
	if best.number > 0 && slices.ContainsFunc(best.headings[best.hardware+1:], isCardHeading) {
		return best, errors.New("several columns have hardware addresses: give each address a row of its own")
	}
	return best, nil
}

// blockLayoutFor returns the layout of the table if it has this separator.
func (r *Reader) blockLayoutFor(separator rune) (l blockLayout, ok bool) {
	l = blockLayout{separator: separator, reason: 1, list: -1}
	rows := r.sample(separator, true)
	isFirst := true // Without headings, a title cannot be told from a mistyped address.
	for _, row := range rows {
		switch {
		case ok:
		case separator != 0 && !slices.ContainsFunc(row.Cells, isBlockable) &&
			slices.ContainsFunc(row.Cells, isCardHeading):
			l.setHeadings(row.Number, r.headings(row.Cells))
			ok = l.hardware >= 0
		case isComment(row.Cells):
		case slices.ContainsFunc(row.Cells, isBlockable) && !isFirst:
			return l, false
		default:
			ok = isBlockable(row.Cells[0])
			isFirst = false
		}
		if ok && l.hardware < len(row.Cells) && isBlockable(row.Cells[l.hardware]) {
			l.valid++
		}
	}
	return l, ok
}

// setHeadings finds the columns by their headings.
func (l *blockLayout) setHeadings(number int, headings []string) {
	l.number = number
	l.headings = headings
	plain := make([]string, len(headings))
	for i, heading := range headings {
		plain[i] = plainHeading(heading)
	}
	l.hardware = slices.IndexFunc(headings, isCardHeading)
	l.list = slices.Index(plain, "list")
	l.reason = slices.Index(plain, "reason")
	if l.reason < 0 {
		l.reason = slices.IndexFunc(plain, func(heading string) bool { return kindOf(heading) == fieldNote })
	}
}

// unused returns the headings of the columns that are not read.
func (l *blockLayout) unused() (headings []string) {
	for i, heading := range l.headings[:min(len(l.headings), columnsMax)] {
		if i != l.hardware && i != l.reason && i != l.list && heading != "" {
			headings = append(headings, heading)
		}
	}
	return headings
}

// scanner returns a scanner that keeps the cells up to the last column.
func (l *blockLayout) scanner(text string) *csvfile.Scanner {
	s := &csvfile.Scanner{Rest: text, Separator: l.separator, Most: len(l.headings)}
	if l.number == 0 {
		s.Most = l.reason + 1
	}
	return s
}

// blockRow reads the current row of s.
func (r *Reader) blockRow(l *blockLayout, s *csvfile.Scanner) (row BlockRow, err error) {
	cell := func(column int) string {
		if column < 0 || column >= len(s.Cells) {
			return ""
		}
		return r.plain(s.Cells[column])
	}
	row.Number = s.Number
	row.Reason = blocklist.CleanReason(cell(l.reason) + " " + r.text.UTF8(s.Comment))
	switch n := utf8.RuneCountInString(row.Reason); {
	case s.Cut:
		return row, errors.New("more cells than columns: name each column in the first row, and put quotes " +
			"around a reason that contains the separator")
	case strings.EqualFold(cell(l.list), "allow"):
		return row, errors.New("the device is on the allow list: remove the row")
	case n > blocklist.ReasonMax:
		return row, fmt.Errorf("the reason is %d characters long, but the maximum is %d", n, blocklist.ReasonMax)
	case cell(l.hardware) == "":
		return row, errors.New("no hardware address: add it, or remove the row")
	}
	row.ID, err = blockableOf(cell(l.hardware))
	return row, err
}

// blockableOf parses a hardware address or a vendor prefix.
func blockableOf(cell string) (blocklist.Identifier, error) {
	if blocklist.IsPattern(cell) {
		return blocklist.ParsePrefix(cell)
	}
	if card, err := config.ParseCard(cell); err == nil {
		return blocklist.Identifier{Value: string(card)}, nil
	}
	_, err := hardwareOf(cell) // Its errors name the damage that spreadsheets do.
	return blocklist.Identifier{}, err
}

func isBlockable(cell string) bool {
	_, err := blockableOf(textfile.Trim(cell))
	return err == nil
}

func isCardHeading(cell string) bool { return kindOf(plainHeading(cell)) == fieldHardware }
