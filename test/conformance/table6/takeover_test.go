//go:build lab

package table6

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/ops/importer/kea"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/test/lab"
)

var filesKea = flag.String("kea", "testdata/kea-dhcp6.conf",
	"configurations of kea-dhcp6, parted by commas, for TestTakeover_Files")

// site is a host with Kea, and the clients' end of its link.
type site struct {
	t   *testing.T
	lab *lab.Lab
	end *lab.Host
}

func newSite(t *testing.T) *site {
	l, err := lab.New(t.Context(), lab.Options{Nodes: 1, Members: -1, IPv6: true, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	end, err := l.AddHost(t.Context(), "", lab.LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	return &site{t, l, end}
}

// client requests an address, a prefix and options from both servers.
type client struct {
	name  string
	edits []Edit
}

// compare runs Kea with a configuration, and an in-process node with the imported configuration. It returns
// the differences between their answers to the same clients, by client name.
func (s *site) compare(text string, more ...client) []string {
	s.t.Helper()
	imported, err := kea.Import("kea-dhcp6.conf", []byte(text), nil, classify.Accept)
	if err != nil {
		s.t.Fatal(err)
	}
	ours, err := newCore(imported.Config)
	if err != nil {
		s.t.Fatal(err)
	}
	dir := s.t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "kea-dhcp6.conf"), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	at := s.lab.Node(1).Host
	// Kea's leases and DUID are kept in a private mount.
	running, err := at.StartBackground("unshare", "-m", "sh", "-c", "mount -t tmpfs none /var/lib && mkdir /var/lib/kea && "+
		`KEA_PIDFILE_DIR="$1" KEA_LOCKFILE_DIR="$1" exec kea-dhcp6 -c "$1/kea-dhcp6.conf"`, "sh", dir)
	if err != nil {
		s.t.Fatal(err)
	}
	defer running.Kill()
	theirs, err := NewWire(s.t.Context(), s.end, at, false)
	if err != nil {
		s.t.Fatalf("%v; Kea wrote\n%s", err, running.Output())
	}
	defer theirs.Close()
	var out []string
	for n, c := range append(clientsOf(imported.Config), more...) {
		before, now := s.ask(theirs, n, c, imported.Config), s.ask(ours, n, c, imported.Config)
		for _, line := range before {
			if !slices.Contains(now, line) {
				out = append(out, c.name+": only Kea: "+line)
			}
		}
		for _, line := range now { // Kea has no default preference, so even a fully served client waits for other servers.
			if !slices.Contains(before, line) && !strings.HasSuffix(line, `option 7: \xff`) {
				out = append(out, c.name+": only port67d: "+line)
			}
		}
	}
	return out
}

// clientsOf returns a client on the server's link, a client on the link of each subnet, and the clients that
// have a reservation by DUID.
func clientsOf(c *config.Config) []client {
	out := []client{{name: "direct"}}
	for _, s := range c.Subnets {
		if !s.Prefix.Addr().Is6() {
			continue
		}
		if s.Prefix.IsSingleIP() { // This subnet only selects the link of a relay agent's clients.
			continue
		}
		link := relayed(s.Prefix.Addr().Next().String())
		out = append(out, client{s.Prefix.String(), []Edit{link}})
		for _, r := range s.Reservations {
			if len(r.DUID) > 0 {
				out = append(out, client{fmt.Sprintf("%s %x", s.Prefix, r.DUID[0]), []Edit{duid(r.DUID[0]...), link}})
			}
		}
	}
	return out
}

// relayed forwards the message through a relay agent to all servers, because Kea receives unicasts only on
// addresses that its configuration lists.
func relayed(link string) Edit {
	return func(d *Draft, m *Memory) {
		by(link)(d, m)
		d.Dst = servers
	}
}

// ask runs a SOLICIT and a REQUEST for client n, and returns the answer as lines of text.
func (s *site) ask(at Subject, n int, c client, conf *config.Config) (out []string) {
	s.t.Helper()
	hardware := [6]byte{0, 0x67, 0, 0, 0, byte(n)}
	m := &Memory{Hardware: hardware, Server: at.Server(), vector: n, xid: uint32(n+1) << 8}
	m.DUID = &dhcpv6.DUIDOpaque{Type: 3, Data: append([]byte{0, 1}, hardware[:]...)}
	m.All = []*Memory{m}
	var all []dhcpv6.OptionCode
	for code := dhcpv6.OptionCode(21); code < 144; code++ {
		all = append(all, code)
	}
	ask := append([]Edit{oro(all...)}, c.edits...)
	for _, step := range []Step{solicit(append([]Edit{na1.ask(), pd1.ask()}, ask...)...), request(append([]Edit{again}, ask...)...)} {
		if step.Kind == dhcpv6.MessageTypeRequest && len(m.Has) == 0 {
			continue
		}
		r, err := m.play(&step, at)
		if err != nil {
			s.t.Fatalf("%s: %v", c.name, err)
		}
		m.hear(r)
		for _, line := range r.lines(conf) {
			out = append(out, step.Kind.String()+": "+line)
		}
	}
	return out
}

// lines describes a reply. For a lease from a pool, it names only the pool.
func (r *Reply) lines(conf *config.Config) []string {
	out := []string{r.name()}
	if r == nil {
		return out
	}
	for _, ia := range r.IAs {
		if len(ia.Leases) == 0 {
			out = append(out, fmt.Sprintf("%v: %v", ia.IA, ia.Status))
		}
		for _, l := range ia.Leases {
			out = append(out, fmt.Sprintf("%v: %s for %d and %d s, %x excluded, T1 %d, T2 %d", ia.IA, placeOf(l.Prefix, conf),
				l.Preferred, l.Valid, l.Excluded, ia.T1, ia.T2))
		}
	}
	for _, o := range r.Message.Options.Options {
		switch o.Code() {
		case dhcpv6.OptionClientID, dhcpv6.OptionServerID, dhcpv6.OptionIANA, dhcpv6.OptionIAPD:
		default:
			out = append(out, fmt.Sprintf("option %d: %s", o.Code(), strings.Trim(fmt.Sprintf("%q", o.ToBytes()), `"`)))
		}
	}
	return out
}

// placeOf returns the pool of an address or a prefix, or the address or prefix itself if it is in no pool.
func placeOf(p netip.Prefix, conf *config.Config) string {
	for _, s := range conf.Subnets {
		for _, pool := range s.Pools {
			if pool.Range.Contains(p.Addr()) && !slices.ContainsFunc(s.Reservations, func(r config.Reservation) bool {
				return r.Address == p.Addr() || r.Prefix == p
			}) {
				return fmt.Sprintf("a /%d of %v", p.Bits(), pool.Range)
			}
		}
	}
	return p.String()
}

// headKea begins the configurations of the tests.
const headKea = `{"Dhcp6": {"interfaces-config": {"interfaces": ["eth0"]}, ` +
	`"lease-database": {"type": "memfile", "persist": false}, `

// TestTakeover compares the answers of Kea with those of a node that runs the imported configuration.
func TestTakeover(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct {
		text    string
		clients []client
		known   map[string]string // clients whose answers differ, with the reason
	}{{
		// Explicit and default lifetimes, timers, options and reservations at each level.
		text: headKea + `"option-data": [{"name": "dns-servers", "data": "2001:db8::53, 2001:db8::54"},
				{"name": "sntp-servers", "data": "2001:db8::123"}, {"name": "new-posix-timezone", "data": "CET-1CEST"}],
			"subnet6": [{"id": 1, "subnet": "2001:db8:1::/64", "interface": "eth0", "pools": [{"pool": "2001:db8:1:0:1::/80",
					"option-data": [{"name": "domain-search", "data": "pool.example.org, example.org"}]}],
				"pd-pools": [{"prefix": "2001:db8:8000::", "prefix-len": 40, "delegated-len": 56,
					"excluded-prefix": "2001:db8:8000::", "excluded-prefix-len": 72}],
				"reservations": [{"duid": "00:03:00:01:02:67:00:00:00:01", "ip-addresses": ["2001:db8:1::101"],
					"prefixes": ["2001:db8:80ff:ff00::/56"], "option-data": [{"name": "dns-servers", "data": "2001:db8::1"}]}]},
				{"id": 2, "subnet": "2001:db8:2::/64", "valid-lifetime": 5000, "pools": [{"pool": "2001:db8:2::/64"}]},
				{"id": 3, "subnet": "2001:db8:3::/64", "valid-lifetime": 10000, "preferred-lifetime": 8000, "renew-timer": 2000,
					"rebind-timer": 4000, "pools": [{"pool": "2001:db8:3::10-2001:db8:3::ff"}]}]}}`,
	}, {
		// Nested options: for vendors, softwires and time servers.
		text: headKea + `"valid-lifetime": 3600, "preferred-lifetime": 1800, "option-data": [
				{"name": "vendor-opts", "data": "4491"}, {"space": "vendor-4491", "name": "device-type", "data": "ECM"},
				{"space": "vendor-4491", "name": "tftp-servers", "data": "2001:db8::69"},
				{"name": "s46-cont-mape"}, {"space": "s46-cont-mape-options", "name": "s46-br", "data": "2001:db8::46"},
				{"space": "s46-cont-mape-options", "name": "s46-rule", "data": "1, 0, 24, 192.0.2.0, 2001:db8:1::/64"},
				{"space": "s46-rule-options", "name": "s46-portparams", "data": "0, 3/4"}],
			"subnet6": [{"id": 1, "subnet": "2001:db8:1::/64", "interface": "eth0", "pools": [{"pool": "2001:db8:1::/64"}]}]}}`,
		clients: []client{{"modem", []Edit{opt(16, 0, 0, 0x11, 0x8b, 0, 3, 'c', 'm', '3')}}},
	}, {
		// Links: a shared network, a relay agent whose address lies elsewhere, pools and options by class.
		text: headKea + `"valid-lifetime": 3600, "preferred-lifetime": 1800, "client-classes": [
				{"name": "boots", "test": "option[61].exists", "option-data": [{"name": "bootfile-url", "data": "tftp://[2001:db8::69]/a"}]},
				{"name": "phones", "test": "substring(option[16].hex, 6, 5) == 'phone'"}],
			"shared-networks": [{"name": "floor", "interface": "eth0", "relay": {"ip-addresses": ["2001:db8:99::1"]},
				"option-data": [{"name": "dns-servers", "data": "2001:db8::53"}], "subnet6": [
				{"id": 1, "subnet": "2001:db8:1::/64", "client-class": "phones", "pools": [{"pool": "2001:db8:1::/64"}]},
				{"id": 2, "subnet": "2001:db8:2::/64", "pools": [{"pool": "2001:db8:2::/64"}]}]}]}}`,
		clients: []client{
			{"phone", []Edit{opt(16, 0, 0, 0, 9, 0, 5, 'p', 'h', 'o', 'n', 'e')}},
			{"firmware", []Edit{opt(61, 0, 7)}}, {"far", []Edit{relayed("2001:db8:99::1")}},
		},
		known: map[string]string{
			"2001:db8:1::/64": "who may not use the subnet of its relay agent is served from others of the shared network",
		},
	}} {
		for _, difference := range s.compare(c.text, c.clients...) {
			if name, _, _ := strings.Cut(difference, ": "); c.known[name] == "" {
				t.Error(difference)
			}
		}
	}
}

// The files that the flag names, or else a sample, are compared in the same way.
func TestTakeover_Files(t *testing.T) {
	s := newSite(t)
	for name := range strings.SplitSeq(*filesKea, ",") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, difference := range s.compare(string(text)) {
			t.Errorf("%s: %s", name, difference)
		}
	}
}
