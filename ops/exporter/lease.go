// Package exporter writes the cluster's leases in the formats of Kea, ISC dhcpd, dnsmasq and Windows, so that
// a site can go back to its old server.
//
// An exported lease ends when the cluster would give its address to another client (safety.md §3, rule 1).
// The client's own lease time would be too short, because any node may have renewed the lease within its
// booking, and the client's clock may be slow. The status does not matter either, because a RELEASE or
// DECLINE may be late or forged.
//
// This package is a codec.
package exporter

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"strings"

	"port67/ops/importer"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option"
)

// ethernet is the hardware type of Ethernet, and ethernetLen is the length of its addresses.
const (
	ethernet    = 1
	ethernetLen = 6
)

// Lease is an address or prefix that the old server must keep from other clients until Expire.
type Lease struct {
	importer.Lease
	// Subnet is the subnet that contains the address or delegates the prefix. It is invalid if none is known.
	Subnet netip.Prefix

	htype uint8 // the type of CHAddr; 0 if it is not known
	used  int64 // when the lease ends for its client, in seconds since 1970
}

// Running reports whether the cluster keeps the address of l from other clients at now, in seconds since
// 1970. The caller's clock decides only about the grace period, and the node's status decides otherwise.
func Running(l *adminv1.Lease, now int64) bool {
	switch l.GetStatus() {
	case adminv1.LeaseStatus_LEASE_STATUS_EXPIRED:
		return l.GetReusableTime().GetSeconds() > now
	case adminv1.LeaseStatus_LEASE_STATUS_RELEASED: // Only early-reuse frees an address within its booking.
		return l.GetReusableTime() == nil ||
			!l.GetPermanent() && l.GetReusableTime().GetSeconds() >= l.GetBookedTime().GetSeconds()
	}
	return true
}

// LeaseOf converts a running lease of the API.
func LeaseOf(l *adminv1.Lease) (Lease, error) {
	var out Lease
	if err := out.readUnit(l.GetAddress()); err != nil {
		return out, fmt.Errorf("lease %s: %w", l.GetAddress(), err)
	}
	out.Subnet, _ = netip.ParsePrefix(l.GetSubnet()) // The field is empty if no subnet contains the address.
	end := int64(math.MaxInt64)
	if l.GetReusableTime() != nil {
		end = l.GetReusableTime().GetSeconds()
	}
	out.SetTimes(min(l.GetLastTime().GetSeconds(), end-1), end)
	out.Declined = l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_DECLINED || l.GetClient() == ""
	if out.Declined {
		return out, nil
	}
	out.Hostname = l.GetHostname()
	out.RelayInfo = l.GetRelayAgentInfo()
	out.used = l.GetEndTime().GetSeconds()
	if l.GetEndTime() == nil && l.GetPermanent() {
		out.used = math.MaxInt64
	}
	if err := out.readClient(l); err != nil {
		return out, fmt.Errorf("lease %s: %w", l.GetAddress(), err)
	}
	return out, nil
}

// readUnit reads an address or a delegated prefix.
func (l *Lease) readUnit(text string) (err error) {
	if !strings.Contains(text, "/") {
		l.Addr, err = netip.ParseAddr(text)
		return err
	}
	p, err := netip.ParsePrefix(text)
	l.Addr, l.Bits = p.Addr(), uint8(p.Bits())
	return err
}

// readClient reads the identity of the client.
func (l *Lease) readClient(from *adminv1.Lease) error {
	key, err := lease.ParseKey(from.GetClient())
	if err != nil {
		return err
	}
	if iaid, ok := key.IAID(); ok {
		l.IAID, l.DUID = iaid, []byte(key.DUID())
		return nil
	}
	if htype, addr, ok := key.Hardware(); ok {
		l.htype, l.CHAddr = htype, addr
		return nil
	}
	l.ClientID = key.Identifier()
	l.CHAddr, _ = option.ParseHex(from.GetHardwareAddress()) // An empty address stays empty.
	if len(l.CHAddr) == ethernetLen {
		l.htype = ethernet
	}
	return nil
}

// forNobody returns l with a made-up client, so that no real client gets the address before l ends. The
// client contains the address, because some servers keep only one lease for each client.
func (l *Lease) forNobody() Lease {
	out := Lease{Subnet: l.Subnet}
	out.Addr, out.Bits = l.Addr, l.Bits
	out.Lifetime, out.Expire = l.Lifetime, l.Expire
	if l.Addr.Is4() {
		out.htype, out.CHAddr = ethernet, append([]byte{0xde, 0xc1}, l.Addr.AsSlice()...)
	} else {
		out.DUID = append([]byte{0, 4}, l.Addr.AsSlice()...) // a DUID-UUID (RFC 6355)
	}
	return out
}

// plain returns l for a server that cannot keep a declined address until a given time, and that puts host
// names into its files or into the DNS unchecked.
func (l *Lease) plain(r *Report) Lease {
	if l.Declined {
		r.Notes.Add(l, "declined, and therefore held for a made-up client")
		return l.forNobody()
	}
	out := *l
	if out.Hostname != "" && config.CheckHostname(out.Hostname) != nil {
		r.Notes.Add(l, "exported without the host name, which is not valid")
		out.Hostname = ""
	}
	return out
}

// oneEach leaves each DHCPv4 client only the lease that ends last for it. A client has several running leases
// after it has moved. clientOf returns the identity by which the old server finds a lease.
func oneEach[K comparable](leases []Lease, r *Report, clientOf func(*Lease) K) {
	kept := make(map[K]*Lease, len(leases))
	for i := range leases {
		l := &leases[i]
		if !l.Addr.Is4() {
			continue
		}
		client := clientOf(l)
		other := kept[client]
		if other == nil || cmp.Or(cmp.Compare(l.used, other.used), cmp.Compare(l.Heard(), other.Heard())) > 0 {
			kept[client] = l
			l = other
		}
		if l != nil {
			r.Notes.Add(l, "held for a made-up client, because the real client has a newer lease")
			*l = l.forNobody()
		}
	}
}
