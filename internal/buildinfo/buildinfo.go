// Package buildinfo reports the release and commit that a program was built from. This package is a codec.
package buildinfo

import (
	"cmp"
	"runtime/debug"
)

// Release is the number of the release that this source is, or will become. It is in the source, because a
// source archive and a clone without tags have no other way to know it. ops/deploy/release reads this line.
const Release = "1.3.0"

// Version returns the release that was passed to the linker, or else Release.
func Version(release string) string { return "v" + cmp.Or(release, Release) }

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
