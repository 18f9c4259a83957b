package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/test/doctest"
)

// Every visible command has a manual page with its text, usage and example. Hidden commands have none.
func TestMan(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man")
	var out bytes.Buffer
	term := invocation.Terminal{
		In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" },
	}
	if code := run([]string{"man", dir}, term); code != invocation.ExitDone {
		t.Fatalf("exit %d: %s", code, out.String())
	}
	pages := map[string]bool{}
	doctest.Every(rootCommand(invocation.New(term, version())), func(c *cobra.Command) {
		name := strings.ReplaceAll(c.CommandPath(), " ", "-") + ".1"
		pages[name] = true
		page, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
			return
		}
		want := []string{".SH NAME", c.Short, ".SH SYNOPSIS"}
		if c.Example != "" {
			first, _, _ := strings.Cut(strings.TrimSpace(c.Example), "\n")
			want = append(want, ".SH EXAMPLE", strings.TrimSuffix(first, `\`))
		}
		for _, text := range want {
			if !strings.Contains(plain(string(page)), text) {
				t.Errorf("%s: %q is not in it", name, text)
			}
		}
	})
	written, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range written {
		if !pages[f.Name()] {
			t.Errorf("%s: the page belongs to no visible command", f.Name())
		}
	}
}

// plain removes the troff escapes from a page.
func plain(page string) string {
	return strings.NewReplacer(`\-`, "-", `\\`, `\`, `\e`, `\`, `\&`, "").Replace(page)
}

// A command that takes arguments names them in its usage line, and has an example.
func TestArguments_AreExplained(t *testing.T) {
	term := invocation.Terminal{Getenv: func(string) string { return "" }}
	doctest.Every(rootCommand(invocation.New(term, version())), func(c *cobra.Command) {
		if c.HasSubCommands() {
			return
		}
		_, named, _ := strings.Cut(c.Use, " ")
		if takes := c.Args(c, nil) != nil; takes && named == "" {
			t.Errorf("%s: takes an argument, but its usage names none", c.CommandPath())
		}
		if named != "" && (c.Long == "" || !strings.Contains(c.Example, "dhcpctl "+strings.TrimPrefix(c.CommandPath(), "dhcpctl "))) {
			t.Errorf("%s: takes %s, but has no text or no example", c.CommandPath(), named)
		}
	})
}
