//go:build lab

package lab

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// formerDUID is the DUID of the old server, which the cluster takes over.
const formerDUID = "00:03:00:01:02:67:00:00:00:c8"

// wave is a link that moves as a whole. Its pools have room for exactly the clients of the test.
type wave struct {
	link    Link
	ifname  string // on the old server
	network string // replaces $ in texts
	prefix  string // the IPv4 subnet
	netmask string
	awake   []*Client
	awake6  []*Client6
}

func (w *wave) expand(text string) string {
	return strings.NewReplacer("$", w.network, "PREFIX", w.prefix, "MASK", w.netmask).Replace(text)
}

// formerServer describes how to run an old server, and how to give it leases back.
type formerServer struct {
	name     string
	needs    Needs
	files    []string // the lease files: one, or one for each IP version
	seed     string   // the first content of a lease file
	merge    string   // a shell command that adds the leases of the file $1 to the lease file $2
	start    func(m *move, links []*wave, lease string)
	full     string // the log line for a DISCOVER that finds no free address
	delegate string // the pool of prefixes in the cluster's configuration
}

// move is a site that moves from an old server to the cluster and back.
type move struct {
	*rig
	formerServer
	host    *Host
	running []*Background
	holders map[string]string // the client of each address and prefix
	hosts   int
}

// TestMove_InWavesAndBack follows the steps of the manual. On each link, some clients renew throughout. The
// others sleep, so only their leases protect their addresses.
//
//lab:long
func TestMove_InWavesAndBack(t *testing.T) {
	for _, old := range []formerServer{{
		name:     "isc",
		needs:    Address | Prefix,
		files:    []string{"dhcpd.leases", "dhcpd6.leases"},
		merge:    `cat "$1" >> "$2"`,
		start:    (*move).startDhcpd,
		full:     "no free leases",
		delegate: `, {range: "2001:db8:$00::/54", length: 56}`,
	}, {
		name:  "dnsmasq",
		needs: Address,
		files: []string{"dnsmasq.leases"},
		seed:  "duid " + formerDUID + "\n",
		merge: `awk 'FILENAME == ARGV[1] { moved[$3]; next } $1 == "duid" || !($3 in moved)' "$1" "$2" > merged
			sed /^duid/d "$1" >> merged
			cat merged > "$2"`,
		start: (*move).startDnsmasq,
		full:  "no address available",
	}} {
		t.Run(old.name, func(t *testing.T) {
			t.Parallel()
			m := &move{formerServer: old, holders: make(map[string]string)}
			m.rig = newBareRig(t, Options{Config: m.config(), IPv6: true, Relay: true, Patience: time.Minute})
			m.play()
		})
	}
}

func (m *move) play() {
	ctx := m.t.Context()
	lan := &wave{link: LAN, ifname: "eth0", network: "67", prefix: "10.67.0.0/16", netmask: "255.255.0.0"}
	far := &wave{link: Far, ifname: "eth1", network: "68", prefix: "10.68.0.0/24", netmask: "255.255.255.0"}
	_, err := m.StartRelay6(ctx)
	m.must(err)
	m.host = addHost(m.t, m.Lab, "old", LAN, "10.67.0.20/16")
	m.must(m.plug(ctx, m.host, "eth1", Far, "10.68.0.20/24"))
	for _, name := range m.files {
		m.write(name, m.seed)
	}
	m.start(m, []*wave{lan, far}, "1800")
	m.addSleepers(lan, far)
	m.restartOld(lan, far)
	m.addRenewers(lan, far)

	m.t.Log("the first wave")
	m.moveIn(far, []*wave{far}, []*wave{lan})
	m.t.Log("the second wave")
	m.moveIn(lan, []*wave{far, lan}, nil)

	m.t.Log("the first wave goes back")
	m.moveBack(far, []*wave{lan}, []*wave{far})
	m.t.Log("the second wave goes back")
	m.moveBack(lan, nil, []*wave{far, lan})
	m.awaitRenewals(far, true)
}

// moveIn gives w to the cluster, and fills the pools of w. The cluster and the old server then serve the
// given links. The import reads a copy, because dhcpd forgets the leases of a subnet that it has lost.
func (m *move) moveIn(w *wave, cluster, old []*wave) {
	m.restartOld()
	for _, name := range m.files {
		text, err := os.ReadFile(m.path(name))
		m.must(err)
		m.write(name+".copy", string(text))
	}
	m.restartOld(old...)
	for i, name := range m.files {
		args := append([]string{"import", m.name, "--leases", m.path(name + ".copy")}, m.subnetFlags(w, i)...)
		if i > 0 { // The cluster does not yet know which prefixes the subnet delegates.
			args = append(args, "--subnet", w.expand("2001:db8:$00::/54"))
		}
		m.dhcpctl(args...)
	}
	m.dhcpctl("config", "apply", "--yes", m.write("dhcp.yaml", m.config(cluster...)))
	m.addSleepers(w)
	m.addRenewers(w)
	m.awaitRenewals(w, false)
}

// moveBack gives w to the old server, which must then find no address for a new client.
func (m *move) moveBack(w *wave, cluster, old []*wave) {
	m.dhcpctl("config", "apply", "--yes", m.write("dhcp.yaml", m.config(cluster...)))
	m.restartOld()
	for i, name := range m.files {
		args := append([]string{"export", m.name, "leases"}, m.subnetFlags(w, i)...)
		if i > 0 {
			args = append(args, "--ipv6")
		}
		back := m.write("back.leases", m.dhcpctl(args...))
		_, err := m.host.Exec(m.t.Context(), "env", "-C", m.Dir(), "sh", "-ec", m.merge, "sh", back, m.path(name))
		m.must(err)
	}
	m.restartOld(old...)
	late, late6 := m.newClient(w, Udhcpc), m.newClient6(w)
	defer late.End()
	defer late6.End()
	m.awaitOutput(m.running[0], w.ifname+".*"+m.full)
	m.awaitOutput(late6.proc, "RCV: Advertise")
	m.awaitRenewals(w, true)
	if got := append(held(late), held6(late6)...); len(got) > 0 {
		m.t.Fatalf("a new client got %q from a full pool; the holders are %v", got, m.holders)
	}
}

// subnetFlags returns the flags that select the leases of w in lease file number i.
func (m *move) subnetFlags(w *wave, i int) []string {
	flags := []string{"--subnet", w.prefix, "--subnet", w.expand("2001:db8:$::/64")}
	if len(m.files) == 1 {
		return flags
	}
	return flags[2*i : 2*i+2]
}

// config returns the configuration with which the cluster serves some links.
func (m *move) config(links ...*wave) string {
	var subnets []string
	for _, w := range links {
		subnets = append(subnets,
			w.expand(`{prefix: PREFIX, pools: [10.$.0.100-10.$.0.105], options: {routers: [10.$.0.1]}}`),
			w.expand(`{prefix: "2001:db8:$::/64", pools: ["2001:db8:$::100-2001:db8:$::103"`+m.delegate+`]}`))
	}
	return fmt.Sprintf("lease: 30m\nt1: 4s\nt2: 8s\nserver-duids: [%q]\nsubnets: [%s]\n", formerDUID,
		strings.Join(subnets, ", "))
}

// restartOld stops the old server, and starts it for the given links, if there are any. Its leases are as
// short as dnsmasq allows, because DHCPv6 clients of dnsmasq renew only after half of the lease time.
func (m *move) restartOld(links ...*wave) {
	for _, b := range m.running {
		b.Kill()
	}
	m.running = nil
	if len(links) > 0 {
		m.start(m, links, "120")
	}
}

func (m *move) startDhcpd(links []*wave, _ string) {
	const common = "authoritative; default-lease-time 1800; max-lease-time 1800; ping-check off;\n" +
		"option dhcp-renewal-time 4; option dhcp-rebinding-time 8;\n"
	four := common
	six := common + "server-duid LL ethernet 02:67:00:00:00:c8;\n"
	var interfaces []string
	for _, w := range links {
		four += w.expand("subnet 10.$.0.0 netmask MASK { range 10.$.0.100 10.$.0.105; option routers 10.$.0.1; }\n")
		six += w.expand("subnet6 2001:db8:$::/64 { range6 2001:db8:$::100 2001:db8:$::103; " +
			"prefix6 2001:db8:$00:: 2001:db8:$00:300:: /56; }\n")
		interfaces = append(interfaces, w.ifname)
	}
	for i, conf := range []string{four, six} {
		argv := []string{
			"dhcpd", []string{"-4", "-6"}[i], "-d", "--no-pid", "-cf", m.write("dhcpd.conf", conf),
			"-lf", m.path(m.files[i]),
		}
		m.startOld("Server starting service", append(argv, interfaces...))
	}
}

func (m *move) startDnsmasq(links []*wave, lease string) {
	conf := "port=0\nno-ping\ndhcp-option=option:T1,4\ndhcp-option=option:T2,8\n"
	for _, w := range links {
		conf += w.expand("interface=" + w.ifname + "\ndhcp-range=set:n$,10.$.0.100,10.$.0.105," + lease +
			"\ndhcp-option=tag:n$,option:router,10.$.0.1\ndhcp-range=2001:db8:$::100,2001:db8:$::103,64," + lease + "\n")
	}
	m.startOld("DHCPv6, IP range", []string{
		"dnsmasq", "--no-daemon", "--conf-file=" + m.write("dnsmasq.conf", conf),
		"--dhcp-leasefile=" + m.path(m.files[0]),
	})
}

// startOld starts a program of the old server, and waits until it has printed ready.
func (m *move) startOld(ready string, argv []string) {
	b, err := m.host.StartBackground(argv[0], argv[1:]...)
	m.must(err)
	m.t.Cleanup(func() {
		if m.t.Failed() {
			m.t.Logf("%q printed\n%s", argv, b.Output())
		}
	})
	m.running = append(m.running, b)
	m.awaitOutput(b, ready)
}

func (m *move) path(name string) string { return filepath.Join(m.Dir(), name) }

func (m *move) write(name, text string) (path string) {
	m.must(os.WriteFile(m.path(name), []byte(text), 0o644))
	return m.path(name)
}

func (m *move) dhcpctl(args ...string) string {
	m.t.Helper()
	out, err := m.Ctl(m.t.Context(), 1, args...)
	m.must(err)
	return out
}

func (m *move) newClient(w *wave, kind ClientKind) *Client {
	return startClient(m.t, m.Lab, addHost(m.t, m.Lab, "", w.link, ""), kind, 0)
}

func (m *move) newClient6(w *wave) *Client6 {
	m.hosts++
	h, err := m.AddRouter(m.t.Context(), fmt.Sprint("home", m.hosts), w.link)
	m.must(err)
	c, err := m.StartClient6(h, Dhclient, m.needs)
	m.must(err)
	return c
}

// addSleepers lets two new clients on each link get leases and then leave the link without a word.
func (m *move) addSleepers(links ...*wave) {
	for _, w := range links {
		c, c6 := m.newClient(w, Udhcpc), m.newClient6(w)
		m.admit([]*Client{c}, c6)
		c.End()
		c6.End()
		for _, h := range []*Host{c.Host, c6.Host} {
			_, err := h.Exec(m.t.Context(), "ip", "link", "set", "eth0", "down")
			m.must(err)
		}
	}
}

// addRenewers adds three clients to each link that keep running. udhcpc sends a client identifier, and
// dhclient does not.
func (m *move) addRenewers(links ...*wave) {
	for _, w := range links {
		four, six := []*Client{m.newClient(w, Udhcpc), m.newClient(w, Dhclient)}, m.newClient6(w)
		m.admit(four, six)
		w.awake = append(w.awake, four...)
		w.awake6 = append(w.awake6, six)
	}
}

// admit waits until new clients are bound, and checks that nobody else holds their addresses.
func (m *move) admit(four []*Client, six *Client6) {
	m.t.Helper()
	claim := func(h *Host, units []string) {
		for _, unit := range units {
			if other, taken := m.holders[unit]; taken {
				m.t.Fatalf("%s got %s, which %s holds", h.Name, unit, other)
			}
			m.holders[unit] = h.Name
		}
	}
	for _, c := range four {
		_, err := c.Await(m.t.Context(), "bound", time.Minute)
		m.must(err)
		claim(c.Host, held(c))
	}
	m.awaitOutput(six.proc, "Bound to lease")
	got := held6(six)
	if want := map[Needs]int{Address: 1, Address | Prefix: 2}[m.needs]; len(got) != want {
		m.t.Fatalf("%s got %q, want %d leases\n%s", six.Name, got, want, six.Output())
	}
	claim(six.Host, got)
}

// awaitRenewals waits until the old server or the cluster has renewed the leases of all running clients of
// w. No client may ever have lost or changed a lease.
func (m *move) awaitRenewals(w *wave, byOld bool) {
	m.t.Helper()
	replies := make(map[*Client6]int)
	for _, c := range w.awake6 {
		replies[c] = strings.Count(c.Output(), "Bound to lease")
	}
	for _, c := range w.awake {
		before := len(c.Events())
		m.must(c.Renew())
		m.must(Poll(m.t.Context(), c.Name+" renews", 2*time.Minute, func(context.Context) error {
			events := c.Events()
			if len(events) == before || strings.HasSuffix(events[len(events)-1].Server, ".20") != byOld {
				return fmt.Errorf("events %+v, output\n%s", events, c.Output())
			}
			return nil
		}))
		names := ""
		for _, e := range c.Events() {
			names += e.Name + " "
		}
		if !regexp.MustCompile(`^(gone )?bound (renewed )+$`).MatchString(names) || len(held(c)) != 1 {
			m.t.Fatalf("%s on %s has not kept its lease: %+v\n%s", c.Kind, c.Name, c.Events(), c.Output())
		}
	}
	for _, c := range w.awake6 {
		m.must(Poll(m.t.Context(), c.Name+" renews", 2*time.Minute, func(context.Context) error {
			if strings.Count(c.Output(), "Bound to lease") == replies[c] {
				return fmt.Errorf("output\n%s", c.Output())
			}
			return nil
		}))
		foreign := func(unit string) bool { return m.holders[unit] != c.Name }
		if slices.ContainsFunc(held6(c), foreign) || strings.Count(c.Output(), "PRC: Soliciting") != 1 ||
			strings.Contains(c.Output(), "Max lifetime 0.") {
			m.t.Fatalf("%s has not kept its leases\n%s", c.Name, c.Output())
		}
	}
}

// held returns all addresses that a client has ever had.
func held(c *Client) []string {
	all := make(map[string]bool)
	for _, e := range c.Events() {
		if e.Name != "gone" {
			all[e.Address] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// held6 returns all addresses and prefixes that a dhclient has ever got in a REPLY.
func held6(c *Client6) []string {
	all := make(map[string]bool)
	_, replies, _ := strings.Cut(c.Output(), "RCV: Reply message")
	for _, found := range regexp.MustCompile(`RCV:.* IA(?:ADDR|PREFIX) (\S+)`).FindAllStringSubmatch(replies, -1) {
		all[found[1]] = true
	}
	return slices.Sorted(maps.Keys(all))
}
