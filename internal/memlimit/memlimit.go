// Package memlimit finds out how much memory this process may use, tells the garbage collector, and divides
// the memory among requests.
//
// This package is a shell.
package memlimit

import (
	"io/fs"
	"os"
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
func Of(root fs.FS) int64 { return lowest(root, 4) }

// usable is like Own, but counts only three quarters of the limit for data. That limit also applies to
// address space that Go has never used, or has returned to the kernel.
func usable() int64 { return lowest(os.DirFS("/"), 3) }

// lowest is Of with some quarters of the limit for data.
func lowest(root fs.FS, quarters int64) int64 {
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
	if m := dataLimit.FindStringSubmatch(read("proc/self/limits")); m != nil {
		lower(m[1], 1)
		least -= least / 4 * (4 - quarters)
	}
	if m := machine.FindStringSubmatch(read("proc/meminfo")); m != nil {
		lower(m[1], 1<<10)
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
