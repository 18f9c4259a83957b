package boot

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// OldLabelsRemedy says how to release the boot scripts and options that a restore has withheld.
const OldLabelsRemedy = "remove the labels that were removed after the backup, then run dhcpctl cluster " +
	"recovery confirm --labels"

var errOldLabels = errors.New("its labels are from a backup, and could install the machine again: " +
	OldLabelsRemedy)

// withheldNamed is the maximum length of Withheld.Examples.
const withheldNamed = 20

// Withheld describes the machines whose boot scripts or options a restore has withheld.
type Withheld struct {
	Examples []string // the first machines, each with the labels that scripts read
	Machines int
}

// FindWithheld returns the machines of book that have an old label which a script of c reads, or that can
// lack an option which labels choose. c may be nil.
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
	chooses := map[*config.CompiledSubnet]bool{}
	lacksOptions := func(r *reservation.Record) bool {
		sub, ok := c.SubnetOf(cmp.Or(r.Spot().Addr, r.Subnet.Addr()))
		if !ok || !old.InOptions() {
			return false
		}
		if _, known := chooses[sub]; !known {
			chooses[sub] = c.LabelsChooseOptions(sub)
		}
		return chooses[sub]
	}
	isUnused := func(l reservation.Label) bool { return l.Value == "" || !read[l.Key] }
	for r := range book.All(0) {
		if !old.Has(&r) {
			continue
		}
		labels := slices.DeleteFunc(r.Labels, isUnused)
		keys := humanize.Each(labels, func(l reservation.Label) string { return l.Key })
		if lacksOptions(&r) {
			keys = append(keys, "options that labels choose")
		}
		if len(keys) == 0 {
			continue
		}
		found.Machines++
		if len(found.Examples) < withheldNamed {
			found.Examples = append(found.Examples, deviceOf(&r)+" ("+strings.Join(keys, ", ")+")")
		}
	}
	return found
}
