package main

import (
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	"port67/internal/readtext"
	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/configfile"
)

// configNoun returns the commands for the replicated configuration.
func configNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("config", "Show, check and change the configuration",
		`Show, check and change the configuration, which is the same on all nodes. FILE is a YAML
file, or - for standard input. A file with the key part replaces only that part of the
configuration, and a file without it replaces the main text.`,
		configShow(inv), configList(inv), configValidate(inv), configDiff(inv), configApply(inv), configEdit(inv),
		configHistory(inv), configRollback(inv), configDelete(inv), configSchema(inv))
}

// readFile reads a file, or standard input for -.
func readFile(inv *invocation.Invocation, name string) ([]byte, error) {
	if name == "-" {
		return readtext.StreamBytes("standard input", inv.In, readtext.Document)
	}
	return readtext.Bytes(name, readtext.Document)
}

// readSource reads the text of a configuration file, or of standard input for -.
func readSource(inv *invocation.Invocation, name string) (string, error) {
	b, err := readFile(inv, name)
	if err != nil {
		return "", err
	}
	text, problems := configfile.Text(sourceName(name), b)
	if len(problems) > 0 {
		return "", fmt.Errorf("%s", problems[0])
	}
	return text, nil
}

// readRequest returns a request with the texts of some files.
func readRequest(inv *invocation.Invocation, files []string) (*adminv1.DiffConfigRequest, error) {
	req := &adminv1.DiffConfigRequest{Name: output.Join(humanize.Each(files, sourceName))}
	for _, name := range files {
		source, err := readSource(inv, name)
		if err != nil {
			return nil, err
		}
		if len(files) == 1 {
			req.Source = source
		} else {
			req.Texts = append(req.Texts, &adminv1.ConfigText{Source: source, Name: sourceName(name)})
		}
	}
	return req, nil
}

// sourceName returns the name under which a file appears in error messages.
func sourceName(name string) string {
	if name == "-" {
		return "stdin"
	}
	return name
}

// configShow returns the command that prints the configuration.
func configShow(inv *invocation.Invocation) *cobra.Command {
	var revision uint64
	var part string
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
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := configchange.Text(inv, c, part, revision)
			if err != nil {
				return err
			}
			if part == "" {
				noteOtherParts(inv, resp)
			}
			r := resp.GetRevision()
			return inv.Show(r, func(bool) error {
				_, err := io.WriteString(output.Raw(inv.Out), r.GetSource())
				return err
			})
		},
	}
	c.Flags().Uint64Var(&revision, "revision", 0, "show this revision (default: the active one)")
	partFlag(c, &part)
	return inv.Reads(c)
}

// problemFields returns the problems of a file, each with its position, for JSON and YAML output.
func problemFields(problems []configfile.Problem) []any {
	items := []any{}
	for _, p := range problems {
		items = append(items, []output.Field{
			{Name: "file", Value: p.File}, {Name: "line", Value: p.Line}, {Name: "column", Value: p.Column},
			{Name: "path", Value: p.Path}, {Name: "text", Value: p.Text},
		})
	}
	return items
}

// configValidate returns the command that checks a file without contacting a node.
func configValidate(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "validate FILE...",
		Short: "Check a configuration file without contacting a node",
		Long: `Check a configuration file, and show every problem with its line and column. No node is
contacted. To see what the file would change, and its effect on leases, use dhcpctl
config diff.

Several files are checked together as the parts of one configuration. A part that uses
the classes or option definitions of another text needs that file too.`,
		Example: "  dhcpctl config validate dhcp.yaml",
		Args:    cli.AtLeastOne("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			var files []configfile.File
			for _, name := range args {
				file, err := readFile(inv, name)
				if err != nil {
					return err
				}
				files = append(files, configfile.File{Name: sourceName(name), Text: string(file)})
			}
			_, problems := configfile.Site{}.Decode(files, nil, classify.Accept)
			var warnings []configfile.Problem
			if len(problems) == 0 {
				_, warnings = configfile.Site{}.Decode(files, nil, func(c *config.Config) []config.Problem {
					return append(c.Warnings(), classify.Warnings(c, nil)...)
				})
			}
			fields := []output.Field{{Name: "problems", Value: problemFields(problems)},
				{Name: "warnings", Value: problemFields(warnings)}}
			err := inv.ShowFields(fields, func(bool) error {
				for _, p := range problems {
					fmt.Fprintln(inv.Err, p)
				}
				for _, w := range warnings {
					fmt.Fprintf(inv.Err, "warning: %v\n", w)
				}
				if len(problems) == 0 {
					fmt.Fprintf(inv.Out, "%s: valid\n", output.Join(humanize.Each(args, sourceName)))
				}
				return nil
			})
			if err == nil && len(problems) > 0 {
				return invocation.Exit(invocation.ExitRefused)
			}
			return err
		},
	}
}

// configSchema returns the command that prints the JSON Schema of the configuration.
func configSchema(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print a JSON Schema, for completion and checks in an editor",
		Long: `Print a JSON Schema of the configuration file. Editors that use the YAML language server
apply it to a file that begins with this line:

  # yaml-language-server: $schema=dhcp.schema.json

The schema checks the keys and the structure. dhcpctl config validate checks the values.`,
		Example: "  dhcpctl config schema > dhcp.schema.json",
		Args:    cli.Exactly(),
		RunE: func(*cobra.Command, []string) error {
			_, err := output.Raw(inv.Out).Write(configfile.Schema())
			return err
		},
	}
}

// configDiff returns the command that shows what a file would change.
func configDiff(inv *invocation.Invocation) *cobra.Command {
	var exitCode bool
	diff := &cobra.Command{
		Use:   "diff FILE...",
		Short: "Show what a file would change",
		Long: `Show the effects of applying the file: the settings that it would change, the changes by
other people that it would undo, and the clients that would lose their addresses.

The node also checks the last message of every known client against the file, and shows
which clients would get another address, other settings or no address, and why.`,
		Example: "  dhcpctl config diff dhcp.yaml",
		Args:    cli.AtLeastOne("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			req, err := readRequest(inv, args)
			if err != nil {
				return err
			}
			req.Rehearse = true
			req.Interactive = inv.Interactive
			d, err := configchange.Diff(inv, c, req)
			if err != nil {
				return err
			}
			err = inv.Show(d, func(bool) error { return configchange.PrintDiff(inv, inv.Out, d) })
			if err == nil && exitCode && !configchange.Unnoticed(d) {
				return invocation.Exit(invocation.ExitDifferences)
			}
			return err
		},
	}
	diff.Flags().BoolVar(&exitCode, "exit-code", false, "exit with 4 if a client would notice the change, or "+
		"could not be checked")
	return inv.Reads(diff)
}

// configApply returns the command that applies a configuration file.
func configApply(inv *invocation.Invocation) *cobra.Command {
	var e configchange.Flags
	c := &cobra.Command{
		Use:   "apply FILE...",
		Short: "Apply a configuration file on all nodes",
		Long: `Apply a configuration file on all nodes at once, and show the same preview as dhcpctl
config diff. dhcpctl asks for confirmation if a client may lose its address, or if the
file would undo changes that others have made since it was written. In a script, add
--yes to confirm. Without --yes, a script fails if the file would undo a change that
anybody has made since your account last applied a file. If the cluster knows no such
file, the script continues with a warning. It fails in this case too if you add --protect,
or if the file's first line names a revision.

--dry-run asks for no confirmation, so it can exit with 0 even if the real run would need
--yes. To test whether clients would notice the file, use dhcpctl config diff --exit-code.
Without a terminal, the exit code is 2 if the file needs confirmation. It is 1 if the
file is refused, or if it would undo a change that makes a script fail (see above).

To find changes by others, dhcpctl compares the file with the revision that config show
has named in the file's first line. Without that line, dhcpctl uses the revision given
with --expect-revision, or else the last file that your account has applied. An account
has one last file for terminals and one for scripts, so a script does not undo a file
that somebody has applied at a terminal.

Each file replaces only the part that it names. Several files become one revision, which
is how a subnet moves to another part.`,
		Example: `  dhcpctl config apply dhcp.yaml --comment 'pool for floor 3'
  dhcpctl config apply dhcp.yaml --dry-run`,
		Args: cli.AtLeastOne("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			req, err := readRequest(inv, args)
			if err != nil {
				return err
			}
			return configchange.Change(inv, c, &e, req, filesAreActive(req.GetName()))
		},
	}
	e.AddTo(c.Flags())
	configchange.AddProtectFlag(c,
		"without a terminal, also refuse to undo changes of unknown origin")
	return inv.Asks(c)
}

// configHistory returns the command that lists the revisions.
func configHistory(inv *invocation.Invocation) *cobra.Command {
	var part string
	c := &cobra.Command{
		Use:   "history",
		Short: "List the last revisions",
		Long: `List the last 32 revisions of the main text or of a part, newest first, with time, author,
changes and comment. With -o wide, up to ten changes of each revision are named.`,
		Example: "  dhcpctl config history",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			list := func(changes bool) (*adminv1.ListRevisionsResponse, error) {
				return inv.API(c).ListRevisions(c.Context(),
					&adminv1.ListRevisionsRequest{Stale: inv.Stale, Changes: changes, Part: part})
			}
			resp, err := list(false)
			if err == nil && len(resp.GetRevisions()) > 0 {
				err = configchange.CheckPart(part, resp.GetRevisions()[0])
			}
			if err != nil {
				return err
			}
			if described, err := list(true); err == nil { // Comparing very large revisions can exceed the timeout.
				resp = described
			} else {
				fmt.Fprintln(inv.Err, "the changes are left out, because the node lacked the time or the memory for them")
			}
			return inv.Show(resp, func(wide bool) error {
				table := output.Table{Columns: []string{"REVISION", "TIME", "AUTHOR", "CHANGES", "COMMENT"}}
				for _, r := range resp.GetRevisions() {
					table.Add(fmt.Sprint(r.GetRevision()), output.Clock(r.GetCreateTime()), output.OrNone(r.GetAuthor()),
						revisionChanges(r, wide), output.OrNone(r.GetComment()))
				}
				return inv.List(&table, wide, "no configuration yet")
			})
		},
	}
	partFlag(c, &part)
	return inv.Reads(c)
}

// configRollback returns the command that applies an earlier revision again.
func configRollback(inv *invocation.Invocation) *cobra.Command {
	var e configchange.Flags
	var part string
	c := &cobra.Command{
		Use:   "rollback REVISION",
		Short: "Apply an earlier revision again",
		Long: `Apply an earlier revision again, as a new revision, and show what it changes. dhcpctl
asks for confirmation if a client may lose its address, or if the rollback would undo
changes that others have made since that revision. In a script, add --yes to confirm.
Without a terminal, changes by others are undone with a warning, unless you add --protect.
dhcpctl config history lists the revisions.

A rollback changes only the main text, or the part that --part names. It does not change
or restore reservations outside the configuration file.`,
		Example: "  dhcpctl config history\n  dhcpctl config rollback 3",
		Args:    cli.Exactly("REVISION"),
		RunE: func(c *cobra.Command, args []string) error {
			revision, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil || revision == 0 {
				return cli.Usagef(c, "REVISION %s: must be a number from dhcpctl config history", args[0])
			}
			return configchange.Rollback(inv, c, &e, part, revision)
		},
	}
	partFlag(c, &part)
	e.AddTo(c.Flags())
	configchange.AddProtectFlag(c, "without a terminal, fail if changes by others would be undone")
	return inv.Asks(c)
}
