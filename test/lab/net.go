package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/vishvananda/netns"
)

// Link is a broadcast domain of the lab.
type Link string

// The two links that every lab has.
const (
	LAN Link = "lan" // 10.67.0.0/16, the servers' link
	Far Link = "far" // 10.68.0.0/24, behind the relay agent
)

// spacePrefix starts the name of every lab namespace. It is followed by the ID of the process that created
// the lab.
const spacePrefix = "p67-"

// Host is one machine of the lab: a network namespace with an interface eth0.
type Host struct {
	Name  string // n1, relay, c1, …
	Space string // name of the namespace, as listed by ip netns
	lab   *Lab
}

// Command prepares a command that runs in the host's namespace. The command is killed when this process
// exits.
func (h *Host) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	argv := append([]string{"netns", "exec", h.Space, name}, args...)
	cmd := exec.CommandContext(ctx, "ip", argv...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// execMax is the timeout of Exec. A command that takes longer is considered hung and gets SIGQUIT, which
// makes a Go program print its goroutine stacks.
const execMax = 3 * time.Minute

// Exec runs a command in the host's namespace, waits for it to exit, and returns its combined standard output
// and standard error.
func (h *Host) Exec(ctx context.Context, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, execMax, fmt.Errorf("still running after %v", execMax))
	defer cancel()
	cmd := h.Command(ctx, name, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }
	cmd.WaitDelay = 5 * time.Second
	out, err := output(cmd)
	if ctx.Err() != nil {
		err = errors.Join(context.Cause(ctx), err)
	}
	return out, err
}

// ListenUDP opens a socket in the host's namespace. zone names eth0 in link-local addresses.
func (h *Host) ListenUDP(network string, at *net.UDPAddr) (conn *net.UDPConn, zone string, err error) {
	err = h.In(func() error {
		eth0, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		zone = strconv.Itoa(eth0.Index)
		conn, err = net.ListenUDP(network, at)
		return err
	})
	return conn, zone, err
}

// In calls f on an OS thread in the host's namespace. Sockets that f opens stay in the namespace and can be
// used from any goroutine afterwards. Goroutines that f starts do not run in the namespace.
func (h *Host) In(f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		home, err := netns.Get()
		if err != nil {
			done <- fmt.Errorf("namespace of this process: %w", err)
			return
		}
		defer home.Close()
		there, err := netns.GetFromName(h.Space)
		if err != nil {
			done <- fmt.Errorf("namespace %s: %w", h.Space, err)
			return
		}
		defer there.Close()
		if err := netns.Set(there); err != nil {
			done <- fmt.Errorf("namespace %s: %w", h.Space, err)
			return
		}
		err = f()
		if back := netns.Set(home); back != nil {
			// The thread cannot leave the namespace, so it stays locked and exits with this goroutine.
			done <- errors.Join(err, back)
			return
		}
		runtime.UnlockOSThread()
		done <- err
	}()
	return <-done
}

// addHost creates a namespace and connects its eth0 to link. addr is the host's address with its prefix
// length, or empty for a client that has no address yet.
func (l *Lab) addHost(ctx context.Context, name string, link Link, addr string) (*Host, error) {
	h := &Host{Name: name, Space: l.prefix + name, lab: l}
	if err := l.addSpace(ctx, h.Space); err != nil {
		return nil, err
	}
	if l.opts.IPv6 { // Disable duplicate address detection, so that addresses can be used at once.
		if _, err := h.Exec(ctx, "sh", "-c", "cd /proc/sys/net/ipv6/conf; echo 0 | tee all/disable_ipv6 "+
			"default/disable_ipv6 all/accept_dad default/accept_dad"); err != nil {
			return nil, err
		}
	}
	if err := l.plug(ctx, h, "eth0", link, addr); err != nil {
		return nil, err
	}
	return h, nil
}

// addr6 returns the IPv6 address, with prefix length, that corresponds to an address in 10.0.0.0/8.
func addr6(addr string) string {
	b := netip.MustParsePrefix(addr).Addr().As4()
	return fmt.Sprintf("2001:db8:%d::%d/64", b[1], b[3])
}

// addSpace creates a namespace with a loopback interface. IPv6 is disabled, because neighbour discovery would
// only clutter the captures.
func (l *Lab) addSpace(ctx context.Context, space string) error {
	if _, err := run(ctx, "ip", "netns", "add", space); err != nil {
		return err
	}
	l.mu.Lock()
	l.spaces = append(l.spaces, space)
	l.mu.Unlock()
	_, err := run(ctx, "ip", "netns", "exec", space, "sh", "-c",
		"ip link set lo up && echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6")
	return err
}

// plug connects an interface of h to the bridge of link.
func (l *Lab) plug(ctx context.Context, h *Host, ifname string, link Link, addr string) error {
	l.mu.Lock()
	l.ports++
	port := "p" + strconv.Itoa(l.ports)
	l.mu.Unlock()
	script := fmt.Sprintf("ip link add %s netns %s type veth peer name %s netns %s && "+
		"ip -n %s link set %s master %s up && ip -n %s link set %s up",
		ifname, h.Space, port, l.switchSpace(), l.switchSpace(), port, link, h.Space, ifname)
	if addr != "" {
		script += fmt.Sprintf(" && ip -n %s addr add %s dev %s", h.Space, addr, ifname)
	}
	if addr != "" && l.opts.IPv6 {
		script += fmt.Sprintf(" && ip -n %s addr add %s dev %s nodad", h.Space, addr6(addr), ifname)
	}
	_, err := run(ctx, "sh", "-c", script)
	return err
}

func (l *Lab) switchSpace() string { return l.prefix + "sw" }

// addSwitch creates the namespace of the bridges. Like a real switch, the bridges do not pass frames to the
// packet filter. This has to be set, because the default differs on a machine that runs containers.
func (l *Lab) addSwitch(ctx context.Context) error {
	if err := l.addSpace(ctx, l.switchSpace()); err != nil {
		return err
	}
	_, err := run(ctx, "ip", "netns", "exec", l.switchSpace(), "sh", "-c",
		`for f in /proc/sys/net/bridge/bridge-nf-call-*; do if [ -e "$f" ]; then echo 0 >"$f"; fi; done`)
	if err != nil {
		return err
	}
	for _, link := range []Link{LAN, Far} {
		if err := l.addLink(ctx, link); err != nil {
			return err
		}
	}
	return nil
}

// addLink creates a bridge. Spanning tree is off, so the bridge forwards at once.
func (l *Lab) addLink(ctx context.Context, link Link) error {
	_, err := run(ctx, "sh", "-c", fmt.Sprintf(
		"ip -n %[1]s link add %[2]s type bridge stp_state 0 forward_delay 0 mcast_snooping 0 && "+
			"ip -n %[1]s link set %[2]s up", l.switchSpace(), link))
	return err
}

// addRelay creates the router between the links. The relay agent is started separately; see Options.Relay.
func (l *Lab) addRelay(ctx context.Context) error {
	h, err := l.addHost(ctx, "relay", LAN, "10.67.0.1/16")
	if err != nil {
		return err
	}
	l.relay = h
	if err := l.plug(ctx, h, "eth1", Far, "10.68.0.1/24"); err != nil {
		return err
	}
	_, err = h.Exec(ctx, "sh", "-c",
		"echo 1 >/proc/sys/net/ipv4/ip_forward && echo 1 >/proc/sys/net/ipv6/conf/all/forwarding")
	return err
}

// loadRoute is the route to the network behind the host that AddLoad creates.
const loadRoute = "10.70.0.0/16 via 10.67.0.9"

// AddLoad creates the host of a load generator at 10.67.0.9 on the servers' link. The host acts as the router
// for 10.70.0.0/16 and treats all addresses of that network as local, for both relay agents and clients. The
// pool of the servers' link is also local, for directly attached clients.
func (l *Lab) AddLoad(ctx context.Context) (*Host, error) {
	host, err := l.AddHost(ctx, "load", LAN, "10.67.0.9/16")
	if err != nil {
		return nil, err
	}
	// 10.70.0.0/16, then the fewest prefixes that cover the pool of the servers' link.
	local := []string{"10.70.0.0/16", "10.67.1.0/24", "10.67.2.0/23", "10.67.4.0/22", "10.67.8.0/21",
		"10.67.16.0/20", "10.67.32.0/19", "10.67.64.0/18", "10.67.128.0/17"}
	for _, prefix := range local {
		if _, err := host.Exec(ctx, "ip", "route", "add", "local", prefix, "dev", "lo"); err != nil {
			return nil, err
		}
	}
	if l.opts.Racks > 0 { // The routers of the racks already have the return route.
		return host, l.showRacks(ctx, host, 0)
	}
	for _, n := range l.nodes {
		if _, err := n.Exec(ctx, "sh", "-c", "ip route add "+loadRoute); err != nil {
			return nil, err
		}
	}
	return host, nil
}

// removeSpace kills all processes in a namespace and deletes the namespace.
func removeSpace(ctx context.Context, space string) error {
	if err := endAll(ctx, space); err != nil {
		return err
	}
	_, err := run(ctx, "ip", "netns", "del", space)
	return err
}

// endAll kills all processes in a namespace and waits until they have exited, because until then they hold
// their ports and files. It repeats the kill, because a process that was just forking may leave a child
// behind.
func endAll(ctx context.Context, space string) error {
	return Poll(ctx, "the end of the processes in "+space, time.Minute, func(ctx context.Context) error {
		pids, err := run(ctx, "ip", "netns", "pids", space)
		if err != nil {
			return err
		}
		for _, word := range strings.Fields(pids) {
			if pid, bad := strconv.Atoi(word); bad == nil && pid != os.Getpid() {
				_ = syscall.Kill(pid, syscall.SIGKILL) // The process may have exited already.
				err = fmt.Errorf("process %d is still there", pid)
			}
		}
		return err
	})
}

// sweep removes the leftovers of labs whose process no longer exists, for example after a kill or a go test
// timeout. The names of namespaces and folders contain the process ID. A lock serializes labs that start at
// the same time.
func sweep(ctx context.Context) error {
	return locked("/run", func() error { return sweepAlone(ctx) })
}

func sweepAlone(ctx context.Context) error {
	list, err := run(ctx, "ip", "netns", "list")
	if err != nil {
		return err
	}
	for line := range strings.Lines(list) {
		space, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if pid, ours := labOf(space); ours && !alive(pid) {
			if err := removeSpace(ctx, space); err != nil {
				return err
			}
		}
	}
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), spacePrefix+"*"))
	for _, dir := range dirs {
		if pid, ours := labOf(filepath.Base(dir)); ours && !alive(pid) {
			unmountBelow(dir)
			if err := os.RemoveAll(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

func labOf(name string) (pid int, ours bool) {
	rest, ours := strings.CutPrefix(name, spacePrefix)
	if !ours {
		return 0, false
	}
	number, _, _ := strings.Cut(rest, "-")
	pid, err := strconv.Atoi(number)
	return pid, err == nil
}

func alive(pid int) bool { return syscall.Kill(pid, 0) != syscall.ESRCH }

func run(ctx context.Context, name string, args ...string) (string, error) {
	return output(exec.CommandContext(ctx, name, args...))
}

func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err,
			strings.TrimSpace(string(out)))
	}
	return string(out), nil
}
