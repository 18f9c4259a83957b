package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Node is one server of the lab: a host, its node file and data folder, and a port67d process that can be
// killed, paused and started again.
type Node struct {
	*Host
	Index int    // starts at 1
	Addr  string // 10.67.0.2 for n1
	Dir   string // holds the node file, data folder, socket and log
	// Daemon is the port67d that Start runs. The default is Options.Daemon.
	Daemon string

	mu     sync.Mutex
	proc   *process
	began  atomic.Int64 // start time of proc, in Unix nanoseconds
	killed atomic.Int64 // time of the last Kill, in Unix nanoseconds
}

// process is one run of port67d. gone is closed after the process has exited and err is set.
type process struct {
	cmd  *exec.Cmd
	gone chan struct{}
	err  error
}

// ErrRunning means that a node is already running. ErrStopped means that a node is not running.
var (
	ErrRunning = errors.New("node is running")
	ErrStopped = errors.New("node is not running")
)

// NodeFile returns the path of the node's node.yaml.
func (n *Node) NodeFile() string { return filepath.Join(n.Dir, "node.yaml") }

// Data returns the path of the node's data folder.
func (n *Node) Data() string { return filepath.Join(n.Dir, "data") }

// Socket returns the path of the node's admin socket.
func (n *Node) Socket() string { return filepath.Join(n.Dir, "admin.sock") }

// Break injects faults, given as JSON, into a node that was built with the tag faults. It replaces the fault
// file atomically, because the node keeps rereading the file.
func (n *Node) Break(faults string) error {
	file := filepath.Join(n.Dir, "faults")
	if err := os.WriteFile(file+".new", []byte(faults), 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// LogFile returns the path of the file that collects the node's output from all runs.
func (n *Node) LogFile() string { return filepath.Join(n.Dir, "log") }

// MetricsURL returns the base URL of /metrics, /healthz and /readyz. It is reachable only inside the node's
// namespace.
func (n *Node) MetricsURL() string { return "http://127.0.0.1:6703" }

// Log returns the node's output from all runs.
func (n *Node) Log() string {
	b, err := os.ReadFile(n.LogFile())
	if err != nil {
		return err.Error()
	}
	return string(b)
}

func (n *Node) writeNodeFile() error {
	text := fmt.Sprintf(`name: %s
data: %s
interfaces: [eth0]
peer:
  listen: %s:6701
admin:
  listen: %s:6702
  socket: %s
metrics:
  listen: 127.0.0.1:6703
  profiles: on
allow-slow-disk: true
log: {level: %s, format: text}
`, n.Name, n.Data(), n.Addr, n.Addr, n.Socket(), n.lab.opts.LogLevel)
	if n.lab.opts.Arbiter {
		line, err := n.addArbiter()
		if err != nil {
			return err
		}
		text += line
	}
	text += strings.ReplaceAll(n.lab.opts.NodeFile, "%s", n.Dir) + n.lab.opts.NodeFiles[n.Index]
	return os.WriteFile(n.NodeFile(), []byte(text), 0o600)
}

// Init initializes a new cluster on the node, with the lab's configuration.
func (n *Node) Init(ctx context.Context) error {
	file := filepath.Join(n.Dir, "dhcp.yaml")
	if err := os.WriteFile(file, []byte(n.lab.opts.Config), 0o600); err != nil {
		return err
	}
	_, err := n.Exec(ctx, n.lab.opts.Daemon, "init", "--node", n.NodeFile(), "--config", file)
	return err
}

// Join prepares the node to join the cluster, with a token from the node given as by. The node becomes a
// member after Start.
func (n *Node) Join(ctx context.Context, by *Node) error {
	token, err := n.lab.Ctl(ctx, by.Index, "cluster", "token")
	if err != nil {
		return err
	}
	fields := strings.Fields(token)
	if len(fields) == 0 {
		return fmt.Errorf("dhcpctl cluster token on %s: no token", by.Name)
	}
	_, err = n.Exec(ctx, n.lab.opts.Daemon, "join", "--node", n.NodeFile(), "--token", longest(fields),
		by.Addr+":6701")
	return err
}

// longest returns the longest word. It is used to find a token in the output of a command.
func longest(words []string) string {
	best := ""
	for _, w := range words {
		if len(w) > len(best) {
			best = w
		}
	}
	return best
}

// Start runs port67d. It returns as soon as the process runs, before the node serves clients; see
// Lab.WaitServing.
func (n *Node) Start() error {
	return n.start(cmp.Or(n.Daemon, n.lab.opts.Daemon), "run", "--node", n.NodeFile())
}

// start is like Start, but runs the given command, which must be port67d or exec it.
func (n *Node) start(name string, args ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc != nil && !n.proc.ended() {
		return fmt.Errorf("start %s: %w", n.Name, ErrRunning)
	}
	log, err := os.OpenFile(n.LogFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	// No context cancels the process: only Kill, Terminate and Close stop it.
	cmd := n.Command(context.Background(), name, args...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := startAsUnit(cmd); err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	n.began.Store(time.Now().UnixNano())
	p := &process{cmd: cmd, gone: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.gone)
	}()
	n.proc = p
	return nil
}

// PID returns the ID of the node's last process. The node must have been started.
func (n *Node) PID() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.proc.cmd.Process.Pid
}

// Began returns the time at which the node was last started.
func (n *Node) Began() time.Time { return time.Unix(0, n.began.Load()) }

// startAsUnit starts a command with the TimerSlackNSec and CPUSchedulingPolicy of port67.service. A process
// inherits both settings from the thread that starts it.
func startAsUnit(cmd *exec.Cmd) error {
	const slack = time.Millisecond
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := unix.SchedGetAttr(0, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(
		unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0),
		unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_BATCH, Nice: own.Nice}, 0),
	); err != nil {
		return err
	}
	return errors.Join(
		cmd.Start(),
		unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0),
		unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_NORMAL, Nice: own.Nice}, 0),
	)
}

func (p *process) ended() bool {
	select {
	case <-p.gone:
		return true
	default:
		return false
	}
}

// Running reports whether the node's process exists. A paused node counts as running.
func (n *Node) Running() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.proc != nil && !n.proc.ended()
}

// CPUTime returns the user and system CPU time of the node's process.
func (n *Node) CPUTime() (time.Duration, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc == nil || n.proc.ended() {
		return 0, fmt.Errorf("processor time of %s: %w", n.Name, ErrStopped)
	}
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.proc.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	// The program name, in parentheses, may contain any character. The 12th and 13th fields after it are the
	// user and system time, in hundredths of a second (proc(5)).
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	var ticks int
	for _, field := range fields[11:13] {
		t, err := strconv.Atoi(field)
		if err != nil {
			return 0, err
		}
		ticks += t
	}
	return time.Duration(ticks) * 10 * time.Millisecond, nil
}

// Wait waits until the process has exited. It returns nil if the exit status is 0.
func (n *Node) Wait(ctx context.Context) error {
	n.mu.Lock()
	p := n.proc
	n.mu.Unlock()
	if p == nil {
		return fmt.Errorf("wait for %s: %w", n.Name, ErrStopped)
	}
	select {
	case <-p.gone:
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("wait for the end of %s: %w", n.Name, ctx.Err())
	}
}

func (n *Node) signal(s syscall.Signal) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proc == nil || n.proc.ended() {
		return fmt.Errorf("signal %v to %s: %w", s, n.Name, ErrStopped)
	}
	return n.proc.cmd.Process.Signal(s)
}

// Kill sends SIGKILL to the node and waits until it has exited.
func (n *Node) Kill() error {
	n.killed.Store(time.Now().UnixNano())
	if err := n.signal(syscall.SIGKILL); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	var exit *exec.ExitError
	if err := n.Wait(ctx); err != nil && !errors.As(err, &exit) {
		return err
	}
	return nil
}

// Terminate sends SIGTERM, so that the node drains and exits, and waits for the exit. A nonzero exit status
// is returned as an error.
func (n *Node) Terminate(ctx context.Context) error {
	if err := n.signal(syscall.SIGTERM); err != nil {
		return err
	}
	return n.Wait(ctx)
}

// Stop pauses the node (SIGSTOP): its sockets stay open and fill up. Stop returns when all threads have
// stopped, because on a busy machine they continue for a while after the signal.
func (n *Node) Stop() error {
	if err := n.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	n.mu.Lock()
	pid := n.proc.cmd.Process.Pid
	n.mu.Unlock()
	return Poll(context.Background(), n.Name+" stops", time.Minute, func(context.Context) error {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // The pattern is valid.
		for _, file := range threads {
			// A thread that has ended meanwhile has no file, or is a zombie.
			b, err := os.ReadFile(file)
			if err == nil && !bytes.Contains(b, []byte("State:\tT")) && !bytes.Contains(b, []byte("State:\tZ")) {
				return fmt.Errorf("%s: the thread still runs", file)
			}
		}
		return nil
	})
}

// Cont resumes a paused node (SIGCONT).
func (n *Node) Cont() error { return n.signal(syscall.SIGCONT) }

// UseUpDescriptors keeps the node's process from opening any file or socket, until undo is called.
func (n *Node) UseUpDescriptors() (undo func() error, err error) {
	var old unix.Rlimit
	pid := n.PID()
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &old); err != nil {
		return nil, err
	}
	return func() error {
		if !n.Running() || n.PID() != pid {
			return nil
		}
		return unix.Prlimit(pid, unix.RLIMIT_NOFILE, &old, nil)
	}, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: old.Max}, nil)
}
