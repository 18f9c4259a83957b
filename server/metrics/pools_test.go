package metrics

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// poolSite is a cluster with one pool of 20 addresses. One is reserved, one is excluded and one belongs to
// the node, so clients can get 17.
type poolSite struct {
	t     *testing.T
	state *storage.State
	found storage.Found
	index uint64
}

const (
	poolLink   = "10.67.0.0/24"
	poolLabels = `{pool="10.67.0.10-10.67.0.29",subnet="10.67.0.0/24"}`
	poolConfig = `lease: 1h
subnets:
  - prefix: 10.67.0.0/24
    pools: [10.67.0.10-10.67.0.29]
    exclude: [10.67.0.28]
    reservations: [{hardware: "02:67:00:00:00:99", address: 10.67.0.27}]
`
)

func newPoolSite(t *testing.T) *poolSite {
	conf, problems := configfile.Decode("dhcp.yaml", []byte(poolConfig))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	node := storage.Node{ID: "node-a", Name: "a", Level: storage.Level, Addresses: []netip.Addr{poolAddr(29)}}
	p := &poolSite{t: t, state: storage.New()}
	p.found = storage.Found{ClusterID: "cluster", CACert: []byte{1}, CAKey: []byte{2}, Node: node}
	p.apply(0, p.found, storage.SetLevel{Level: storage.Level}, storage.SetConfig{Config: conf})
	return p
}

// apply applies commands, some seconds after the last.
func (p *poolSite) apply(after lease.Instant, commands ...storage.Command) {
	p.t.Helper()
	p.index++
	entry := storage.Entry{At: storage.ViewOf(p.state).Clock() + 1 + after, Commands: commands}
	for i, r := range p.state.Apply(p.index, entry) {
		if r.Refusal != storage.Granted {
			p.t.Fatalf("%#v: refused as %d: %s", commands[i], r.Refusal, r.Detail)
		}
	}
}

func poolAddr(n byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 67, 0, n}) }

// poolClient returns the client that uses the address n. Only client 11 has a random hardware address.
func poolClient(n byte) storage.Client {
	hardware := []byte{0, 0x67, 0, 0, 0, n}
	if n == 11 {
		hardware[0] = 2
	}
	return storage.Client{Key: lease.HardwareKey(1, hardware), HType: 1, CHAddr: string(hardware)}
}

func poolBind(n byte) storage.Command {
	return storage.Bind{Client: poolClient(n), Link: poolLink, Addr: poolAddr(n), Mode: storage.Selecting}
}

// poolGauges holds the values of the metrics of a pool.
type poolGauges struct{ size, used, free, bound, random, declined int }

func (p *poolSite) want(when string, want poolGauges) {
	p.t.Helper()
	page := scrape(p.t, New(Options{Reader: reader{p.state}}))
	for name, value := range map[string]int{
		"port67_pool_addresses":            want.size,
		"port67_pool_used_addresses":       want.used,
		"port67_pool_free_addresses":       want.free,
		"port67_pool_bound_addresses":      want.bound,
		"port67_pool_random_mac_addresses": want.random,
		"port67_pool_declined_addresses":   want.declined,
	} {
		_, rest, _ := strings.Cut(page, "\n"+name+poolLabels+" ")
		if got, _, _ := strings.Cut(rest, "\n"); got != fmt.Sprint(value) {
			p.t.Errorf("%s: %s is %q, want %d", when, name, got, value)
		}
	}
}

// An address is free only if a new client can get it now, so every status of a lease counts until it ends.
func TestPools_GaugesFollowTheLeases(t *testing.T) {
	p := newPoolSite(t)
	p.want("without leases", poolGauges{size: 17, free: 17})

	p.apply(0, poolBind(10), poolBind(11), poolBind(12), poolBind(13))
	p.want("after four bindings", poolGauges{size: 17, used: 4, free: 13, bound: 4, random: 1})

	p.apply(0, storage.Offer{Client: poolClient(14), Link: poolLink, Wish: poolAddr(14)})
	p.want("after an offer", poolGauges{size: 17, used: 5, free: 12, bound: 4, random: 1})

	p.apply(0, storage.Release{Addr: poolAddr(12), Key: poolClient(12).Key})
	p.want("after a release", poolGauges{size: 17, used: 5, free: 12, bound: 3, random: 1})

	p.apply(0, storage.Decline{Addr: poolAddr(13), Key: poolClient(13).Key})
	p.want("after a decline", poolGauges{size: 17, used: 5, free: 12, bound: 2, random: 1, declined: 1})

	const week = 7 * 24 * 3600
	p.apply(week, poolBind(15))
	p.want("after a week and a binding", poolGauges{size: 17, used: 1, free: 16, bound: 1})
}

func TestPools_NothingIsFreeInAFullPool(t *testing.T) {
	p := newPoolSite(t)
	for n := range byte(17) {
		p.apply(0, poolBind(10+n))
	}
	p.want("in a full pool", poolGauges{size: 17, used: 17, bound: 17, random: 1})
}

func TestPools_NothingIsFreeDuringARecovery(t *testing.T) {
	p := newPoolSite(t)
	p.apply(0, poolBind(10))
	p.found.ClusterID = "restored"
	if r := p.state.Revive(p.found, 0); r.Refusal != storage.Granted {
		t.Fatalf("the restore is refused as %d: %s", r.Refusal, r.Detail)
	}
	p.want("after a restore", poolGauges{size: 17, used: 1, bound: 1})
}
