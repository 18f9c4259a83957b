package doctest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Example is a valid command line.
type Example struct {
	Command *cobra.Command
	Args    []string
	Flags   []string // each as --NAME=VALUE
}

// Path returns the name of the command without that of the program.
func (e Example) Path() string { return strings.Join(e.verbs(), " ") }

func (e Example) verbs() []string { return strings.Fields(e.Command.CommandPath())[1:] }

// Words returns the command line, followed by more words.
func (e Example) Words(more ...string) []string {
	return slices.Concat(e.verbs(), e.Args, e.Flags, more)
}

// Has reports whether the example uses a flag.
func (e Example) Has(flag string) bool { return len(e.Without(flag).Flags) < len(e.Flags) }

// Without returns the example without a flag.
func (e Example) Without(flag string) Example {
	e.Flags = slices.DeleteFunc(slices.Clone(e.Flags), func(word string) bool {
		return strings.HasPrefix(word, "--"+flag+"=")
	})
	return e
}

// Examples returns the examples in the help of every command, except for those that only hold verbs. The
// example of a command that has none is its name alone.
func Examples(root *cobra.Command) (all []Example, err error) {
	Every(root, func(c *cobra.Command) {
		if err != nil || c.HasSubCommands() && !strings.Contains(c.Use, " ") {
			return
		}
		var lines []Command
		lines, err = commandsOf(Block{Place: c.CommandPath(), Text: c.Example}, root.Name())
		before := len(all)
		for _, line := range lines {
			if e, ok := exampleOf(c, line.Words); ok {
				all = append(all, e)
			}
		}
		if len(all) == before {
			all = append(all, Example{Command: c})
		}
	})
	return all, err
}

// exampleOf parses a command line. ok is false if it is not a valid call of c.
func exampleOf(c *cobra.Command, words []string) (e Example, ok bool) {
	found, rest, err := c.Root().Find(words)
	if err != nil || found != c {
		return e, false
	}
	e.Command = c
	flags := allFlags(c)
	err = flags.ParseAll(rest, func(f *pflag.Flag, value string) error {
		e.Flags = append(e.Flags, "--"+f.Name+"="+value)
		return nil
	})
	e.Args = flags.Args()
	return e, err == nil
}

// allFlags returns a new set with the local and the global flags of c.
func allFlags(c *cobra.Command) *pflag.FlagSet {
	flags := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
	flags.AddFlagSet(c.LocalFlags())
	flags.AddFlagSet(c.InheritedFlags())
	return flags
}

// Values returns two different values that the parser of a flag accepts.
func Values(f *pflag.Flag) (first, second string) {
	switch kind := f.Value.Type(); {
	case kind == "bool":
		return "true", "false"
	case kind == "duration":
		return "7s", "8s"
	case kind == "time":
		return "2026-11-24T14:07:00Z", "2026-11-24T14:08:00Z"
	case strings.Contains(kind, "int"):
		return "7", "8"
	case kind == "stringToString", kind == "func":
		return "key=seven", "key=eight"
	case f.Name == "output":
		return "json", "yaml"
	}
	return "seven", "eight"
}

// Exceptions gives the reason for each input that is accepted on purpose. A key is a pattern of path.Match
// for an input, such as "user update --subnet".
type Exceptions map[string]string

// Judge returns the findings that no exception covers, and a line for each exception that covers no finding.
// findings has the text for each input.
func (x Exceptions) Judge(findings map[string]string) (wrong []string) {
	unused := maps.Clone(x)
	for _, input := range slices.Sorted(maps.Keys(findings)) {
		covered := false
		for pattern := range x {
			if matches, _ := path.Match(pattern, input); matches { // A wrong pattern stays unused.
				covered = true
				delete(unused, pattern)
			}
		}
		if !covered {
			wrong = append(wrong, input+": "+findings[input])
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(unused)) {
		wrong = append(wrong, pattern+": the exception is not needed")
	}
	return wrong
}

// Program is a program with a tree of commands.
type Program struct {
	Tree    func() *cobra.Command // returns a new tree
	Execute func(context.Context, *cobra.Command, []string) (*cobra.Command, error)
}

// DroppedInputs makes each argument and flag of each command in turn empty, repeated, misspelt and misplaced.
// It returns the command lines that are accepted although the input is lost, under keys such as
// "user update --subnet: empty". No command is carried out.
func (p Program) DroppedInputs() (map[string]string, error) {
	examples, err := Examples(p.Tree())
	if err != nil {
		return nil, err
	}
	w := &walk{Program: p, findings: map[string]string{}}
	walked := map[*pflag.Flag]bool{}
	for _, e := range examples {
		if !w.accepts(e.Words()) {
			return nil, fmt.Errorf("the example %q is refused", e.Words())
		}
		w.arguments(e)
		allFlags(e.Command).VisitAll(func(f *pflag.Flag) {
			// A flag that is refused next to this example is tried with the next one.
			walked[f] = walked[f] || w.flag(e, f)
		})
	}
	return w.findings, nil
}

// walk holds the findings of DroppedInputs.
type walk struct {
	Program
	findings map[string]string
	root     *cobra.Command // a tree that has parsed no flags yet, or nil
	ran      *cobra.Command
}

// parse returns the command that a line would carry out, with its flags set, or nil if the line is refused.
func (w *walk) parse(words []string) *cobra.Command {
	if w.root == nil {
		w.root = w.Tree()
		w.root.SetOut(io.Discard)
		w.root.SetErr(io.Discard)
		disarm(w.root, func(c *cobra.Command) { w.ran = c })
	}
	w.ran = nil
	c, _ := w.Execute(context.Background(), w.root, words) // After an error, ran is nil.
	if c == nil || c.Flags().Parsed() {
		w.root = nil
	}
	return w.ran
}

// disarm replaces the actions of c and of all its subcommands by note.
func disarm(c *cobra.Command, note func(*cobra.Command)) {
	c.Run = nil
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !c.HasSubCommands() || strings.Contains(c.Use, " ") {
			note(c)
		}
		return nil
	}
	for _, sub := range c.Commands() {
		disarm(sub, note)
	}
}

func (w *walk) accepts(words []string) bool { return w.parse(words) != nil }

// wantRefusal notes a finding if the line is accepted.
func (w *walk) wantRefusal(input string, words []string) {
	if w.accepts(words) {
		w.findings[input] = fmt.Sprintf("%q is accepted", words)
	}
}

// arguments varies the arguments of e, including the optional ones that it omits.
func (w *walk) arguments(e Example) {
	for i := range len(e.Args) + 1 {
		for _, empty := range []string{"", " "} {
			varied := e
			varied.Args = slices.Concat(e.Args[:i], []string{empty}, e.Args[min(i+1, len(e.Args)):])
			w.wantRefusal(e.Path()+" ARGUMENT: empty", varied.Words())
		}
	}
	w.wantRefusal(e.Path()+" ARGUMENT: misplaced", append([]string{""}, e.Words()...))
	if !strings.Contains(e.Command.Use, "...") { // No command names that many arguments.
		w.wantRefusal(e.Path()+" ARGUMENT: repeated", e.Words(slices.Repeat([]string{"seven"}, 4)...))
	}
}

// flag varies a flag. It reports whether e accepts the flag at all.
func (w *walk) flag(e Example, f *pflag.Flag) bool {
	e = e.Without(f.Name)
	name, input := "--"+f.Name, e.Path()+" --"+f.Name
	first, second := Values(f)
	if others := f.Annotations["requires"]; len(others) > 0 && !e.Has(others[0]) {
		value, _ := Values(e.Command.Flag(others[0]))
		e.Flags = append(e.Flags, "--"+others[0]+"="+value)
	}
	if !w.accepts(e.Words(name + "=" + first)) {
		return false
	}
	w.wantRefusal(input+": empty", e.Words(name+"="))
	w.wantRefusal(input+": empty next to a value", e.Words(name+"="+first, name+"="))
	if f.Value.Type() == "stringSlice" {
		w.wantRefusal(input+": empty item", e.Words(name+"="+first+","))
	}
	if f.NoOptDefVal == "" {
		w.wantRefusal(input+": misplaced", e.Words(name, name+"="+first))
	}
	twice := e.Words(name+"="+first, name+"="+second)
	if c := w.parse(twice); c != nil && !strings.Contains(c.Flag(f.Name).Value.String(), first) {
		w.findings[input+": repeated"] = fmt.Sprintf("%q loses the first value", twice)
	}
	w.wantRefusal(input+": misspelt", e.Words(name+"x="+first))
	return true
}
