package lease

import (
	"maps"
	"math/rand"
	"testing"
)

func TestFork_ChangesAlone(t *testing.T) {
	r := rand.New(rand.NewSource(67))
	tables, models := []*Table{NewTable()}, []naive{{}}
	for round := range Instant(4) {
		now := Genesis + 20*round
		frozen, then := tables[0].Freeze(), maps.Clone(models[0])
		for i, table := range tables {
			table.Advance(now, 1<<30)
			for range 200 {
				l, gone := randomLease(r, now), randomAddr(r)
				table.Put(l)
				models[i][l.Addr] = l
				table.Delete(gone)
				delete(models[i], gone)
			}
		}
		tables, models = append(tables, frozen.Fork(), frozen.Fork()), append(models, then, maps.Clone(then))
		for i, table := range tables {
			compareAll(t, table, models[i])
			compareSearch(t, r, table, models[i], now)
		}
	}
}
