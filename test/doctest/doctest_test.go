package doctest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/spf13/cobra"
)

// tree returns a program with the command lease list, which requires an address and accepts --state.
func tree() *cobra.Command {
	list := &cobra.Command{Use: "list", Args: cobra.ExactArgs(1), Run: func(*cobra.Command, []string) {}}
	list.Flags().String("state", "", "")
	noun := &cobra.Command{Use: "lease", Args: cobra.ArbitraryArgs}
	noun.AddCommand(list)
	root := &cobra.Command{Use: "tool", Args: cobra.ArbitraryArgs}
	root.AddCommand(noun)
	return root
}

// Check accepts valid command lines, and reports invalid ones.
func TestCheck(t *testing.T) {
	block := Block{Place: "a.md:1", Text: `tool lease list 10.67.1.5 --state 'bound' | grep x && sudo tool lease list
x=$(tool lease --state list) # tool nonsense
tool lease lst "$ADDRESS"
`}
	got, err := commandsOf(block, "tool")
	if err != nil || len(got) != 4 {
		t.Fatalf("%d commands, %v: %v", len(got), err, got)
	}
	mention := func(words ...string) Command { return Command{Words: words, Mention: true} }
	for i, c := range append(got, mention("lease", "list", "--state"), mention("lease"), mention("lease", "…"),
		mention("lease", "show"), mention("lease", "list", "--stat=x")) {
		good := i == 0 || i >= 4 && i <= 6
		if err := Check(tree(), c); (err == nil) != good {
			t.Errorf("%q: %v, want it good: %t", c.Words, err, good)
		}
	}
}

// blocksOf returns the commands of shell blocks and terminal sessions, and nothing else.
func TestBlocksOf(t *testing.T) {
	page := "<!-- test: last cd x -->\n```sh\ndhcpctl a\n```\n```yaml\ndhcpctl: b\n```\n" +
		"```\n$ dhcpctl c\nsays d\n# port67d e\n```\n\n  <!-- test: not, f -->\n  ```sh\n  g\n  ```\n```\nno command\n```\n"
	got, err := blocksOf("a.md", page)
	want := []Block{
		{Place: "a.md:3", Text: "dhcpctl a\n", First: "cd x", Last: true},
		{Place: "a.md:9", Text: "dhcpctl c\nport67d e\n"}, {Place: "a.md:16", Text: "  g\n", Not: "f"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %+v", err, got)
	}
	for _, bad := range []string{"```\ndhcpctl a\n```\n", "<!-- test: never -->\n```sh\na\n```\n"} {
		if got, err := blocksOf("a.md", bad); err == nil {
			t.Errorf("%q: taken as %+v", bad, got)
		}
	}
}

// A long list of flags that another command also has is replaced by a reference to that command.
func TestOnce(t *testing.T) {
	var flags string
	for i := range 12 {
		flags += fmt.Sprintf("      --flag-%d string   what it is\n", i)
	}
	shown := map[string]string{}
	if got := once("Flags:\n"+flags, "tool a", shown); got != "Flags:\n"+flags {
		t.Errorf("the first command shows\n%s", got)
	}
	const own = "      --own string\n"
	want := "Flags:\n      … and 12 flags as for tool a\n" + own
	if got := once("Flags:\n"+flags+own, "tool b", shown); got != want {
		t.Errorf("the next shows\n%s\nwant\n%s", got, want)
	}
	few := "Flags:\n      --flag-1 string   what it is\n"
	if got := once(few, "tool c", shown); got != few {
		t.Errorf("a command with one of them shows\n%s", got)
	}
}
