package invocation

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/apijson"
)

// ShowOne prints one message of a stream as JSON or YAML, or calls people for table output.
func (inv *Invocation) ShowOne(m proto.Message, people func() error) error {
	switch inv.Format {
	case "json":
		_, err := inv.Out.Write(append(apijson.Append(nil, m.ProtoReflect()), '\n'))
		return err
	case "yaml":
		if _, err := fmt.Fprintln(inv.Out, "---"); err != nil {
			return err
		}
		return output.WriteYAML(inv.Out, output.FieldsOf(m.ProtoReflect()))
	}
	return people()
}

// Show prints a message in the format selected with -o. For table and wide output it calls people.
func (inv *Invocation) Show(m proto.Message, people func(wide bool) error) error {
	return inv.ShowFields(output.FieldsOf(m.ProtoReflect()), people)
}

// ShowFields is like Show, for data that is not an API message.
func (inv *Invocation) ShowFields(fields []output.Field, people func(wide bool) error) error {
	switch inv.Format {
	case "json":
		return output.WriteJSON(inv.Out, fields)
	case "yaml":
		return output.WriteYAML(inv.Out, fields)
	}
	return people(inv.Format == "wide")
}

// Report prints a message as JSON or YAML, or else one formatted line, which is marked in a dry run.
func (inv *Invocation) Report(m proto.Message, format string, args ...any) error {
	return inv.Show(m, func(bool) error {
		line := fmt.Sprintf(format, args...)
		if inv.DryRun {
			line = "dry run, nothing changed: " + line
		}
		_, err := fmt.Fprintln(inv.Out, line)
		return err
	})
}

// List prints a table, or the notice empty if the table has no rows.
func (inv *Invocation) List(c *output.Table, wide bool, empty string) error {
	if len(c.Rows) == 0 {
		fmt.Fprintln(inv.Err, empty)
		return nil
	}
	return c.Print(inv.Out, wide)
}

// Confirm asks for confirmation of an action that cannot be undone. It succeeds without asking with --yes and
// in a dry run, and fails if there is no terminal.
func (inv *Invocation) Confirm(c *cobra.Command, format string, args ...any) error {
	if inv.Yes || inv.DryRun {
		return nil
	}
	question := fmt.Sprintf(format, args...)
	if !inv.Interactive {
		return cli.Usagef(c, "%s: needs confirmation, but there is no terminal: add --yes (%s)",
			c.CommandPath(), question)
	}
	fmt.Fprintf(inv.Err, "%s [y/N] ", question)
	line, err := bufio.NewReader(inv.In).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch strings.ToLower(strings.TrimSpace(line)) {
	case "y", "yes":
		return nil
	}
	return ErrNotConfirmed
}

// ErrNotConfirmed is the error of Confirm if the user has not answered yes.
var ErrNotConfirmed = errors.New("nothing was changed: the answer was not yes")

// Progress returns the progress indicator for long operations, or nil for JSON and YAML output.
func (inv *Invocation) Progress() *cli.Progress {
	if inv.Format == "json" || inv.Format == "yaml" {
		return nil
	}
	return cli.NewProgress(output.Raw(inv.Err))
}
