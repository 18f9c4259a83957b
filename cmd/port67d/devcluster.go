package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"port67/client"
	"port67/cmd/port67d/demo"
	"port67/cmd/port67d/node"
	"port67/internal/shellquote"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
)

const (
	// devAccount is the account that the printed link logs in to.
	devAccount = "demo"
	// devStartMax is the time after which a cluster that is not ready counts as failed.
	devStartMax = 2 * time.Minute
	// devPoll is the interval at which a starting cluster is checked, and devChoose the interval at which the
	// node for the console is.
	devPoll, devChoose = 20 * time.Millisecond, 250 * time.Millisecond
)

// errInterrupted ends the temporary cluster after a signal.
var errInterrupted = errors.New("interrupted")

// devCluster is the cluster of port67d dev, with the site that it serves.
type devCluster struct {
	failover atomic.Pointer[devFailover]
	dir      string
	site     *demo.Site
	nodes    []*devNode
	lines    []devLine

	acting sync.Mutex // serializes the starts and stops of nodes

	mu     sync.Mutex
	chosen *node.Node      // the node that serves the console and the socket; nil: none
	target *demo.ProxyNode // describes chosen
	retire func()          // ends the requests to chosen
}

// devLine is the line between two nodes.
type devLine struct {
	*demo.Line
	between [2]string
}

// serveSite runs a temporary cluster and its simulated site until a signal arrives.
func serveSite(cmd *cobra.Command, nodes int) (err error) {
	signals := stopSignals()
	defer signal.Stop(signals)
	heap := make([]byte, heapUnused)
	defer runtime.KeepAlive(heap)
	c := &devCluster{retire: func() {}}
	if c.dir, err = os.MkdirTemp("", "port67-dev-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.dir)) }()
	log, err := os.OpenFile(filepath.Join(c.dir, "nodes.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	slog.SetDefault(slog.New(newHandler(node.Settings{}, log)))
	if c.site, err = demo.NewSite(nodes); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(cmd.Context())
	group.Go(func() error {
		select {
		case <-signals:
			return errInterrupted
		case <-ctx.Done():
			return nil
		}
	})
	group.Go(func() error { return c.site.Run(ctx) })
	group.Go(func() error {
		if err := c.create(ctx, nodes); err != nil {
			return err
		}
		return c.run(ctx, cmd.OutOrStdout())
	})
	err = group.Wait()
	c.acting.Lock()
	defer c.acting.Unlock()
	for _, d := range c.nodes {
		d.wait()
	}
	if errors.Is(err, errInterrupted) {
		return nil
	}
	return err
}

// create defines the nodes, each in a room of its own, and the lines between them. Two nodes get an arbiter.
func (c *devCluster) create(ctx context.Context, nodes int) error {
	var arbiter string
	if nodes == 2 {
		arbiter = filepath.Join(c.dir, "arbiter")
		if err := os.Mkdir(arbiter, 0o700); err != nil {
			return err
		}
	}
	for i := range nodes {
		name := fmt.Sprintf("n%d", i+1)
		d := &devNode{site: c.site, index: i, log: slog.With("on", name), lines: map[string]lineEnd{}}
		d.settings.ArbiterFolder = arbiter
		if nodes > 1 {
			d.settings.Room = fmt.Sprintf("dc-%c", 'a'+i)
		}
		dir := filepath.Join(c.dir, name)
		if err := errors.Join(os.Mkdir(dir, 0o700), makeTemporary(&d.settings, name, dir)); err != nil {
			return err
		}
		for _, other := range c.nodes {
			a, b := other.settings.PeerAdvertise, d.settings.PeerAdvertise
			l, err := demo.OpenLine(ctx, a, b)
			if err != nil {
				return err
			}
			other.lines[b], d.lines[a] = lineEnd{l, 0}, lineEnd{l, 1}
			c.lines = append(c.lines, devLine{l, [2]string{other.settings.Name, name}})
		}
		c.nodes = append(c.nodes, d)
	}
	return nil
}

// run starts the nodes and the devices, prints the link, and serves the console until ctx ends.
func (c *devCluster) run(ctx context.Context, out io.Writer) error {
	token, err := c.start(ctx)
	if err != nil {
		return fmt.Errorf("the temporary cluster did not start: %w", err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	console := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: demo.NewProxy(demo.Options{
		Port: strconv.Itoa(l.Addr().(*net.TCPAddr).Port), Token: token, Controls: c.controls(ctx), Node: c.choose,
	})}
	defer console.Close()
	go func() { _ = console.Serve(l) }() // It only ends with Close.
	c.choose()
	who := [...]string{"One node serves", "Two nodes with an arbiter serve", "Three nodes serve"}[len(c.nodes)-1]
	// A reader of standard output that hangs must not delay the stop.
	go fmt.Fprintf(out, `%s a simulated site; no DHCP message reaches a real network.
In another terminal:
  dhcpctl --socket %s cluster status
The log is %s. Press Ctrl-C to stop; this removes its folder.
Open the web console with this link:
  http://%s/#/link/%s
`, who, shellquote.Quote(c.socket()), filepath.Join(c.dir, "nodes.log"), l.Addr(), token)
	for wallclock.Sleep(ctx, devChoose) {
		c.choose()
	}
	return nil
}

// start forms the cluster as init and join do, and switches on the devices. It returns the API token of
// devAccount. The nodes run until ctx ends.
func (c *devCluster) start(ctx context.Context) (token string, err error) {
	starting, cancel := context.WithTimeout(ctx, devStartMax)
	defer cancel()
	first := c.nodes[0]
	if err := createSample(first.settings, c.dir, demo.SiteConfig()); err != nil {
		return "", err
	}
	if err := first.start(ctx); err != nil {
		return "", err
	}
	if err := c.await(starting, c.nodes[:1]); err != nil {
		return "", err
	}
	conn, err := client.Dial(client.Options{Socket: first.settings.AdminSocket})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if token, err = createDevAccount(starting, adminv1.NewAccessServiceClient(conn)); err != nil {
		return "", err
	}
	for _, d := range c.nodes[1:] {
		t, err := adminv1.NewClusterServiceClient(conn).CreateToken(starting, &adminv1.CreateTokenRequest{})
		if err != nil {
			return "", err
		}
		if err := join(starting, d.settings, first.settings.PeerAdvertise, t.GetToken()); err != nil {
			return "", err
		}
	}
	for _, d := range c.nodes[1:] {
		if err := d.start(ctx); err != nil {
			return "", err
		}
	}
	if err := c.await(starting, c.nodes); err != nil {
		return "", err
	}
	return token, c.site.Populate(starting)
}

// createDevAccount creates devAccount, and returns an API token for it.
func createDevAccount(ctx context.Context, access adminv1.AccessServiceClient) (string, error) {
	_, err := access.CreateAccount(ctx, &adminv1.CreateAccountRequest{
		Account: &adminv1.Account{Name: devAccount, Role: adminv1.Role_ROLE_ADMINISTRATOR},
	})
	if err != nil {
		return "", err
	}
	made, err := access.CreateAPIToken(ctx, &adminv1.CreateAPITokenRequest{Account: devAccount, Name: "link"})
	return made.GetToken(), err
}

// await waits until all these nodes serve clients, and see each other as voters. Two nodes must also
// have checked their arbiter.
func (c *devCluster) await(ctx context.Context, nodes []*devNode) (why error) {
	for wallclock.Sleep(ctx, devPoll) {
		why = nil
		for _, d := range nodes {
			n := d.running.Load()
			if n == nil {
				d.wait()
				return fmt.Errorf("%s has stopped: %v", d.settings.Name, d.failure.Load())
			}
			why = errors.Join(why, n.Unready())
			if st := n.Cluster().Status(); st.FailureTolerance < len(nodes)/2 && !st.Arbiter.Ready {
				why = errors.Join(why, fmt.Errorf("%s does not see all voters, or no arbiter", d.settings.Name))
			}
		}
		if why == nil {
			return nil
		}
	}
	return errors.Join(ctx.Err(), why)
}

// socket returns the path of a symbolic link to the admin socket of the chosen node.
func (c *devCluster) socket() string { return filepath.Join(c.dir, "admin.sock") }

// choose returns the node for the console and for dhcpctl, or nil if no node is running. It keeps the last
// choice unless that node has stopped, or lacks the contact with a leader that another node has. It begins with
// the last node, which does not lead at first, so that the stop of the leader does not interrupt the page.
func (c *devCluster) choose() *demo.ProxyNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	var best *node.Node
	score := -1
	for _, d := range slices.Backward(c.nodes) {
		n, points := d.running.Load(), 0
		if n == nil {
			continue
		}
		if n.Cluster().InTouch() {
			points += 2
		}
		if n == c.chosen {
			points++
		}
		if points > score {
			best, score = n, points
		}
	}
	if best == c.chosen {
		return c.target
	}
	c.retire()
	if c.chosen, c.target, c.retire = best, nil, func() {}; best == nil {
		return nil
	}
	retired, transport := make(chan struct{}), adminTransport(best)
	c.target = &demo.ProxyNode{Addr: best.Settings().AdminListen, Transport: transport, Retired: retired}
	c.retire = func() { close(retired) }
	next := c.socket() + ".new"
	if err := errors.Join(os.Symlink(best.Settings().AdminSocket, next), os.Rename(next, c.socket())); err != nil {
		slog.Info("the socket for dhcpctl still belongs to another node", "on", best.Settings().Name, "error", err)
	}
	return c.target
}
