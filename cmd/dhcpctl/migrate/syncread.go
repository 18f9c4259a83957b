package migrate

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/readtext"
	"port67/internal/textfile"
	"port67/ops/importer"
	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/configfile"
)

const (
	// syncRest is the time for which the files must stay unchanged before a host is removed.
	syncRest = time.Second
	// syncReadingsMax is the number of readings after which a run gives up on files that keep changing.
	syncReadingsMax = 5
)

// judgeSettled reads and judges the files. A file that is being written lacks hosts or their settings, so a
// reading of such a file counts only if it takes nothing away.
//
// The kernel does not know every writer. So a reading that loses hosts also needs a previous reading that has
// lost the same hosts, and whose files nobody has written for syncRest. Equal readings alone would not do,
// because a busy generator can be caught twice at one place.
func judgeSettled(inv *invocation.Invocation, c *cobra.Command, j *syncJob) (*syncResult, error) {
	defer j.files.Reset()
	j.files.AsksForWriters = true
	var lost []string
	rewritten := ""
	for n := 1; ; n++ {
		if err := j.readFiles(inv, c); err != nil {
			return nil, err
		}
		r, err := judgeSync(inv, c, j)
		if err != nil {
			return nil, err
		}
		open := j.files.BeingWritten()
		unfinished := open != "" && (len(j.run.Lost) > 0 || r.takesAway())
		confirmed := rewritten == "" && slices.Equal(lost, j.run.Lost)
		switch {
		case unfinished && n == syncReadingsMax:
			return nil, fmt.Errorf("%s: nothing was changed, because a program has the file open for writing: %s",
				open, repeatWhenWritten)
		case unfinished:
		case len(j.run.Lost) == 0 || confirmed || j.refuses(r) || inv.DryRun:
			return r, nil
		case n == syncReadingsMax:
			return nil, j.errUnsettled(rewritten)
		}
		lost = j.run.Lost
		if !inv.Sleep(c.Context(), syncRest) {
			return nil, c.Context().Err()
		}
		rewritten = j.files.Rewritten()
	}
}

// clocksApart is the tolerated difference between the clocks of the file system and of the cluster.
const clocksApart = 10 * time.Minute

const repeatWhenWritten = "repeat the command when the provisioning system has finished writing"

// cutFiles returns the generated files that end inside a line. The end of a line proves nothing in the JSON
// of Kea, which is valid only if it is complete. A file that is older than the revision of the last run was
// part of that run, so it has lost no host.
func (j *syncJob) cutFiles(history []*adminv1.Revision, base uint64) []string {
	if j.command == "kea" {
		return nil
	}
	var applied time.Time
	isBase := func(r *adminv1.Revision) bool { return r.GetRevision() == base }
	if i := slices.IndexFunc(history, isBase); i >= 0 {
		applied = history[i].GetCreateTime().AsTime()
	}
	return slices.DeleteFunc(j.files.EndingInsideLine(), func(name string) bool {
		info, err := os.Stat(name)
		return name == j.run.Site || err == nil && info.ModTime().Before(applied.Add(-clocksApart))
	})
}

func (j *syncJob) errUnsettled(rewritten string) error {
	if rewritten == "" {
		rewritten = j.run.Files
	}
	return fmt.Errorf("%s: nothing was changed, because the file keeps changing and lacks the host %s: %s",
		rewritten, j.run.Lost[0], repeatWhenWritten)
}

// readFiles converts the generated files, adds the site file, and records what the result lacks.
func (j *syncJob) readFiles(inv *invocation.Invocation, c *cobra.Command) error {
	j.files.Reset()
	site, err := j.files.Named(j.run.Site, readtext.Document)
	if err != nil {
		return withRemedy(err, "give --site a file that this user can read, which may be empty")
	}
	part, prefixes, readable := configfile.Peek(site)
	if !readable { // addSite reports the cause.
		part = j.run.Before.Part
	}
	j.part = syncPart{name: part}
	j.site = importer.Site{InPlace: true, Subnets: prefixes}
	if err := j.checkFolder(); err != nil {
		return err
	}
	if err := j.convert(inv, c); err != nil {
		return err
	}
	if err := j.fitLevel(inv, c, importer.Changed); err != nil {
		return err
	}
	return j.addSite(inv, site)
}

// withRemedy adds a remedy to an error of the file system.
func withRemedy(err error, remedy string) error {
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%w: %s", err, remedy)
	}
	return err
}

// convert converts the generated files, and records what they lose.
func (j *syncJob) convert(inv *invocation.Invocation, c *cobra.Command) error {
	j.refusesEmpty = true
	var failures syncguard.Failures
	j.host = failures.Watch(j.thisHost())
	if err := j.convertConfig(); err != nil {
		return withRemedy(err, "let the provisioning system write the file, or correct its name or its permissions")
	}
	if failures.Resolver != nil {
		return fmt.Errorf("%s: %w", j.config, failures.Resolver)
	}
	converted := j.made
	if j.part.name != "" && j.nothing == nil {
		if err := j.makePart(inv, c); err != nil {
			return err
		}
	}
	j.run.Begin(&j.report, converted, failures.Names)
	j.run.After.Part = j.part.name
	return j.nothing
}

// addSite adds the settings of the site file to the converted configuration, and renders the result.
func (j *syncJob) addSite(inv *invocation.Invocation, site []byte) error {
	// Only a node can judge joined names, because it accepts those that are in force.
	around := configfile.Site{Config: j.part.around}
	merged, problems := around.DecodeOver(j.made, j.run.Site, site, j.tests.Check,
		(*config.Config).Contradictions)
	if len(problems) > 0 {
		for _, p := range problems[1:] {
			fmt.Fprintln(inv.Err, p)
		}
		return fmt.Errorf("%s is invalid, or contradicts %s, so correct it: %v", j.run.Site, j.run.Files,
			problems[0])
	}
	text, _ := textfile.Lenient(site) // The file was decoded above.
	for line := range strings.Lines(text) {
		line = textfile.Trim(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			j.run.After.SiteHasKeys = true
		}
	}
	source, err := configfile.EncodePart(merged, j.part.name)
	if err != nil {
		return err
	}
	j.source = j.heading() + " Edit those files instead of this text.\n" + j.report.Annotate(string(source))
	digest := sha256.Sum256([]byte(j.source))
	j.run.After.Digest = hex.EncodeToString(digest[:])
	j.run.After.ValidTests = j.tests.Bytes()
	return j.checkLength()
}
