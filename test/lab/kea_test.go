//go:build lab

package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// keaShell sends a command with kea-shell, Kea's client for its Control Agent, and returns the response.
// kea-shell reads the arguments from standard input.
func (n *Node) keaShell(t *testing.T, command, arguments string, flags ...string) string {
	t.Helper()
	cmd := n.Command(t.Context(), "kea-shell", append(flags, "--host", n.Addr, "--ca", filepath.Join(n.Data(), "ca.crt"),
		"--auth-user", "foreman", "--auth-password", "correct-horse", "--service", "dhcp4", command)...)
	cmd.Stdin = strings.NewReader(arguments)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s on %s: %v\n%s", command, n.Name, err, out)
	}
	return string(out)
}

// keaLab returns a lab with two nodes that answer Kea's commands, and with an account for keaShell.
func keaLab(t *testing.T) *Lab {
	t.Helper()
	l := newLab(t, Options{Nodes: 2, Log: t.Output(), NodeFile: "kea: {listen: \":8000\"}\n"})
	t.Cleanup(func() { closeLab(t, l) })
	secret := filepath.Join(l.Dir(), "password")
	if err := os.WriteFile(secret, []byte("correct-horse\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Ctl(t.Context(), 1, "user", "add", "foreman", "--role", "editor", "--password-file", secret); err != nil {
		t.Fatal(err)
	}
	return l
}

// TestKeaShell adds a reservation through one node, on the port for programs that cannot use a URL path. It
// reads the reservation back from another node, on the console's port.
func TestKeaShell(t *testing.T) {
	l := keaLab(t)
	const place = `"subnet-id": 172195840, "ip-address": "10.67.0.100"`
	for _, c := range []struct {
		node                     int
		command, arguments, want string
		flags                    []string
	}{
		{1, "version-get", "", "Port67", nil},
		{
			1, "reservation-add", `"reservation": {` + place + `, "hw-address": "02:67:00:00:00:01", "boot-file-name": "web.efi"}`,
			"Host added.", nil,
		},
		{2, "reservation-get", place, `"boot-file-name":"web.efi"`, []string{"--port", "6702", "--path", "kea"}},
		{2, "reservation-del", place, "Host deleted.", nil},
		{1, "reservation-get", place, "Host not found.", nil},
	} {
		if got := l.Node(c.node).keaShell(t, c.command, c.arguments, c.flags...); !strings.Contains(got, c.want) {
			t.Errorf("%s by n%d: got %s, want %s", c.command, c.node, got, c.want)
		}
	}
}

// TestKeaShell_AfterAMigration imports a Kea configuration and sends commands with the subnet IDs from Kea.
func TestKeaShell_AfterAMigration(t *testing.T) {
	l := keaLab(t)
	before, after := filepath.Join(l.Dir(), "kea-dhcp4.conf"), filepath.Join(l.Dir(), "imported.yaml")
	const conf = `{"Dhcp4": {"valid-lifetime": 3600, "subnet4": [
		{"id": 1042, "subnet": "10.67.0.0/16", "pools": [{"pool": "10.67.1.0 - 10.67.1.99"}],
			"reservations": [{"hw-address": "02:67:00:00:00:01", "ip-address": "10.67.0.100", "hostname": "printer"}]},
		{"id": 7, "subnet": "10.68.0.0/24"}]}}`
	if err := os.WriteFile(before, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"import", "kea", before, "--out", after}, {"config", "apply", "--yes", after}} {
		if _, err := l.Ctl(t.Context(), 1, args...); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ command, arguments, want string }{
		{"subnet4-list", "", `"id":7,`},
		{"reservation-get", `"subnet-id": 1042, "ip-address": "10.67.0.100"`, `"hostname":"printer"`},
		{"stat-lease4-get", `"subnet-id": 1042`, `[1042,100,`},
		{
			"reservation-add", `"reservation": {"subnet-id": 7, "ip-address": "10.68.0.9", "hw-address": "02:67:00:00:00:09"}`,
			"Host added.",
		},
		{"config-get", "", `"ip-address":"10.68.0.9"`},
	} {
		got := l.Node(2).keaShell(t, c.command, c.arguments)
		if !strings.Contains(strings.ReplaceAll(got, " ", ""), strings.ReplaceAll(c.want, " ", "")) {
			t.Errorf("%s: got %s, want %s", c.command, got, c.want)
		}
	}
}
