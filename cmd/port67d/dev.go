package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"port67/cmd/port67d/demo"
	"port67/cmd/port67d/node"
	"port67/server/diag/lastseen"
)

func devCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "dev [--nodes 1|2|3] [--interface IF]", Short: "Try out port67d with a temporary cluster",
		Long: `Run a temporary cluster with a sample configuration, and print a link that opens the web
console on this machine. All data is removed when the command ends.

Without --interface, three nodes serve a simulated site with relay agents and devices.
The devices get IPv4 and IPv6 addresses, delegated prefixes and DNS names. This mode does
not need root, and no DHCP message reaches a real network. In the console
you can stop and start nodes, cut the lines between them, switch on 2,000 devices at
once, and plant faults that leave some devices without an address. With --nodes 2, the
nodes have an arbiter, so one of them takes over automatically after a stop or a cut.

With --interface, one node serves the real clients on that link, and needs root. It
first probes the link for 8 seconds. If another DHCP server answers, or if the link
cannot be probed, the node serves no clients and the exit code is 1. The probe does not
find a server that starts later, or one that ignores this machine.`,
		Example: `  port67d dev
  port67d dev --nodes 1
  port67d dev --nodes 2
  port67d dev --interface eth1`,
		Args: noArguments,
	}
	name := cmd.Flags().String("interface", "", "real interface to serve (default: a simulated site)")
	nodes := cmd.Flags().Int("nodes", 3, "number of nodes of the simulated site: 1, 2 or 3")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case *nodes < 1 || *nodes > 3:
			return usage(fmt.Errorf("--nodes %d: use 1, 2 or 3", *nodes))
		case *name == "":
			return serveSite(cmd, *nodes)
		case *nodes != 1 && cmd.Flags().Changed("nodes"):
			return usage(errors.New("only one node can serve a real interface: omit --nodes or --interface"))
		}
		link, err := findDevLink(*name)
		if err != nil {
			return err
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Probing %s for other DHCP servers.\n", *name)
		if err := demo.CheckNoServer(cmd.Context(), *name); err != nil {
			return fmt.Errorf("%w\nnothing was served; to use a simulated site, run port67d dev without --interface",
				err)
		}
		return serveSample(cmd, node.Settings{Interfaces: []string{*name}}, link.sampleConfig(),
			fmt.Sprintf("%v on %s", link.Prefix, *name))
	}
	return cmd
}

// serveSample runs a temporary node with the configuration text sample. s only selects the link, and served
// describes that link to the user.
func serveSample(cmd *cobra.Command, s node.Settings, sample, served string) (err error) {
	dir, err := os.MkdirTemp("", "port67-dev-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := makeTemporary(&s, "dev", dir); err != nil {
		return err
	}
	if err := createSample(s, dir, sample); err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "Serving %s. In another terminal:\n  dhcpctl%s lease list\n"+
		"Press Ctrl-C to stop; this removes the folder %s.\n", served, socketFlag(s), dir)
	log, queue := startLog(cmd, s)
	ctx, stop := context.WithCancel(cmd.Context())
	told := make(chan struct{})
	go func() {
		defer close(told)
		showConsole(ctx, s.AdminSocket, cmd.OutOrStdout())
	}()
	err = serve(cmd.Context(), s, log, queue)
	stop()
	select {
	case <-told:
	case <-time.After(node.LogWait): // The reader of standard output hangs.
	}
	return err
}

// makeTemporary completes the settings of a node that listens on loopback, and has its files in dir.
func makeTemporary(s *node.Settings, name, dir string) error {
	peer, err := freePort()
	if err != nil {
		return err
	}
	console, err := freePort()
	if err != nil {
		return err
	}
	s.Name, s.Data, s.HistorySize, s.AllowSlowDisk = name, filepath.Join(dir, "data"), sizeMin, true
	s.PeerListen, s.PeerAdvertise, s.LastMessages = peer, peer.String(), lastseen.ClientsDefault
	s.AdminSocket, s.AdminListen = filepath.Join(dir, "admin.sock"), console.String()
	return nil
}

// createSample writes the configuration text sample to dir, and creates a cluster with it on the node s.
func createSample(s node.Settings, dir, sample string) error {
	file := filepath.Join(dir, "dhcp.yaml")
	if err := os.WriteFile(file, []byte(sample), 0o600); err != nil {
		return err
	}
	first, err := readFirstConfig(nil, file)
	if err == nil {
		_, err = createCluster(s, first, nil)
	}
	return err
}

// freePort reserves a loopback port until the process ends, by a socket that is bound but does not listen.
// Linux then chooses the port for no other socket, and SO_REUSEADDR still lets a node listen on it.
func freePort() (netip.AddrPort, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("find a free local port: %w", err)
	}
	loopback := [4]byte{127, 0, 0, 1}
	err = errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: loopback}),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1))
	name, unnamed := unix.Getsockname(fd)
	if err = errors.Join(err, unnamed); err != nil {
		_ = unix.Close(fd)
		return netip.AddrPort{}, fmt.Errorf("find a free local port: %w", err)
	}
	return netip.AddrPortFrom(netip.AddrFrom4(loopback), uint16(name.(*unix.SockaddrInet4).Port)), nil
}
