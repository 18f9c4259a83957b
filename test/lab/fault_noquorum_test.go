//go:build lab

package lab

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// aloneLease is the lease time of aloneConfig, which a node without a quorum grants too.
const aloneLease = 10 * time.Second

const aloneConfig = `lease: {default: 10s, min: 10s, max: 10s}
subnets:
  - prefix: 10.67.0.0/16
    without-quorum: {reservations: on}
    options: {routers: [10.67.0.1]}
  - prefix: 10.68.0.0/24
    without-quorum: {reservations: on}
    pools: [10.68.0.100-10.68.0.199]
    options: {routers: [10.68.0.1]}
`

// reserveFor reserves an address for the card of a host, and returns that card.
func (r *rig) reserveFor(h *Host, address string) string {
	card := r.cardOf(h)
	_, err := r.Ctl(r.t.Context(), 1, "reservation", "add", "--address", address, "--hardware", card)
	r.must(err)
	return card
}

func (r *rig) cardOf(h *Host) string {
	card, err := h.Exec(r.t.Context(), "cat", "/sys/class/net/eth0/address")
	r.must(err)
	return strings.TrimSpace(card)
}

// boots starts dhclient on a host that has neither an address nor a memory of one. settings are
// further statements for dhclient.conf.
func (r *rig) boots(h *Host, settings ...string) *Client {
	r.must(os.RemoveAll(filepath.Join(r.Dir(), h.Name, "leases")))
	r.must(os.RemoveAll(filepath.Join(r.Dir(), h.Name, "events")))
	_, err := h.Exec(r.t.Context(), "ip", "addr", "flush", "dev", "eth0")
	r.must(err)
	c, err := r.newClient(h, Dhclient)
	r.must(err)
	argv, err := c.command(0)
	r.must(err)
	// By default dhclient may wait longer between two messages than these leases last.
	conf := "initial-interval 2; backoff-cutoff 3; timeout 300;\n" + strings.Join(settings, "\n")
	r.must(os.WriteFile(c.file("conf"), []byte(conf), 0o644))
	c.proc, err = c.startConfined(argv...)
	r.must(err)
	r.t.Cleanup(c.End)
	return c
}

// gets waits until a client is bound to an address, and returns its server.
func (r *rig) gets(c *Client, address string, within time.Duration) string {
	r.t.Helper()
	e, err := c.Await(r.t.Context(), "bound", within)
	if r.must(err); e.Address != address {
		r.t.Fatalf("%s got %s, want %s", c.Name, e.Address, address)
	}
	return e.Server
}

// idle lets some time pass.
func (r *rig) idle(d time.Duration) {
	select {
	case <-time.After(d):
	case <-r.t.Context().Done():
	}
}

// kept checks that a client has never lost or changed its address.
func (r *rig) kept(c *Client, address string) {
	r.t.Helper()
	if all := c.Events(); slices.ContainsFunc(all, func(e Event) bool { return e.Name == "gone" || e.Address != address }) {
		r.t.Errorf("%s has not kept %s: %+v", c.Name, address, all)
	}
}

// After a power cut, one node serves the reserved machines, including the other two nodes.
func TestAlone_PowerCut(t *testing.T) {
	r := newBareRig(t, Options{
		Members: 1, Config: aloneConfig, Relay: true, NodeFile: "lease-log: {folder: %s/lease-log}\n",
	})
	ctx, others := t.Context(), []*Node{r.Node(2), r.Node(3)}
	var clients []*Client
	for _, n := range others {
		r.reserveFor(n.Host, n.Addr)
		clients = append(clients, r.boots(n.Host))
		r.gets(clients[len(clients)-1], n.Addr, time.Minute)
		r.must(r.Grow(ctx, n.Index))
	}
	server, guest := addHost(t, r.Lab, "server", Far, ""), addHost(t, r.Lab, "guest", Far, "")
	r.reserveFor(server, "10.68.0.20") // It has never had a lease.
	r.idle(2 * time.Second)
	for i, n := range r.Nodes() {
		if r.must(n.Kill()); i > 0 {
			clients[i-1].End()
		}
	}

	began := time.Now()
	r.must(r.Node(1).Start())
	reserved, dynamic := r.boots(server), r.boots(guest)
	r.gets(reserved, "10.68.0.20", 15*time.Second)
	t.Logf("FIGURE a reserved machine has its address %v after the node began to start", time.Since(began))
	r.says(1, "cluster status", `no quorum: n1 serves 3 reserved devices alone; other new clients get no address`)
	r.says(1, "reservation list --stale", `10\.68\.0\.20 `)
	r.says(1, "lease list --stale", `10\.67\.0\.\d+ `)
	r.says(1, "explain --hardware "+r.cardOf(server)+" --link 10.68.0.0/24", `answer +\S*OFFER.*10\.68\.0\.20`)
	r.says(1, "device 10.68.0.20", `10\.68\.0\.20`)
	r.says(1, "device list", `10\.68\.0\.20 .*with address`)
	r.idle(10 * aloneLease)
	r.says(1, "alarm list", `The quorum is lost +1 `)
	if r.kept(reserved, "10.68.0.20"); len(dynamic.Events()) > 0 {
		t.Errorf("a client without a reservation was served: %+v", dynamic.Events())
	}
	logged := readFile(t, filepath.Join(r.Node(1).Dir, "lease-log", "leases.log"))
	if n := strings.Count(logged, `"kind":"bound_alone","address":"10.68.0.20"`); n < 10 {
		t.Errorf("the lease log has %d of these leases, want at least 10:\n%s", n, logged)
	}

	for i, n := range others {
		clients[i] = r.boots(n.Host)
		r.gets(clients[i], n.Addr, time.Minute)
	}
	for _, n := range others {
		r.must(n.Start())
	}
	_, err := dynamic.Await(ctx, "bound", time.Minute)
	r.must(err)
	r.says(1, "lease list", `(?s)10\.67\.0\.3 +bound.*10\.67\.0\.4 +bound.*10\.68\.0\.20 +bound`)
	r.idle(aloneLease)
	r.kept(reserved, "10.68.0.20")
	for i, n := range others {
		r.kept(clients[i], n.Addr)
	}
}

// A reservation moves to another card while a node is cut off. Both machines boot on both sides.
func TestAlone_MovedReservation(t *testing.T) {
	const address = "10.68.0.20"
	r := newBareRig(t, Options{Config: strings.Replace(aloneConfig, "pools:", "#", 1), Relay: true})
	ctx := t.Context()
	before, after := addHost(t, r.Lab, "before", Far, ""), addHost(t, r.Lab, "after", Far, "")
	r.reserveFor(before, address)
	former := r.boots(before)
	r.gets(former, address, time.Minute)
	r.must(r.Partition(ctx, 3, Peers))
	r.says(1, "cluster status", `no new leases, except for the reserved devices in 10\.67`)
	r.says(3, "cluster status", `n3 serves 1 reserved device alone`)
	r.must(r.WaitDead(ctx, 1, 3))
	for _, dry := range []string{"--dry-run=true", "--dry-run=false"} {
		said, err := r.Node(1).Exec(ctx, r.opts.Ctl, "--socket", r.Node(1).Socket(), "reservation", "update", address,
			"--hardware", r.cardOf(after), dry)
		if r.must(err); !strings.Contains(said, "That waits for n3") {
			t.Errorf("%s: the command does not name n3:\n%s", dry, said)
		}
	}
	r.says(1, "device "+r.cardOf(after), `(?s)former\s+reservation.*waits\s+for\s+n3`)
	r.says(1, "alarm list", `Reserved addresses wait for n3|n3 may still serve`)

	for _, hears := range [][]int{{3}, {1, 2}, {1, 2, 3}} {
		for i := 1; i <= 3; i++ {
			var cuts []Cut
			if i == 3 {
				cuts = append(cuts, Cut{What: Peers})
			}
			if !slices.Contains(hears, i) {
				cuts = append(cuts, Cut{What: Clients})
			}
			r.must(r.Cut(ctx, i, cuts...))
		}
		former.End()
		next := r.boots(after)
		if former = r.boots(before); slices.Contains(hears, 3) {
			if by := r.gets(former, address, time.Minute); by != r.Node(3).Addr {
				t.Errorf("with the nodes %v, the former machine is served by %s, want n3", hears, by)
			}
		}
		r.idle(aloneLease)
		if next.End(); len(next.Events()) > 0 {
			t.Fatalf("with the nodes %v, the new machine was served: %+v", hears, next.Events())
		}
	}

	former.End()
	r.must(r.Heal(ctx, 3))
	r.says(1, "device "+r.cardOf(after), `(?s)former\s+reservation.*only\s+from\s+\d{4}`)
	r.says(1, "lease delete "+address+" --force --yes", `deleted`)
	r.gets(r.boots(after), address, time.Minute)
}

// A guest on the card of a reserved host gets its own reservation while a node is cut off.
func TestAlone_GuestOnAReservedCard(t *testing.T) {
	const asHost, asGuest = `send dhcp-client-identifier "host";`, `send dhcp-client-identifier "guest";`
	r := newBareRig(t, Options{Config: aloneConfig, Relay: true})
	ctx, machine := t.Context(), addHost(t, r.Lab, "machine", Far, "")
	r.reserveFor(machine, "10.68.0.20")
	host := r.boots(machine, asHost)
	r.gets(host, "10.68.0.20", time.Minute)
	host.End()
	r.idle(2 * time.Second)
	r.must(r.Partition(ctx, 3, Peers))
	r.must(r.Node(3).Kill())
	r.must(r.WaitDead(ctx, 1, 3))
	r.says(1, "reservation add --address 10.68.0.21 --client-id 67:75:65:73:74", `10\.68\.0\.21`)
	r.must(r.Cut(ctx, 1, Cut{What: Clients}))
	r.must(r.Cut(ctx, 2, Cut{What: Clients}))
	r.must(r.Node(3).Start())

	host = r.boots(machine, asHost)
	r.gets(host, "10.68.0.20", time.Minute)
	host.End()
	guest := r.boots(machine, asGuest)
	if r.idle(aloneLease); len(guest.Events()) > 0 {
		t.Fatalf("the guest was served by the node that lacks its reservation: %+v", guest.Events())
	}
	r.says(3, "device "+r.cardOf(machine), `new\s+client\s+identifier`)
	r.says(3, "device list --state without-address", r.cardOf(machine))
	r.must(r.Heal(ctx, 3))
	r.gets(guest, "10.68.0.21", time.Minute)
}

// Two machines swap their addresses, as the preview of that change advises.
func TestAlone_Swap(t *testing.T) {
	text := func(first, second string) string {
		return "subnets: [{prefix: 10.67.0.0/16, without-quorum: {reservations: on}, reservations: [" +
			"{address: 10.67.0.20, hardware: '" + first + "'}, {address: 10.67.0.21, hardware: '" + second + "'}]}]\n"
	}
	r := newBareRig(t, Options{Config: "subnets: [{prefix: 10.67.0.0/16}]\n"})
	o, a, b := r.at(1), addHost(t, r.Lab, "a", LAN, ""), addHost(t, r.Lab, "b", LAN, "")
	r.must(os.WriteFile(filepath.Join(o.node.Dir, "before.yaml"), []byte(text(r.cardOf(a), r.cardOf(b))), 0o600))
	r.must(os.WriteFile(filepath.Join(o.node.Dir, "after.yaml"), []byte(text(r.cardOf(b), r.cardOf(a))), 0o600))
	o.types("dhcpctl config apply before.yaml")
	for h, address := range map[*Host]string{a: "10.67.0.20", b: "10.67.0.21"} {
		c := r.boots(h)
		r.gets(c, address, time.Minute)
		c.End()
		_, err := h.Exec(t.Context(), "ip", "addr", "flush", "dev", "eth0")
		r.must(err)
	}
	advice := o.sees("dhcpctl config diff after.yaml", `apply the change, and then run (dhcpctl .*) for each`)
	o.types("dhcpctl config apply after.yaml --yes")
	r.says(1, "device "+r.cardOf(a), `(?s)former\s+reservation.*only\s+from\s+\d{4}`)
	for _, address := range []string{"10.67.0.20", "10.67.0.21"} {
		o.types(strings.Replace(advice, "ADDRESS", address, 1))
	}
	r.gets(r.boots(a), "10.67.0.21", time.Minute)
	r.gets(r.boots(b), "10.67.0.20", time.Minute)
}

// UEFI firmware loads its boot file from the only node that runs.
func TestNetboot_Alone(t *testing.T) {
	if !*allFirmware {
		t.Skip("it needs -all-firmware")
	}
	r := newBareRig(t, Options{
		Config: "next-server: node\nboot-file-name: snponly.efi\n" +
			"subnets: [{prefix: 10.67.0.0/16, without-quorum: {reservations: on}}]\n",
		NodeFile: "boot: {folder: /usr/lib/ipxe}\n", Patience: time.Minute,
	})
	_, err := r.Ctl(t.Context(), 1, "reservation", "add", "--address", "10.67.0.21", "--hardware", trialHardware)
	r.must(err)
	r.idle(2 * time.Second)
	for _, n := range r.Nodes() {
		r.must(n.Kill())
	}
	r.must(r.Node(1).Start())
	m := r.switchOn("pc", trialUEFI+",splash-time=0"+uefiWithout+"IPv6PXESupport,string=no")
	r.awaitOutput(m.process, `iPXE initialising`)
}
