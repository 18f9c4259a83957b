package reservations

import (
	"context"
	"fmt"
	"time"

	"port67/internal/wallclock"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/storage"
)

// finishWait is the time for which a node waits for another node to finish a table of the same source.
const finishWait = 20 * time.Second

// begin notes in the log that this node begins a large table, and refuses the table while an earlier one is
// unfinished. So a table that ends a node does not end the next (design/configuration.md#memory-for-tables).
// The caller must call finish unless there is an error.
func (s *Service) begin(ctx context.Context, at *sourceView, size int) (finish func(), err error) {
	before := s.troubleOf(at.Name)
	for end := time.Now().Add(finishWait); alarms.IsUnfinished(before); before = s.troubleOf(at.Name) {
		if time.Now().After(end) || !wallclock.Sleep(ctx, lookEvery) {
			return nil, tableError{api.ErrState("TABLE", at.Name,
				fmt.Sprintf("source %s: %s: %s", at.Name, before, alarms.UnfinishedRemedy(at.Name)))}
		}
	}
	at.begun = true
	own := alarms.Unfinished(s.SelfName(), size)
	if err := s.note(ctx, at, troubleNote(own), true); err != nil {
		s.unmark(ctx, at, own, before) // The note may still be committed.
		return nil, err
	}
	_ = s.Barrier(ctx) // Later notes are compared with this one.
	return func() { s.unmark(ctx, at, own, before) }, nil
}

// unmark restores the earlier trouble unless another note has replaced the note own. If that fails, it keeps
// trying in the background, because a lost quorum is the usual reason why a table is left unfinished.
func (s *Service) unmark(ctx context.Context, at *sourceView, own, before string) {
	ctx = context.WithoutCancel(ctx)
	try := func() bool {
		ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
		defer cancel()
		return s.Barrier(ctx) == nil &&
			(s.troubleOf(at.Name) != own || s.note(ctx, at, troubleNote(before), true) == nil)
	}
	if !try() {
		go func() {
			for end := time.Now().Add(24 * time.Hour); time.Now().Before(end) && !try(); {
				wallclock.Sleep(ctx, time.Second)
			}
		}()
	}
}

func troubleNote(trouble string) storage.NoteSource {
	return storage.NoteSource{Failed: true, Status: storage.SourceStatus{Trouble: trouble}}
}

func (s *Service) troubleOf(source string) (trouble string) {
	s.Cluster.Read(func(v storage.View) { trouble = v.Source(source).Status.Trouble })
	return trouble
}
