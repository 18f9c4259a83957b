package lease

// Table and Space hold the roots of their trees in fields of type any, and the functions of this file return
// them. The compiler would otherwise compile the methods of block and region again in each package that names
// a Table or a Space, as package tree explains. For the same reason, no method of these two types may have a
// block or a region in its signature.

// blocksOf returns the root block of r, or nil if no IPv4 address has a lease.
func blocksOf(r *records) *block[[sets]tally] {
	root, _ := r.four.(*block[[sets]tally])
	return root
}

// regionsOf returns the root regions of t.
func regionsOf(t *Table) regionRoots[[sets]tally] {
	roots, _ := t.units.(regionRoots[[sets]tally])
	return roots
}

// blocksIn returns the root block of s, which may be nil.
func blocksIn(s *Space) *block[[1]tally] {
	if s == nil {
		return nil
	}
	root, _ := s.four.(*block[[1]tally])
	return root
}

// regionsIn returns the root region of the IPv6 units of one length in s, which may be nil.
func regionsIn(s *Space, bits uint8) *region[[1]tally] {
	if s == nil {
		return nil
	}
	for i := range s.six {
		if s.six[i].bits == bits {
			root, _ := s.six[i].root.(*region[[1]tally])
			return root
		}
	}
	return nil
}
