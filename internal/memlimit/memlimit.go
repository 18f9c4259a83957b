// Package memlimit finds out how much memory this process may use.
//
// This package is a shell.
package memlimit

import (
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// unknown is assumed where no file states a limit.
const unknown = 1 << 40

var (
	dataLimit = regexp.MustCompile(`(?m)^Max data size +(\d+)`)
	machine   = regexp.MustCompile(`(?m)^MemTotal: +(\d+) kB`)
	group     = regexp.MustCompile(`(?m)^\d+:(memory)?:(/.*)$`)
)

// Of returns the lowest of these, in bytes: the memory of the machine, the limit of the process for its data,
// and the limits of its control groups. root is the root of the file system.
func Of(root fs.FS) int64 {
	read := func(name string) string {
		b, _ := fs.ReadFile(root, name) // A file that is missing states no limit.
		return string(b)
	}
	least := int64(unknown)
	lower := func(number string, unit int64) {
		if n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64); err == nil {
			least = min(least, n*unit)
		}
	}
	if m := machine.FindStringSubmatch(read("proc/meminfo")); m != nil {
		lower(m[1], 1<<10)
	}
	if m := dataLimit.FindStringSubmatch(read("proc/self/limits")); m != nil {
		lower(m[1], 1)
	}
	for _, m := range group.FindAllStringSubmatch(read("proc/self/cgroup"), -1) {
		for at, above := path.Clean(m[2]), ""; at != above; at, above = path.Dir(at), at {
			for _, name := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
				lower(read(path.Join("sys/fs/cgroup", m[1], at, name)), 1)
			}
		}
	}
	return least
}
