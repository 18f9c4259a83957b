package main

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/configfile"
)

// strandedShown is the maximum number of stranded leases, and of overwritten changes, in human-readable
// output.
const strandedShown = 10

// configNoun returns the commands for the replicated configuration.
func (t *tool) configNoun() *cobra.Command {
	return noun("config", "Show, check and change the configuration",
		`Show, check and change the configuration, which is the same on all nodes. FILE is a YAML
file, or - for standard input.`,
		t.configShow(), t.configValidate(), t.configDiff(), t.configApply(), t.configEdit(),
		t.configHistory(), t.configRollback(), t.configSchema())
}

// readFile reads a file, or standard input for -.
func (t *tool) readFile(name string) ([]byte, error) {
	if name == "-" {
		return io.ReadAll(t.in)
	}
	return os.ReadFile(name)
}

// readSource reads the text of a configuration file, or of standard input for -.
func (t *tool) readSource(name string) (string, error) {
	b, err := t.readFile(name)
	if err != nil {
		return "", err
	}
	text, problems := configfile.Text(sourceName(name), b)
	if len(problems) > 0 {
		return "", fmt.Errorf("%s", problems[0])
	}
	return text, nil
}

// sourceName returns the name under which a file appears in error messages.
func sourceName(name string) string {
	if name == "-" {
		return "stdin"
	}
	return name
}

// configShow returns the command that prints the configuration.
func (t *tool) configShow() *cobra.Command {
	var revision uint64
	c := &cobra.Command{
		Use:   "show",
		Short: "Print the configuration",
		Long: `Print the active configuration, or an earlier revision, as it was written. An added
first line names the revision. Reservations outside the configuration file are not
included: use dhcpctl reservation list.

To change the configuration, use dhcpctl config edit. Or save it to a file, edit the
file, and run dhcpctl config apply. Keep the first line, because dhcpctl uses it to
detect changes that others have made in the meantime.`,
		Example: "  dhcpctl config show > dhcp.yaml\n  dhcpctl config show --revision 3",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			r, err := t.getRevision(c, revision)
			if err != nil {
				return err
			}
			return t.show(r, func(bool) error {
				_, err := io.WriteString(raw(t.out), r.GetSource())
				return err
			})
		},
	}
	c.Flags().Uint64Var(&revision, "revision", 0, "show this revision (default: the active one)")
	return t.reads(c)
}

// getRevision fetches a revision with its text. Revision 0 means the active revision.
func (t *tool) getRevision(c *cobra.Command, revision uint64) (*adminv1.Revision, error) {
	resp, err := call(t, c, waitDefault, adminv1.NewConfigServiceClient,
		adminv1.ConfigServiceClient.GetConfig, &adminv1.GetConfigRequest{Revision: revision, Stale: t.stale})
	return resp.GetRevision(), err
}

// problemFields returns the problems of a file, each with its position, for JSON and YAML output.
func problemFields(problems []configfile.Problem) []any {
	items := []any{}
	for _, p := range problems {
		items = append(items, []field{
			{"file", scalar(p.File)}, {"line", scalar(p.Line)}, {"column", scalar(p.Column)},
			{"path", scalar(p.Path)}, {"text", scalar(p.Text)},
		})
	}
	return items
}

// configValidate returns the command that checks a file without contacting a node.
func (t *tool) configValidate() *cobra.Command {
	return &cobra.Command{
		Use:   "validate FILE",
		Short: "Check a configuration file without contacting a node",
		Long: `Check a configuration file, and show every problem with its line and column. No node is
contacted. To see what the file would change, and its effect on leases, use dhcpctl
config diff.`,
		Example: "  dhcpctl config validate dhcp.yaml",
		Args:    exactly("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			file, err := t.readFile(args[0])
			if err != nil {
				return err
			}
			_, problems := configfile.Decode(sourceName(args[0]), file, classify.Accept)
			var warnings []configfile.Problem
			if len(problems) == 0 {
				_, warnings = configfile.Decode(sourceName(args[0]), file, func(c *config.Config) []config.Problem {
					return append(c.Warnings(), classify.Warnings(c, nil)...)
				})
			}
			fields := []field{{"problems", problemFields(problems)}, {"warnings", problemFields(warnings)}}
			err = t.showFields(fields, func(bool) error {
				for _, p := range problems {
					fmt.Fprintln(t.err, p)
				}
				for _, w := range warnings {
					fmt.Fprintf(t.err, "warning: %v\n", w)
				}
				if len(problems) == 0 {
					fmt.Fprintf(t.out, "%s: valid\n", sourceName(args[0]))
				}
				return nil
			})
			if err == nil && len(problems) > 0 {
				return &doneError{exitRefused}
			}
			return err
		},
	}
}

// configSchema returns the command that prints the JSON Schema of the configuration.
func (t *tool) configSchema() *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print a JSON Schema, for completion and checks in an editor",
		Long: `Print a JSON Schema of the configuration file. Editors that use the YAML language server
apply it to a file that begins with this line:

  # yaml-language-server: $schema=dhcp.schema.json

The schema checks the keys and the structure. dhcpctl config validate checks the values.`,
		Example: "  dhcpctl config schema > dhcp.schema.json",
		Args:    exactly(),
		RunE: func(*cobra.Command, []string) error {
			_, err := raw(t.out).Write(configfile.Schema())
			return err
		},
	}
}

// waitFor returns the timeout for a node to parse and compare a configuration. It grows with the size of the
// text, because a busy machine needs longer for a large configuration.
func waitFor(source string) time.Duration {
	const eachMiB = 10 * time.Second
	return waitLong + time.Duration(len(source)>>20)*eachMiB
}

// diff asks a node for the effects of a configuration change.
func (t *tool) diff(c *cobra.Command, req *adminv1.DiffConfigRequest) (*adminv1.DiffConfigResponse, error) {
	req.Stale = t.stale
	return call(t, c, waitFor(req.GetSource()), adminv1.NewConfigServiceClient,
		adminv1.ConfigServiceClient.DiffConfig, req)
}

// configDiff returns the command that shows what a file would change.
func (t *tool) configDiff() *cobra.Command {
	var exitCode bool
	diff := &cobra.Command{
		Use:   "diff FILE",
		Short: "Show what a file would change",
		Long: `Show the effects of applying the file: the settings that it would change, the changes by
other people that it would undo, and the clients that would lose their addresses.

The node also checks the last message of every known client against the file, and shows
which clients would get another address, other settings or no address, and why.`,
		Example: "  dhcpctl config diff dhcp.yaml",
		Args:    exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			source, err := t.readSource(args[0])
			if err != nil {
				return err
			}
			d, err := t.diff(c, &adminv1.DiffConfigRequest{Source: source, Name: sourceName(args[0]), Rehearse: true})
			if err != nil {
				return err
			}
			err = t.show(d, func(bool) error { return t.diffForPeople(t.out, d) })
			if err == nil && exitCode && !unnoticed(d) {
				return &doneError{exitDifferences}
			}
			return err
		},
	}
	diff.Flags().BoolVar(&exitCode, "exit-code", false, "exit with 4 if a client would notice the change, or "+
		"could not be checked")
	return t.reads(diff)
}

// diffForPeople prints a diff in human-readable form.
func (t *tool) diffForPeople(w io.Writer, d *adminv1.DiffConfigResponse) error {
	if len(d.GetChanges()) == 0 {
		fmt.Fprintf(w, "no changes compared with revision %d\n", d.GetRevision())
	}
	for _, ch := range d.GetChanges() {
		fmt.Fprintf(w, "%s: %s\n", ch.GetPath(), ch.GetText())
	}
	for _, warning := range d.GetWarnings() {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
	overwrittenForPeople(w, d)
	strandedForPeople(w, d)
	affectedForPeople(w, d.GetRehearsal())
	return nil
}

// confirmDiff shows a diff, and asks for confirmation if it may strand leases, or undoes changes by others.
func (t *tool) confirmDiff(c *cobra.Command, asked *adminv1.DiffConfigRequest, d *adminv1.DiffConfigResponse,
) error {
	if t.format == "table" || t.format == "wide" {
		if err := t.diffForPeople(t.err, d); err != nil {
			return err
		}
	}
	why, err := t.judgeOverwritten(c, asked, d)
	if err != nil {
		return err
	}
	if d.GetStrandedCount() > 0 {
		why = append(why, describeUnentitled(d))
	}
	why = append(why, d.GetConflicts()...)
	if incomplete(d.GetRehearsal()) {
		why = append(why, "clients that could not be checked may lose their addresses")
	}
	if len(why) == 0 {
		return nil
	}
	return t.confirm(c, "Apply anyway? %s.", strings.Join(why, ", and "))
}

// configApply returns the command that applies a configuration file.
func (t *tool) configApply() *cobra.Command {
	var e edit
	c := &cobra.Command{
		Use:   "apply FILE",
		Short: "Apply a configuration file on all nodes",
		Long: `Apply a configuration file on all nodes at once, and show the same preview as dhcpctl
config diff. dhcpctl asks for confirmation if a client may lose its address, or if the
file would undo changes that others have made since it was written. In a script, add
--yes to confirm. A script undoes changes by others with a warning, unless you add
--protect or the file names its revision.

--dry-run asks for no confirmation, so it can exit with 0 where a script needs --yes.
To test whether clients would notice the file, use dhcpctl config diff --exit-code.

To find changes by others, dhcpctl compares the file with the revision that config show
has named in the file's first line. Without that line, dhcpctl uses the revision given
with --expect-revision, or else the last file that your account has applied.`,
		Example: `  dhcpctl config apply dhcp.yaml --comment 'pool for floor 3'
  dhcpctl config apply dhcp.yaml --dry-run`,
		Args: exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			source, err := t.readSource(args[0])
			if err != nil {
				return err
			}
			return t.replaceConfig(c, &e, sourceName(args[0]), source)
		},
	}
	e.flags(c.Flags())
	protectFlag(c)
	return t.asks(c)
}

// configHistory returns the command that lists the revisions.
func (t *tool) configHistory() *cobra.Command {
	return t.reads(&cobra.Command{
		Use:   "history",
		Short: "List the last revisions",
		Long: `List the last 32 revisions of the configuration, newest first, with time, author, changes
and comment. With -o wide, up to ten changes of each revision are named.`,
		Example: "  dhcpctl config history",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			list := func(changes bool) (*adminv1.ListRevisionsResponse, error) {
				return call(t, c, waitDefault, adminv1.NewConfigServiceClient,
					adminv1.ConfigServiceClient.ListRevisions,
					&adminv1.ListRevisionsRequest{Stale: t.stale, Changes: changes})
			}
			resp, err := list(false)
			if err != nil {
				return err
			}
			if described, err := list(true); err == nil { // Comparing very large revisions can exceed the timeout.
				resp = described
			} else {
				fmt.Fprintln(t.err, "the changes are left out, because the node lacked the time or the memory for them")
			}
			return t.show(resp, func(wide bool) error {
				table := columns{names: []string{"REVISION", "TIME", "AUTHOR", "CHANGES", "COMMENT"}}
				for _, r := range resp.GetRevisions() {
					table.add(r.GetRevision(), clock(r.GetCreateTime()), orNone(r.GetAuthor()), revisionChanges(r, wide),
						orNone(r.GetComment()))
				}
				return t.list(&table, wide, "no configuration yet")
			})
		},
	})
}

// configRollback returns the command that applies an earlier revision again.
func (t *tool) configRollback() *cobra.Command {
	var e edit
	c := &cobra.Command{
		Use:   "rollback REVISION",
		Short: "Apply an earlier revision again",
		Long: `Apply an earlier revision again, as a new revision, and show what it changes. dhcpctl
asks for confirmation if a client may lose its address, or if the rollback would undo
changes that others have made since that revision. In a script, add --yes to confirm. A
script undoes changes by others with a warning, unless you add --protect. dhcpctl config
history lists the revisions.

A rollback does not change or restore reservations outside the configuration file.`,
		Example: "  dhcpctl config history\n  dhcpctl config rollback 3",
		Args:    exactly("REVISION"),
		RunE: func(c *cobra.Command, args []string) error {
			revision, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil || revision == 0 {
				return usagef(c, "REVISION %s: must be a number from dhcpctl config history", args[0])
			}
			old, err := t.getRevision(c, revision)
			if err != nil {
				return err
			}
			if t.hasLevel(c, recordsLevel) {
				fmt.Fprintln(t.err, "note: a rollback does not change or restore reservations outside the "+
					"configuration file; dhcpctl reservation list shows all reservations")
			}
			name := "revision " + args[0]
			diff := &adminv1.DiffConfigRequest{Source: old.GetSource(), Name: name, RollbackRevision: revision}
			return t.replace(c, &e, diff, func(expected *uint64, dry bool) (revisionResponse, error) {
				return call(t, c, waitFor(old.GetSource()), adminv1.NewConfigServiceClient,
					adminv1.ConfigServiceClient.RollbackConfig, &adminv1.RollbackConfigRequest{
						Revision: revision, Comment: e.comment, ExpectedRevision: expected, ValidateOnly: dry,
						Overwrite: true, // replace has already asked for confirmation.
					})
			}, name+" is active again")
		},
	}
	e.flags(c.Flags())
	protectFlag(c)
	return t.asks(c)
}

// revisionResponse is the response to a configuration change.
type revisionResponse interface {
	proto.Message
	GetRevision() uint64
	GetUnchanged() bool
}

// replaceConfig shows what a configuration text would change, and applies it. It asks for confirmation first
// if the change would strand leases or undo changes by other people.
func (t *tool) replaceConfig(c *cobra.Command, e *edit, name, source string) error {
	return t.replaceConfigAs(c, e, name, source, name+" is active")
}

// replaceConfigAs is replaceConfig with other words for the result.
func (t *tool) replaceConfigAs(c *cobra.Command, e *edit, name, source, result string) error {
	diff := &adminv1.DiffConfigRequest{Source: source, Name: name, ExpectedRevision: e.revision(c)}
	return t.replace(c, e, diff, func(expected *uint64, dry bool) (revisionResponse, error) {
		return call(t, c, waitFor(source), adminv1.NewConfigServiceClient,
			adminv1.ConfigServiceClient.ApplyConfig, &adminv1.ApplyConfigRequest{
				Source: source, Name: name, Comment: e.comment, ExpectedRevision: expected, ValidateOnly: dry,
				Overwrite: true, // replace has already asked for confirmation.
			})
	}, result)
}

// replace shows a diff, asks for confirmation if needed, and calls change. It is shared by apply and
// rollback.
func (t *tool) replace(c *cobra.Command, e *edit, diff *adminv1.DiffConfigRequest,
	change func(expected *uint64, dry bool) (revisionResponse, error), what string,
) error {
	diff.Rehearse = true
	d, err := t.diff(c, diff)
	if err != nil {
		return err
	}
	expected := e.revision(c)
	switch {
	case expected == nil:
		expected = &d.Revision
	case *expected != d.GetRevision():
		return fmt.Errorf("revision %d expected, but the configuration is at %d: check the changes, and try again",
			*expected, d.GetRevision())
	}
	if d.GetRehearsal().GetFailure() != "" && !t.yes && !t.dryRun { // The cause may be a refusal.
		if _, err := change(expected, true); err != nil {
			return err
		}
	}
	if e.amend != nil {
		if err := e.amend(d); err != nil {
			return err
		}
	}
	if err := t.confirmDiff(c, diff, d); err != nil {
		return err
	}
	resp, err := change(expected, t.dryRun)
	if err != nil {
		return err
	}
	return t.reportRevision(resp, what)
}

// reportRevision prints the result of a configuration change.
func (t *tool) reportRevision(resp revisionResponse, what string) error {
	switch {
	case resp.GetUnchanged():
		return t.report(resp, "unchanged, revision %d", resp.GetRevision())
	case t.dryRun:
		return t.report(resp, "valid, would replace revision %d", resp.GetRevision())
	}
	return t.report(resp, "%s, revision %d", what, resp.GetRevision())
}
