// Package origin reports the release and commit that a program was built from. This package is a codec.
package origin

import (
	"runtime/debug"
	"strings"
)

// Version returns the release that was passed to the linker, or else the module version or the commit.
func Version(release string) string {
	if release != "" {
		return "v" + release
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	commit, changed, _ := strings.Cut(Commit(), " ")
	if commit == unknown {
		return "devel"
	}
	name := "devel-" + commit[:min(12, len(commit))]
	if changed != "" {
		name += "-modified"
	}
	return name
}

const unknown = "unknown"

// Commit returns the commit, with a note if there were uncommitted changes.
func Commit() string {
	commit, changed := unknown, ""
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				commit = s.Value
			case s.Key == "vcs.modified" && s.Value == "true":
				changed = " with changes"
			}
		}
	}
	return commit + changed
}
