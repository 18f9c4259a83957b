package admintest

import (
	"fmt"
	"net/netip"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/lease"
)

// Source6 is the text that AddIPv6 adds to the sample configuration: a subnet with addresses for hosts and
// prefixes for routers.
const Source6 = `  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: 2001:db8:1000::/36, length: 56, limit: 1000}
      - {range: 2001:db8:2000::/62, length: 64}
    reservations:
      - {duid: 00:03:00:01:02:67:00:00:00:09, address: 2001:db8:67::9, prefix: 2001:db8:1000:900::/56}
`

// DUID returns the DUID-LL of client n (RFC 9915 §11.4).
func DUID(n uint8) []byte { return []byte{0, 3, 0, 1, 0x02, 0x67, 0, 0, 0, n} }

// AddIPv6 adds Source6 to the configuration of a sample cluster, and leases:
//
//	2001:db8:67::5              bound  IA 1 of client 5, laptop, whose IPv4 address is 10.67.1.5
//	2001:db8:67::8              bound  IA 7 of client 8, whose hardware address is not known
//	2001:db8:1000:ab00::/56     bound  the same machine's IA 1 for prefixes
func (c *Cluster) AddIPv6() error {
	if err := c.configureLater(Source + Source6); err != nil {
		return err
	}
	laptop := Client(5, "laptop")
	laptop.Key = lease.AddressesKey(1, DUID(5))
	return granted(c.Apply(
		Bind6(laptop, "2001:db8:67::5/128"),
		Bind6(storage.Client{Key: lease.AddressesKey(7, DUID(8))}, "2001:db8:67::8/128"),
		Bind6(storage.Client{Key: lease.PrefixesKey(1, DUID(8)), Hostname: "router"}, "2001:db8:1000:ab00::/56"),
	))
}

// configureLater raises the feature level to at least feature.IPv6, and applies a configuration that needs
// that level.
func (c *Cluster) configureLater(source string) error {
	var commands []storage.Command
	var level uint32
	c.Read(func(v storage.View) {
		level = max(v.Level(), feature.IPv6)
		for _, n := range v.Nodes() {
			n.Level = max(n.Level, feature.IPv6)
			commands = append(commands, storage.PutNode{Node: n})
		}
	})
	commands = append(commands, storage.SetLevel{Level: level})
	if err := granted(c.Apply(commands...)); err != nil {
		return err
	}
	conf, err := Parse(source)
	if err != nil {
		return err
	}
	return granted([]storage.Result{c.Configure(conf, source)})
}

func granted(results []storage.Result) error {
	for i, r := range results {
		if r.Refusal != storage.Granted {
			return fmt.Errorf("sample, command %d: refused: %d %s", i, r.Refusal, r.Detail)
		}
	}
	return nil
}

// Bind6 returns the command that books an address or a prefix of Source6 for a client.
func Bind6(c storage.Client, unit string) storage.Command {
	p := netip.MustParsePrefix(unit)
	b := storage.Bind{Client: c, Link: "2001:db8:67::/64", Addr: p.Addr(), Mode: storage.Rapid}
	if !p.IsSingleIP() {
		b.Bits = uint8(p.Bits())
	}
	return b
}
