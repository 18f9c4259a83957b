package exporter

import (
	"io"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"port67/internal/csvfile"
	"port67/storage/lease"
)

// windowsNever is the end of an infinite lease. A later year could overflow in the server's time zone.
const windowsNever = "9000-01-01 00:00:00Z"

// WriteWindows writes IPv4 leases as a table whose columns are parameters of Add-DhcpServerv4Lease. The
// cmdlet ignores the last column, which is for dhcpctl import microsoft.
func WriteWindows(to io.Writer, leases []Lease, r *Report) error {
	held := make([]Lease, 0, len(leases))
	for i := range leases {
		switch l := &leases[i]; {
		case !l.Addr.Is4():
			r.LeftOut.Add(l, "Add-DhcpServerv4Lease accepts no IPv6 leases")
		case !l.Subnet.IsValid():
			r.LeftOut.Add(l, "Windows needs a scope, and no stored revision of the configuration has the subnet")
		default:
			held = append(held, l.plain(r))
		}
	}
	type inScope struct {
		scope  netip.Prefix
		client string
	}
	oneEach(held, r, func(l *Lease) inScope { return inScope{l.Subnet, windowsClient(l)} })
	rows := [][]string{{
		"IPAddress", "ScopeId", "ClientId", "HostName", "AddressState", "LeaseExpiryTime", "LeaseSeconds",
	}}
	for i := range held {
		l := &held[i]
		end := windowsNever
		if !l.Endless() {
			end = time.Unix(l.Expire, 0).UTC().Format(time.DateTime) + "Z"
		}
		rows = append(rows, []string{
			l.Addr.String(), l.Subnet.Addr().String(), windowsClient(l), l.Hostname, "Active", end,
			strconv.FormatUint(uint64(l.Lifetime), 10),
		})
	}
	return csvfile.Write(to, rows)
}

// windowsClient returns the client identifier without its type octet, or else the hardware address. It is
// the reverse of config.WindowsIdentifier.
func windowsClient(l *Lease) string {
	shown := l.CHAddr
	if len(l.ClientID) > 1 {
		shown = l.ClientID[1:]
	}
	return strings.ReplaceAll(lease.FormatHardware(shown), ":", "-")
}
