package server

import (
	"slices"
	"sync"
	"time"

	"port67/internal/fifomap"
	"port67/storage"
	"port67/storage/config"
)

const (
	// omissionsMax is the maximum number of pairs of a link and an option to remember.
	omissionsMax = 256
	// omissionMemory is the time for which an omission is reported, unless the configuration changes.
	omissionMemory = 24 * time.Hour
)

// Omission describes the replies on a link that had no room for an option (V4-037).
type Omission struct {
	Link    string
	Code    uint8
	Replies uint64
	// Client, Size and Last describe the latest reply: its receiver, the size that it could have, and its time.
	Client string
	Size   int
	Last   time.Time
}

// omissionTable is a bounded table of the omissions under one configuration.
type omissionTable struct {
	mu    sync.Mutex
	under *config.Compiled
	found *fifomap.Map[Omission, Omission] // by Link and Code
}

// noteOmitted records the options that a reply lacks. BOOTP is left out: its 64 octets nearly never hold all
// options, and its clients request none.
func (s *diagnosis) noteOmitted(b *buffers4) {
	if len(b.omitted) == 0 {
		return
	}
	s.observer.Omitted(len(b.omitted))
	d, t, now := &b.decision, &s.omissions, s.clock.Now()
	s.log.Debug("reply too small for all options", "client", d.Key.String(), "dropped", b.omitted,
		"max", b.maxSize)
	if b.query.Type == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.found == nil || t.under != d.Config {
		t.under, t.found = d.Config, fifomap.NewMap[Omission, Omission](omissionsMax)
	}
	for _, code := range b.omitted {
		k := Omission{Link: d.Path.Link, Code: code}
		before, _ := t.found.Get(k)
		t.found.Put(k, Omission{k.Link, code, before.Replies + 1, d.Key.String(), b.maxSize, now})
	}
}

// Omissions returns the options that did not fit into replies of this node under the present configuration,
// the most frequent first.
func (s *Server) Omissions() (out []Omission) {
	var present *config.Compiled
	s.reader.Read(func(v storage.View) { present = v.Config() })
	t, now := &s.omissions, s.clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.found == nil || t.under != present {
		t.under, t.found = nil, nil
		return nil
	}
	for _, o := range t.found.All() {
		if now.Sub(o.Last) < omissionMemory {
			out = append(out, o)
		}
	}
	slices.SortStableFunc(out, func(a, b Omission) int { return int(b.Replies) - int(a.Replies) })
	return out
}
