package kea

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/internal/textfile"
	"port67/ops/importer"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// The columns of a memfile, in order. Files of older releases have fewer columns, but always include
// hostname.
const (
	leaseColumns = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname," +
		"state,user_context,pool_id"
	leaseColumns6 = "address,duid,valid_lifetime,expire,subnet_id,pref_lifetime,lease_type,iaid,prefix_len," +
		"fqdn_fwd,fqdn_rev,hostname,hwaddr,state,user_context,hwtype,hwaddr_source,pool_id"
)

// The states of a lease in the file. Reclaimed and released leases are remembered for their clients.
const (
	stateAssigned  = 0
	stateDeclined  = 1
	stateReclaimed = 2
	stateReleased  = 3
	// stateRegistered marks an address that the client generated itself (RFC 9686).
	stateRegistered = 4
)

// LeaseFiles returns the files of a memfile in reading order. The files left by the lease file cleanup (LFC)
// come first.
func LeaseFiles(name string, exists func(string) bool) []string {
	var out []string
	for _, group := range [][]string{{name + ".completed"}, {name + ".2", name + ".1"}} {
		for _, f := range group {
			if exists(f) {
				out = append(out, f)
			}
		}
		if len(out) > 0 {
			break
		}
	}
	if exists(name) || len(out) == 0 {
		out = append(out, name)
	}
	return out
}

// schema describes the columns of a file.
type schema struct {
	names []string
	least int // the minimum number of columns
	ipv6  bool
}

func schemaOf(columns string) schema {
	names := strings.Split(columns, ",")
	return schema{names: names, least: slices.Index(names, "hostname") + 1, ipv6: columns == leaseColumns6}
}

// record is one row of a file.
type record struct {
	schema
	fields []string
}

// get returns a column, or "" if the Kea release that wrote the file did not have the column.
func (r *record) get(name string) string {
	if i := slices.Index(r.names, name); i >= 0 && i < len(r.fields) {
		return r.fields[i]
	}
	return ""
}

// lineMax is the maximum length of a line. It leaves room for a long user context.
const lineMax = 1 << 20

// ReadLeases adds the rows of one file, which replace earlier rows for the same address. It returns an error
// if the input is not a memfile or cannot be read to its end.
func ReadLeases(file string, r io.Reader, to *importer.Leases) error {
	r, err := textfile.NewReader(r)
	if err != nil {
		return importer.NotText(file, err)
	}
	lines := bufio.NewScanner(r)
	lines.Buffer(make([]byte, 64<<10), lineMax)
	n, columns := 0, schema{}
	for lines.Scan() {
		n++
		line := strings.TrimSuffix(lines.Text(), "\r")
		if line == "" {
			continue
		}
		if columns.names == nil {
			if columns, err = header(file, n, line); err != nil {
				return err
			}
			continue
		}
		addRow(file, n, record{columns, strings.Split(line, ",")}, to)
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("%s:%d: %w: is this a lease file?", file, n+1, err)
	}
	if columns.names == nil {
		return &importer.SyntaxError{File: file, Line: 1, Column: 1,
			Text: "the file is empty, but Kea always writes a line of headings: copy the file again"}
	}
	return nil
}

// header checks the first line and returns the columns of the file.
func header(file string, line int, names string) (schema, error) {
	got, want, server := strings.Split(names, ","), schemaOf(leaseColumns), "4"
	if len(got) > 1 && got[1] == "duid" {
		want, server = schemaOf(leaseColumns6), "6"
	}
	for i := range min(len(got), len(want.names)) {
		if got[i] != want.names[i] {
			return schema{}, &importer.SyntaxError{File: file, Line: line, Column: 1,
				Text: fmt.Sprintf("column %d is %.40q, expected %s: this is "+
					"not a memfile of kea-dhcp%s; to export leases from a database, use kea-admin lease-dump",
					i+1, got[i], want.names[i], server)}
		}
	}
	if len(got) < want.least {
		return schema{}, &importer.SyntaxError{File: file, Line: line, Column: 1,
			Text: fmt.Sprintf(
				"found %d columns, expected at least %d: this is not a memfile of kea-dhcp%s", len(got), want.least,
				server)}
	}
	return want, nil
}

// row is a lease that is being read from a record.
type row struct{ importer.Lease }

// addRow reads one row. An unreadable row is reported as not imported.
func addRow(file string, line int, r record, s *importer.Leases) {
	l := row{importer.Lease{File: file, Line: line}}
	deleted, err := l.parse(&r, s)
	switch {
	case err != nil:
		s.Leave(l.Lease, err)
	case deleted:
		s.Remove(l.Addr, l.Bits)
	default:
		s.Add(l.Lease)
	}
}

// parse reads the columns of a row. A lifetime of 0 means that the lease was deleted.
func (l *row) parse(r *record, s *importer.Leases) (deleted bool, err error) {
	if len(r.fields) < r.least {
		return false, fmt.Errorf("found %d columns, expected at least %d: is the row truncated?", len(r.fields),
			r.least)
	}
	if r.ipv6 {
		err = l.client6(r)
	} else {
		err = l.client4(r)
	}
	if err != nil {
		return false, err
	}
	longest := 16 // The size of chaddr in DHCPv4; DHCPv6 has no such field.
	if r.ipv6 {
		longest = 20
	}
	if l.CHAddr, err = colonHex(r.get("hwaddr"), longest); err != nil {
		return false, err
	}
	if err := l.times(r); err != nil {
		return false, err
	}
	if r.get("fqdn_fwd") == "1" || r.get("fqdn_rev") == "1" {
		s.InDNS++
	}
	l.hostname(r.get("hostname"), s)
	l.relayInfo(unescape(r.get("user_context")), s)
	if err := l.state(r.get("state"), r.ipv6); err != nil {
		return false, err
	}
	if l.Lifetime != 0 && l.Key() == "" && !l.Declined {
		return false, errors.New("the lease has no client identifier, DUID or hardware address")
	}
	if l.Lifetime != 0 && len(l.CHAddr) > 0 && len(l.CHAddr) != 6 && l.Key().IsHardware() {
		s.Changed(&l.Lease, "the file does not give the hardware type, so Ethernet was assumed")
	}
	return l.Lifetime == 0, nil
}

// client4 reads the address and the client identifier.
func (l *row) client4(r *record) (err error) {
	if l.Addr, err = netip.ParseAddr(r.get("address")); err != nil || !l.Addr.Is4() {
		return fmt.Errorf("%.40q is not an IPv4 address", r.get("address"))
	}
	l.ClientID, err = colonHex(r.get("client_id"), 255)
	return err
}

// The types of a DHCPv6 lease.
const (
	typeAddress   = "0"
	typeTemporary = "1"
	typePrefix    = "2"
)

// client6 reads the address or prefix and the client's identity. Only declined addresses have an empty DUID,
// written as 00:00:00 or 00.
func (l *row) client6(r *record) (err error) {
	if l.Addr, err = netip.ParseAddr(r.get("address")); err != nil || !l.Addr.Is6() || l.Addr.Is4In6() {
		return fmt.Errorf("%.40q is not an IPv6 address", r.get("address"))
	}
	switch kind := r.get("lease_type"); kind {
	case typeAddress:
	case typeTemporary:
		return errors.New(
			"temporary addresses (IA_TA) are not supported: RFC 9915 removed them, and hosts generate their own")
	case typePrefix:
		bits, err := strconv.ParseUint(r.get("prefix_len"), 10, 8)
		if err != nil || !lease.ValidPrefix(l.Addr, uint8(bits)) {
			return fmt.Errorf("%s/%.20s is not a prefix that can be delegated", l.Addr, r.get("prefix_len"))
		}
		l.Bits = uint8(bits)
	default:
		return fmt.Errorf("lease_type %.20q is not 0, 1 or 2", kind)
	}
	iaid, err := strconv.ParseUint(r.get("iaid"), 10, 32)
	if err != nil {
		return fmt.Errorf("iaid %.20q is not a 32-bit number", r.get("iaid"))
	}
	l.IAID = uint32(iaid)
	if l.DUID, err = colonHex(r.get("duid"), 130); err == nil && strings.Trim(string(l.DUID), "\x00") == "" {
		l.DUID = nil
	}
	return err
}

// times reads the lifetime, the expiry time and the subnet ID.
func (l *row) times(r *record) error {
	lifetime, err1 := strconv.ParseUint(r.get("valid_lifetime"), 10, 32)
	expire, err2 := strconv.ParseInt(r.get("expire"), 10, 64)
	id, err3 := strconv.ParseUint(r.get("subnet_id"), 10, 32)
	if err1 != nil || err2 != nil || err3 != nil || expire < 0 || expire > 1<<40 {
		return fmt.Errorf("lifetime %.20q, expire %.20q or subnet %.20q is not a valid number",
			r.get("valid_lifetime"), r.get("expire"), r.get("subnet_id"))
	}
	l.Lifetime, l.Expire, l.SubnetID = uint32(lifetime), expire, uint32(id)
	return nil
}

// state reads the state of the lease.
func (l *row) state(word string, ipv6 bool) error {
	if word == "" {
		return nil // Old releases stored only assigned leases.
	}
	n, err := strconv.ParseUint(word, 10, 8)
	if err == nil && ipv6 && n == stateRegistered {
		return errors.New("this is not a lease: the client generated the address itself and registered it")
	}
	if err != nil || n > stateReleased {
		return fmt.Errorf("state %.20q is not a number from 0 to %d", word, stateReleased)
	}
	l.Declined, l.Ended = n == stateDeclined, n == stateReclaimed || n == stateReleased
	return nil
}

// colonHex parses octets in the form 02:67:00. The field is empty for declined addresses.
func colonHex(s string, most int) ([]byte, error) {
	if s == "" {
		return nil, nil
	}
	b, err := hex.DecodeString(strings.ReplaceAll(s, ":", ""))
	if err != nil || len(b) > most {
		return nil, fmt.Errorf(
			"%.60q is not a list of octets such as 02:67:00:00:00:01, or has more than %d octets", s, most)
	}
	return b, nil
}

// unescape decodes escapes such as &#x2c, which Kea writes for characters that CSV cannot hold. Invalid
// escapes are left unchanged.
func unescape(s string) string {
	if !strings.Contains(s, "&#x") {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if strings.HasPrefix(s[i:], "&#x") && i+5 <= len(s) {
			if o, err := hex.DecodeString(s[i+3 : i+5]); err == nil {
				b.WriteByte(o[0])
				i += 4
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// hostname reads a host name. A name that is unsafe to display is not imported.
func (l *row) hostname(s string, all *importer.Leases) {
	name, ok := importer.Hostname(unescape(s))
	if !ok {
		all.Changed(&l.Lease, "imported without its host name, which is too long or not valid text")
	}
	l.Hostname = name
}

// relayInfo reads the relay agent information from the user context: {"ISC": {"relay-agent-info": …}}. The
// value is an object with sub-options or, in older releases, only the octets. The rest of the context is not
// imported.
func (l *row) relayInfo(context string, s *importer.Leases) {
	if context == "" {
		return
	}
	read, err := parse(l.File, []byte(context), func(string) ([]byte, error) {
		return nil, fmt.Errorf("includes are not allowed in a lease")
	})
	if err != nil {
		s.Changed(&l.Lease, "imported without its user context, which is not valid JSON")
		return
	}
	if agents := itemsOf(read.root.get("ISC"), "relay-info"); len(agents) > 0 {
		l.RelayInfo = relayInfo6(agents)
		return
	}
	info := read.root.get("ISC").get("relay-agent-info")
	if inner := info.get("sub-options"); inner != nil {
		info = inner
	}
	if info == nil || info.form != isText {
		s.Changed(&l.Lease, "imported without its user context")
		return
	}
	octets, err := parseOctets(info.text)
	if err != nil || len(octets) > 4096 {
		s.Changed(&l.Lease,
			"imported without its relay agent information, which is not valid hex or is too long")
		return
	}
	l.RelayInfo = octets
}

// relayInfo6 converts the DHCPv6 relay options that identify a client's location to the format of option 82.
// For each option, the value from the relay agent closest to the client is used.
func relayInfo6(agents []*node) []byte {
	var out []byte
	said := make(map[uint16]bool)
	for _, agent := range slices.Backward(agents) {
		options, _ := parseOctets(textOf(agent, "options"))
		for len(options) >= 4 {
			code, size := binary.BigEndian.Uint16(options), int(binary.BigEndian.Uint16(options[2:]))
			if options = options[4:]; size > len(options) {
				break
			}
			value := options[:size]
			options = options[size:]
			sub := relayOptions[code]
			if code == opt6.RemoteID && len(value) >= 4 {
				value = value[4:] // Skip the enterprise number.
			}
			if sub != 0 && !said[code] && len(value) > 0 && len(value) <= 255 {
				said[code] = true
				out = append(append(out, sub, byte(len(value))), value...)
			}
		}
	}
	return out
}

// relayOptions maps DHCPv6 relay options to sub-options of option 82: interface-id, remote-id, subscriber-id
// and relay-id.
var relayOptions = map[uint16]byte{18: 1, opt6.RemoteID: 2, 38: 6, 53: 12}
