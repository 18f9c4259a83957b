package api

import (
	"context"
	"slices"
	"strings"

	"port67/server/admin/reservationapi"
	"port67/server/diag/lastseen"
	"port67/server/diag/search"
	"port67/storage/config"
)

// Search is a search text, with the clients whose messages contain the text in a name. The state does not
// have these names, because it stores only valid DNS names. The zero Search matches everything.
type Search struct {
	search.Text
	// senders has the hardware addresses and the keys of clients, as lists show them. The value is false if
	// the client's stored name resembles the text, but the client has sent another name.
	senders map[string]bool
}

// SearchFor creates a search from user input.
func SearchFor(text string) Search { return Search{Text: search.For(text)} }

// Learn notes whether the sender of a message has a name that contains the text.
func (s *Search) Learn(d *lastseen.Details) {
	has := s.Text.In(d.SentNames[:]...)
	if !has && !s.Resembles(d.Hostname) {
		return
	}
	if s.senders == nil {
		s.senders = map[string]bool{}
	}
	if hardware := config.FormatHardware([]byte(d.Hardware)); hardware != "" {
		s.senders[hardware] = s.senders[hardware] || has
	}
	if d.Client != "" {
		s.senders[d.Client.String()] = s.senders[d.Client.String()] || has
	}
}

// HasSenders reports whether the identifiers of a client can decide a match although they lack the text.
func (s *Search) HasSenders() bool { return len(s.senders) > 0 }

// In reports whether the fields of one item match: one of them contains the text, or identifies a client that
// has sent a name with the text.
func (s *Search) In(fields ...string) bool {
	if s.Text.In(fields...) {
		return true
	}
	refuted := false
	return s.HasSenders() && slices.ContainsFunc(fields, func(field string) bool {
		if strings.HasPrefix(field, reservationapi.DUIDMark) {
			field, _, _ = strings.Cut(field, "/") // A message comes from the machine, not from one of its IAs.
		}
		has, known := s.senders[field]
		refuted = refuted || known
		return has
	}) || !refuted && s.Resembles(fields...)
}

// AddSenders asks all nodes for the clients that have sent a name with the text of s, and adds them to s. If
// holders are given, it asks only about these clients, which is much cheaper.
func AddSenders(ctx context.Context, b Backend, s *Search, holders ...lastseen.Holder) {
	if s.IsEmpty() || s.IsIdentifier() {
		return
	}
	list, _ := AskLastMessages(ctx, b, &lastseen.Query{Words: s.Forms(), SentNames: true, Holders: holders})
	for _, m := range list {
		s.Learn(&m.Details)
	}
}
