//go:build lab

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"port67/test/doctest"
)

// operator is a root shell on the machine of a node, in which a test types what the product has printed. The
// environment of the shell has the settings of the node, so that commands need no flags. On a machine without
// systemd, the operator starts and stops the node itself when a command says systemctl.
type operator struct {
	*rig
	node    *Node
	systemd string // the process ID of the machine's systemd; empty unless withSystemd has started one
}

func (r *rig) at(i int) operator { return operator{rig: r, node: r.Node(i)} }

// shell returns the arguments of env that run a line in the operator's shell.
func (o operator) shell(line string) []string {
	if o.systemd != "" {
		return []string{
			"-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root", "nsenter", "--all", "--target", o.systemd,
			"sh", "-c", "cd /root; " + line,
		}
	}
	n := o.node
	return []string{
		"--chdir=" + n.Dir, "DHCPCTL_SOCKET=" + n.Socket(),
		"PATH=" + filepath.Dir(o.opts.Daemon) + ":" + filepath.Dir(o.opts.Ctl) + ":" + os.Getenv("PATH"),
		"PORT67_NAME=" + n.Name, "PORT67_DATA=" + n.Data(), "PORT67_INTERFACES=eth0", "PORT67_ALLOW_SLOW_DISK=on",
		"PORT67_PEER_LISTEN=" + n.Addr + ":6701", "PORT67_ADMIN_LISTEN=" + n.Addr + ":6702",
		"PORT67_ADMIN_SOCKET=" + n.Socket(), "PORT67_METRICS_LISTEN=127.0.0.1:6703", "sh", "-c", line,
	}
}

// try runs a command, and returns everything that it prints.
func (o operator) try(line string) (string, error) {
	return o.node.Exec(o.t.Context(), "env", o.shell(line)...)
}

// sees repeats a command until its output matches a pattern. It returns the first group of the pattern, or the
// whole output if the pattern has no group.
func (o operator) sees(line, pattern string) (found string) {
	o.t.Helper()
	wanted := regexp.MustCompile(pattern)
	o.must(Poll(o.t.Context(), line+" on "+o.node.Name, 2*time.Minute, func(context.Context) error {
		found, _ = o.try(line) // Commands that report a problem end with an error.
		m := wanted.FindStringSubmatch(found)
		if m == nil {
			return fmt.Errorf("no %q in:\n%s", pattern, found)
		}
		if len(m) > 1 {
			found = m[1]
		}
		return nil
	}))
	return found
}

// finds returns the first group of a pattern in an output, which must match.
func (o operator) finds(out, pattern string) string {
	o.t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(out)
	if m == nil {
		o.t.Fatalf("no %q in:\n%s", pattern, out)
	}
	return m[1]
}

var startsNode = regexp.MustCompile(`^(env .* )?\S*port67d run\b`)

// types runs lines that must succeed, and returns their output. After a line that starts the node, it waits
// until the node has a leader. If dhcpctl asks for --yes because there is no terminal, it adds that flag.
func (o operator) types(lines string) (all string) {
	o.t.Helper()
	for line := range strings.Lines(lines) {
		line, _, _ = strings.Cut(strings.TrimSpace(line), "  #")
		o.t.Logf("%s# %s", o.node.Name, line)
		switch {
		case line == "systemctl stop port67" && o.systemd == "":
			if o.node.Running() {
				o.must(o.node.Terminate(o.t.Context()))
			}
		case line == "systemctl start port67" && o.systemd == "":
			o.must(o.node.Start())
			o.hasLeader()
		case startsNode.MatchString(line):
			o.must(o.node.start("env", o.shell("exec "+line)...))
			o.hasLeader()
		default:
			out, err := o.try(line)
			if err != nil && strings.Contains(out, "add --yes") {
				out, err = o.try(line + " --yes")
			}
			o.must(err)
			o.t.Log(out)
			all += out
		}
	}
	return all
}

// hasLeader waits until the node has applied everything that the cluster has committed.
func (o operator) hasLeader() {
	o.t.Helper()
	o.sees("dhcpctl config history >/dev/null && echo answered", `(?m)^answered$`)
}

// joins types the commands that dhcpctl cluster token has printed, and then those that port67d join prints.
func (o operator) joins(token string) {
	o.t.Helper()
	o.types(indented(o.types(indented(token, 2)), 2))
}

// moveDataAside gives the node an empty data folder.
func (o operator) moveDataAside() {
	o.t.Helper()
	o.must(os.Rename(o.node.Data(), o.node.Data()+".aside"))
}

// indented returns the lines of an output that are indented by exactly so many spaces, as commands are.
func indented(out string, spaces int) (lines string) {
	for line := range strings.Lines(out) {
		if rest, ok := strings.CutPrefix(line, strings.Repeat(" ", spaces)); ok && !strings.HasPrefix(rest, " ") {
			lines += rest
		}
	}
	return lines
}

// page returns the block of docs/operations/emergency.md that contains a text, with the data folder of
// the node in place of the default one. In the text, ^ stands for the beginning of the block.
func (o operator) page(text string) string {
	o.t.Helper()
	return o.blockOf("emergency.md", text)
}

// blockOf is page for any page of the operator's guide.
func (o operator) blockOf(page, text string) string {
	o.t.Helper()
	blocks, err := doctest.Blocks("../..")
	o.must(err)
	var found []string
	for _, b := range blocks {
		if strings.HasPrefix(b.Place, "docs/operations/"+page+":") && strings.Contains("^"+b.Text, text) {
			found = append(found, b.Text)
		}
	}
	if len(found) != 1 {
		o.t.Fatalf("%s has %d blocks with %q, want 1", page, len(found), text)
	}
	if o.systemd != "" {
		return found[0]
	}
	return strings.ReplaceAll(found[0], "/var/lib/port67", o.node.Data())
}
