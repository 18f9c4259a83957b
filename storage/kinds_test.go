package storage

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestKinds_IdempotentAndRoutine(t *testing.T) {
	appliedOnce := strings.Fields(`SetConfig DeleteLease ReleaseLease TakeLease ClearDeclined AdvanceTime
		SetBuckets Found PutAccount DeleteAccount AddAPIToken RevokeAPIToken Checkpoint
		ChangeReservations SetTicket`)
	routines := strings.Fields(`Bind Extend Release Decline Conflict Tick SetBuckets PutNode Checkpoint Batch
		LeadZones NoteRecords NoteReceivers NoteSource EndWaits NoteSync`)
	for _, c := range zeroCommands(t) {
		name := reflect.TypeOf(c).Name()
		want := !slices.Contains(appliedOnce, name)
		for _, form := range []Command{c, Audited{Command: c}, Batch{Commands: []Command{Bind{}, c}}} {
			if got := Idempotent(form); got != want {
				t.Errorf("%s in a %T: idempotent is %t, want %t", name, form, got, want)
			}
		}
		if got, want := Routine(c), slices.Contains(routines, name); got != want {
			t.Errorf("%s: routine is %t, want %t", name, got, want)
		}
		if Routine(Audited{Command: c}) {
			t.Errorf("%s of an operator is routine, so a full disk refuses it", name)
		}
	}
}
