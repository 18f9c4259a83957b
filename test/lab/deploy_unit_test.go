//go:build lab

package lab

import (
	"strings"
	"testing"

	"port67/ops/load"
)

// unitSite creates the accounts and files that testdata/node.yaml needs, on the machine with systemd.
const unitSite = `dpkg --install port67.deb
groupadd netops && useradd -G netops ada && useradd bob
mkdir -m 755 /srv/boot /srv/out && echo loader >/srv/boot/loader
cd /etc/port67 && openssl req -x509 -newkey ed25519 -nodes -days 365 -subj /CN=site ` +
	`-addext subjectAltName=DNS:dhcp.example.org -keyout site.key -out site.crt
cd /etc/port67 && echo secret >sign-in.secret && chgrp port67 si* && chmod 640 si*`

const (
	unitNodeFile = "/etc/port67/node.yaml"
	// unitCheck ends with the exit code of the check.
	unitCheck   = "port67d check 2>&1; echo exit $?"
	unitRestart = "systemctl restart port67"
)

// TestUnit_EveryKey runs a node with every key of the node file under the user, the capabilities and the
// sandbox of the packaged unit. Then it compares the verdicts of port67d check with what the node does.
//
//lab:heavy
func TestUnit_EveryKey(t *testing.T) {
	r := newRig(t, Options{Nodes: 2, Members: -1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	r.must(r.build(t.Context()))
	o, file := r.withSystemd(1), readFile(t, "testdata/node.yaml")
	o.types(unitSite)
	o.writes(unitNodeFile, file)
	o.writes("dhcp.yaml", "boot-all-subnets: on\n"+rigConfig)
	o.sees(unitCheck, `^\S+: good\nexit 0`)
	o.types("port67d init --config dhcp.yaml && systemctl enable --now port67")
	o.servesNewClient()
	const curl = "curl -sS --max-time 10 "
	for _, effect := range [][2]string{
		{"runuser -u ada -- dhcpctl node list -o json", `"east"`},
		{"runuser -u bob -- dhcpctl node list", `(?i)permission denied`},
		{curl + "--connect-to ::10.67.0.2: --cacert /etc/port67/site.crt https://dhcp.example.org/", `<html`},
		{curl + "--connect-to ::10.67.0.2: --cacert /var/lib/port67/ca.crt https://n1.example.org/", `<html`},
		{curl + "http://127.0.0.1:6703/debug/pprof/goroutine?debug=1", `goroutine profile`},
		{curl + "-i http://127.0.0.1:8000/", `^HTTP/1.1 40[15]`},
		{curl + "http://10.67.0.2:6780/loader", `^loader`},
		{curl + "tftp://10.67.0.2/loader", `^loader`},
		{"cat /var/log/port67/*.log", `"kind":"bound"`},
		{"cat /run/port67/ready", `^ready`},
		{"ls /var/lib/port67", `(?s)journal.*last-messages`},
		{"journalctl -u port67", `"level":"DEBUG"`},
		{"dhcpctl alarm list", `traces of node n1 cannot be written`},
		{"dhcpctl alarm list -o json | grep -cE 'output_failing|port_closed|site_certificate'", `^1\b`},
	} {
		o.sees(effect[0], effect[1])
	}
	file = strings.Replace(file, "\ntraces:", "\n#", 1) // Each stop would wait for the collector.
	o.triesOptionalPaths(file)
	file = strings.Replace(file, "\nready-file:", "\n#", 1) // A witness has none.
	o.triesNeededPaths(file)

	t.Log("The machine joins another cluster as a witness.")
	o.types("systemctl stop port67 && rm -r /var/lib/port67")
	o.writes(unitNodeFile, strings.Replace(file, "witness: off", "witness: on", 1))
	first := r.at(2)
	first.writes("dhcp.yaml", rigConfig)
	first.types("port67d init --config dhcp.yaml\nport67d run")
	o.joins(first.types("dhcpctl cluster token"))
	o.sees("dhcpctl node list", `n1 .*witness`)
}

func (o operator) servesNewClient() {
	o.t.Helper()
	o.hasLeader()
	o.holding(o.load.Add(load.Group{Clients: 1}), 1)
}

// triesOptionalPaths makes all optional paths unusable. The check warns, and the node serves with alarms.
func (o operator) triesOptionalPaths(file string) {
	o.writes(unitNodeFile, strings.NewReplacer("/var/log/port67", "/srv/out", "/run/port67/ready", "/srv/out/ready",
		"/srv/boot", "/root").Replace(file))
	o.types("chmod 600 /etc/port67/si*")
	o.sees(unitCheck, `(?s)tls-certificate: .*tls-key: .*boot.folder: .*lease-log.folder: .*ready-file: .*`+
		`secret-file: .*exit 0`)
	o.types("systemctl stop port67")
	o.types("cd /var/lib/port67 && rm -r journal && touch journal && " +
		"mkdir -p last-messages.new/x memory.new/x")
	o.types(unitRestart)
	o.servesNewClient()
	for _, subject := range []string{
		"lease log", "ready file", "site certificate", "lease history", "last messages", "history of alarms",
	} {
		o.sees("dhcpctl alarm list -o json", subject+" of n1")
	}
	o.types("chmod 640 /etc/port67/si* && cd /var/lib/port67 && rm -r journal [lm]*.new")
}

// triesNeededPaths shows that the check fails exactly if the node does not start.
func (o operator) triesNeededPaths(file string) {
	refused := func(why string) (found string) {
		o.t.Helper()
		found = o.sees(unitCheck, why+`.*\nexit 1`)
		o.sees(unitRestart, `Job for port67.service failed`)
		return found
	}
	o.writes(unitNodeFile, file)
	o.types("chmod 600 " + unitNodeFile)
	refused(`node file: .* the user port67 .* cannot read`)
	o.types("chmod 644 " + unitNodeFile)
	o.writes(unitNodeFile, strings.Replace(file, "/var/lib/port67", "/srv/out", 1))
	refused(`data: /srv/out: read-only`)

	o.writes(unitNodeFile, file)
	o.types(unitRestart)
	o.hasLeader()
	o.writes(unitNodeFile, strings.Replace(file, "/run/port67/admin", "/srv/out/admin", 1))
	o.sees("dhcpctl node restart n1", `admin.socket: /srv/out: `)
	remedy := refused(`admin.socket: .* add (ReadWritePaths=\S+)`)
	o.types("mkdir /etc/systemd/system/port67.service.d")
	o.writes("/etc/systemd/system/port67.service.d/site.conf", "[Service]\n"+remedy+"\n")
	o.types("systemctl daemon-reload")
	refused(`admin.socket: .* cannot write`)

	o.t.Log("The folder becomes writable, on a file system without access control lists.")
	o.types("mount -t ramfs port67 /srv/out && chown port67 /srv/out")
	o.sees(unitCheck, `^\S+: good\nexit 0`)
	o.types(unitRestart)
	o.sees("dhcpctl --socket /srv/out/admin.sock alarm list -o json", `group netops: .*CAP_CHOWN.*leave the group out`)
}
