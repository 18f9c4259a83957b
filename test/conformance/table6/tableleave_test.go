package table6

import (
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/conformance"
)

// leaving tests RELEASE and DECLINE (rows V6-081 to V6-085).
func leaving() []Vector {
	return []Vector{
		vector("V6-081", "RELEASE: Success", bound(asking(na1.ask(), pd1.ask())), release(again).want(reply(), na1.done(), pd1.done())),
		vector("V6-081", "RELEASE, then SOLICIT: the same address", bound(asking(na1.ask())), release(again).want(reply()),
			solicit(na1.ask()).want(advertise(), na1.gets(na1.had))),
		vector("V6-082", "RELEASE of an unknown lease: NoBinding in the IA, Success for the message", release(na1.ask(own(0))).
			want(reply(), na1.status(iana.StatusNoBinding))),
		vector("V6-082", "RELEASE of two IAs, one unknown: NoBinding in that one", bound(asking(na1.ask())),
			release(again, na2.ask(own(1))).want(reply(), na1.done(), na2.status(iana.StatusNoBinding))),
		vector("V6-083", "RELEASE of another client's address: that client keeps it", bound(asking(na1.ask())),
			release(na1.ask(of(0, na1.had))).client(1).want(reply(), na1.status(iana.StatusNoBinding)),
			solicit(na1.ask(of(0, na1.had))).client(2).want(advertise(), na1.getsNot(of(0, na1.had)))),
		vector("V6-084", "DECLINE: Success, and no client gets the address", bound(asking(na1.ask())), decline(again).want(reply(), na1.done()),
			solicit(na1.ask(na1.had)).want(advertise(), na1.in(lan), na1.getsNot(na1.had)),
			solicit(na1.ask(of(0, na1.had))).client(1).want(advertise(), na1.in(lan))),
		vector("V6-084", "DECLINE of another client's address: NoBinding, and that client keeps it", bound(asking(na1.ask())),
			decline(na1.ask(of(0, na1.had))).client(1).want(reply(), na1.status(iana.StatusNoBinding)),
			renew(again).want(reply(), na1.gets(na1.had))),
		vector("V6-084", "DECLINE of an unknown lease: NoBinding in the IA", decline(na1.ask(own(0))).
			want(reply(), na1.status(iana.StatusNoBinding))),
		vector("V6-085", "DECLINE of a prefix: the router keeps it", bound(asking(na1.ask(), pd1.ask())), decline(again).want(reply(), pd1.absent()),
			renew(pd1.ask(pd1.had)).want(reply(), pd1.gets(pd1.had))),
	}
}

// relaying tests replies to relay agents (rows V6-014 and V6-090 to V6-097).
func relaying() []Vector {
	id := func(s string) dhcpv6.Option { return dhcpv6.OptInterfaceID([]byte(s)) }
	remote := raw(dhcpv6.OptionRemoteID, 0, 0, 0, 9, 'a')
	subscriber := raw(dhcpv6.OptionRelayAgentSubscriberID, 'b')
	deep := func(n int) []Edit {
		out := []Edit{na1.ask(), by("2001:db8:68::1")}
		for range n - 1 {
			out = append(out, by("2001:db8:6a::1"))
		}
		return out
	}
	return []Vector{
		vector("V6-014", "9 relay agents: ADVERTISE", solicit(deep(9)...).want(advertise(), na1.in(far), home())),
		vector("V6-014", "32 relay agents: ADVERTISE", solicit(deep(32)...).want(advertise(), na1.in(far), home())),
		vector("V6-014", "33 relay agents: silence", solicit(deep(33)...).silent()),
		vector("V6-090", "three relay agents: back the same way", solicit(na1.ask(), by("2001:db8:68::1", id("a")), by("2001:db8:6a::1"),
			by("2001:db8:6b::1", id("c"))).want(advertise(), home(), through("18", "", "18"))),
		vector("V6-090", "REQUEST and RENEW through two relay agents: an address, and the same again",
			bound(asking(na1.ask()), by("2001:db8:68::1"), by("2001:db8:6a::1")),
			renew(again, by("2001:db8:68::1"), by("2001:db8:6a::1")).want(reply(), na1.gets(na1.had), home())),
		vector("V6-091", "an interface-id: it comes back", solicit(na1.ask(), by("2001:db8:68::1", id("ge-0/0/7"))).
			want(advertise(), through("18"), home())),
		vector("V6-092", "the relay agent says that it has a port of its own: to that port", solicit(na1.ask(),
			by("2001:db8:68::1", dhcpv6.OptRelayPort(0)), fromPort(40547)).want(advertise(), at(40547), through("135"))),
		vector("V6-092", "a relay agent behind another has a port of its own: the port is returned to the other", solicit(na1.ask(),
			by("2001:db8:68::1"), by("2001:db8:6a::1", dhcpv6.OptRelayPort(40547))).want(advertise(), through("", "135"))),
		vector("V6-093", "a relay agent asks for its remote-id: it comes back", solicit(na1.ask(),
			by("2001:db8:68::1", id("a"), remote, subscriber, raw(dhcpv6.OptionEchoRequest, 0, 37))).
			want(advertise(), through("18 37"))),
		vector("V6-094", "remote-id, subscriber-id and hardware address: they do not come back", solicit(na1.ask(),
			by("2001:db8:68::1", remote, subscriber, cardSaid(2, 0x67, 0, 0, 0, 1))).want(advertise(), through(""))),
		vector("V6-099", "a reservation for the hardware address of a relayed client: that address", solicit(na1.ask(),
			by("2001:db8:68::1", cardSaid(2, 0x67, 0xff, 0, 0, 3))).want(advertise(), na1.gets(is("2001:db8:68::103")))),
		vector("V6-097", "a relay agent without a message: silence", solicit(na1.ask(), by("2001:db8:68::1"), octets(func(b []byte) []byte {
			return b[:34]
		})).silent()),
		vector("V6-097", "a relay agent with two messages: silence", solicit(na1.ask(), by("2001:db8:68::1"), octets(func(b []byte) []byte {
			return append(b, b[34:]...)
		})).silent()).only(conformance.Ours),
	}
}

// informing tests INFORMATION-REQUEST and options (rows V6-080 and V6-103 to V6-106).
func informing() []Vector {
	name := func(s string) []byte {
		var b []byte
		for label := range strings.SplitSeq(s, ".") {
			b = append(append(b, byte(len(label))), label...)
		}
		return append(b, 0)
	}
	return []Vector{
		vector("V6-080", "options that are asked for: these", inform(oro(23, 24)).want(reply(), has(23, nameServer...), order(23, 24))),
		vector("V6-080", "nothing is asked for: no option", inform(without(dhcpv6.OptionORO)).want(reply(), order())),
		vector("V6-080", "the refresh time is asked for: option 32", inform(oro(32)).want(reply(), has(32, 0, 0, 0x1c, 0x20))),
		vector("V6-080", "the refresh time in a SOLICIT: no option 32", solicit(na1.ask(), oro(32, 23)).want(advertise(), order(23))),
		vector("V6-080", "INF_MAX_RT is asked for: option 83", inform(oro(83)).want(reply(), has(83, 0, 0, 0x1c, 0x20))),
		vector("V6-080", "relayed: the options of that link", inform(oro(24), by("2001:db8:68::1")).
			want(reply(), has(24, name("far.example.org")...), home())),
		vector("V6-103", "options in any order, one twice: in that order, each once", inform(oro(31, 24, 23, 31)).
			want(reply(), order(31, 24, 23))),
		vector("V6-103", "options in an ADVERTISE and a REPLY: as asked", solicit(na1.ask(), oro(24, 23)).want(advertise(), order(24, 23)),
			request(again, oro(24, 23)).want(reply(), order(24, 23))),
		vector("V6-106", "a domain name: not compressed, with its root", inform(oro(24)).want(reply(), has(24, name("example.org")...))),
	}
}
