package alarms

import (
	"fmt"
	"strings"
	"time"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// pauseMax is the time after which the pause of a source has probably been forgotten.
const pauseMax = 24 * time.Hour

// lag says why the cluster does not follow an inventory or a provisioning system.
type lag struct {
	Trouble, Remedy string // empty if the cluster follows

	age, patience time.Duration // an alarm is raised when age reaches patience
}

// lateBy returns the lag of a job that is due at an interval, and has been silent for a time.
func lateBy(silence time.Duration, every lease.Seconds) lag {
	return lag{age: silence - time.Duration(every)*time.Second, patience: zoneTroubleMin}
}

func (l lag) isDue() bool { return l.age >= l.patience }

// impairments returns the impairment about the named object, if there is a trouble that has lasted.
func (l lag) impairments(kind alarmKind, name, subject string) []Impairment {
	if l.Trouble == "" || !l.isDue() {
		return nil
	}
	a := &Alarm{Subject: subject, Text: l.Trouble, Remedy: l.Remedy, Age: knownAge(l.age)}
	return []Impairment{impaired(impairedSource, kind.of(name, a))}
}

// SourceReport is a reservation source with the reason why its records do not follow the inventory.
type SourceReport struct {
	Source *config.Source
	State  storage.SourceState
	lag
}

// SourceReports returns a report for each source, in the order of the configuration.
func SourceReports(b api.Backend) (out []SourceReport) {
	b.Cluster.Read(func(v storage.View) {
		for i := 0; v.Config() != nil && i < len(v.Config().Config.Sources); i++ {
			s := &v.Config().Config.Sources[i]
			out = append(out, SourceReport{Source: s, State: v.Source(s.Name)})
		}
	})
	for i := range out {
		r := &out[i]
		name, st := r.Source.Name, &r.State.Status
		check, accept := "dhcpctl source sync "+name+" --dry-run", "dhcpctl source accept "+name+" "+st.Digest
		if r.Source.URL == "" {
			check = "dhcpctl import csv FILE --source " + name
			accept = check + " --apply --accept " + st.Digest
		}
		r.age, r.patience = ageOf(b, r.State.Since), zoneTroubleMin
		switch late := lateBy(ageOf(b, r.State.Updated), r.Source.Every).age; {
		case r.State.Paused:
			r.Trouble, r.Remedy, r.patience = "the source is paused", "dhcpctl source resume "+name, pauseMax
		case IsUnfinished(st.Trouble):
			r.Trouble, r.Remedy = st.Trouble, UnfinishedRemedy(name)
		case st.Losses > 0 && st.Trouble != "": // The alarm stays, with the newer reason.
			r.Trouble, r.Remedy, r.age, r.patience = st.Trouble, check, 0, 0
		case st.Losses > 0:
			r.Trouble = fmt.Sprintf("only additions are applied, because the table would remove or move %d of %d "+
				"reservations", st.Losses, st.Records)
			r.Remedy, r.age, r.patience = "list them with "+check+"; if they are right, run "+accept, 0, 0
		case st.Trouble != "":
			r.Trouble, r.Remedy = st.Trouble, check
		case r.Source.URL == "" && r.Source.Every > 0 && late > 0:
			r.Trouble = "no table was delivered within " + config.FormatSeconds(r.Source.Every)
			r.Remedy, r.age = "check the job that runs "+check+" --apply", late
		}
	}
	return out
}

// unfinished ends a trouble that the log stores, and by which all releases recognise a table that was
// begun. So the words never change.
const unfinished = " and has not finished it"

// Unfinished returns the trouble of a source while a node applies a table of that many bytes.
func Unfinished(node string, size int) string {
	return fmt.Sprintf("node %s has begun a table of %d KiB,%s", node, size>>10, unfinished)
}

// IsUnfinished reports whether a trouble is a result of Unfinished.
func IsUnfinished(trouble string) bool {
	return strings.HasPrefix(trouble, "node ") && strings.HasSuffix(trouble, unfinished)
}

// UnfinishedRemedy returns the remedy for such a trouble.
func UnfinishedRemedy(source string) string {
	return "wait a minute; if the node has ended meanwhile, check in its log that the table was not the " +
		"cause, and run dhcpctl source resume " + source
}

// staleSources describes the sources whose records have not followed the inventory for some time.
func staleSources(b api.Backend) (out []Impairment) {
	for _, r := range SourceReports(b) {
		out = append(out, r.impairments(sourceStale, r.Source.Name, "source "+r.Source.Name)...)
	}
	return out
}
