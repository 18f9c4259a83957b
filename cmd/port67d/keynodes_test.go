package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"port67/client"
	"port67/cluster"
	"port67/cmd/port67d/demo"
	"port67/cmd/port67d/node"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server/listen"
	"port67/test/testenv"
)

// keyDevices is the number of devices that have a lease from the serving node.
const keyDevices = 150

// keyNodes holds the nodes whose files are written from keyRows, and the servers that they call.
type keyNodes struct {
	rows      []keyRow
	collector *collector
	provider  *identityProvider

	serving, witness       *keyNode
	bootLimited, bootPlain *bootNode

	signedIn *signIn // nil until a browser has signed in
}

// keyNode is a node with its folder, its node file and its log.
type keyNode struct {
	role      role
	variables map[string]string

	// These fields are set only for a node in the test's process. The options are those that its host has got.
	node    *node.Node
	clients listen.Options
	cluster cluster.Options
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until check returns nil.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for err := check(); err != nil; err = check() {
		if !wallclock.Sleep(ctx, devPoll) {
			t.Fatal(err)
		}
	}
}

// startKeyNodes starts the nodes that several rows observe. They run until the test ends.
func startKeyNodes(t *testing.T, rows []keyRow) *keyNodes {
	k := &keyNodes{rows: rows, collector: startCollector(t), provider: startIdentityProvider(t)}
	if testenv.IsRoot() {
		k.bootLimited = startBootNode(t, k.newNode(t, bootLimited))
		k.bootPlain = startBootNode(t, k.newNode(t, bootPlain))
	}
	k.startServing(t)
	k.startWitness(t)
	return k
}

func (k *keyNodes) startServing(t *testing.T) {
	n := k.newNode(t, serving)
	k.serving = n
	writeOldLeaseLog(t, n.path("leases"))
	n.create(t, "init", "--config", writeFile(t, "dhcp.yaml", demo.SiteConfig()))
	devices, err := demo.NewSite(1)
	must(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = devices.Run(t.Context()) }) // After an error, the devices get no leases.

	must(t, n.runHere(t.Context(), t, devices, func(o *cluster.Options) {
		o.Timing.PromoteAfter = time.Hour // A second voter could cost the quorum on a busy machine.
	}))
	eventually(t, n.node.Unready)
	must(t, devices.SwitchOn(keyDevices))
	eventually(t, func() error {
		if got := devices.Figures().Holding; got != keyDevices {
			return fmt.Errorf("got %d devices with an address, want %d", got, keyDevices)
		}
		return nil
	})
}

func (k *keyNodes) startWitness(t *testing.T) {
	n := k.newNode(t, witness)
	k.witness = n
	k.provider.writeFiles(t, n)
	must(t, os.WriteFile(n.path("arbiter"), []byte("#!/bin/sh\necho \"$1\" >\"$0.called\"\n"), 0o700))
	createAccounts(t, k.serving)
	token, err := k.serving.clusterAPI(t).CreateToken(t.Context(), &adminv1.CreateTokenRequest{})
	must(t, err)
	n.create(t, "join", "--token", token.GetToken(), k.serving.address("PEER"))
	n.runProcess(t, "SSL_CERT_FILE="+n.path("site.crt"))
	api := n.clusterAPI(t)
	joined := k.serving.node.Cluster().Status().AppliedIndex
	eventually(t, func() error {
		status, err := api.GetStatus(t.Context(), &adminv1.GetStatusRequest{})
		if err == nil && (status.GetLeaderName() == "" || status.GetAppliedIndex() < joined) {
			return fmt.Errorf("the witness has the status %v, want a leader and entry %d", status, joined)
		}
		return err
	})
}

// newNode creates the folder and the node file of a node.
func (k *keyNodes) newNode(t *testing.T, r role) *keyNode {
	t.Helper()
	group, err := user.LookupGroupId(strconv.Itoa(socketGroup()))
	must(t, err)
	n := &keyNode{role: r, variables: map[string]string{
		"ROLE":      string(r),
		"DIR":       t.TempDir(),
		"GROUP":     group.Name,
		"COLLECTOR": k.collector.url,
		"PROVIDER":  k.provider.URL,
	}}
	for _, name := range []string{"PEER", "ADMIN", "METRICS", "KEA"} {
		port, err := freePort()
		must(t, err)
		n.variables[name] = fmt.Sprint(port.Port())
	}
	text := os.Expand(nodeFileOf(r, k.rows), func(name string) string { return n.variables[name] })
	must(t, os.WriteFile(n.path("node.yaml"), []byte(text), 0o600))
	must(t, os.WriteFile(n.path("log"), nil, 0o600))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the node file of %s:\n%s\nits log:\n%s", r, text, n.log(t))
		}
	})
	return n
}

// nodeFileOf returns the text of a node file with the values that the rows have for a node.
func nodeFileOf(r role, rows []keyRow) string {
	sections := map[string]string{}
	for _, row := range rows {
		value := cmp.Or(row.values[r], row.values[everyNode])
		if value == "" {
			continue
		}
		if section, name, nested := strings.Cut(row.key, "."); nested {
			sections[section] += "\n  " + name + ": " + value
		} else {
			sections[section] = " " + value
		}
	}
	var text strings.Builder
	for _, section := range slices.Sorted(maps.Keys(sections)) {
		fmt.Fprintf(&text, "%s:%s\n", section, sections[section])
	}
	return text.String()
}

func (n *keyNode) path(name string) string { return filepath.Join(n.variables["DIR"], name) }

// address returns the address of the port that a variable names.
func (n *keyNode) address(port string) string { return "127.0.0.1:" + n.variables[port] }

// create runs port67d init or join with the node file.
func (n *keyNode) create(t *testing.T, args ...string) {
	t.Helper()
	var out bytes.Buffer
	if status := execute(t.Context(), append(args, "--node", n.path("node.yaml")), &out, &out); status != 0 {
		t.Fatalf("port67d %s for %s: exit code %d: %s", args[0], n.role, status, &out)
	}
}

// runProcess starts port67d run with the node file. A node that serves clients pings, so it may start only in
// a network namespace that has nothing but loopback.
func (n *keyNode) runProcess(t *testing.T, environ ...string) {
	t.Helper()
	links, err := net.Interfaces()
	must(t, err)
	leadsOut := func(l net.Interface) bool { return l.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp }
	if n.role != witness && slices.ContainsFunc(links, leadsOut) {
		t.Fatalf("the node could ping through the interfaces %v", links)
	}
	cmd := exec.CommandContext(t.Context(), "port67d", "run", "--node", n.path("node.yaml"))
	cmd.Env = append(os.Environ(), environ...)
	cmd.Stderr = n.openLog(t)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // The end of the test has killed the process.
}

// runHere starts the node from its node file on the host of port67d dev, because the sockets of DHCP need
// privileges. It returns when the node is built, or else the reason why the node does not start.
func (n *keyNode) runHere(ctx context.Context, t *testing.T, devices *demo.Site, adapt func(*cluster.Options),
) error {
	t.Helper()
	s, err := settingsSource{file: n.path("node.yaml"), must: true}.load()
	must(t, err)
	dev := (&devNode{site: devices}).host()
	host := dev
	host.Clients = func(o listen.Options) (node.ClientListener, error) {
		n.clients = o
		return dev.Clients(o)
	}
	host.Cluster = func(o cluster.Options) cluster.Options {
		n.cluster = dev.Cluster(o)
		adapt(&n.cluster)
		return n.cluster
	}
	built := make(chan *node.Node, 1)
	options := node.Options{
		Settings: s,
		Host:     host,
		Log:      slog.New(newHandler(s, n.openLog(t))),
		Built:    func(made *node.Node) { built <- made },
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer close(built)
		err = node.Run(ctx, options)
	})
	if n.node = <-built; n.node == nil {
		return err
	}
	return nil
}

func (n *keyNode) openLog(t *testing.T) *os.File {
	t.Helper()
	file, err := os.OpenFile(n.path("log"), os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return file
}

func (n *keyNode) log(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(n.path("log"))
	must(t, err)
	return string(text)
}

// dial connects to the admin socket, as soon as the node has opened it.
func (n *keyNode) dial(t *testing.T) *grpc.ClientConn {
	t.Helper()
	awaitSocket(n.path("ctl.sock"), time.Minute)
	conn, err := client.Dial(client.Options{Socket: n.path("ctl.sock")})
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (n *keyNode) clusterAPI(t *testing.T) adminv1.ClusterServiceClient {
	t.Helper()
	return adminv1.NewClusterServiceClient(n.dial(t))
}

// member returns the description that the node gives of itself.
func (n *keyNode) member(t *testing.T) *adminv1.Node {
	t.Helper()
	resp, err := n.clusterAPI(t).GetNode(t.Context(), &adminv1.GetNodeRequest{})
	must(t, err)
	return resp.GetNode()
}

func (n *keyNode) examine(t *testing.T) *adminv1.ExamineNodeResponse {
	t.Helper()
	resp, err := n.clusterAPI(t).ExamineNode(t.Context(), &adminv1.ExamineNodeRequest{})
	must(t, err)
	return resp
}

// wantEqual compares an observation with the value that the node file asks for.
func wantEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %#v, want %#v", what, got, want)
	}
}
