package migrate

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/ops/importer"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
)

// This file holds what a run does if its site file names a part.

// syncPart is the part that a run writes. It is zero for the main text.
type syncPart struct {
	name string
	// around is the main text without its links. The part inherits from it, and may name its classes.
	around *config.Config
	// remainder is the new main text, if the run moves the content of the files out of it. It is based on the
	// revision main.
	remainder string
	main      uint64
}

// heading returns the beginning of the texts that the runs for these files write.
func (j *syncJob) heading() string {
	return fmt.Sprintf("%s%s from %q and %q.", syncedBegins, j.command, filepath.Base(j.config),
		filepath.Base(j.run.Site))
}

// errOtherPart ends the error of a run that says nothing about the part of its folder.
var errOtherPart = errors.New("undo the change of the key part, or give --state another folder")

// checkFolder refuses a state folder that belongs to another part. The folder of a run without a part may
// follow its files into one.
func (j *syncJob) checkFolder() error {
	if was := j.run.Before.Part; was != "" && was != j.part.name {
		return fmt.Errorf("%s: this folder belongs to part %s, but %s is for part %s: %w", j.folder, was,
			j.run.Site, config.NameOfPart(j.part.name), errOtherPart)
	}
	return nil
}

// makePart turns the converted configuration into the content of the part. It reports the keys that only the
// main text can have as omissions, unless the main text has them.
func (j *syncJob) makePart(inv *invocation.Invocation, c *cobra.Command) error {
	stored, err := configchange.Revision(inv, c, 0)
	if err != nil && status.Code(err) != codes.NotFound {
		return err
	}
	main := configfile.Site{}.DecodeAlone("", stored.GetSource())
	if main == nil {
		return fmt.Errorf("revision %d: the main text cannot be read by itself: copy the option definitions that "+
			"it uses into it, or use the dhcpctl of the nodes' release", stored.GetRevision())
	}
	whole := j.made
	if why := config.CheckPartName(j.part.name); why != "" {
		return fmt.Errorf("%s: part: %s", j.run.Site, why)
	}
	if problems := whole.Validate(); len(problems) > 0 {
		return fmt.Errorf("%s: %v", j.config, problems[0])
	}
	part, rest := whole.AsPart(j.part.name)
	j.made = part
	j.part.main = stored.GetRevision()
	if text, _, _ := configfile.CutHeading(stored.GetSource()); j.wroteMain(text, main, part) {
		main = remainderOf(main, whole)
		source, err := configfile.EncodePart(config.Join(main, part), "")
		if err != nil {
			return err
		}
		j.part.remainder = configfile.EmptyMain + string(source)
	} else if j.run.Before.Part == "" && j.run.Before.Revision != 0 {
		return fmt.Errorf("%s: this folder belongs to other files, which write the main text: %w", j.folder,
			errOtherPart)
	}
	j.reportKeysOfMain(main, rest)
	j.part.around = new(*main)
	j.part.around.Subnets = nil
	j.part.around.SharedNetworks = nil
	j.part.around.Reservations = nil
	return nil
}

// wroteMain reports whether the main text comes from these files. It must have their heading, and the part
// must have the subnets that the earlier runs with this folder have written.
func (j *syncJob) wroteMain(text string, main, part *config.Config) bool {
	before := j.run.Before
	if before.Part != "" || before.Revision == 0 || !strings.HasPrefix(text, j.heading()) {
		return false
	}
	inPart := func(p netip.Prefix) bool {
		return slices.ContainsFunc(part.Subnets, func(s config.Subnet) bool { return s.Prefix.Overlaps(p) })
	}
	return !slices.ContainsFunc(before.Subnets, func(p netip.Prefix) bool { return !inPart(p) }) &&
		slices.ContainsFunc(main.Subnets, func(s config.Subnet) bool { return inPart(s.Prefix) })
}

// remainderOf returns what stays in a main text when the part takes over the converted files and the site
// file.
func remainderOf(main, converted *config.Config) *config.Config {
	rest := main.OutsideParts()
	rest.ReservationScope = config.ReservationScope{}
	for i := range main.Classes {
		if blocklist.Is(&main.Classes[i]) && !blocklist.NamesIn(converted)[main.Classes[i].Name] {
			rest.Classes = append(rest.Classes, main.Classes[i])
		}
	}
	rest.Deny = slices.DeleteFunc(slices.Clone(rest.Deny), func(name string) bool {
		return slices.Contains(converted.Deny, name)
	})
	moves := map[string]bool{}
	for i := range converted.Reservations {
		moves[converted.Reservations[i].Names()[0]] = true
	}
	rest.Reservations = slices.DeleteFunc(slices.Clone(rest.Reservations), func(r config.Reservation) bool {
		return moves[r.Names()[0]]
	})
	return rest
}

// reportKeysOfMain reports each value of rest that the main text lacks.
func (j *syncJob) reportKeysOfMain(main, rest *config.Config) {
	for _, change := range config.Diff(main.OutsideParts(), rest, nil).Changes {
		if change.Kind == config.Removed {
			continue
		}
		j.report.Entries = append(j.report.Entries, importer.Entry{
			File:    j.config,
			Element: strings.ReplaceAll(change.Path, " ", "-"),
			Verdict: importer.Omitted,
			Concern: importer.ForClients,
			Why:     "a part cannot have this key, and in the main text it would be " + change.Text,
			Todo:    "write it into the main text if all parts should have it",
		})
	}
}

// texts returns the texts of a run. A run without a remainder has only a source.
func (j *syncJob) texts() (source string, texts []*adminv1.ConfigText) {
	if j.part.remainder == "" {
		return j.source, nil
	}
	remainder := configfile.Heading(j.part.main) + j.part.remainder
	return "", []*adminv1.ConfigText{
		{Source: j.source, Name: j.name()},
		{Source: remainder, Name: "the main text"},
	}
}

// contentAt returns the content of the run's text at a revision. A part that does not exist is empty.
func (j *syncJob) contentAt(inv *invocation.Invocation, c *cobra.Command, revision uint64,
) (*config.Config, error) {
	part := j.part.name
	if j.part.remainder != "" {
		part = ""
	}
	stored, err := configchange.Text(inv, c, part, revision)
	if status.Code(err) == codes.NotFound && part != "" {
		return &config.Config{Part: part}, nil
	}
	if err != nil {
		return nil, err
	}
	return j.contentOf(part, stored.GetRevision().GetSource())
}

// contentOf decodes a text that a node or a run has accepted.
func (j *syncJob) contentOf(part, text string) (*config.Config, error) {
	c := configfile.Site{Config: j.part.around}.DecodeAlone(part, text)
	if c == nil {
		return nil, fmt.Errorf("the text of part %s cannot be read: use the dhcpctl of the nodes' release",
			config.NameOfPart(part))
	}
	return c.TextOf(part), nil
}
