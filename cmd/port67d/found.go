package main

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cluster"
	"port67/storage"
	"port67/storage/backup"
	"port67/storage/config"
	"port67/storage/lease"
)

// found makes a new cluster of one for the node that s describes. conf may be nil, and so may old, the
// state of a backup to go on with.
func found(s nodeSettings, source string, conf *config.Config, old *storage.State) (cluster.Founded, error) {
	var first *cluster.FirstConfig
	if conf != nil {
		first = &cluster.FirstConfig{Config: conf, Source: source, Author: authorOfInit()}
	}
	if old != nil {
		return cluster.Revive(s.Data, info(s, nil), first, old)
	}
	return cluster.Found(s.Data, info(s, nil), first)
}

// authorOfInit is who the history of the configuration names for the first revision.
func authorOfInit() string {
	if u, err := user.Current(); err == nil {
		return u.Username + " via init"
	}
	return "init"
}

const (
	// unitFile is where the packages put the unit for systemd.
	unitFile = "/usr/lib/systemd/system/port67.service"
	// firstCommand has the command line of the machine's first process, or the container's.
	firstCommand = "/proc/1/cmdline"
)

// startLine says how the node is started: by systemd where that has the unit for it, which knows no flags and
// no other data folder.
func startLine(s nodeSettings, run, unit string) string {
	if _, err := os.Stat(unit); err == nil && run == "port67d run" && s.Data == defaultData {
		return "systemctl enable --now port67"
	}
	return run
}

// nextStart says how a node starts that was just made. In a container it waits for that: its first process runs
// with --wait.
func nextStart(s nodeSettings, run, firstProcess string) string {
	line, _ := os.ReadFile(firstProcess) // Without /proc it is no container of ours.
	args := strings.Split(string(line), "\x00")
	if filepath.Base(args[0]) == "port67d" && slices.Contains(args, "--wait") {
		awaitSocket(s.AdminSocket, startMax)
		return "# the node of this container starts by itself"
	}
	return startLine(s, run, unitFile)
}

// startMax is how long init and join wait for the node that they have made, so that the command after them
// finds it.
const startMax = 10 * time.Second

// awaitSocket returns when a node answers at its socket, or after most.
func awaitSocket(name string, most time.Duration) {
	for end := time.Now().Add(most); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if conn, err := net.Dial("unix", name); err == nil {
			_ = conn.Close()
			return
		}
	}
}

// printFounded says what was made and what comes next.
func printFounded(cmd *cobra.Command, s nodeSettings, f cluster.Founded, configured bool) error {
	ctl := "dhcpctl" + socketFlag(s)
	second := ctl + " subnet list"
	if !configured {
		second = ctl + " config apply dhcp.yaml"
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), `%s is the first node of the new cluster %s.
To use dhcpctl from other hosts, copy the certificate and key of the first administrator:
%s and %s.
On this host root needs none.
Next:
  %s
  %s
  %s cluster token    # for each further node
`, s.Name, f.ClusterID, filepath.Join(s.Data, cluster.AdminCertFile), filepath.Join(s.Data, cluster.AdminKeyFile),
		nextStart(s, commandLine(cmd, "run"), firstCommand), second, ctl)
	return err
}

// printRevived says what a cluster was made from, the backup r or else what from says, and what that means for its
// clients.
func printRevived(cmd *cobra.Command, s *storage.State, r *backup.Restored, from string) error {
	v := storage.ViewOf(s)
	kept, certain := 0, 0
	for l := range v.Leases(netip.Addr{}) {
		if l.Restored != lease.NotRestored && l.Status == lease.Bound {
			kept++
			if l.Restored == lease.Certain {
				certain++
			}
		}
	}
	if r != nil {
		from = fmt.Sprintf("the backup of %s, made by node %s of cluster %s: everything up to %s",
			r.Created.Format(time.RFC3339), r.Node, r.Cluster, r.Reaches.UTC().Format(time.RFC3339))
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), `Restored from %s.
Make sure that no node of the old cluster runs, now and later.
Clients that renew keep their addresses. The %d leases in the backup stay with their clients.
%d of these certainly still run, so their devices also get them back when they boot. That relies on
the clock of this machine, %s: if it is behind, set it, empty the data folder and restore again.
New clients wait until their pool has recovered; dhcpctl cluster status shows how long.
If they cannot wait: dhcpctl cluster recovery end --probe

`, from, kept, certain, time.Now().UTC().Format(time.RFC3339))
	return err
}
