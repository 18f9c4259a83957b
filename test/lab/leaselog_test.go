//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"port67/ops/load"
)

// TestLeaseLog lets the disk of the lease log fill up, and then kills the node. Clients are served while the
// disk is full, an operator can see that lines are missing, and at the end each binding is logged exactly
// once.
func TestLeaseLog(t *testing.T) {
	r := newRig(t, Options{Nodes: 1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	n := r.Node(1)
	r.must(n.Terminate(t.Context()))
	folder := filepath.Join(n.Dir, "lease-log")
	r.must(os.Mkdir(folder, 0o700))
	r.must(syscall.Mount("port67", folder, "tmpfs", 0, "mode=0700,size=64k"))
	t.Cleanup(func() { _ = syscall.Unmount(folder, syscall.MNT_DETACH) })
	file, err := os.OpenFile(n.NodeFile(), os.O_APPEND|os.O_WRONLY, 0)
	r.must(err)
	_, err = fmt.Fprintf(file, "lease-log: {folder: %s}\n", folder)
	r.must(err)
	r.must(file.Close())
	r.restart(1)

	r.holding(r.load.Add(load.Group{Clients: 500, Rate: 500}), 500)
	r.must(Poll(t.Context(), "a full disk is seen", time.Minute, func(ctx context.Context) error {
		text, err := n.Metrics(ctx)
		if err != nil {
			return err
		}
		_, value, _ := strings.Cut(text, "\nport67_lease_log_behind_seconds ")
		value, _, _ = strings.Cut(value, "\n")
		var behind float64
		if _, err := fmt.Sscan(value, &behind); err != nil || behind < 2 {
			return fmt.Errorf("port67_lease_log_behind_seconds is %q", value)
		}
		return nil
	}))
	if !strings.Contains(n.Log(), "lease log not written") {
		t.Error("the node's log does not say that the lease log is not written")
	}
	r.at(1).sees("dhcpctl alarm list -o json", `not written: .*no space left`)
	r.holding(r.load.Add(load.Group{Clients: 100}), 100)
	r.must(syscall.Mount("port67", folder, "tmpfs", syscall.MS_REMOUNT, "size=16m"))
	r.must(n.Kill())
	r.restart(1)
	var bound map[string]int
	r.must(Poll(t.Context(), "all is written", time.Minute, func(context.Context) (err error) {
		bound, err = boundIn(folder)
		if err == nil && len(bound) < 600 {
			err = fmt.Errorf("%d of 600 clients", len(bound))
		}
		return err
	}))
	for address := range r.leases(1) {
		if bound[address] != 1 {
			t.Fatalf("%s is said to have been bound %d times, want once", address, bound[address])
		}
	}
}

// While the disk of the data folder is filling up, a lease log on that disk pauses, and later catches up. A
// lease log on another disk continues.
func TestLeaseLog_LeavesSpaceForLeases(t *testing.T) {
	r := newRig(t, Options{Nodes: 1, DataSize: "200m"}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	n, o := r.Node(1), r.at(1)
	plain := readFile(t, n.NodeFile())
	logTo := func(folder string) (count string) {
		r.must(n.Terminate(t.Context()))
		r.must(os.WriteFile(n.NodeFile(), []byte(plain+"lease-log: {folder: "+folder+"}\n"), 0o600))
		r.restart(1)
		r.holding(r.load.Add(load.Group{Clients: 20}), 20)
		return "cat " + folder + `/*.log | grep -c '"kind":"bound"'`
	}
	o.sees("ls "+n.Data(), "reserve")
	var space syscall.Statfs_t
	r.must(syscall.Statfs(n.Data(), &space))
	filler := filepath.Join(n.Data(), "filler")
	o.types(fmt.Sprintf("fallocate -l %d %s", int64(space.Bavail)*space.Bsize-27<<20, filler))
	o.sees(logTo(filepath.Join(n.Dir, "elsewhere")), `^20\b`)

	count := logTo(filepath.Join(n.Data(), "lease-log"))
	o.sees("dhcpctl alarm list -o json", `not written: .*paused`)
	o.sees("dhcpctl alarm list -o json", `disk_low`)
	o.sees(count, `^0\b`)
	r.must(os.Remove(filler))
	o.sees(count, `^40\b`)
	o.sees("dhcpctl alarm list | grep -c 'lease log'", `^0\b`)
}

// boundIn counts the bindings of each address in a lease log.
func boundIn(folder string) (map[string]int, error) {
	text, err := os.ReadFile(filepath.Join(folder, "leases.log"))
	bound := map[string]int{}
	for s := range strings.Lines(string(text)) {
		var l struct{ Kind, Address string }
		if err := json.Unmarshal([]byte(s), &l); err != nil {
			return nil, fmt.Errorf("%q: %w", s, err)
		}
		if l.Kind == "bound" {
			bound[l.Address]++
		}
	}
	return bound, err
}
