package rehearse

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"port67/ops/importer"
)

// unheard adds the messages of a client that starts, without the answers.
func (s *site) unheard(n int, a string) {
	s.pass(time.Millisecond)
	s.send(discover, n, "0.0.0.0")
	s.send(request, n, "0.0.0.0", addrOpt(50, a), addrOpt(54, s.server))
}

func TestMove_ClientsWithoutAnswersAreNotChecked(t *testing.T) {
	for name, c := range map[string]struct {
		leases []importer.Lease
		play   func(*site)
		want   string
	}{
		"no answer at all": {nil, func(s *site) { s.unheard(2, "10.67.1.2") }, "1 could not be checked"},
		"a renewal":        {nil, func(s *site) { s.send(request, 2, "10.67.1.2") }, "1 could not be checked"},
		"known from the lease file": {
			[]importer.Lease{leaseOf(2, "10.67.1.2", -5)}, func(s *site) { s.unheard(2, "10.67.1.2") },
			"1 could not be checked",
		},
		"only the system is answered": {nil, func(s *site) {
			s.sent = opt(60, "PXEClient")
			s.unheard(2, "10.67.1.2")
			s.sent = nil
			s.renew(2, "10.67.1.2")
		}, "1 could not be checked"},
		"a server that was not recognized": {nil, func(s *site) {
			s.server = "192.168.1.1"
			s.renew(2, "192.168.1.7")
		}, "1 could not be checked"},
		"a server that stays": {nil, func(s *site) {
			s.Servers, s.server = []netip.Addr{addr(s.server)}, "192.168.1.1"
			s.renew(2, "192.168.1.7")
		}, ""},
		"served by neither": {nil, func(s *site) {
			s.relay = "10.99.0.1"
			s.send(discover, 2, "0.0.0.0")
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, c.leases)
			s.boot(1, "10.67.1.1")
			c.play(s)
			s.pass(time.Minute)
			s.server = "10.67.0.2"
			s.renew(1, "10.67.1.1")
			if c.want == "" {
				s.want("1 client: 1 keeps its address and settings.")
			} else {
				s.want("2 clients: 1 keeps its address and settings, " + c.want + ".")
			}
		})
	}
}

func TestMove_FirstLeaseOfAFailoverPair(t *testing.T) {
	const same, other = "3 clients: 3 keep their address and settings.", "3 clients: 2 keep their address and settings, " +
		"1 gets another lease time."
	for _, c := range []struct {
		pair          Pair
		third         uint32
		edit, summary string
		groups        []string
	}{
		{Pair{true, 600}, 571, "1h", same, nil}, // The remainder of a first lease.
		{Pair{true, 600}, 1800, "1h", other, []string{"1 other_value lease 30m>1h"}},
		{Pair{true, 0}, 600, "1h", same, nil},
		{Pair{true, 0}, 1800, "1h", other, []string{"1 other_value lease 30m>1h"}},
		{
			Pair{true, 600}, 600, "2h", "3 clients: 0 keep their address and settings, 3 get another lease time.",
			[]string{"3 other_value lease 1h>2h"},
		},
		{
			Pair{true, 600}, 600, "10m", "3 clients: 0 keep their address and settings, 3 get another lease time.",
			[]string{"3 other_value lease 1h>10m"},
		},
	} {
		s := newSite(t, nil, "1h", c.edit)
		s.Pair, s.seconds = c.pair, 600
		s.boot(1, "10.67.1.1")
		s.boot(2, "10.67.1.2")
		s.seconds = c.third
		s.boot(3, "10.67.1.3")
		s.want(c.summary, c.groups...)
	}
}

func TestReadPair(t *testing.T) {
	for files, want := range map[[2]string]Pair{
		{"# failover peer \"p\" { mclt 60; }", ""}:                               {},
		{"failover peer \"p\" {\n # mclt 5;\n primary; mclt\t1800 ; }", ""}:      {true, 1800},
		{"failover peer \"p\" { secondary; }", ""}:                               {true, 0},
		{"failover peer p { secondary; }", "failover peer p state { mclt 90; }"}: {true, 90},
	} {
		open := func(name string) ([]byte, error) {
			return []byte(map[string]string{"conf": files[0], "leases": files[1]}[name]), os.ErrNotExist
		}
		report := importer.Report{Entries: []importer.Entry{{File: "conf"}}}
		if got := ReadPair(&report, []string{"leases"}, open); got != want {
			t.Errorf("%q: got %v, want %v", files, got, want)
		}
	}
}

// One mistake in many subnets is one group, and the largest group is first.
func TestMove_GroupsByCause(t *testing.T) {
	var subnets strings.Builder
	for n := range 125 {
		fmt.Fprintf(&subnets, "  - {prefix: 10.%d.0.0/16, pools: [10.%[1]d.0.100-10.%[1]d.0.199]}\n", 100+n)
	}
	s := newSite(t, nil, "subnets:\n", "subnets:\n"+subnets.String(), "domain-name-servers", "ntp-servers")
	for n := range 600 {
		s.relay, s.sent, s.told = "10.68.0.1", opt(55, "\x0c"), nil
		a := fmt.Sprintf("10.68.%d.%d", 1+n/200, 1+n%200)
		if n < 250 {
			s.relay, a = fmt.Sprintf("10.%d.0.1", 100+n/2), fmt.Sprintf("10.%d.0.%d", 100+n/2, 10+n%2)
		} else {
			s.told = opt(12, "myhost-"+strings.ReplaceAll(a, ".", "-"))
		}
		s.boot(n+256, a)
	}
	r, _ := s.Finish()
	noticed, _ := r.Groups()
	got := ""
	for _, g := range noticed {
		got += g.Title() + ". " + g.Why + " " + g.Remedy + "\n"
	}
	const want = "600 clients get no DNS server. The configuration does not set domain-name-servers for the client. " +
		"To keep the value, set domain-name-servers to 10.67.0.53.\n" +
		"350 clients get no option host-name. The old server makes a name from the address, and Port67 does not. " +
		"The group has 350 different values. If the client needs the name, add a reservation with hostname.\n" +
		"250 clients get another address. The address is in no pool of subnet 10.100.0.0/16, and is not reserved. " +
		"The group has 125 subnets: 10.100.0.0/16, 10.101.0.0/16, 10.102.0.0/16 and 122 more. " +
		"Enlarge the pool so that it contains the address, or reserve the address for the client.\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestMove_WhatFirmwareNeeds(t *testing.T) {
	const http, pxe, url = "HTTPClient:Arch:00016", "PXEClient:Arch:00007", "http://example.org/a.efi"
	for _, c := range []struct{ class, told, ours, want string }{
		{http, "", "", ""},
		{http, string(opt(67, url)) + string(opt(60, "HTTPClient")), "boot-file-name: " + url, ""},
		{http, string(opt(67, url)), "boot-file-name: " + url, "vendor-class-identifier >HTTPClient"},
		{pxe, string(opt(60, pxe)), "", "vendor-class-identifier " + pxe + ">"},
		{pxe, string(opt(67, "a.efi")), "boot-file-name: a.efi", "next-server 10.67.0.2>"},
		{pxe, string(opt(67, "a.efi")), "boot-file-name: a.efi\nnext-server: 10.67.0.2", ""},
	} {
		s := newSite(t, nil, "classes:\n", c.ours+"\nclasses:\n")
		s.sent, s.told = opt(60, c.class), []byte(c.told)
		s.boot(1, "10.67.1.1")
		r, _ := s.Finish()
		noticed, _ := r.Groups()
		got := ""
		for _, g := range noticed {
			got += g.What + " " + g.Before + ">" + g.After
			t.Log(g.Why, g.Remedy)
		}
		if got != c.want {
			t.Errorf("%s, told %q, with %q: got %q, want %q", c.class, c.told, c.ours, got, c.want)
		}
	}
}
