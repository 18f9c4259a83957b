package change

import (
	"net/netip"
	"strings"
	"testing"

	"port67/storage/reservation"
)

func TestRehearse_ValuesThatNoMessageShows(t *testing.T) {
	s := newHall(t, "", "")
	s.boot(1, here)
	s.wantHeadlines(
		"snp.efi>x", oneUnshown, "board.itb>x", oneUnshown, "0.63>0.64", oneUnshown, "'loader'>'laoder'", oneUnshown,
		", {value: snp.efi, classes: [pxe-uefi-x64]}>", oneUnshown,
		"subnets:>deny: [pxe]\nsubnets:", oneUnshown,
		"menu.ipxe, classes: [ipxe]>snp.efi, classes: [pxe-uefi-x64]>snp.efi, classes: [pxe-uefi-x64]>"+
			"menu.ipxe, classes: [ipxe]", oneUnshown,
		"68.1.9],>68.1.9], next-server: 10.68.0.9,", oneUnshown,
		"#class>- {name: phones, test: 'false', ignore: on}", oneUnshown,
		// Ordinary edits
		"68.0.53>68.0.54", oneKeeps, "67.1.9>67.1.99", oneKeeps,
		"67.0.53>67.0.54", "1 client: 0 keep, 1 gets another DNS server.",
		"67.0.9>67.0.8", "1 client: 0 keep, 1 gets another next server.",
		"1h>2h", "1 client: 0 keep, 1 gets another lease time.",
		"[ipxe]}>[ipxe]}, {value: arm.efi, classes: [pxe-uefi-arm64]}", oneKeeps,
		"#class>- {name: phones, test: 'false', lease: {default: 9h}}", oneKeeps,
		"subnets:>subnets:\n  - {prefix: 10.69.0.0/16, boot-file-name: new.efi}", oneKeeps)
}

func TestRehearse_TemplatesThatNoMessageShows(t *testing.T) {
	s := newHall(t, "", "")
	s = newSite(t, siteYAML, strings.NewReplacer("value: menu.ipxe", `template: "{{hardware}}.ipxe"`,
		"68.1.9],", "68.1.9], next-server: node,").Replace(s.text))
	s.boot(1, here)
	s.wantHeadlines("}}.ipxe>}}.ipex", oneUnshown, "server: node>server: 10.68.0.9", oneUnshown,
		"67.1.9>67.1.99", oneKeeps)
}

func TestRehearse_ReservedHostsThatNoNodeHasHeard(t *testing.T) {
	const moves, loses = "2 clients: 1 keeps, 1 gets another address.", "2 clients: 1 keeps, 1 gets no address."
	const keep = "2 clients: 2 keep."
	for _, who := range []string{
		"hardware: '02:67:00:00:00:09'", "client-id: 'text:nine'", "duid: '00:03:00:01:02:67:00:00:00:09'",
		"circuit-id: 'text:port9'",
	} {
		host := "{" + who + ", address: 10.67.9.9, boot-file-name: own.efi, options: {ntp-servers: [10.9.9.9]}}"
		s := newHall(t, host, "")
		s.boot(1, here)
		s.wantHeadlines(host+">", moves, "67.9.9>67.9.8", moves, "67.1.9>67.1.99", keep, "68.0.53>68.0.54", keep,
			"10.9.9.9>10.9.9.8", "2 clients: 1 keeps, 1 gets another value of option ntp-servers.",
			"{ntp->{time-servers: [10.9.9.9], ntp-", keep,
			"own.efi>x", "2 clients: 1 keeps, 1 gets another boot file.",
			"#class>- {name: phones, test: 'false', lease: {default: 9h}}", "2 clients: 1 keeps, 1 could not be checked.")
	}
	for _, who := range []string{"hardware: '02:67:00:00:00:09'", "duid: '00:03:00:01:02:67:00:00:00:09'"} {
		host := "{" + who + ", address: '2001:db8:67::9'}"
		s := newHall(t, "", host)
		s.boot(1, here)
		s.wantHeadlines(host+">", loses, "db8::53>db8::54", "2 clients: 1 keeps, 1 gets another DNS server.",
			"67.1.9>67.1.99", keep)
	}
	s := newHall(t, "{class: boards, address: 10.67.9.9}", "")
	s.boot(1, here)
	s.wantHeadlines("67.9.9>67.9.8", "2 clients: 1 keeps, 1 could not be checked.", "67.1.9>67.1.99", oneKeeps)

	s = newHall(t, "{hardware: ['02:67:00:00:00:01', '02:67:00:00:00:09'], address: 10.67.9.9}", "")
	s.boot(1, here)
	s.wantHeadlines("67.1.9>67.1.99", oneKeeps, ", '02:67:00:00:00:09'>", moves)
}

func TestRehearse_UnheardHostsOutsideOfSubnets(t *testing.T) {
	const listed = "reservations: [{hardware: '02:67:00:00:00:08'}]\n"
	s := newHall(t, "", "")
	s = newSite(t, siteYAML, listed+s.text)
	s.node.View().Reservations().SetCounters(1, 1)
	s.node.View().Reservations().Put(reservation.Record{
		Number: 1, Revision: 1, Subnet: netip.MustParsePrefix("10.68.0.0/16"), Address: netip.MustParseAddr("10.68.9.9"),
		Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}},
	})
	s.wantHeadlines("67.1.9>67.1.99", oneKeeps, listed+">", "2 clients: 1 keeps, 1 could not be checked.",
		"68.0.53>68.0.54", "1 client: 0 keep, 1 gets another DNS server.")
}
