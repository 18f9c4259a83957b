package lease

import (
	"maps"
	"net/netip"

	"port67/storage/internal/tree"
)

// share returns a copy of t in constant time, with empty client indexes, because maps cannot be copied on
// write. It needs exclusive access.
func (t *Table) share() *Table {
	out := NewTable()
	out.leases = t.leases.freeze()
	out.leases.owner = new(owner)
	out.units = maps.Clone(regionsOf(t))
	t.owner = new(owner)
	out.due, out.past, out.pastMost = t.due.share(), t.past.share(), t.pastMost
	out.declined, out.shared = tree.Copy(t.declined), tree.Copy(t.shared)
	out.bootp, out.varies, out.moved, out.sum = t.bootp, t.varies, t.moved, t.sum
	out.counts = t.counts
	if t.counts.of != nil {
		out.counts.four, out.counts.six = tree.Copy(t.counts.four), tree.Copy(t.counts.six)
	}
	if x := t.facets; x != nil {
		out.facets = &facets{index: x.share(), kinds: x.kinds, from: x.from, whole: x.whole}
	}
	return out
}

func (x *index) share() *index { return &index{tree.Copy(x.four), tree.Copy(x.six)} }

// Fork returns a Table that continues from f, and that copies only the parts that it changes. The first call
// indexes the clients for all forks, with up to 28 bytes per IPv4 lease. Calls must not be concurrent.
func (f Frozen) Fork() *Table {
	t := f.table
	if t.clients.base == nil {
		t.clients.base, t.hardware.base = f.indexClients()
	}
	out := t.share()
	out.clients.base, out.clients.gone = t.clients.base, map[clientEntry]bool{}
	out.hardware.base, out.hardware.gone = t.hardware.base, map[clientEntry]bool{}
	return out
}

// indexClients returns the entries that Table.name and Table.putHardware have added for the leases of f.
func (f Frozen) indexClients() (clients, hardware *fixedIndex) {
	clients, hardware = newFixedIndex(f.table), newFixedIndex(f.table)
	for l := range f.table.All(netip.Addr{}) {
		clients.add(clientHash(l.Client), l.Addr)
		if k, ok := l.second(); ok {
			clients.add(clientHash(k), l.Addr)
		}
		if h, ok := l.hardwareHash(); ok {
			hardware.add(h, l.Addr)
		}
	}
	for _, x := range []*fixedIndex{clients, hardware} {
		x.four.connect()
		x.six.connect()
	}
	return clients, hardware
}

// fixedIndex is a clientIndex from which nothing is removed. It needs half of the memory of a map, and is
// faster to fill.
type fixedIndex struct {
	four chains[uint32]
	six  chains[[16]byte]
}

func newFixedIndex(t *Table) *fixedIndex {
	x := new(fixedIndex)
	x.four.expected = int(blocksOf(&t.leases).count(known))
	x.six.expected = t.Len() - x.four.expected
	return x
}

func (x *fixedIndex) len() int {
	if x == nil {
		return 0
	}
	return len(x.four.links) + len(x.six.links)
}

func (x *fixedIndex) add(hash uint64, a netip.Addr) {
	if n, ok := number(a); ok {
		x.four.add(hash, n)
	} else {
		x.six.add(hash, a.As16())
	}
}

// of returns the addresses with that hash.
func (x *fixedIndex) of(hash uint64) (all []netip.Addr) {
	x.four.each(hash, func(n uint32) { all = append(all, address(n)) })
	x.six.each(hash, func(octets [16]byte) { all = append(all, netip.AddrFrom16(octets)) })
	return all
}

// chains is a hash table with separate chaining. Positions in links count from 1, and 0 ends a chain.
type chains[A any] struct {
	expected int // the probable number of entries
	heads    []uint32
	links    []chainLink[A]
}

type chainLink[A any] struct {
	check, next uint32
	addr        A
}

// checkOf returns the part of a hash that an entry stores. Every look-up also compares the lease.
func checkOf(hash uint64) uint32 { return uint32(hash>>32 ^ hash) }

func (c *chains[A]) add(hash uint64, a A) {
	if c.links == nil {
		c.links = make([]chainLink[A], 0, c.expected)
	}
	c.links = append(c.links, chainLink[A]{check: checkOf(hash), addr: a})
}

// connect makes the chains after the last add. In a short loop, the processor overlaps the cache misses.
func (c *chains[A]) connect() {
	c.heads = make([]uint32, len(c.links)/2+1)
	for i := range c.links {
		head := c.headOf(c.links[i].check)
		c.links[i].next = *head
		*head = uint32(i + 1)
	}
}

func (c *chains[A]) headOf(check uint32) *uint32 { return &c.heads[check%uint32(len(c.heads))] }

func (c *chains[A]) each(hash uint64, f func(A)) {
	for i := *c.headOf(checkOf(hash)); i != 0; i = c.links[i-1].next {
		if l := &c.links[i-1]; l.check == checkOf(hash) {
			f(l.addr)
		}
	}
}
