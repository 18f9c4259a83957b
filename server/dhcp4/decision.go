package dhcp4

import (
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Decision describes how to handle one message. The first of these fields that is set takes precedence:
//
//	Silence   the exchange ends without an answer
//	Ahead     other nodes should answer before this one; then Decide runs again
//	Proposal  the cluster must commit it before the client is answered
//	Answer    this node may answer without the cluster
type Decision struct {
	Sender
	// Silence is the outcome if the exchange ends without an answer, otherwise 0.
	Silence outcome.Outcome
	// Turn says when this node answers, and why. Ahead and Last repeat parts of it.
	Turn turn.Verdict
	// Ahead lists, in order, the nodes that should answer before this one. This node waits a while for each.
	Ahead    []storage.NodeID
	Proposal Proposal
	Answer   Answer
	// Reply is the type of the reply: OfferMsg, ACK (which the cluster's result may turn into a NAK), or 0 if
	// none is sent. A BOOTREPLY is sent without a type.
	Reply MessageType
	// Probe is set if the address is new to the client and must be probed before it is offered. Otherwise its
	// Addr is invalid.
	Probe Probe
	// Drop tells the caller to remove the client's offer on the link. It also applies together with Silence.
	Drop bool
	// Last tells the caller to delay the Answer until the nodes that have a quorum have had time to answer.
	Last bool
}

// Proposal is a command that the cluster must commit before the client is answered.
type Proposal struct {
	Command storage.Command // nil: the cluster is not asked
	// Fallback is true if the decision's Answer may be sent when the cluster is unavailable.
	Fallback bool
	// Stranger is true if the Command is for a client that may be forged: the client does not hold the
	// address, no node has offered it to the client, and it is not reserved for the client.
	Stranger bool
	// Rapid is true if the Command binds an address in answer to a DISCOVER, without an OFFER (RFC 4039).
	// offer is the command that an OFFER would need instead, or nil.
	Rapid bool
	offer storage.Command
}

// Answer is a reply that this node may send without the cluster. It binds nothing, or stays within an
// existing booking.
type Answer struct {
	// Result holds the address and the lease time, in the form of a result from the cluster.
	Result storage.Result
	// Hold tells the caller to hold the address for the client before the OFFER is sent. Firm is true if the
	// client already has the address or a reservation for it, so that this hold replaces another client's.
	Hold, Firm bool
	// Booked is true if Result is the remaining booking of a client that boots while the log is unavailable.
	Booked bool
	// WithoutQuorum is true if Result is a reserved address that is served without a quorum. Booked is then
	// true, too.
	WithoutQuorum bool
	// Extend extends the booking of a renewal after the answer. It is nil if that is not needed.
	Extend *storage.Extend
	// Instead is the content of an OFFER without an address. settings are the settings for that OFFER.
	Instead  NoAddressReply
	settings *config.Effective
	// use is the utilization of the address's pool, if it affects the lease time.
	use config.Permille
	// afterBOOTP limits the rest of a lease in Result.AckedTime to the usual lease time.
	afterBOOTP bool
	// shortened is true if a node without a quorum gives less than the client's lease time.
	shortened bool
}

// Sender describes the client that sent a message, its link, and the configuration that applies to it. Decide
// fills it in step by step, and Reply builds the reply from it.
type Sender struct {
	// Key identifies the client. Holder is the key under which this node holds offers for it: Key, unless the
	// link distinguishes clients by hardware address.
	Key, Holder lease.Key
	Path        dhcp.Path
	// Private is true if no other node can have received the message.
	Private bool
	// Irregular is a defect of the message that does not keep it from being served.
	Irregular outcome.Irregularity
	Config    *config.Compiled
	// Classes are the client's classes: known or unknown, then those of Config.Named. ClassErrors holds the
	// errors of failed class tests.
	Classes     []string
	ClassErrors []error
	// PassedOver lists the addresses that the client does not get, because they are in use.
	PassedOver []PassedOver

	query   *Query
	ingress *dhcp.Ingress
	trace   *Trace
	// revision is the revision of the configuration in which the link was found.
	revision uint64
	keys     []lease.Key // every Key by which a reservation could match the client
	varies   bool        // the client sometimes omits its identifier, which is Key
	// unlabelled hides the labels of the client's reservation.
	unlabelled bool
	// oldLabels withholds the options that labels choose, because a restore may have revived the labels.
	oldLabels bool
	// relayInfo is option 82 of the message or, for a renewal, of the lease. class is the class of the
	// reservation, as stored in that lease.
	relayInfo []byte
	class     string
	relay     *config.Relay // settings for the relay agent; nil for the defaults
	place     clientLink
	serverID  netip.Addr         // server identifier of the reply
	mode      storage.Mode       // the client's state, for a REQUEST or a BOOTREQUEST
	named     netip.Addr         // the address that the message is about; zero if none
	dnsName   *names.PendingName // the DNS name to report, if the client asks for it
	// nonces is the secret for the nonce of an ACK, or nil if the client does not support nonces. now is an
	// estimate of the current cluster time that errs on the late side.
	nonces *ForceRenewSecret
	now    lease.Instant
}

// noAnswer returns the decision to end the exchange without an answer.
func noAnswer(o outcome.Outcome) Decision { return Decision{Silence: o} }

// WithoutRapidCommit turns a rapid commit back into an ordinary OFFER.
func (d *Decision) WithoutRapidCommit() {
	d.Proposal = Proposal{Command: d.Proposal.offer}
	d.Reply, d.Drop = OfferMsg, false
}
