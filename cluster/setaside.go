package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/disk"
)

// changesMax is the number of changes that a node remembers of the data that it sets aside.
const changesMax = 20

// outdoneNote is the content of fileOutdone. It describes the data that this node has given up for the
// history of another side.
type outdoneNote struct {
	Folder  string          // in which that data is set aside
	Changes []access.Origin // the last changes of the configuration and the reservations in that data
	// HistoryBegins is when the node set its lease history aside too, or zero.
	HistoryBegins time.Time

	lastIndex uint64 // of the log in that data
}

// setAside is what this node knows of such data.
type setAside struct {
	note outdoneNote
	// missed describes the changes that the cluster lacks. It is nil until this node has found any.
	missed atomic.Pointer[string]
}

// noteOfOutdone describes the present data.
func (n *Node) noteOfOutdone() outdoneNote {
	note := outdoneNote{Folder: disk.AsideName(string(n.id)), lastIndex: n.raft.LastIndex()}
	consider := func(o access.Origin) {
		service, _, _ := strings.Cut(o.Method, "/")
		if service == "ConfigService" || service == "ReservationService" {
			note.Changes = append(note.Changes[max(0, len(note.Changes)+1-changesMax):], o)
		}
	}
	var applied uint64
	n.Read(func(v storage.View) {
		applied = v.Index()
		trail := v.Trail()
		for _, r := range trail.Records() {
			consider(r.Origin)
		}
	})
	for c := range n.storedCommands(applied+1, note.lastIndex) {
		if audited, ok := c.(storage.Audited); ok {
			consider(audited.Origin.Recorded())
		}
	}
	return note
}

// load reads fileOutdone. Without a readable file, there is nothing to report.
func (s *setAside) load(folder *disk.Folder) {
	if content, err := folder.ReadFile(fileOutdone); err == nil {
		_ = json.Unmarshal(content, &s.note)
	}
}

// compareSetAside is the goroutine that looks for the changes in the data that was set aside in the audit
// trail of the cluster.
func (n *Node) compareSetAside(ctx context.Context) error {
	if len(n.setAside.note.Changes) == 0 {
		return nil
	}
	for !n.InTouch() || n.Barrier(ctx) != nil {
		if !wallclock.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
	}
	var trail access.Trail
	n.Read(func(v storage.View) { trail = v.Trail() })
	var missed []string
	for _, c := range missingChanges(n.setAside.note.Changes, trail.Records()) {
		missed = append(missed, c.Subject+" by "+c.Author+" at "+time.Unix(c.Wall, 0).UTC().Format(time.RFC3339))
	}
	if len(missed) > 0 {
		n.setAside.missed.Store(new(strings.Join(missed, "; ")))
	}
	return nil
}

// missingChanges returns the changes that an audit trail lacks, although it reaches back to their time. Two
// changes can have the same origin, so a record accounts for only one of them.
func missingChanges(changes []access.Origin, records []access.Record) (missing []access.Origin) {
	recorded := map[access.Origin]int{}
	for i := range records {
		recorded[records[i].Origin]++
	}
	for _, c := range changes {
		forgotten := len(records) > 0 && records[0].Number > 1 && records[0].Wall > c.Wall
		if !forgotten && recorded[c] <= 0 {
			missing = append(missing, c)
		}
		recorded[c]--
	}
	return slices.Compact(missing)
}

// describe returns membership.Status.SetAside.
func (s *setAside) describe(folder *disk.Folder) string {
	missed := s.missed.Load()
	if missed == nil || !folder.Has(s.note.Folder) {
		return ""
	}
	return "the folder " + folder.Path(s.note.Folder) + " has changes that the cluster lacks since a " +
		"take-over. The last ones are: " + *missed
}

// HistoryBegins returns when this node gave up its history for that of another side, or zero. Positions of
// events from before then refer to another log.
func (n *Node) HistoryBegins() time.Time { return n.setAside.note.HistoryBegins }
