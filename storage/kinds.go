package storage

import (
	"slices"

	"port67/internal/feature"
)

// commandKinds has one row for each kind of command, except Audited. Each row ends with the kind's feature
// level, and with the name of that feature in a refusal.
var commandKinds = []kindRow{
	kind[Offer](idempotent, rare, feature.First, ""),
	kind[Bind](idempotent, routine, feature.First, ""),
	kind[Extend](idempotent, routine, feature.First, ""),
	kind[Release](idempotent, routine, feature.First, ""),
	kind[Decline](idempotent, routine, feature.First, ""),
	kind[Conflict](idempotent, routine, feature.First, ""),
	kind[Tick](idempotent, routine, feature.First, ""),
	kind[SetConfig](once, rare, feature.First, ""),
	kind[DeleteLease](once, rare, feature.First, ""),
	kind[ReleaseLease](once, rare, feature.First, ""),
	kind[TakeLease](once, rare, feature.First, ""),
	kind[ClearDeclined](once, rare, feature.First, ""),
	kind[AdvanceTime](once, rare, feature.First, ""),
	kind[EndRecovery](idempotent, rare, feature.First, ""),
	kind[SetBuckets](once, routine, feature.First, ""),
	kind[Found](once, rare, feature.First, ""),
	kind[PutNode](idempotent, routine, feature.First, ""),
	kind[RemoveNode](idempotent, rare, feature.First, ""),
	kind[ReplaceNode](idempotent, rare, feature.First, ""),
	kind[DrainNode](idempotent, rare, feature.First, ""),
	kind[AddToken](idempotent, rare, feature.First, ""),
	kind[UseToken](idempotent, rare, feature.First, ""),
	kind[PutAccount](once, rare, feature.First, ""),
	kind[DeleteAccount](once, rare, feature.First, ""),
	kind[AddAPIToken](once, rare, feature.First, ""),
	kind[RevokeAPIToken](once, rare, feature.First, ""),
	kind[SetLevel](idempotent, rare, feature.First, ""),
	kind[Checkpoint](once, routine, feature.First, ""),

	kind[Batch](idempotent, routine, feature.IPv6, "IPv6"),
	kind[LeadZones](idempotent, routine, feature.Zones, "a DNS update"),
	kind[NoteRecords](idempotent, routine, feature.Zones, "a DNS update"),
	kind[RetryNames](idempotent, rare, feature.Zones, "a DNS update"),
	kind[PutZoneKey](idempotent, rare, feature.Zones, "a key for DNS updates"),
	kind[DeleteZoneKey](idempotent, rare, feature.Zones, "a key for DNS updates"),
	kind[ChangeReservations](once, rare, feature.Records, "a reservation outside the configuration"),
	kind[NoteReceivers](idempotent, routine, feature.Receivers, "an event receiver"),
	kind[PutReceiverKey](idempotent, rare, feature.Receivers, "an event receiver"),
	kind[DeleteReceiverKey](idempotent, rare, feature.Receivers, "an event receiver"),
	kind[ResumeReceiver](idempotent, rare, feature.Receivers, "an event receiver"),
	kind[ChangeAuthority](idempotent, rare, feature.Authorities, "replacing the certificate authority"),
	kind[Conclude](idempotent, rare, feature.Conclusions, "the end of an action in the audit trail"),
	kind[NoteSource](idempotent, routine, feature.Sources, "a reservation source"),
	kind[PauseSource](idempotent, rare, feature.Sources, "a reservation source"),
	kind[PutSourceKey](idempotent, rare, feature.Sources, "a reservation source"),
	kind[BeginRecovery](idempotent, rare, feature.TakeOverRecovery, "a recovery after a take-over"),
	kind[EndWaits](idempotent, routine, feature.WithoutQuorum, "a reservation without a quorum"),
	kind[ForgetOldMembers](idempotent, rare, feature.TakeOverRecovery, "the search for old nodes"),
	kind[ConfirmRestore](idempotent, rare, feature.CautiousRestore, "the confirmation of a restore"),
	kind[SetTicket](once, rare, feature.Tickets, "an arbiter"),
	kind[NoteFile](idempotent, rare, feature.LastFiles, "the last file of an account"),
	kind[NoteSync](idempotent, routine, feature.SyncResults, "the result of dhcpctl sync"),
}

// kindRow holds the properties of one kind of command.
type kindRow struct {
	levelRow
	zero       Command
	repetition repetition
	frequency  frequency
}

// repetition says what happens if a command is applied again. See Idempotent.
type repetition bool

// frequency says whether nodes propose a command all the time. See Routine.
type frequency bool

const (
	idempotent, once repetition = true, false
	routine, rare    frequency  = true, false
)

// kind returns the row for all commands of type C.
func kind[C Command](r repetition, f frequency, level uint32, what string) kindRow {
	return kindRow{when(level, what, func(C) bool { return true }), *new(C), r, f}
}

// kindOf returns the row of c. For an Audited command or an unknown one, it returns the zero row.
func kindOf(c Command) kindRow {
	for _, row := range commandKinds {
		if row.matches(c) {
			return row
		}
	}
	return kindRow{}
}

// Idempotent reports whether applying c twice is the same as applying it once. Then it may be proposed again
// when it is unknown whether it was committed.
func Idempotent(c Command) bool {
	c = Bare(c)
	batch, _ := c.(Batch)
	return kindOf(c).repetition == idempotent &&
		!slices.ContainsFunc(batch.Commands, func(part Command) bool { return !Idempotent(part) })
}

// Routine reports whether c is proposed automatically. Such commands are refused when a disk is full, so
// that operators can still change something. Their own commands are Audited, and never routine.
func Routine(c Command) bool { return kindOf(c).frequency == routine }
