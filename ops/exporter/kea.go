package exporter

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"port67/storage/lease"
)

// The columns of a memfile since Kea 2.4. Older releases convert the file when they start.
const (
	keaColumns4 = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname," +
		"state,user_context,pool_id"
	keaColumns6 = "address,duid,valid_lifetime,expire,subnet_id,pref_lifetime,lease_type,iaid,prefix_len," +
		"fqdn_fwd,fqdn_rev,hostname,hwaddr,state,user_context,hwtype,hwaddr_source,pool_id"
)

// WriteKea4 writes IPv4 leases as a memfile of kea-dhcp4. The caller sets their SubnetID.
func WriteKea4(to io.Writer, leases []Lease) error {
	w := bufio.NewWriter(to) // It keeps the first error, and Flush returns it.
	fmt.Fprintln(w, keaColumns4)
	for i := range leases {
		l := &leases[i]
		context := ""
		if len(l.RelayInfo) > 0 {
			context = fmt.Sprintf(`{ "ISC": { "relay-agent-info": { "sub-options": "0x%X" } } }`, l.RelayInfo)
		}
		fmt.Fprintf(w, "%s,%s,%s,%d,%d,%d,0,0,%s,%d,%s,0\n", l.Addr, lease.FormatHardware(l.CHAddr),
			lease.FormatHardware(l.ClientID), l.Lifetime, l.Expire, l.SubnetID,
			keaEscape(strings.ToLower(l.Hostname)), keaState(l), keaEscape(context))
	}
	return w.Flush()
}

// WriteKea6 writes IPv6 addresses and prefixes as a memfile of kea-dhcp6. The caller sets their SubnetID.
func WriteKea6(to io.Writer, leases []Lease) error {
	w := bufio.NewWriter(to)
	fmt.Fprintln(w, keaColumns6)
	for i := range leases {
		l := &leases[i]
		duid := lease.FormatHardware(l.DUID)
		if l.Declined {
			duid = "00:00:00" // Kea's empty DUID
		}
		leaseType, bits := 0, uint8(128)
		if l.Bits > 0 {
			leaseType, bits = 2, l.Bits
		}
		fmt.Fprintf(w, "%s,%s,%d,%d,%d,%d,%d,%d,%d,0,0,%s,,%d,,,,0\n", l.Addr, duid, l.Lifetime, l.Expire,
			l.SubnetID, l.Lifetime, leaseType, l.IAID, bits, keaEscape(strings.ToLower(l.Hostname)), keaState(l))
	}
	return w.Flush()
}

// keaState returns 0 for an assigned lease, and 1 for a declined one.
func keaState(l *Lease) int {
	if l.Declined {
		return 1
	}
	return 0
}

// keaEscape encodes characters that a memfile cannot hold in the form &#x2c.
func keaEscape(s string) string {
	var b strings.Builder
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == ',' || c == '&' {
			fmt.Fprintf(&b, "&#x%02x", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
