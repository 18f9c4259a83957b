package outcome

import (
	"fmt"
	"strings"
)

// entry holds an outcome's keyword, its meaning, and what an operator should do.
type entry struct{ word, is, do string }

// outcomes has one entry for each Outcome. It never changes.
var outcomes = [...]entry{
	Offered: {"offered", "A DISCOVER was answered with an OFFER, or a SOLICIT with an ADVERTISE.", "Nothing."},
	Acknowledged: {
		"acknowledged", "A REQUEST was committed by the cluster and answered with an ACK.", "Nothing.",
	},
	Renewed: {
		"renewed", "A client renewed its lease within its booking, so the cluster was not asked.", "Nothing.",
	},
	RenewedWithoutQuorum: {
		"renewed_without_quorum",
		"A client renewed its lease, or booted, while the cluster had no quorum. It got the time that remains of " +
			"its booking.",
		"Start nodes until a majority runs: leases expire one by one. See dhcpctl cluster status.",
	},
	Denied: {
		"denied", "The cluster refused the address that a client asked for, and the client was told so.",
		"Nothing, unless it happens often: then look for clients that roam, or for two devices with one " +
			"identifier.",
	},
	Confirmed: {
		"confirmed", "A DHCPv6 client asked whether its addresses belong to its link, and they do.", "Nothing.",
	},
	Informed: {"informed", "A DHCPINFORM was answered with options, without a lease.", "Nothing."},
	Released: {"released", "A client released its address. There is no reply.", "Nothing."},
	Declined: {
		"declined", "A client found its address in use by another device. Nobody gets it during the quarantine.",
		"Find the device that uses the address without a lease.",
	},
	AddressNotNeeded: {
		"address_not_needed",
		"The client can do without IPv4, and its link is configured for that (RFC 8925). It got no address, and " +
			"was told so.",
		"Nothing.",
	},
	LeaseQueryAnswered: {"leasequery_answered", "A leasequery of a relay agent was answered.", "Nothing."},
	AnsweredByBOOTP: {
		"answered_by_bootp",
		"A BOOTP client was told its address: one that the cluster has committed, or the one that it already " +
			"has.",
		"Nothing.",
	},
	HandledElsewhere: {
		"handled_elsewhere", "Another node answered before it was this node's turn.", "Nothing. This is normal.",
	},
	OtherServer: {
		"other_server",
		"The client chose another DHCP server: the server identifier in its message is not one of the cluster's.",
		"If there should be no other DHCP server, find it with dhcpctl node foreign-servers.",
	},
	UnicastIgnored: {
		"unicast_ignored", "A DHCPv6 client sent its message to the address of a node. It will use multicast next.",
		"Nothing. If an older server has told clients to do so, set unicast: answer until all have renewed.",
	},
	Filtered: {
		"filtered", "The client is in a class that the configuration denies or ignores.",
		"Nothing. If the client should be served, check deny and the classes with ignore: on.",
	},
	Duplicate: {
		"duplicate", "The node is already answering the same message of the same client.",
		"Nothing, unless it happens often: then a relay agent sends every message twice.",
	},
	BOOTPUnserved: {
		"bootp_unserved", "A BOOTP client has no reservation, and its link has no pool for BOOTP.",
		"Nothing. If the device should be served, reserve an address for it, or set bootp: {dynamic: on} for a " +
			"pool.",
	},
	ShortRequest: {
		"short_request", "A BOOTP message has less than 300 octets, and short-requests is off.",
		"Nothing. If the device should be served, set short-requests: on.",
	},
	NoBootFile: {
		"no_boot_file", "A BOOTP client asks for an unknown boot file, and strict-files is on.",
		"If the file exists, add its name to files under bootp.",
	},
	RateLimited: {
		"rate_limited",
		"The client, its circuit, relay agent or interface sends more than limits allows. The metric " +
			"port67_rate_limited_total says which limit was reached.",
		"Find the sender. If its traffic is legitimate, raise the limit.",
	},
	TooEarly: {
		"too_early", "The client has not been trying for as long as min-secs demands.",
		"Nothing. If the client is never answered, check whether it fills in secs.",
	},
	Exhausted: {
		"exhausted", "No address of the link is free for the client.",
		"The log and dhcpctl explain say what occupies the addresses. Leases: enlarge the pool, shorten the " +
			"lease time, or find out who takes so many. Released addresses: set early-reuse: on for the subnet. " +
			"Declined addresses: find the devices that use them, then run dhcpctl lease clear-declined.",
	},
	ExhaustedTold: {
		"exhausted_told",
		"No address of the link is free, and the client was told: one of DHCPv6 always is, one of DHCPv4 if it " +
			"asked whether it may use a link-local address (RFC 2563).",
		"The same as for exhausted.",
	},
	AddressesInUse: {
		"addresses_in_use",
		"Each address that could be offered was probed, and another device answered. The client will ask again.",
		"Find the devices that use addresses without a lease: dhcpctl lease list --status declined. See " +
			"docs/operations/conflicts.md.",
	},
	UnknownLink: {
		"unknown_link",
		"No subnet is configured for the relay agent or the interface that the message came through.",
		"If these clients should be served, add the subnet.",
	},
	UnknownRelay: {
		"unknown_relay", "The relay agent is not in the subnet's list of relays.",
		"Add it to the list, or find out who sends in its name.",
	},
	UntrustedRelay: {
		"untrusted_relay", "The relay agent is not listed under relay-trust, which drops messages of all others.",
		"Add it to the agents there, or find out who sends in its name.",
	},
	RelayInfoAlone: {
		"relay_info_alone",
		"The message has relay agent information (option 82) but did not come through a relay agent, and " +
			"relay-trust drops such messages.",
		"If a switch adds it, set direct: take. Otherwise find the sender.",
	},
	NoConfig: {
		"no_config", "This node knows no configuration: it has not applied the log yet, or the cluster has none.",
		"dhcpctl doctor says which of the two is the case, and what to do.",
	},
	NoIdentifier: {
		"no_identifier", "This node has no address on the interface that it could use as server identifier.",
		"Give the interface an address in its subnet.",
	},
	OutOfTouch: {
		"out_of_touch",
		"This node has not heard from the leader for some seconds, so it offers addresses only to clients " +
			"that have a booking, and answers no leasequery.",
		"Check the network between the nodes: dhcpctl cluster status.",
	},
	NoQuorum: {
		"no_quorum",
		"The cluster has no leader, or is overloaded with proposals. Nothing was committed, and the client got " +
			"no answer.",
		"If it lasts, start nodes until a majority runs.",
	},
	Uncertain: {
		"uncertain",
		"The cluster did not confirm in time whether it committed the lease. The client will ask again.",
		"Nothing, unless it happens often: then check the disks and the network between the nodes.",
	},
	Overloaded: {
		"overloaded", "This node or the cluster's log is already handling as many messages as it can.",
		"Look for a flood of messages. If there is none, give the nodes more processors or faster disks.",
	},
	TooOld: {
		"too_old",
		"The message waited for more than ten seconds, or its time lies in the future: this machine was paused, " +
			"or its clock was changed.",
		"Nothing after a single burst. Otherwise check the machine's clock and load.",
	},
	OverLimit: {
		"over_limit",
		"The client was offered no address because its circuit, remote-id or class already has as many as the " +
			"configuration allows.",
		"Nothing. If the devices should be served, raise bindings-per-circuit, bindings-per-remote-id or the " +
			"limit of the class. dhcpctl lease list shows who has the addresses.",
	},
	HolderWaits: {
		"holder_waits",
		"The client may not have its last address any more, but the address is not free for others yet either. " +
			"So it gets neither ACK nor NAK. After a restore from a backup: another client may use the address.",
		"Nothing. It ends when the address becomes free, or when its pool has recovered: dhcpctl cluster status.",
	},
	UnknownClient: {
		"unknown_client",
		"A client asked to keep an address that the cluster has no lease of, on a link that is not " +
			"authoritative.",
		"If no other DHCP server serves this link, set authoritative: on.",
	},
	DeniedOffLink: {
		"denied_off_link",
		"A renewal was refused, but the client is behind a router, where it would not receive the NAK. It will " +
			"broadcast its request later, and get an answer then.",
		"Nothing.",
	},
	RefusedUnheard: {
		"refused_unheard", "The cluster refused the request for a reason that clients are not told.",
		"If it happens often, read the log of the leader.",
	},
	TooManyDeclines: {
		"too_many_declines",
		"A DHCPDECLINE was not honoured, because its client declines too many addresses, or too many of the " +
			"pool were declined within an hour.",
		"Find the device that answers for addresses that it does not have, or the client that declines them.",
	},
	Reconfigured: {
		"reconfigured", "The configuration changed while the message was being handled. The client will ask again.",
		"Nothing.",
	},
	NoIdentity: {
		"no_identity", "The message has neither a client identifier nor a hardware address.",
		"Find the device. It cannot be served.",
	},
	NothingAsked: {
		"nothing_asked", "The message names no address, although its type requires one.",
		"Find the device. Its DHCP client is broken.",
	},
	NotHolder: {
		"not_holder", "A RELEASE or DECLINE names an address that its sender does not have.",
		"If it happens often, find the sender.",
	},
	WrongSource: {
		"wrong_source", "A RELEASE came from another address than the one that it releases.",
		"If it happens often, find the sender.",
	},
	OffLink: {
		"off_link", "The address in a DHCPINFORM does not belong to the link of its relay agent.",
		"Check the static address of the device.",
	},
	NotForServers: {
		"not_for_servers", "The message type is one that clients never send to servers.",
		"If it happens often, find the sender.",
	},
	TooManyHops: {
		"too_many_hops", "The message passed more than sixteen relay agents.",
		"Look for relay agents that forward in a loop.",
	},
	Malformed: {
		"malformed", "The datagram is not a DHCP message, or the frame is not a RARP packet.",
		"If it happens often, find the sender.",
	},
	AnsweredByRARP: {
		"answered_by_rarp", "A RARP request was answered with the address that is reserved for the device.",
		"Nothing.",
	},
	LeftToOthers: {
		"left_to_others",
		"Another node should answer this RARP request. This node answers if the device asks again within three " +
			"seconds and no other node has answered.",
		"Nothing. This is normal.",
	},
	NotReserved: {
		"not_reserved",
		"A RARP request is about a device without a reservation with rarp: on. Hypervisors send such requests " +
			"for every virtual machine that has moved.",
		"Nothing. If the device should be answered, add rarp: on to its reservation.",
	},
	ReservedElsewhere: {
		"reserved_elsewhere",
		"A RARP request is about a device whose reservation is on another link, where its address would not " +
			"work. The log warns once for each device.",
		"Move the device or its reservation.",
	},
	ReservedButHeld: {
		"reserved_but_held",
		"A RARP request is about a device that cannot have its reserved address now: another client has it, it " +
			"was declined, or a node uses it.",
		"See who has it with dhcpctl lease show ADDRESS. Wait until that lease ends, or reserve another address.",
	},
	TooMany: {
		"too_many", "The device was already answered four times by RARP within this second.",
		"If it happens often, check the device, and look for a loop in the network.",
	},
	LeaseQueryNotRelayed: {
		"leasequery_not_relayed", "A DHCPLEASEQUERY has no giaddr, so there is no address to answer to.",
		"If it happens often, find the sender. A requester has to put its own address into giaddr.",
	},
	LeaseQueryNotAllowed: {
		"leasequery_not_allowed",
		"The configuration does not allow this requester to send leasequeries, or not without TLS. Its " +
			"connection was closed.",
		"Add it to leasequery.requesters if it may know who has which address. Otherwise find it.",
	},
	LeaseQueryUnclear: {
		"leasequery_unclear", "A leasequery asks for nothing or for several things.",
		"Find the requester. Its leasequery is broken.",
	},
	LeaseQueryNotReady: {
		"leasequery_not_ready", "Leasequery was allowed a moment ago, and the leases are still being indexed.",
		"Nothing. It takes some seconds for every 100,000 leases.",
	},
	LeaseQueryAborted: {
		"leasequery_aborted",
		"A bulk or active leasequery ended early: the connection was closed, the requester read nothing for a " +
			"minute, or this node stopped.",
		"If it happens often, check the requester.",
	},
	LeaseQueryBehind: {
		"leasequery_behind",
		"An active leasequery was ended because its requester read updates more slowly than leases changed, or " +
			"because this node received a snapshot.",
		"Nothing: the requester asks again by itself. If it happens often, check the requester and the network " +
			"to it.",
	},
	RenewedWhenAsked: {
		"renewed_when_asked", "A client was told to renew its lease at once (RFC 3203), and did.", "Nothing.",
	},
	AskedInVain: {
		"asked_in_vain", "A client was told several times to renew its lease at once, and did not.",
		"Nothing if the client is off: it gets the changes when it is back. Otherwise check whether datagrams " +
			"from port 67 of this node reach port 68 of its clients.",
	},
	CannotBeAsked: {
		"cannot_be_asked",
		"A client should renew its lease at once, but it does not support DHCPFORCERENEW with a nonce (RFC " +
			"6704), or has not received a nonce yet.",
		"Nothing. The client gets the changes when it renews by itself.",
	},
	SendFailed: {
		"send_failed", "The reply could not be sent.",
		"Check the interface and the firewall of this node. Its log has the reason.",
	},
	Panicked: {
		"panicked",
		"The node panicked while handling a message. The message was dropped, and its octets are in the log.",
		"Report it, with the log.",
	},
}

// Document returns docs/outcomes.md.
func Document() string {
	var b strings.Builder
	b.WriteString("# Outcomes\n\n" +
		"Every message that a node hears ends in one of these ways. The word is the `outcome` of the\n" +
		"debug log and the label of the metric `port67_packets_total`. This page is generated from\n" +
		"`server/outcome/words.go`.\n")
	for _, o := range All() {
		e := outcomes[o]
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n*What to do:* %s\n", e.word, e.is, e.do)
	}
	return b.String()
}

// ReplyOf returns the reply that was sent in a DHCPv4 exchange whose outcome has the keyword word: offer, ack
// or nak. It returns "" if no DHCP message was sent.
func ReplyOf(word string) string {
	switch word {
	case "offered", "exhausted_told", "address_not_needed":
		return "offer"
	case "acknowledged", "renewed", "renewed_without_quorum", "informed":
		return "ack"
	case "denied":
		return "nak"
	}
	return ""
}
