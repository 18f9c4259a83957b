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
	"port67/cmd/port67d/node"
	"port67/storage"
	"port67/storage/lease"
)

// createCluster creates a new single-node cluster for the node that s describes. old is the restored state to
// continue from. It may be nil, and so may first.
func createCluster(s node.Settings, first *cluster.FirstConfig, old *storage.State,
) (cluster.FoundResult, error) {
	if old != nil {
		return cluster.Revive(s.Data, node.Info(s, version(), nil), first, old)
	}
	return cluster.Found(s.Data, node.Info(s, version(), nil), first)
}

// restoreCluster is createCluster for a restored state, and prints the result. from describes the origin of
// old.
func restoreCluster(cmd *cobra.Command, s node.Settings, first *cluster.FirstConfig, old *storage.State,
	from string,
) error {
	saved := storage.ViewOf(old).Accounts()
	founded, err := createCluster(s, first, old)
	if err != nil {
		return err
	}
	if err := printRestored(cmd, old, from); err != nil {
		return err
	}
	withdrawn := describeWithdrawn(storage.ViewOf(old), &saved, "dhcpctl"+socketFlag(s))
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), withdrawn); err != nil {
		return err
	}
	return printCreated(cmd, s, founded, true)
}

// authorOfInit returns the author that the configuration history shows for the first revision.
func authorOfInit() string {
	if u, err := user.Current(); err == nil {
		return u.Username + " via init"
	}
	return "init"
}

const (
	// unitFile is the path at which the packages install the systemd unit.
	unitFile = "/usr/lib/systemd/system/port67.service"
	// localUnitFile is the path at which make install installs the unit.
	localUnitFile = "/usr/local/lib/systemd/system/port67.service"
	// firstCommand contains the command line of the first process of the machine or container.
	firstCommand = "/proc/1/cmdline"
)

// startLine returns the command that starts the node. It uses systemd if the unit is installed and the node
// needs neither flags nor another data folder, because the unit supports neither.
func startLine(s node.Settings, run string, units ...string) string {
	plain := strings.TrimSuffix(run, " --node "+defaultNodeFile) == "port67d run"
	for _, unit := range units {
		if _, err := os.Stat(unit); err == nil && plain && s.Data == defaultData {
			return "systemctl enable --now port67"
		}
	}
	return run
}

// nextStart returns the command that starts a newly created node. In a container whose first process is
// port67d with --wait, the node starts by itself, so nextStart waits for it and returns a comment.
func nextStart(s node.Settings, run, firstProcess string) string {
	line, _ := os.ReadFile(firstProcess) // Without /proc, this is not a port67d container.
	args := strings.Split(string(line), "\x00")
	if filepath.Base(args[0]) == "port67d" && slices.Contains(args, "--wait") {
		awaitSocket(s.AdminSocket, startMax)
		return "# the node of this container starts by itself"
	}
	return startLine(s, run, unitFile, localUnitFile)
}

// startMax is the time for which init and join wait for the new node to start, so that the next command can
// reach it.
const startMax = 10 * time.Second

// awaitSocket returns when a node accepts connections on the socket, or after the timeout most.
func awaitSocket(name string, most time.Duration) {
	for end := time.Now().Add(most); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if conn, err := net.Dial("unix", name); err == nil {
			_ = conn.Close()
			return
		}
	}
}

// printCreated prints what init has created, and the next steps.
func printCreated(cmd *cobra.Command, s node.Settings, f cluster.FoundResult, configured bool) error {
	ctl := "dhcpctl" + socketFlag(s)
	second := ctl + " subnet list"
	if !configured {
		second = ctl + " config apply dhcp.yaml"
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), `%s is the first node of the new cluster %s.
To use dhcpctl from other hosts, copy the certificate and key of the first administrator:
%s and %s.
These hosts also need ca.crt from the same folder.
On this host, root needs no certificate.
Next:
  %s
  %s
  %s cluster token    # for each additional node
`, s.Name, f.ClusterID, filepath.Join(s.Data, cluster.AdminCertFile), filepath.Join(s.Data, cluster.AdminKeyFile),
		nextStart(s, commandLine(cmd, "run"), firstCommand), second, ctl)
	return err
}

// printRestored prints the source of a restored cluster, and the consequences for clients.
func printRestored(cmd *cobra.Command, s *storage.State, from string) error {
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
	_, err := fmt.Fprintf(cmd.OutOrStdout(), `Restored from %s.
Make sure that no node of the old cluster is running or is ever started again.
The %d restored leases stay with their clients, and all clients can renew.
%d of these leases are certainly still valid, so their clients also get them after a reboot.
The node checks that again at its first start: the later it starts, the fewer leases are certain.
Other clients that boot, and new clients, wait until the recovery ends by itself:
dhcpctl cluster status shows how long. If they cannot wait: dhcpctl cluster recovery end --probe
This machine's clock says %s. If that is more than three minutes behind the true time,
correct the clock, empty the new data folder and restore again.

`, from, kept, certain, time.Now().UTC().Format(time.RFC3339))
	return err
}
