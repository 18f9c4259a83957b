package boot

import (
	"errors"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// OldLabelsRemedy says how to release the boot scripts that a restore has withheld.
const OldLabelsRemedy = "remove the labels that were removed after the backup, then run dhcpctl cluster " +
	"recovery confirm --labels"

var errOldLabels = errors.New("its labels are from a backup, and could install the machine again: " +
	OldLabelsRemedy)

// withheldNamed is the maximum length of Withheld.Examples.
const withheldNamed = 20

// Withheld describes the machines whose boot scripts a restore has withheld.
type Withheld struct {
	Examples []string // the first machines, each with the labels that scripts read
	Machines int
}

// FindWithheld returns the machines of book that have an old label which a script of c reads. c may be nil.
func FindWithheld(c *config.Compiled, old storage.OldLabels, book *reservation.Book) (found Withheld) {
	if c == nil || !old.Unconfirmed() {
		return found
	}
	read := map[string]bool{}
	for _, s := range c.Config.BootScripts {
		for _, key := range s.Labels() {
			read[key] = true
		}
	}
	if len(read) == 0 {
		return found
	}
	isUnused := func(l reservation.Label) bool { return l.Value == "" || !read[l.Key] }
	for r := range book.All(0) {
		labels := slices.DeleteFunc(r.Labels, isUnused)
		if len(labels) == 0 || !old.Has(&r) {
			continue
		}
		found.Machines++
		if len(found.Examples) < withheldNamed {
			keys := humanize.Each(labels, func(l reservation.Label) string { return l.Key })
			found.Examples = append(found.Examples, deviceOf(&r)+" ("+strings.Join(keys, ", ")+")")
		}
	}
	return found
}
