package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"port67/test/lab"
)

// starter returns a function that starts one instance of another server, or a pair. The load goes to the
// first instance.
func starter(o serverOptions, start func(context.Context, *lab.Node, serverOptions) error) starterFunc {
	return func(ctx context.Context, _ options) (*testbed, error) {
		count := 1
		if o.pair {
			count = 2
		}
		l, err := lab.New(ctx, lab.Options{Nodes: count, Members: -1, IPv6: o.six})
		if err != nil {
			return nil, err
		}
		aim := toOne
		if o.six {
			aim = toOne6
		}
		b, err := newBed(ctx, l, o.six, aim)
		if err != nil {
			return nil, err
		}
		for _, n := range l.Nodes() {
			if err := start(ctx, n, o); err != nil {
				return nil, errors.Join(err, l.Close())
			}
		}
		return b, waitAnswers(ctx, b)
	}
}

// serverOptions holds the options for starting another server.
type serverOptions struct {
	six    bool
	pair   bool   // the partner server also gets every lease
	timers string // of a Kea pair; empty: keaTimers
	// patient is true if Kea queues all messages. With its default queue, it drops most of a large burst.
	patient bool
}

// The timers of a Kea pair: its defaults, and ones that take over without waiting for unanswered clients.
const (
	keaTimers = `"heartbeat-delay": 10000, "max-response-delay": 60000, "max-ack-delay": 10000,
"max-unacked-clients": 10,`
	keaTunedTimers = `"heartbeat-delay": 5000, "max-response-delay": 10000, "max-unacked-clients": 0,`
)

// startDhcpd starts ISC dhcpd, which syncs its lease file before each ACK.
func startDhcpd(_ context.Context, n *lab.Node, o serverOptions) error {
	conf, leases := filepath.Join(n.Dir, "dhcpd.conf"), filepath.Join(n.Dir, "dhcpd.leases")
	// dhcpd allocates a record for each IPv4 address at startup, so its pool is smaller than the other
	// servers' pools.
	protocol, subnet := "-4", "ping-check false; subnet 10.64.0.0 netmask 255.192.0.0 { range 10.80.0.0 10.80.255.250; }"
	if o.six {
		protocol, subnet = "-6", "subnet6 2001:db8:67::/64 { range6 2001:db8:67:0:1::/80; "+
			"prefix6 3fff:800:: 3fff:8ff:ffff:ff00:: /56; }"
	}
	text := "authoritative; default-lease-time 3600; ddns-update-style none;\n" + subnet + "\n"
	err := errors.Join(os.WriteFile(conf, []byte(text), 0o600), os.WriteFile(leases, nil, 0o600))
	if err == nil {
		_, err = n.StartBackground("dhcpd", protocol, "-f", "-q", "--no-pid", "-cf", conf, "-lf", leases, "eth0")
	}
	return err
}

// startKea starts Kea with a lease file, as in Debian's default configuration. In a pair, the first server is
// active, and the second is a standby that gets every lease before the client gets its ACK.
func startKea(_ context.Context, n *lab.Node, o serverOptions) error {
	hooks := ""
	if o.pair {
		h, err := haHooks(n.Name, cmp.Or(o.timers, keaTimers))
		if err != nil {
			return err
		}
		hooks = h
	}
	if err := writeKeaConfig(n, o, hooks, ""); err != nil {
		return err
	}
	if o.six {
		return runKea(n, "kea-dhcp6")
	}
	return runKea(n, "kea-dhcp4")
}

func keaFolder(n *lab.Node) string { return filepath.Join(n.Dir, "kea") }

// writeKeaConfig writes Kea's configuration. Each of the further keys ends with a comma, and each of the
// further subnets begins with a comma.
func writeKeaConfig(n *lab.Node, o serverOptions, keys, subnets string) error {
	dir := keaFolder(n)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	version, listens := 4, "eth0"
	subnet := `{"id": 1, "subnet": "10.64.0.0/10", "pools": [{"pool": "10.80.0.0-10.127.255.250"}]}`
	if o.six { // Kea receives unicasts only on addresses that its configuration lists.
		version, listens = 6, "eth0/"+addr6(n).String()
		subnet = `{"id": 1, "subnet": "2001:db8:67::/64", "pools": [{"pool": "2001:db8:67:0:1::/80"}],
"pd-pools": [{"prefix": "3fff:800::", "prefix-len": 24, "delegated-len": 56}]}`
		keys += `"server-id": {"type": "LL", "persist": false},` // Otherwise Kea needs a folder for its DUID.
	}
	queue := 64
	if o.patient {
		queue = 0
	}
	text := fmt.Sprintf(`{"Dhcp%[1]d": {
"interfaces-config": {"interfaces": ["%[2]s"]},
"control-socket": {"socket-type": "unix", "socket-name": "%[3]s/ctl"},
"lease-database": {"type": "memfile", "persist": true, "name": "%[3]s/leases.csv"},
"multi-threading": {"enable-multi-threading": true, "thread-pool-size": 2, "packet-queue-size": %[6]d},
"valid-lifetime": 3600, %[4]s
"subnet%[1]d": [%[5]s],
"loggers": [{"name": "kea-dhcp%[1]d", "severity": "ERROR", "output_options": [{"output": "%[3]s/log"}]}]
}}`, version, listens, dir, keys, subnet+subnets, queue)
	return os.WriteFile(filepath.Join(dir, "kea.conf"), []byte(text), 0o600)
}

func runKea(n *lab.Node, program string) error {
	dir := keaFolder(n)
	_, err := n.StartBackground("env", "KEA_PIDFILE_DIR="+dir, "KEA_LOCKFILE_DIR="+dir,
		program, "-c", filepath.Join(dir, "kea.conf"))
	return err
}

// hooksFolder returns the folder of Kea's hook libraries.
func hooksFolder() (string, error) {
	found, err := filepath.Glob("/usr/lib/*/kea/hooks/libdhcp_ha.so")
	if err != nil || len(found) == 0 {
		return "", errors.New("libdhcp_ha.so: not found: install kea-common")
	}
	return filepath.Dir(found[0]), nil
}

// haHooks returns the part of Kea's configuration that makes two servers a hot-standby pair. HTTP
// runs on dedicated threads, which is the fastest mode of this release.
func haHooks(name, timers string) (string, error) {
	hooks, err := hooksFolder()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf(`"hooks-libraries": [
{"library": "%[1]s/libdhcp_lease_cmds.so"},
{"library": "%[1]s/libdhcp_ha.so", "parameters": {"high-availability": [{
"this-server-name": "%[2]s", "mode": "hot-standby", %[3]s
"multi-threading": {"enable-multi-threading": true, "http-dedicated-listener": true,
"http-listener-threads": 2, "http-client-threads": 2},
"peers": [{"name": "n1", "url": "http://10.67.0.2:8000/", "role": "primary"},
{"name": "n2", "url": "http://10.67.0.3:8000/", "role": "standby"}]}]}}],`,
		hooks, name, timers), nil
}
