package outcome

import (
	"fmt"
	"strings"
)

// entry holds an outcome's keyword, its meaning, and its Advice.
type entry struct{ word, is, do string }

// The remedies that two outcomes share.
const (
	exhaustedRemedy = "The log and dhcpctl explain show why the addresses are not free. If they are " +
		"leased, enlarge the pool, shorten the lease time, or find out which devices use so many addresses. If " +
		"they were released, set early-reuse: on for the subnet; this helps only for later leases. If they " +
		"were declined, find the devices that use them, then run dhcpctl lease clear-declined ADDRESS."
	noOpenPoolRemedy = "If the client should be served, add a pool for it, or reserve an address for it. " +
		"dhcpctl explain shows the client's classes and the pools of its link. If the client should not be " +
		"served, list one of its classes under deny, so that it is no longer reported."
	recoveringRemedy = "Wait until the recovery ends, or end it early: see docs/operations/backup.md. " +
		"dhcpctl cluster status shows when each pool opens."
)

// outcomes has one entry for each Outcome. It never changes.
var outcomes = [...]entry{
	Offered: {"offered", "A DISCOVER was answered with an OFFER, or a SOLICIT with an ADVERTISE.", ""},
	Acknowledged: {
		"acknowledged", "The cluster committed a lease, and the client got an ACK or, in DHCPv6, a " +
			"REPLY.", "",
	},
	Renewed: {
		"renewed", "A client renewed its lease within its booking, so the node answered without waiting " +
			"for the Raft log.", "",
	},
	RenewedWithoutQuorum: {
		"renewed_without_quorum",
		"A client renewed its lease or rebooted while this node could not commit anything, usually because " +
			"the cluster had no quorum. The client got a lease that ends within its existing booking.",
		"Start nodes until a majority is running. Otherwise the leases gradually expire. dhcpctl cluster " +
			"status shows which nodes are not responding.",
	},
	ServedAlone: {
		"served_alone",
		"A reserved device got its address from a node without a quorum, because its subnet has " +
			"`without-quorum`. The device renews through the Raft log when the quorum returns.",
		"Start nodes until a majority is running. dhcpctl cluster status shows which nodes are not responding.",
	},
	Denied: {
		"denied", "The cluster refused the address that a client asked for, and the client was told so.",
		"Nothing, unless it happens often: then look for clients that roam, or for two devices with one " +
			"identifier.",
	},
	Confirmed: {
		"confirmed", "A DHCPv6 client asked whether its addresses belong to its link, and they do.", "",
	},
	Informed: {"informed", "A client asked only for options (DHCPINFORM or INFORMATION-REQUEST), and got " +
		"them without a lease.", ""},
	Released: {"released", "A client released its address. Only DHCPv6 clients get a reply.", ""},
	Declined: {
		"declined", "A client found its address in use by another device. No client gets the address during the " +
			"quarantine.",
		"Find the device that uses the address without a lease.",
	},
	AddressNotNeeded: {
		"address_not_needed",
		"The client does not need IPv4, and its link is configured as IPv6-only preferred (RFC 8925). The reply " +
			"contained no address.", "",
	},
	LeaseQueryAnswered: {"leasequery_answered", "A leasequery from a relay agent was answered.", ""},
	AnsweredByBOOTP: {
		"answered_by_bootp",
		"A BOOTP client received its address: either a newly committed address, or the address that it already " +
			"had.", "",
	},
	HandledElsewhere: {
		"handled_elsewhere", "Another node answered first, or the client chose the " +
			"offer that came through another relay agent.", "This is normal.",
	},
	OtherServer: {
		"other_server",
		"The client chose another DHCP server: its message names a server that does not belong to this " +
			"cluster.",
		"If there should be no other DHCP server, find the server and turn it off. dhcpctl device shows the " +
			"server that a client chose, and dhcpctl node foreign-servers lists the other DHCPv4 servers.",
	},
	UnicastIgnored: {
		"unicast_ignored", "A DHCPv6 client sent its message by unicast to a node, and got no answer. The " +
			"client will retry with multicast.",
		"If the previous server told its clients to use unicast, set unicast: answer until all clients " +
			"have renewed.",
	},
	Filtered: {
		"filtered", "The client is in a class that the configuration denies or ignores.",
		"If the client should be served, check deny and the classes with ignore: on.",
	},
	Duplicate: {
		"duplicate", "The node is already answering the same message from the same client.",
		"Nothing, unless it happens often: then look for a relay agent that sends every message twice.",
	},
	BOOTPUnserved: {
		"bootp_unserved", "A BOOTP client has no reserved address that it can get, and its link has no " +
			"BOOTP pool that is open to the client.",
		"If the device should be served, reserve an address for it, or set bootp: {dynamic: on} for a " +
			"pool.",
	},
	ShortRequest: {
		"short_request", "A BOOTP message is shorter than 300 octets, and short-requests is off.",
		"If the device should be served, set short-requests: on.",
	},
	NoBootFile: {
		"no_boot_file", "A BOOTP client asks for an unknown boot file, and strict-files is on.",
		"If the file exists, add its name to files under bootp.",
	},
	RateLimited: {
		"rate_limited",
		"The message was dropped because the client, its circuit, its relay agent or the interface exceeded a " +
			"rate limit. The metric port67_rate_limited_total shows which limit was reached.",
		"Find the sender. If its traffic is legitimate, raise the limit under limits in the configuration.",
	},
	TooEarly: {
		"too_early", "The client got no answer because it has been trying for less time than min-secs requires.",
		"If the client is never answered, check whether it sets the secs field.",
	},
	Exhausted: {
		"exhausted", "The client got no address because none is free on its link.",
		exhaustedRemedy,
	},
	ExhaustedTold: {
		"exhausted_told",
		"No address is free on the link, and the client was told so. DHCPv6 clients are always told. " +
			"DHCPv4 clients are told only if they asked whether to use a link-local address (RFC 2563) and " +
			"the option auto-config is set.",
		exhaustedRemedy,
	},
	NoOpenPool: {
		"no_open_pool",
		"The client got no address because no pool on its link is open to it: the classes or the opening times " +
			"of all pools exclude the client, or the link has no pools. Addresses may be free for other clients.",
		noOpenPoolRemedy,
	},
	NoOpenPoolTold: {
		"no_open_pool_told",
		"No pool on the link is open to the client, or a router asked for a prefix on a link without a pool of " +
			"prefixes. The client was told that nothing is available.",
		noOpenPoolRemedy,
	},
	Recovering: {
		"recovering",
		"The client got no address because its pool is closed to new clients while the cluster recovers after a " +
			"restore. Addresses may be free.",
		recoveringRemedy,
	},
	RecoveringTold: {
		"recovering_told",
		"The client's pool is closed to new clients while the cluster recovers after a restore. The client was " +
			"told that nothing is available.",
		recoveringRemedy,
	},
	AddressesInUse: {
		"addresses_in_use",
		"The client got no answer because other devices use the free addresses that the node has tried. The " +
			"client will retry.",
		"Reserve or exclude the addresses that were set by hand, and enlarge a full pool. If one router or " +
			"firewall answers for the whole pool, write probe: {icmp: off} in the subnet, or end a running " +
			"recovery. See docs/operations/conflicts.md.",
	},
	UnknownLink: {
		"unknown_link",
		"The client got no answer because no subnet is configured for the relay agent or interface through " +
			"which its message arrived.",
		"If these clients should be served, add the subnet.",
	},
	UnknownRelay: {
		"unknown_relay", "The client got no answer because its relay agent is not in the subnet's list of relays.",
		"Add the relay agent to the list. If it is not yours, find out which device sends from its address.",
	},
	UntrustedRelay: {
		"untrusted_relay", "The client got no answer because its relay agent is not listed under relay-trust. " +
			"The nodes either drop the agent's messages, or cannot find the client's link because they " +
			"ignore the agent's link selection sub-option.",
		"Add the relay agent to agents under relay-trust. If it is not yours, find out which device sends from " +
			"its address.",
	},
	RelayInfoAlone: {
		"relay_info_alone",
		"The message has relay agent information (option 82) but did not come through a relay agent, and " +
			"relay-trust drops such messages.",
		"If a switch adds the option, set direct: take. Otherwise find the sender.",
	},
	NoConfig: {
		"no_config", "The client got no answer because this node has no configuration. Either the node has not " +
			"applied the Raft log yet, or the cluster is not configured.",
		"Run dhcpctl doctor, which shows the cause and what to do.",
	},
	NoIdentifier: {
		"no_identifier", "The client got no answer because the interface has no address that this node could " +
			"use as its server identifier.",
		"Give the interface an address in its subnet.",
	},
	OutOfTouch: {
		"out_of_touch",
		"This node has had no contact with the leader for several seconds. It therefore offers an address " +
			"only if the client asks a second time, and has either a booking or a reservation under " +
			"`without-quorum`. If this node could grant only a short lease and other nodes may serve the " +
			"client, this node waits until the client has asked them in vain. This node does not answer " +
			"leasequeries.",
		"Check the network between the nodes: dhcpctl cluster status.",
	},
	NewIdentity: {
		"new_identity",
		"This node has no quorum. The client matches a reservation under `without-quorum`, but has not had " +
			"the reserved address with its present client identifier and network card. The client may be " +
			"another machine, such as a virtual machine on the reserved host, whose own reservation is " +
			"unknown to this node.",
		"Start nodes until a majority is running. Once the client has had a lease from the cluster, a node " +
			"without a quorum serves it too. If the client identifier changes at each boot, let the client " +
			"use its hardware address as the identifier.",
	},
	NoQuorum: {
		"no_quorum",
		"The client got no answer because the cluster has no leader, is overloaded, or is running out of " +
			"disk space. Nothing was committed.",
		"If the problem persists, start nodes until a majority is running. If a majority is running, check " +
			"the load and the free disk space of the nodes.",
	},
	Uncertain: {
		"uncertain",
		"The cluster did not confirm in time whether it committed the lease. The client will retry.",
		"Nothing, unless it happens often: then check the disks and the network between the nodes.",
	},
	Overloaded: {
		"overloaded", "The message was dropped because this node or the Raft log is already handling as many " +
			"messages as it can.",
		"Look for a flood of messages. If there is none, give the nodes more processors or faster disks.",
	},
	TooOld: {
		"too_old",
		"The message was dropped because it had waited for more than ten seconds, or because its time of " +
			"arrival is in the future. The machine was probably paused, or its clock was changed.",
		"Nothing if it happens in a single burst. Otherwise check the machine's clock and load.",
	},
	OverLimit: {
		"over_limit",
		"The client was offered no address because its circuit, remote-id or class already has as many " +
			"addresses as the configuration allows, or because the client itself holds too many addresses " +
			"on the link.",
		"If the devices should be served, raise bindings-per-circuit, bindings-per-remote-id or the " +
			"limit of the class. dhcpctl lease list shows which clients have the addresses.",
	},
	HolderWaits: {
		"holder_waits",
		"The client is no longer allowed to use its last address, but the address is not free for other " +
			"clients yet. Until the address is free, the client gets neither an ACK nor a NAK. After a " +
			"restore from a backup, this outcome can also mean that another client may be using the " +
			"address.",
		"The client gets an answer when the address becomes free, or when its pool has recovered. " +
			"dhcpctl cluster status shows the progress of a recovery.",
	},
	UnknownClient: {
		"unknown_client",
		"A client asked to keep an address for which the cluster has no lease. It got no answer because the " +
			"link is not authoritative.",
		"If no other DHCP server serves this link, set authoritative: on.",
	},
	DeniedOffLink: {
		"denied_off_link",
		"A renewal was refused, but the client is behind a router, where it would not receive the NAK. The " +
			"client will get an answer later, when it broadcasts its request.", "",
	},
	RefusedUnheard: {
		"refused_unheard", "The cluster refused the request for a reason that is not reported to clients, so " +
			"the client got no answer.",
		"If it happens often, read the log of the leader.",
	},
	TooManyDeclines: {
		"too_many_declines",
		"A DECLINE was ignored because the client or the pool had too many declines within an hour, and " +
			"the declined addresses have reached an address limit.",
		"Find the device that answers for addresses that are not its own, or the client that keeps declining " +
			"addresses.",
	},
	Reconfigured: {
		"reconfigured", "The configuration changed while the message was being handled. The client will retry.", "",
	},
	NoIdentity: {
		"no_identity", "The message does not identify its client: it has no client identifier and, in " +
			"DHCPv4, no hardware address either.",
		"Find the device. It cannot be served.",
	},
	NothingAsked: {
		"nothing_asked", "The message contains no address, although its type requires one.",
		"Find the device. Its DHCP client is broken.",
	},
	NotHolder: {
		"not_holder", "A RELEASE or DECLINE names an address that its sender does not have.",
		"If it happens often, find the sender.",
	},
	WrongSource: {
		"wrong_source", "A RELEASE was not sent from the address that it releases.",
		"If it happens often, find the sender.",
	},
	OffLink: {
		"off_link", "The client's address in a DHCPINFORM or BOOTP request does not belong to the link " +
			"from which the message came.",
		"Check the static address of the device.",
	},
	NotForServers: {
		"not_for_servers", "The node does not handle messages of this type, for example because clients " +
			"never send them to servers.",
		"If it happens often, find the sender.",
	},
	TooManyHops: {
		"too_many_hops", "The message passed through more than 16 relay agents.",
		"Look for relay agents that forward in a loop.",
	},
	Malformed: {
		"malformed", "The datagram is not a valid DHCP message, or the frame is not a valid RARP packet.",
		"If it happens often, find the sender.",
	},
	AnsweredByRARP: {
		"answered_by_rarp", "A RARP request was answered with the address that is reserved for the device.", "",
	},
	LeftToOthers: {
		"left_to_others",
		"Another node should answer this RARP request. This node answers if the device keeps asking at " +
			"intervals of less than three seconds and no other node answers.",
		"This is normal.",
	},
	NotReserved: {
		"not_reserved",
		"A RARP request got no answer because the device has no reservation with rarp: on. Hypervisors send " +
			"such requests for every virtual machine that is migrated.",
		"If the device should be answered, add rarp: on to its reservation.",
	},
	ReservedElsewhere: {
		"reserved_elsewhere",
		"A RARP request got no answer because the device's reservation is on another link, so the reserved " +
			"address would not work. The node logs one warning per device.",
		"Move the device or its reservation.",
	},
	ReservedButHeld: {
		"reserved_but_held",
		"A RARP request got no answer because the reserved address is not available: it is leased to " +
			"another client, declined, or used by a node.",
		"Run dhcpctl lease show ADDRESS to see which client has the address. Wait until that lease expires, or " +
			"reserve another address.",
	},
	TooMany: {
		"too_many", "A RARP request got no answer because the device had already received four replies in the " +
			"same second.",
		"If it happens often, check the device, and look for a loop in the network.",
	},
	LeaseQueryNotRelayed: {
		"leasequery_not_relayed", "A DHCPLEASEQUERY has no giaddr, so the reply has no destination.",
		"If it happens often, find the sender. A requester has to put its own address in giaddr.",
	},
	LeaseQueryNotAllowed: {
		"leasequery_not_allowed",
		"The configuration does not allow this requester to send leasequeries, or allows them only over " +
			"TLS. The query was refused.",
		"If the requester is allowed to see which client has which address, add it to leasequery.requesters. " +
			"Otherwise find the sender.",
	},
	LeaseQueryUnclear: {
		"leasequery_unclear", "A leasequery is invalid, for example because it contains more than one " +
			"search criterion.",
		"Find the requester. It sends invalid leasequeries.",
	},
	LeaseQueryNotReady: {
		"leasequery_not_ready", "Leasequery has just been enabled, and the leases are still being indexed.",
		"Indexing takes a few seconds per 100,000 leases.",
	},
	LeaseQueryAborted: {
		"leasequery_aborted",
		"A bulk or active leasequery ended early: the connection was closed, the requester read nothing for 300 " +
			"seconds, or this node stopped.",
		"If it happens often, check the requester.",
	},
	LeaseQueryBehind: {
		"leasequery_behind",
		"An active leasequery was terminated because its requester read updates more slowly than leases " +
			"changed, or because this node received a snapshot.",
		"Nothing, because the requester repeats its query automatically. If it happens often, check the " +
			"requester and its network connection.",
	},
	RenewedWhenAsked: {
		"renewed_when_asked", "A client was told to renew its lease at once (RFC 3203), and it renewed.", "",
	},
	AskedInVain: {
		"asked_in_vain", "A client was told several times to renew its lease at once, but it did not renew.",
		"Nothing if the client is switched off, because it gets the changes when it comes back. Otherwise check " +
			"whether datagrams from port 67 of this node reach port 68 of the clients.",
	},
	CannotBeAsked: {
		"cannot_be_asked",
		"A client could not be told to renew its lease at once, because it does not support DHCPFORCERENEW with " +
			"a nonce (RFC 6704), or has not received a nonce yet.",
		"The client gets the changes at its next regular renewal.",
	},
	SendFailed: {
		"send_failed", "The reply could not be sent.",
		"Check the interface and the firewall of this node, and its route and next hop to the relay agent or " +
			"client. The node's log shows the reason.",
	},
	Panicked: {
		"panicked",
		"The node panicked while handling a message. The message was dropped, and its content was written to " +
			"the log.",
		"Report the bug, and attach the log.",
	},
}

// Document returns docs/outcomes.md.
func Document() string {
	var b strings.Builder
	b.WriteString("# Outcomes\n\n" +
		"Every message that a node receives has one of these outcomes. The keyword appears as `outcome` in the\n" +
		"debug log and as a label of the metric `port67_packets_total`. This page is generated from\n" +
		"`server/dhcp/outcome/words.go`.\n")
	for _, o := range All() {
		e := outcomes[o]
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n*What to do:* %s\n", e.word, e.is, o.Remedy())
	}
	return b.String()
}

// ReplyOf returns the reply that was sent in a DHCPv4 exchange whose outcome has the keyword word: offer, ack
// or nak. It returns "" if no DHCP message was sent.
func ReplyOf(word string) string {
	switch word {
	case "offered", "exhausted_told", "no_open_pool_told", "recovering_told", "address_not_needed":
		return "offer"
	case "acknowledged", "renewed", "renewed_without_quorum", "informed":
		return "ack"
	case "denied":
		return "nak"
	}
	return ""
}
