package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// watched returns the places that DHCP clients and the servers of the lab write to unless they are confined.
// Other folders in /var and /run change on any machine while the tests run.
func watched() []string {
	return []string{
		"/etc", "/proc/sys/kernel/hostname", "/var/lib/dhcp", "/var/lib/dhcpcd", "/var/lib/dhcpv6", "/var/lib/kea",
		"/var/lib/port67", "/run/dhcpcd", "/run/port67",
	}
}

// fingerprint returns the mode and a hash of the content of every file at or below the paths. It follows
// links to files, because /etc/resolv.conf is often a link.
func fingerprint(paths []string) map[string]string {
	files := map[string]string{}
	for _, root := range paths {
		// A file that is missing or cannot be read has no content, both before and after the tests.
		_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil {
				return nil
			}
			link, _ := os.Readlink(path)
			files[path] = link
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && !strings.Contains(link, "proc/") {
				content, _ := os.ReadFile(path)
				files[path] += fmt.Sprintf(" %v %x", info.Mode(), sha256.Sum256(content))
			}
			return nil
		})
	}
	return files
}

// hostPart is the name of the part that unchanged returns.
const hostPart = "host"

// unchanged records the files at the paths now, and returns a part that fails if they differ when it runs.
func unchanged(paths []string, repeat string) part {
	before := fingerprint(paths)
	return part{hostPart, func(ctx context.Context, log io.Writer) []result {
		after := fingerprint(paths)
		all := maps.Clone(before)
		maps.Copy(all, after)
		var changes strings.Builder
		for _, path := range slices.Sorted(maps.Keys(all)) {
			was, existed := before[path]
			is, exists := after[path]
			switch {
			case !existed:
				fmt.Fprintln(&changes, "created:", path)
			case !exists:
				fmt.Fprintln(&changes, "removed:", path)
			case was != is:
				fmt.Fprintln(&changes, "changed:", path)
			}
		}
		if j := recorderOf(ctx).journal; j != nil && j.hostChanged {
			fmt.Fprintln(&changes, "An earlier run has changed files, so run make verify without AGAIN=1.")
		}
		fmt.Fprintf(log, "%d files compared\n%s", len(all), &changes)
		r := result{name: "the files of this machine are unchanged", repeat: repeat}
		if changes.Len() > 0 {
			r.status = failed
			r.output = changes.String() + "If a test has done this, start its program with startConfined of test/lab."
		}
		return []result{r}
	}}
}
