// Compat compares the Go packages client and proto/admin, and all protocol definitions, with those of the
// last release. It fails if a program that was written for that release could break. make compat runs it.
//
// This package is test machinery.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	base := flag.String("base", "", "the commit to compare with (default: the first release in .ci/release)")
	flag.Parse()
	if err := run(*base); err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

// lastRelease returns the commit in the first line of a list of releases.
func lastRelease(file string) (commit string, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	fields := strings.Fields(line)
	if len(fields) != 3 {
		return "", fmt.Errorf("%s:1: %q is not a release: write its number, commit and feature level", file, line)
	}
	return fields[1], nil
}

func run(commit string) (err error) {
	if commit == "" {
		if commit, err = lastRelease(".ci/release"); err != nil {
			return err
		}
	}
	dir, err := os.MkdirTemp("", "compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := extract(commit, dir); err != nil {
		return err
	}
	l := newLoader()
	old, err := l.load(dir)
	if err != nil {
		return err
	}
	now, err := l.load(".")
	if err != nil {
		return err
	}
	breaks := compare(old, now)
	for _, line := range breaks {
		fmt.Println(line)
	}
	fmt.Printf("%d packages and %d protocol elements of commit %.8s: %d incompatible changes\n",
		len(old.packages), len(old.protocol), commit, len(breaks))
	if len(breaks) > 0 {
		return errors.New("programs or nodes of the last release would break: see docs/STYLE.md")
	}
	return nil
}

// extract writes the files of a commit into a folder. A shallow clone fetches the commit first.
func extract(commit, dir string) error {
	git := func(args ...string) *exec.Cmd {
		return exec.Command("git", append([]string{"-c", "safe.directory=*"}, args...)...)
	}
	archive := filepath.Join(dir, "source.tar")
	steps := []*exec.Cmd{git("archive", "-o", archive, commit), exec.Command("tar", "-xf", archive, "-C", dir)}
	if git("cat-file", "-e", commit+"^{commit}").Run() != nil {
		steps = append([]*exec.Cmd{git("fetch", "--quiet", "--no-tags", "--depth=1", "origin", commit)}, steps...)
	}
	for _, step := range steps {
		if out, err := step.CombinedOutput(); err != nil {
			return fmt.Errorf("commit %s is needed, so use a clone that has it: %s: %w\n%s", commit, step, err, out)
		}
	}
	return nil
}
