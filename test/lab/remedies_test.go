//go:build lab

package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"port67/ops/load"
	"port67/storage"
	"port67/storage/disk"
)

// This file has steps of the emergency tests. Each step causes a fault, and follows the advice of the product.

// readyz is a command that shows why a node is not ready.
const readyz = "curl --silent --noproxy '*' http://127.0.0.1:6703/readyz"

// showFile returns a command that prints a file of the repository.
func showFile(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs("../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return "cat " + path
}

// singleConfig has three subnets with one address each, and a receiver of events. The long grace period keeps
// the address of an expired lease occupied until the test ends.
const singleConfig = rigConfig + `  - {prefix: 10.68.0.0/24, pools: [10.68.0.10-10.68.0.10]}
  - {prefix: 10.71.0.0/24, pools: [10.71.0.10-10.71.0.11]}
  - {prefix: 10.72.0.0/24, pools: [10.72.0.10-10.72.0.11], lease: {default: 10s}}
booking: {factor: 1, grace: 1h + 1%}
event-receivers:
  - {name: ipam, url: "http://10.67.0.9:8080/hook", events: [lease]}
`

// setClocks makes the wall clocks of all nodes wrong by d. The nodes must be built with the tag faults.
func (r *rig) setClocks(d time.Duration) {
	r.t.Helper()
	for _, n := range r.Nodes() {
		r.must(n.Break(fmt.Sprintf(`{"Wall": %d}`, d)))
	}
}

// repairsItsCertificate follows the advice for a node whose certificate has expired because of wrong clocks. The
// administrator works on first, the node that has created the cluster.
func (o operator) repairsItsCertificate(first operator) {
	const remote = "dhcpctl --ca data/ca.crt --cert data/admin.crt --key data/admin.key --server "
	list := remote + o.node.Addr + ":6702 reservation list"
	doctor := first.sees(list, `has expired(?s:.*)run (dhcpctl.*) on the node's machine`)
	first.sees(remote+first.node.Addr+":6702 doctor",
		`not examined: node `+o.node.Name+`.*\n.*run `+doctor+` on the machine of that node`)
	o.sees(doctor, `node `+o.node.Name+` has expired.*\n.*correct the clocks of that node and of the leader`)
	o.holding(o.load.Add(load.Group{Clients: 5}), 5)

	o.setClocks(0)
	o.sees(doctor, `(?m)^ok +certificates +1 checked`)
	first.sees(list, `10\.67\.0\.77`)
}

// repairsFullPools follows the advice for the two pools of singleConfig that are behind relay agents.
func (o operator) repairsFullPools() {
	_, err := o.host.Exec(o.t.Context(), "sh", "-c",
		"ip address add 10.71.0.1/32 dev lo && ip address add 10.72.0.1/32 dev lo")
	o.must(err)
	o.types("ip route add 10.71.0.0/24 via 10.67.0.9\nip route add 10.72.0.0/24 via 10.67.0.9")
	var clients *load.Load
	o.must(o.host.In(func() (err error) {
		clients, err = load.Open(load.Options{
			NoUnicast: true, FirstClient: 1000, Relays: []load.Relay{via("10.71.0.1", 1), via("10.72.0.1", 1)},
		})
		return err
	}))
	o.run(clients)
	client := func(relay int) *load.Crowd {
		return clients.Add(load.Group{Clients: 1, Via: []int{relay}, Plan: load.Plan{Silent: true}})
	}
	for range 2 { // A pool of one address could be full without a warning.
		o.bound(client(0), 1)
		o.bound(client(1), 1)
	}

	o.t.Log("A pool is exhausted.")
	o.sees("dhcpctl doctor", `10\.71\.0\.0/24.*\n.*→ [Ee]nlarge the pool`)
	page := showFile(o.t, "docs/operations/emergency.md")
	o.types("sed -i s/-10.71.0.11/-10.71.0.20/ FILE\n" + o.sees(page, "Enlarge the pool with `(.*?)`"))
	o.bound(client(0), 1)

	o.t.Log("A client that has left occupies a pool.")
	remove := o.sees("dhcpctl doctor", `10\.72\.0\.0/24.*\n.*(dhcpctl lease delete .*) frees`)
	o.types(strings.Replace(remove, "ADDRESS", "10.72.0.10", 1))
	o.sees("dhcpctl doctor", `(?m)^ok +pools`)
	o.bound(client(1), 1)
}

// retiredHook is a receiver of webhooks that answers 410 Gone until it is open.
type retiredHook struct {
	mu       sync.Mutex
	open     bool
	received []byte
}

func (h *retiredHook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // The test notices missing events.
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.open {
		w.WriteHeader(http.StatusGone)
		return
	}
	h.received = append(h.received, body...)
}

// repairsTheReceiver follows the advice for the receiver of singleConfig, which must then get an event for each
// of the leases.
func (o operator) repairsTheReceiver(leases map[string]string) {
	var port net.Listener
	o.must(o.host.In(func() (err error) {
		port, err = new(net.ListenConfig).Listen(o.t.Context(), "tcp", "10.67.0.9:8080")
		return err
	}))
	ipam := &retiredHook{}
	web := &http.Server{Handler: ipam, ReadHeaderTimeout: time.Minute}
	go func() { _ = web.Serve(port) }() // It ends with an error when it is closed.
	defer web.Close()

	o.t.Log("A webhook has no key.")
	o.types(o.sees("dhcpctl receiver list", `create one with (dhcpctl .*)`))

	o.t.Log("A receiver wants no more events.")
	resume := o.sees("dhcpctl receiver list", `delivery is stopped until you run (dhcpctl .*)`)
	o.sees("dhcpctl doctor", `to send events again, run `+regexp.QuoteMeta(resume)+`\n`)
	ipam.mu.Lock()
	ipam.open = true
	ipam.mu.Unlock()
	o.types(resume)
	o.must(Poll(o.t.Context(), "the events of all leases", 2*time.Minute, func(context.Context) error {
		ipam.mu.Lock()
		defer ipam.mu.Unlock()
		for addr := range leases {
			if !strings.Contains(string(ipam.received), `"`+addr+`"`) {
				return fmt.Errorf("no event for %s", addr)
			}
		}
		return nil
	}))
}

// repairsAccess follows the advice for certificates of administrators, and for login links.
func (o operator) repairsAccess() {
	as := func(files string) string {
		return fmt.Sprintf("dhcpctl --server %s:6702 --ca data/ca.crt --cert %s.crt --key %[2]s.key ", o.node.Addr, files)
	}
	o.t.Log("The certificate of an administrator has expired.")
	o.types("dhcpctl user add ada --role administrator --no-password")
	// The cluster refuses the certificate if its only second ends before the commit.
	o.sees("dhcpctl user certificate ada --valid-for 1s --out old", `certificate for ada written to old\.crt`)
	help := o.sees(as("old")+"lease list", `expired on (?s:.*)see (dhcpctl user certificate --help)`)
	o.types(o.sees(help, `(dhcpctl user certificate ada .*)`) + "\n" + as("ada") + "lease list")

	o.t.Log("The certificate of an administrator expires soon, and its files have the default names.")
	o.types("dhcpctl user add bob --role administrator --no-password\ndhcpctl user certificate bob --valid-for 24h")
	renew := o.sees(as("bob")+"doctor", `create a new certificate with dhcpctl (.*?)[,;]`)
	o.types(as("bob") + strings.Replace(renew, "NAME", "bob", 1))
	o.sees(as("NEW")+"doctor", `(?m)^ok +certificates +1 checked`)

	// The same advice has a part for the first administrator, whose certificate belongs to no account.
	first := strings.NewReplacer("NAME", "carol", "NEW", "carol", "dhcpctl ", as("data/admin"))
	o.types(first.Replace(o.sees(as("bob")+"doctor", `admin\.crt has no account, so if you use it, first run (dhcpctl .*?)\. `) +
		"\ndhcpctl " + renew))
	o.sees(as("carol")+"doctor", `(?m)^ok +certificates +1 checked`)

	o.t.Log("A login link was used already.")
	login := func(out string) string {
		return fmt.Sprintf(`curl --silent --show-error --fail-with-body --noproxy '*' --cacert data/ca.crt `+
			`-H 'Content-Type: application/json' -d '{"link":"%s"}' https://%s:6702/session`,
			o.finds(out, `/link/(\S+)`), o.node.Addr)
	}
	used := login(o.types("dhcpctl console"))
	o.types(used)
	o.types(login(o.types(o.sees(used, `create a new link with (dhcpctl[a-z ]+)`))))
}

// repairsTheInterface follows the advice for an interface that is down, and for one without an IPv4 or
// IPv6 address.
func (o operator) repairsTheInterface() {
	o.t.Log("The interface is down.")
	o.types("ip link set eth0 down")
	up := o.sees("cat log", `the interface is down: (ip link set \S+ up)`)
	o.sees("dhcpctl doctor", `→ `+up+`;`)
	o.types(up)
	o.sees("dhcpctl doctor", `(?m)^ok +interfaces`)

	o.t.Log("The interface has no address.")
	o.types("ip address flush dev eth0")
	add := o.sees("dhcpctl doctor", `→ (ip address add .*?);`)
	o.types(strings.Replace(add, "ADDRESS/LENGTH", o.node.Addr+"/16", 1))
	o.sees("dhcpctl doctor", `(?m)^ok +interfaces`)
	o.types("ip route replace " + loadRoute) // The kernel has deleted this route together with the address.
	o.holding(o.load.Add(load.Group{Clients: 5}), 5)

	o.t.Log("There is an IPv6 subnet, but IPv6 is switched off.")
	o.types("sed -i '/^subnets:/a\\  - {prefix: \"2001:db8:67::/64\", pools: [\"2001:db8:67::1:0-2001:db8:67::1:ff\"]}' FILE\n" +
		"dhcpctl config apply FILE")
	advice := o.sees("dhcpctl doctor", `no node has an IPv6 address.*\n.*→ (.*)`)
	advice = strings.NewReplacer("ADDRESS", "2001:db8:67::2", "INTERFACE", "eth0").Replace(advice)
	add, enable, _ := strings.Cut(advice, "; if that fails, first run ")
	if _, err := o.try(add); err == nil {
		o.t.Fatalf("%s succeeds although IPv6 is switched off", add)
	}
	o.types(enable + "\n" + add)
	o.sees("dhcpctl doctor", `(?m)^ok +interfaces`)
	o.sees("cat log", `listening for DHCPv6.*eth0`)
}

// alterLog changes the last entry that contains text in the log of a stopped node. The checksums of the log
// file stay valid, as if the entry had been damaged in memory.
func alterLog(data, text string, change func(entry []byte) ([]byte, error)) (err error) {
	folder, err := disk.Open(data, storage.Level)
	if err != nil {
		return err
	}
	defer folder.Close()
	log, err := folder.Log(nil, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	last, err := log.LastIndex()
	if err != nil {
		return err
	}
	var tail []*raft.Log
	for index := last; ; index-- {
		entry := new(raft.Log)
		if err := log.GetLog(index, entry); err != nil {
			return fmt.Errorf("no entry contains %q: %w", text, err)
		}
		tail = slices.Insert(tail, 0, entry)
		if bytes.Contains(entry.Data, []byte(text)) {
			entry.Data, err = change(entry.Data)
			return errors.Join(err, log.DeleteRange(index, last), log.StoreLogs(tail))
		}
	}
}
