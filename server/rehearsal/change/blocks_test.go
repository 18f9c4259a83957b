package change

import (
	"fmt"
	"slices"
	"testing"

	"port67/storage/config"
	"port67/storage/config/blocklist"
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
	for name, test := range map[string]struct {
		old, next *config.Config
		want      int // -1: all devices
	}{
		"the first configuration":    {nil, one, -1},
		"no change":                  {one, one, -1},
		"the first block":            {plain, one, 1},
		"a further block":            {one, withBlock(*one, 2, true), 1},
		"the end of a block":         {one, plain, 1},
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

func lostAddresses(r *Result) (lost []string) {
	for a, cause := range r.Holders {
		if cause != nil {
			lost = append(lost, a.String())
		}
	}
	slices.Sort(lost)
	return lost
}
