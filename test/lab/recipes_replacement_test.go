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
)

const replacementConfig = `lease: {default: 8h, max: 8h}
ddns: {domain: example.org}
subnets:
  - {prefix: 10.67.0.0/16, without-quorum: {reservations: on}}
  - {prefix: 10.68.0.0/24, options: {routers: [10.68.0.1]}, pools: [{range: 10.68.0.100-10.68.0.199}]}
  - {prefix: "2001:db8:67::/64"}
  - {prefix: "2001:db8:68::/64", pools: ["2001:db8:68::1000/116"]}
`

// workshop is a lab in which servers are repaired and moved.
type workshop struct{ *rig }

func (w workshop) card(n int) string { return fmt.Sprintf("02:67:00:00:aa:%02d", n) }

// says runs dhcpctl, and wants a text in its output or in its error.
func (w workshop) says(command, want string) {
	w.t.Helper()
	out, err := w.Ctl(w.t.Context(), 1, strings.Fields(command)...)
	w.t.Logf("dhcpctl %s\n%s%v", command, out, err)
	if !strings.Contains(fmt.Sprint(out, err), want) {
		w.t.Fatalf("want %q", want)
	}
}

// machine returns a new host with card n.
func (w workshop) machine(link Link, n int) *Host {
	h, err := w.AddRouter(w.t.Context(), "", link)
	w.must(err)
	_, err = h.Exec(w.t.Context(), "sh", "-c", "ip link set eth0 down; ip link set eth0 address "+w.card(n)+" up")
	w.must(err)
	return h
}

func (w workshop) unplug(h *Host) {
	_, err := h.Exec(w.t.Context(), "ip", "link", "set", "eth0", "down")
	w.must(err)
}

// boots starts a machine with card n, and wants the address, also as the only one of the name.
func (w workshop) boots(link Link, n int, name, address string) *Client {
	w.t.Helper()
	c := startClient(w.t, w.Lab, w.machine(link, n), Udhcpc, 0, "hostname:"+name)
	if got := w.address(c); got != address {
		w.t.Fatalf("%s got %s, want %s", name, got, address)
	}
	w.resolves("a", name, address)
	return c
}

func (w workshop) address(c *Client) string {
	w.t.Helper()
	bound, err := c.Await(w.t.Context(), "bound", 40*time.Second)
	w.must(err)
	return bound.Address
}

// boots6 runs dhclient on h until it has an address that begins with prefix, and then cuts the power.
func (w workshop) boots6(h *Host, prefix string) {
	w.t.Helper()
	w.until("a link-local address", `fe80`, func(ctx context.Context) (string, error) {
		return h.Exec(ctx, "sh", "-c", "ip link set eth0 up; ip -6 addr show dev eth0 -tentative")
	})
	c, err := w.StartClient6(h, Dhclient, Address)
	w.must(err)
	w.until("an IPv6 address", "^"+prefix, func(ctx context.Context) (string, error) {
		a, err := c.Leased(ctx, "eth0")
		return a.String(), err
	})
	c.End()
	w.unplug(h)
}

func (w workshop) until(what, pattern string, look func(context.Context) (string, error)) {
	w.t.Helper()
	w.must(Poll(w.t.Context(), what, 40*time.Second, func(ctx context.Context) error {
		if got, err := look(ctx); !regexp.MustCompile(pattern).MatchString(got) {
			return fmt.Errorf("got %q (%w), want %s", got, err, pattern)
		}
		return nil
	}))
}

func (w workshop) resolves(kind, name, address string) {
	w.t.Helper()
	w.until("the name "+name, `^\s*\S+\s+Address: `+address+`\s*$`, func(ctx context.Context) (string, error) {
		out, err := w.Relay().Exec(ctx, "busybox", "nslookup", "-type="+kind, name+".example.org", w.Node(1).Addr)
		_, answers, _ := strings.Cut(out, "Name:")
		return answers, err
	})
}

// Each common job of a data centre takes one command, and the machine boots with the right address and name.
func TestReplacement(t *testing.T) {
	w := workshop{newBareRig(t, Options{IPv6: true, Config: replacementConfig})}
	_, err := w.StartRelay(t.Context(), "10.67.0.2", "10.67.0.3", "10.67.0.4")
	w.must(err)
	_, err = w.StartRelay6(t.Context())
	w.must(err)
	w.replaceBoard()
	w.reinstall()
	w.move()
	w.exclude()
	w.replaceWithoutNode()
}

func (w workshop) replaceBoard() {
	w.says("reservation add --address 10.68.0.11 --hostname db --hardware "+w.card(1), "added")
	old := w.boots(Far, 1, "db", "10.68.0.11")
	w.must(old.Release(w.t.Context()))
	w.until("the release", "released", func(ctx context.Context) (string, error) { return w.Ctl(ctx, 1, "lease", "show", "10.68.0.11") })
	old.End()
	w.says("reservation update db --old-device-gone --hardware "+w.card(2), "deleted")
	w.unplug(w.boots(Far, 2, "db", "10.68.0.11").Host)
}

func (w workshop) reinstall() {
	const address = "2001:db8:68::12"
	w.says("reservation add --address "+address+" --hostname app --hardware "+w.card(3), "added")
	w.boots6(w.machine(Far, 3), address+"$")
	<-time.After(time.Second) // The time is a part of the DUID.
	fresh := w.machine(Far, 3)
	w.boots6(fresh, "2001:db8:68::1...$")
	w.until("the warning", "reservation update "+address+" --old-device-gone", func(ctx context.Context) (string, error) {
		return w.Ctl(ctx, 1, "alarm", "list", "-o", "json")
	})
	w.says("device list", "wrong address")
	w.says("reservation update app --old-device-gone", "deleted")
	w.boots6(fresh, address+"$")
	w.resolves("aaaa", "app", address)
}

// move also replaces a board under without-quorum, and moves a server that gets a new board on the way.
func (w workshop) move() {
	w.says("reservation add --address 10.67.0.13 --hostname web --hardware "+w.card(4), "added")
	w.unplug(w.boots(LAN, 4, "web", "10.67.0.13").Host)
	w.says("reservation update web --old-device-gone --hardware "+w.card(5), "deleted")
	w.unplug(w.boots(LAN, 5, "web", "10.67.0.13").Host)
	w.says("reservation update web --address 10.68.0.13", "updated")
	w.unplug(w.boots(Far, 5, "web", "10.68.0.13").Host)
	w.says("reservation update web --address 10.67.0.14 --hardware "+w.card(6), "updated")
	w.unplug(w.boots(LAN, 6, "web", "10.67.0.14").Host)
}

func (w workshop) exclude() {
	host := w.machine(Far, 7)
	boot := func() string { // dhclient remembers its lease, and asks for it again.
		c, err := w.newClient(host, Dhclient)
		w.must(err)
		argv, err := c.command(0)
		w.must(err)
		w.must(os.WriteFile(c.file("conf"), []byte(`send host-name "laptop";`), 0o600))
		w.must(os.RemoveAll(c.eventsFile()))
		c.proc, err = c.startConfined(argv...)
		w.must(err)
		defer c.End()
		got := w.address(c)
		w.resolves("a", "laptop", got)
		w.until("the stored lease", got, func(ctx context.Context) (string, error) { return host.Exec(ctx, "cat", c.file("leases")) })
		return got
	}
	had := boot()
	file := filepath.Join(w.Dir(), "excluded.yaml")
	w.must(os.WriteFile(file, []byte(strings.Replace(replacementConfig, "199}]", "199}], exclude: ["+had+"]", 1)), 0o600))
	w.says("config apply --yes "+file, "is active")
	if boot() == had {
		w.t.Errorf("the laptop got the excluded %s again", had)
	}
}

func (w workshop) replaceWithoutNode() {
	w.must(w.Node(3).Kill())
	w.must(w.WaitDead(w.t.Context(), 1, 3))
	w.leader()
	command := "reservation update db --old-device-gone --hardware " + w.card(8)
	w.says(command, "--force --without-node n3")
	w.says("reservation list", w.card(2))
	w.says(command+" --without-node n3", "Will that device stay off until 2")
	w.says(command+" --without-node n3 --yes", "keep that device off until 2")
	w.unplug(w.boots(Far, 8, "db", "10.68.0.11").Host)
	w.says("audit list", "lease 10.68.0.11 (without node n3")
	w.says("lease delete 10.68.0.11 --force --without-node n3 --yes", "keep that device off")
	w.says("lease delete 10.67.0.14 --force --without-node n3 --yes", "without-quorum")
}

// The check in reservations.md fails exactly if an address stays blocked. After the exit code 5, jq does not run.
func TestRecipe_StillBlocked(t *testing.T) {
	w := workshop{newBareRig(t, Options{IPv6: true, Config: replacementConfig + "reservation-sources: [{name: cmdb}]\n"})}
	o := w.at(1)
	example := recipe(t, "reservations.md", "result.json")
	_, check, _ := strings.Cut(example, " -o json")
	wants := func(script, want string) {
		t.Helper()
		if got, err := o.try(script); !strings.HasSuffix(got, want+"\n") || (err == nil) != (want == "true") {
			t.Errorf("%s: got %q, %v; want %s", script, got, err, want)
		}
	}
	holds := func(address string, card int) {
		t.Helper()
		o.writes("leases", fmt.Sprintf("0 %s %s * *\n", w.card(card), address))
		o.types("dhcpctl import dnsmasq --leases leases --yes")
	}
	holds("10.68.0.11", 1)
	o.types("dhcpctl reservation add --address 10.68.0.11 --hostname db --hardware " + w.card(1))
	wants(example, "true")

	t.Log("A third machine holds the address, so a statement about the old card frees nothing.")
	holds("10.68.0.12", 9)
	booked := "stays booked for " + w.card(9)
	wants("dhcpctl reservation add --address 10.68.0.12 --hostname web --hardware "+w.card(3)+" -o json"+check, "false")
	o.types("dhcpctl reservation add --address 2001:db8:68::12 --hostname web --hardware " + w.card(3))
	for i, key := range []string{"10.68.0.12", "2001:db8:68::12"} {
		wants("dhcpctl reservation update "+key+" --hardware "+w.card(4+i)+" --old-device-gone -o json"+check, booked)
	}
	o.writes("table", "address,hardware\n10.68.0.12,"+w.card(6)+"\n")
	table := "dhcpctl import csv table --apply --old-device-gone -o json" + check
	wants(table, booked)
	wants(table, "false")
	wants("dhcpctl reservation update 10.68.0.12 --old-device-gone -o json"+check, "true")
	wants(table, "true")

	t.Log("A source may deliver the same table again.")
	holds("10.68.0.13", 8)
	o.writes("table", "address,hardware\n10.68.0.13,"+w.card(7)+"\n")
	table = "dhcpctl import csv table --source cmdb --apply -o json" + check
	wants(table, "false")
	wants(table, "false")
	o.types("dhcpctl lease delete 10.68.0.13 --force --yes")
	wants(table, "true")
}
