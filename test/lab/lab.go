package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"port67/internal/humanize"
)

// Options configures the lab that New creates. The zero value gives three nodes that serve DefaultConfig.
type Options struct {
	// Nodes is the number of server namespaces. The default is 3, and the maximum is 7.
	Nodes int
	// Members is the number of nodes that are in the cluster when New returns. The default is all nodes. The
	// other nodes exist, but are neither joined nor running; see Grow. With -1, no cluster is created.
	Members int
	// Racks is the number of racks, to which the nodes are assigned round-robin. Each rack is a link with its
	// own network behind a router. With 0, all nodes are on the servers' link.
	Racks int
	// Config is the cluster's initial dhcp.yaml. The default is DefaultConfig.
	Config string
	// Daemon and Ctl are the paths of port67d and dhcpctl. If a path is empty, the program is built from this
	// module. Build holds additional build flags for Daemon. Unless they include -ldflags, new members get
	// their vote after 3 s.
	Daemon, Ctl string
	Build       []string
	// Patience is the minimum timeout when the lab waits for the cluster. With 0, the timeouts suit an idle
	// machine.
	Patience time.Duration
	// IPv6 enables IPv6 on the hosts. A host at 10.67.0.2 also gets 2001:db8:67::2.
	IPv6 bool
	// Relay starts dhcrelay (Debian package isc-dhcp-relay) between the links. It forwards to all nodes.
	Relay bool
	// DataSize, if set, puts each data folder on its own file system of this size, such as "64m".
	DataSize string
	// Arbiter gives the nodes a command as their arbiter; see Node.BreakArbiter.
	Arbiter bool
	// NodeFile is text to append to every node file. %s is replaced with the node's folder.
	NodeFile string
	// NodeFiles has further text for the node files of some nodes, by their index.
	NodeFiles map[int]string
	// LogLevel is the log level of the nodes. The default is info.
	LogLevel string
	// Log receives the lab's progress messages. If it is nil, they are discarded.
	Log io.Writer
	// OwnSignals means that the caller closes the lab when the process is interrupted. Otherwise the lab
	// closes itself and exits the process.
	OwnSignals bool
	// Keep preserves the folder with node files, data and logs when the lab is closed.
	Keep bool
}

// DefaultConfig has a large pool for each of the two links.
const DefaultConfig = `lease: {default: 1h, min: 10s, max: 24h}
options:
  domain-name-servers: [10.67.0.53]
  domain-name: example.org
subnets:
  - prefix: 10.67.0.0/16
    pools:
      - range: 10.67.1.0-10.67.255.250
    options: {routers: [10.67.0.1]}
  - prefix: 10.68.0.0/24
    pools:
      - range: 10.68.0.10-10.68.0.250
    options: {routers: [10.68.0.1]}
`

// Lab is a running lab. Its methods may be called from several goroutines.
type Lab struct {
	opts   Options
	prefix string // common prefix of the namespace names
	dir    string
	nodes  []*Node
	relay  *Host

	routers  []*Host      // one per rack
	distance atomic.Int64 // one-way delay between racks, in nanoseconds; see Distance
	detours  []*os.File
	groups   []string // the folders of the cgroups of Limit

	mu     sync.Mutex
	spaces []string
	ports  int
	hosts  int
	closed bool

	interrupted chan os.Signal
	over        chan struct{}
}

// New creates the namespaces and links, initializes a cluster on n1, joins the other members, and waits until
// all members are voters and serve clients. If New fails or the process is interrupted, everything that New
// created is removed.
func New(ctx context.Context, opts Options) (*Lab, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("lab: needs root, to make network namespaces")
	}
	opts.setDefaults()
	if err := sweep(ctx); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", spacePrefix+strconv.Itoa(os.Getpid())+"-")
	if err != nil {
		return nil, err
	}
	l := &Lab{
		opts: opts, dir: dir, interrupted: make(chan os.Signal, 1), over: make(chan struct{}),
		prefix: filepath.Base(dir) + "-",
	}
	if !opts.OwnSignals {
		go l.watchInterrupt()
	}
	if err := l.fill(ctx); err != nil {
		return nil, errors.Join(err, l.logTails(), l.Close())
	}
	return l, nil
}

func (l *Lab) fill(ctx context.Context) error {
	if err := l.makeNetwork(ctx); err != nil {
		return err
	}
	if l.opts.Members < 0 {
		return nil
	}
	if err := l.build(ctx); err != nil {
		return err
	}
	return l.makeCluster(ctx)
}

func (o *Options) setDefaults() {
	o.Nodes = cmp.Or(o.Nodes, 3)
	o.Members = cmp.Or(o.Members, o.Nodes)
	o.Config = cmp.Or(o.Config, DefaultConfig)
	o.LogLevel = cmp.Or(o.LogLevel, "info")
	if o.Log == nil {
		o.Log = io.Discard
	}
}

// watchInterrupt closes the lab and exits the process on SIGINT or SIGTERM.
func (l *Lab) watchInterrupt() {
	signal.Notify(l.interrupted, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(l.interrupted)
	select {
	case <-l.over:
	case s := <-l.interrupted:
		fmt.Fprintf(os.Stderr, "lab: %v, tidying up\n", s)
		if err := l.Close(); err != nil {
			fmt.Fprintln(os.Stderr, "lab:", err)
		}
		os.Exit(130)
	}
}

func (l *Lab) makeNetwork(ctx context.Context) error {
	l.logf("network %s*", l.prefix)
	if err := l.addSwitch(ctx); err != nil {
		return err
	}
	if err := l.addRelay(ctx); err != nil {
		return err
	}
	if err := l.addRacks(ctx); err != nil {
		return err
	}
	for i := 1; i <= l.opts.Nodes; i++ {
		if err := l.addNode(ctx, i); err != nil {
			return err
		}
	}
	if l.opts.Relay {
		_, err := l.StartRelay(ctx, humanize.Each(l.nodes, func(n *Node) string { return n.Addr })...)
		return err
	}
	return nil
}

func (l *Lab) addNode(ctx context.Context, i int) error {
	name := "n" + strconv.Itoa(i)
	_, net := netOf(l.rackOf(i))
	n := &Node{Index: i, Addr: fmt.Sprintf("%s.%d", net, i+1), Dir: filepath.Join(l.dir, name)}
	h, err := l.AddToRack(ctx, name, l.rackOf(i), i+1)
	if err != nil {
		return err
	}
	n.Host = h
	l.nodes = append(l.nodes, n)
	if err := os.MkdirAll(n.Data(), 0o700); err != nil {
		return err
	}
	if l.opts.DataSize != "" {
		if _, err := run(ctx, "mount", "-t", "tmpfs", "-o", "mode=0700,size="+l.opts.DataSize, "port67",
			n.Data()); err != nil {
			return err
		}
	}
	return n.writeNodeFile()
}

func (l *Lab) makeCluster(ctx context.Context) error {
	first := l.Node(1)
	l.logf("found the cluster on n1")
	if err := first.Init(ctx); err != nil {
		return err
	}
	if err := first.Start(); err != nil {
		return err
	}
	if err := l.WaitServing(ctx, 1); err != nil {
		return err
	}
	// The nodes join in parallel, because each takes some seconds to become a voter and be ready.
	for i := 2; i <= l.opts.Members; i++ {
		if err := l.enter(ctx, i); err != nil {
			return err
		}
	}
	for i := 1; i <= l.opts.Members; i++ {
		if err := errors.Join(l.WaitServing(ctx, i), l.WaitVoters(ctx, i, l.opts.Members)); err != nil {
			return err
		}
	}
	return nil
}

// Grow joins node i to the cluster, starts it and waits until it serves clients.
func (l *Lab) Grow(ctx context.Context, i int) error {
	if err := l.enter(ctx, i); err != nil {
		return err
	}
	return l.WaitServing(ctx, i)
}

// enter joins node i to the cluster and starts it.
func (l *Lab) enter(ctx context.Context, i int) error {
	n := l.Node(i)
	l.logf("join %s", n.Name)
	by := l.Node(1)
	for _, other := range l.nodes {
		if other != n && other.Running() {
			by = other
			break
		}
	}
	if err := n.Join(ctx, by); err != nil {
		return err
	}
	return n.Start()
}

// Node returns node i, counted from 1.
func (l *Lab) Node(i int) *Node { return l.nodes[i-1] }

// Nodes returns all nodes, including nodes that are not cluster members.
func (l *Lab) Nodes() []*Node { return slices.Clone(l.nodes) }

// Relay returns the router between the links. Its addresses are 10.67.0.1 and 10.68.0.1.
func (l *Lab) Relay() *Host { return l.relay }

// Dir returns the folder with the node files, logs and captures. Close removes it unless Options.Keep is set.
func (l *Lab) Dir() string { return l.dir }

// AddHost creates another host on a link. addr is empty for a client without an address, or an address such
// as "10.67.0.9/16", for example for a load generator. If name is empty, hosts are named c1, c2 and so on.
func (l *Lab) AddHost(ctx context.Context, name string, link Link, addr string) (*Host, error) {
	l.mu.Lock()
	l.hosts++
	if name == "" {
		name = "c" + strconv.Itoa(l.hosts)
	}
	l.mu.Unlock()
	return l.addHost(ctx, name, link, addr)
}

// Close kills all processes and removes all namespaces, mounts and files of the lab. It may be called twice.
func (l *Lab) Close() error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil
	}
	l.closed = true
	spaces := slices.Clone(l.spaces)
	l.mu.Unlock()
	close(l.over)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var errs []error
	for _, f := range l.detours {
		errs = append(errs, f.Close())
	}
	for _, space := range slices.Backward(spaces) {
		errs = append(errs, removeSpace(ctx, space))
	}
	for _, group := range l.groups {
		errs = append(errs, Poll(ctx, "the end of the processes in "+group, 10*time.Second,
			func(context.Context) error { return os.Remove(group) }))
	}
	unmountBelow(l.dir)
	if !l.opts.Keep {
		errs = append(errs, os.RemoveAll(l.dir))
	}
	return errors.Join(errs...)
}

// unmountBelow unmounts the file systems of the data folders. It ignores folders that are not mount points.
func unmountBelow(dir string) {
	folders, _ := filepath.Glob(filepath.Join(dir, "*", "data"))
	for _, folder := range folders {
		_ = syscall.Unmount(folder, syscall.MNT_DETACH)
	}
}

// logTails returns an error that contains the last lines of each node's log.
func (l *Lab) logTails() error {
	var b strings.Builder
	for _, n := range l.nodes {
		lines := strings.Split(strings.TrimSpace(n.Log()), "\n")
		fmt.Fprintf(&b, "\n-- log of %s, last lines --\n%s", n.Name,
			strings.Join(lines[max(0, len(lines)-15):], "\n"))
	}
	return errors.New(b.String())
}

func (l *Lab) logf(format string, args ...any) {
	fmt.Fprintf(l.opts.Log, "lab: "+format+"\n", args...)
}

// syncBuffer collects the output of a process and can be read while the process writes.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// Background is a command that runs in the background, together with its output so far.
type Background struct {
	cmd  *exec.Cmd
	out  syncBuffer
	gone chan struct{}
	err  error
}

// StartBackground starts a command in the host's namespace and returns at once.
func (h *Host) StartBackground(name string, args ...string) (*Background, error) {
	b := &Background{cmd: h.Command(context.Background(), name, args...), gone: make(chan struct{})}
	b.cmd.Stdout, b.cmd.Stderr = &b.out, &b.out
	b.cmd.WaitDelay = time.Second // Leftover child processes may keep the output pipe open.
	if err := b.cmd.Start(); err != nil {
		return nil, fmt.Errorf("%s on %s: %w", name, h.Name, err)
	}
	go func() {
		b.err = b.cmd.Wait()
		close(b.gone)
	}()
	return b, nil
}

// Output returns the command's output so far.
func (b *Background) Output() string { return b.out.String() }

// PID returns the ID of the command's process.
func (b *Background) PID() int { return b.cmd.Process.Pid }

// Signal sends a signal to the command.
func (b *Background) Signal(s syscall.Signal) error { return b.cmd.Process.Signal(s) }

// Wait waits until the command has exited and returns its exit status.
func (b *Background) Wait(ctx context.Context) error {
	select {
	case <-b.gone:
		return b.err
	case <-ctx.Done():
		return fmt.Errorf("wait for the end of %s: %w", strings.Join(b.cmd.Args, " "), ctx.Err())
	}
}

// Kill sends SIGKILL to the command and waits until it has exited.
func (b *Background) Kill() {
	_ = b.cmd.Process.Kill()
	<-b.gone
}

// StartRelay runs dhcrelay between the links. It forwards client messages from Far to the given servers.
func (l *Lab) StartRelay(ctx context.Context, servers ...string) (*Background, error) {
	return l.relay.StartRelay(ctx, append([]string{"-id", "eth1", "-iu", "eth0"}, servers...)...)
}

// StartRelay6 runs dhcrelay for DHCPv6 between the links. It forwards to All_DHCP_Servers (ff05::1:3).
func (l *Lab) StartRelay6(ctx context.Context) (*Background, error) {
	return l.relay.startRelay(ctx, "-6", "-l", "eth1", "-u", "eth0")
}

// StartRelay runs dhcrelay on the host, with the interfaces and servers given in args.
func (h *Host) StartRelay(ctx context.Context, args ...string) (*Background, error) {
	return h.startRelay(ctx, append([]string{"-4"}, args...)...)
}

func (h *Host) startRelay(ctx context.Context, args ...string) (*Background, error) {
	b, err := h.StartBackground("dhcrelay", append([]string{"-d", "--no-pid"}, args...)...)
	if err != nil {
		return nil, err
	}
	return b, Poll(ctx, "dhcrelay", 10*time.Second, func(context.Context) error {
		if !strings.Contains(b.Output(), "Listening on") {
			return fmt.Errorf("it said %q", b.Output())
		}
		return nil
	})
}
