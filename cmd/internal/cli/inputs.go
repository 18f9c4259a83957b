package cli

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"port67/internal/textfile"
)

// This file refuses the inputs that a parser of flags would drop in silence (see the package comment).

// The annotations of a flag.
const (
	allowsEmpty = "allows-empty"
	requires    = "requires"
	excludes    = "excludes"
)

// AllowEmpty lets flags accept an empty value, because that value has a meaning for them.
func AllowEmpty(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		annotate(flags, name, allowsEmpty, "yes")
	}
}

// Requires declares that the flag name has no effect without one of the other flags.
func Requires(flags *pflag.FlagSet, name string, others ...string) {
	annotate(flags, name, requires, others...)
}

// Excludes declares that the flag name has no effect together with any of the other flags.
func Excludes(flags *pflag.FlagSet, name string, others ...string) {
	annotate(flags, name, excludes, others...)
}

// annotate panics if the flag does not exist, so that every test of the program finds the mistake.
func annotate(flags *pflag.FlagSet, name, key string, values ...string) {
	if err := flags.SetAnnotation(name, key, values); err != nil {
		panic(err)
	}
}

// Execute runs a command line, and returns the command that the line names. If an input would make no
// difference, nothing runs, and the error is reported like a wrong flag.
func Execute(ctx context.Context, root *cobra.Command, args []string) (*cobra.Command, error) {
	c, words, err := root.Find(args)
	if err == nil && !slices.ContainsFunc(args, AsksForCompletions) {
		if err := checkInputs(c, words); err != nil {
			return c, c.FlagErrorFunc()(c, err)
		}
	}
	root.SetArgs(args)
	return root.ExecuteContextC(ctx)
}

// AsksForCompletions reports whether an argument is the hidden command with which a shell asks for
// completions.
func AsksForCompletions(arg string) bool {
	return arg == cobra.ShellCompRequestCmd || arg == cobra.ShellCompNoDescRequestCmd
}

// commandLine holds the words after the name of a command.
type commandLine struct {
	words  []string
	flags  *pflag.FlagSet
	given  []*pflag.Flag       // in the order of their first use
	values map[string][]string // by the name of the flag
}

// checkInputs returns an error for the first input of c that would make no difference. It sets no flag, and
// leaves unknown flags and --help to Cobra.
func checkInputs(c *cobra.Command, words []string) error {
	line, ok := parseLine(c, words)
	if !ok {
		return nil
	}
	if slices.ContainsFunc(line.flags.Args(), isEmpty) {
		return fmt.Errorf("an argument is empty: %s", emptyRemedy)
	}
	for _, f := range line.given {
		for _, check := range []func(*pflag.Flag) error{
			line.checkEmpty, line.checkSwallowed, line.checkRepeated, line.checkCompany,
		} {
			if err := check(f); err != nil {
				return err
			}
		}
	}
	return nil
}

// parseLine splits words into flags and arguments. ok is false if a flag is unknown or asks for help.
func parseLine(c *cobra.Command, words []string) (line *commandLine, ok bool) {
	flags := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.SetNormalizeFunc(c.Flags().GetNormalizeFunc())
	flags.AddFlagSet(c.LocalFlags())
	flags.AddFlagSet(c.InheritedFlags())
	line = &commandLine{words: words, flags: flags, values: map[string][]string{}}
	err := flags.ParseAll(words, func(f *pflag.Flag, value string) error {
		if !line.has(f.Name) {
			line.given = append(line.given, f)
		}
		line.values[f.Name] = append(line.values[f.Name], value)
		return nil
	})
	return line, err == nil
}

// has reports whether the line has a flag.
func (l *commandLine) has(name string) bool { return len(l.values[name]) > 0 }

// emptyRemedy ends the messages about empty values, which usually come from a script.
const emptyRemedy = "give a value or leave it out; in a script, check that its variable is set"

func isEmpty(value string) bool { return textfile.Trim(value) == "" }

// checkEmpty refuses empty values of f, and empty items of its lists.
func (l *commandLine) checkEmpty(f *pflag.Flag) error {
	items := l.itemsOf(f)
	switch {
	case !slices.ContainsFunc(items, isEmpty):
		return nil
	case slices.ContainsFunc(items, func(item string) bool { return item != items[0] }):
		return fmt.Errorf("--%s: one of its values is empty: %s", f.Name, emptyRemedy)
	case f.Annotations[allowsEmpty] == nil:
		return fmt.Errorf("--%s is empty: %s", f.Name, emptyRemedy)
	}
	return nil
}

// itemsOf returns the values of f. It splits them at commas wherever pflag does.
func (l *commandLine) itemsOf(f *pflag.Flag) (items []string) {
	for _, value := range l.values[f.Name] {
		kind := f.Value.Type()
		isList := kind == "stringSlice" || kind == "stringToString" && strings.Count(value, "=") > 1
		fields, err := csv.NewReader(strings.NewReader(value)).Read()
		if !isList || err != nil {
			fields = []string{value}
		}
		items = append(items, fields...)
	}
	return items
}

// checkSwallowed refuses a value of f that is the next flag, as in --comment $UNSET --dry-run.
func (l *commandLine) checkSwallowed(f *pflag.Flag) error {
	for _, value := range l.values[f.Name] {
		if l.isFlag(value) && slices.Contains(l.words, value) {
			return fmt.Errorf("--%s: the value is missing before %s; if that is the value, write --%[1]s=%[2]s",
				f.Name, value)
		}
	}
	return nil
}

// isFlag reports whether a word is a flag of the command.
func (l *commandLine) isFlag(word string) bool {
	word, _, _ = strings.Cut(word, "=")
	if name, long := strings.CutPrefix(word, "--"); long {
		return name == "help" || l.flags.Lookup(name) != nil
	}
	letter, short := strings.CutPrefix(word, "-")
	return short && len(letter) == 1 && (letter == "h" || l.flags.ShorthandLookup(letter) != nil)
}

// checkRepeated refuses a value of f that would replace an earlier one.
func (l *commandLine) checkRepeated(f *pflag.Flag) error {
	if _, collects := f.Value.(pflag.SliceValue); collects {
		return nil
	}
	earlier := map[string]string{}
	for _, item := range l.itemsOf(f) {
		key := ""
		if kind := f.Value.Type(); kind == "stringToString" || kind == "func" { // These collect KEY=VALUE pairs.
			key, _, _ = strings.Cut(item, "=")
		}
		if first, repeated := earlier[key]; repeated && first != item {
			return fmt.Errorf("--%s is given twice, with %q and %q: give only one of them", f.Name, first, item)
		}
		earlier[key] = item
	}
	return nil
}

// checkCompany refuses f if the other flags take its effect away.
func (l *commandLine) checkCompany(f *pflag.Flag) error {
	if !l.isOn(f.Name) {
		return nil
	}
	if others := f.Annotations[requires]; others != nil && !slices.ContainsFunc(others, l.isOn) {
		return fmt.Errorf("--%s requires --%s", f.Name, strings.Join(others, " or --"))
	}
	if i := slices.IndexFunc(f.Annotations[excludes], l.isOn); i >= 0 {
		return fmt.Errorf("--%s and --%s cannot be used together", f.Name, f.Annotations[excludes][i])
	}
	return nil
}

// isOn reports whether the line has a flag, other than a switch that it turns off.
func (l *commandLine) isOn(name string) bool {
	if !l.has(name) {
		return false
	}
	on, err := strconv.ParseBool(l.values[name][0])
	return on || err != nil || l.flags.Lookup(name).Value.Type() != "bool"
}
