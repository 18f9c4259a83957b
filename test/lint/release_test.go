package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var releaseLine = regexp.MustCompile(`(?m)^const Release = "(.*)"$`)

// The release notes have one section for the release of this source, and one for each earlier release.
// The README names the release of this source.
func TestRelease_Numbers(t *testing.T) {
	find := func(file string, pattern *regexp.Regexp) (found []string) {
		text, err := os.ReadFile(filepath.Join("../..", file))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range pattern.FindAllSubmatch(text, -1) {
			found = append(found, string(m[1]))
		}
		return found
	}
	got := find("CHANGELOG.md", regexp.MustCompile(`(?m)^## (\S+)`))
	want := append(find("internal/buildinfo/buildinfo.go", releaseLine),
		find(".ci/release", regexp.MustCompile(`(?m)^(\S+)`))...)
	if !slices.Equal(got, want) {
		t.Errorf("CHANGELOG.md has the sections %v, want those of internal/buildinfo and .ci/release: %v", got, want)
	}
	named := find("README.md", regexp.MustCompile(`\b[Rr]elease (\d+\.\d+\.\d+)`))
	if !slices.Equal(named, want[:1]) {
		t.Errorf("README.md names the releases %v, want that of internal/buildinfo: %s", named, want[0])
	}
}

// make release tags a commit that is ready for a release. For any other commit, it reports what is missing.
func TestRelease(t *testing.T) {
	dir := t.TempDir()
	environ := append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_AUTHOR_NAME=ada", "GIT_AUTHOR_EMAIL=ada@example.org",
		"GIT_COMMITTER_NAME=ada", "GIT_COMMITTER_EMAIL=ada@example.org")
	run := func(command ...string) (string, error) {
		c := exec.CommandContext(t.Context(), command[0], command[1:]...)
		c.Dir, c.Env = dir, environ
		out, err := c.CombinedOutput()
		return string(out), err
	}
	must := func(command ...string) string {
		t.Helper()
		out, err := run(command...)
		if err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, out)
		}
		return out
	}
	must("git", "init", "-q")
	for _, name := range []string{
		".ci/tag", "CHANGELOG.md", "cluster/testdata/releases/0.1.0.log", "cluster/testdata/releases/0.2.0.log",
		"ops/deploy/release", "internal/buildinfo/buildinfo.go",
	} {
		b, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		if name == "CHANGELOG.md" {
			b = append(b, "\n## 0.0.9 – 2026-12-01\n\nWhat it writes was not kept.\n"...)
		}
		b = releaseLine.ReplaceAll(b, []byte(`const Release = "0.1.0"`))
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, b, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	refused := func(release, want string) {
		t.Helper()
		if out, err := run(".ci/tag", release); err == nil || !strings.Contains(out, want) {
			t.Errorf("release %q: %v, %s; want it refused for %q", release, err, out, want)
		}
	}
	refused("0.1.0", "there are uncommitted changes")
	must("git", "add", ".")
	must("git", "commit", "-q", "-m", "all")
	refused("", "three numbers")
	refused("v0.1.0", "three numbers")
	refused("0.1", "three numbers")
	refused("0.1.1", "no notes")
	refused("0.0.9", "make golden")
	refused("0.2.0", "call themselves 0.1.0")
	if tags := must("git", "tag"); tags != "" {
		t.Errorf("refused releases left tags: %s", tags)
	}
	must(".ci/tag", "0.1.0")
	got := must("git", "cat-file", "tag", "v0.1.0")
	if !strings.Contains(got, "\n\nPort67 0.1.0\n\nThe first release") || strings.Contains(got, "0.0.9") {
		t.Errorf("the tag is\n%s\nwant an annotated one with the notes of this release", got)
	}
	refused("0.1.0", "exists")
}
