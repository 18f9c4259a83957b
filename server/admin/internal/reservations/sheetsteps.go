package reservations

import (
	"slices"

	"port67/storage"
)

// sourceStep is the usual maximum number of changes in one command of a source. Nobody chooses the moment of
// such a command, so clients must not notice it.
const sourceStep = 2000

// steps divides the changes of a plan into commands. A row that needs the address or the client of another
// row's record is in the same command, so that devices can swap addresses. The interim labels come first,
// so that no other change delays them.
func (p *sheetPlan) steps() (out [][]*sheetRow) {
	todo, size := p.todo(), storage.ReservationChangesMax
	if p.source != nil {
		size = sourceStep
	}
	out = slices.Collect(slices.Chunk(p.interim, size))
	if len(todo) <= size {
		return slices.AppendSeq(out, slices.Chunk(todo, size))
	}
	first, byRecord := make([]int, len(todo)), make(map[uint64]int) // first is a union-find forest.
	for i, r := range todo {
		if first[i] = i; r.old != nil {
			byRecord[r.old.Number] = i
		}
	}
	root := func(i int) int {
		for ; first[i] != i; i = first[i] {
			first[i] = first[first[i]]
		}
		return i
	}
	for i, r := range todo {
		for _, n := range p.holders(&r.change.Record) {
			if j, ok := byRecord[n]; ok {
				a, b := root(i), root(j)
				first[max(a, b)] = min(a, b)
			}
		}
	}
	groups := make([][]*sheetRow, len(todo))
	for i, r := range todo {
		groups[root(i)] = append(groups[root(i)], r)
	}
	start := len(out)
	for _, group := range groups {
		if last := len(out) - 1; last >= start && len(out[last])+len(group) <= size {
			out[last] = append(out[last], group...)
		} else {
			out = slices.AppendSeq(out, slices.Chunk(group, storage.ReservationChangesMax))
		}
	}
	return out
}
