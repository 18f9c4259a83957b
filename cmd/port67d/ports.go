package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"

	"port67/cmd/port67d/node"
	"port67/server/listen/portowner"
	"port67/storage/config"
)

// checkPorts returns an error if another program has a port without which the node does not start, and
// warnings for the ports of optional parts.
func checkPorts(s *node.Settings) (warnings []string, err error) {
	// A running node has the same ports. So an unknown process counts only if this one can recognise that node.
	restart := startedByNode()
	taken := func(key, port string, holders []portowner.Holder) string {
		if len(holders) == 0 || slices.ContainsFunc(holders, func(h portowner.Holder) bool {
			return isNode(h) || h.Process == portowner.Unknown && !restart
		}) {
			return ""
		}
		return key + ": " + port + " is in use by " + holders[0].String() + ": stop it, or change the node file"
	}
	tcp := func(key, address string) string { return taken(key, "TCP "+address, tcpHolders(address)) }
	needed := []string{tcp("peer.listen", s.PeerListen.String()), tcp("admin.listen", s.AdminListen)}
	if restart && !s.Witness && len(s.Interfaces) == 0 { // Before a first start, the old DHCP server still runs.
		needed = append(needed, taken("interfaces", "UDP port 67", slices.DeleteFunc(portowner.UDP(67), isNode)))
	}
	warnings = []string{tcp("metrics.listen", s.MetricsListen), tcp("kea.listen", s.KeaListen)}
	if s.BootFolder != "" {
		warnings = append(warnings, cmp.Or(taken("boot.folder", "UDP port 69", portowner.UDP(69)),
			tcp("boot.folder", fmt.Sprint(":", config.BootHTTPPort))))
	}
	for _, text := range needed {
		if text != "" {
			err = errors.Join(err, errors.New(text))
		}
	}
	return slices.DeleteFunc(warnings, func(text string) bool { return text == "" }), err
}

// startedByNode reports whether a running node has started this process, before its restart.
func startedByNode() bool {
	parent := fmt.Sprint("/proc/", os.Getppid())
	name, _ := os.ReadFile(parent + "/comm")
	_, hidden := os.Readlink(parent + "/exe")
	line, _ := os.ReadFile(parent + "/cmdline")
	runs := slices.Contains(strings.Split(string(line), "\x00"), "run")
	return isNode(portowner.Holder{Process: string(name)}) && runs && hidden == nil
}

func isNode(h portowner.Holder) bool { return strings.HasPrefix(h.Process, "port67d") }

// tcpHolders returns the processes that keep this process from listening on an address.
func tcpHolders(address string) []portowner.Holder {
	_, port, err := net.SplitHostPort(address)
	at, bad := netip.ParseAddrPort("0.0.0.0:" + port)
	if err != nil || bad != nil {
		return nil
	}
	l, err := listenTCP("tcp", address)
	if err == nil {
		_ = l.Close()
	}
	if !errors.Is(err, syscall.EADDRINUSE) {
		return nil
	}
	return portowner.TCP(at.Port())
}
