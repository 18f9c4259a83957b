package alarms

import (
	"strings"
	"time"

	"port67/server/admin/localstore"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/membership"
)

const (
	backupKey = "backup"
	// Backups that are less than backupReach apart form one series, such as the incremental backups of a timer.
	backupReach = 10 * time.Minute
	// rhythmTime is the time before the last backup in which the pauses between backups count as usual.
	rhythmTime = 35 * 24 * time.Hour
	// A new cluster has firstBackupTime for its first backup, and secondBackupTime for the second.
	firstBackupTime  = 24 * time.Hour
	secondBackupTime = 8 * 24 * time.Hour
)

// BackupNote returns the note about a backup that was completed at a time. It is kept for years, because the
// last backup matters however old it is.
func BackupNote(at time.Time) *localstore.Note {
	n := span(backupKey, at, at, backupReach, localstore.Heavy-1)
	n.Keep *= 10
	return n
}

// addBackups adds the alarm about backups that have stopped, or have never begun.
func (ev *Evaluator) addBackups(alarms raised, st *membership.Status) {
	if st.Revision == 0 || st.Unapplied > 0 {
		return
	}
	var ran time.Duration
	if running := ev.Memory.List(runningKey); len(running) > 0 {
		ran = time.Since(time.UnixMilli(running[0].GetStart()))
	}
	var trail access.Trail
	ev.Cluster.Read(func(v storage.View) {
		if revisions := v.History(); len(revisions) > 0 {
			ran = max(ran, time.Duration(v.Clock()-revisions[0].At)*time.Second)
		}
		trail = v.Trail()
	})
	if backupAlarm(ev.Memory.List(backupKey), ran, time.Now()) == nil {
		return
	}
	// Earlier releases have left only audit records, of full backups.
	for i, records := 0, trail.Records(); i < len(records); i++ {
		if r := &records[i]; r.Number > ev.alarms.audited && strings.HasSuffix(r.Method, "/CreateBackup") {
			ev.Memory.Add(BackupNote(time.Unix(r.Wall, 0)))
		}
	}
	ev.alarms.audited = trail.Last().Number
	if a := backupAlarm(ev.Memory.List(backupKey), ran, time.Now()); a != nil {
		alarms.add(a)
	}
}

// backupAlarm judges the series of backups of a cluster that has run for a time. Backups are overdue after
// twice their longest recent pause, plus an hour for timers with a random delay. It returns nil if all is
// well.
func backupAlarm(made []*localstore.Note, ran time.Duration, now time.Time) *Alarm {
	if len(made) == 0 {
		if ran < firstBackupTime {
			return nil
		}
		return backupMissing.of("", &Alarm{Subject: "backups", Text: "none has been made"})
	}
	newest := made[len(made)-1]
	last, longest := time.UnixMilli(newest.GetEnd()), time.Duration(0)
	for i := len(made) - 1; i > 0 && last.Sub(time.UnixMilli(made[i].GetStart())) < rhythmTime; i-- {
		longest = max(longest, time.Duration(made[i].GetStart()-made[i-1].GetEnd())*time.Millisecond)
	}
	kind, patience := backupOverdue, 2*longest+time.Hour
	if len(made) < 3 && last.Sub(time.UnixMilli(newest.GetStart())) < backupReach {
		kind, patience = backupMissing, max(patience, secondBackupTime) // They have no rhythm yet.
	}
	if now.Sub(last) <= patience {
		return nil
	}
	return kind.of("", &Alarm{
		Subject: "backups", Text: "the last was made at " + last.UTC().Format(time.DateTime) + " UTC",
		Age: knownAge(now.Sub(last) - patience),
	})
}
