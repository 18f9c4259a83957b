//go:build linux

package main

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// leaf is a cluster with one link, on which cards get addresses or prefixes.
type leaf struct {
	rack
	linkKind
}

// linkKind describes the link of a leaf. unit has a verb for the number of an address or a prefix.
type linkKind struct{ name, link, pools, key, unit string }

func linkKinds() []linkKind {
	return []linkKind{
		{"IPv4", "10.72.0.0/24", "[10.72.0.50-10.72.0.99]", "address", "10.72.0.%d"},
		{"IPv6", "2001:db8:72::/64", `["2001:db8:72::50-2001:db8:72::99"]`, "address", "2001:db8:72::%d"},
		{"prefix", "2001:db8:72::/64", `[{range: "2001:db8:100::/48", length: 64}]`, "prefix", "2001:db8:100:%d::/64"},
	}
}

func eachFamily(t *testing.T, test func(*testing.T, leaf)) {
	for _, f := range linkKinds() {
		t.Run(f.name, func(t *testing.T) {
			l := leaf{rack{newBooter(t, false, "")}, f}
			l.reserve()
			test(t, l)
		})
	}
}

func (l leaf) at(n int) string { return fmt.Sprintf(l.unit, n) }

// of returns the reservation of unit n for a client.
func (l leaf) of(client string, n int) string {
	return fmt.Sprintf("{%s, %s: %q}", withCards(client), l.key, l.at(n))
}

func (l leaf) source(reservations ...string) string {
	return fmt.Sprintf("classes: [{name: bmc, test: 'pkt.option(60) == \"bmc\"'}]\n"+
		"subnets: [{prefix: %q, pools: %s, reservations: [%s]}]\n", l.link, l.pools, strings.Join(reservations, ", "))
}

func (l leaf) reserve(reservations ...string) {
	l.t.Helper()
	l.c.Advance(2 * time.Second)
	configure(l.t, l.c, l.source(reservations...))
}

// diff returns the command that previews a configuration.
func (l leaf) diff(source string) string {
	file := filepath.Join(l.t.TempDir(), "config")
	os.WriteFile(file, []byte(source), 0o600)
	return "config apply --dry-run " + file
}

// takes lets a card in the class bmc take unit n at a circuit.
func (l leaf) takes(card uint8, circuit string, n int) {
	l.t.Helper()
	l.c.Advance(2 * time.Second)
	b := storage.Bind{Client: admintest.Client(card, ""), Link: l.link, Mode: storage.Selecting}
	b.Client.RelayInfo = fmt.Sprintf("\x01%c%s", len(circuit), circuit)
	b.Client.Classes = []string{"bmc"}
	b.Addr = netip.MustParseAddr(strings.TrimSuffix(l.at(n), "/64"))
	switch l.name {
	case "IPv6":
		b.Client.Key = lease.AddressesKey(1, admintest.DUID(card))
	case "prefix":
		b.Client.Key = lease.PrefixesKey(1, admintest.DUID(card))
		b.Bits = 64
	}
	if got := l.c.Apply(b)[0]; got.Refusal != storage.Granted {
		l.t.Fatalf("card %x does not get %s: %s", card, l.at(n), got.Detail)
	}
}

func (l leaf) lacks(command, words string) {
	l.t.Helper()
	if got := l.ctl(0, strings.Fields(withCards(command))...); strings.Contains(got, words) {
		l.t.Errorf("%s: got %s, want no %q", command, got, words)
	}
}

// alarm checks the alarm about reserved devices. An empty pattern means that there is none.
func (l leaf) alarm(pattern string) {
	l.t.Helper()
	if pattern == "" {
		l.lacks("alarm list", "other addresses")
		return
	}
	l.says(0, "alarm list", pattern)
}

func TestMisplaced_LastsUntilTheDeviceHasItsOwn(t *testing.T) {
	for _, client := range []string{`hardware: "@22"`, "circuit-id: text:p2", "class: bmc"} {
		t.Run(client, func(t *testing.T) {
			eachFamily(t, func(_ *testing.T, l leaf) {
				l.reserve(l.of(`hardware: "@21"`, 11))
				l.takes(0x21, "p1", 11)
				l.takes(0x22, "p2", 50)
				l.reserve(l.of(client, 11))
				l.alarm("")
				l.takes(0x22, "p2", 50)
				instead := l.at(50) + " instead of " + l.at(11) + ".*" + l.at(11)
				l.alarm(instead + " is booked for @21")
				l.says(0, "lease delete "+l.at(11)+" --force --yes", "")
				l.reserve(l.of(client, 11), l.of(`hardware: "@29"`, 19))
				l.alarm(instead + " is free now: restart")
				l.takes(0x22, "p2", 11)
				l.alarm("")
			})
		})
	}
}

func TestMisplaced_SaysThatANodeHasTheAddress(t *testing.T) {
	for _, kind := range linkKinds()[:2] {
		l := leaf{rack{newBooter(t, false, "")}, kind}
		l.reserve(l.of(`hardware: "@21"`, 11))
		var node storage.Node
		l.c.Read(func(v storage.View) { node = v.Nodes()[0] })
		if own := netip.MustParseAddr(l.at(11)); own.Is4() {
			node.Addresses = []netip.Addr{own}
		} else {
			node.Addresses6 = []netip.Addr{own}
		}
		l.c.Apply(storage.PutNode{Node: node})
		l.takes(0x21, "p1", 50)
		l.alarm(l.at(11) + " is an address of node " + node.Name + ": reserve another")
	}
}

func TestMisplaced_NamesTheReservationThatTakesPrecedence(t *testing.T) {
	for client, name := range map[string]string{"circuit-id: text:v1": "circuit-id 7631", "class: bmc": "class bmc"} {
		t.Run(client, func(t *testing.T) {
			eachFamily(t, func(_ *testing.T, l leaf) {
				own := l.of(`hardware: "@21"`, 11)
				l.reserve(own)
				l.takes(0x21, "v1", 11)
				l.reserve(own, l.of(client, 12))
				l.takes(0x22, "v1", 12)
				l.takes(0x23, "v1", 53)
				l.alarm(l.at(53) + " instead of .*booked for @22.*lease delete " + l.at(12) + " --force")
				l.takes(0x22, "v1", 12)
				l.takes(0x23, "v1", 53)
				l.alarm("")
				l.takes(0x21, "v1", 50)
				l.alarm(l.at(50) + " instead of " + l.at(11) + ".*for " + name + " takes precedence")
				l.says(0, "device @21", "for "+name+" takes precedence")
				l.lacks("device @21", "is booked for")
				l.reserve(own)
				l.alarm("is free now")
				l.takes(0x21, "v1", 11)
				l.alarm("")
			})
		})
	}
}

func TestMisplaced_CountsARenewalWithoutACommit(t *testing.T) {
	l := leaf{rack{newBooter(t, false, "")}, linkKinds()[0]}
	l.reserve()
	l.takes(0x21, "p1", 51)
	l.takes(0x22, "p2", 52)
	l.reserve(l.of(`hardware: "@22"`, 51))
	l.alarm("")
	l.c.Advance(5 * time.Second)
	var now lease.Instant
	l.c.Read(func(v storage.View) { now = v.Clock() })
	renewal := admintest.Relayed(0x22, "0.0.0.0", "\x35\x03")
	copy(renewal[12:], []byte{10, 72, 0, 52})
	l.c.Receive("n2", l.c.Wall(now), "10.72.0.52", renewal)
	l.alarm("10.72.0.52 instead of 10.72.0.51")
}

func TestPlace_WarnsOfOtherDevices(t *testing.T) {
	eachFamily(t, func(_ *testing.T, l leaf) {
		own := l.of(`hardware: "@21"`, 11)
		l.reserve(own)
		l.takes(0x21, "v1", 11)
		l.takes(0x22, "v1", 52)
		l.takes(0x23, "p3", 53)
		warned := "circuit-id text:v1 also matches the running lease of @21.*precedence over the reservation of @21"
		vlan := l.source(own, l.of("circuit-id: text:v1", 52))
		l.says(0, l.diff(vlan), warned)
		l.lacks(l.diff("reservation-identifiers: [hardware, circuit-id]\n"+vlan), "takes precedence")
		l.says(0, "lease reserve --place --dry-run "+l.at(52), warned)
		l.lacks("lease reserve --place "+l.at(53), "warning")
		if l.key == "prefix" {
			return
		}
		l.says(0, "reservation update "+l.at(53)+" --circuit-id text:v1 --dry-run", "leases of @21.* and @22")
		file := filepath.Join(l.t.TempDir(), "table")
		os.WriteFile(file, []byte("address,circuit-id\n"+l.at(52)+",text:v1\n"), 0o600)
		l.says(0, "import csv "+file, warned)
		l.says(0, "import csv --apply "+file, warned)
		l.lacks("reservation update "+l.at(52)+" --note x", "warning")
	})
}

func TestPlace_WarnsOfASecondLeaf(t *testing.T) {
	l := leaf{rack{newBooter(t, false, "")}, linkKinds()[0]}
	l.reserve()
	for _, n := range []string{"1", "2"} {
		l.c.Receive("n2", time.Unix(time.Now().Unix()/3600*3600, 0), "10.72.0."+n, admintest.Relayed(0x21, "10.72.0."+n,
			"\x35\x03", "\x32\x0a\x48\x00\x33", "\x36\x0a\x43\x00\x03", "\x52\x01\x03po7\x02\x05leaf"+n))
	}
	l.says(0, "lease reserve 10.72.0.51 --place --dry-run", "also seen at circuit-id text:po7 remote-id text:leaf1")
	const add = "reservation add --dry-run --address 10.72.0.51 --circuit-id text:po7"
	l.says(0, add+" --remote-id text:leaf1", "also seen at circuit-id text:po7 remote-id text:leaf2")
	l.lacks(add+" --remote-id text:leaf1 --remote-id text:leaf2", "warning")
	l.lacks(add, "warning")
}

func TestDevice_ShowsTheLeaseOfAPlace(t *testing.T) {
	eachFamily(t, func(_ *testing.T, l leaf) {
		for i, client := range []string{"circuit-id: text:p0", "class: bmc"} {
			l.reserve(l.of(client+", hostname: bmc7", 11+i))
			l.takes(uint8(0x21+i), fmt.Sprint("p", i), 11+i)
			l.says(0, "device bmc7", fmt.Sprint("@2", i+1))
		}
		l.reserve("{circuit-id: text:p3, hostname: bmc8}")
		l.takes(0x23, "p3", 53)
		l.says(0, "device bmc8", "@23.*"+l.at(53))
	})
}
