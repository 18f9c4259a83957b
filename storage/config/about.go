package config

import (
	"strings"

	"port67/internal/feature"
)

// About holds a name and a note for people. Neither affects clients.
type About struct {
	Name string `json:"name,omitempty"`
	Note string `json:"note,omitempty"`
}

// The maximum lengths of a name and a note, in octets. Reservations have the same limits.
const (
	nameMax = 255
	noteMax = 4096
)

var (
	titles = words.within("at most 255 octets on one line", "%s: %s", func(s string) bool {
		return len(s) <= nameMax && !strings.ContainsAny(s, "\n\r")
	})
	notes = words.within("at most 4096 octets", "%s: %s", func(s string) bool { return len(s) <= noteMax })
)

var aboutKeys = []Entry[About]{
	{
		Key: Key{Name: "name", Since: feature.Notes,
			Text: "A descriptive name, such as `Office, second floor`."},
		field: plain(titles, func(a *About) *string { return &a.Name }),
	},
	{
		Key:   Key{Name: "note", Since: feature.Notes, Text: "A free-text note for other administrators."},
		field: plain(notes, func(a *About) *string { return &a.Note }),
	},
}
