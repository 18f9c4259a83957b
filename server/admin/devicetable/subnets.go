package devicetable

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"google.golang.org/protobuf/proto"

	"port67/internal/csvfile"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// subnetRowsMax is the maximum number of subnets in a configuration.
const subnetRowsMax = 16384

// subnetColumn is a column of a table of subnets. Its first name is the usual one.
type subnetColumn struct {
	names []string
	set   func(req *adminv1.DraftSubnetRequest, cell string)
}

func subnetColumns() []subnetColumn {
	type request = adminv1.DraftSubnetRequest
	return []subnetColumn{
		{[]string{"prefix", "subnet", "network"}, func(r *request, cell string) { r.Prefix = cell }},
		{[]string{"name"}, func(r *request, cell string) { r.Name = cell }},
		{[]string{"note", "description", "comment"}, func(r *request, cell string) { r.Note = cell }},
		{[]string{"pool", "pools"}, func(r *request, cell string) { r.Pools = valuesIn(cell) }},
		{[]string{"exclude"}, func(r *request, cell string) { r.Exclude = valuesIn(cell) }},
		{[]string{"router", "routers", "gateway"}, func(r *request, cell string) { r.Routers = valuesIn(cell) }},
		{[]string{"dns-server", "dns-servers"}, func(r *request, cell string) { r.DnsServers = valuesIn(cell) }},
		{[]string{"relay", "relays"}, func(r *request, cell string) { r.Relays = valuesIn(cell) }},
		{[]string{"lease"}, func(r *request, cell string) {
			r.LeaseTime = cell
			r.SingleLeaseTime = true
		}},
		{[]string{"like"}, func(r *request, cell string) { r.Like = cell }},
	}
}

// valuesIn splits a cell that has several addresses or ranges.
func valuesIn(cell string) []string {
	words := strings.FieldsFunc(cell, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })
	joined := strings.NewReplacer(" - ", "-", " -", "-", "- ", "-").Replace(strings.Join(words, " "))
	return strings.Fields(joined)
}

// subnetColumnOf returns the index of the column with a heading in subnetColumns, or -1.
func subnetColumnOf(heading string) int {
	return slices.IndexFunc(subnetColumns(), func(c subnetColumn) bool {
		return slices.ContainsFunc(c.names, func(name string) bool {
			return plainHeading(name) == plainHeading(heading)
		})
	})
}

// ReadSubnets returns a request for each row of a table of subnets, and remarks about the file. An empty cell
// gets the value of defaults. The first row that is not a comment must have the headings.
func ReadSubnets(file []byte, defaults *adminv1.DraftSubnetRequest,
) (rows []*adminv1.DraftSubnetRequest, remarks []string, err error) {
	r := &Reader{}
	declared, err := r.decode(file)
	if err != nil {
		return nil, nil, err
	}
	s, columns, err := r.subnetHeadings(declared)
	if err != nil {
		return nil, nil, err
	}
	var wrong []error
	rowOf := map[netip.Prefix]int{}
	for s.Next() && len(wrong) < errorsMax {
		if isComment(s.Cells) {
			r.skip(s.Number, "it begins with #", "they begin with #")
			continue
		}
		if len(rows) == subnetRowsMax {
			return nil, nil, fmt.Errorf("more than %d rows: a configuration cannot have more subnets", subnetRowsMax)
		}
		req := proto.CloneOf(defaults)
		for i, cell := range s.Cells {
			cell = r.plain(cell)
			if cell != "" {
				columns[i].set(req, Clean(cell))
			}
		}
		switch prefix, err := netip.ParsePrefix(req.GetPrefix()); {
		case s.Cut:
			wrong = append(wrong, fmt.Errorf("row %d: more cells than columns: put quotes around a cell that "+
				"contains the separator", s.Number))
		case err != nil:
			wrong = append(wrong, fmt.Errorf("row %d: %q is not a prefix: write one such as 10.67.1.0/24", s.Number,
				humanize.Abbreviate(req.GetPrefix(), HeadingMax)))
		case rowOf[prefix] != 0:
			wrong = append(wrong,
				fmt.Errorf("row %d: %v is in row %d too: remove one", s.Number, prefix, rowOf[prefix]))
		default:
			rowOf[prefix] = s.Number
		}
		rows = append(rows, req)
	}
	if len(rows) == 0 {
		return nil, nil, errors.New("no row below the headings: add one row for each subnet")
	}
	r.remarkCounts()
	return rows, r.Remarks, errors.Join(wrong...)
}

// subnetHeadings returns a scanner at the row of headings, and the column for each heading.
func (r *Reader) subnetHeadings(declared rune) (*csvfile.Scanner, []subnetColumn, error) {
	var headings []string
	var best *csvfile.Scanner
	for _, separator := range separatorsFor(declared) {
		s := &csvfile.Scanner{Rest: r.text.Raw, Separator: separator, Most: cellsMax}
		for s.Next() && isComment(s.Cells) {
		}
		found := r.headings(s.Cells)
		hasPrefix := slices.ContainsFunc(found, func(heading string) bool { return subnetColumnOf(heading) == 0 })
		if separator != 0 && hasPrefix && len(found) > len(headings) {
			headings = found
			best = s
		}
	}
	if best == nil {
		return nil, nil, errors.New("no column for the prefixes: name the columns in the first row, as in " +
			"prefix,name")
	}
	all := subnetColumns()
	var columns []subnetColumn
	used := map[int]bool{}
	for _, heading := range headings {
		i := subnetColumnOf(heading)
		if i < 0 || used[i] {
			return nil, nil, fmt.Errorf("the column %q is unknown or repeated: remove it, or name it one of %s",
				heading, humanize.Commas(all, func(c subnetColumn) string { return c.names[0] }))
		}
		used[i] = true
		columns = append(columns, all[i])
	}
	best.Most = len(columns)
	return best, columns, nil
}
