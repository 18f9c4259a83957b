package devicetable

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"port67/storage/reservation"
)

// The limits of text from outside. They apply where the text enters, so records that are stored already may
// exceed them.
const (
	CellMax    = 4096     // bytes in a cell, and in the value of a label
	HeadingMax = 255      // bytes in a heading, and in the key of a label
	labelsLen  = 16 << 10 // bytes in all labels of a reservation
	cellsMax   = 1 << 14  // cells in a row, as in Excel; further cells must be empty
	columnsMax = 1000     // cells up to the last heading
	partsMax   = 8        // reservations in a row
	valuesMax  = 64       // values of a field; a record allows fewer
	// ProblemsMax is the maximum number of problems of a row. Thousands of rows may conflict with one.
	ProblemsMax = 5
)

var errTooWide = fmt.Errorf("a row has more than %d cells: check that each device has a line of its own",
	columnsMax)

// isControl reports whether a terminal may act on r. Tabs and line ends are ordinary text.
func isControl(r rune) bool { return unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\r' }

// Clean replaces the control characters of a text.
func Clean(text string) string {
	return strings.Map(func(r rune) rune {
		if isControl(r) {
			return utf8.RuneError
		}
		return r
	}, text)
}

// WhyNoText returns why the texts that a record gets, and that old does not have, are refused. It returns ""
// if they are within the limits.
func WhyNoText(r, old *reservation.Record) (why string, field reservation.Field) {
	const control = "%s contains a control character: remove it"
	switch {
	case r.Name != old.Name && strings.ContainsFunc(r.Name, isControl):
		return fmt.Sprintf(control, "the name"), reservation.FieldName
	case r.Note != old.Note && strings.ContainsFunc(r.Note, isControl):
		return fmt.Sprintf(control, "the note"), reservation.FieldNote
	}
	total, grows := 0, false
	for _, l := range r.Labels {
		total += len(l.Key) + len(l.Value)
		withheld := l.Value == "" && len(l.Key) <= HeadingMax && Clean(l.Key) == l.Key
		if withheld || slices.Contains(old.Labels, l) {
			continue
		}
		switch grows = true; {
		case len(l.Key) > HeadingMax || len(l.Value) > CellMax:
			return fmt.Sprintf("the label %.40q is too long: its key can have %d bytes, and its value %d", l.Key,
				HeadingMax, CellMax), reservation.FieldLabels
		case strings.ContainsFunc(l.Key+l.Value, isControl):
			return fmt.Sprintf(control, fmt.Sprintf("the label %.40q", l.Key)), reservation.FieldLabels
		}
	}
	if grows && total > labelsLen {
		return fmt.Sprintf("the labels have %d bytes: at most %d are allowed", total, labelsLen),
			reservation.FieldLabels
	}
	return "", ""
}
