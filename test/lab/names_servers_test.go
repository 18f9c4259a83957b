//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// nameServer is a DNS server in the lab that answers queries from the nodes' zones.
type nameServer struct {
	name, addr string
	command    []string // DIR is replaced with the server's folder
	config     string   // as in command; NODES(…) is repeated for each node
}

// nameServers returns secondary servers and resolvers, configured as docs/operations/names.md describes. The
// resolvers have a trust anchor for the domain above, and Unbound protects against rebinding.
func nameServers() []nameServer {
	return []nameServer{
		{"bind", "10.67.0.51", []string{"named", "-g", "-c", "DIR/conf"}, `options { directory "DIR"; pid-file none; listen-on { 10.67.0.51; }; listen-on-v6 { none; };
	recursion no; dnssec-validation no; session-keyfile "DIR/session"; };
controls { };
zone "dhcp.example.org" { type secondary; primaries { NODES(%s;) }; file "forward"; };
zone "67.10.in-addr.arpa" { type secondary; primaries { NODES(%s;) }; file "reverse"; };
`},
		{"knot", "10.67.0.52", []string{"knotd", "-c", "DIR/conf"}, `server:
  rundir: DIR
  listen: 10.67.0.52@53
  user: root
database:
  storage: DIR
log:
  - target: stderr
    any: info
remote:
  - id: port67
    address: [ NODES(%s) ]
acl:
  - id: port67
    address: [ NODES(%s) ]
    action: notify
template:
  - id: default
    storage: DIR
zone:
  - domain: dhcp.example.org
    master: port67
    acl: port67
  - domain: 67.10.in-addr.arpa
    master: port67
    acl: port67
`},
		{"nsd", "10.67.0.53", []string{"nsd", "-d", "-c", "DIR/conf"}, `server:
  ip-address: 10.67.0.53
  username: ""
  zonesdir: "DIR"
  pidfile: ""
  database: ""
  xfrdfile: "DIR/xfrd"
  zonelistfile: "DIR/zones"
  xfrdir: "DIR"
remote-control:
  control-enable: no
pattern:
  name: port67
NODES(  request-xfr: AXFR %s NOKEY
)NODES(  allow-notify: %s NOKEY
)zone:
  name: dhcp.example.org
  include-pattern: port67
zone:
  name: 67.10.in-addr.arpa
  include-pattern: port67
`},
		{"unbound", "10.67.0.54", []string{"unbound", "-d", "-c", "DIR/conf"}, `server:
  directory: "DIR"
  chroot: ""
  username: ""
  pidfile: ""
  interface: 10.67.0.54
  access-control: 10.0.0.0/8 allow
  module-config: "validator iterator"
  trust-anchor: "example.org. DS 1 13 2 6767676767676767676767676767676767676767676767676767676767676767"
  private-address: 10.0.0.0/8
  domain-insecure: dhcp.example.org
  domain-insecure: 67.10.in-addr.arpa
  private-domain: dhcp.example.org
  local-zone: 67.10.in-addr.arpa transparent
stub-zone:
  name: dhcp.example.org
NODES(  stub-addr: %s
)stub-zone:
  name: 67.10.in-addr.arpa
NODES(  stub-addr: %s
)`},
		{"static-stub", "10.67.0.55", []string{"named", "-g", "-c", "DIR/conf"}, `options { directory "DIR"; pid-file none; listen-on { 10.67.0.55; }; listen-on-v6 { none; };
	recursion yes; allow-recursion { any; }; dnssec-validation yes; session-keyfile "DIR/session";
	validate-except { dhcp.example.org; 67.10.in-addr.arpa; }; };
trust-anchors { example.org. static-ds 1 13 2 "6767676767676767676767676767676767676767676767676767676767676767"; };
controls { };
zone "dhcp.example.org" { type static-stub; server-addresses { NODES(%s;) }; forwarders { }; };
zone "67.10.in-addr.arpa" { type static-stub; server-addresses { NODES(%s;) }; forwarders { }; };
`},
	}
}

// start starts the server on its own host.
func (s *nameServer) start(t *testing.T, l *Lab) *Background {
	t.Helper()
	dir := t.TempDir()
	text := s.config
	for {
		before, rest, found := strings.Cut(text, "NODES(")
		if !found {
			break
		}
		form, after, _ := strings.Cut(rest, ")")
		for i, n := range l.Nodes() {
			if i > 0 && form == "%s" {
				before += ", "
			}
			before += fmt.Sprintf(form, n.Addr)
		}
		text = before + after
	}
	text = strings.ReplaceAll(text, "DIR", dir)
	if err := os.WriteFile(filepath.Join(dir, "conf"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	host := addHost(t, l, s.name, LAN, s.addr+"/16")
	args := strings.Fields(strings.ReplaceAll(strings.Join(s.command, " "), "DIR", dir))
	server, err := host.StartBackground(args[0], args[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	return server
}

// Third-party secondary servers and resolvers answer forward and reverse queries for active clients, and keep
// working when the first node in their configuration is dead.
//
//lab:alone
func TestNames_OtherServers(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{
		Config: "ddns: {domain: dhcp.example.org, transfer: [10.67.0.51, 10.67.0.52, 10.67.0.53]}\n" + DefaultConfig,
		Log:    t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { closeLab(t, l) }()
	servers := nameServers()
	for i := range servers {
		server := servers[i].start(t, l)
		defer func() {
			server.Kill()
			if t.Failed() {
				t.Logf("%s:\n%s", servers[i].name, server.Output())
			}
		}()
	}
	host := addHost(t, l, "", LAN, "")
	dig := func(args ...string) (string, error) {
		return host.Exec(ctx, "dig", append([]string{"+short", "+time=1", "+tries=1"}, args...)...)
	}
	resolve := func(name, address string) {
		t.Helper()
		for _, s := range servers {
			for _, q := range [][]string{{name, address}, {"-x", address, name + "."}, {"+tcp", name, address}} {
				at, want := append([]string{"@" + s.addr}, q[:len(q)-1]...), q[len(q)-1]
				if err := Poll(ctx, fmt.Sprint(s.name, at), 20*time.Second, func(context.Context) error {
					out, err := dig(at...)
					if err == nil && strings.TrimSpace(out) != want {
						err = errors.New("not there: " + out)
					}
					return err
				}); err != nil {
					t.Error(err)
				}
			}
		}
	}
	client := startClient(t, l, host, Udhcpc, 600, "hostname:Laptop")
	bound, err := client.Await(ctx, "bound", 40*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer client.End()
	resolve("laptop.dhcp.example.org", bound.Address)
	newCrowd4(t, l).resolveSoon(ctx, t, "dhcp.example.org", 1, 40, nameLimits{
		"10.67.0.51": soon, "10.67.0.52": soon,
		"10.67.0.53": soon + time.Second, // NSD waits a second between two reloads of its zones.
	})
	if err := l.Node(1).Kill(); err != nil {
		t.Fatal(err)
	}
	second := addHost(t, l, "second", LAN, "")
	next := startClient(t, l, second, Udhcpc, 600, "hostname:printer")
	defer next.End()
	if bound, err = next.Await(ctx, "bound", 40*time.Second); err != nil {
		t.Fatal(err)
	}
	resolve("printer.dhcp.example.org", bound.Address)
}
