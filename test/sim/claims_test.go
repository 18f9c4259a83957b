package sim

import (
	"net/netip"
	"testing"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// The only address of a link is booked for a device that sends its identifier. Below feature level 3, the
// same device without the identifier is another client, for which no address is free
// (design/clients.md#missing-identifiers).
func TestWaiting_AsTheClientShowsItself(t *testing.T) {
	for _, test := range []struct {
		name     string
		flickers bool
		waits    bool
	}{
		{"shows its identifier in all messages", false, true},
		{"leaves it out in DISCOVER", true, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := build(Options{Seed: 1, Nodes: 1, Devices: 2}, false)
			defer c.w.end()
			d, at := c.devices[0], c.sites[0].nth(0)
			d.site, d.cid, d.phase, d.quirks = c.sites[0], []byte("id"), selecting, quirks{flickers: test.flickers}
			pool := config.Pool{Range: config.AddrRange{First: at, Last: at}}
			subnet := config.Subnet{Prefix: d.site.prefix, Pools: []config.Pool{pool}}
			client := storage.Client{Key: lease.ClientIDKey(d.cid), HType: 1, CHAddr: string(d.hw)}
			c.squatters = 0
			for i, r := range c.judge.truth.Apply(1, storage.Entry{At: lease.Genesis, Commands: []storage.Command{
				storage.Found{ClusterID: "sim", CACert: []byte{1}, CAKey: []byte{2}, Node: c.nodes[0].describe()},
				storage.SetConfig{Config: &config.Config{Subnets: []config.Subnet{subnet}}},
				storage.Bind{Client: client, Link: subnet.Prefix.String(), Addr: at, Mode: storage.Selecting},
			}}) {
				if r.Refusal != storage.Granted {
					t.Fatalf("command %d: %v %s", i, r.Refusal, r.Detail)
				}
			}
			if _, waits := c.judge.waiting()[d]; waits != test.waits {
				t.Errorf("there is an address for the device: %t, want %t", waits, test.waits)
			}
		})
	}
}

// configured returns a world of three nodes whose judge knows a configuration.
func configured(t *testing.T, conf *config.Config) *cluster {
	t.Helper()
	c := build(Options{Seed: 1, Nodes: 3, Devices: 2}, false)
	t.Cleanup(c.w.end)
	founder := c.nodes[0].describe()
	founder.Level = storage.Level
	for i, r := range c.judge.truth.Apply(1, storage.Entry{At: lease.Genesis, Commands: []storage.Command{
		storage.Found{ClusterID: "sim", CACert: []byte{1}, CAKey: []byte{2}, Node: founder},
		storage.SetConfig{Config: conf},
	}}) {
		if r.Refusal != storage.Granted {
			t.Fatalf("command %d: %v %s", i, r.Refusal, r.Detail)
		}
	}
	return c
}

// A node that has left the consensus gets no more entries, so it serves nobody, although it runs.
func TestWaiting_L1_OnlyMembersServe(t *testing.T) {
	first := netip.MustParseAddr("10.68.1.0")
	pool := config.Pool{Range: config.AddrRange{First: first, Last: first}}
	subnet := config.Subnet{Prefix: netip.MustParsePrefix("10.68.0.0/16"), Pools: []config.Pool{pool}}
	all := conf{voters: 0b111}
	for _, test := range []struct {
		name    string
		members conf
		helpers []int
		waits   bool
	}{
		{"a voter", all, []int{2}, true},
		{"a member without a vote", all.without(2).with(2, false), []int{2}, true},
		{"a node that has left", all.without(2), []int{2}, false},
		{"a node that has left, and a voter", all.without(2), []int{1, 2}, true},
	} {
		t.Run("the relay agent reaches "+test.name, func(t *testing.T) {
			c := configured(t, &config.Config{Subnets: []config.Subnet{subnet}})
			c.squatters = 0
			c.judge.log = append(c.judge.log, record{conf: test.members})
			d := c.devices[0]
			d.site = c.sites[1]
			d.site.helpers = test.helpers
			d.phase = selecting
			if _, waits := c.judge.waiting()[d]; waits != test.waits {
				t.Errorf("there is an address for the device: %t, want %t", waits, test.waits)
			}
		})
	}
}

// Where cards tell clients apart, only the lease of firmware passes to its IA on a link that hides the card.
func TestSameClient_P6_WithoutTheCard(t *testing.T) {
	key := lease.PrefixesKey(1, []byte("duid"))
	for _, test := range []struct {
		name               string
		firmware, handover bool
		next               lease.Lease
		same               bool
	}{
		{"firmware", true, true, lease.Lease{Client: key}, true},
		{"a system", false, true, lease.Lease{Client: key}, false},
		{"no firmware-handover", true, false, lease.Lease{Client: key}, false},
		{"another card", true, true, lease.Lease{Client: key, CHAddr: "second"}, false},
		{"another DUID", true, true, lease.Lease{Client: lease.PrefixesKey(1, []byte("else"))}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			conf := &config.Config{}
			conf.Identity.Match = config.MatchBoth
			conf.Identity.FirmwareHandover = &test.handover
			old := lease.Lease{Client: key, CHAddr: "first", Firmware: test.firmware}
			if same := configured(t, conf).judge.sameClient(&old, &test.next); same != test.same {
				t.Errorf("the same client: %t, want %t", same, test.same)
			}
		})
	}
}
