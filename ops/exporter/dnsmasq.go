package exporter

import (
	"bufio"
	"cmp"
	"fmt"
	"io"

	"port67/storage/config"
	"port67/storage/lease"
)

// dnsmasqLeaseMax is the default of dhcp-lease-max. dnsmasq does not start if its file has more leases.
const dnsmasqLeaseMax = 1000

// WriteDnsmasq writes IPv4 and IPv6 addresses as a lease file of dnsmasq. The IPv4 leases must come first.
// duid is the DUID under which dnsmasq shall answer DHCPv6 clients, and is written only if there are any.
func WriteDnsmasq(to io.Writer, leases []Lease, duid []byte, r *Report) error {
	held := make([]Lease, 0, len(leases))
	for i := range leases {
		if l := &leases[i]; l.Bits > 0 {
			r.LeftOut.Add(l, "dnsmasq does not delegate prefixes")
		} else {
			held = append(held, l.plain(r))
		}
	}
	oneEach(held, r, (*Lease).Key)
	w := bufio.NewWriter(to) // It keeps the first error, and Flush returns it.
	for i := range held {
		l := &held[i]
		if i >= dnsmasqLeaseMax {
			r.Notes.Add(l, "beyond dnsmasq's default limit of 1000 leases: raise dhcp-lease-max, or dnsmasq "+
				"does not start")
		}
		if l.Addr.Is6() && (i == 0 || held[i-1].Addr.Is4()) {
			fmt.Fprintln(w, "duid", lease.FormatHardware(duid))
		}
		dnsmasqLine(w, l)
	}
	return w.Flush()
}

// dnsmasqLine writes one lease. A name loses its domain, because dnsmasq would answer DNS queries for any
// domain that a client has put into its name.
func dnsmasqLine(w io.Writer, l *Lease) {
	end := l.Expire
	if l.Endless() {
		end = 0
	}
	name := cmp.Or(config.FirstLabel(l.Hostname), "*")
	if l.Addr.Is6() {
		fmt.Fprintln(w, end, l.IAID, l.Addr, name, lease.FormatHardware(l.DUID))
		return
	}
	hardware := lease.FormatHardware(l.CHAddr)
	if l.htype != ethernet {
		hardware = fmt.Sprintf("%02x-%s", l.htype, hardware)
	}
	fmt.Fprintln(w, end, hardware, l.Addr, name, cmp.Or(lease.FormatHardware(l.ClientID), "*"))
}
