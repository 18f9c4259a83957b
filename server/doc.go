// Package server carries a client's message from the wire to its reply. It owns the order of steps and
// nothing else: what a message means is decided in dhcp4, what the cluster agrees on in storage.
//
// The way of a DISCOVER: a listener hears a datagram and calls Serve4. wire4 parses it; dhcp4.Decide finds
// the client's link and looks in the replicated state for an address that suits it, in this node's part of
// the free ones; the address is held in offers; dhcp4.Reply builds the OFFER, dhcp4.Destination says where it
// goes, wire4 encodes it, the sender puts it on the wire, and the other nodes are told. A REQUEST differs in
// one step: its command is committed by the cluster first, and the reply is made from the committed result.
//
// If another node should answer first, this node waits between deciding and acting, and stays silent if the
// other node answers meanwhile (package answering, dhcp4/responder.go). Once the other node is known to
// receive the same messages, StandBy takes them before Serve4. Package exchange holds this node's memory of
// exchanges.
//
// Read serve4.go first, then dhcp4/decision.go and dhcp4/decide.go.
//
//	serve4.go                 a datagram, from the wire to its reply
//	serve6.go                 the same for DHCPv6, with package dhcp6
//	server.go                 what a Server is made of, and its ports to the world
//	standby.go                messages that another node should answer, held without a full parse
//	classes.go                the expressions of classes, compiled once for a configuration
//	classes6.go               what they read of a DHCPv6 message
//	probes.go                 whether an address is in use
//	limits.go                 messages that are dropped because their senders send too much
//	foreign.go                DHCP servers of others
//	report.go                 who is told how an exchange ended
//	explain.go explain6.go    what would come of a message (its words: package explanation)
//	forcerenew.go             clients are told to renew at once
//	leasequery4.go            relay agents ask about leases
//	serverarp.go              RARP, which has no lease and therefore a shorter line of its own
//
// This package is a spine.
package server
