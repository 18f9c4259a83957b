//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"port67/server/dns/ddns/gss"
	"port67/storage/config"
	"port67/storage/zone"
)

// kerberosFiles configure a realm with its KDC at 10.67.0.10, and a DNS server on the same host that accepts
// updates only from port67. %[1]s is replaced with their folder.
var kerberosFiles = map[string]string{
	"krb5.conf": `[libdefaults]
default_realm = AD.EXAMPLE.ORG
dns_lookup_kdc = false
rdns = false
[realms]
AD.EXAMPLE.ORG = { kdc = 10.67.0.10 }
`,
	"kdc.conf": `[realms]
AD.EXAMPLE.ORG = {
  database_name = %[1]s/principal
  key_stash_file = %[1]s/stash
  acl_file = %[1]s/acl
  default_principal_flags = +preauth
}
`,
	"named.conf": `options {
  directory "%[1]s"; pid-file none; session-keyfile none; managed-keys-directory "%[1]s";
  listen-on { 10.67.0.10; }; listen-on-v6 { none; };
  recursion no; dnssec-validation no; notify no;
  tkey-gssapi-keytab "%[1]s/dns.keytab";
};
controls { };
zone "ad.example.org" {
  type primary; file "%[1]s/zone";
  update-policy { grant port67@AD.EXAMPLE.ORG zonesub ANY; };
};
`,
	"zone": `$TTL 300
@ SOA dc1 root 1 3600 600 86400 60
@ NS dc1
dc1 A 10.67.0.10
`,
}

// domain is a host that stands in for a domain controller.
type domain struct {
	*Host
	t   *testing.T
	dir string
}

// startDomain starts the MIT KDC and BIND.
func startDomain(t *testing.T, l *Lab) *domain {
	t.Helper()
	host := addHost(t, l, "dc1", LAN, "10.67.0.10/16")
	d := &domain{host, t, filepath.Join(l.Dir(), "dc1")}
	if err := os.Mkdir(d.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range kerberosFiles {
		if strings.Contains(text, "%[1]s") {
			text = fmt.Sprintf(text, d.dir)
		}
		if err := os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d.run("kdb5_util", "create", "-s", "-P", "lab")
	d.kadmin("addprinc -randkey DNS/dc1.ad.example.org")
	d.kadmin("ktadd -k " + d.dir + "/dns.keytab DNS/dc1.ad.example.org")
	d.kadmin("addprinc -randkey port67")
	for _, command := range [][]string{
		{"krb5kdc", "-n"}, {"named", "-g", "-4", "-c", d.dir + "/named.conf"},
	} {
		b, err := d.StartBackground("env", d.with(command...)...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("%s:\n%s", command[0], b.Output())
			}
		})
	}
	awaitPorts(t, host, "53", "88")
	return d
}

// awaitPorts waits until the host 10.67.0.10 accepts connections on the given ports.
func awaitPorts(t *testing.T, host *Host, ports ...string) {
	t.Helper()
	for _, port := range ports {
		if err := Poll(t.Context(), "port "+port, 30*time.Second, func(ctx context.Context) error {
			return host.In(func() error {
				conn, err := new(net.Dialer).DialContext(ctx, "tcp", "10.67.0.10:"+port)
				if err == nil {
					err = conn.Close()
				}
				return err
			})
		}); err != nil {
			t.Fatal(err)
		}
	}
}

func (d *domain) with(command ...string) []string {
	return append([]string{
		"KRB5_CONFIG=" + d.dir + "/krb5.conf", "KRB5_KDC_PROFILE=" + d.dir + "/kdc.conf", "KRB5RCACHEDIR=" + d.dir,
	}, command...)
}

func (d *domain) run(command ...string) {
	d.t.Helper()
	if out, err := d.Exec(d.t.Context(), "env", d.with(command...)...); err != nil {
		d.t.Fatalf("%v\n%s", err, out)
	}
}

func (d *domain) kadmin(query string) {
	d.t.Helper()
	d.run("kadmin.local", "-q", query)
}

// keytab generates a new key for port67 and returns its keytab. This invalidates all earlier keytabs.
func (d *domain) keytab() []byte {
	d.t.Helper()
	file := filepath.Join(d.t.TempDir(), "port67.keytab")
	d.kadmin("ktadd -k " + file + " port67")
	octets, err := os.ReadFile(file)
	if err != nil {
		d.t.Fatal(err)
	}
	return octets
}

// Updates that are signed with a Kerberos ticket are applied, and the responses are verified. One security
// context is reused for as long as it is valid. Each problem with the account gives an error that names the
// remedy.
func TestGSS_RFC3645_SignedUpdates(t *testing.T) {
	ctx := t.Context()
	r := newBareRig(t, Options{Nodes: 1, Config: strings.ReplaceAll(activeDirectoryConfig, "DHCID", "on") + DefaultConfig})
	l, d := r.Lab, startDomain(t, r.Lab)
	old := d.keytab()
	r.at(1).replacesKeytab(d, old)
	key := zone.Key{
		Name: "ad", Algorithm: "gss-tsig", Principal: "port67@AD.EXAMPLE.ORG", KDC: "10.67.0.10", Secret: d.keytab(),
	}
	dc1 := config.ZoneServer{Name: "dc1.ad.example.org", Addr: netip.MustParseAddrPort("10.67.0.10:53")}
	signer := gss.New()
	first := ""
	for i := range 3 {
		record := fmt.Sprintf("laptop%d.ad.example.org. 600 IN A 10.67.1.%d", i, i)
		var name string
		if err := l.Node(1).In(func() (err error) {
			name, err = updateBy(ctx, signer, dc1, key, record)
			return err
		}); err != nil {
			t.Fatalf("%s: %v", record, err)
		}
		if first == "" {
			first = name
		}
		if name != first {
			t.Errorf("update %d made the agreement %s, though there was %s", i, name, first)
		}
		out, err := l.Node(1).Exec(ctx, "busybox", "nslookup", strings.Fields(record)[0], "10.67.0.10")
		if err != nil || !strings.Contains(out, fmt.Sprintf("10.67.1.%d", i)) {
			t.Errorf("%s is not there: %v\n%s", record, err, out)
		}
	}
	signer.Forget(dc1)
	for _, c := range []struct {
		what   string
		change func(*zone.Key, *config.ZoneServer)
		want   string
	}{
		{"old keytab", func(k *zone.Key, _ *config.ZoneServer) { k.Secret = old }, "make a new keytab"},
		{"no KDC there", func(k *zone.Key, _ *config.ZoneServer) { k.KDC = "10.67.0.2" }, "no KDC of AD.EXAMPLE.ORG answers"},
		{"no such server", func(_ *zone.Key, s *config.ZoneServer) { s.Name = "dc2.ad.example.org" }, "has no DNS server dc2"},
	} {
		k, s := key, dc1
		c.change(&k, &s)
		err := l.Node(1).In(func() error {
			_, err := updateBy(ctx, signer, s, k, "never.ad.example.org. 600 IN A 10.67.1.99")
			return err
		})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.what, err, c.want)
		}
		t.Logf("%s: %v", c.what, err)
	}
	d.kadmin("delprinc -force port67")
	err := l.Node(1).In(func() error {
		_, err := updateBy(ctx, signer, dc1, key, "never.ad.example.org. 600 IN A 10.67.1.99")
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "has no account port67@AD.EXAMPLE.ORG") {
		t.Errorf("an account that is gone: %v", err)
	}
}

// replacesKeytab gives the cluster a keytab that is out of date, and follows the advice of dhcpctl zone
// check.
func (o operator) replacesKeytab(d *domain, old []byte) {
	const (
		principal = "port67@AD.EXAMPLE.ORG"
		check     = "dhcpctl zone check ad.example.org"
	)
	file := filepath.Join(o.node.Dir, "FILE")
	o.must(os.WriteFile(file, old, 0o600))
	current := d.keytab()
	o.types(strings.Replace(o.sees(check, `there is no key ad.*(dhcpctl zone key add ad --.*)`), "PRINCIPAL", principal, 1))
	add := o.sees(check, `make a new keytab.* (dhcpctl .*)`)
	o.must(os.WriteFile(file, current, 0o600))
	o.types(add + "\n" + check)
}

// updateBy adds a record and returns the name of the security context that signed the update.
func updateBy(ctx context.Context, s *gss.Signer, server config.ZoneServer, key zone.Key, record string) (string, error) {
	name, signs, err := s.Agree(ctx, server, key)
	if err != nil {
		return "", err
	}
	r, err := dns.NewRR(record)
	if err != nil {
		return "", err
	}
	m := new(dns.Msg).SetUpdate("ad.example.org.")
	m.Insert([]dns.RR{r})
	m.SetTsig(name, "gss-tsig.", 300, time.Now().Unix())
	answer, _, err := (&dns.Client{Net: "tcp", TsigProvider: signs}).ExchangeContext(ctx, m, server.Addr.String())
	if err == nil && answer.Rcode != dns.RcodeSuccess {
		err = errors.New(dns.RcodeToString[answer.Rcode])
	}
	return name, err
}
