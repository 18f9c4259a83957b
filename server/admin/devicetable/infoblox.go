package devicetable

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"port67/internal/csvfile"
	"port67/server/admin/reservationapi"
)

// An export of Infoblox contains several tables. Each row begins with its kind, and the headings of a kind
// begin with this mark (NIOS CSV Import Reference).
const infobloxHeader = "header-"

// infobloxKinds are the kinds of rows that can be reservations.
const infobloxKinds = "fixedaddress ipv6fixedaddress hostaddress ipv6hostaddress hostrecord"

var infobloxHeading = regexp.MustCompile(`^(?i)header-\w{1,60}$`)

// isInfoblox reports whether a cell begins a row of headings of Infoblox.
func isInfoblox(cell string) bool { return len(cell) < 70 && infobloxHeading.MatchString(cell) }

// infobloxKind is kindOf for the headings that only Infoblox has.
func infobloxKind(plain string) string {
	return map[string]string{"parent": fieldHostname, "addresses": fieldAddress}[plain]
}

// infobloxHosts holds what the rows of a host say about each other, by the host's name.
type infobloxHosts struct {
	disabled, listed map[string]bool // listed: the host has rows for its addresses
}

// openInfoblox reads the first headings of each kind, and the names of the hosts.
func (r *Reader) openInfoblox() error {
	r.hosts = infobloxHosts{make(map[string]bool), make(map[string]bool)}
	for s := r.scanner(); s.Next() && len(r.hosts.listed)+len(r.hosts.disabled) < 2*RowsMax; {
		kind, isHeader := infobloxKindOf(s.Cells[0])
		section := r.sections[kind]
		switch {
		case isHeader && section == nil:
			if err := r.infobloxSection(kind, s); err != nil {
				return err
			}
		case isHeader || section == nil:
		case strings.HasSuffix(kind, "hostaddress"):
			r.hosts.listed[section.cell(s, "parent")] = true
		case kind == "hostrecord" && isTrue(section.cell(s, "disabled")):
			r.hosts.disabled[section.cell(s, "fqdn")] = true
		}
	}
	if len(r.sections) == 0 {
		return errors.New("the export of Infoblox has neither fixed addresses nor hosts: export one of these")
	}
	return nil
}

// infobloxKindOf returns the kind of a row from its first cell.
func infobloxKindOf(cell string) (kind string, isHeader bool) {
	return strings.CutPrefix(strings.ToLower(cell[:min(len(cell), 70)]), infobloxHeader)
}

// infobloxSection reads a row of headings, unless they are known, or their kind has no reservations.
func (r *Reader) infobloxSection(kind string, s *csvfile.Scanner) error {
	headings, known := r.headings(s.Cells), r.sections[kind]
	switch {
	case !isIn(kind, infobloxKinds) || kind == "" || known != nil && slices.Equal(known.headings, headings):
		return nil
	case len(headings) > columnsMax:
		return errTooWide
	}
	err := r.addSection(kind, columnsOf(headings, nil), len(s.Cells))
	if err == nil {
		r.sections[kind].setHeadings(headings)
	}
	return err
}

func (s *section) setHeadings(headings []string) {
	s.headings, s.indexes = headings, make(map[string]int)
	for i, h := range headings {
		s.indexes[plainHeading(h)] = i
	}
}

// cell returns the cell of the current row below a normalized heading, or "".
func (s *section) cell(row *csvfile.Scanner, heading string) string {
	if i, ok := s.indexes[heading]; ok && i < len(row.Cells) && len(row.Cells[i]) <= CellMax {
		return row.Cells[i]
	}
	return ""
}

func isTrue(cell string) bool { on, _ := truthOf(cell); return on }

// infobloxRow is row for an export of Infoblox. A disabled address is a problem, because a reservation cannot
// be disabled.
func (r *Reader) infobloxRow(row *csvfile.Scanner, yield func(Row, *Layout) error) error {
	kind, isHeader := infobloxKindOf(row.Cells[0])
	s := r.sections[kind]
	if isHeader {
		return r.infobloxSection(kind, row)
	} else if s == nil {
		r.skip(row.Number, "it is neither a fixed address nor a host", "they are neither fixed addresses nor hosts")
		return nil
	}
	var problems []Problem
	if strings.Contains(kind, "host") {
		flag := s.cell(row, "configurefordhcp")
		on, err := truthOf(flag)
		switch hasClient := s.cell(row, "macaddress")+s.cell(row, "duid") != ""; {
		case kind == "hostrecord" && r.hosts.listed[s.cell(row, "fqdn")]:
			r.skip(row.Number, "other rows have the addresses of its host; its comment and attributes are left out",
				"other rows have the addresses of their hosts; their comments and attributes are left out")
			return nil
		case !on && (err == nil || !hasClient):
			r.skip(row.Number, "its host is not configured for DHCP", "their hosts are not configured for DHCP")
			return nil
		case !on:
			problems = append(problems, Problem{"configure_for_dhcp", "write TRUE to reserve the address, or FALSE"})
		}
	}
	if isTrue(s.cell(row, "disabled")) || r.hosts.disabled[s.cell(row, "parent")] {
		problems = append(problems, Problem{
			"disabled", "the address is disabled in Infoblox: remove the row, or write FALSE to reserve it",
		})
	}
	card := strings.Trim(s.cell(row, "macaddress"), "0:")
	if strings.EqualFold(s.cell(row, "matchoption"), "reserved") && card != "" {
		problems = append(problems, Problem{
			"match_option", "Infoblox gives the address to no client: remove the row, and exclude the address from " +
				"the pools",
		})
	}
	s.fromInfoblox(row)
	return r.row(s, row, problems, yield)
}

// infobloxOctets matches the option 82 values that need no conversion. Infoblox reads 11 and 1f:cd as octets,
// but 1001 and abcd as text.
var infobloxOctets = regexp.MustCompile(`^([[:xdigit:]]{1,2}(:[[:xdigit:]]{1,2})*$|text:|hex:)`)

// fromInfoblox converts the cells of a row to our notation, and empties the identifiers that Infoblox does
// not match.
func (s *section) fromInfoblox(row *csvfile.Scanner) {
	matched := kindOf(plainHeading(s.cell(row, "matchoption")))
	for _, c := range s.columns {
		if c.index >= len(row.Cells) || len(row.Cells[c.index]) > CellMax || !isClient(c.kind) {
			continue
		}
		switch cell := &row.Cells[c.index]; {
		case isClient(matched) && c.kind != matched:
			*cell = ""
		case reservationapi.Named(c.kind).Single && *cell != "" && !infobloxOctets.MatchString(*cell):
			*cell = "text:" + *cell
		}
	}
}
