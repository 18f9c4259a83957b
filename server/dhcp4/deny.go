package dhcp4

import (
	"port67/server/dhcp/outcome"
	"port67/storage"
)

// A NAK does not repeat option 118 (V4-053, V4-058), because the MUST NOT of RFC 2131 outweighs "every reply"
// in RFC 3011.

// denies returns 0 if the client gets a NAK for the refusal in r (RFC 2131 §4.3.2), otherwise the reason for
// not answering. A NAK is as serious as a grant, because it takes a client off the network. It is therefore
// sent only for a committed Result, only if it is correct for the client, and only if it can reach the
// client.
func (d *Decision) denies(r storage.Result) outcome.Outcome {
	switch r.Refusal {
	case storage.InUse, storage.Reserved, storage.NotInPool, storage.OutOfService,
		storage.NotYours, storage.Moved, storage.TooMany, storage.NotOnLink, storage.UnknownClient,
		storage.Filtered, storage.OverLimit:
	case storage.Exhausted:
		return outcome.Exhausted
	case storage.NoSuchLink:
		if d.place.link != nil || !r.Authoritative {
			return outcome.UnknownLink // V4-144
		}
	case storage.HolderWaits:
		return outcome.HolderWaits
	default:
		return outcome.RefusedUnheard
	}
	if r.Refusal == storage.OverLimit && d.query.Type != Request {
		return outcome.OverLimit
	}
	if d.query.Type != Request {
		return outcome.RefusedUnheard // V4-104: a DISCOVER never gets a NAK.
	}
	if r.Revision != d.revision {
		// This node found the link in another revision of the configuration than the log used, so subnets may
		// have moved. The client retransmits and then gets the correct answer (V4-149, HA-015).
		return outcome.RefusedUnheard
	}
	switch d.mode {
	case storage.Selecting:
		return 0 // V4-123: the client chose us.
	case storage.Renewing:
		// V4-151, V4-156, V4-158: a broadcast would not reach a client behind a router. Unless the NAK is
		// configured to be sent by unicast, the client gets no answer and rebinds.
		if d.behindRouter() && !(unicast(d.query.CIAddr) && d.settings().NAKOffLinkRenew) {
			return outcome.DeniedOffLink
		}
		return 0
	}
	// INIT-REBOOT and REBINDING reach every server on the link. A known client gets the NAK (V4-141, V4-146,
	// V4-158). For other clients, and for addresses of other links, only an authoritative server may send one
	// (V4-142, V4-143, V4-147, V4-162, V4-163).
	known := r.Known && r.Refusal != storage.UnknownClient
	if r.Refusal == storage.NotOnLink {
		// A client that has a lease here, or had the address on its old link, evidently reboots on the wrong
		// network.
		known = d.mode == storage.InitReboot && (known || !d.Proposal.Stranger)
	}
	if !known && !r.Authoritative {
		return outcome.UnknownClient
	}
	return 0
}

// behindRouter reports whether the client renews through a router that is not a relay agent.
func (s *Sender) behindRouter() bool {
	return s.mode == storage.Renewing && !s.query.Relayed() && !onLink(s.ingress, s.query.CIAddr)
}

// denial returns the text of option 56 for a refusal (RFC 2132 §9.9).
func denial(r storage.Refusal) string {
	switch r {
	case storage.InUse:
		return "address in use by another client"
	case storage.Reserved:
		return "address reserved for another client"
	case storage.NotInPool:
		return "address not available to this client"
	case storage.OutOfService:
		return "address out of service"
	case storage.NotYours:
		return "this client has another address"
	case storage.Moved:
		return "this client has a new reservation"
	case storage.TooMany:
		return "this client has too many addresses"
	case storage.NotOnLink, storage.NoSuchLink:
		return "address not on this link"
	case storage.UnknownClient:
		return "no lease is known for this client"
	case storage.OverLimit:
		return "address limit reached for this line or device class"
	case storage.Filtered:
		return "this client is not served here"
	}
	return "address not available"
}
