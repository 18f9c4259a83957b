package lease

import "net/netip"

// From feature level 11, a lease stores the first 64 octets of the vendor class, because events come from the
// log, and the last messages of a node do not cover all clients. A changed vendor class causes no log entry
// of its own, and is stored with the next command for the lease.
//
// A lease stores the end of a hold or quarantine (Withheld) separately from the end of its grace period
// (Reusable), so that either can end without shortening the other.

// Status is the stage of a lease in its life cycle.
//
//	Offered ──▶ Bound ──▶ Released
//	              │  ╲
//	              │   ╲─▶ Declined
//	              ▼
//	           Expired     (not stored: any of them whose time has passed)
type Status uint8

// The statuses. The numbers are stored in snapshots and are never reused.
const (
	Offered  Status = 1
	Bound    Status = 2
	Released Status = 3
	Expired  Status = 4
	Declined Status = 5
)

// String returns the keyword that messages, metrics and the API use.
func (s Status) String() string {
	switch s {
	case Offered:
		return "offered"
	case Bound:
		return "bound"
	case Released:
		return "released"
	case Expired:
		return "expired"
	case Declined:
		return "declined"
	}
	return "none"
}

// Restored records whether a lease comes from the backup from which the cluster was restored, and has not
// been granted again since (safety.md §6, feature level 4).
type Restored uint8

// The values of Restored. The numbers are stored in snapshots and are never reused.
const (
	NotRestored Restored = 0
	// Uncertain marks a lease whose address the old cluster may have given to another client after the backup.
	Uncertain Restored = 1
	// Certain marks a lease whose booking outlasted the old cluster, so that no other client got the address.
	Certain Restored = 2
)

// Terms states whether the address of a lease can go to another client before its booking ends (safety.md
// §3).
type Terms uint8

// The values of Terms. The numbers are stored in snapshots and are never reused.
const (
	// Unstated marks a lease from below feature level 5, for which the current settings decide.
	Unstated  Terms = 0
	Firm      Terms = 1
	Revocable Terms = 2
)

// Lease is an address or delegated prefix together with its current or last holder. An expired lease is kept
// until another client gets the address, so that its client can get the address back (RFC 2131 §4.3.1).
type Lease struct {
	Addr   netip.Addr
	Client Key
	// Bits is the length of the prefix that begins at Addr, if one is delegated (RFC 8415 §6.3); 0 for an
	// address.
	Bits   uint8
	Status Status

	Restored Restored
	Terms    Terms

	// Booked is B, the end of the booking. Until then the log keeps the address for Client alone.
	Booked Instant
	// Reusable is R = B + grace period. From then on another client can get the address, unless it is withheld.
	// Booked and Reusable of an address never decrease, whichever client holds it, except by an operator's
	// forced deletion.
	Reusable Instant
	// Withheld is the time until which the address is kept from other clients regardless of the booking: the
	// hold of an Offered lease, the quarantine of a Declined lease, or the time for which early-reuse does not
	// trust a RELEASE. It is 0 if the address is not withheld.
	Withheld Instant
	// FirmUntil is set in a Revocable lease that was Firm before. Until then, the earlier promise holds. In a
	// Firm lease it has another meaning: until then, the lease is only provisional (feature level 6).
	FirmUntil Instant
	// SharedUntil is set once two machines have proved that both use the address. It is the time until which the
	// first machine in Earlier may do so.
	SharedUntil Instant

	Start Instant // when Client got the address
	// Claimed is the time of a later boot with which Client claimed its DNS name again, or 0 (feature level 9).
	Claimed   Instant
	Last      Instant // time of the last message from Client that went through the log
	AckedTime Seconds // lease time in the last ACK that went through the log

	// XID is the transaction ID of the last exchange with Client that went through the log, if Client can be
	// told to renew (RFC 6704 §3.1.1). Otherwise it is 0.
	XID uint32
	// ReleaseXID is the transaction ID of Client's last release of the lease, or 0 if there was none.
	ReleaseXID uint32

	HType uint8
	// BOOTP is set if the client has had the address by BOOTP, which identifies clients by hardware address
	// alone. The lease then belongs to any client with this hardware address, even one with an identifier
	// (BP-004).
	BOOTP bool
	// Firmware is set if Client was a machine's firmware when it got the address. The firmware is gone as soon
	// as another client uses the same hardware address.
	Firmware bool
	// Reserved is set if a reservation, not a pool, entitled Client to the address when its booking was last
	// raised (feature level 8). It is cleared if Client leaves the reserved place or class (feature level 9).
	Reserved bool
	// Varies is set if the client omits its identifier, Client, from some messages. The lease then also belongs
	// to a client that has this hardware address and no identifier.
	Varies bool
	// Unnamed is set if Client wants no name in the DNS, or has moved to another address. Hostname is then only
	// for display.
	Unnamed bool
	// Moved is set if the lease is Unnamed only because Client has moved (feature level 9).
	Moved     bool
	CHAddr    string // hardware address, raw octets
	Hostname  string // option 12 as received, sanitised
	RelayInfo string // option 82 of the last relayed message, raw octets
	// VendorClass is the beginning of the client's vendor class, raw octets. It is only for display (feature
	// level 11).
	VendorClass string
	// Counted lists the classes towards whose limits the lease counts, separated by NUL.
	Counted string
	// Class is the class through which the client had its reservation when it last showed its place. It is empty
	// if the client matched in another way or had no reservation.
	Class string
	// Earlier lists the other identities under which the address was granted during this booking. Under
	// without-quorum, the booking of a reserved device has no end.
	Earlier Machines
}

// VendorClassMax is the maximum length of Lease.VendorClass. Boot firmware sends up to 33 octets.
const VendorClassMax = 64

// VendorClassOf returns the part of a vendor class that a lease stores, without a final NUL (V4-017).
func VendorClassOf[T ~string | ~[]byte](sent T) string {
	end := min(len(sent), VendorClassMax)
	for end > 0 && sent[end-1] == 0 {
		end--
	}
	return string(sent[:end])
}

// Hardware returns the Key of the hardware address, or the zero Key if there is none.
func (l *Lease) Hardware() Key {
	if l.CHAddr == "" {
		return ""
	}
	return HardwareKey(l.HType, []byte(l.CHAddr))
}

// MadeUp reports whether the hardware address is a randomized Ethernet address, that is, locally administered
// and unicast (W-011).
func (l *Lease) MadeUp() bool {
	return l.HType == 1 && len(l.CHAddr) == 6 && l.CHAddr[0]&0x03 == 0x02
}

// Has reports whether l has this hardware address. An empty address never matches.
func (l *Lease) Has(htype uint8, chaddr string) bool {
	return chaddr != "" && l.CHAddr == chaddr && l.HType == htype
}

// second returns the additional Key under which a BOOTP lease is found: that of its hardware address.
func (l *Lease) second() (Key, bool) {
	if !l.BOOTP {
		return "", false
	}
	k := l.Hardware()
	return k, k != "" && k != l.Client
}

// FreeFrom returns the time from which another client can get the address: the later of Reusable and
// Withheld.
func (l *Lease) FreeFrom() Instant { return max(l.Reusable, l.Withheld) }

// Remaining returns the remaining lease time according to the last ACK that went through the log. The client
// may have been given more since then, within the booking.
func (l *Lease) Remaining(now Instant) Seconds { return now.Until(l.Last.Add(l.AckedTime)) }

// StatusAt returns the status at now: a lease whose booking, hold or quarantine has passed is Expired.
func (l *Lease) StatusAt(now Instant) Status {
	switch l.Status {
	case Bound, Released:
		if now >= l.Booked {
			return Expired
		}
	case Offered:
		if now >= l.Withheld {
			return Expired
		}
	case Declined:
		if now >= l.FreeFrom() {
			return Expired
		}
	}
	return l.Status
}

// GivenBack reports whether the client released the address, and only a booking that is not firm keeps it
// from other clients.
func (l *Lease) GivenBack() bool {
	return l.Status == Released && l.Withheld == 0 && l.Terms != Firm && l.FirmUntil == 0
}
