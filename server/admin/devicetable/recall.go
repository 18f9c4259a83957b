package devicetable

import (
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
)

// Earlier gives the reservations that a source has from its earlier tables.
type Earlier interface {
	// At returns the source's reservation of an address, or nil.
	At(netip.Addr) *adminv1.Reservation
	// HasNames reports whether any of the reservations has a name.
	HasNames() bool
}

// mayHaveGiven reports whether any release can read a column as that kind without being told. It must never
// accept fewer headings, because a working source may have them.
func mayHaveGiven(kind string, one *Column) bool {
	switch plain := plainHeading(one.Name); {
	case one.named:
		return false
	case one.exact && one.fits == kind:
		return true
	case kind == fieldName: // This includes dns_name if another column is the host name.
		return one.kind == fieldLabels && strings.HasSuffix(plain, "name") && !IsSecret(one.Name)
	case one.exact:
		return false
	default:
		return endsAs(kind, plain) || one.fits == kind && endsWithKind(one.Name)
	}
}

// recall rules out the columns from which a source's reservations did not get a field, so that the source
// keeps its reading (see the package comment). The headings decide between the columns that remain.
func (c *chooser) recall(kind string) {
	if c.opt.Earlier == nil || c.head.number == 0 || c.isNamed(kind) {
		return
	}
	isPlain := func(one *Column) bool { return one.exact && one.fits == kind }
	isLikely := func(one *Column) bool { return one.exact || endsAs(kind, plainHeading(one.Name)) }
	open := c.where(func(one *Column) bool { return mayHaveGiven(kind, one) })
	if len(open) == 1 && isPlain(open[0]) {
		return
	}
	open = slices.DeleteFunc(open, c.wasLabel)
	if kind != fieldName || !c.windows { // Every release prefers the field's own heading.
		open = prefer(open, isPlain)
	}
	replaces := func(one *Column) bool { return isCurrent(one) && c.content[one.index].filled > 0 }
	if slices.ContainsFunc(open, replaces) {
		open = prefer(open, isCurrent)
	}
	kept := c.witnessed(open, func(one *Column, row []string, had *adminv1.Reservation) bool {
		return c.gives(one, kind, row, had)
	})
	for _, one := range kept {
		one.kept = true
	}
	switch {
	case len(open) == 0 && (!c.hasSubstitute(kind) || slices.ContainsFunc(c.fitting(kind), isLikely)):
		return // The column of the field has gone, so a label may replace it.
	case several(kind) && slices.ContainsFunc(kept, isPlain): // A further column such as wifi_mac adds a card.
		return
	case kind == fieldName && len(open) == 1 && c.opt.Earlier.HasNames(): // All names may have changed.
		kept = open
	}
	for _, one := range kept {
		one.exact = isPlain(one)
		one.fits, one.kept = kind, true
	}
	for _, one := range c.fitting(kind) {
		one.ruledOut = !one.kept && (len(kept) > 0 || c.wasLabel(one) || c.wasName(one))
	}
}

// isCurrent reports whether a heading is unlike old_ip. Such a column has the values of the reservations if
// it arrives with the table that replaces these values.
func isCurrent(one *Column) bool { return !hasWord(one.Name, formerWords) }

// wasLabel reports whether the reservations have a label that only this column can have given.
func (c *chooser) wasLabel(one *Column) bool {
	isKey := func(key string) bool { return strings.EqualFold(key, one.Label) && c.opt.Stored(key) }
	twins := c.where(func(o *Column) bool { return o.Label == one.Label })
	return len(twins) == 1 && (isKey(one.Label) || slices.ContainsFunc(c.opt.Used, isKey))
}

// wasName reports whether a column that fits another field has given the names of the reservations.
func (c *chooser) wasName(one *Column) bool {
	hasName := func(_ *Column, row []string, had *adminv1.Reservation) bool {
		return c.gives(one, fieldName, row, had)
	}
	isSecond := c.fitting(one.fits)[0] != one // The first column has set the field.
	return isSecond && mayHaveGiven(fieldName, one) && !slices.ContainsFunc(c.fitting(fieldName), isExact) &&
		len(c.witnessed([]*Column{one}, hasName)) > 0
}

// wasPaired reports whether the source has reserved the address in one column for the card in the other.
// If the column of cards is empty, another identifier is enough.
func (c *chooser) wasPaired(address, card *Column) bool {
	isEmpty := c.content[card.index].filled == 0
	hasBoth := func(_ *Column, row []string, had *adminv1.Reservation) bool {
		return c.gives(address, fieldAddress, row, had) && (isEmpty || c.gives(card, fieldHardware, row, had))
	}
	return c.opt.Earlier != nil && len(c.witnessed([]*Column{address}, hasBoth)) > 0
}

// witnessed returns the columns that have a cell for which shows is true. had is a reservation whose address
// and client are both in the row. The first row usually ends the search.
func (c *chooser) witnessed(columns []*Column,
	shows func(one *Column, row []string, had *adminv1.Reservation) bool,
) (out []*Column) {
	addresses := c.where(func(one *Column) bool { return one.as(one.likely()).Field == fieldAddress })
	clients := c.where(func(one *Column) bool { return isClient(one.likely()) })
	open, s := slices.Clone(columns), c.scanner()
	isFilled := func(one *Column) bool { return c.cell(one, s.Cells) != "" }
	for len(open) > 0 && s.Next() {
		if s.Number <= c.head.number || !slices.ContainsFunc(open, isFilled) {
			continue
		}
		for _, had := range c.reservationsOf(s.Cells, addresses, clients) {
			for _, one := range open {
				if isFilled(one) && shows(one, s.Cells, had) {
					out = append(out, one)
				}
			}
			open = slices.DeleteFunc(open, func(one *Column) bool { return slices.Contains(out, one) })
		}
	}
	return out
}

// reservationsOf returns the source's reservations that have both an address and a client of a row.
func (c *chooser) reservationsOf(row []string, addresses, clients []*Column) (out []*adminv1.Reservation) {
	for _, one := range addresses {
		a, err := netip.ParseAddr(c.value(one, one.likely(), row).Reservation.GetAddress())
		if err != nil || len(out) == partsMax {
			continue
		}
		if had := c.opt.Earlier.At(a); had != nil {
			out = append(out, had)
		}
	}
	return slices.DeleteFunc(out, func(had *adminv1.Reservation) bool {
		return !slices.ContainsFunc(clients, func(o *Column) bool { return c.gives(o, o.likely(), row, had) })
	})
}

// gives reports whether a reservation has a value that a cell has if it is read as that kind.
func (c *chooser) gives(one *Column, kind string, row []string, had *adminv1.Reservation) bool {
	if kind == fieldName && c.windows {
		kind = fieldWindowsName
	}
	said := c.value(one, kind, row)
	for _, name := range said.Fields {
		field := reservationapi.Named(name)
		for _, value := range field.Values(said.Reservation) {
			if slices.Contains(field.Values(had), value) {
				return true
			}
		}
	}
	return false
}

// value reads one cell of a row as that kind.
func (c *chooser) value(one *Column, kind string, row []string) Row {
	out := Row{Reservation: &adminv1.Reservation{}}
	if cell := c.cell(one, row); cell == "" || out.take(new(one.as(kind)), cell) != nil {
		return Row{}
	}
	return out
}

// cell returns the text of a column in a row, or "" if the cell is missing or too long.
func (c *chooser) cell(one *Column, row []string) string {
	if one.index >= len(row) || len(row[one.index]) > CellMax {
		return ""
	}
	return c.plain(row[one.index])
}
