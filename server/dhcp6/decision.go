package dhcp6

import (
	"slices"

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
//	Command   the cluster must commit it before the client is answered
//
// Otherwise this node answers without the cluster.
type Decision struct {
	Sender
	// Silence is the outcome if the exchange ends without an answer, otherwise 0.
	Silence outcome.Outcome
	// Turn is as in dhcp4.Decision.
	Turn turn.Verdict
	// Ahead lists, in order, the nodes that should answer before this one.
	Ahead []storage.NodeID
	// Command is the command to commit, or nil. The commands of several IAs form a storage.Batch.
	Command storage.Command
	// Stranger is true if the Command is for a client that may be forged: see dhcp4.Proposal.
	Stranger bool
	// Reply is the type of the message that the client gets: Advertise or Reply.
	Reply MessageType
	// Rapid is true if a SOLICIT is answered with a rapid commit (RFC 9915 §18.3.1).
	Rapid bool
	// Booked is true if a client gets the rest of its bookings, because the log is unavailable.
	Booked bool
	// Last is as in dhcp4.Decision.
	Last bool
	// IAs holds the answer for each IA, in the order of the message.
	IAs []Answer
	// onLink is true if all addresses in a CONFIRM belong to the client's link.
	onLink bool
}

// Answer is the decision about one IA.
type Answer struct {
	Key lease.Key
	// Results are the answers that this node may send without the cluster: they bind nothing, or stay
	// within existing bookings. If there is a Command, they are the fallback for when the cluster is
	// unavailable.
	Results []storage.Result
	// Extend extends the bookings of renewals after the answer.
	Extend []storage.Extend
	// Hold tells the caller to hold the address before an ADVERTISE is sent. Firm is as in dhcp4.Answer.
	Hold, Firm bool

	ia       *IA
	whole    [1]storage.Result // memory for PartOf
	named    []Lease           // the IA's leases that are answered individually
	commands []storage.Command // the IA's part of the Command
	from     int               // index of its first command in the Command
	creates  bool              // the last command finds an address, whatever the client has
	known    bool              // the IA has a lease on the link in this node's state; renewals only
	unnamed  bool              // the IA names no lease, so named has those of this node's state; renewals only
	released bool              // in this node's state, the client has already released all that the IA names

	// Only for renewals: spare are the leases that run out, with their remaining time. newLength is the length
	// of a prefix that fits the IA's hint better than all in named, or 0.
	spare     []Lease
	newLength uint8
}

// Sender describes the client that sent a message, its link, and the configuration that applies to it.
type Sender struct {
	// Key identifies the machine.
	Key  lease.Key
	Path dhcp.Path
	// Private is true if no other node can have received the message.
	Private bool
	Config  *config.Compiled
	// Classes are as in dhcp4.Sender.
	Classes     []string
	ClassErrors []error

	query     *Query
	ingress   *dhcp.Ingress
	link      *config.Link
	subnet    *config.CompiledSubnet
	htype     uint8
	hardware  string             // raw octets; empty if it is not known
	relayInfo string             // the client's place, in the form of DHCPv4 option 82
	dnsName   *names.PendingName // the DNS name to report in option 39
	serverID  []byte             // the server's DUID in the reply
	revision  uint64             // of Config

	classified bool                        // Classes and reserves are final
	reserves   *config.CompiledReservation // the client's reservation on its link, or nil
	// oldLabels withholds the options that labels choose, because a restore may have revived the labels.
	oldLabels bool
}

// noAnswer returns the decision to end the exchange without an answer.
func noAnswer(o outcome.Outcome) Decision { return Decision{Silence: o} }

// Offer returns the record that a node keeps of its offer of l to an IA.
func (s *Sender) Offer(l *lease.Lease) dhcp.Offer {
	return dhcp.Offer{
		Addr: l.Addr, Bits: l.Bits, Relay: s.Path.Relay, Config: s.Config, Classes: s.Classes,
		Transaction: dhcp.Transaction{Key: s.Key, XID: s.query.XID},
	}
}

// PartOf returns the IA's part of r, the result of the whole Command. If the cluster was not asked, it
// returns this node's own Results.
func (a *Answer) PartOf(r *storage.Result) []storage.Result {
	switch {
	case r == nil || len(a.commands) == 0:
		return a.Results
	case r.Parts == nil && len(a.commands) == 1:
		a.whole[0] = *r
		return a.whole[:]
	case r.Parts == nil: // A Batch that was refused as a whole.
		return slices.Repeat([]storage.Result{*r}, len(a.commands))
	}
	return r.Parts[a.from : a.from+len(a.commands)]
}

// propose combines the commands of all IAs into one. If they do not fit into one log entry, the excess IAs
// are refused.
func (d *Decision) propose() {
	all := make([]storage.Command, 0, len(d.IAs))
	for i := range d.IAs {
		a := &d.IAs[i]
		if len(all)+len(a.commands) > storage.BatchCommandsMax {
			a.commands, a.named, a.creates = nil, nil, true
			a.Results = []storage.Result{{Refusal: storage.TooMany}}
		}
		a.from = len(all)
		all = append(all, a.commands...)
	}
	switch len(all) {
	case 0:
	case 1:
		d.Command = all[0]
	default:
		d.Command = storage.Batch{Commands: all}
	}
}

// Link returns the client's link; nil if it is not known.
func (s *Sender) Link() *config.Link { return s.link }

// ByHardware reports whether the link distinguishes clients by hardware address, and this client's is known.
func (s *Sender) ByHardware() bool {
	return s.link != nil && s.hardware != "" &&
		(s.link.Identity.Match == config.MatchHardware || s.link.Identity.Match == config.MatchBoth)
}

// Subnet returns the subnet by which the client's link was found; nil if there is none.
func (s *Sender) Subnet() *config.CompiledSubnet { return s.subnet }

// Reservation returns the client's reservation on its link.
func (s *Sender) Reservation() (*config.CompiledReservation, bool) {
	return s.reservation()
}
