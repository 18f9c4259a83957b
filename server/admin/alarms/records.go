package alarms

import (
	"iter"
	"slices"
	"strings"
	"sync"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// recordFaults is the result of a search through all records.
type recordFaults struct {
	scripts  boot.Refusals  // the values that a boot script refuses
	homeless api.RecordList // the records without a subnet
	level    uint32
}

// recordCache keeps the last search, so that the next search reads only the records that can have a fault.
type recordCache struct {
	mu      sync.Mutex
	conf    *config.Compiled
	book    *reservation.Book // a copy
	scripts boot.Checker
	faulty  []uint64 // the numbers of the records with a fault
	found   recordFaults
}

// recordFaults searches the records, if they or the configuration have changed.
func (ev *Evaluator) recordFaults() recordFaults {
	cache := &ev.records
	cache.mu.Lock()
	defer cache.mu.Unlock()
	var conf *config.Compiled
	var book *reservation.Book
	var nodes []storage.Node
	ev.Cluster.Read(func(v storage.View) {
		conf = v.Config()
		if conf == nil || conf == cache.conf && v.Reservations().Revision == cache.book.Revision {
			return
		}
		book = v.Reservations().Copy()
		nodes = v.Nodes()
		cache.found = recordFaults{level: v.Level()}
	})
	if book == nil {
		return cache.found
	}
	faulty := cache.faultyRecords(conf, book)
	for i := range faulty {
		if len(conf.SubnetsFor(&faulty[i])) == 0 {
			cache.found.homeless.Add(&faulty[i])
		}
	}
	slices.SortStableFunc(faulty, func(a, b reservation.Record) int {
		return a.Spot().Addr.Compare(b.Spot().Addr)
	})
	cache.found.scripts = cache.scripts.Refusals(nodes, slices.Values(faulty))
	return cache.found
}

// faultyRecords returns the records that have no subnet, or a value that a script refuses, by number.
func (c *recordCache) faultyRecords(conf *config.Compiled, book *reservation.Book) []reservation.Record {
	records := book.All(0)
	if conf == c.conf {
		for r := range reservation.Changes(c.book, book) {
			c.faulty = append(c.faulty, r.Number)
		}
		records = numbered(book, c.faulty)
	}
	c.conf = conf
	c.book = book
	c.scripts.Use(conf)
	c.faulty = nil
	var out []reservation.Record
	for r := range records {
		if len(conf.SubnetsFor(&r)) == 0 || len(c.scripts.Reasons(&r)) > 0 {
			c.faulty = append(c.faulty, r.Number)
			out = append(out, r)
		}
	}
	return out
}

// numbered returns the records that have one of the numbers, in ascending order.
func numbered(book *reservation.Book, numbers []uint64) iter.Seq[reservation.Record] {
	slices.Sort(numbers)
	return func(yield func(reservation.Record) bool) {
		for _, number := range slices.Compact(numbers) {
			if r, ok := book.Get(number); ok && !yield(r) {
				return
			}
		}
	}
}

// addRecordFaults adds the alarms about stored records.
func (ev *Evaluator) addRecordFaults(alarms raised) {
	ev.addWithheldScripts(alarms)
	faults := ev.recordFaults()
	if faults.homeless.Count > 0 {
		alarms.add(reservationsHomeless.of("", &Alarm{
			Subject: "reservations", Text: "these have no subnet, and so no effect: " + faults.homeless.String(),
			Remedy: api.HomelessRemedy(faults.level),
		}))
	}
	if found := faults.scripts; found.Machines > 0 {
		alarms.add(scriptRefused.of("", &Alarm{
			Subject: "boot scripts", Text: strings.Join(found.Sentences(), "; "), DeviceCount: counted(found.Machines),
		}))
	}
}

// RefusedValues describes the first reservations with a value that a boot script refuses.
func (ev *Evaluator) RefusedValues() (out []*adminv1.Impairment) {
	for _, e := range ev.recordFaults().scripts.Examples {
		out = append(out, &adminv1.Impairment{
			Kind: impairedBoot, Subject: e.Device, Text: "cannot get " + e.Why,
			Remedy: "correct the reservation, and others with such a value; dhcpctl device " + e.Device + " shows it",
		})
	}
	return out
}
