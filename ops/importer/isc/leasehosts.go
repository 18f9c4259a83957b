package isc

import (
	"cmp"
	"io"
	"maps"
	"slices"

	"port67/ops/importer"
)

// Host is a host that dhcpd has stored in its lease file.
type Host struct {
	importer.Place
	Hardware []byte
}

// ReadHosts returns the hosts of a lease file that have a hardware address and were not deleted.
func ReadHosts(name string, from io.Reader) ([]Host, error) {
	hosts, declared := make(map[string]Host), make(map[string]bool)
	err := eachRecord(name, from, func(r record) {
		if r.err != nil || r.key() != "host" {
			return
		}
		known := declared[r.word(1).text] // dhcpd ignores a second declaration.
		declared[r.word(1).text] = true
		for _, k := range r.block {
			if k.key() == "deleted" {
				delete(hosts, r.word(1).text)
				delete(declared, r.word(1).text)
				return
			}
			if octets, err := octetsIn(k.word(2)); err == nil && k.key() == "hardware" && !known {
				hosts[r.word(1).text] = Host{r.Place, octets}
			}
		}
	})
	return slices.SortedFunc(maps.Values(hosts), func(a, b Host) int { return cmp.Compare(a.Line, b.Line) }), err
}
