package dnsmasq

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"strings"

	"port67/internal/textfile"
	"port67/ops/importer"
)

// oldest is the smallest value that is read as an end time, in seconds since 1970. Smaller values are lease
// times, which dnsmasq writes on routers without a clock.
const oldest = 1e9

// ReadLeases adds the leases of dnsmasq to those read earlier. now is in seconds since 1970. If the file has
// lease times instead of end times, the leases are assumed to start at now. It returns an
// *importer.SyntaxError if the input is not a lease file.
func ReadLeases(name string, src []byte, now int64, to *importer.Leases) error {
	decoded, err := textfile.Lenient(src)
	if err != nil {
		return importer.NotText(name, err)
	}
	found, read, clockless := false, leaseOf, importer.Lease{}
	for i, l := range strings.Split(decoded, "\n") {
		f := strings.Fields(l)
		if len(f) == 0 {
			continue
		}
		if f[0] == "duid" {
			read, found = lease6Of, true // The rest of the file is for DHCPv6.
			continue
		}
		end, err := strconv.ParseInt(f[0], 10, 64)
		if err != nil || end < 0 || len(f) < 4 {
			if !found {
				return &importer.SyntaxError{File: name, Line: i + 1, Column: 1, Text: "this is not a dnsmasq lease, " +
					"such as 1800000000 02:67:00:00:00:01 10.67.1.1 name *: pass the dhcp-leasefile, usually " +
					"/var/lib/misc/dnsmasq.leases"}
			}
			to.Leave(importer.Lease{File: name, Line: i + 1}, errors.New("the line is truncated"))
			continue
		}
		found = true
		lease := importer.Lease{File: name, Line: i + 1}
		if err := read(&lease, f); err != nil {
			to.Leave(lease, err)
			continue
		}
		nameAndEnd(&lease, f[3], end, now)
		to.Add(lease)
		if end > 0 && end < oldest && clockless.Line == 0 {
			clockless = lease
		}
	}
	if !found { // dnsmasq empties the file whenever it rewrites it, so a copy can lack all leases.
		return &importer.SyntaxError{File: name, Line: 1, Column: 1,
			Text: "the file is empty: copy it again, or omit --leases if dnsmasq has no leases"}
	}
	if clockless.Line > 0 {
		element := "lease " + clockless.Addr.String()
		at := importer.Place{File: name, Line: clockless.Line, Column: 1, Element: element}
		to.Report.Say(at, importer.Changed, "the file has lease times instead of end times, as on routers "+
			"without a clock, so the leases were assumed to start now", "")
	}
	return nil
}

// leaseOf reads the address and the client from: end, hardware address, address, name, identifier.
func leaseOf(l *importer.Lease, f []string) error {
	a, err := netip.ParseAddr(f[2])
	if err != nil || !a.Is4() {
		return fmt.Errorf("%.40q is not an IPv4 address", f[2])
	}
	l.Addr = a
	mac := f[1]
	if kind, rest, found := strings.Cut(mac, "-"); found && len(kind) == 2 {
		mac = rest // A hardware type other than Ethernet.
	}
	if l.CHAddr, err = hex.DecodeString(strings.ReplaceAll(mac, ":", "")); err != nil || len(l.CHAddr) > 16 {
		return fmt.Errorf("%.40q is not a hardware address", f[1])
	}
	if len(f) > 4 && f[4] != "*" {
		l.ClientID, err = hex.DecodeString(strings.ReplaceAll(f[4], ":", ""))
		if err != nil || len(l.ClientID) > 255 {
			return fmt.Errorf("%.60q is not a client identifier", f[4])
		}
	}
	if l.Key() == "" {
		return errors.New("the lease has neither a hardware address nor a client identifier")
	}
	return nil
}

// lease6Of reads the address and the client from: end, IAID, address, name, DUID.
func lease6Of(l *importer.Lease, f []string) error {
	a, ok := address6(f[2])
	if !ok {
		return fmt.Errorf("%.40q is not an IPv6 address", f[2])
	}
	l.Addr = a
	iaid, err := strconv.ParseInt(f[1], 10, 64) // Older releases write the IAID with a sign.
	switch {
	case strings.HasPrefix(f[1], "T"):
		return errors.New("temporary addresses (IA_TA) are not supported: hosts generate their own")
	case err != nil || iaid < math.MinInt32 || iaid > math.MaxUint32:
		return fmt.Errorf("%.40q is not an IAID", f[1])
	}
	l.IAID = uint32(iaid)
	if l.DUID, ok = colonHex(f[len(f)-1]); !ok || len(l.DUID) < 3 || len(l.DUID) > 130 {
		return fmt.Errorf("%.60q is not a DUID", f[len(f)-1])
	}
	return nil
}

// nameAndEnd sets the host name and the times of a lease.
func nameAndEnd(l *importer.Lease, name string, end, now int64) {
	if name != "*" {
		l.Hostname, _ = importer.Hostname(name)
	}
	l.Guessed = true
	switch {
	case end == 0:
		l.Lifetime, l.Expire = math.MaxUint32, now+math.MaxUint32
		return
	case end < oldest:
		end += now
	}
	// The file does not contain the lease time. Assume the default of one hour, or the remaining time if longer.
	l.SetTimes(min(end-usualSeconds, now), end)
}
