package api

import (
	"cmp"
	"fmt"
	"strings"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/reservation"
)

// recordsNamed is the maximum number of records that a message names.
const recordsNamed = 20

// RecordList names the first records of a long list.
type RecordList struct {
	Count int
	names []string
}

// Add appends r to the list.
func (l *RecordList) Add(r *reservation.Record) {
	l.Count++
	if l.Count > recordsNamed {
		return
	}
	name := r.Address.String()
	if !r.Address.IsValid() {
		name = strings.Join(config.FromRecord(r).Names(), " ")
	}
	if called := cmp.Or(r.Name, r.Hostname); called != "" {
		name += fmt.Sprintf(" %q", called)
	}
	l.names = append(l.names, name)
}

// String lists the names, and counts the other records.
func (l RecordList) String() string {
	text := strings.Join(l.names, ", ")
	if more := l.Count - len(l.names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// HomelessRemedy returns the remedy for records without a subnet, at a feature level.
func HomelessRemedy(level uint32) string {
	const remedy = "configure a subnet for them, or remove them with dhcpctl reservation delete ADDRESS"
	if level < feature.Together {
		return "after dhcpctl cluster upgrade finalize, they follow a changed mask; otherwise " + remedy
	}
	return remedy
}
