package kea

import "slices"

// leaseSet holds one lease per address or prefix, in the order of the file. Reading a million leases in the
// order of a map would miss the processor's cache each time, and so would the garbage collector.
type leaseSet struct {
	rows  []*Lease // nil for a removed lease
	index map[unitKey]int
}

// unitKey is an addrOrPrefix without a pointer, so that the garbage collector skips the index.
type unitKey struct {
	octets       [16]byte
	bitLen, bits uint8
}

func (u addrOrPrefix) key() unitKey { return unitKey{u.addr.As16(), uint8(u.addr.BitLen()), u.bits} }

func (s *leaseSet) get(u addrOrPrefix) (Lease, bool) {
	if i, ok := s.index[u.key()]; ok && s.rows[i] != nil {
		return *s.rows[i], true
	}
	return Lease{}, false
}

func (s *leaseSet) put(l Lease) {
	key := l.unit().key()
	if i, ok := s.index[key]; ok {
		s.rows[i] = &l
		return
	}
	if s.index == nil {
		s.index = make(map[unitKey]int)
	}
	s.index[key] = len(s.rows)
	s.rows = append(s.rows, &l)
}

func (s *leaseSet) remove(u addrOrPrefix) {
	if i, ok := s.index[u.key()]; ok {
		s.rows[i] = nil
	}
}

// all returns a new list of the leases. The caller must not modify the leases.
func (s *leaseSet) all() []*Lease {
	return slices.DeleteFunc(slices.Clone(s.rows), func(l *Lease) bool { return l == nil })
}
