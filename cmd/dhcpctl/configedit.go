package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// configEdit returns the command that changes the configuration in an editor.
func configEdit(inv *invocation.Invocation) *cobra.Command {
	j := &editJob{inv: inv}
	c := &cobra.Command{
		Use:   "edit",
		Short: "Change the configuration in an editor",
		Long: `Open the active configuration in an editor, show what your edit would change, ask for
confirmation, and apply the edit on all nodes. After an error you can edit again. If the
edit is not applied, dhcpctl keeps the file and prints its name. An unchanged or empty
file changes nothing.

The editor is the command in VISUAL or EDITOR, or else vi (on Windows: notepad). It must
not return before you close the file, as in VISUAL='code --wait'.

If the configuration changes while you edit, dhcpctl shows which changes your edit would
undo. With --yes, the command fails instead.`,
		Example: "  dhcpctl config edit --comment 'pool for floor 3'",
		Args:    cli.Exactly(),
		RunE:    func(c *cobra.Command, _ []string) error { return j.run(c) },
	}
	c.Flags().StringVar(&j.comment, "comment", "", "reason for the change, shown by config history")
	cli.AllowEmpty(c.Flags(), "comment")
	partFlag(c, &j.part)
	return inv.Asks(c)
}

// editJob is one run of config edit.
type editJob struct {
	inv     *invocation.Invocation
	comment string
	part    string
	base    *adminv1.Revision // the revision that is edited; nil if there is no configuration yet
	file    string
	answers *bufio.Reader
}

// errEditAgain means that the user wants to return to the editor.
var errEditAgain = errors.New("edit again")

// run edits the configuration in a private folder. It removes the folder unless it has an unapplied edit.
func (j *editJob) run(c *cobra.Command) (err error) {
	if !j.inv.Interactive && !j.inv.Yes && !j.inv.DryRun {
		return cli.Usagef(c, "%s: needs a terminal: in a script, use dhcpctl config apply", c.CommandPath())
	}
	text, err := configchange.Text(j.inv, c, j.part, 0)
	if err != nil && (status.Code(err) != codes.NotFound || config.PartNamed(j.part) != "") {
		return err
	}
	j.base = text.GetRevision()
	folder, err := os.MkdirTemp("", "dhcpctl-edit-") // It also hides the editor's backup files from other users.
	if err != nil {
		return err
	}
	j.file, j.answers = filepath.Join(folder, "dhcp.yaml"), bufio.NewReader(j.inv.In)
	if err := os.WriteFile(j.file, []byte(j.base.GetSource()), 0o600); err != nil {
		return errors.Join(err, os.RemoveAll(folder))
	}
	fmt.Fprintf(j.inv.Err, "editing revision %d in %s\n", j.base.GetRevision(), j.file)
	for err = errEditAgain; errors.Is(err, errEditAgain); {
		if err = j.openEditor(c.Context()); err == nil {
			err = j.submit(c)
		}
	}
	if err == nil && !j.inv.DryRun || j.isUnedited() {
		return errors.Join(err, os.RemoveAll(folder))
	}
	code := j.inv.Explain(err)
	fmt.Fprintf(j.inv.Err,
		"Your edit is kept in %s\nTo apply it later, give that file to dhcpctl config apply.\n",
		j.file)
	return invocation.Exit(code)
}

// openEditor runs the user's editor on the file, and waits for it.
func (j *editJob) openEditor(ctx context.Context) error {
	editor := cmp.Or(strings.TrimSpace(j.inv.Getenv("VISUAL")), strings.TrimSpace(j.inv.Getenv("EDITOR")),
		defaultEditor)
	cmd, err := editorCommand(ctx, editor, j.file)
	if err == nil {
		if in, ok := j.inv.In.(*os.File); ok {
			cmd.Stdin = in
		}
		cmd.Stdout, cmd.Stderr = j.inv.Err, j.inv.Err // Standard output may be a pipe.
		interrupts := make(chan os.Signal, 1)
		signal.Notify(interrupts, os.Interrupt) // Ctrl-C is meant for the editor.
		defer signal.Stop(interrupts)
		err = cmd.Run()
	}
	if err != nil {
		return fmt.Errorf("editor %s: %w: nothing was changed; VISUAL or EDITOR selects the editor", editor, err)
	}
	return nil
}

// isUnedited reports whether the file is empty, or has the text of the base revision.
func (j *editJob) isUnedited() bool {
	source, err := readSource(j.inv, j.file)
	source = strings.TrimSpace(source)
	return err == nil && (source == "" || source == strings.TrimSpace(j.base.GetSource()))
}

// submit applies the file. It returns errEditAgain if the user wants to correct the file.
func (j *editJob) submit(c *cobra.Command) error {
	if j.isUnedited() {
		revision := j.base.GetRevision()
		return j.inv.Report(&adminv1.ApplyConfigResponse{Revision: revision, Unchanged: true},
			"unchanged, revision %d", revision)
	}
	source, unreadable := readSource(j.inv, j.file)
	err := unreadable
	if err == nil {
		err = j.apply(c, source)
	}
	if !j.inv.Interactive || j.inv.Yes || unreadable == nil && status.Code(err) != codes.InvalidArgument {
		return err
	}
	code := j.inv.Explain(err)
	if answer, given := j.ask("Edit again? [Y/n]"); given && answer != 'n' {
		return errEditAgain
	}
	return invocation.Exit(code)
}

// apply previews source, asks, and applies it. It starts again if the configuration changes meanwhile.
func (j *editJob) apply(c *cobra.Command, source string) error {
	d, err := j.preview(c, source)
	if err != nil {
		return err
	}
	resp, err := j.inv.APIWithin(c, configchange.Timeout(source)).ApplyConfig(c.Context(),
		&adminv1.ApplyConfigRequest{
			Source: source, Name: j.file, Comment: j.comment, ExpectedRevision: &d.Revision,
			ValidateOnly: j.inv.DryRun,
			Interactive:  j.inv.Interactive,
			Overwrite:    true, // preview has already asked for confirmation.
		})
	if status.Code(err) == codes.FailedPrecondition {
		now, failed := configchange.Text(j.inv, c, j.part, 0)
		if failed == nil && now.GetRevision().GetRevision() != d.GetRevision() {
			return j.apply(c, source)
		}
	}
	if err != nil {
		return err
	}
	return configchange.Report(j.inv, resp, "the edit is active")
}

// preview shows what source would change, and returns an error unless the user wants to apply it.
func (j *editJob) preview(c *cobra.Command, source string) (*adminv1.DiffConfigResponse, error) {
	base := j.base.GetRevision()
	d, err := configchange.Diff(j.inv, c, &adminv1.DiffConfigRequest{
		Source: source, Name: j.file, ExpectedRevision: &base, Rehearse: true,
	})
	if err != nil {
		return nil, err
	}
	if part := config.NameOfPart(j.part); len(d.GetParts()) > 0 && d.GetParts()[0] != part {
		return nil, status.Errorf(codes.InvalidArgument, "%s: you are editing part %s, but the text now names "+
			"part %s: restore the key part", j.file, part, d.GetParts()[0])
	}
	if err := configchange.PrintDiff(j.inv, j.inv.Err, d); err != nil {
		return d, err
	}
	question := "Apply?"
	if d.GetRevision() != base {
		moved := fmt.Sprintf("changed from revision %d to %d while you edited it", base, d.GetRevision())
		if j.inv.Yes {
			return nil, fmt.Errorf("the configuration has %s: merge the changes (see dhcpctl config show)", moved)
		}
		question = "The configuration has " + moved + ", and your file replaces all of it. Apply anyway?"
	}
	if j.inv.Yes || j.inv.DryRun {
		return d, nil
	}
	switch answer, _ := j.ask(question + " [y/N, or e to edit again]"); answer {
	case 'y':
		return d, nil
	case 'e':
		return nil, errEditAgain
	}
	return nil, invocation.ErrNotConfirmed
}

// ask asks a question, and returns the first letter of yes, no or edit, or 0 for any other answer. given is
// false at the end of the input.
func (j *editJob) ask(question string) (answer byte, given bool) {
	fmt.Fprint(j.inv.Err, question, " ")
	line, err := j.answers.ReadString('\n')
	switch line = strings.ToLower(strings.TrimSpace(line)); line {
	case "y", "yes", "n", "no", "e", "edit":
		return line[0], true
	}
	return 0, err == nil
}
