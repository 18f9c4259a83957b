package devicetable

import (
	"cmp"
	"encoding/hex"
	"slices"
	"strings"

	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/lease"
)

// A list of leases, as dhcpctl and the console write it, describes more than its reservations: a device may
// have several rows, and each row has both a device and a place (see the package comment).

// isLeaseList reports whether the headings are those of a list of leases. Some may have been removed.
func isLeaseList(headings []string) bool {
	const telling = "start_time last_time end_time booked_time reusable_time relay_agent_info from_backup " +
		"reservation_name"
	has := func(heading string) bool { return slices.Contains(headings, heading) }
	return has("address") && has("client") && has("hardware_address") &&
		slices.ContainsFunc(headings, func(h string) bool { return isIn(h, telling) })
}

// leaseKind returns the kind of a column in a list of leases. ok is false for a column that was added to it.
func leaseKind(heading string) (kind string, ok bool) {
	switch heading {
	case "address", "subnet", "hostname", "hardware_address":
		return kindOf(plainHeading(heading)), true
	case "client":
		return fieldClientID, true
	}
	return fieldNobody, (&adminv1.Lease{}).ProtoReflect().Descriptor().Fields().ByTextName(heading) != nil
}

// leaseList holds the rows of a list of leases that give reservations.
type leaseList struct {
	at     map[string]int // the indexes of the columns by heading
	byCard bool           // the column hardware_address is read
	best   map[leaseHolder]leaseRow
}

// leaseHolder is a device in a subnet, as the holder of an address or of a prefix.
type leaseHolder struct {
	subnet, device string
	isPrefix       bool
}

// leaseRow is a row of a list of leases.
type leaseRow struct {
	leaseHolder
	number                   int
	unit, hardware, clientID string
	status, last, hostname   string
	reserved                 bool // both in the row and in the cluster
}

// openLeases finds the current address and the current prefix of each device.
func (r *Reader) openLeases() {
	list := &leaseList{at: map[string]int{}, best: map[leaseHolder]leaseRow{}}
	for _, c := range r.Columns {
		list.at[c.Name] = c.index
		list.byCard = list.byCard || c.Name == "hardware_address" && c.kind == fieldHardware
	}
	r.leases = list
	r.Remarks = append(r.Remarks, "the table is a list of leases, so the column client is read only in rows "+
		"without a usable hardware_address")
	s := r.scanner()
	for n := 0; n <= RowsMax && s.Next(); n++ {
		if s.Number <= r.head.number || isComment(s.Cells) {
			continue
		}
		l := r.leaseIn(s)
		if best, known := list.best[l.leaseHolder]; l.isGranted() && (!known || l.outranks(&best)) {
			list.best[l.leaseHolder] = l
		}
	}
}

// leaseIn reads the current row.
func (r *Reader) leaseIn(s *csvfile.Scanner) leaseRow {
	cell := func(heading string) string {
		if i, ok := r.leases.at[heading]; ok && i < len(s.Cells) {
			return strings.Clone(r.plain(s.Cells[i][:min(len(s.Cells[i]), 2*CellMax)]))
		}
		return ""
	}
	l := leaseRow{number: s.Number, unit: cell("address"), last: cell("last_time"), hostname: cell("hostname")}
	l.status = strings.TrimPrefix(strings.ToLower(cell("status")), "lease_status_") // The console omits it.
	card := cell("hardware_address")
	l.hardware, l.clientID = reservationapi.IdentifiersOf(cell("client"), card)
	if _, err := config.ParseHardware(card); err != nil { // The row is refused, unless the cell is empty.
		l.hardware = card
	}
	if !r.leases.byCard {
		l.hardware = ""
	}
	if l.hardware != "" {
		l.clientID = ""
	}
	l.leaseHolder = leaseHolder{cell("subnet"), l.describeDevice(), strings.Contains(l.unit, "/")}
	if l.subnet == "" || l.device == "" { // Nothing shows that another row is about the same device and link.
		l.device = l.unit
	}
	// A spreadsheet may translate true and false.
	yes, err := truthOf(cell("reserved"))
	l.reserved = (yes || err != nil) && r.opt.Reserved != nil && r.opt.Reserved(l.unit)
	return l
}

// describeDevice returns a text that is the same for all rows of a device. The firmware and the system of an
// InfiniBand port build different client identifiers from its GUID.
func (l *leaseRow) describeDevice() string {
	id, _ := hex.DecodeString(l.clientID) // A DUID has a prefix, and gives no octets.
	guid := lease.GUIDOf(lease.ClientIDKey(id), "")
	return cmp.Or(l.hardware, config.FormatHardware([]byte(guid)), l.clientID)
}

// isGranted reports whether the client has or had the address.
func (l *leaseRow) isGranted() bool { return l.status != "offered" && l.status != "declined" }

// outranks reports whether l is more current than another lease of its holder. Times in UTC sort as text.
func (l *leaseRow) outranks(other *leaseRow) bool {
	switch {
	case l.reserved != other.reserved:
		return l.reserved
	case (l.status == "bound") != (other.status == "bound"):
		return l.status == "bound"
	}
	return l.last > other.last
}

// partner returns the row with the prefix of the holder of an address, or with the address of the holder of a
// prefix. A client can have only one reservation on a link, so both rows give one reservation.
func (list *leaseList) partner(l *leaseRow) (leaseRow, bool) {
	other, ok := list.best[leaseHolder{l.subnet, l.device, !l.isPrefix}]
	return other, ok && !other.reserved
}

// leaseRow calls yield for the reservation of the current row, or skips the row.
func (r *Reader) leaseRow(s *csvfile.Scanner, yield func(Row, *Layout) error) error {
	l := r.leaseIn(s)
	partner, joined := r.leases.partner(&l)
	switch best, known := r.leases.best[l.leaseHolder]; {
	case !l.isGranted():
		r.skip(s.Number, "its address is offered or declined", "their addresses are offered or declined")
		return nil
	case l.reserved:
		r.skip(s.Number, "its address is reserved already", "their addresses are reserved already")
		return nil
	case known && best.number != s.Number:
		r.skip(s.Number, "another row has the current lease of its device",
			"other rows have the current leases of their devices")
		return nil
	case joined && l.isPrefix:
		r.count(s.Number, "adds its prefix to the row with the address of its router",
			"add their prefixes to the rows with the addresses of their routers")
		return nil
	}
	if joined {
		l.hostname = cmp.Or(l.hostname, partner.hostname)
	}
	r.rewrite(s, &l)
	return r.row(r.sections[""], s, nil, func(row Row, layout *Layout) error {
		if joined {
			if err := takeAddress(row.Reservation, partner.unit); err != nil {
				row.Problems = append(row.Problems, Problem{fieldAddress, err.Error()})
			}
			row.markSet(fieldPrefix)
		}
		return yield(row, layout)
	})
}

// rewrite gives the values in the current row the form that they have in other tables.
func (r *Reader) rewrite(s *csvfile.Scanner, l *leaseRow) {
	for _, c := range r.Columns {
		switch {
		case c.index >= len(s.Cells):
		case c.Name == "hardware_address" && c.kind == fieldHardware:
			s.Cells[c.index] = l.hardware
		case c.Name == fieldHostname && c.kind == fieldHostname:
			s.Cells[c.index] = cmp.Or(s.Cells[c.index], l.hostname)
		case c.Name == "client" && c.kind == fieldClientID:
			s.Cells[c.index] = l.clientID
			if l.clientID != "" && !strings.HasPrefix(l.clientID, duidMark) {
				s.Cells[c.index] = "hex:" + l.clientID
			}
		case c.Name == c.kind && (c.kind == "circuit_id" || c.kind == "remote_id"):
			s.Cells[c.index] = config.FormatRelayValue(r.plain(s.Cells[c.index]))
		}
	}
}
