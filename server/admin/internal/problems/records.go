package problems

import (
	"strings"
	"sync"

	"port67/internal/server/boot"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/internal/api"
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

// recordCache keeps the last search.
type recordCache struct {
	mu       sync.Mutex
	conf     *config.Compiled
	revision uint64 // of the records
	found    recordFaults
}

// recordFaults searches the records, if they or the configuration have changed.
func (fi *Finder) recordFaults() recordFaults {
	cache := &fi.records
	cache.mu.Lock()
	defer cache.mu.Unlock()
	var book *reservation.Book
	var nodes []storage.Node
	fi.Cluster.Read(func(v storage.View) {
		if v.Config() == cache.conf && v.Reservations().Revision == cache.revision {
			return
		}
		cache.conf = v.Config()
		cache.revision = v.Reservations().Revision
		book = v.Reservations().Copy()
		nodes = v.Nodes()
		cache.found = recordFaults{level: v.Level()}
	})
	if book == nil {
		return cache.found
	}
	cache.found.scripts = boot.FindRefusals(cache.conf, nodes, book.From(reservation.Cursor{}))
	for r := range book.All(0) {
		if len(cache.conf.SubnetsFor(&r)) == 0 {
			cache.found.homeless.Add(&r)
		}
	}
	return cache.found
}

// addRecordFaults adds the alarms about stored records.
func (fi *Finder) addRecordFaults(alarms raised) {
	faults := fi.recordFaults()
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
func (fi *Finder) RefusedValues() (out []*adminv1.Impairment) {
	for _, e := range fi.recordFaults().scripts.Examples {
		out = append(out, &adminv1.Impairment{
			Kind: impairedBoot, Subject: e.Device, Text: "cannot get " + e.Why,
			Remedy: "correct the reservation, and others with such a value; dhcpctl device " + e.Device + " shows it",
		})
	}
	return out
}
