package configchange

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/configfile"
)

// Flags holds the flags that all configuration edits share.
type Flags struct {
	Comment  string // --comment
	expected uint64 // --expect-revision
	// Amend, if not nil, completes the preview of a new text before the user is asked.
	Amend func(*adminv1.DiffConfigResponse) error
	// Before, if not nil, runs between the user's consent and the change, if the node would accept the change.
	// It gets the revision of the configuration, and returns the revision that it has left.
	Before func(revision uint64) (uint64, error)
	// Around, if not nil, makes the change by calling apply. dry is true if apply only checks the change.
	Around func(apply func() (Response, error), dry bool) (Response, error)
}

// AddTo adds the flags of an edit.
func (e *Flags) AddTo(f *pflag.FlagSet) {
	f.StringVar(&e.Comment, "comment", "", "reason for the change, shown by config history or audit list")
	cli.AllowEmpty(f, "comment")
	f.Uint64Var(&e.expected, "expect-revision", 0, "fail if the configuration is not at this revision")
}

// Expected returns the expected revision, nil if the user gave none.
func (e *Flags) Expected(c *cobra.Command) *uint64 {
	if !c.Flags().Changed("expect-revision") {
		return nil
	}
	return &e.expected
}

// DescribeRevision returns ", revision N" if r is in the configuration file or the user expected a revision,
// and "" otherwise.
func (e *Flags) DescribeRevision(c *cobra.Command, r *adminv1.Reservation, revision uint64) string {
	if revision == 0 || r.GetNumber() != 0 && e.Expected(c) == nil {
		return ""
	}
	return fmt.Sprintf(", revision %d", revision)
}

// Draft is a changed text of the configuration, with the revision on which it is based.
type Draft interface {
	GetSource() string
	GetRevision() uint64
}

// basedOn returns the text of a draft to apply, and makes e expect the draft's revision.
func (e *Flags) basedOn(c *cobra.Command, draft Draft) string {
	if e.Expected(c) == nil { // The text would undo a change in the meantime.
		e.expected = draft.GetRevision()
		c.Flag("expect-revision").Changed = true
	}
	// Without the heading, the text would count as the account's file.
	return configfile.WithHeading(draft.GetSource(), configfile.Origin{Revision: draft.GetRevision()}, "")
}
