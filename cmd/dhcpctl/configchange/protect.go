package configchange

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/configfile"
)

// overwrittenForPeople prints the changes by other people that the new configuration would undo.
func overwrittenForPeople(w io.Writer, d *adminv1.DiffConfigResponse) {
	all := changesByOthers(d)
	if len(all) == 0 {
		return
	}
	if r := d.GetBaseRevision(); r != 0 {
		fmt.Fprintf(w, "\n%s since revision %d would be undone:\n", byOthers(all), r)
	} else {
		fmt.Fprintf(w, "\nnot based on any stored revision; %s would be undone:\n", byOthers(all))
	}
	for i, o := range all {
		if i == LinesShown {
			fmt.Fprintf(w, "  and %d more; -o json lists all\n", len(all)-LinesShown)
			break
		}
		fmt.Fprintf(w, "  %s: %s", o.GetPath(), o.GetText())
		if o.GetRevision() != 0 {
			fmt.Fprintf(w, " (undoes revision %d by %s)", o.GetRevision(), output.OrNone(o.GetAuthor()))
		}
		fmt.Fprintln(w)
	}
}

// changesByOthers returns the overwritten changes of the file. The warnings of d name the reservations
// outside the file.
func changesByOthers(d *adminv1.DiffConfigResponse) []*adminv1.Overwritten {
	return slices.DeleteFunc(slices.Clone(d.GetOverwritten()), (*adminv1.Overwritten).GetOutsideFile)
}

// byOthers returns a phrase such as "2 changes by others".
func byOthers(all []*adminv1.Overwritten) string {
	return output.Count(uint64(len(all)), "change") + " by others"
}

// AddProtectFlag adds --protect. Commands without this flag behave as if it were set.
func AddProtectFlag(c *cobra.Command, usage string) {
	c.Flags().Bool("protect", false, usage)
}

// protects reports whether a script has asked not to undo changes by others: with --protect, or with a text
// that names its base revision.
func protects(c *cobra.Command, asked *adminv1.DiffConfigRequest) bool {
	on, err := c.Flags().GetBool("protect")
	return on || err != nil || namesRevision(asked)
}

// namesRevision reports whether a text of the request names its base revision.
func namesRevision(asked *adminv1.DiffConfigRequest) bool {
	texts := append([]*adminv1.ConfigText{{Source: asked.GetSource()}}, asked.GetTexts()...)
	return slices.ContainsFunc(texts, func(t *adminv1.ConfigText) bool {
		_, _, said := configfile.CutHeading(t.GetSource())
		return said
	})
}

// judgeOverwritten returns what a person must confirm about the overwritten changes of d, as clauses. A
// script gets an error instead if it protects these changes or one is newer than its last file, and
// otherwise a warning.
func judgeOverwritten(inv *invocation.Invocation, c *cobra.Command, asked *adminv1.DiffConfigRequest,
	d *adminv1.DiffConfigResponse,
) (why []string, err error) {
	const disabled = "reservations outside the file would lose their effect"
	var actions []string
	others := changesByOthers(d)
	if len(others) > 0 {
		why = append(why, byOthers(others)+" would be undone")
		actions = append(actions, "undoing "+byOthers(others))
	}
	if len(others) < len(d.GetOverwritten()) {
		why = append(why, disabled)
		actions = append(actions, "disabling reservations outside the file")
	}

	switch {
	case len(why) == 0 || inv.Interactive || inv.Yes:
		return why, nil
	case !protects(c, asked) && !slices.ContainsFunc(others, (*adminv1.Overwritten).GetByAnotherAccount):
		if !inv.DryRun {
			fmt.Fprintf(inv.Err, "warning: %s; to fail instead, add --protect\n", strings.Join(actions, ", and "))
		}
		return nil, nil
	case len(others) == 0:
		return nil, fmt.Errorf("%s: %s (%s): correct the file, delete these reservations, or add --yes",
			asked.GetName(), disabled, d.GetOverwritten()[0].GetPath())
	}
	remedy := "merge the changes into the file (see dhcpctl config show), or add --yes"
	if namesRevision(asked) {
		remedy += "; if you apply this same file repeatedly, remove its first line, which names a revision"
	}
	return nil, fmt.Errorf("%s: %s, starting with %s: %s", asked.GetName(), why[0], others[0].GetPath(), remedy)
}
