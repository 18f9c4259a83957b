package alarms

import (
	"fmt"
	"strings"
	"sync"

	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// withheldCache keeps the last search for the boot scripts that a restore has withheld.
type withheldCache struct {
	mu       sync.Mutex
	old      storage.OldLabels
	revision uint64 // of the records
	found    boot.Withheld
}

// withheldScripts searches the records, if they or the old labels have changed.
func (ev *Evaluator) withheldScripts() boot.Withheld {
	cache := &ev.withheld
	cache.mu.Lock()
	defer cache.mu.Unlock()
	var conf *config.Compiled
	var book *reservation.Book
	ev.Cluster.Read(func(v storage.View) {
		if !v.OldLabels().Equal(cache.old) || v.Reservations().Revision != cache.revision {
			cache.old = v.OldLabels()
			cache.revision = v.Reservations().Revision
			conf = v.Config()
			book = v.Reservations().Copy()
		}
	})
	if book != nil {
		cache.found = boot.FindWithheld(conf, cache.old, book)
	}
	return cache.found
}

// addWithheldScripts adds the alarm about the boot scripts that a restore has withheld.
func (ev *Evaluator) addWithheldScripts(alarms raised) {
	const named = 3
	found := ev.withheldScripts()
	if found.Machines == 0 {
		return
	}
	machines := strings.Join(found.Examples[:min(len(found.Examples), named)], ", ")
	if found.Machines > named {
		machines += fmt.Sprintf(" and %d more", found.Machines-named)
	}
	alarms.add(scriptsWithheld.of("", &Alarm{
		Subject:     "restored labels",
		Text:        "these machines get no boot script or option that depends on a label: " + machines,
		DeviceCount: counted(found.Machines),
	}))
}
