package alarms

import (
	"fmt"
	"strings"
	"time"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
)

// pauseMax is the time after which the pause of a source has probably been forgotten.
const pauseMax = 24 * time.Hour

// SourceReport is a reservation source with the reason why its records do not follow the inventory.
type SourceReport struct {
	Source          *config.Source
	State           storage.SourceState
	Trouble, Remedy string // empty if the records follow

	age, patience time.Duration // an alarm is raised when age reaches patience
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
		switch late := ageOf(b, r.State.Updated) - time.Duration(r.Source.Every)*time.Second; {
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
		if r.Trouble != "" && r.age >= r.patience {
			out = append(out, impaired(impairedSource, sourceStale.of(r.Source.Name, &Alarm{
				Subject: "source " + r.Source.Name, Text: r.Trouble, Remedy: r.Remedy, Age: knownAge(r.age),
			})))
		}
	}
	return out
}
