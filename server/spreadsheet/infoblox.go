package spreadsheet

import (
	"regexp"
	"slices"
	"strings"

	"port67/server/reservationapi"
)

// isInfoblox reports whether a normalized heading begins a table of fixed addresses from Infoblox.
func isInfoblox(heading string) bool {
	return strings.HasPrefix(heading, "header") && strings.HasSuffix(heading, "fixedaddress")
}

// infobloxOctets matches the option 82 values that need no conversion. Infoblox reads 11 and 1f:cd as octets,
// but 1001 and abcd as text.
var infobloxOctets = regexp.MustCompile(`^([[:xdigit:]]{1,2}(:[[:xdigit:]]{1,2})*$|text:|hex:)`)

// fromInfoblox returns the cells of a fixed address in our notation, without the identifiers that Infoblox
// does not match. A disabled address is a problem, because a reservation cannot be disabled.
func fromInfoblox(columns []Column, cells []string) (out []string, problems []Problem) {
	out = slices.Clone(cells[:min(len(cells), len(columns))])
	matched := ""
	for i, cell := range out {
		switch name := columns[i].Name; plainHeading(name) {
		case "matchoption":
			matched = kindOf(plainHeading(cell))
		case "disabled":
			if off, _ := truthOf(cell); off {
				problems = append(problems, Problem{
					name, "the address is disabled in Infoblox: remove the row, or write FALSE to reserve it",
				})
			}
		}
	}
	for i, cell := range out {
		switch kind := columns[i].kind; {
		case isClient(matched) && isClient(kind) && kind != matched:
			out[i] = ""
		case reservationapi.Named(kind).Single && cell != "" && !infobloxOctets.MatchString(cell):
			out[i] = "text:" + cell
		}
	}
	return out, problems
}
