//go:build lab

package lab

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// sees repeats a script until its output matches a pattern, and returns the match.
func (g *guest) sees(script, pattern string) (found string) {
	g.t.Helper()
	wanted := regexp.MustCompile(pattern)
	check(g.t, Poll(g.t.Context(), script, 3*time.Minute, func(context.Context) error {
		out, err := g.try("exec 2>&1; " + script + " || true")
		if found = wanted.FindString(out); found == "" {
			return fmt.Errorf("no %q in %q (%v)", pattern, out, err)
		}
		return nil
	}))
	return found
}

// TestArbiter_UnitOnShare runs nodes under the packaged unit, with the folder on NFS and on SMB. A node starts
// and stops without the mount and with a hung one, and uses a share that was mounted after its start.
//
//lab:heavy
func TestArbiter_UnitOnShare(t *testing.T) {
	l, err := New(t.Context(), Options{Nodes: 1, Members: -1, Log: t.Output()})
	check(t, err)
	t.Cleanup(func() { closeLab(t, l) })
	check(t, l.build(t.Context()))
	samba := startSMB(t, l)
	guests := startGuests(t, l, map[string]string{
		"usr/bin/port67d": l.opts.Daemon, "usr/bin/dhcpctl": l.opts.Ctl,
		"etc/systemd/system/port67.service": "../../ops/deploy/port67.service",
	})
	nfs := startNFS(guests[0])
	for _, g := range guests[1:] {
		g.types(fmt.Sprintf(`mkdir -p /etc/port67 /mnt/port67/share /etc/systemd/system/port67.service.d
printf '[Service]\nStandardError=append:/var/log/port67.log\n' >/etc/systemd/system/port67.service.d/log.conf
echo port67:x:%d:%[1]d::/:/bin/false >>/etc/passwd; echo port67:x:%[1]d: >>/etc/group
cat >/etc/port67/node.yaml <<END
peer: {listen: "%s:6701", round-trip: 300ms}
allow-slow-disk: on
arbiter: {folder: /mnt/port67/share/arbiter}
END`, g.user, g.addr))
	}
	t.Run("one node", func(t *testing.T) {
		t.Run("NFS", func(t *testing.T) {
			t.Parallel()
			guests[1].in(t).playNodeOnShare(nfs, "nfsv3", nfsLine)
		})
		t.Run("SMB", func(t *testing.T) {
			t.Parallel()
			guests[2].in(t).playNodeOnShare(samba, "cifs", smbLine)
		})
	})
	if full() {
		playPairOnShare(guests[1], guests[2])
	}
}

// The beginnings of lines in /etc/fstab. Without cached attributes, every look at a hung mount blocks.
const (
	nfsLine = "10.67.0.60:/srv/port67 /mnt/port67/share nfs vers=3,nolock,actimeo=0,"
	smbLine = "//10.67.0.58/port67 /mnt/port67/share cifs credentials=/etc/smb.secret,uid=port67,"
)

// in returns the guest for another test.
func (g *guest) in(t *testing.T) *guest {
	return &guest{t: t, addr: g.addr, user: g.user, remote: g.remote}
}

// automounts lets systemd mount a share at its first use.
func (g *guest) automounts(line string) {
	g.types("echo '" + line + "nofail,x-systemd.automount 0 0' >/etc/fstab; systemctl daemon-reload; " +
		"systemctl start mnt-port67-share.automount")
}

func (g *guest) playNodeOnShare(server fileServer, module, line string) {
	t := g.t
	g.types("modprobe " + module) // In emulation, this can stall a running node until its watchdog ends it.
	t.Log("The node starts without the mount.")
	g.types("port67d init; systemctl start port67")
	g.automounts(line)
	t.Log("The running node mounts the share, and writes to it.")
	g.sees("sleep 5; cat /proc/mounts", `share (nfs|cifs)`)
	const changed = "$(stat -c %y /mnt/port67/share/arbiter)"
	g.sees(`before=`+changed+`; sleep 15; [ "$before" != "`+changed+`" ] && echo written`, `written`)
	g.sees("port67d check", `^\S+: good`)

	t.Log("The share hangs.")
	server.stop()
	g.sees("port67d check", `warning: arbiter: no answer`)
	began := time.Now()
	g.types("systemctl stop port67; systemctl show port67 | grep -x Result=success")
	stopped := time.Since(began)
	g.types("systemctl start port67")
	t.Logf("FIGURE the stop took %v, and the start %v", stopped, time.Since(began)-stopped)
	server.start()
	g.sees("port67d check", `^\S+: good`)
	g.types("systemctl stop port67 mnt-port67-share.automount; rm -r /var/lib/port67")
}

// playPairOnShare follows the set-up of two-machines.md with NFS, and then cuts the line between the nodes.
func playPairOnShare(first, second *guest) {
	const values = "sleep 2; ls /mnt/port67/share/arbiter | grep $(cat /var/lib/port67/cluster-id).value"
	nodes := []*guest{first, second}
	for _, g := range nodes {
		g.types("modprobe nfsv3; sed -i /^arbiter/d /etc/port67/node.yaml; rm /etc/fstab")
	}
	first.types("port67d init; systemctl start port67")
	second.types(first.sees("dhcpctl cluster token", `port67d join .*`) + "; systemctl start port67")
	first.sees("dhcpctl cluster upgrade wait", `next node`)
	for _, block := range []string{"/etc/fstab", "arbiter: {folder"} {
		for _, g := range nodes {
			g.types("set -e\n" + operator{rig: &rig{t: g.t}, systemd: "guest"}.blockOf("two-machines.md", block))
		}
	}
	second.sees("dhcpctl status", survives)
	second.types("ip route add blackhole " + first.addr)
	bid := first.sees(values, `value\.\w+-\S+`)
	winner, loser := first, second
	if !strings.HasSuffix(bid, strings.TrimSpace(first.types("cat /var/lib/port67/node-id"))) {
		winner, loser = second, first
	}
	winner.sees("dhcpctl status", `took over automatically at`)
	loser.sees("dhcpctl status", `has won the automatic take-over`)
}
