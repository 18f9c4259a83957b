package exporter

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"port67/storage/lease"
)

// WriteISC4 writes IPv4 leases as records for the lease file of dhcpd. No lease is written as abandoned,
// because dhcpd gives an abandoned address away before its end if the pool is full.
func WriteISC4(to io.Writer, leases []Lease, r *Report) error {
	w := bufio.NewWriter(to) // It keeps the first error, and Flush returns it.
	for i := range leases {
		l := leases[i].plain(r)
		fmt.Fprintf(w, "lease %s {\n  starts %s;\n  ends %s;\n  cltt %[2]s;\n", l.Addr, iscTime(l.Heard()),
			iscEnd(&l))
		// Without a next state, the lease would never end. A failover pair needs the state expired, and a single
		// server goes on from there to free.
		fmt.Fprint(w, "  binding state active;\n  next binding state expired;\n")
		iscHardware(w, &l)
		iscOctets(w, "uid", l.ClientID)
		circuit, _ := lease.RelayOption(l.RelayInfo, lease.SubOptionCircuitID)
		iscOctets(w, "option agent.circuit-id", circuit)
		remote, _ := lease.RelayOption(l.RelayInfo, lease.SubOptionRemoteID)
		iscOctets(w, "option agent.remote-id", remote)
		if l.Hostname != "" {
			fmt.Fprintf(w, "  client-hostname %q;\n", l.Hostname)
		}
		fmt.Fprint(w, "}\n")
	}
	return w.Flush()
}

// iscHardware writes the hardware address. A client without one gets a made-up address of type 0, because
// the peer in a failover pair rejects every update of a lease that has none.
func iscHardware(w io.Writer, l *Lease) {
	switch {
	case len(l.CHAddr) == 0:
		iscOctets(w, "hardware unknown-0", l.forNobody().CHAddr)
	case l.htype == ethernet:
		iscOctets(w, "hardware ethernet", l.CHAddr)
	default:
		iscOctets(w, fmt.Sprint("hardware unknown-", l.htype), l.CHAddr)
	}
}

// iscOctets writes a statement, unless its value is empty.
func iscOctets(w io.Writer, name string, value []byte) {
	if len(value) > 0 {
		fmt.Fprintf(w, "  %s %s;\n", name, lease.FormatHardware(value))
	}
}

// WriteISC6 writes IPv6 addresses and prefixes as records for the lease file of dhcpd -6. All leases of an
// identity association go into one record, because a record replaces the earlier ones of its association.
//
// dhcpd stores an IAID in the byte order of its host. The records are for a little-endian host, and do not
// say so, because dhcpd accepts that statement only at the top of the file to which they are appended.
func WriteISC6(to io.Writer, leases []Lease, r *Report) error {
	var associations [][]Lease
	index := make(map[lease.Key]int, len(leases))
	for i := range leases {
		l := leases[i]
		l.Hostname = "" // The records have no host names.
		l = l.plain(r)
		at, known := index[l.Key()]
		if !known {
			at = len(associations)
			index[l.Key()] = at
			associations = append(associations, nil)
		}
		associations[at] = append(associations[at], l)
	}
	w := bufio.NewWriter(to)
	for _, all := range associations {
		iscAssociation(w, all)
	}
	return w.Flush()
}

// iscAssociation writes the record of one identity association.
func iscAssociation(w io.Writer, leases []Lease) {
	first := &leases[0]
	record, item := "ia-na", "iaaddr"
	if first.Bits > 0 {
		record, item = "ia-pd", "iaprefix"
	}
	var heard int64
	for i := range leases {
		heard = max(heard, leases[i].Heard())
	}
	identity := append(binary.LittleEndian.AppendUint32(nil, first.IAID), first.DUID...)
	fmt.Fprintf(w, "%s %s {\n  cltt %s;\n", record, lease.FormatHardware(identity), iscTime(heard))
	for i := range leases {
		l := &leases[i]
		fmt.Fprintf(w, "  %s %s {\n    binding state active;\n    preferred-life %d;\n    max-life %[3]d;\n"+
			"    ends %s;\n  }\n", item, l.Unit(), l.Lifetime, iscEnd(l))
	}
	fmt.Fprint(w, "}\n")
}

func iscEnd(l *Lease) string {
	if l.Endless() {
		return "never"
	}
	return iscTime(l.Expire)
}

// iscTime formats seconds since 1970 as weekday, date and time in UTC. dhcpd's other form, with the keyword
// epoch, overflows in 2038.
func iscTime(seconds int64) string {
	t := time.Unix(seconds, 0).UTC()
	return fmt.Sprintf("%d %s", t.Weekday(), t.Format("2006/01/02 15:04:05"))
}
