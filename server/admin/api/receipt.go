package api

import (
	"context"
	"sync/atomic"

	"port67/storage/access"
)

// Receipt collects what a call has done about its audit record. If a call that may change something has done
// nothing about it, the server writes the record.
type Receipt struct {
	settled atomic.Bool
	subject atomic.Value // of string
	diff    atomic.Pointer[access.Diff]
}

type receiptKey struct{}

// WithReceipt returns a context for a call, and the receipt of that call.
func WithReceipt(ctx context.Context) (context.Context, *Receipt) {
	r := new(Receipt)
	return context.WithValue(ctx, receiptKey{}, r), r
}

// NeedsNoRecord says that the call of ctx has written its audit record, or has changed nothing.
func NeedsNoRecord(ctx context.Context) {
	if r, ok := ctx.Value(receiptKey{}).(*Receipt); ok {
		r.settled.Store(true)
	}
}

// NoteDiff gives the old and new values to the record with which AuditedCluster.Act ends the current action.
func NoteDiff(ctx context.Context, d *access.Diff) {
	if r, ok := ctx.Value(receiptKey{}).(*Receipt); ok {
		r.diff.Store(d)
	}
}

// takeNotedDiff returns and forgets the values of NoteDiff.
func takeNotedDiff(ctx context.Context) (stored access.Stored) {
	if r, ok := ctx.Value(receiptKey{}).(*Receipt); ok {
		if d := r.diff.Swap(nil); d != nil {
			stored.Text = d.Encode()
		}
	}
	return stored
}

// Owed reports whether the call still needs a record, and returns the subject that it gave to NoteChange.
func (r *Receipt) Owed() (subject string, owed bool) {
	subject, _ = r.subject.Load().(string)
	return subject, !r.settled.Load()
}
