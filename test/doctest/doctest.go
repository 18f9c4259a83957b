// Package doctest extracts the commands from the operator's pages, so that tests can run them. The pages are
// README.md, docs/datacentre.md and docs/operations. A comment before a shell block says how the block is
// run:
//
//	<!-- test: first COMMANDS -->   after these commands, which the page takes for granted
//	<!-- test: last COMMANDS -->    at the end, when the cluster is lost, and after these commands
//	<!-- test: not, REASON -->      not at all, for this reason
//
// A block without a language shows a terminal session. Its commands follow a prompt, and are run as well.
//
// This package is test machinery.
package doctest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"mvdan.cc/sh/v3/syntax"

	"port67/internal/humanize"
)

// Block is a block of shell commands.
type Block struct {
	Place string // such as README.md:53
	Text  string
	// First has the commands to run before the block. Not is the reason why the block is not run.
	First, Not string
	// Last means that the block is for a lost cluster.
	Last bool
}

// Command is one command line, or a mention of one.
type Command struct {
	Place string
	Words []string
	// Mention means that the command is part of a sentence, so arguments may be missing.
	Mention bool
}

var (
	fences   = regexp.MustCompile("(?ms)^(?: *<!-- test: ([^\n]*) -->\n)? *```([^\n]*)\n(.*?)^ *```$")
	typed    = regexp.MustCompile("(?m)^ *([$#] )?((?:dhcpctl|port67d) .*\n)")
	mentions = regexp.MustCompile("`((?:dhcpctl|port67d)\\s[^`]*)`")
	// inherited matches the global flags in the help of a command.
	inherited = regexp.MustCompile("\nGlobal Flags:\n(?: .*\n)+")
)

// read returns the pages by name; root is the folder of the repository.
func read(root string) (map[string]string, error) {
	paths, err := filepath.Glob(filepath.Join(root, "docs", "operations", "*.md"))
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	paths = append(paths, filepath.Join(root, "docs", "datacentre.md"), filepath.Join(root, "README.md"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		name, err := filepath.Rel(root, path)
		if err != nil {
			return nil, err
		}
		all[name] = string(text)
	}
	return all, nil
}

func place(name, text string, offset int) string {
	return fmt.Sprintf("%s:%d", name, 1+strings.Count(text[:offset], "\n"))
}

// Blocks returns the shell blocks of all pages.
func Blocks(root string) ([]Block, error) {
	all, err := read(root)
	if err != nil {
		return nil, err
	}
	var out []Block
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list, err := blocksOf(name, all[name])
		if err != nil {
			return nil, err
		}
		out = append(out, list...)
	}
	return out, nil
}

// blocksOf returns the blocks of a page.
func blocksOf(name, text string) (out []Block, err error) {
	for _, m := range fences.FindAllStringSubmatchIndex(text, -1) {
		b := Block{Place: place(name, text, m[6]), Text: text[m[6]:m[7]]}
		switch text[m[4]:m[5]] {
		case "sh":
		case "":
			if b.Text, err = onScreen(b.Text); err != nil {
				return nil, fmt.Errorf("%s: %w", b.Place, err)
			}
		default:
			continue
		}
		if m[2] >= 0 {
			verb, rest, _ := strings.Cut(text[m[2]:m[3]], " ")
			switch verb {
			case "first":
				b.First = rest
			case "last":
				b.First, b.Last = rest, true
			case "not,":
				b.Not = rest
			default:
				return nil, fmt.Errorf("%s: <!-- test: %s …: unknown directive: use first, last or not", b.Place, verb)
			}
		}
		if b.Text != "" {
			out = append(out, b)
		}
	}
	return out, nil
}

// onScreen returns the commands of a terminal session.
func onScreen(text string) (commands string, err error) {
	for _, m := range typed.FindAllStringSubmatch(text, -1) {
		if m[1] == "" {
			return "", fmt.Errorf("%q: put commands into an sh block, or write a prompt before them", m[2])
		}
		commands += m[2]
	}
	return commands, nil
}

// Commands returns all command lines of a program on the pages, including mentions.
func Commands(root, program string) ([]Command, error) {
	list, err := Blocks(root)
	if err != nil {
		return nil, err
	}
	var out []Command
	for _, b := range list {
		lines, err := commandsOf(b, program)
		if err != nil {
			return nil, err
		}
		out = append(out, lines...)
	}
	all, err := read(root)
	for name, text := range all {
		text = fences.ReplaceAllStringFunc(text, func(block string) string {
			return strings.Repeat("\n", strings.Count(block, "\n"))
		})
		for _, m := range mentions.FindAllStringSubmatchIndex(text, -1) {
			if words := strings.Fields(text[m[2]:m[3]]); words[0] == program {
				out = append(out, Command{place(name, text, m[2]), words[1:], true})
			}
		}
	}
	return out, err
}

// commandsOf finds the calls of a program anywhere in a block.
func commandsOf(b Block, program string) (out []Command, err error) {
	file, err := syntax.NewParser().Parse(strings.NewReader(b.Text), b.Place)
	if err != nil {
		return nil, err
	}
	syntax.Walk(file, func(n syntax.Node) bool {
		call, ok := n.(*syntax.CallExpr)
		if !ok {
			return true
		}
		words := humanize.Each(call.Args, wordOf)
		if i := slices.Index(words, program); i >= 0 {
			out = append(out, Command{Place: b.Place, Words: words[i+1:]})
		}
		return true
	})
	return out, nil
}

// wordOf returns a word without its quotes. Shell expansions are kept unexpanded.
func wordOf(w *syntax.Word) string {
	var b bytes.Buffer
	for _, part := range w.Parts {
		switch part := part.(type) {
		case *syntax.Lit:
			b.WriteString(part.Value)
		case *syntax.SglQuoted:
			b.WriteString(part.Value)
		default:
			_ = syntax.NewPrinter().Print(&b, part) // Writing to a buffer cannot fail.
		}
	}
	return strings.Trim(b.String(), `"`)
}

// Check returns an error if the command tree rejects a command line. For a mention, it checks only the
// subcommand and the flags.
func Check(root *cobra.Command, c Command) error {
	verb, rest, err := root.Find(c.Words)
	if err != nil {
		return err
	}
	onlyVerbs := verb.HasSubCommands() && !strings.Contains(verb.Use, " ")
	if onlyVerbs && len(rest) > 0 && strings.HasPrefix(rest[0], "$") {
		return nil // The verb comes from a variable of the shell.
	}
	if onlyVerbs && len(rest) > 0 && !strings.HasPrefix(rest[0], "-") && rest[0] != "…" {
		return fmt.Errorf("%s has no %s", verb.CommandPath(), rest[0])
	}
	if !c.Mention {
		if err := verb.ParseFlags(rest); err != nil {
			return err
		}
		return verb.ValidateArgs(verb.Flags().Args())
	}
	for _, word := range rest {
		name, _, _ := strings.Cut(strings.TrimPrefix(word, "--"), "=")
		if strings.HasPrefix(word, "--") && verb.Flag(name) == nil && verb.InheritedFlags().Lookup(name) == nil {
			return fmt.Errorf("%s has no %s", verb.CommandPath(), word)
		}
	}
	return nil
}

// Every calls f for a command and for all its visible subcommands.
func Every(c *cobra.Command, f func(*cobra.Command)) {
	f(c)
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			Every(sub, f)
		}
	}
}

// once removes flags from a help text if another command has already shown many of them. shown maps the line
// of each flag to the first command that showed it.
func once(help, command string, shown map[string]string) string {
	const many = 10
	again := map[string]int{}
	lines := strings.SplitAfter(help, "\n")
	flag := func(line string) string { return strings.Join(strings.Fields(line), " ") }
	for _, line := range lines {
		if strings.HasPrefix(flag(line), "--") && shown[flag(line)] != "" {
			again[shown[flag(line)]]++
		}
	}
	var b strings.Builder
	said := map[string]bool{}
	for _, line := range lines {
		first := shown[flag(line)]
		switch {
		case again[first] < many:
			b.WriteString(line)
		case !said[first]:
			said[first] = true
			fmt.Fprintf(&b, "      … and %d flags as for %s\n", again[first], first)
		}
		if first == "" && strings.HasPrefix(flag(line), "--") {
			shown[flag(line)] = command
		}
	}
	return b.String()
}

// Reference checks that docs/NAME.md consists of the help of every command of a program and the additional
// sections. If update is set, it rewrites the page instead.
func Reference(root *cobra.Command, docs string, update bool, sections ...string) error {
	var page, help bytes.Buffer
	fmt.Fprintf(&page, "# %s\n\nThe `--help` of every command. Global flags are shown only once. If a command "+
		"shares ten or more flags\nwith an earlier command, it refers to that command. "+
		"Generated from `cmd/%[1]s` by `make docs`.\n", root.Name())
	root.SetOut(&help)
	var err error
	shown := map[string]string{}
	Every(root, func(c *cobra.Command) {
		help.Reset()
		err = errors.Join(err, c.Help())
		text := string(inherited.ReplaceAll(help.Bytes(), nil))
		fmt.Fprintf(&page, "\n## %s\n\n```text\n%s```\n", c.CommandPath(), once(text, c.CommandPath(), shown))
	})
	for _, s := range sections {
		page.WriteString("\n" + s)
	}
	path := filepath.Join(docs, root.Name()+".md")
	if update {
		err = errors.Join(err, os.WriteFile(path, page.Bytes(), 0o644))
	}
	got, cannot := os.ReadFile(path)
	if err = errors.Join(err, cannot); err == nil && !bytes.Equal(got, page.Bytes()) {
		err = fmt.Errorf("%s: out of date: run make docs, and review the difference", path)
	}
	return err
}
