package devicetable

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"port67/internal/csvfile"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
)

// Layout has the columns from which one reservation of a row is made.
type Layout struct {
	Columns []Column
	part    string
	own     []int // the cells of which one must be filled, if the row gives several reservations
}

// section describes the rows below one row of headings.
type section struct {
	columns  []Column
	layouts  []*Layout
	switches []Column // labels whose headings suggest that they turn a row on or off
	// headed is the number of cells up to the last heading, and width includes the empty headings after it.
	headed, width int
	// headings and their indexes by their normalized form are set for Infoblox.
	headings []string
	indexes  map[string]int
}

// lineComment matches a comment after the cells of a list.
var lineComment = regexp.MustCompile(`(?m)^[ \t]*[^#\s].*[ \t]#`)

// addSection gives the columns their meanings, for the rows of that kind.
func (r *Reader) addSection(kind string, columns []Column, width int) (err error) {
	s := &section{headed: len(columns), width: width}
	for _, c := range columns {
		if len(c.Name) > HeadingMax {
			return fmt.Errorf("the heading of column %s has more than %d bytes: shorten it", csvfile.Letter(c.index),
				HeadingMax)
		}
	}
	if s.columns, err = r.choose(columns); err != nil {
		return err
	}
	if r.head.separator == 0 && lineComment.MatchString(r.text.Raw) &&
		!slices.ContainsFunc(s.columns, func(c Column) bool { return c.kind == fieldNote }) {
		s.columns = append(s.columns, Column{Name: "#", index: width}.as(fieldNote))
	}
	s.layouts = []*Layout{{}}
	for _, c := range s.columns {
		i := slices.IndexFunc(s.layouts, func(l *Layout) bool { return l.part == c.part })
		if c.Field == "" {
			continue
		} else if i < 0 {
			i, s.layouts = len(s.layouts), append(s.layouts, &Layout{part: c.part})
		}
		s.layouts[i].Columns = append(s.layouts[i].Columns, c)
		if c.kind == fieldLabels && !c.named && isIn(plainHeading(c.Name), switchWords) {
			s.switches = append(s.switches, c)
		}
	}
	r.sections[kind], r.Columns = s, append(r.Columns, s.columns...)
	if len(s.layouts) > partsMax || len(r.Columns) > 2*columnsMax {
		return fmt.Errorf("the table has too many columns, or more than %d reservations in a row: split it",
			partsMax)
	}
	return s.complete()
}

// complete gives each further reservation without an identifier the columns of the first, except for its
// address and subnet. Such a reservation is another address of the same device.
func (s *section) complete() error {
	first, shared := s.layouts[0], false
	isPlace := func(c Column) bool { return c.Field == fieldAddress || c.Field == fieldSubnet }
	identifies := func(c Column) bool { return isClient(c.kind) }
	for _, l := range slices.Backward(s.layouts) {
		if l != first && !slices.ContainsFunc(l.Columns, isPlace) {
			return fmt.Errorf("no column is named for %s.address: name one, or one for %[1]s.subnet", l.part)
		}
		for _, c := range l.Columns {
			if isPlace(c) || identifies(c) && (l != first || !shared) {
				l.own = append(l.own, c.index)
			}
		}
		if l != first && !slices.ContainsFunc(l.Columns, identifies) {
			inherited := slices.DeleteFunc(slices.Clone(first.Columns), isPlace)
			l.Columns, shared = append(inherited, l.Columns...), true // A later column overrides an earlier one.
		}
	}
	return nil
}

// row calls yield for the reservations of the current row. problems concern each of them.
func (r *Reader) row(s *section, row *csvfile.Scanner, problems []Problem, yield func(Row, *Layout) error,
) error {
	if r.Read++; r.Read > RowsMax {
		return ErrTooLong
	}
	isFilled := func(i int) bool { return i < len(row.Cells) && row.Cells[i] != "" }
	layouts := s.layouts
	if len(layouts) > 1 {
		layouts = slices.DeleteFunc(slices.Clone(layouts), func(l *Layout) bool {
			return !slices.ContainsFunc(l.own, isFilled)
		})
		if len(layouts) == 0 {
			layouts = s.layouts[:1]
		} else if len(layouts) < len(s.layouts) {
			r.count(row.Number, "gives fewer reservations, because it has empty cells",
				"give fewer reservations, because they have empty cells")
		}
	}
	damage, anyDevice := r.damage(s, row)
	if damage != "" {
		problems = slices.Insert(problems, 0, Problem{Text: damage})
	} else if row.Cut || slices.ContainsFunc(row.Cells[min(s.headed, len(row.Cells)):], isText) {
		r.count(row.Number, "has cells without a column, which are left out",
			"have cells without a column, which are left out")
	}
	turnsOff := func(c Column) bool { return isFilled(c.index) && isOff(&c, row.Cells[c.index]) }
	if slices.ContainsFunc(s.switches, turnsOff) {
		r.count(row.Number, "is read although a cell says that it is not enabled",
			"are read although a cell says that they are not enabled")
	}
	if row.Comment != "" {
		row.Cells = append(append(row.Cells, make([]string, s.width-len(row.Cells))...), row.Comment)
	}
	for _, l := range layouts {
		out := r.reservation(l, row, problems)
		if anyDevice {
			out.Reservation = &adminv1.Reservation{}
		}
		if err := yield(out, l); err != nil {
			return err
		}
	}
	return nil
}

// isOff reports whether the cell of a column such as Enabled or Disabled turns its row off.
func isOff(c *Column, cell string) bool {
	on, err := truthOf(cell)
	return err == nil && on == strings.HasPrefix(plainHeading(c.Name), "dis")
}

func isText(cell string) bool { return cell != "" }

// plain returns a cell as UTF-8, as it was before it was written.
func (r *Reader) plain(cell string) string { return csvfile.Unguard(textfile.Trim(r.text.UTF8(cell))) }

// reservation reads the cells of one reservation.
func (r *Reader) reservation(l *Layout, row *csvfile.Scanner, problems []Problem) Row {
	out := Row{Number: row.Number, Reservation: &adminv1.Reservation{}, Problems: slices.Clone(problems)}
	cleaned, shortened := false, false
	for i := range l.Columns {
		c, cell := &l.Columns[i], ""
		if c.index < len(row.Cells) {
			cell = r.plain(row.Cells[c.index][:min(len(row.Cells[c.index]), 2*CellMax)])
		}
		var err error
		switch clean := Clean(cell); {
		case cell == "":
			out.markSet(c.Field)
		case len(clean) > CellMax || len(row.Cells[c.index]) > 2*CellMax:
			err = fmt.Errorf("the cell has more than %d bytes: shorten it, or name the column with ignore=", CellMax)
		default:
			public := clean
			if c.unasked {
				public = WithoutPasswords(clean)
			}
			cleaned, shortened, err = cleaned || clean != cell, shortened || public != clean, out.take(c, public)
		}
		if err != nil && len(out.Problems) < ProblemsMax {
			out.Problems = append(out.Problems, Problem{c.Name, err.Error()})
		}
	}
	if cleaned {
		r.count(row.Number, "has control characters, which are replaced",
			"have control characters, which are replaced")
	}
	if shortened {
		const why = " in a URL, which is left out unless its column is named as a label"
		r.count(row.Number, "has a password"+why, "have a password"+why)
	}
	return out
}

// markSet records that the row sets a field.
func (r *Row) markSet(field string) {
	if !slices.Contains(r.Fields, field) {
		r.Fields = append(r.Fields, field)
	}
}
