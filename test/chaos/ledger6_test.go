package main

import (
	"net/netip"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	adminv1 "port67/proto/admin/v1"
	"port67/test/clients"
)

// The ledger reports forbidden replies to DHCPv6 clients, and accepts permitted replies.
func TestLedger6(t *testing.T) {
	const host, router, other = "duid:01/na:1", "duid:01/pd:1", "duid:02/pd:1"
	told := func(client, unit string, at, valid time.Duration, renews bool) func(*ledger6) {
		return func(k *ledger6) {
			l := clients.Lease{Unit: netip.MustParsePrefix(unit), Preferred: valid / 2, Valid: valid}
			k.hear(client, clients.IA{Leases: []clients.Lease{l}}, at, at, renews)
		}
	}
	gives := func(client string, at time.Duration) func(*ledger6) {
		return func(k *ledger6) { k.give(client, at) }
	}
	nothing := func(client string, at time.Duration, renews bool) func(*ledger6) {
		return func(k *ledger6) { k.hear(client, clients.IA{Status: iana.StatusNoBinding}, at, at, renews) }
	}
	const long, short, beside = "2001:db8:7000::/56", "2001:db8:7000::/52", "2001:db8:7000:1000::/56"
	for _, c := range []struct {
		name               string
		then               []func(*ledger6)
		overlaps, refusals int
	}{
		{"one address", []func(*ledger6){told(host, "2001:db8:70::1/128", 0, 10, false)}, 0, 0},
		{"prefixes beside each other", []func(*ledger6){told(router, short, 0, 10, false), told(other, beside, 1, 10, false)}, 0, 0},
		{"renewed", []func(*ledger6){told(router, long, 0, 10, false), told(router, long, 5, 10, true)}, 0, 0},
		{"a longer one beside the old one", []func(*ledger6){
			told(router, short, 0, 10, false), told(router, long, 5, 10, true),
		}, 0, 0},
		{"after the end", []func(*ledger6){told(router, long, 0, 10, false), told(other, long, 10, 10, false)}, 0, 0},
		{"given back", []func(*ledger6){
			told(router, long, 0, 10, false), gives(router, 4), told(other, long, 4, 10, false),
		}, 0, 0},
		{"over, and told so", []func(*ledger6){told(router, long, 0, 10, false), told(router, long, 10, 0, true)}, 0, 0},
		{"nothing was there", []func(*ledger6){nothing(router, 0, true)}, 0, 0},
		{"nothing is left of what was given back", []func(*ledger6){
			told(router, long, 0, 10, false), nothing(router, 5, false),
		}, 0, 0},

		{"P1: one prefix twice", []func(*ledger6){told(router, long, 0, 10, false), told(other, long, 9, 10, false)}, 1, 0},
		{"P1: a part of it", []func(*ledger6){told(router, short, 0, 10, false), told(other, long, 9, 10, false)}, 1, 0},
		{"P1: more than that", []func(*ledger6){told(router, long, 0, 10, false), told(other, short, 9, 10, false)}, 1, 0},
		{"P1: after a renewal", []func(*ledger6){
			told(router, long, 0, 10, false), told(router, long, 5, 10, true), told(other, long, 12, 10, false),
		}, 1, 0},
		{"P1: a shorter lifetime takes nothing away", []func(*ledger6){
			told(router, long, 0, 10, false), told(router, long, 5, 1, true), told(other, long, 8, 10, false),
		}, 1, 0},
		{"P1: given back by another", []func(*ledger6){
			told(router, long, 0, 10, false), gives(host, 4), told(other, long, 5, 10, false),
		}, 1, 0},
		{"P13: a lifetime of 0", []func(*ledger6){told(router, long, 0, 10, false), told(router, long, 9, 0, true)}, 0, 1},
		{"P13: NoBinding", []func(*ledger6){told(router, long, 0, 10, false), nothing(router, 9, true)}, 0, 1},
		{"P13: another link", []func(*ledger6){
			told(router, long, 0, 10, false), func(k *ledger6) { k.denied(router, 9) },
		}, 0, 1},
	} {
		var k ledger6
		for _, do := range c.then {
			do(&k)
		}
		faults, _, overlaps, refusals := k.verdict()
		if overlaps != c.overlaps || refusals != c.refusals || len(faults) != overlaps+refusals {
			t.Errorf("%s: %d overlaps, %d refusals, want %d, %d: %v", c.name, overlaps, refusals, c.overlaps, c.refusals,
				faults)
		}
	}
}

// An acknowledged lease is reported if the node does not know it, or has it for another client (P2).
func TestLost6(t *testing.T) {
	claim := func(client, unit string) claim6 {
		return claim6{client: client, unit: netip.MustParsePrefix(unit), promised: time.Minute}
	}
	again := claim("duid:01/pd:1", "2001:db8:7000::/56")
	again.from = time.Second
	host, router := claim("duid:01/na:1", "2001:db8:70::1/128"), claim("duid:01/pd:1", "2001:db8:7000::/56")
	lease := func(client string, status adminv1.LeaseStatus) *adminv1.Lease {
		return &adminv1.Lease{Client: client, Status: status}
	}
	const bound, released = adminv1.LeaseStatus_LEASE_STATUS_BOUND, adminv1.LeaseStatus_LEASE_STATUS_RELEASED
	for _, c := range []struct {
		name  string
		after []claim6
		knows *adminv1.Lease // the node's lease of the prefix
		want  int
	}{
		{"known", []claim6{host, router}, lease(router.client, bound), 0},
		{"given back meanwhile", []claim6{host}, nil, 0},
		{"given back, and got again", []claim6{host, again}, lease(router.client, released), 0},
		{"lost", []claim6{host, router}, nil, 1},
		{"another's", []claim6{host, router}, lease("duid:02/pd:1", bound), 1},
		{"free", []claim6{host, router}, lease(router.client, released), 1},
	} {
		known := map[string]*adminv1.Lease{"2001:db8:70::1": lease(host.client, bound)}
		if c.knows != nil {
			known["2001:db8:7000::/56"] = c.knows
		}
		if got := lost6([]claim6{host, router}, c.after, time.Second, known); len(got) != c.want {
			t.Errorf("%s: %v are lost, want %d", c.name, got, c.want)
		}
	}
}

// A lease may have expired at the node if its REPLY was late, or if it was renewed after the listing.
func TestLost6_AtTheEndOfALease(t *testing.T) {
	var k ledger6
	unit := netip.MustParsePrefix("2001:db8:7000::/56")
	reply := clients.IA{Leases: []clients.Lease{{Unit: unit, Preferred: 20 * time.Second, Valid: 20 * time.Second}}}
	k.hear("router", reply, 0, 4*time.Second, false)
	before := k.held("", 21*time.Second)
	k.hear("router", reply, 22*time.Second, 22*time.Second, true)
	known := map[string]*adminv1.Lease{
		unit.String(): {Client: "router", Status: adminv1.LeaseStatus_LEASE_STATUS_EXPIRED},
	}
	if got := lost6(before, k.held("", 23*time.Second), 23*time.Second, known); len(got) != 0 {
		t.Errorf("after the promised end, %v are lost, want none", got)
	}
	if got := lost6(before, k.held("", 19*time.Second), 19*time.Second, known); len(got) != 1 {
		t.Errorf("before the promised end, %v are lost, want one", got)
	}
}

// A machine's message names the leases of each of its clients.
func TestMachine6_Message(t *testing.T) {
	m := &machine6{crowd: &crowd6{}, router: true}
	m.reinstall()
	m.server = m.duid
	has := map[string]string{m.clients()[0]: "2001:db8:70::1/128", m.clients()[1]: "2001:db8:7000::/56"}
	names := map[string][]netip.Prefix{}
	for client, unit := range has {
		names[client] = []netip.Prefix{netip.MustParsePrefix(unit)}
	}
	read, err := clients.Parse6(m.message(dhcpv6.MessageTypeRenew, names).ToBytes())
	if err != nil {
		t.Fatal(err)
	}
	told := clients.IAsOf(read)
	if len(told) != len(has) {
		t.Fatalf("%d clients in %v, want %d", len(told), told, len(has))
	}
	for _, one := range told {
		client := clientOf(m.duid, one.Router, one.ID)
		if len(one.Leases) != 1 || one.Leases[0].Unit.String() != has[client] {
			t.Errorf("%s: %v, want %s", client, one.Leases, has[client])
		}
	}
}
