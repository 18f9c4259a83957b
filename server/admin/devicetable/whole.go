package devicetable

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"port67/internal/csvfile"
)

// failedFormula matches what a spreadsheet shows instead of a value, such as #N/A or #REF!.
var failedFormula = regexp.MustCompile(`^#[A-Z/0]+[!?]?$`)

// keeps reports whether a row that begins with # is read, because it may describe a device.
func (r *Reader) keeps(row []string) bool {
	return r.opt.Whole && r.head.separator != 0 && len(row) > 1 &&
		(failedFormula.MatchString(row[0]) || slices.ContainsFunc(row[1:], isValue))
}

// damage returns the problem with the form of a row, or "". anyDevice is true if the row may stand for
// other devices than the one that it names.
func (r *Reader) damage(s *section, row *csvfile.Scanner) (why string, anyDevice bool) {
	if r.head.separator == 0 && r.Headed && isShifted(s, row.Cells) {
		return "the row does not have one word for each heading: save the table with commas or tabs", true
	} else if !r.opt.Whole {
		return "", false
	}
	const more = "more cells than headings: put quotation marks around a cell that contains the separator"
	if row.Cut {
		return more + ", and check that each device has a line of its own", true
	}
	for i, cell := range row.Cells {
		switch _, rest, _ := strings.Cut(cell, "\n"); {
		case cell == "":
		case strings.ContainsRune(rest, r.head.separator) && isValue(rest):
			return "a cell contains other rows: correct its quotation marks", true
		case i >= s.width && isValue(cell):
			return more + ", and check that each device has a line of its own", true
		case i >= s.width:
			why = more
		case r.text.Garbled && (!utf8.ValidString(cell) || strings.Contains(cell, "\x00")):
			why = "a cell is not UTF-8, unlike the rest of the table: correct it"
		}
	}
	return why, false
}

// isShifted reports whether the words of a row in a list may be below the wrong headings. Only a name or a
// note in the last column can have spaces.
func isShifted(s *section, row []string) bool {
	last := len(row) - 1
	return len(row) < s.headed || strings.ContainsAny(row[last], " \t") &&
		!slices.ContainsFunc(s.columns, func(c Column) bool {
			return c.index == last && (c.kind == fieldNote || c.kind == fieldName)
		})
}
