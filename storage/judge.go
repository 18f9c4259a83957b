package storage

import (
	"net/netip"

	"port67/storage/lease"
)

// judgement is the decision on a request for an address.
type judgement struct {
	refusal Refusal // Granted if the client gets the address
	detail  string  // readable reason for the refusal
	// runsOut is set if the client gets the address but its booking is not raised. The client is given the
	// remaining time of the booking, and must then leave the address.
	runsOut bool
	// leavesFor is the address for which the client is sent away from an address that it must leave.
	leavesFor netip.Addr
}

// judge decides whether a client gets an address, for both DHCP and BOOTP and in every client state. The
// first matching case decides.
func judge(k *candidate) judgement {
	renews := k.mode == Renewing || k.mode == Rebinding
	switch {
	case k.stillServedToOther:
		return judgeAwaited(k)
	case k.uncertain:
		// A client that renews an address has it, so the old cluster booked it for no other client. Any other
		// request, even from the holder in the backup, may be for an address that another client has by now. If the
		// address is booked for another client, the lease that this client renews expired long ago.
		if !k.allowed || !renews || k.certainlyBookedForOther {
			return judgement{refusal: HolderWaits, detail: untold}
		}
		return judgeLimit(k)
	case k.quarantined:
		return judgement{refusal: OutOfService, detail: "declined, in quarantine"}
	case k.own && !k.allowed:
		return judgeUnentitledHolder(k)
	case k.own, k.reservedOrRecovered: // The client keeps its address in every state.
	case k.mode == InitReboot && !k.handover && !k.latest.IsValid():
		// Another server may know the client, and a NAK would end the client's lease there (V4-143).
		return judgement{refusal: UnknownClient, detail: "the client has no lease on the link"}
	case k.reservedToOther:
		return judgement{refusal: Reserved, detail: reservedToAnother}
	case k.handover:
	case !k.free:
		return judgement{refusal: InUse, detail: "booked for, or offered to, another client"}
	case k.mode == InitReboot: // V4-141
		return judgement{refusal: NotYours, detail: "the client's address on the link is " + k.latest.String()}
	case renews && !k.adoptable: // V4-151, V4-163
		return judgement{refusal: UnknownClient, detail: "the client has no lease for the address"}
	}
	switch {
	case !k.allowed:
		return judgement{refusal: NotInPool, detail: k.whyNotOpen}
	case k.reserved.IsValid(): // V4-158
		return judgement{refusal: Moved, detail: movedTo + k.reserved.String()}
	case k.full:
		return judgement{refusal: Exhausted, detail: "the limit of held addresses in the pool is reached"}
	case k.tooMany:
		return judgement{
			refusal: TooMany,
			detail:  "the client already has the maximum number of addresses on the link",
		}
	}
	return judgeLimit(k)
}

const (
	reservedToAnother = "reserved for another client"
	movedTo           = "the client's address is now "
)

// judgeUnentitledHolder decides about the current or last holder of an address that is no longer entitled to
// it, because the administrator reserved it for another client or changed pools or classes. The client may
// use the address for the time that it was given, and gets no NAK until other clients can get the address,
// unless it has left the place that the address is reserved for, another address is reserved for it, or it
// boots and can get another address.
func judgeUnentitledHolder(k *candidate) judgement {
	switch {
	case k.lease.Status == lease.Offered: // Nothing is booked yet.
	case k.holderLeftPlace: // The booking stays, because the NAK may be lost.
		return judgement{refusal: Reserved, detail: "reserved for the place that the client has left"}
	case k.reserved.IsValid(): // V4-158
		return judgement{refusal: Moved, detail: movedTo + k.reserved.String(), leavesFor: k.reserved}
	case k.successor.IsValid(): // V4-146
	case k.booked >= LeaseTimeMin: // P5, V4-079
		return judgement{runsOut: true}
	case k.held:
		return judgement{refusal: HolderWaits, detail: "the client is no longer entitled to the address"} // P13
	}
	if k.reservedToOther {
		return judgement{refusal: Reserved, detail: reservedToAnother, leavesFor: k.successor}
	}
	return judgement{refusal: NotInPool, detail: k.whyNotOpen, leavesFor: k.successor}
}

// judgeLimit grants an address unless the client's circuit, remote ID or class has reached its limit.
func judgeLimit(k *candidate) judgement {
	switch {
	case k.overLimit == "":
		return judgement{}
	case k.own && k.held && k.mode != BOOTP:
		// The booking has ended, but other clients cannot get the address yet, so the client gets no NAK (P13).
		return judgement{refusal: HolderWaits, detail: k.overLimit}
	}
	return judgement{refusal: OverLimit, detail: k.overLimit}
}
