package memlimit_test

import (
	"testing"
	"testing/fstest"

	"port67/internal/memlimit"
)

func TestOf(t *testing.T) {
	for want, files := range map[int64]map[string]string{
		1 << 40:  {"proc/self/limits": "Max data size             unlimited            unlimited            bytes\n"},
		64 << 30: {"proc/meminfo": "MemTotal:       67108864 kB\n"},
		768:      {"proc/self/limits": "Max file size  1  1\nMax data size             768  900  bytes\n"},
		512: {
			"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "512\n",
		},
		300: {"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.high": "300\n"},
		256: {"proc/self/cgroup": "4:memory:/outside\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "256\n"},
	} {
		root := fstest.MapFS{}
		for name, text := range files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := memlimit.Of(root); got != want {
			t.Errorf("%v: got %d, want %d", files, got, want)
		}
	}
}
