// Package server handles a client's message from its arrival to the reply. It defines only the order of the
// steps: package dhcp4 decides what a message means, and package storage holds the state that the cluster
// agrees on.
//
// For a DISCOVER, a listener receives the datagram and calls Begin4. wire4 parses it. dhcp4.Decide finds the
// client's link and a suitable address in this node's share of the free addresses, and Begin4 holds that
// address in offers. dhcp4.Reply builds the OFFER, dhcp4.Destination chooses its destination, wire4 encodes
// it, the sender transmits it, and the other nodes are notified. A REQUEST differs in one step: Begin4
// returns a Pending, the cluster commits its command, and Finish builds the reply from the committed result.
//
// If another node should answer first, this node waits between deciding and acting, and stays silent if the
// other node answers meanwhile (server/dhcp/turn). Once the other node is known to
// receive the same messages, StandBy takes them before Begin4. Package exchange holds this node's memory of
// exchanges.
//
// Read serve4.go first, then dhcp4/decision.go and dhcp4/decide.go.
//
//	serve4.go       the steps from a DHCPv4 datagram to its reply
//	serve6.go       the same for DHCPv6, with package dhcp6
//	steps.go        the steps that both protocols share
//	pending.go      an exchange while it waits for the log
//	diagnosis.go    the record of an exchange, and the observers that get it at the end
//	server.go       the Server type and the interfaces that it depends on
//	standby.go      messages that another node should answer, held without a full parse
//	classes.go      the expressions of classes, compiled once for a configuration
//	classes6.go     the parts of a DHCPv6 message that classes read
//	probes.go       probes for addresses that are already in use
//	probeahead.go   probes of the addresses that this node will offer next
//	probecache.go   the results of these probes, and their rate
//	limits.go       messages that are dropped because their senders send too much
//	claims.go       clients that boot and take their DNS name back
//	clones.go       machines that send the same client identifier
//	foreign.go      detection of foreign DHCP servers
//	noquorum.go     reservations that are served without a quorum
//	elsewhere.go    signs that other members serve while this node has no quorum
//	override.go     the server identifiers that relay agents have chosen for the cluster
//	omitted.go      options that did not fit into replies
//	waiting.go      views of the devices without an address (server/diag/waiting)
//	recovery.go     the outcome for pools that are closed after a restore
//	broadcasts.go   the relay agents and links from which this node receives broadcasts
//	report.go       reporting of outcomes to the observer and the log
//	remember.go     recording of each client's last message (package lastseen)
//	explain.go      dry runs of a message (package explain has the wording)
//	forcerenew.go   DHCPFORCERENEW, which makes clients renew at once
//	leasequery4.go  leasequery over UDP and TCP
//	serverarp.go    RARP, which has no lease and therefore fewer steps
//
// # Other DHCP servers
//
// Servers that clients name in a REQUEST are listed separately, because some clients invent server
// identifiers. Most servers answer by unicast, so these REQUESTs are often the only evidence. They cause a
// warning if they persist and come from clients without an address: such clients are on the link now, and get
// no address from the cluster even if they have invented the identifier.
//
// # The addresses of members
//
// Members register their IPv6 addresses separately, because their IPv4 addresses are also server identifiers.
// They register only static addresses, because temporary addresses would change their records again and
// again, and a node would lose a lease of its own cluster. Some DHCPv6 clients add their address as a /128
// without a lifetime, which looks static. So a node does not register a /128 while the cluster has leased it
// to the network card of its interface, or to a client whose card is unknown.
//
// # Suspected clones
//
// A node also suspects clones from the messages that it receives, and forgets them when it restarts. These
// reports affect neither its readiness nor an upgrade.
//
// This package is a spine.
package server
