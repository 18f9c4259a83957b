package change

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"port67/server/dhcp6/wire6"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/lease"
	"port67/test/bulk"
)

// withBlock returns c with a block of a drawn card, or of the DUID that has this card.
func withBlock(c config.Config, card int, byDUID bool) *config.Config {
	id := blocklist.Identifier{IsDUID: byDUID, Value: string([]byte{2, 0x67, 0, 0, 0, byte(card)})}
	if byDUID {
		id.Value = "\x00\x03\x00\x01" + id.Value
	}
	c.Classes = append(slices.Clone(c.Classes), config.Class{
		Name:   fmt.Sprint(blocklist.Prefix, card),
		Test:   blocklist.Test([]blocklist.Identifier{id}, ""),
		Ignore: true,
	})
	return &c
}

func TestAffectedDevices(t *testing.T) {
	plain := decode(t, siteYAML)
	one := withBlock(*plain, 1, false)
	withDeny := withBlock(*one, 2, false)
	withDeny.Deny = append(slices.Clone(withDeny.Deny), config.PXE)
	withPrefix := *one
	withPrefix.Classes = append(slices.Clone(one.Classes),
		blocklist.Names{}.NewClass(blocklist.Identifier{IsPrefix: true, Value: "\x02\x67"}, ""))
	for name, test := range map[string]struct {
		old, next *config.Config
		want      int // -1: all devices
	}{
		"the first configuration":    {nil, one, -1},
		"no change":                  {one, one, -1},
		"the first block":            {plain, one, 1},
		"a further block":            {one, withBlock(*one, 2, true), 1},
		"the end of a block":         {one, plain, 1},
		"a vendor prefix":            {one, &withPrefix, -1},
		"a card beside a prefix":     {&withPrefix, withBlock(withPrefix, 2, false), 1},
		"a block and another change": {one, withDeny, -1},
	} {
		devices := AffectedDevices(test.old, test.next)
		got := len(devices)
		if devices == nil {
			got = -1
		}
		if got != test.want {
			t.Errorf("%s: got %d devices, want %d", name, got, test.want)
		}
	}
}

// Playing only the blocked device finds the same losses as playing the whole site, in both protocols.
func TestRehearse_ABlockPlaysOnlyItsDevice(t *testing.T) {
	var losses, played, known int
	for seed := range bulk.Size(30, 4) {
		d, v, o := drawnSite(t, seed)
		for card := 0; d != nil && card < drawnCards; card++ {
			o.Config = withBlock(*v.Config().Config, card, card%2 == 1)
			o.Devices = nil
			full, err := Rehearse(o)
			if err != nil {
				t.Fatal(err)
			}
			o.Devices = AffectedDevices(v.Config().Config, o.Config)
			quick, _ := Rehearse(o)
			got, want := lostAddresses(quick), lostAddresses(full)
			if !slices.Equal(got, want) || quick.AtRisk != full.AtRisk {
				t.Fatalf("seed %d, card %d: got %v and %d at risk, want %v and %d",
					seed, card, got, quick.AtRisk, want, full.AtRisk)
			}
			few, _ := quick.Clients()
			all, _ := full.Clients()
			played += few
			known += all
			losses += len(want)
		}
	}
	if losses < 10 || played > known/4 {
		t.Errorf("the blocks have cost %d addresses, and %d of %d clients were played", losses, played, known)
	}
}

// A DHCPv6 lease belongs to a DUID, and may lack the card that later messages of its client show.
func TestRehearse_ABlockedCardLosesTheLeasesOfItsDUID(t *testing.T) {
	const request, renew, duid = "\x03", "\x05", "\x00\x02\x00\x00\xab\x11abcd"
	s := newSite(t)
	a := netip.MustParseAddr("2001:db8:67::1f")
	options := wire6.AppendOption([]byte("xid"), 1, []byte(duid))
	options = wire6.AppendOption(options, 2, s.node.View().ServerDUID())
	address := wire6.AppendOption(nil, 5, append(a.AsSlice(), make([]byte, 8)...))
	options = wire6.AppendOption(options, 3, append([]byte{3: 1, 11: 0}, address...))
	m := s.node.FirstMessage(rehearsal.Client{Key: lease.AddressesKey(1, []byte(duid))}, a)
	m.Payload = append([]byte(request), options...)
	s.receive("six", &m)
	m.Payload = append([]byte(renew), options...)
	m.Ingress.Src = netip.MustParseAddrPort("[fe80::67:ff:fe00:4]:546")
	s.receive("six", &m)

	o, old := s.options(), s.node.View().Config().Config
	o.Config = withBlock(*old, 4, false)
	o.Devices = AffectedDevices(old, o.Config)
	r, err := Rehearse(o)
	if err != nil {
		t.Fatal(err)
	}
	if got := lostAddresses(r); !slices.Equal(got, []string{a.String()}) {
		t.Errorf("lost addresses: got %v, want %s", got, a)
	}
	if !r.Devices.Has(lease.DUIDKey([]byte(duid)), "") {
		t.Errorf("the devices of the result lack the DUID: %v", r.Devices)
	}
}

// The query for the devices also finds their earlier messages, which may be about another lease.
func TestRehearse_ABlockedLaptopLosesItsLeasesOnAllLinks(t *testing.T) {
	s := newSite(t, "subnets:\n", "subnets:\n  - {prefix: 10.68.0.0/24, pools: [{range: 10.68.0.10-10.68.0.20}]}\n")
	s.boot(1, "10.67.0.1")
	s.boot(1, "10.68.0.1")
	s.boot(2, "10.67.0.1")
	o, old := s.options(), s.node.View().Config().Config
	o.Config = withBlock(*old, 1, false)
	o.Devices = AffectedDevices(old, o.Config)
	all := len(s.seen.Find(&lastseen.Query{All: true}))
	o.Messages = nil
	for _, m := range s.seen.Find(o.Devices.Query()) {
		o.Messages = append(o.Messages, Message{Message: &m})
	}
	r, err := Rehearse(o)
	if err != nil {
		t.Fatal(err)
	}
	if got := lostAddresses(r); len(got) != 2 || len(o.Messages) >= all {
		t.Errorf("lost %v with %d of %d messages, want two addresses with fewer messages", got, len(o.Messages), all)
	}
}

func lostAddresses(r *Result) (lost []string) {
	for a, cause := range r.Holders {
		if cause != nil {
			lost = append(lost, a.String())
		}
	}
	slices.Sort(lost)
	return lost
}
