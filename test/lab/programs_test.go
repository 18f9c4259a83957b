//go:build lab

package lab

import (
	"strings"
	"testing"

	"port67/internal/buildinfo"
)

// TestPrograms builds the programs that most tests share, so that no compiler runs next to their clocks. Each
// program reports the release that it stands for.
//
//lab:first
//lab:quick
func TestPrograms(t *testing.T) {
	last := releases(t)[0]
	programs := map[string]string{nextRelease(t): "99.0.0", last.build(t): last.version}
	programs[last.program(t, "dhcpctl")] = last.version
	for _, flags := range [][]string{nil, {"-ldflags=-w"}, {"-tags", "faults,grpcnotrace"}} {
		l := &Lab{opts: Options{Build: flags, Log: t.Output()}}
		if err := l.build(t.Context()); err != nil {
			t.Fatal(err)
		}
		programs[l.opts.Daemon], programs[l.opts.Ctl] = buildinfo.Release, buildinfo.Release
	}
	for program, want := range programs {
		if got, err := run(t.Context(), program, "--version"); err != nil || !strings.Contains(got, " v"+want) {
			t.Errorf("%s: got %q, %v; want release %s", program, got, err, want)
		}
	}
}
