package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

const limitPeriod = 100 * time.Millisecond

// Limit lets the running process of each node compute for quota in each 100 ms, as a container's limit does.
func (l *Lab) Limit(quota time.Duration) error {
	root := "/sys/fs/cgroup/cpu"
	settings := [][2]string{
		{"cpu.cfs_period_us", fmt.Sprint(limitPeriod.Microseconds())},
		{"cpu.cfs_quota_us", fmt.Sprint(quota.Microseconds())},
	}
	if _, err := os.Stat(root); err != nil { // cgroup v2
		root = "/sys/fs/cgroup"
		settings = [][2]string{{"cpu.max", fmt.Sprint(quota.Microseconds(), limitPeriod.Microseconds())}}
	}
	for _, n := range l.nodes {
		group := filepath.Join(root, fmt.Sprint("port67-lab-", n.PID()))
		if err := os.Mkdir(group, 0o755); err != nil {
			return fmt.Errorf("limit of %s by a cgroup: %w", n.Name, err)
		}
		l.groups = append(l.groups, group)
		for _, s := range append(settings, [2]string{"cgroup.procs", strconv.Itoa(n.PID())}) {
			if err := os.WriteFile(filepath.Join(group, s[0]), []byte(s[1]), 0); err != nil {
				return fmt.Errorf("limit of %s by a cgroup: %w", n.Name, err)
			}
		}
	}
	return nil
}
