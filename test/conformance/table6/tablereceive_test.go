package table6

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
)

// The links of the network, and their prefix pools.
const (
	lan        = "2001:db8:67::/64"
	lanRouters = "2001:db8:1000::/36"
	far        = "2001:db8:68::/64"
	quick      = "2001:db8:6a::/64"
)

// nameServer is option 23 of the network.
var nameServer = netip.MustParseAddr("2001:db8:67::53").AsSlice()

// table returns all vectors.
func table() []Vector {
	return slices.Concat(reception(), identifiers(), links(), soliciting(), requesting(), delegating(), confirming(),
		renewing(), rebinding(), leaving(), relaying(), informing())
}

// reception tests which messages are answered (rows V6-001 to V6-016).
func reception() []Vector {
	long := bytes.Repeat([]byte{7}, 128)
	return []Vector{
		vector("V6-001", "SOLICIT to ff02::1:2: ADVERTISE", solicit(na1.ask()).want(advertise(), na1.in(lan), at(546))),
		vector("V6-002", "REQUEST to the server's address: silence", solicit(na1.ask()).want(advertise()).before(),
			request(again, unicast(own(0))).silent()),
		vector("V6-002", "RENEW to the server's address: silence", bound(asking(na1.ask())),
			renew(again, unicast(na1.had)).silent()),
		vector("V6-002", "INFORMATION-REQUEST to the server's address: silence", inform(unicast(own(0))).silent()),
		vector("V6-003", "relayed to the server's address: ADVERTISE", solicit(na1.ask(), by("2001:db8:68::1")).
			want(advertise(), na1.in(far), at(547))),
		vector("V6-004", "an ADVERTISE from a client: silence", says(dhcpv6.MessageTypeAdvertise, na1.ask()).silent()),
		vector("V6-004", "a REPLY from a client: silence", says(dhcpv6.MessageTypeReply, na1.ask()).silent()),
		vector("V6-004", "a RECONFIGURE from a client: silence", says(dhcpv6.MessageTypeReconfigure).silent()),
		vector("V6-004", "a RELAY-REPL from a client: silence", says(dhcpv6.MessageTypeRelayReply).silent()),
		vector("V6-004", "message type 200: silence", says(200, na1.ask()).silent()),
		vector("V6-009", "a client identifier of 2 octets: silence", solicit(na1.ask(), duid(0, 3)).silent()),
		vector("V6-009", "a client identifier of 130 octets: ADVERTISE", solicit(na1.ask(), duid(append([]byte{0, 9}, long...)...)).
			want(advertise(), na1.in(lan))),
		vector("V6-009", "a client identifier of 131 octets: silence",
			solicit(na1.ask(), duid(append([]byte{0, 9, 1}, long...)...)).silent()),
		vector("V6-009", "two client identifiers: silence", solicit(na1.ask(), opt(1, 0, 3, 0, 1, 2, 0x67, 0, 0, 0, 9)).silent()),
		vector("V6-010", "a DUID of an unknown type: ADVERTISE", solicit(na1.ask(), duid(0x67, 0x67, 1, 2, 3)).
			want(advertise(), na1.in(lan), has(1, 0x67, 0x67, 1, 2, 3))),
		vector("V6-011", "the last option is cut off: silence", solicit(na1.ask(), opt(0xfff0, 1, 2, 3, 4), octets(func(b []byte) []byte {
			return b[:len(b)-2]
		})).silent()),
		vector("V6-011", "three octets: silence", solicit(octets(func(b []byte) []byte { return b[:3] })).silent()),
		vector("V6-011", "an address of 4 octets in one IA: the other IA gets its address", solicit(
			opt(3, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 5, 0, 4, 0x20, 1, 0xd, 0xb8), na2.ask()).
			want(advertise(), na1.absent(), na2.in(lan))),
		vector("V6-011", "an IA of 8 octets: the other IA gets its prefix", solicit(opt(3, 0, 0, 0, 1, 0, 0, 0, 0), pd1.ask()).
			want(advertise(), na1.absent(), pd1.in(lanRouters, 56))),
		vector("V6-011", "a prefix of length 200 in one IA: the other IA gets its address", solicit(na1.ask(),
			opt(25, append([]byte{0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 26, 0, 25, 0, 0, 0, 0, 0, 0, 0, 0, 200}, make([]byte, 16)...)...)).
			want(advertise(), na1.in(lan), pd1.absent())),
		vector("V6-011", "an elapsed time of one octet: ADVERTISE", solicit(na1.ask(), without(8), opt(8, 1)).
			want(advertise(), na1.in(lan))),
		vector("V6-011", "a request list of three octets: its first option", inform(opt(6, 0, 23, 0)).
			want(reply(), has(23, nameServer...))),
		vector("V6-012", "an IA_TA in addition to an IA_NA: ignored", solicit(na1.ask(), opt(4, 0, 0, 0, 1)).
			want(advertise(), na1.in(lan), none(4))),
		vector("V6-013", "no elapsed time: ADVERTISE", solicit(na1.ask(), without(8)).want(advertise(), na1.in(lan))),
		vector("V6-013", "a client that has been trying for a minute: ADVERTISE", solicit(na1.ask(), trying(time.Minute)).
			want(advertise(), na1.in(lan))),
		vector("V6-015", "from port 40000: ADVERTISE to port 546", solicit(na1.ask(), fromPort(40000)).want(advertise(), at(546))),
		vector("V6-015", "a relay agent from port 40000: ADVERTISE to port 547", solicit(na1.ask(), by("2001:db8:68::1"), fromPort(40000)).
			want(advertise(), at(547))),
		vector("V6-016", "an unknown option: ADVERTISE", solicit(na1.ask(), opt(0xfff0, 1, 2, 3)).want(advertise(), na1.in(lan))),
	}
}

// identifiers tests which messages need a client or server identifier (rows V6-005 to V6-008).
func identifiers() []Vector {
	const client, server = dhcpv6.OptionClientID, dhcpv6.OptionServerID
	var out []Vector
	for _, m := range []struct {
		name string
		make func(e ...Edit) Step
	}{{"SOLICIT", solicit}, {"CONFIRM", confirm}, {"REBIND", rebind}} {
		out = append(out,
			vector("V6-005", m.name+" without client identifier: silence", m.make(na1.ask(own(0)), without(client)).silent()),
			vector("V6-005", m.name+" with the identifier of the server: silence", m.make(na1.ask(own(0)), toOurs).silent()))
	}
	for _, m := range []struct {
		name string
		make func(e ...Edit) Step
	}{{"REQUEST", request}, {"RENEW", renew}, {"RELEASE", release}, {"DECLINE", decline}} {
		begin := bound(asking(na1.ask()))
		keeps := renew(again).want(reply(), na1.gets(na1.had))
		out = append(out,
			vector("V6-006", m.name+" without client identifier: silence", begin, m.make(again, without(client)).silent(), keeps),
			vector("V6-006", m.name+" without server identifier: silence", begin, m.make(again, without(server)).silent(), keeps),
			vector("V6-006", m.name+" for another server: silence", begin, m.make(again, to(stranger...)).silent(), keeps))
	}
	return append(out,
		vector("V6-007", "INFORMATION-REQUEST with an IA: silence", inform(na1.ask()).silent()),
		vector("V6-007", "INFORMATION-REQUEST for another server: silence", inform(to(stranger...)).silent()),
		vector("V6-007", "INFORMATION-REQUEST for this server: REPLY", inform(toOurs, oro(23)).want(reply(), has(23, nameServer...))),
		vector("V6-008", "INFORMATION-REQUEST without client identifier: REPLY", inform(without(client), oro(23)).
			want(reply(), has(23, nameServer...), none(1))))
}

// links tests how the client's link is determined (rows V6-020 to V6-025).
func links() []Vector {
	return []Vector{
		vector("V6-020", "direct: an address of the interface's link", solicit(na1.ask()).want(advertise(), na1.in(lan))),
		vector("V6-021", "relayed: an address of the link address", solicit(na1.ask(), by("2001:db8:68::1")).
			want(advertise(), na1.in(far))),
		vector("V6-021", "two relay agents: the link of the one nearest to the client",
			solicit(na1.ask(), by("2001:db8:68::1"), by("2001:db8:6a::1")).want(advertise(), na1.in(far))),
		vector("V6-021", "a switch behind a relay agent: the link of the relay agent",
			solicit(na1.ask(), byItself(), by("2001:db8:68::1")).want(advertise(), na1.in(far))),
		vector("V6-021", "a switch on the server's link: an address of that link",
			solicit(na1.ask(), byItself(dhcpv6.OptInterfaceID([]byte("ge-0/0/7")))).
				want(advertise(), na1.in(lan), through("18"), at(547))),
		vector("V6-022", "a relay agent without link address: the link of its own address",
			solicit(na1.ask(), by("::")).want(advertise(), na1.in(lan))),
		vector("V6-023", "two subnets on one link, the first without pool: an address of the second",
			solicit(na1.ask(), by("2001:db8:6c::1")).want(advertise(), na1.in("2001:db8:6d::/64"))),
		vector("V6-025", "two clients: their addresses are not neighbours", solicit(na1.ask()).want(advertise(), na1.in(lan)),
			solicit(na1.ask()).client(1).want(advertise(), na1.in(lan), apart(0, na1))),
		vector("V6-036", "relayed from an unknown link: silence", solicit(na1.ask(), by("2001:db8:ff::1")).silent()),
	}
}
