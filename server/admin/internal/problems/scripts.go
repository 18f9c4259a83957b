package problems

import (
	"strings"
	"sync"

	"port67/internal/server/boot"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// scriptRefusals caches the last search for values that a boot script refuses.
type scriptRefusals struct {
	mu       sync.Mutex
	conf     *config.Compiled
	revision uint64 // of the records
	found    boot.Refusals
}

// refusals returns the stored values that a boot script refuses.
func (fi *Finder) refusals() boot.Refusals {
	cache := &fi.scripts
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
	})
	if book != nil {
		cache.found = boot.FindRefusals(cache.conf, nodes, book.From(reservation.Cursor{}))
	}
	return cache.found
}

// addRefusedScripts adds the alarm about stored values that a boot script refuses.
func (fi *Finder) addRefusedScripts(alarms raised) {
	if found := fi.refusals(); found.Machines > 0 {
		alarms.add(scriptRefused.of("", &Alarm{
			Subject: "boot scripts", Text: strings.Join(found.Sentences(), "; "), DeviceCount: counted(found.Machines),
		}))
	}
}

// RefusedValues describes the first reservations with a value that a boot script refuses.
func (fi *Finder) RefusedValues() (out []*adminv1.Impairment) {
	for _, e := range fi.refusals().Examples {
		out = append(out, &adminv1.Impairment{
			Kind: impairedBoot, Subject: e.Device, Text: "cannot get " + e.Why,
			Remedy: "correct the reservation, and others with such a value; dhcpctl device " + e.Device + " shows it",
		})
	}
	return out
}
