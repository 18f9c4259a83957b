//go:build lab

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	tenantsPage = "relays.md"
	// contested is the address that a client of each tenant asks for.
	contested = "10.68.0.150"
)

// tenant is a row of the table in relays.md.
type tenant struct {
	name   string
	nodes  []string
	router string
}

func tenantOfPage(o operator, name string) tenant {
	row := o.finds(readFile(o.t, "../../docs/operations/"+tenantsPage), `(?m)^\| `+name+` \| (.*) \|$`)
	cells := strings.Split(row, " | ")
	return tenant{name: name, nodes: cells[:3], router: cells[3]}
}

// script runs lines in one shell, and returns their output. Each command must succeed.
func (o operator) script(lines string) string {
	o.t.Helper()
	out, err := o.try("set -e\n" + lines)
	o.must(err)
	return out
}

// create creates the tenant's cluster, with one node on each host. It adds to the page's files only that slow
// disks and short leases are allowed.
func (tn tenant) create(t *testing.T, hosts []operator) {
	t.Helper()
	file := "dhcp-" + tn.name + ".yaml"
	hosts[0].writes(file, recipe(t, tenantsPage, "# "+file)+"lease: {min: 10s}\n")
	_, prepare, _ := strings.Cut(recipe(t, tenantsPage, "tenant=red"), "\n")
	prepare += "echo 'allow-slow-disk: on' >>/etc/port67/$tenant.yaml\n"
	found := recipe(t, tenantsPage, "port67d init")
	token := "tenant=" + tn.name + "\n" + hosts[0].finds(found, `(dhcpctl .*)`)
	for i, o := range hosts {
		next := found
		if i > 0 {
			secret := hosts[0].sees(token, `--token (\S+)`)
			next = strings.NewReplacer("TOKEN", secret, "10.67.0.11", tn.nodes[0]).
				Replace(recipe(t, tenantsPage, "port67d join"))
		}
		values := fmt.Sprintf("tenant=%s name=n%d address=%s router=%s\n",
			tn.name, i+1, tn.nodes[i], tn.router)
		t.Log(o.script(values + prepare + next))
	}
}

// awaitVoters waits until the tenant's node on a host reports three voters.
func (tn tenant) awaitVoters(o operator) {
	o.t.Helper()
	o.sees("dhcpctl --socket /run/port67-"+tn.name+"/admin.sock cluster status -o json | "+
		"grep -cE 'NODE_ROLE_(LEADER|FOLLOWER)'", `^3\n`)
}

// connect creates the link of the tenant's clients, and a router with dhcrelay.
func (tn tenant) connect(r *rig) {
	ctx := r.t.Context()
	r.must(r.addLink(ctx, Link(tn.name)))
	router := addHost(r.t, r.Lab, "", LAN, tn.router+"/16")
	r.must(r.plug(ctx, router, "eth1", Link(tn.name), "10.68.0.1/24"))
	_, err := router.Exec(ctx, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
	r.must(err)
	_, err = router.StartRelay(ctx, append([]string{"-id", "eth1", "-iu", "eth0"}, tn.nodes...)...)
	r.must(err)
}

// bind starts a dhclient with a short lease, and checks that the tenant's cluster gives it the address.
func (tn tenant) bind(r *rig, address string) (*Client, Event) {
	r.t.Helper()
	c, err := r.newClient(addHost(r.t, r.Lab, "", Link(tn.name), ""), Dhclient)
	r.must(err)
	argv, err := c.command(24)
	r.must(err)
	conf := readFile(r.t, c.file("conf")) + fmt.Sprintf("initial-interval 1;\nbackoff-cutoff 1;\n"+
		"send dhcp-requested-address %s;\nsend host-name \"pc-%s\";\n", address, tn.name)
	r.must(os.WriteFile(c.file("conf"), []byte(conf), 0o644))
	c.proc, err = c.startConfined(argv...)
	r.must(err)
	r.t.Cleanup(c.End)
	bound, err := c.Await(r.t.Context(), "bound", time.Minute)
	r.must(err)
	if bound.Address != address || !slices.Contains(tn.nodes, bound.Server) {
		r.t.Fatalf("%s: got %+v, want %s from one of %v", tn.name, bound, address, tn.nodes)
	}
	return c, bound
}

// kill ends all processes of the operator's machine at once.
func (o operator) kill() {
	o.t.Helper()
	pid, err := strconv.Atoi(o.systemd)
	o.must(err)
	o.must(syscall.Kill(pid, syscall.SIGKILL))
}

// Two tenants have a cluster each, on three shared hosts with systemd. Their relay agents have the same
// address. A client of each tenant holds the same IP address, and keeps it while a host is killed.
//
//lab:heavy
func TestRecipe_Tenants(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 4, Members: -1})
	r.must(r.build(t.Context()))
	desk := r.at(4)
	_, blue, _ := strings.Cut(recipe(t, tenantsPage, "# dhcp-blue.yaml"), "subnets:\n")
	desk.writes("both.yaml", recipe(t, tenantsPage, "# dhcp-red.yaml")+blue)
	desk.sees("port67d check --config both.yaml || echo refused", `(?s)overlaps.*refused`)

	hosts := []operator{r.withSystemd(1), r.withSystemd(2), r.withSystemd(3)}
	for _, o := range hosts {
		o.types("dpkg --install port67.deb")
		o.script(recipe(t, tenantsPage, "NetworkNamespacePath"))
	}
	tenants := []tenant{tenantOfPage(desk, "red"), tenantOfPage(desk, "blue")}
	for _, tn := range tenants {
		tn.create(t, hosts)
		tn.connect(r)
		r.must(os.Mkdir(filepath.Join(desk.node.Dir, tn.name), 0o700))
		for _, file := range []string{"ca.crt", "admin.crt", "admin.key"} {
			desk.writes(tn.name+"/"+file, hosts[0].script("cat /var/lib/port67-"+tn.name+"/"+file))
		}
	}
	for _, tn := range tenants {
		tn.awaitVoters(hosts[0])
	}

	t.Log("As after a boot, the node of red on host 3 starts without its namespace.")
	hosts[2].script("systemctl stop port67-net@red\ntest ! -e /run/netns/red\nsystemctl start port67@red")
	tenants[0].awaitVoters(hosts[2])

	redClient, first := tenants[0].bind(r, contested)
	blueClient, _ := tenants[1].bind(r, contested)

	t.Log("The host that has answered the client of red is killed.")
	dead := slices.Index(tenants[0].nodes, first.Server)
	hosts[dead].kill()
	for i, c := range []*Client{redClient, blueClient} {
		tn := tenants[i]
		c.passed = len(c.Events())
		tn.bind(r, "10.68.0.151")
		for range 2 {
			renewed, err := c.Await(t.Context(), "renewed", time.Minute)
			r.must(err)
			if renewed.Address != contested || renewed.Server == tn.nodes[dead] {
				t.Errorf("%s: got %+v, want %s from a running node", tn.name, renewed, contested)
			}
		}
		if slices.ContainsFunc(c.Events(), func(e Event) bool { return e.Name == "gone" }) {
			t.Errorf("%s: the client has lost its lease: %+v", tn.name, c.Events())
		}
		desk.finds(readFile(t, c.file("leases")), `(domain-name "`+tn.name+`.example.org")`)
	}

	out := desk.script("export XDG_CONFIG_HOME=$PWD\n" + recipe(t, tenantsPage, "context add"))
	desk.finds(out, `(?s)(10\.68\.0\.150 [^\n]*pc-red.*10\.68\.0\.150 [^\n]*pc-blue)`)
}

// Tenants that share a pool get different addresses, and their own options.
func TestRecipe_TenantsShareAPool(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: recipe(t, tenantsPage, "relay.remote_id")})
	c := r.newCaller()
	var addresses []string
	for i, name := range []string{"red", "blue"} {
		device := fmt.Sprintf("0%d 82.2=%s 82.5=10.68.0.1", i+1, name)
		addresses = append(addresses, c.bind(device))
		if got := c.ask("discover " + device).DomainName(); got != name+".example.org" {
			t.Errorf("%s: got the domain %q, want %s.example.org", name, got, name)
		}
	}
	if addresses[0] == addresses[1] {
		t.Errorf("got %v, want different addresses", addresses)
	}
}
