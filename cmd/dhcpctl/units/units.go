// Package units writes the systemd units that repeat a command of dhcpctl.
//
// This package is a shell.
package units

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/internal/atomicfile"
)

// File is a unit, or a drop-in for a unit. Name is relative to the folder of the units.
type File struct{ Name, Text string }

// Schedule is a service with its timers.
type Schedule struct {
	Files   []File
	Folder  string   // the service writes into this folder; empty if systemd creates the folder
	Service string   // the service that the user starts once
	Purpose string   // of that start
	Timers  []string // the timers that the user enables
	// Obsolete names the units that an earlier command may have written, and that must not run any longer.
	Obsolete []string
}

// Command completes a command that calls Write.
func Command(inv *invocation.Invocation, c *cobra.Command) *cobra.Command {
	c.Flags().String("units", "/etc/systemd/system", "directory for the systemd units")
	return inv.NeedsLinux(inv.Changes(c))
}

// Write writes the files, and prints the commands that enable them. A dry run prints the files instead.
func (s *Schedule) Write(inv *invocation.Invocation, c *cobra.Command) error {
	dir := c.Flag("units").Value.String()
	var files []any
	var preview strings.Builder
	for _, f := range s.Files {
		path := filepath.Join(dir, f.Name)
		files = append(files, []output.Field{{Name: "path", Value: path}, {Name: "text", Value: f.Text}})
		fmt.Fprintf(&preview, "# %s\n%s\n", path, f.Text)
	}
	text := preview.String()
	for _, name := range s.Obsolete {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); err != nil {
			continue
		}
		if inv.DryRun {
			fmt.Fprintf(inv.Err, "%s would be removed\n", path)
		} else {
			fmt.Fprintf(inv.Err, "removing %s\n", path)
		}
	}
	if !inv.DryRun {
		if err := s.save(dir); err != nil {
			return err
		}
		text = fmt.Sprintf("Next:\n  systemctl daemon-reload\n  systemctl start %s    # %s\n"+
			"  systemctl enable --now %s\n", s.Service, s.Purpose, strings.Join(s.Timers, " "))
	}
	return inv.ShowFields([]output.Field{{Name: "files", Value: files}}, func(bool) error {
		_, err := fmt.Fprint(inv.Out, text)
		return err
	})
}

// save creates the folder of the service, writes the files into dir, and removes the obsolete units.
func (s *Schedule) save(dir string) error {
	if s.Folder != "" {
		if err := os.MkdirAll(s.Folder, 0o700); err != nil {
			return err
		}
	}
	for _, f := range s.Files {
		path := filepath.Join(dir, f.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := atomicfile.Write(path, []byte(f.Text), atomicfile.Options{Mode: 0o644}); err != nil {
			return err
		}
	}
	for _, name := range s.Obsolete {
		for _, path := range []string{filepath.Join(dir, "timers.target.wants", name), filepath.Join(dir, name)} {
			if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}

// CheckFile returns an error unless path names a file that a service can read again and again.
func CheckFile(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("%w: create the file first, or correct its name", err)
	}
	if !info.Mode().IsRegular() || strings.HasPrefix(path, "/dev/fd/") || path == "/dev/stdin" {
		return fmt.Errorf("%s: a service cannot read a folder, a pipe or standard input: name a file", path)
	}
	return nil
}

// Line is a command line for ExecStart=. Its methods keep their first error for Format.
type Line struct {
	words []string
	err   error
}

// NewLine begins a line that runs this program with the connection of c, because a unit inherits neither the
// flags nor the environment.
func NewLine(inv *invocation.Invocation, c *cobra.Command) *Line {
	self, err := os.Executable()
	if err != nil {
		return &Line{err: err}
	}
	l := &Line{words: []string{self}}
	flags, err := inv.ConnectionFlags(c)
	l.err = err
	for _, f := range flags {
		l.Add("--" + f.Name)
		if f.IsPath {
			l.AddPath(f.Value)
		} else {
			l.Add(f.Value)
		}
	}
	return l
}

// Add appends words.
func (l *Line) Add(words ...string) *Line {
	l.words = append(l.words, words...)
	return l
}

// AddPath appends the absolute form of a path.
func (l *Line) AddPath(path string) *Line {
	path, err := Absolute(path)
	if l.err == nil {
		l.err = err
	}
	return l.Add(path)
}

// Format returns the line in the syntax of a unit. If wrapper is not empty, that command gets the line as its
// arguments. wrapper already has the syntax of a unit.
func (l *Line) Format(wrapper string) (string, error) {
	text := wrapper
	for _, word := range l.words {
		if text != "" { // systemd expands no variables in the path of the program.
			text += " "
			word = strings.ReplaceAll(word, "$", "$$")
		}
		text += Quote(word)
	}
	return text, l.err
}

// Quote returns text as one word of a unit's setting. Only the settings for command lines can read the
// escapes of characters that are not printable.
func Quote(text string) string {
	text = strings.ReplaceAll(text, "%", "%%")
	quoted := strconv.Quote(text)
	if quoted == `"`+text+`"` && !strings.ContainsAny(text, " ';") {
		return text
	}
	return quoted
}

// Absolute returns a path that does not depend on the current folder, which may be gone when a unit runs.
func Absolute(path string) (string, error) {
	if filepath.IsAbs(path) {
		return path, nil
	}
	here, err := syscall.Getwd() // Unlike os.Getwd, it has no symbolic links, so ".." keeps its meaning.
	if err != nil {
		return "", fmt.Errorf("%s: current folder: %w: use an absolute path", path, err)
	}
	return filepath.Join(here, path), nil
}
