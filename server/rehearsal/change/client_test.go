package change

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/lastseen"
)

// remember records m as a node does.
func (s *site) remember(m lastseen.Message) {
	if sub, ok := s.node.View().Config().SubnetOf(m.Leases[0].Addr); ok {
		m.Link = sub.Link.Name
	}
	var q4 dhcp4.Query
	var q6 dhcp6.Query
	if m.IsIPv6() && wire6.ParseInto(&q6, m.Payload) == nil {
		s.seen.Record(lastseen.ClientOf6(&q6), &m)
	} else if wire4.ParseInto(&q4, m.Payload) == nil {
		s.seen.Record(lastseen.ClientOf4(&q4), &m)
	}
}

// boot lets client n get an address through a relay agent, and renew it.
func (s *site) boot(n int, relay string, options ...string) {
	s.Helper()
	s.relay = relay
	offer := s.send(n, "", append([]string{discover, "\x37\x01\x03\x06\x43"}, options...)...)
	if !offer.HasAddress() {
		s.Fatalf("client %d: %v", n, offer.Outcome)
	}
	a := offer.Leases[0].Addr
	options = append([]string{request, "\x37\x01\x03\x06\x43"}, options...)
	s.send(n, "", append(options, ours, "\x32"+string(a.AsSlice()))...)
	s.pass(2 * time.Second)
	s.send(n, a.String(), options...)
	s.pass(2 * time.Second)
}

// headline returns the first line for an edit, from the messages that a node would remember after a restart.
// The line counts the clients of all links.
func (s *site) headline(edit ...string) string {
	s.Helper()
	var file bytes.Buffer
	loaded, o := lastseen.New(100), s.options(edit...)
	if err := s.seen.Save(&file); err != nil || loaded.Load(&file) != nil {
		s.Fatal("the file cannot be written or read", err)
	}
	o.Messages = nil
	for _, m := range loaded.Find(&lastseen.Query{All: true}) {
		o.Messages = append(o.Messages, Message{Message: &m})
	}
	quick, err := Rehearse(o)
	if err != nil {
		s.Fatal(err)
	}
	r := quick
	if len(quick.UntouchedLinks) > 0 {
		o.everyLink = true
		r, _ = Rehearse(o)
	}
	if got, want := findings(quick), findings(r); !slices.Equal(got, want) {
		s.Errorf("%q without the untouched links:\ngot  %q\nwant %q", edit, got, want)
	}
	groups, _ := r.Groups()
	for _, g := range groups {
		if _, err := netip.ParsePrefix(g.Example[strings.LastIndex(g.Example, " ")+1:]); err == nil {
			s.Errorf("the example %q is no identifier", g.Example)
		}
	}
	return strings.ReplaceAll(strings.ReplaceAll(r.Headline(), " their address and settings", ""),
		" its address and settings", "")
}

const (
	hallYAML = `
lease: {default: 1h}
next-server: 10.67.0.9
options:
  domain-name-servers: [10.67.0.53]
  boot-file-name: [{value: menu.ipxe, classes: [ipxe]}, {value: snp.efi, classes: [pxe-uefi-x64]}]
classes:
  - {name: boards, test: "pkt.option('vendor-class-identifier') == 'loader'", boot-file-name: board.itb}
  - {name: ztp, test: "pkt.raw('user-class') == b'ztp'", options: {domain-name-servers: [10.67.0.63]}}
  #class
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.1-10.67.1.9], reservations: [HOSTS]}
  - {prefix: 10.68.0.0/16, pools: [10.68.1.1-10.68.1.9], options: {domain-name-servers: [10.68.0.53]}}
  - {prefix: "2001:db8:67::/64", options6: {dns-servers: ["2001:db8::53"]}, reservations: [SIX]}
`
	here, there = "10.67.0.1", "10.68.0.1"
	oneKeeps    = "1 client: 1 keeps."
	oneUnshown  = oneKeeps + " 1 changed value could not be checked."
)

// wantHeadlines checks pairs of an edit, which is written "old>new", and its first line.
func (s *site) wantHeadlines(pairs ...string) {
	s.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := s.headline(strings.Split(pairs[i], ">")...); got != pairs[i+1] {
			s.Errorf("%s:\ngot  %s\nwant %s", pairs[i], got, pairs[i+1])
		}
	}
}

func newHall(t *testing.T, hosts, six string) *site {
	return newSite(t, siteYAML, strings.NewReplacer("HOSTS", hosts, "SIX", six).Replace(hallYAML))
}

func TestRehearse_ADeviceOnTwoLinks(t *testing.T) {
	s := newHall(t, "", "")
	s.boot(1, there)
	s.boot(1, here)
	s.wantHeadlines(
		"68.0.53>68.0.54", "2 clients: 1 keeps, 1 gets another DNS server.",
		"0.53]>0.54]", "2 clients: 0 keep, 2 get another DNS server.",
		"68.1.1-10.68.1.9>68.2.1-10.68.2.9", "2 clients: 1 keeps, 1 gets another address.",
		"67.1.9>67.1.99", "2 clients: 2 keep.")
	s.pass(61 * time.Minute)
	s.boot(1, here)
	s.wantHeadlines("68.0.53>68.0.54", oneKeeps) // The device has moved.
}

// The count must not depend on which of the known links is played first, or is skipped.
func TestRehearse_ADeviceThatAlsoAsksOnAnUnknownLink(t *testing.T) {
	s := newHall(t, "", "")
	s.boot(1, there)
	s.boot(1, here)
	s.relay = "10.69.0.1"
	s.send(1, "", discover)
	const from, to = "67.1.1-10.67.1.9], ", "67.2.1-10.67.2.9]}\n  - {prefix: 10.69.0.0/16, pools: [10.69.1.1], "
	s.wantHeadlines(from+">"+to,
		"3 clients: 1 keeps, 1 gets another address, 1 gets an address for the first time.")
}

func TestRehearse_EachKindOfSender(t *testing.T) {
	s := newHall(t, "", "")
	s.boot(1, here, "\x3cPXEClient", "\x5d\x00\x07")
	s.boot(1, here, "\x3cHTTPClient", "\x5d\x00\x10")
	s.boot(1, here, "\x3cPXEClient", "\x5d\x00\x07", "\x4diPXE")
	s.boot(1, here, "\x3cloader")
	s.boot(1, here, "\x4dztp")
	s.boot(1, here)
	file := "1 client: 0 keep, 1 gets another boot file."
	s.wantHeadlines("snp.efi>x", file, "menu.ipxe>x", file, "board.itb>x", file,
		"0.63>0.64", "1 client: 0 keep, 1 gets another DNS server.",
		"boards>cards", oneKeeps, "== 'loader'>in ['loader', 'other']", oneKeeps, "67.1.9>67.1.99", oneKeeps)
}

// After a week, only the devices with a lease or a reservation count. Their old messages are still played.
func TestRehearse_DevicesThatHaveLeft(t *testing.T) {
	s := newHall(t, `{hardware: "02:67:00:00:00:01", address: 10.67.0.77}`, "")
	for n := range 3 {
		s.boot(1+n, here, "\x3cloader")
	}
	s.send(4, "", discover, "\x37\x43", "\x3cloader")
	s.pass(6 * 24 * time.Hour)
	s.wantHeadlines("board.itb>x", "4 clients: 0 keep, 4 get another boot file. This includes 3 devices whose leases have ended.")
	s.pass(2 * 24 * time.Hour)
	s.boot(2, here)
	s.wantHeadlines("board.itb>x", "2 clients: 0 keep, 2 get another boot file. This includes 1 device whose lease has ended.")
}
