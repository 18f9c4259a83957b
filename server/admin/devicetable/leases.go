package devicetable

import (
	"cmp"
	"encoding/hex"
	"iter"
	"regexp"
	"slices"
	"strings"
	"sync"

	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/lease"
)

// A list of leases, as dhcpctl and the console write it, describes more than its reservations: a device may
// have several rows, and each row has both a device and a place (see the package comment).

// leaseHeadings has the headings of a list of leases, by their plain form.
var leaseHeadings = sync.OnceValue(func() map[string]string {
	headings := map[string]string{}
	fields := (&adminv1.Lease{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		name := fields.Get(i).TextName()
		headings[plainHeading(name)] = name
	}
	return headings
})

// leaseHeading returns the heading of a list of leases that a cell stands for, also if it was retyped, as in
// "MAC Address". It returns "" for a column that was added.
func leaseHeading(cell string) string {
	plain := plainHeading(cell)
	if heading, ok := leaseHeadings()[plain]; ok {
		return heading
	}
	switch kindOf(plain) {
	case fieldAddress:
		return "address"
	case fieldHardware:
		return "hardware_address"
	}
	return ""
}

// leaseHeadingsOf returns leaseHeading for each cell. A heading in its original form wins over a retyped one,
// so that a column such as "mac" can be added beside hardware_address.
func leaseHeadingsOf(cells []string) []string {
	headings := make([]string, len(cells))
	for i, cell := range cells {
		heading := leaseHeading(cell)
		if cell == heading || !slices.Contains(cells, heading) && !slices.Contains(headings, heading) {
			headings[i] = heading
		}
	}
	return headings
}

// leaseClient matches the client of a lease, which no other table writes in this form.
var leaseClient = regexp.MustCompile(
	`^(id:[[:xdigit:]]+|hw:\d+:[[:xdigit:]:]+|duid:[[:xdigit:]]+/(na|pd):\w+)$`)

// listHeadings returns the headings that a list of leases has when it is written, or nil for another table.
// below has some of the rows. The values of the columns client and status show what they are, so their
// headings can be anything, and all other columns can be missing.
func listHeadings(cells []string, below []csvfile.Row) []string {
	cells = slices.Clone(cells)
	hasClients := false
	for i := range cells {
		holds := func(is func(string) bool) bool {
			return slices.ContainsFunc(below, func(o csvfile.Row) bool { return i < len(o.Cells) && is(o.Cells[i]) })
		}
		switch _, isLabel := cutMark(cells[i], labelMark); {
		case isLabel:
		case !hasClients && holds(leaseClient.MatchString):
			cells[i] = "client"
			hasClients = true
		case holds(func(cell string) bool { return strings.HasPrefix(cell, "LEASE_STATUS_") }):
			cells[i] = "status"
		}
	}
	headings := leaseHeadingsOf(cells)
	if !hasClients || !slices.Contains(headings, "address") {
		return nil
	}
	return headings
}

// leaseKind returns the kind of the column with a heading from listHeadings.
func leaseKind(heading string) string {
	switch heading {
	case "address", "subnet", "hostname", "hardware_address":
		return kindOf(plainHeading(heading))
	case "client":
		return fieldClientID
	}
	return fieldNobody
}

// leaseList holds the rows of a list of leases that give reservations.
type leaseList struct {
	headings []string // of the columns, as from listHeadings
	byCard   bool     // the column hardware_address is read
	best     map[leaseHolder]leaseRow
	shared   map[leaseHolder]bool // the cards and GUIDs that several running devices show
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
	client                   lease.Key // zero if the cell is invalid
	reserved                 bool      // both in the row and in the cluster
	firmware                 bool
	shared                   bool // another running device shows its card
}

// openLeases finds the current address and the current prefix of each device.
func (r *Reader) openLeases() {
	list := &leaseList{headings: r.head.ofLeases, best: map[leaseHolder]leaseRow{}}
	for _, c := range r.Columns {
		list.byCard = list.byCard || list.headings[c.index] == "hardware_address" && c.kind == fieldHardware
	}
	r.leases = list
	r.Remarks = append(r.Remarks, "the table is a list of leases, so the column client is read only in rows "+
		"without a hardware_address of their own")
	list.shared = r.sharedCards()
	for l := range r.leaseRows() {
		l = list.identified(l)
		if best, known := list.best[l.leaseHolder]; l.isGranted() && (!known || l.outranks(&best)) {
			list.best[l.leaseHolder] = l
		}
	}
}

// leaseRows yields all rows.
func (r *Reader) leaseRows() iter.Seq[leaseRow] {
	return func(yield func(leaseRow) bool) {
		s := r.scanner()
		for n := 0; n <= RowsMax && s.Next(); n++ {
			if s.Number > r.head.number && !isComment(s.Cells) && !yield(r.leaseIn(s)) {
				return
			}
		}
	}
}

// sharedCards returns the cards that several running devices show, as behind a wireless bridge. The table may
// have only one of these devices, and the cluster may have none.
func (r *Reader) sharedCards() map[leaseHolder]bool {
	first, shared := map[leaseHolder]lease.Key{}, map[leaseHolder]bool{}
	for l := range r.leaseRows() {
		if !l.isRunning() || l.firmware || l.device == "" {
			continue
		}
		client, known := first[l.leaseHolder]
		if !known {
			first[l.leaseHolder] = l.client
		}
		if known && l.isOtherThan(client) || r.opt.SharesCard != nil && r.opt.SharesCard(l.unit) {
			shared[l.leaseHolder] = true
		}
	}
	return shared
}

// ethernet is the hardware type of the cards in a list of leases.
const ethernet = 1

// isOtherThan reports whether l belongs to another device than a client that shows the same card or GUID.
func (l *leaseRow) isOtherThan(client lease.Key) bool {
	if l.hardware == "" {
		return !client.IsIA() && lease.OtherPorts(client, keyOf(l.clientID))
	}
	card, _ := config.ParseHardware(l.hardware)
	return lease.OtherDevices(lease.HardwareKey(ethernet, card), client, l.client)
}

// keyOf returns the Key of a client identifier in a row. A DUID has a prefix, and gives no octets.
func keyOf(clientID string) lease.Key {
	id, _ := hex.DecodeString(clientID)
	return lease.ClientIDKey(id)
}

// identified returns l with the identifier by which its device is reserved.
func (list *leaseList) identified(l leaseRow) leaseRow {
	l.shared = list.shared[l.leaseHolder]
	if l.shared {
		l.hardware = ""
		l.device = l.clientID
	} else if l.hardware != "" {
		l.clientID = ""
	}
	if l.subnet == "" || l.device == "" { // Nothing shows that another row is about the same device and link.
		l.device = l.unit
	}
	return l
}

// leaseIn reads the current row, with both identifiers.
func (r *Reader) leaseIn(s *csvfile.Scanner) leaseRow {
	cell := func(heading string) string {
		if i := slices.Index(r.leases.headings, heading); i >= 0 && i < len(s.Cells) {
			return strings.Clone(r.plain(s.Cells[i][:min(len(s.Cells[i]), 2*CellMax)]))
		}
		return ""
	}
	l := leaseRow{number: s.Number, unit: cell("address"), last: cell("last_time"), hostname: cell("hostname")}
	l.status = strings.TrimPrefix(strings.ToLower(cell("status")), "lease_status_") // The console omits it.
	l.client, _ = lease.ParseKey(cell("client"))
	card := cell("hardware_address")
	l.hardware, l.clientID = reservationapi.IdentifiersOf(cell("client"), card)
	if _, err := config.ParseHardware(card); err != nil { // The row is refused, unless the cell is empty.
		l.hardware = card
	}
	if !r.leases.byCard {
		l.hardware = ""
	}
	vendor, _, _ := strings.Cut(cell("vendor_class"), ":")
	l.firmware = vendor == "PXEClient" || vendor == "HTTPClient"
	l.leaseHolder = leaseHolder{cell("subnet"), l.describeDevice(), strings.Contains(l.unit, "/")}
	// A spreadsheet may translate true and false.
	yes, err := truthOf(cell("reserved"))
	l.reserved = (yes || err != nil) && r.opt.Reserved != nil && r.opt.Reserved(l.unit)
	return l
}

// describeDevice returns a text that is the same for all rows of a device. The firmware and the system of an
// InfiniBand port build different client identifiers from its GUID.
func (l *leaseRow) describeDevice() string {
	guid := lease.GUIDOf(keyOf(l.clientID), "")
	return cmp.Or(l.hardware, config.FormatHardware([]byte(guid)), l.clientID)
}

// isRunning reports whether the client may still use the address.
func (l *leaseRow) isRunning() bool { return l.status == "bound" || l.status == "" }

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
	l := r.leases.identified(r.leaseIn(s))
	partner, joined := r.leases.partner(&l)
	switch best, known := r.leases.best[l.leaseHolder]; {
	case !l.isGranted():
		r.skip(s.Number, "its address is offered or declined", "their addresses are offered or declined")
		return nil
	case l.reserved:
		r.skip(s.Number, "its address is reserved already", "their addresses are reserved already")
		return nil
	case l.shared && l.clientID == "":
		r.skip(s.Number, "its device shares a hardware address, and sends no client identifier",
			"their devices share a hardware address, and send no client identifier")
		return nil
	case l.shared && !l.isRunning():
		r.skip(s.Number, "its lease has ended, and several devices share its hardware address",
			"their leases have ended, and several devices share their hardware addresses")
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
		switch heading := r.leases.headings[c.index]; {
		case c.index >= len(s.Cells):
		case heading == "hardware_address" && c.kind == fieldHardware:
			s.Cells[c.index] = l.hardware
		case heading == fieldHostname && c.kind == fieldHostname:
			s.Cells[c.index] = cmp.Or(s.Cells[c.index], l.hostname)
		case heading == "client" && c.kind == fieldClientID:
			s.Cells[c.index] = l.clientID
			if l.clientID != "" && !strings.HasPrefix(l.clientID, duidMark) {
				s.Cells[c.index] = "hex:" + l.clientID
			}
		case heading == c.kind && (c.kind == "circuit_id" || c.kind == "remote_id"):
			s.Cells[c.index] = config.FormatRelayValue(r.plain(s.Cells[c.index]))
		}
	}
}
