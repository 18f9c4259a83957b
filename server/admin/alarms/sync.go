package alarms

import (
	"fmt"
	"time"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
)

const (
	// syncRefresh is the age from which an unchanged result is noted again. It is less than half of
	// zoneTroubleMin, so that the runs without a note cause no alarm.
	syncRefresh = 2 * time.Minute
	// syncTrialMax is the duration of the alarm about a command that has never succeeded, and is not repeated.
	syncTrialMax = 24 * time.Hour

	syncEndRemedy = "if you no longer use sync, end its jobs there " +
		"(systemctl disable --now port67-sync.timer), and run dhcpctl sync forget"
)

// SyncNeedsNote reports whether the result of a run must be committed. Another host alone is no news, because
// containers have a new name at each run.
func SyncNeedsNote(b api.Backend, state storage.SyncState, run storage.SyncRun) bool {
	run.Host = state.Host
	return state.Updated == 0 || state.After(run) != state.SyncRun || syncSilence(b, state) >= syncRefresh
}

// syncSilence returns the cluster time since the last note. An outage of the cluster does not count, because
// no run could report then.
func syncSilence(b api.Backend, state storage.SyncState) time.Duration {
	return time.Since(b.Cluster.Wall(state.Updated))
}

// staleSync describes each dhcpctl sync whose last run has failed, or whose runs have stopped.
func staleSync(b api.Backend) (out []Impairment) {
	var parts []storage.Part
	b.Cluster.Read(func(v storage.View) { parts = v.Parts() })
	for _, p := range parts {
		out = append(out, staleSyncOf(b, p.Name, p.Sync())...)
	}
	return out
}

func staleSyncOf(b api.Backend, part string, state storage.SyncState) []Impairment {
	subject := "sync"
	endRemedy := syncEndRemedy
	if part != "" {
		subject += " of part " + part
		endRemedy += " --part " + part
	}
	silence := syncSilence(b, state)
	l := lateBy(silence, state.Every)
	switch {
	case state.Every > 0 && l.isDue():
		l.Trouble = "no run has reported, although one is due every " + config.FormatSeconds(state.Every)
		l.Remedy = fmt.Sprintf("on %s, check the timer or job, its token, and the interval that its dhcpctl sync "+
			"command states: systemctl status port67-sync.timer port67-sync; %s", state.Host, endRemedy)
	case state.Trouble != "" && (!state.Trial || state.Every > 0 || silence < syncTrialMax):
		l = lag{
			Trouble: "the last run has failed: " + state.Trouble,
			Remedy: fmt.Sprintf("correct the cause on %s, where a dry run of its dhcpctl sync command shows all "+
				"reasons; the next good run ends the alarm; %s", state.Host, endRemedy),
			age: max(0, ageOf(b, state.Since)),
		}
	}
	return l.impairments(syncStale, state.Host, subject)
}
