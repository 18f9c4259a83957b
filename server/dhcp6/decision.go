package dhcp6

import (
	"slices"

	"port67/server/answering"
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
//	Command   the cluster has to agree before the client is told
//
// Otherwise this node answers by itself.
type Decision struct {
	Sender
	// Silence is how the exchange ends without an answer; 0: it goes on.
	Silence outcome.Outcome
	// Ahead is the nodes that should answer before this one, first the first.
	Ahead []storage.NodeID
	// Command is what the cluster has to agree to; nil: it is not asked. Several IAs make a storage.Joint.
	Command storage.Command
	// Stranger says that the Command is for somebody who may be made up: see dhcp4.Proposal.
	Stranger bool
	// Reply is the type of the message that the client gets: Advertise or Reply.
	Reply MessageType
	// Rapid says that what a client solicits is bound to it at once (RFC 9915 §18.3.1).
	Rapid bool
	// Booked says that a client that boots gets the rest of its bookings, because the log cannot be asked.
	Booked bool
	// IAs is what becomes of each IA, in the order of the message.
	IAs []Answer
	// onLink says of a CONFIRM whether all its addresses are on the client's link.
	onLink bool
}

// Answer is what becomes of one IA.
type Answer struct {
	Key lease.Key
	// Results is what this node may tell by itself: nothing is bound by it, or it is within what the cluster has
	// promised already. Beside a Command it is what may be told if the cluster cannot be asked.
	Results []storage.Result
	// Extend raises the bookings of renewals after the answer.
	Extend []storage.Extend
	// Hold asks to keep the address for the client before an ADVERTISE leaves. Firm is as in dhcp4.Answer.
	Hold, Firm bool

	ia       *IA
	named    []Lease           // those of its leases that are answered one by one
	commands []storage.Command // its part of the Command
	from     int               // the place there of its first one
	creates  bool              // the last of them finds an address, whatever the client has
	known    bool              // it has a lease on the link, as far as this node knows; of renewals only
}

// Sender is who sent a message, on which link, and what the configuration says of that client.
type Sender struct {
	// Key is the machine.
	Key  lease.Key
	Path answering.Path
	// Private says that no other node can have heard the message.
	Private bool
	Config  *config.Compiled
	// Classes are as in dhcp4.Sender.
	Classes     []string
	ClassErrors []error

	query     *Query
	ingress   *answering.Ingress
	link      *config.Link
	subnet    *config.CompiledSubnet
	htype     uint8
	hardware  string          // raw octets; empty if it is not known
	relayInfo string          // where the client is, in the form of option 82 of DHCPv4
	dnsName   *names.Prospect // which the client is told, if it wants to know
	serverID  []byte          // under which the client is answered
	revision  uint64          // of Config
}

// noAnswer returns the decision to end the exchange without an answer.
func noAnswer(o outcome.Outcome) Decision { return Decision{Silence: o} }

// Offer returns what a node remembers of its offer of l to an IA.
func (s *Sender) Offer(l *lease.Lease) answering.Offer {
	return answering.Offer{
		Addr: l.Addr, Bits: l.Bits, Relay: s.Path.Relay, Config: s.Config, Classes: s.Classes,
		Transaction: answering.Transaction{Key: s.Key, XID: s.query.XID},
	}
}

// Told returns what the cluster has said of the IA, of its word on the whole Command; what this node knows if
// the cluster was not asked.
func (a *Answer) Told(r *storage.Result) []storage.Result {
	switch {
	case r == nil || len(a.commands) == 0:
		return a.Results
	case r.Parts == nil: // One command, or a Joint that was refused as a whole.
		return slices.Repeat([]storage.Result{*r}, len(a.commands))
	}
	return r.Parts[a.from : a.from+len(a.commands)]
}

// propose makes one command of those of all IAs. Who sends more than one entry of the log takes is told that
// there is nothing for the last.
func (d *Decision) propose() {
	all := make([]storage.Command, 0, len(d.IAs))
	for i := range d.IAs {
		a := &d.IAs[i]
		if len(all)+len(a.commands) > storage.JointMost {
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
		d.Command = storage.Joint{Commands: all}
	}
}

// Waits says whether the reply has to wait: for other nodes, or for the cluster.
func (d *Decision) Waits() bool { return len(d.Ahead) > 0 || d.Command != nil }

// Link returns the client's link; nil if it is not known.
func (s *Sender) Link() *config.Link { return s.link }

// ByHardware says whether hardware addresses tell clients apart on the link, and that of this one is known.
func (s *Sender) ByHardware() bool {
	return s.link != nil && s.hardware != "" &&
		(s.link.Identity.Match == config.MatchHardware || s.link.Identity.Match == config.MatchBoth)
}

// Subnet returns the subnet by which the client's link was found; nil if there is none.
func (s *Sender) Subnet() *config.CompiledSubnet { return s.subnet }

// Reservation returns the client's reservation on its link.
func (s *Sender) Reservation() (*config.CompiledReservation, bool) {
	if s.link == nil {
		return nil, false
	}
	return s.reservation()
}
