package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// Noun returns a command that only holds verbs.
func Noun(use, short, long string, verbs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: long, Args: cobra.ArbitraryArgs, RunE: NounOnly}
	c.AddCommand(verbs...)
	return c
}

// NounOnly reports a missing or unknown verb.
func NounOnly(c *cobra.Command, args []string) error {
	if len(args) == 0 && !c.HasParent() {
		return c.Help()
	}
	var verbs []string
	for _, v := range c.Commands() {
		if !v.Hidden {
			verbs = append(verbs, v.Name())
		}
	}
	if len(args) == 0 {
		return Usagef(c, "%s: a command is missing: use one of %s", c.CommandPath(), strings.Join(verbs, ", "))
	}
	c.SuggestionsMinimumDistance = 2 // edit distance
	if near := c.SuggestionsFor(args[0]); len(near) > 0 {
		return Usagef(c, "%s: unknown command %q: did you mean %s", c.CommandPath(), args[0],
			strings.Join(near, ", "))
	}
	return Usagef(c, "%s: unknown command %q: use one of %s", c.CommandPath(), args[0],
		strings.Join(verbs, ", "))
}

// UsageError is an error in the command line.
type UsageError struct {
	Text    string
	Command string // the command whose help the user should read
}

// Error returns the message for the user.
func (e *UsageError) Error() string { return e.Text }

// Usagef returns a UsageError about c.
func Usagef(c *cobra.Command, format string, args ...any) error {
	return &UsageError{Text: fmt.Sprintf(format, args...), Command: c.CommandPath()}
}

// Exactly requires one argument for each name, and reports the first missing argument.
func Exactly(names ...string) cobra.PositionalArgs { return Between(len(names), names...) }

// Between requires a minimum number of arguments, and allows at most one for each name.
func Between(least int, names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return Usagef(c, "%s: %s is missing", c.CommandPath(), names[len(args)])
		case len(args) > len(names):
			return Usagef(c, "%s: unexpected argument %q", c.CommandPath(), args[len(names)])
		}
		return nil
	}
}

// AtLeastOne requires one or more arguments of a kind.
func AtLeastOne(name string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error { return Exactly(name)(c, args[:min(len(args), 1)]) }
}

// CheckNew returns an error if one of the files that a command would create exists. It skips empty names.
func CheckNew(names ...string) error {
	for _, name := range names {
		if _, err := os.Lstat(name); err == nil {
			return fmt.Errorf("%s: the file already exists: remove it, or choose another name", name)
		}
	}
	return nil
}
