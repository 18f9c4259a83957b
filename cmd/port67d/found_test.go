package main

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"port67/cmd/port67d/node"
)

// The systemd unit is suggested only if it is installed and the node needs neither flags nor another data
// folder.
func TestStartLine(t *testing.T) {
	unit := writeFile(t, "port67.service", "")
	for _, c := range []struct{ data, run, unit, want string }{
		{defaultData, "port67d run", unit, "systemctl enable --now port67"},
		{defaultData, "port67d run --node " + defaultNodeFile, unit, "systemctl enable --now port67"},
		{"/srv/port67", "port67d run", unit, "port67d run"},
		{defaultData, "port67d run", filepath.Join(t.TempDir(), "absent"), "port67d run"},
		{defaultData, "port67d run --node n.yaml", unit, "port67d run --node n.yaml"},
	} {
		if got := startLine(node.Settings{Data: c.data}, c.run, c.unit); got != c.want {
			t.Errorf("%s with %s: %s, want %s", c.run, c.data, got, c.want)
		}
	}
}

// In a container, the node is already waiting for init or join, so no start command is needed.
func TestNextStart(t *testing.T) {
	for line, want := range map[string]string{
		"/usr/bin/port67d\x00run\x00--wait\x00": "# the node of this container starts by itself",
		"/sbin/init\x00":                        "port67d run",
		"port67d\x00run\x00":                    "port67d run",
	} {
		first := writeFile(t, "cmdline", line)
		socket := filepath.Join(t.TempDir(), "admin.sock")
		starts := time.AfterFunc(100*time.Millisecond, func() { _, _ = net.Listen("unix", socket) })
		defer starts.Stop()
		s := node.Settings{Data: "/srv/port67", AdminSocket: socket}
		got := nextStart(s, "port67d run", first)
		if _, err := os.Stat(socket); err != nil && got != "port67d run" {
			t.Errorf("first process %q: it did not wait for the node: %v", line, err)
		}
		if got != want {
			t.Errorf("first process %q: %s, want %s", line, got, want)
		}
	}
}
