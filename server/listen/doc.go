// Package listen owns the sockets on which client messages are received and answered, and the goroutines that
// read them. It deals with interfaces, frames and concurrency limits, but does not interpret datagrams.
//
// Read listen.go first, then udp4.go for receiving, admit.go for overload control, and send4.go for sending.
// udp6.go and send6.go contain the differences for IPv6. senders.go and routed.go keep replies from being
// lost for lack of a hardware address. vrf.go and uplinks.go serve routed hosts. rarp.go serves RARP, which
// does not use UDP. standby.go handles the datagrams that other nodes should answer, and arrivals.go finds
// those that the machine's firewall drops. quiet.go spares the scheduler needless wake-ups.
//
// # Receiving
//
// This comment describes DHCPv4. The rules for frames, next hops and VRFs also apply to DHCPv6.
//
// Requests arrive on UDP sockets, whereas ISC dhcpd and Kea read raw frames. With a UDP socket the kernel
// filters, reassembles and verifies checksums, and the firewall applies to requests. The kernel also accepts
// zero checksums and the unfinished checksums of local virtual machines (V4-018, V4-019), which servers that
// read frames often get wrong.
//
// A UDP socket has these limits:
//
//   - Strict reverse path filtering (rp_filter 1) drops a relayed message if the route to its source uses
//     another interface. "dhcpctl doctor" warns if a served interface has that setting, and the filter has
//     dropped any packet.
//   - The source MAC address is unknown. Decisions use chaddr, and only a snooping switch notices if it is
//     forged.
//   - Requests to the address of another server are not received. RFC 2131 does not need them.
//   - Linux drops a unicast from 0.0.0.0, which RFC 2131 §4.4.4 allows for a DISCOVER. Its retransmission
//     would be a broadcast. The DHCP plugin of CNI sends its RELEASE that way, so that message never arrives.
//
// An overloaded node is not stuck, because its readers keep reading and drop what the node cannot serve.
//
// A packet socket with a kernel filter always listens for the replies of other DHCP servers, so requests and
// the node's own replies cost only the filter.
//
// # The queue
//
// Up to 32,768 datagrams wait, which is about what a fast node answers before clients retransmit. A shorter
// queue would drop most clients of a site and leave the node idle until they ask again four seconds later.
// After three seconds, a DISCOVER is dropped if 256 newer ones of its path wait. Otherwise it is served for
// up to nine seconds, because a client that has backed off may not ask again for a minute. No message is
// served after ten seconds, so a node that cannot keep up with RELEASEs leaves those leases to expire.
//
// Paths share 256 lanes by a keyed hash, because a queue per relay agent would let an attacker create queues
// by forging giaddr. As a result, one path in 256 waits in the same lane as a flood.
//
// Reading a message costs about a twentieth of a whole exchange, so a storm can use up a small node by
// reading alone. The socket then overflows, and loses REQUESTs and renewals too. So if full batches keep
// waiting in the socket for 200 ms, a socket filter drops DISCOVERs and SOLICITs in the kernel until the
// queued ones are done, for at most three seconds. The filter does not know the paths, so it applies only
// when the kernel would soon drop at random anyway.
//
// # Sharing port 67
//
// libvirt, LXD, Incus and containers run their own DHCP servers on other interfaces of the host. So each
// interface that the node file names has its own socket (SO_BINDTODEVICE).
//
// A socket is bound exclusively first, so another server on the same interface causes an error that names
// that server. With a port that is shared from the start, a forgotten server would silently receive all
// broadcasts and some unicasts.
//
// ISC dhcpd, Kea and NetworkManager's dnsmasq bind to all interfaces and serve only some. The node infers
// these interfaces from the other sockets of that server, and shares the port if it serves none of them. Only
// root can see those sockets, so a node that runs as another user treats such a server as a conflict.
//
// Kea never shares its port, so it must start first. A server that binds to no interface and shares its port
// can start later and serve the same interface; "dhcpctl doctor" reports that server.
//
// # Replies as frames
//
// A client without an address does not answer ARP. So its reply leaves as an Ethernet frame on the receiving
// interface, through one send-only AF_PACKET socket. The firewall does not apply to these frames.
//
// A renewing client on the link gets a frame too, and so does a DHCPv6 client. A routed reply needs an entry
// in the kernel's neighbour table, which by default holds 1,024 entries for all namespaces of the host, and
// frees an entry only after five seconds. Machines that were switched on together renew together, and would
// fill the table.
//
// A second packet socket reads the Ethernet source of these requests. DHCPv4 uses the source only if it
// equals chaddr, and if ciaddr is in a prefix of the interface. Otherwise the reply is routed, because VPN
// gateways make up chaddr, and Wi-Fi bridges replace the source.
//
// A client's own ARP request for the node's address still needs an entry. The kernel does not answer while
// the table is full, so that client renews at its next attempt.
//
// Without CAP_NET_RAW, the node uses port 67 on all interfaces, and broadcasts its replies without a UDP
// checksum. RARP and probes do not work, and the node notices other DHCP servers only in the messages of
// clients. It learns a DHCPv6 client's hardware address only from a relay agent, or from the client's address
// or DUID.
//
// # Next hops
//
// The kernel accepts a datagram whose next hop is unresolved, keeps it for three seconds, and drops it
// without an error. Meanwhile the datagram occupies the socket's send buffer, so a few hundred such replies
// would block the replies to all other links.
//
// So the node checks the next hop. If the hop is unknown or has failed, one reply is sent as a probe, and the
// node waits for the result. The node sends no datagrams other than replies for this purpose, so an outgoing
// firewall needs no further rule.
//
// Probes stay in the send buffer too, so they are sent only while enough of the buffer is free. Otherwise the
// node starts the resolution over netlink, which needs CAP_NET_ADMIN. A node that knows of a dead gateway to
// a relay agent also uses netlink to find out when the gateway returns, because the node may have no replies
// to send.
//
// IP_RECVERR makes the raw socket report a full neighbour table or interface queue.
//
// Limits:
//
//   - A next hop that needs more than 250 ms counts as failed, although the reply may still arrive.
//   - A next hop that has just died stays resolved until the kernel probes it, by default for up to a minute.
//     These replies count as sent.
//   - Without CAP_NET_ADMIN, about a hundred dead next hops at once leave no room for probes. Replies through
//     other unresolved hops then fail with the reason send_buffer, while resolved hops are not affected. Such
//     a node also reports a gateway as dead until it has traffic for the gateway, or the gateway asks for the
//     node's hardware address.
//   - Only 200 checks per second follow a reply, and beyond 1,000 replies per second an empty send buffer is
//     measured only now and then. So a busy node can miss the first lost replies to a destination.
//   - With multipath routes, the node may check another path than the reply takes. A dead path raises an
//     alarm for each relay agent that uses it.
//   - ICMP errors are ignored, because anybody can forge them. Replies that a router drops appear as offers
//     that clients do not accept.
//   - DHCPv6 replies to relay agents count as sent if the interface's queue drops them. IPV6_RECVERR would
//     report these drops, but would also let ICMP errors fill the request socket's buffer and fail unrelated
//     replies.
//   - Kernels before Linux 5.0 do not report single neighbours.
//
// These alternatives are worse:
//   - A larger send buffer: it only raises the number of dead next hops that block the node, and reports
//     nothing.
//   - An empty datagram to another port as the probe: a firewall that lets only DHCP out drops it, so the hop
//     would never be resolved again.
//   - Netlink for every resolution: a node without CAP_NET_ADMIN would never resolve a failed hop again.
//   - A socket for each destination: renewing clients are too many.
//   - Frames to relay agents: they would bypass the routes and the firewall, and the way back can differ from
//     the way of the request.
//
// # UDP checksums
//
// Replies to relay agents and to clients behind routers follow the routing table, with the server identifier
// as their source. A UDP socket would leave the checksum to the interface, and veth, tap and virtio never
// compute it. A client that reads frames would drop these replies, and lose its address at the end of every
// lease.
//
// So routed replies leave through a raw IPv4 socket (IPPROTO_RAW), with headers and checksum from the node.
//
// Policy rules ("ip rule") that select by protocol or port do not match a raw socket. While the host has such
// a rule, routed replies therefore leave through a request socket, and those of DHCPv4 have no checksum. A
// DHCPv6 reply through an interface that is not named still needs the raw socket, so it fails unless a route
// without a port rule uses that interface too. IPsec policies that match UDP ports do not match a raw socket
// either; rules that match addresses and the firewall work as usual.
//
// These alternatives are worse:
//   - No checksum on any reply (SO_NO_CHECK): a relayed reply can cross many routers, and would have no
//     end-to-end check.
//   - An "iptables" rule with CHECKSUM: every operator would have to know about it.
//
// # VRFs and routed hosts
//
// A reply is routed in the VRF of the interface that received the request (IP_PKTINFO with the VRF device).
// FORCERENEW uses the VRF of its source address. An ICMP probe for an address behind a relay agent is sent in
// every served VRF.
//
// All VRFs share one configuration, so their subnets must not overlap.
//
// A routed host has its address on "lo" or a dummy interface, and its uplinks have no IPv4 address. Without
// named interfaces, the node serves messages that arrive on such an uplink and are addressed to the host. It
// ignores broadcasts there, because the link may belong to another server.
//
// With named interfaces, a packet socket watches the other interfaces for unicasts to a served address. After
// three such requests, the node reports the interface as unserved until ten minutes after the last request.
// It does not serve that interface, because the list may exclude an untrusted network on purpose.
//
// # Service addresses
//
// Another program, such as keepalived, may still hold a service address, so a node asks by ARP before it
// takes the address, and keeps asking. A killed or hung node still answers until its kernel removes the
// address. Waiting for that would triple the time for which the address is unreachable. So the node also asks
// for the own addresses of the other members, and ignores an answer from the same hardware address. The
// exception is a member that reports the service address as a permanent address, because keepalived usually
// runs on the nodes.
//
// A node without a leader cannot simply ignore the answers of members, because a member on the other side of
// a partition may have the address.
//
// # Requests that the machine's firewall drops
//
// An outgoing firewall shows as an error of the send. One lost message proves a fault only at a service or
// anycast address, because no other node receives that client. A firewall may admit only the real relay
// agents, so a source that has never reached the node counts only if its client says that it is
// retransmitting.
//
// This package is a shell.
package listen
