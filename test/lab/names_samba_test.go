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

// samba is an Active Directory domain controller at 10.67.0.10 that runs only its KDC, DNS and RPC services.
type samba struct {
	*Host
	t   *testing.T
	dir string
}

const sambaPassword = "Lab-67-lab" // the administrator's password

// startSamba provisions and starts the domain ad.example.org. All its files are in the lab's folder.
func startSamba(t *testing.T, l *Lab) *samba {
	t.Helper()
	host := addHost(t, l, "dc1", LAN, "10.67.0.10/16")
	s := &samba{host, t, filepath.Join(l.Dir(), "samba")}
	if err := os.Mkdir(s.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s.tool("domain", "provision", "--targetdir="+s.dir, "--realm=AD.EXAMPLE.ORG", "--domain=AD", "--server-role=dc",
		"--dns-backend=SAMBA_INTERNAL", "--host-name=dc1", "--host-ip=10.67.0.10", "--adminpass="+sambaPassword,
		"--option=server services=kdc dns rpc", "--option=dns forwarder=", "--option=log file="+s.dir+"/log",
		"--option=pid directory="+s.dir, "--option=ncalrpc dir="+s.dir+"/ncalrpc")
	b, err := s.StartBackground("samba", "-i", "-M", "single", "-s", s.dir+"/etc/smb.conf", "--debug-stdout")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("samba:\n%s", b.Output())
		}
	})
	awaitPorts(t, host, "53", "88", "135")
	s.tool("dns", "zonecreate", "10.67.0.10", "67.10.in-addr.arpa", "--username=Administrator", "--password="+sambaPassword)
	return s
}

// tool runs samba-tool.
func (s *samba) tool(args ...string) {
	s.t.Helper()
	if args[0] != "domain" || args[1] != "provision" {
		args = append(args, "-s", s.dir+"/etc/smb.conf")
	}
	if out, err := s.Exec(s.t.Context(), "samba-tool", args...); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
}

// activeDirectoryConfig has Active Directory zones. Replace DHCID with on or off to enable or disable DHCID
// records.
const activeDirectoryConfig = `ddns: {domain: ad.example.org}
ddns-zones:
  - {zone: ad.example.org, servers: [dc1.ad.example.org=10.67.0.10], key: ad, dhcid: DHCID}
  - {zone: 10.67.0.0/16, servers: [dc1.ad.example.org=10.67.0.10], key: ad, dhcid: DHCID}
`

// A client gets forward and reverse records in Active Directory zones that accept only signed updates, and
// the records are removed when its lease is released. Samba does not support DHCID records, and the error
// message names the remedy.
//
//lab:heavy
func TestActiveDirectory(t *testing.T) {
	ctx := t.Context()
	marked := strings.ReplaceAll(activeDirectoryConfig, "DHCID", "on")
	l, err := New(ctx, Options{Nodes: 1, Config: marked + DefaultConfig, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	s := startSamba(t, l)
	file := filepath.Join(s.dir, "port67.keytab")
	s.tool("user", "create", "port67", "--random-password")
	s.tool("domain", "exportkeytab", file, "--principal=port67@AD.EXAMPLE.ORG")
	if out, err := l.Ctl(ctx, 1, "zone", "key", "add", "ad", "--principal", "port67@AD.EXAMPLE.ORG", "--keytab", file,
		"--kdc", "10.67.0.10"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if out, err := l.Ctl(ctx, 1, "zone", "check", "ad.example.org"); err == nil || !strings.Contains(out, "set dhcid: off") {
		t.Errorf("with DHCID records: %v\n%s\nwant the remedy", err, out)
	}
	unmarked := filepath.Join(l.Dir(), "unmarked.yaml")
	text := strings.ReplaceAll(activeDirectoryConfig, "DHCID", "off") + DefaultConfig
	if err := os.WriteFile(unmarked, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := l.Ctl(ctx, 1, "config", "apply", "--yes", unmarked); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, zone := range []string{"ad.example.org", "67.10.in-addr.arpa"} {
		if out, err := l.Ctl(ctx, 1, "zone", "check", zone); err != nil {
			t.Errorf("the domain controller takes no updates of %s: %v\n%s", zone, err, out)
		}
	}
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	client := startClient(t, l, host, Udhcpc, 600, "hostname:Laptop")
	defer client.End()
	bound, err := client.Await(ctx, "bound", 40*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	await := func(want string, question ...string) {
		t.Helper()
		err := Poll(ctx, fmt.Sprintf("%v is %q", question, want), 30*time.Second, func(ctx context.Context) error {
			out, err := s.Exec(ctx, "dig", append([]string{"+short", "@10.67.0.10"}, question...)...)
			if err == nil && strings.TrimSpace(out) != want {
				err = errors.New(out)
			}
			return err
		})
		if err != nil {
			zones, _ := l.Ctl(ctx, 1, "zone", "list")
			names, _ := l.Ctl(ctx, 1, "name", "list")
			t.Fatalf("%v\n%s\n%s\n%s", err, zones, names, l.Node(1).Log())
		}
	}
	address, _, _ := strings.Cut(bound.Address, "/")
	await(address, "laptop.ad.example.org")
	await("laptop.ad.example.org.", "-x", address)
	if out, err := l.Ctl(ctx, 1, "lease", "release", address); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	await("", "laptop.ad.example.org")
	await("", "-x", address)
}
