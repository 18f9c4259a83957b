package dhcp4

import (
	"net/netip"

	"port67/server/answering"
	"port67/server/forcerenew"
	"port67/server/names"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Decision is what should be done about one message. The first of these that is set counts:
//
//	Silence   the exchange ends without an answer
//	Ahead     other nodes should answer before this one; after that it is decided anew
//	Proposal  the cluster has to agree before the client is told
//	Answer    what this node may tell the client by itself
type Decision struct {
	Sender
	// Silence is how the exchange ends without an answer; 0: it goes on.
	Silence outcome.Outcome
	// Ahead is the nodes that should answer before this one, first the first; this one waits for each a while.
	Ahead    []storage.NodeID
	Proposal Proposal
	Answer   Answer
	// Reply is the type of the message that the client gets, 0 if none is sent: OfferMsg, or ACK, which the
	// cluster may turn into NAK. A BOOTREPLY is sent without a type.
	Reply MessageType
	// Probe is the address that is new to the client and has to be probed before it is offered; its Addr is
	// invalid if there is none.
	Probe Probe
	// Drop asks to forget what is on offer to the client on the link, also beside a Silence.
	Drop bool
}

// Proposal is what the cluster has to agree to before the client is told.
type Proposal struct {
	Command storage.Command // nil: the cluster is not asked
	// Fallback says that the Answer beside it may be told if the cluster cannot be asked.
	Fallback bool
	// Stranger says that the Command is for somebody who may be made up: it is about an address that the
	// client does not hold, and that neither a node has offered nor the configuration has promised to it.
	Stranger bool
	// Rapid says that the Command binds what the client discovers, without an OFFER (RFC 4039). offer is what
	// the cluster would be asked for the OFFER; nil if nothing.
	Rapid bool
	offer storage.Command
}

// Answer is what this node may tell a client by itself: it binds nobody, or is within what the cluster has
// promised already.
type Answer struct {
	// Result has the address and the lease time, as the cluster would have said them.
	Result storage.Result
	// Hold asks to keep the address for the client before the OFFER leaves. Firm says that it is the client's
	// already, or reserved for it: if it is on hold for another client, that hold gives way.
	Hold, Firm bool
	// Booked says that Result is the rest of a booking, for a client that boots while the log cannot be asked.
	Booked bool
	// Extend raises the booking of a renewal after the answer; nil if that is not needed.
	Extend *storage.Extend
	// Instead is what an OFFER says that is one of no address, and settings what it is made from.
	Instead  Instead
	settings *config.Effective
	// use is how much of the pool of the address is in use, if that matters.
	use config.Permille
}

// Sender is who sent a message, on which link, and what the configuration says of that client. Decide finds
// it out step by step; the reply is made from it.
type Sender struct {
	// Key is the client, and Holder whom this node keeps addresses on offer for: Key, or what tells apart on
	// the link who shows it.
	Key, Holder lease.Key
	Path        answering.Path
	// Private says that no other node can have heard the message.
	Private bool
	// Irregular is what is wrong with the message although it is treated as if nothing were.
	Irregular outcome.Irregularity
	Config    *config.Compiled
	// Classes are the client's: known or unknown, and those of Config.Named. ClassErrors says which tests of
	// classes failed.
	Classes     []string
	ClassErrors []error

	query   *Query
	ingress *answering.Ingress
	trace   *Trace
	// revision is that of the configuration by which the link was found.
	revision uint64
	keys     []lease.Key // every Key that a reservation could know the client by
	varies   bool        // the client was seen to leave out its identifier, which is Key
	// relayInfo is option 82 of the message or, in a renewal, of the lease; class is what the lease has beside
	// it: the class of its reservation.
	relayInfo []byte
	class     string
	relay     *config.Relay // how the relay agent is treated; nil if as usual
	place     place
	serverID  netip.Addr      // under which the client is answered
	mode      storage.Mode    // the state of the client of a REQUEST or a BOOTREQUEST
	named     netip.Addr      // the address that the message is about; zero if none
	dnsName   *names.Prospect // which the client is told, if it wants to know
	// nonces is what the nonce of an ACK is made with, nil for clients that take none; now is about the present
	// cluster time, rather too late than too early.
	nonces *forcerenew.Secret
	now    lease.Instant
}

// noAnswer returns the decision to end the exchange without an answer.
func noAnswer(o outcome.Outcome) Decision { return Decision{Silence: o} }

// Waits says whether the reply has to wait: for other nodes, for whoever uses the address that is probed, or
// for the cluster.
func (d *Decision) Waits() bool {
	return len(d.Ahead) > 0 || d.Probe.Addr.IsValid() || d.Proposal.Command != nil
}

// WithoutRapidCommit makes the answer to a DISCOVER that was to be bound at once the OFFER that it would be
// otherwise.
func (d *Decision) WithoutRapidCommit() {
	d.Proposal = Proposal{Command: d.Proposal.offer}
	d.Reply, d.Drop = OfferMsg, false
}
