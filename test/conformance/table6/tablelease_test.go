package table6

import (
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/conformance"
)

// Clients with a reservation.
var (
	reserved = duid(0, 3, 0, 1, 2, 0x67, 0xff, 0, 0, 1)
	known    = duid(0, 3, 0, 1, 2, 0x67, 0xff, 0, 0, 4)
)

// soliciting tests SOLICIT (rows V6-030 to V6-038).
func soliciting() []Vector {
	return []Vector{
		vector("V6-030", "an IA_NA: what is offered is what a REQUEST gets", solicit(na1.ask()).want(advertise(), na1.in(lan)),
			request(again).want(reply(), na1.gets(na1.had))),
		vector("V6-030", "a free address is named: that one", solicit(na1.ask(own(0))).want(advertise(), na1.gets(own(0)))),
		vector("V6-030", "the address of another client is named: another one", bound(asking(na1.ask())),
			solicit(na1.ask(of(0, na1.had))).client(1).want(advertise(), na1.in(lan), na1.getsNot(of(0, na1.had)))),
		vector("V6-030", "a client that has an address: the same one", bound(asking(na1.ask())),
			solicit(na1.ask()).want(advertise(), na1.gets(na1.had))),
		vector("V6-030", "reserved for a DUID: that address", solicit(na1.ask(), reserved).
			want(advertise(), na1.gets(is("2001:db8:67::101")))),
		vector("V6-030", "reserved for a network card: that address", solicit(na1.ask(), card(2, 0x67, 0xff, 0, 0, 2)).
			want(advertise(), na1.gets(is("2001:db8:67::102")))),
		vector("V6-030", "two IA_NA: two addresses", solicit(na1.ask(), na2.ask()).
			want(advertise(), na1.in(lan), na2.in(lan), differ(na1, na2))),
		vector("V6-031", "rapid commit: REPLY, and the lease is there", solicit(na1.ask(), pd1.ask(), rapid(), by("2001:db8:6a::1")).
			want(reply(), has(14), na1.in(quick), pd1.in("2001:db8:5000::/40", 56)),
			renew(again, by("2001:db8:6a::1")).want(reply(), na1.gets(na1.had), pd1.gets(pd1.had))),
		vector("V6-031", "rapid commit is on, but not asked for: ADVERTISE", solicit(na1.ask(), by("2001:db8:6a::1")).
			want(advertise(), none(14), na1.in(quick))),
		vector("V6-032", "rapid commit is asked for, but off: ADVERTISE without option 14", solicit(na1.ask(), rapid()).
			want(advertise(), none(14), na1.in(lan))),
		vector("V6-033 V6-034", "no address for this client: NoAddrsAvail in the IA", solicit(na1.ask(), by("2001:db8:69::1")).
			want(advertise(), na1.status(iana.StatusNoAddrsAvail))),
		vector("V6-033", "an address is reserved for this client on that link: that one", solicit(na1.ask(), known, by("2001:db8:69::1")).
			want(advertise(), na1.gets(is("2001:db8:69::104")))),
		vector("V6-034", "an address, but no prefix: NoPrefixAvail in the IA_PD", solicit(na1.ask(), pd1.ask(), by("2001:db8:6b::1")).
			want(advertise(), na1.in("2001:db8:6b::/64"), pd1.status(iana.StatusNoPrefixAvail))),
		vector("V6-035", "an address of another link is named: only one of this link", solicit(na1.ask(is("2001:db8:68::77"))).
			want(advertise(), na1.in(lan))),
		vector("V6-035", "two addresses of other links are named: only one of this link",
			solicit(na1.ask(is("2001:db8:68::77"), is("2001:db8:ff::77"))).want(advertise(), na1.in(lan))),
		vector("V6-037", "all IAs get something: preference 255", solicit(na1.ask()).want(advertise(), has(7, 255))),
		vector("V6-037", "an IA gets nothing: no preference", solicit(na1.ask(), pd1.ask(), by("2001:db8:6b::1")).
			want(advertise(), none(7))),
		vector("V6-038", "nothing to offer, SOL_MAX_RT asked for: option 82", solicit(na1.ask(), oro(82), by("2001:db8:69::1")).
			want(advertise(), has(82, 0, 0, 0x1c, 0x20))),
	}
}

// requesting tests REQUEST and lifetimes (rows V6-040 to V6-047).
func requesting() []Vector {
	return []Vector{
		vector("V6-040", "without a SOLICIT before it: an address", request(na1.ask()).want(reply(), na1.in(lan))),
		vector("V6-040", "a free address is named: that one", request(na1.ask(own(0))).want(reply(), na1.gets(own(0)))),
		vector("V6-040", "the address of another client: another one", bound(asking(na1.ask())),
			request(na1.ask(of(0, na1.had))).client(1).want(reply(), na1.in(lan), na1.getsNot(of(0, na1.had)))),
		vector("V6-041", "an address of another link: NotOnLink in the IA", request(na1.ask(is("2001:db8:68::77"))).
			want(reply(), na1.status(iana.StatusNotOnLink))),
		vector("V6-041", "an address of another link in one of two IAs: the other gets its address",
			request(na1.ask(is("2001:db8:68::77")), na2.ask()).
				want(reply(), na1.status(iana.StatusNotOnLink), na2.in(lan))),
		vector("V6-042", "nothing for this client: NoAddrsAvail in the IA", request(na1.ask(), by("2001:db8:69::1")).
			want(reply(), na1.status(iana.StatusNoAddrsAvail))),
		vector("V6-042", "no prefix: NoPrefixAvail in the IA_PD", request(na1.ask(), pd1.ask(), by("2001:db8:6b::1")).
			want(reply(), na1.in("2001:db8:6b::/64"), pd1.status(iana.StatusNoPrefixAvail))),
		vector("V6-043", "the same REQUEST again: the same leases", bound(asking(na1.ask(), pd1.ask())),
			request(again).want(reply(), na1.gets(na1.had), pd1.gets(pd1.had))),
		vector("V6-044", "an IA_NA and an IA_PD with one IAID: both served", bound(asking(na1.ask(), pd1.ask())),
			renew(again).want(reply(), na1.in(lan), pd1.in(lanRouters, 56))),
		vector("V6-044", "two IA_NA and two IA_PD: four leases", solicit(na1.ask(), na2.ask(), pd1.ask(), pd2.ask()).
			want(advertise(), differ(na1, na2), differ(pd1, pd2)),
			request(again).want(reply(), na1.in(lan), na2.in(lan), pd1.in(lanRouters), pd2.in(lanRouters), differ(na1, na2), differ(pd1, pd2))),
		vector("V6-046", "an IA_NA and an IA_PD: the same T1 and T2", solicit(na1.ask(), pd1.ask()).
			want(advertise(), na1.in(lan), pd1.in(lanRouters), sameTimers())),
		vector("V6-046", "an IA_NA is added to an IA_PD: the same T1 and T2", bound(asking(pd1.ask())), passes(10*time.Minute),
			renew(again, na1.ask()).want(reply(), na1.in(lan), pd1.gets(pd1.had), sameTimers())).only(conformance.InProcess),
		vector("V6-047", "an hour, half of it preferred: T1 and T2 by the preferred lifetime", solicit(na1.ask()).
			want(advertise(), na1.times(1800, 3600, 900, 1440))),
		vector("V6-047", "an infinite lease: both lifetimes, T1 and T2 are infinite", solicit(na1.ask(), by("2001:db8:6e::1")).
			want(advertise(), na1.times(^uint32(0), ^uint32(0), ^uint32(0), ^uint32(0)))),
	}
}

// delegating tests prefix delegation (rows V6-100 to V6-102).
func delegating() []Vector {
	return []Vector{
		vector("V6-100", "a router without a length hint: a /56", solicit(pd1.ask()).want(advertise(), pd1.in(lanRouters, 56))),
		vector("V6-100", "a router that would like a /60: a /60", solicit(pd1.ask(is("::/60"))).
			want(advertise(), pd1.in("2001:db8:2000::/40", 60))),
		vector("V6-100", "a router that would like a /62: a /60", solicit(pd1.ask(is("::/62"))).
			want(advertise(), pd1.in("2001:db8:2000::/40", 60))),
		vector("V6-100", "a router that would like a /48: a /56", solicit(pd1.ask(is("::/48"))).
			want(advertise(), pd1.in(lanRouters, 56))),
		vector("V6-101", "a free prefix is named: that one", solicit(pd1.ask(ownPrefix(0))).
			want(advertise(), pd1.gets(ownPrefix(0))), request(again).want(reply(), pd1.gets(ownPrefix(0)))),
		vector("V6-101", "the prefix of another router is named: another one", bound(asking(pd1.ask())),
			solicit(pd1.ask(of(0, pd1.had))).client(1).want(advertise(), pd1.in(lanRouters, 56), pd1.getsNot(of(0, pd1.had)))),
		vector("V6-101", "a reserved prefix: that one", solicit(pd1.ask(), reserved).
			want(advertise(), pd1.gets(is("2001:db8:1fff:ff00::/56")))),
		vector("V6-102", "option 67 is asked for: the excluded prefix", solicit(pd1.ask(), oro(67)).
			want(advertise(), pd1.excludes(64, 0))),
		vector("V6-102", "a reserved prefix, and option 67 is asked for: the excluded prefix",
			solicit(pd1.ask(), reserved, oro(67)).want(advertise(), pd1.excludes(64, 0))),
		vector("V6-102", "option 67 is not asked for: it is not there", solicit(pd1.ask()).
			want(advertise(), pd1.excludes())),
	}
}

// confirming tests CONFIRM (rows V6-050 to V6-053).
func confirming() []Vector {
	return []Vector{
		vector("V6-050", "addresses of the link: Success", bound(asking(na1.ask())), confirm(again).want(reply(), na1.absent())),
		vector("V6-051", "an address of another link: NotOnLink", bound(asking(na1.ask())), confirm(again, by("2001:db8:68::1")).
			want(told(dhcpv6.MessageTypeReply, iana.StatusNotOnLink))),
		vector("V6-051", "one of two addresses is of another link: NotOnLink",
			confirm(na1.ask(own(0)), na2.ask(is("2001:db8:68::77"))).want(told(dhcpv6.MessageTypeReply, iana.StatusNotOnLink))),
		vector("V6-052", "no address: silence", confirm(na1.ask()).silent()),
		vector("V6-052", "no IA: silence", confirm().silent()),
		vector("V6-052", "an unknown link: silence", confirm(na1.ask(own(0)), by("2001:db8:ff::1")).silent()),
		vector("V6-053", "an address that nobody has: Success, and it stays free", confirm(na1.ask(own(0))).want(reply()),
			solicit(na1.ask(of(0, own(0)))).client(1).want(advertise(), na1.gets(of(0, own(0))))),
	}
}

// renewing tests RENEW (rows V6-060 to V6-064).
func renewing() []Vector {
	return []Vector{
		vector("V6-060", "an address and a prefix: the same ones", bound(asking(na1.ask(), pd1.ask())),
			renew(again).want(reply(), na1.gets(na1.had), pd1.gets(pd1.had))),
		vector("V6-060", "after a quarter of an hour: the full time again", bound(asking(na1.ask())), passes(15*time.Minute),
			renew(again).want(reply(), na1.times(1800, 3600, 900, 1440))).only(conformance.InProcess),
		vector("V6-061", "a client that has moved: its address with lifetime 0, and one of the new link",
			bound(asking(na1.ask())), renew(again, by("2001:db8:68::1")).want(reply(), na1.loses(na1.had), na1.in(far))),
		vector("V6-061", "the address of another client: with lifetime 0, and another one", bound(asking(na1.ask())),
			renew(na1.ask(of(0, na1.had))).client(1).
				want(reply(), na1.loses(of(0, na1.had)), na1.getsNot(of(0, na1.had)))),
		vector("V6-062", "an unknown lease of a free address: granted", renew(na1.ask(own(0))).want(reply(), na1.gets(own(0)))),
		vector("V6-062", "an unknown lease of a free prefix: granted", renew(pd1.ask(ownPrefix(0))).
			want(reply(), pd1.gets(ownPrefix(0)))),
		vector("V6-062", "a host that asks for a prefix, too: both", bound(asking(na1.ask())), renew(again, pd1.ask()).
			want(reply(), na1.gets(na1.had), pd1.in(lanRouters, 56))),
		vector("V6-064", "nothing for this client: NoAddrsAvail in the IA", renew(na1.ask(), by("2001:db8:69::1")).
			want(reply(), na1.status(iana.StatusNoAddrsAvail))),
		vector("V6-064", "no prefix: NoPrefixAvail in the IA_PD", renew(pd1.ask(), by("2001:db8:6b::1")).
			want(reply(), pd1.status(iana.StatusNoPrefixAvail))),
	}
}

// rebinding tests REBIND (rows V6-070 to V6-074).
func rebinding() []Vector {
	return []Vector{
		vector("V6-070", "an address and a prefix: the same ones", bound(asking(na1.ask(), pd1.ask())),
			rebind(again).want(reply(), na1.gets(na1.had), pd1.gets(pd1.had))),
		vector("V6-071", "a client that has moved: its address with lifetime 0", bound(asking(na1.ask())),
			rebind(again, by("2001:db8:68::1")).want(reply(), na1.loses(na1.had))),
		vector("V6-073", "an address of another link, unknown client: silence", rebind(na1.ask(is("2001:db8:68::77"))).silent()),
		vector("V6-073", "the address of another client: silence", bound(asking(na1.ask())),
			rebind(na1.ask(of(0, na1.had))).client(1).silent()),
		vector("V6-074", "an unknown lease of a free address: granted", rebind(na1.ask(own(0))).want(reply(), na1.gets(own(0)))),
	}
}
