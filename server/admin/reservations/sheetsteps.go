package reservations

import (
	"slices"

	"port67/storage"
)

// sourceStep is the usual maximum number of changes in one command of a source. Nobody chooses the moment of
// such a command, so clients must not notice it.
const sourceStep = 2000

// steps divides the changes of a plan into commands. The interim labels come first, so that no other change
// delays them.
func (p *sheetPlan) steps() [][]*sheetRow {
	todo, size := p.todo(), storage.ReservationChangesMax
	if p.source != nil {
		size = sourceStep
	}
	out := slices.Collect(slices.Chunk(p.interim, size))
	if len(todo) <= size {
		return slices.AppendSeq(out, slices.Chunk(todo, size))
	}
	return append(out, pack(p.groups(todo), size)...)
}

// groups puts each row together with the rows whose records have its address or its client. A group belongs
// in one command, so that devices can swap addresses.
func (p *sheetPlan) groups(todo []*sheetRow) [][]*sheetRow {
	first, byRecord := make([]int, len(todo)), make(map[uint64]int) // first is a union-find forest.
	for i, r := range todo {
		if first[i] = i; r.old != 0 {
			byRecord[r.old] = i
		}
	}
	root := func(i int) int {
		for ; first[i] != i; i = first[i] {
			first[i] = first[first[i]]
		}
		return i
	}
	for i, r := range todo {
		for _, n := range p.holders(r.planned()) {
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
	return slices.DeleteFunc(groups, func(group []*sheetRow) bool { return group == nil })
}

// pack joins groups to lists of up to size rows. A larger group stays whole.
func pack(groups [][]*sheetRow, size int) (out [][]*sheetRow) {
	for _, group := range groups {
		if last := len(out) - 1; last >= 0 && len(out[last])+len(group) <= size {
			out[last] = append(out[last], group...)
		} else {
			out = append(out, slices.Clip(group))
		}
	}
	return out
}
