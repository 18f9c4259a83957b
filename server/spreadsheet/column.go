package spreadsheet

import (
	"strings"
	"unicode"

	"port67/server/reservationapi"
	"port67/storage/table"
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
	fieldNobody = ""       // the column is ignored
)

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
		"ethernetmac", "nicmac", "macadresse", "hardwareadresse", "adressemac", "direcciónmac", "indirizzomac":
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
		if f.Kind != reservationapi.Labels && plainHeading(f.Heading) == heading {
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

// Column is a column of a table.
type Column struct {
	// Name is the heading, or the spreadsheet's column letter if there are no headings.
	Name string
	// Field is the API name of the reservation field that the column sets. It is empty if the column is ignored.
	Field string
	Label string // the key if Field is labels

	kind string // Field, or a kind of cell that is converted to Field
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

// columnsOf returns the columns for a row of headings.
func columnsOf(cells []string) []Column {
	var out []Column
	windows, infoblox := false, false
	all := make(map[string]bool)
	for _, c := range cells {
		plain := plainHeading(c)
		all[plain] = true
		windows = windows || plain == "scopeid" || plain == "addressstate" || plain == "uniqueid" ||
			all["clientid"] && all["ipaddress"]
		infoblox = infoblox || isInfoblox(plain)
	}
	has := make(map[string]bool)
	for i, cell := range cells {
		cell = table.Unguard(cell)
		plain := plainHeading(cell)
		c := Column{Name: cell, kind: kindOf(plain)}
		key, marked := strings.CutPrefix(cell, labelMark)
		own, added := strings.CutPrefix(cell, infobloxMark)
		switch {
		case marked && key != "":
			c.kind, c.Label = fieldLabels, key
		case infoblox && added:
			c.kind, c.Label = fieldLabels, own
		case cell == "":
			c.Name = table.Letter(i)
		case isBookkeeping(plain), windows && plain == "type", infoblox && c.kind == "":
			c.kind = fieldNobody
		case c.kind == "", has[c.kind] && !several(c.kind): // A second note column becomes a label.
			c.kind, c.Label = fieldLabels, cell
		}
		if c.kind == fieldName && windows {
			c.kind = fieldWindowsName
		}
		has[c.kind] = true
		out = append(out, c.withField())
	}
	for _, likely := range []struct{ kind, ends string }{
		{fieldAddress, "ip"}, {fieldAddress, "ipaddress"}, {fieldHardware, "mac"}, {fieldHardware, "macaddress"},
		{fieldName, "name"},
	} { // Use headings such as Printer IP or AP name if there is no better match.
		for i := range out {
			c := &out[i]
			if !has[likely.kind] && c.Field == fieldLabels && c.Name == c.Label &&
				strings.HasSuffix(plainHeading(c.Name), likely.ends) {
				c.kind, c.Label, has[likely.kind] = likely.kind, "", true
				if windows && c.kind == fieldName {
					c.kind = fieldWindowsName
				}
				*c = c.withField()
			}
		}
	}
	return out
}

// fieldWindowsName is the name of a Windows reservation. It becomes the host name if it is valid as one.
const fieldWindowsName = "windows name"

// withField sets Field from the kind of the column.
func (c Column) withField() Column {
	switch c.Field = c.kind; c.kind {
	case fieldDUID:
		c.Field = fieldClientID
	case fieldListed:
		c.Field = fieldAddress
	case fieldWindowsName:
		c.Field = fieldHostname
	}
	return c
}
