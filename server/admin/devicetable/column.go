package devicetable

import (
	"slices"
	"strings"
	"unicode"

	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
)

// The fields of a reservation that need special treatment, by their names in the API.
const (
	fieldAddress  = "address"
	fieldPrefix   = "prefix"
	fieldSubnet   = "subnet"
	fieldHardware = "hardware"
	fieldClientID = "client_id"
	fieldClass    = "class"
	fieldHostname = "hostname"
	fieldName     = "name"
	fieldNote     = "note"
	fieldLabels   = "labels"

	// These kinds exist only in tables.
	fieldDUID   = "duid"   // a client_id
	fieldListed = "listed" // [10.67.0.5] printer, as in the Windows console
	fieldEthers = "ethers" // an address or a host name, as in /etc/ethers
	fieldNobody = ""       // the column is ignored
)

// portHeading is the heading of a column of GUIDs, as ibstat names them.
const portHeading = "portguid"

// kindOf returns the kind of column that a heading names, or "" if it is unknown. The heading must be in
// lower case, without spaces or punctuation.
func kindOf(heading string) string {
	switch heading {
	case "address", "ip", "ipaddress", "ipaddr", "ipv4", "ipv4address", "ipv4addr", "ipv6", "ipv6address",
		"ipv6addr", "clientipaddress", "reservedip", "reservedipaddress", "fixedaddress",
		"fixedip", "staticip", "hostaddr", "ipadresse", "clientipadresse", "adresseip",
		"direcciónip", "indirizzoip":
		return fieldAddress
	case "subnet", "scope", "scopeid", "network", "cidr", "networkaddress", "parentprefix", "subnetprefix",
		"prefix", "subnetz", "netz", "netzwerk", "bereich", "bereichsid", "sousréseau":
		return fieldSubnet
	case "mac", "macaddress", "macaddr", "hardware", "hardwareaddress", "hwaddress", "hwaddr", "ethernet",
		"ethernetaddress", "physicaladdress", "chaddr", "lanmac", "wiredmac", "wlanmac", "wifimac",
		"ethernetmac", "nicmac", "macadresse", "hardwareadresse", "adressemac", "direcciónmac", "indirizzomac",
		portHeading:
		return fieldHardware
	case "clientid", "clientidentifier", "uniqueid", "dhcpclientidentifier", "dhcpclientid", "option61",
		"eindeutigeid", "eindeutigekennung", "clientkennung", "idunique":
		return fieldClientID
	case "duid", "clientduid", "dhcpduid", "dhcpv6duid":
		return fieldDUID
	case "agentcircuitid", "agentremoteid":
		return kindOf(strings.TrimPrefix(heading, "agent"))
	case "hostname", "host", "fqdn", "dnsname", "dns", "computername", "computer", "clientname", "ddnshostname",
		"rechnername", "nomdhôte", "nombredehost", "nomehost":
		return fieldHostname
	case "name", "devicename", "device", "displayname", "label", "gerät", "gerätename", "bezeichnung", "nom",
		"nombre", "nome":
		return fieldName
	case "note", "notes", "comment", "comments", "description", "desc", "remark", "remarks", "beschreibung",
		"bemerkung", "kommentar", "notiz", "commentaire", "descripción", "descrizione":
		return fieldNote
	case "reservation", "reservations", "reservierung", "reservierungen":
		return fieldListed
	}
	for _, f := range reservationapi.Fields() {
		if heading != "" && f.Kind != reservationapi.Labels && plainHeading(f.Heading) == heading {
			return f.Name
		}
	}
	return ""
}

// isBookkeeping reports whether a column holds a program's own metadata, which a reservation does not need.
func isBookkeeping(heading string) bool {
	switch heading {
	case "id", "created", "lastupdated", "editdate", "lastseen", "url", "pscomputername", "psshowcomputername",
		"runspaceid", "ciminstanceproperties", "cimsystemproperties", "cimclass", "serverip", "addressstate",
		"leaseexpirytime", "leaseexpiration", "networkaccessprotection", "probationexpiration", "probationends",
		"filterprofile", "policy", "policyname", "napcapable", "napstatus", "dnsrr", "dnsregistration",
		"clienttype", "excludeping", "ptrignore", "ptr", "importaction", "headerfixedaddress",
		"headeripv6fixedaddress":
		return true
	}
	return false
}

// Column is a column of a table. A column that is named several times appears once for each meaning.
type Column struct {
	// Name is the heading, or the spreadsheet's column letter if there are no headings.
	Name string
	// Field is the API name of the reservation field that the column sets. It is empty if the column is ignored.
	Field string
	Label string // the key if Field is labels

	kind  string // Field, or a kind of cell that is converted to Field
	index int    // the position in a row
	part  string // the further reservation of a row that the column belongs to
	named bool   // the operator has given the column its meaning
	// fits is the kind that the heading suggests. If exact is false, the heading says more than the kind, as in
	// Printer IP, so it counts only if no heading is exact.
	fits    string
	exact   bool
	unasked bool   // the column is a label that neither the operator nor the configuration names
	secret  bool   // the column is left out because of its heading
	owner   string // the result of ownerOf, if the column fits an address or a card
	byCells bool   // the column fits an address only because of its cells
	// kept and ruledOut are true if a source's reservations speak for or against reading the column as fits.
	kept, ruledOut bool
}

// likely returns the kind that the operator has named, or else the kind that the heading suggests.
func (c *Column) likely() string {
	if c.named {
		return c.kind
	}
	return c.fits
}

// Describe returns a column in the form of the API.
func Describe(c Column) *adminv1.ImportedColumn {
	return &adminv1.ImportedColumn{
		Name: c.Name, Field: c.Field, Label: c.Label, Part: c.part, Named: c.named, Secret: c.secret,
	}
}

// Meanings says in a few lines which column became what.
func Meanings(columns []*adminv1.ImportedColumn) (lines []string) {
	titles := []string{"columns", "columns that become labels", "columns that are left out",
		"columns that are left out as secrets, unless you name them"}
	lists := make([][]string, len(titles))
	for _, c := range columns {
		list, text := 0, c.GetName()
		switch field := strings.TrimPrefix(c.GetPart()+"."+c.GetField(), "."); {
		case c.GetSecret():
			list = 3
		case c.GetField() == fieldNobody:
			list = 2
		case field == fieldLabels && c.GetLabel() == text:
			list = 1
		case c.GetField() == fieldLabels:
			list, text = 1, text+" → "+strings.TrimSuffix(field, fieldLabels)+c.GetLabel()
		default:
			text += " → " + field
		}
		if !slices.Contains(lists[list], text) {
			lists[list] = append(lists[list], text)
		}
	}
	for i, list := range lists {
		if len(list) > 0 {
			lines = append(lines, titles[i]+": "+strings.Join(list, ", "))
		}
	}
	return lines
}

// plainHeading normalizes a heading for kindOf.
func plainHeading(cell string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, cell)
}

// isClient reports whether cells of this kind identify the client of a reservation.
func isClient(kind string) bool { return kind == fieldDUID || reservationapi.Named(kind).Client }

// several reports whether a table can have several columns of this kind, for example one per interface.
func several(kind string) bool { return isClient(kind) && kind != fieldClass }

// labelMark is the prefix of label headings in the tables that we write, so that no key is mistaken for a
// field.
const labelMark = "label:"

// infobloxMark is the prefix of the headings of user-defined (extensible) attributes in Infoblox.
const infobloxMark = "EA-"

// columnsOf returns the columns for a row of headings. A column that only fits a field is a label, until
// choose has compared it with the other columns. ofLeases is the result of listHeadings.
func columnsOf(headings, ofLeases []string) []Column {
	infoblox := len(headings) > 0 && isInfoblox(headings[0])
	out, windows := make([]Column, len(headings)), isWindows(headings)
	for i, cell := range headings {
		cell = csvfile.Unguard(cell)
		plain := plainHeading(cell)
		c := Column{Name: cell, index: i, fits: kindOf(plain), exact: true, kind: fieldLabels, Label: cell}
		key, marked := cutMark(cell, labelMark)
		own, added := cutMark(cell, infobloxMark)
		switch {
		case ofLeases != nil && ofLeases[i] != "":
			c.fits, c.kind = leaseKind(ofLeases[i]), fieldNobody
		case marked:
			c.fits, c.Label, c.named = "", key, true
		case infoblox && added:
			c.fits, c.Label = "", own
		case cell == "":
			c.Name, c.kind = csvfile.Letter(i), fieldNobody
		case infoblox && c.fits == "":
			c.fits, c.kind = infobloxKind(plain), fieldNobody
		case plain == "serverip" && !windows:
			c.kind, c.fits, c.exact = fieldNobody, fieldAddress, false
		case isBookkeeping(plain), plain == "type" && windows:
			c.kind = fieldNobody
		case c.fits == "":
			c.fits, c.exact = likelyKind(cell), false
		}
		out[i] = c.as(c.kind)
	}
	return out
}

// cutMark returns the text after a prefix in any letter case, if there is such text.
func cutMark(cell, mark string) (string, bool) {
	if len(cell) <= len(mark) || !strings.EqualFold(cell[:len(mark)], mark) {
		return "", false
	}
	return strings.TrimSpace(cell[len(mark):]), true
}

// isWindows reports whether the headings are those of a Windows DHCP server.
func isWindows(headings []string) bool {
	return hasHeading(headings, "scopeid", "addressstate", "uniqueid") ||
		hasHeading(headings, "clientid") && hasHeading(headings, "ipaddress")
}

// hasHeading reports whether a heading has one of these normalized forms.
func hasHeading(headings []string, plain ...string) bool {
	return slices.ContainsFunc(headings, func(h string) bool { return slices.Contains(plain, plainHeading(h)) })
}

// fieldWindowsName is the name of a Windows reservation. It becomes the host name if it is valid as one.
const fieldWindowsName = "windows name"

// as returns the column with another kind.
func (c Column) as(kind string) Column {
	switch c.kind, c.Field = kind, kind; kind {
	case fieldDUID:
		c.Field = fieldClientID
	case fieldListed, fieldEthers:
		c.Field = fieldAddress
	case fieldWindowsName:
		c.Field = fieldHostname
	}
	if kind != fieldLabels {
		c.Label = ""
	}
	return c
}
