//go:build lab || conformance

package table6

// Notes that several rules share.
const (
	noPrefixes = "dnsmasq delegates no prefixes."
	inMessage  = "RFC 9915 §18.3.9 and §18.3.2: the status NoAddrsAvail or NoPrefixAvail is in the IA. " +
		"dnsmasq puts the status at the top level of the message, as RFC 3315 did, and delegates no prefixes."
	noBinding = "RFC 9915 §18.3.4 allows the server to create a new lease or to answer NoBinding if an " +
		"unknown lease is renewed. Some clients never recover from NoBinding. dnsmasq delegates no prefixes."
)

// notes explain which server is right where servers differ. The key is the vector's first rule or its title.
var notes = map[string]string{
	"V6-002": "RFC 9915 §16: a server should not accept unicast messages from clients. RFC 8415 §18.4 " +
		"required the status UseMulticast, which RFC 9915 has made obsolete.",
	"V6-007": "RFC 9915 §16.12: a server discards an INFORMATION-REQUEST with an IA.",
	"V6-009": "RFC 9915 §11.1 limits the length of a client identifier. If a message has two identifiers, " +
		"the server cannot know which one is the client's.",
	"V6-011": "RFC 9915 does not say how to handle malformed messages. We answer the readable parts, " +
		"unless the message is cut off or the client's identity is in doubt.",
	"V6-012": "RFC 9915 has made IA_TA obsolete.",
	"V6-014": "RFC 9915 §19.1.2 sets a limit of 8 hops for relay agents, but no limit for servers.",
	"V6-021": "dnsmasq does not answer clients behind a switch that acts as a relay agent (RFC 6221).",
	"V6-022": "RFC 9915 does not say which link a client is on if its relay agent sets no link address. We " +
		"use the link of the relay agent's own address.",
	"V6-025": "RFC 9915 §13.1: addresses should not be predictable.",
	"V6-030": "ISC dhcpd takes the hardware address from the DUID, but that address may belong to another " +
		"network card. Kea recognizes only hardware addresses that a manufacturer has assigned, and not those " +
		"of virtual machines.",
	"V6-031": "RFC 9915 §18.3.1 allows an ADVERTISE. ISC dhcpd never uses rapid commit; dnsmasq " +
		"delegates no prefixes.",
	"V6-032": "dnsmasq always accepts rapid commit.",
	"V6-033": inMessage,
	"V6-034": noPrefixes,
	"V6-035": "RFC 9915 §18.3.9: the address that the client names is only a hint.",
	"V6-036": "RFC 9915 §18.3.1 lets a server ignore a client for which it has nothing. Another server may " +
		"know the client's link.",
	"V6-037": "RFC 9915 §18.2.1: a client accepts an ADVERTISE with preference 255 at once, and does " +
		"not wait for a server that may offer more.",
	"V6-038": inMessage,
	"V6-040": "RFC 9915 §18.3.2 lets the server choose its answer if the requested address is taken. A " +
		"client that gets another address does not have to start again.",
	"V6-041": "RFC 9915 §18.3.2: the status NotOnLink is sent in the IA.",
	"V6-042": inMessage,
	"V6-043": noPrefixes,
	"V6-044": noPrefixes + " ISC dhcpd may advertise one prefix twice, but does not lease it twice.",
	"V6-046": noPrefixes,
	"V6-047": "RFC 9915 §21.4: a client whose T1 and T2 are infinite never renews. dnsmasq has no " +
		"setting for the preferred lifetime.",
	"V6-052": "RFC 9915 §18.3.3: a server that cannot check the addresses of a CONFIRM does not answer.",
	"V6-060": noPrefixes,
	"V6-061": noBinding,
	"V6-062": noBinding,
	"V6-064": "RFC 9915 §18.3.4: the status says why the IA has no lease. dnsmasq delegates no prefixes.",
	"V6-070": noPrefixes,
	"V6-071": "RFC 9915 §18.3.5: an address of another link is returned with lifetimes of 0.",
	"V6-073": "RFC 9915 §18.3.5 requires an answer to a REBIND of an unknown lease only if the server " +
		"knows that the address is wrong for this link. Another server may have leased the address.",
	"V6-081 RELEASE: Success": "RFC 9915 §18.3.7: the server confirms a RELEASE with Success.",
	"V6-081": "RFC 9915 lets the server choose the address after a RELEASE. A returning client is easier " +
		"to recognize if it keeps its old address.",
	"V6-082": "RFC 9915 §18.3.7: the reply to a RELEASE has the status Success, and NoBinding only in the " +
		"unknown IA.",
	"V6-083": "RFC 9915 §18.3.7: a client can release only the leases of its own IAs.",
	"V6-084": "RFC 9915 §18.3.8: a declined address is in use by another device. If the address is " +
		"assigned again, the client declines it again.",
	"V6-092": "ISC dhcpd and dnsmasq do not support other source ports of relay agents (RFC 8357).",
	"V6-093": "RFC 9915 §19.3 requires servers to return the interface-id, and RFC 4994 requires them to " +
		"return the options that the relay agent lists. dnsmasq also returns unlisted options.",
	"V6-094": "RFC 9915 §19.3 requires servers to return the interface-id, and RFC 4994 requires them to " +
		"return the options that the relay agent lists. dnsmasq also returns unlisted options.",
	"V6-080": "RFC 9915 §21.23: only a reply to an INFORMATION-REQUEST contains the refresh time, and " +
		"clients have to request that option.",
	"V6-085": noPrefixes,
	"V6-100": "RFC 8168 §3.2: the server uses the nearest available prefix length. ISC dhcpd looks only for " +
		"an exact match, and Kea ignores the hint. dnsmasq delegates no prefixes.",
	"V6-101": noPrefixes,
	"V6-102": "ISC dhcpd has no setting for excluding a router's uplink from its delegated prefix (RFC " +
		"6603). dnsmasq delegates no prefixes.",
	"V6-103": "The RFCs do not specify the order of options. A duplicate option may be mistaken for " +
		"two values.",
}
