package policy

import (
	"slices"

	"port67/storage"
)

// Idempotent reports whether applying c twice is the same as applying it once. Then it may be proposed again
// when it is unknown whether it was committed.
func Idempotent(c storage.Command) bool {
	switch c := storage.Bare(c).(type) {
	case storage.Batch:
		return !slices.ContainsFunc(c.Commands, func(part storage.Command) bool { return !Idempotent(part) })
	case storage.Offer, storage.Bind, storage.Extend, storage.Release, storage.Decline, storage.Conflict,
		storage.Tick, storage.PutNode, storage.RemoveNode, storage.DrainNode, storage.SetLevel, storage.AddToken,
		storage.UseToken, storage.ReplaceNode, storage.EndRecovery, storage.LeadZones, storage.NoteRecords,
		storage.PutZoneKey, storage.DeleteZoneKey, storage.RetryNames, storage.NoteReceivers,
		storage.PutReceiverKey, storage.DeleteReceiverKey, storage.ResumeReceiver, storage.ChangeAuthority,
		storage.Conclude, storage.NoteSource, storage.PauseSource, storage.PutSourceKey, storage.BeginRecovery,
		storage.ForgetOldMembers, storage.EndWaits, storage.ConfirmRestore, storage.NoteFile, storage.NoteSync:
		return true
	}
	return false
}

// Binds reports whether c may give an address to a client that does not have it. Such commands are refused
// first when disks fill up (safety.md G4). A DHCPv6 renewal does not count, although it also asks for a
// replacement of each lease and for its empty IAs, because a Batch is committed whole or not at all.
func Binds(c storage.Command) bool {
	switch c := storage.Bare(c).(type) {
	case storage.Batch:
		return slices.ContainsFunc(c.Commands, Binds) && !slices.ContainsFunc(c.Commands, renews)
	case storage.Offer:
		return true
	case storage.Bind:
		switch c.Mode {
		case storage.Selecting, storage.InitReboot, storage.BOOTP, storage.Rapid:
			return true
		}
	}
	return false
}

func renews(c storage.Command) bool {
	b, ok := c.(storage.Bind)
	return ok && (b.Mode == storage.Renewing || b.Mode == storage.Rebinding)
}

// Routine reports whether c is proposed automatically. Such commands are refused when a disk is full, so
// that operators can still change something. Their own commands are Audited, and never routine.
func Routine(c storage.Command) bool {
	switch c.(type) {
	case storage.Bind, storage.Extend, storage.Tick, storage.Checkpoint, storage.Release, storage.Decline,
		storage.Conflict, storage.PutNode, storage.SetBuckets, storage.Batch, storage.LeadZones,
		storage.NoteRecords, storage.NoteReceivers, storage.NoteSource, storage.NoteSync, storage.EndWaits:
		return true
	}
	return false
}
