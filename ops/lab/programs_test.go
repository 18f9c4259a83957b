//go:build lab

package lab

import (
	"strings"
	"testing"

	"port67/internal/origin"
)

// TestPrograms builds the programs that most tests share, so that no compiler runs next to their clocks. Each
// program reports the release that it stands for.
//
//lab:first
//lab:quick
func TestPrograms(t *testing.T) {
	l, last := &Lab{opts: Options{Log: t.Output()}}, releases(t)[0]
	if err := l.build(t.Context()); err != nil {
		t.Fatal(err)
	}
	for program, want := range map[string]string{
		l.opts.Daemon: origin.Release, l.opts.Ctl: origin.Release, nextRelease(t): "99.0.0", last.build(t): last.version,
	} {
		if got, err := run(t.Context(), program, "--version"); err != nil || !strings.Contains(got, " v"+want) {
			t.Errorf("%s: got %q, %v; want release %s", program, got, err, want)
		}
	}
}
