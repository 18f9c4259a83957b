package microsoft

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"port67/internal/textfile"
	"port67/ops/importer"
	"port67/storage/config"
)

// The columns of a lease file, in lower case. Most are properties of DhcpServerv4Lease, as written by
// Get-DhcpServerv4Lease | Export-Csv. The last two come from the command in
// docs/operations/migrate-windows.md, which exports more information.
const (
	columnAddress  = "ipaddress"
	columnClient   = "clientid"
	columnHostname = "hostname"
	columnState    = "addressstate"
	columnLocal    = "leaseexpirytime" // in the server's time zone and date format
	columnEnd      = "ends"            // in UTC; empty if Windows has no end time
	columnSeconds  = "leaseseconds"    // the lease time of the scope
)

// usualSeconds is the default lease time of Windows.
const usualSeconds = 8 * 86400

// unusedReservation is the state of a reservation whose device has never asked, perhaps because its address
// was set by hand. Its address is held for reservationHold seconds, because a table of reservations can be
// imported only after the pools have opened.
const (
	unusedReservation = "inactivereservation"
	reservationHold   = 86400
)

// byCommand is the remedy for a file that lacks information.
const byCommand = "export the leases with the command in docs/operations/migrate-windows.md"

// row is one lease as it appears in the file.
type row struct {
	line   int
	fields map[string]string
}

// ReadLeases adds the leases of a Windows DHCP server to those read earlier. The input is CSV or the output
// of Export-DhcpServer -Leases. now is in seconds since 1970. A lease without an end time, such as that of a
// reservation, is assumed to have been renewed at now. It returns an *importer.SyntaxError if the input is
// not a lease file or if its dates are ambiguous.
func ReadLeases(name string, src []byte, now int64, to *importer.Leases) error {
	decoded, err := textfile.Lenient(src)
	if err != nil {
		return importer.NotText(name, err)
	}
	read := csvRows
	if strings.HasPrefix(strings.TrimSpace(decoded), "<") {
		read = xmlRows
	}
	rows, err := read(name, decoded)
	if err != nil {
		return err
	}
	order, err := orderOfAll(name, rows)
	if err != nil {
		return err
	}
	var late, guessed importer.Lease
	remark := func(l importer.Lease, why, todo string) {
		if l.Line > 0 {
			to.Report.Say(importer.Place{File: name, Line: l.Line, Column: 1, Element: "lease " + l.Addr.String()},
				importer.Changed, why, todo)
		}
	}
	for _, r := range rows {
		l := importer.Lease{File: name, Line: r.line}
		held, certain, err := leaseOf(&l, now, r.fields, order)
		switch {
		case err != nil:
			to.Leave(l, err)
		case held:
			to.Add(l)
			if !certain && late.Line == 0 {
				late = l
			}
			if r.fields[columnSeconds] == "" && guessed.Line == 0 {
				guessed = l
			}
			if l.Hostname == "" && r.fields[columnHostname] != "" && !l.Declined {
				remark(l, "imported without its host name, which is too long or not valid UTF-8", "")
			}
			if len(l.ClientID) > 0 && l.ClientID[0] == 0 {
				remark(l, unknownType+"; type 0 was assumed",
					"the client may get another address, but no other client gets this address until the lease expires")
			}
		}
	}
	remark(late, "the file has no time zone, so the latest possible end times were assumed, up to 26 h too late",
		byCommand)
	remark(guessed, "the file has no lease times, so the Windows default of 8 days was assumed", byCommand)
	return nil
}

// csvRows reads a table whose columns are separated by commas, semicolons or tabs. It searches for the header
// line, because PowerShell and spreadsheets may write other lines before it.
func csvRows(name, src string) ([]row, error) {
	lines := strings.Split(src, "\n")
	for i, line := range lines {
		if head := strings.ToLower(line); strings.Contains(head, columnAddress) {
			rest := strings.Repeat("\n", i) + strings.Join(lines[i:], "\n")
			return tableRows(name, rest, separatorOf(head))
		}
		if i > 20 {
			break
		}
	}
	return nil, &importer.SyntaxError{File: name, Line: 1, Column: 1,
		Text: "the column IPAddress is missing: " + byCommand}
}

// separatorOf returns the separator that occurs most often in a line.
func separatorOf(line string) rune {
	best := ','
	for _, c := range ";\t" {
		if strings.Count(line, string(c)) > strings.Count(line, string(best)) {
			best = c
		}
	}
	return best
}

func tableRows(name, src string, separator rune) ([]row, error) {
	rows := csv.NewReader(strings.NewReader(src))
	rows.Comma, rows.FieldsPerRecord, rows.TrimLeadingSpace = separator, -1, separator != '\t'
	var out []row
	var columns []string
	for {
		cells, err := rows.Read()
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if wrong := new(csv.ParseError); errors.As(err, &wrong) {
			return nil, &importer.SyntaxError{File: name, Line: wrong.Line, Column: wrong.Column,
				Text: wrong.Err.Error()}
		}
		line, _ := rows.FieldPos(0)
		if columns == nil {
			for _, c := range cells {
				columns = append(columns, strings.ToLower(strings.TrimSpace(c)))
			}
			if err := complete(name, line, columns); err != nil {
				return nil, err
			}
			continue
		}
		r := row{line: line, fields: make(map[string]string)}
		for i, c := range cells[:min(len(cells), len(columns))] {
			r.fields[columns[i]] = strings.TrimSpace(c)
		}
		if strings.Join(cells, "") != "" {
			out = append(out, r)
		}
	}
}

// complete returns an error if a required column is missing.
func complete(name string, line int, columns []string) error {
	has := make(map[string]bool)
	for _, c := range columns {
		has[c] = true
	}
	for _, c := range [][2]string{
		{columnAddress, "IPAddress"}, {columnClient, "ClientId"}, {columnState, "AddressState"},
	} {
		if !has[c[0]] {
			return &importer.SyntaxError{File: name, Line: line, Column: 1,
				Text: "the column " + c[1] + " is missing: " + byCommand}
		}
	}
	if !has[columnEnd] && !has[columnLocal] {
		return &importer.SyntaxError{
			File: name, Line: line, Column: 1, Text: "the file needs the column Ends or LeaseExpiryTime: " + byCommand,
		}
	}
	return nil
}

// xmlRows reads the leases in the scopes of an export.
func xmlRows(name, src string) ([]row, error) {
	server, err := parse(name, []byte(src))
	if err != nil {
		return nil, err
	}
	var out []row
	for _, s := range server.get("IPv4").all("Scopes", "Scope") {
		seconds, _ := duration(s.get("LeaseDuration").text)
		for _, l := range s.all("Leases", "Lease") {
			r := row{line: l.Line, fields: make(map[string]string)}
			for _, f := range l.items {
				r.fields[strings.ToLower(f.name)] = f.text
			}
			if seconds > 0 {
				r.fields[columnSeconds] = strconv.FormatUint(seconds, 10)
			}
			out = append(out, r)
		}
	}
	if len(out) == 0 {
		return nil, &importer.SyntaxError{File: name, Line: 1, Column: 1,
			Text: "the file contains no leases: use Export-DhcpServer -Leases, or " + byCommand}
	}
	return out, nil
}

// endOf returns the end time of a lease as written in the file, or "" if there is none.
func (r *row) endOf() string {
	return cmp.Or(r.fields[columnEnd], r.fields[columnLocal])
}

// orderOfAll determines from the unambiguous dates of a file whether the day or the month comes first. It
// never guesses, because a wrong guess would end leases months too early.
func orderOfAll(name string, rows []row) (dateOrder, error) {
	order, doubtful := anyOrder, row{}
	fail := func(r row, format string) error {
		return &importer.SyntaxError{
			File: name, Line: r.line, Column: 1, Text: fmt.Sprintf(format, r.endOf()) + ": " + byCommand,
		}
	}
	for _, r := range rows {
		m, err := parseDateTime(r.endOf())
		switch {
		case err != nil || m.year >= endlessYear || m.yearFirst:
		case m.order == anyOrder && doubtful.line == 0:
			doubtful = r
		case m.order == anyOrder || m.day == m.month || order == m.order:
		case order != anyOrder:
			return 0, fail(r, "%.40q has day and month in a different order than the dates above")
		default:
			order = m.order
		}
	}
	if doubtful.line > 0 && order == anyOrder {
		return 0, fail(doubtful, "%.40q: no date in the file shows whether the day or the month comes first")
	}
	return order, nil
}

// endlessYear is the first year that means an infinite lease.
const endlessYear = 9000

// leaseOf reads one lease from its columns. held is false if no client has the address yet. certain is false
// if the time zone of the end time is unknown.
func leaseOf(l *importer.Lease, now int64, fields map[string]string, order dateOrder,
) (held, certain bool, err error) {
	if l.Addr, err = netip.ParseAddr(fields[columnAddress]); err != nil || !l.Addr.Is4() {
		return false, true, fmt.Errorf("%.40q is not an IPv4 address", fields[columnAddress])
	}
	state := strings.ToLower(fields[columnState])
	if state == "offered" || state == unusedReservation && fields[columnClient] == "" {
		return false, true, nil
	}
	switch state {
	case "active", "activereservation", unusedReservation, "expired", "inactive", "doomed":
		shown, ok := octetsOf(fields[columnClient])
		if !ok {
			return false, true, fmt.Errorf("ClientId %.60q is not in the form 02-67-00-00-00-01", fields[columnClient])
		}
		l.ClientID, ok = config.WindowsIdentifier(shown)
		if !ok {
			l.ClientID = append([]byte{0}, shown...) // ReadLeases reports this.
		}
		if len(shown) == 6 {
			l.CHAddr = shown
			l.OptionalID = true // Windows shows the usual identifier and a missing one alike.
		}
		l.Ended = state == "expired" || state == "doomed"
		l.Hostname, _ = importer.Hostname(fields[columnHostname])
	case "declined": // The client and host name columns contain only placeholders.
		l.Declined = true
	default:
		return false, true, fmt.Errorf("unknown AddressState %.40q", fields[columnState])
	}
	if state == unusedReservation {
		l.Hostname = "" // The device may not exist, so it gets no name in the DNS.
		l.Guessed = true
		l.SetTimes(now, now+reservationHold)
		return true, true, nil
	}
	certain, err = timesOf(l, now, fields, order)
	return err == nil, certain, err
}

// groups matches an integer as spreadsheets format it: with thousands separators, and only zeros as decimals.
var groups = regexp.MustCompile(`^(\d{1,3}(?:[.,\x{a0}\x{202f} ']\d{3})+|\d+)(?:[.,]0*)?$`)

// secondsOf parses an integer, which a spreadsheet may have reformatted. It returns 0 for invalid input.
func secondsOf(s string) int64 {
	if parts := groups.FindStringSubmatch(s); parts != nil {
		digits := strings.Map(func(r rune) rune {
			if r < '0' || r > '9' {
				return -1
			}
			return r
		}, parts[1])
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return 0
		}
		return n
	}
	if mantissa, exponent, found := strings.Cut(strings.ToUpper(strings.ReplaceAll(s, ",", ".")), "E+"); found {
		whole, rest, _ := strings.Cut(mantissa, ".")
		zeros, err := strconv.Atoi(exponent)
		if rest = strings.TrimRight(rest, "0"); err == nil && zeros >= len(rest) && zeros < 18 {
			n, _ := strconv.ParseInt(whole+rest+strings.Repeat("0", zeros-len(rest)), 10, 64)
			return n
		}
	}
	return 0
}

// timesOf reads the lease time and the end of a lease.
func timesOf(l *importer.Lease, now int64, fields map[string]string, order dateOrder,
) (certain bool, err error) {
	seconds := int64(usualSeconds)
	if s := fields[columnSeconds]; s != "" {
		if seconds = secondsOf(s); seconds <= 0 {
			return true, fmt.Errorf("LeaseSeconds %.40q is not a number of seconds", s)
		}
	}
	l.Expire, certain = now+min(seconds, math.MaxUint32), true
	end := (&row{fields: fields}).endOf()
	if end != "" {
		m, err := parseDateTime(end)
		if err != nil {
			return true, err
		}
		if l.Expire, certain, err = m.unix(order); err != nil {
			return true, err
		}
	}
	l.Guessed = end == "" || !certain || fields[columnSeconds] == "" || l.Expire-now > seconds
	// The scope's lease time may have been shortened since the lease was granted.
	if seconds = max(seconds, l.Expire-now); seconds >= math.MaxUint32 {
		seconds, l.Expire = math.MaxUint32, now+math.MaxUint32 // The lease is infinite.
		l.Guessed = true
	}
	l.Lifetime = uint32(seconds)
	return certain, nil
}
