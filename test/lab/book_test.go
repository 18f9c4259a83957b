//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/test/doctest"
)

// machine is a lab host with private copies of the folders that the documentation uses: /etc, /var/lib,
// /var/backups, /run and /home.
type machine struct {
	*Node
	root string
	env  string
}

func (l *Lab) machine(ctx context.Context, n *Node) (machine, error) {
	m := machine{Node: n, root: filepath.Join(n.Dir, "root"), env: fmt.Sprintf(
		"export PATH=%s:%s:$PATH PORT67_ALLOW_SLOW_DISK=on\n",
		filepath.Dir(l.opts.Daemon), filepath.Join(n.Dir, "root", "bin"))}
	for _, dir := range []string{"lib", "backups", "run", "home", "bin"} {
		if err := os.MkdirAll(filepath.Join(m.root, dir), 0o755); err != nil {
			return m, err
		}
	}
	for name, text := range map[string]string{
		// There is no systemd. This stub starts port67 and ignores all other commands.
		"systemctl": `case "$*" in "enable --now port67" | "start port67") port67d run >>/home/log 2>&1 & ;; esac`,
		// Make curl fail on an HTTP error status.
		"curl": `exec /usr/bin/curl --silent --show-error --fail-with-body "$@"`,
	} {
		if err := os.WriteFile(filepath.Join(m.root, "bin", name), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			return m, err
		}
	}
	_, err := run(ctx, "cp", "-a", "/etc", filepath.Join(m.root, "etc"))
	return m, err
}

// script returns the command line of a shell that runs text on the machine, in the folder /home/DIR.
func (m machine) script(dir, text string) []string {
	return []string{"sh", "-ec", fmt.Sprintf(`%sfor d in etc:/etc lib:/var/lib backups:/var/backups run:/run home:/home; do
	mount --bind %s/${d%%%%:*} ${d#*:}
done
mkdir -p /home/%s && cd /home/%s
%s`, m.env, m.root, dir, dir, text)}
}

func (m machine) do(ctx context.Context, dir, text string) (string, error) {
	s := m.script(dir, text)
	return m.Exec(ctx, s[0], s[1:]...)
}

// twoLeases imports leases of two devices behind a relay agent, with the addresses that the documentation
// uses.
const twoLeases = `cat > leases.csv <<.
address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context,pool_id
10.67.1.5,02:67:00:00:00:05,,4000000000,5700000000,1,0,0,laptop,0,{ "ISC": { "relay-agent-info": "0x010467652D30" } },0
10.67.1.6,02:67:00:00:00:06,,4000000000,5700000000,1,0,0,printer,0,{ "ISC": { "relay-agent-info": "0x010467652D31" } },0
.
dhcpctl import kea --leases leases.csv`

var yamlBlocks = regexp.MustCompile("(?ms)^```yaml\n(.*?)^```$")

// TestBook runs the commands in the documentation. It follows README.md on three empty machines, then runs
// every block of docs/operations on the first machine. Finally it follows the recovery procedures for the
// loss of one machine and of all machines.
func TestBook(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Members: -1, Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	if err := l.build(ctx); err != nil {
		t.Fatal(err)
	}
	all, err := doctest.Blocks("../..")
	if err != nil {
		t.Fatal(err)
	}
	machines := l.followReadme(t, all)
	first := machines[0]
	t.Cleanup(func() {
		if log, err := os.ReadFile(filepath.Join(first.root, "home/log")); err == nil && t.Failed() {
			t.Logf("the node that systemctl has started wrote:\n%s", log)
		}
	})
	if out, err := first.do(ctx, "leases", twoLeases); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var last []doctest.Block
	for _, b := range all {
		switch {
		case b.Not != "":
			t.Logf("%s is not run: %s", b.Place, b.Not)
		case b.Last:
			last = append(last, b)
		default:
			first.follow(t, b)
		}
	}
	l.followNewAddress(t, first, machines[1], all)
	l.followReplacement(t, first, machines[2], all)
	for _, b := range last {
		for _, n := range l.Nodes() {
			if err := endAll(ctx, n.Space); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.RemoveAll(filepath.Join(first.root, "lib", "port67")); err != nil {
			t.Fatal(err)
		}
		first.follow(t, b)
		l.typed(t, first, "dhcpctl cluster status | grep recovery")
	}
}

// follow runs a block of commands in its own folder.
func (m machine) follow(t *testing.T, b doctest.Block) {
	t.Helper()
	dir := strings.NewReplacer("/", "-", ":", "-").Replace(b.Place)
	if out, err := m.do(t.Context(), dir, b.First+"\n"+b.Text); err != nil {
		t.Errorf("%s: mend the page, or say in a comment before the block what is to be done first, or why it "+
			"cannot be run (test/doctest):\n%s\n%s", b.Place, b.Text, out)
	}
}

// followReadme creates a cluster of three nodes, as README.md describes.
func (l *Lab) followReadme(t *testing.T, all []doctest.Block) (machines []machine) {
	t.Helper()
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile("../../README.md")
	must(err)
	files := yamlBlocks.FindAllStringSubmatch(string(page), -1)
	var parts []string
	for _, b := range all {
		if strings.HasPrefix(b.Text, "# on the first host") {
			parts = strings.Split(b.Text, "\n\n")
		}
	}
	if len(files) != 2 || len(parts) != 3 {
		t.Fatalf("README.md has %d files and %d parts for three nodes; want 2 and 3", len(files), len(parts))
	}
	token := ""
	for i, n := range l.Nodes() {
		m, err := l.machine(ctx, n)
		must(err)
		machines = append(machines, m)
		own := strings.NewReplacer("n1", n.Name, "10.67.0.2", n.Addr).Replace(files[1][1])
		must(os.MkdirAll(filepath.Join(m.root, "etc/port67"), 0o755))
		must(os.WriteFile(filepath.Join(m.root, "etc/port67/node.yaml"), []byte(own), 0o600))
		must(os.WriteFile(filepath.Join(m.root, "home/dhcp.yaml"), []byte(files[0][1]), 0o600))
		if i > 0 {
			token = l.typed(t, machines[0], "dhcpctl cluster token")
		}
		for line := range strings.Lines(parts[min(i, 1)]) {
			l.typed(t, m, strings.Replace(line, "TOKEN", token, 1))
		}
	}
	l.typed(t, machines[0], threeServe)
	for line := range strings.Lines(parts[2]) {
		l.typed(t, machines[0], line)
	}
	return machines
}

const threeServe = "dhcpctl cluster status | grep 'can lose 1 more node'"

// followNewAddress gives a machine another address, as changes.md describes.
func (l *Lab) followNewAddress(t *testing.T, first, moved machine, all []doctest.Block) {
	t.Helper()
	if err := endAll(t.Context(), moved.Space); err != nil { // The stub of systemctl stops nothing.
		t.Fatal(err)
	}
	i := slices.IndexFunc(all, func(b doctest.Block) bool { return b.Not == "TestBook does it on the second machine" })
	for line := range strings.Lines(all[i].Text) {
		l.typed(t, moved, line)
	}
	l.typed(t, first, "dhcpctl node list -o json | grep 10.67.0.13:6701")
	l.typed(t, first, threeServe)
}

// followReplacement destroys a machine and replaces it, as install.md describes.
func (l *Lab) followReplacement(t *testing.T, first, lost machine, all []doctest.Block) {
	t.Helper()
	if err := errors.Join(endAll(t.Context(), lost.Space), os.RemoveAll(filepath.Join(lost.root, "lib/port67"))); err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(all, func(b doctest.Block) bool { return strings.Contains(b.Text, "cluster remove n3") })
	token := ""
	for line := range strings.Lines(all[i].Text) {
		m := first
		if !strings.HasPrefix(line, "dhcpctl") {
			m = lost
		}
		// doctor exits with status 1 when it finds a problem, and cluster remove asks for confirmation.
		last := l.typed(t, m, strings.NewReplacer("doctor", "doctor | grep 'node n3 is not responding'",
			"remove n3", "remove n3 --yes", "TOKEN", token).Replace(line))
		if strings.Contains(line, "cluster token") {
			token = last
		}
	}
	l.typed(t, first, threeServe)
}

// typed runs one command line and retries it until it succeeds, like a user who waits for the previous
// command to take effect. It returns the longest word of the output.
func (l *Lab) typed(t *testing.T, m machine, line string) (last string) {
	t.Helper()
	line, _, _ = strings.Cut(strings.TrimSpace(line), " #")
	line = strings.TrimSpace(line)
	if line == "" || line[0] == '#' {
		return ""
	}
	if command, ok := strings.CutSuffix(line, "&"); ok {
		s := m.script(".", "exec "+command)
		b, err := m.StartBackground(s[0], s[1:]...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Kill)
		return ""
	}
	var out string
	err := Poll(t.Context(), line, time.Minute, func(ctx context.Context) (err error) {
		out, err = m.do(ctx, ".", line)
		return err
	})
	if err != nil {
		t.Fatalf("%s: %v", m.Name, err)
	}
	return longest(strings.Fields(out))
}
