//go:build lab

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/ops/load"
)

const arbiterZone = `$TTL 60
@ SOA ns.example.org. hostmaster.example.org. 1 3600 600 86400 0
@ NS ns.example.org.
`

const arbiterNamed = `options { directory "DIR"; pid-file none; listen-on { 10.67.0.51; }; listen-on-v6 { none; };
	recursion no; dnssec-validation no; notify no; session-keyfile "DIR/session"; };
controls { };
include "DIR/key";
zone "arbiter.example.org" { type primary; file "zone"; update-policy { grant port67-arbiter zonesub TXT; }; };
zone "fixed.example.org" { type primary; file "fixed"; };
`

// dnsCommand is the packaged command for DNS on one machine.
type dnsCommand struct{ operator }

func (c dnsCommand) Swap(_ context.Context, cluster, from, to string) (string, error) {
	out, err := c.try(fmt.Sprintf("/usr/share/port67/arbiter-dns %s '%s' '%s'", cluster, from, to))
	return strings.TrimSpace(out), err
}

// TestArbiter_DNS runs the packaged command for DNS against BIND: by itself, in port67d check, and for a pair
// under the packaged unit.
//
//lab:heavy
func TestArbiter_DNS(t *testing.T) {
	r := newRig(t, Options{Nodes: 2, Members: -1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 2)}})
	dir := t.TempDir()
	key, err := run(t.Context(), "tsig-keygen", "port67-arbiter")
	r.must(err)
	for name, text := range map[string]string{
		"conf": strings.ReplaceAll(arbiterNamed, "DIR", dir), "key": key, "zone": arbiterZone, "fixed": arbiterZone,
	} {
		r.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	h, err := r.AddHost(t.Context(), "bind", LAN, "10.67.0.51/16")
	r.must(err)
	named, err := h.StartBackground("named", "-g", "-c", dir+"/conf")
	r.must(err)
	t.Cleanup(named.Kill)
	nodes := []operator{r.withSystemd(1), r.withSystemd(2)}
	pair := arbiterPair{cluster: "trial"}
	for i, o := range nodes {
		o.types("dpkg --install port67.deb")
		o.writes(unitNodeFile, fmt.Sprintf("name: %s\ninterfaces: [eth0]\npeer: {listen: '%s:6701'}\n"+
			"allow-slow-disk: on\narbiter: {command: /usr/share/port67/arbiter-dns}\n", o.node.Name, o.node.Addr))
		o.writes("/etc/port67/arbiter-dns.conf",
			"server=10.67.0.51\nzone=arbiter.example.org\nkey=/etc/port67/arbiter-dns.key\n")
		o.writes("key", strings.TrimSpace(key)+"\n")
		o.types("install -m 640 -g port67 key /etc/port67/arbiter-dns.key")
		o.sees(unitCheck, `^\S+: good\nexit 0`)
		pair.nodes[i] = dnsCommand{o}
	}
	pair.want(t, 0, "ticket", "ticket-0", "")
	pair.race(t, 20)
	pair.want(t, 1, "", "ticket", pair.stored)

	first := nodes[0]
	for change, want := range map[string]string{
		"sed -i s/=arbiter/=fixed/ *.conf":                  "REFUSED",
		"sed -i s/=arbiter/=other/ *.conf":                  "NOTAUTH",
		"tsig-keygen port67-arbiter >arbiter-dns.key":       "BADSIG",
		"chmod 600 arbiter-dns.key":                         "permission denied",
		"cp -p *.key /tmp; sed -i s,etc/port67,tmp, *.conf": "not found", // The unit has a /tmp of its own.
	} {
		first.types("cp -a /etc/port67 good && cd /etc/port67 && " + change)
		first.sees(unitCheck, `warning: arbiter: .*`+want+`.*\n.*good\nexit 0`)
		first.types("cp -a good/. /etc/port67 && rm -r good")
	}

	t.Log("A pair follows the page, and then loses its leader.")
	for _, o := range nodes {
		o.types("sed -i /^arbiter/d " + unitNodeFile + "; rm /etc/port67/arbiter-dns.*")
	}
	first.writes("dhcp.yaml", rigConfig)
	first.types("port67d init --config dhcp.yaml && systemctl enable --now port67")
	first.hasLeader()
	nodes[1].joins(first.types("dhcpctl cluster token"))
	first.types("dhcpctl cluster upgrade wait")
	for _, o := range nodes {
		o.types(o.blockOf("two-machines.md", "arbiter: {command"))
	}
	nodes[1].sees("dhcpctl status", survives)
	first.types("ip link set eth0 down")
	nodes[1].sees("dhcpctl status", `n2 took over automatically at`)
	nodes[1].servesNewClient()
}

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
			guests[1].in(t).playNodeOnShare(nfs, "nfsv4", nfsLine)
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
	nfsLine = "10.67.0.60:/port67 /mnt/port67/share nfs actimeo=0,"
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
	g.sees("sleep 5; cat /proc/mounts", `share (nfs4|cifs)`)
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
		g.types("modprobe nfsv4; sed -i /^arbiter/d /etc/port67/node.yaml; rm /etc/fstab")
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
