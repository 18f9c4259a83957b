package stories

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"port67/cluster"
	"port67/cmd/port67d/node"
)

// machine is a host for one node.
type machine struct {
	w        *world
	name     string
	settings node.Settings // Data is empty if there is no data folder
	address  netip.Addr    // for relay agents
	spare    bool          // no client reaches it, and its node may exit

	admin   cluster.FoundResult // has the operator's certificate for the cluster of this machine
	drained bool                // by the operator
	leaving atomic.Bool         // the operator has asked for its removal
	running atomic.Pointer[process]

	losesReplies, unplugged atomic.Bool // faults of its link to the clients
	diskFull                atomic.Bool // other files leave too little space for new leases
	frozen                  atomic.Bool

	syncTime atomic.Int64 // the duration of each write to the log

	stallAt atomic.Int32 // beforeClaim or beforeSave from the step stall to wake, otherwise 0
	stallIn atomic.Int32 // the number of calls of stallIfDue until one stalls; 0: none does

	stopping       bool // from the step stop to the next start
	mayHaveYielded bool // from the step stop to reunite, because the partner may have taken its vote
}

// newMachine returns an empty machine. Its ports have a link-local address without a zone, so the kernel
// refuses the calls of code that uses the real network, such as cluster.Revive, and sends no packet.
func newMachine(w *world, name string, number byte) *machine {
	own := netip.MustParseAddr(fmt.Sprintf("fe80:0:0:%d::1", number))
	return &machine{
		w: w, name: name, spare: name == "spare", address: netip.AddrFrom4([4]byte{192, 0, 2, number}),
		settings: node.Settings{
			Name: name, PeerListen: netip.AddrPortFrom(own, 6701), AdminListen: netip.AddrPortFrom(own, 6702).String(),
			HistorySize: 8 << 20, LastMessages: 1000,
		},
	}
}

// info describes the node to the commands that create its data folder.
func (m *machine) info() cluster.NodeInfo {
	info := node.Info(m.settings, version, nil)
	info.Level = m.w.level
	return info
}

func (m *machine) address6() netip.Addr {
	return netip.MustParseAddr(fmt.Sprint("2001:db8:ff::", m.address.As4()[3]))
}

// serves reports whether clients reach the machine.
func (m *machine) serves() bool { return !m.spare && !m.settings.Witness && !m.unplugged.Load() }

// start starts the node, after its last process has exited.
func (m *machine) start() error {
	if p := m.running.Load(); p != nil {
		select {
		case <-p.exited:
		case <-time.After(patience):
			return errors.New("the last process does not exit")
		}
	}
	m.stopping = false
	built := make(chan struct{})
	go m.run(sync.OnceFunc(func() { close(built) }))
	<-built
	return nil
}

// run runs the node until it exits, and ends the world if the node has no good reason to exit.
func (m *machine) run(built func()) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	next := &process{m: m, signals: make(chan os.Signal, 2), cancel: cancel, exited: make(chan struct{})}
	next.dead = ctx.Done()
	defer close(next.exited)
	var current *process
	err := node.Run(ctx, node.Options{
		Settings: m.settings, Host: next.host(), Log: m.w.log.With("machine", m.name), Signals: next.signals,
		Built: func(n *node.Node) {
			next.Node = n
			replaced := current
			current = new(*next)
			m.running.CompareAndSwap(replaced, current)
			built()
		},
	})
	if current == nil {
		m.w.end(fmt.Errorf("%s does not start: %w", m.name, err))
	}
	crashed := !m.running.CompareAndSwap(current, nil)
	removed := errors.Is(err, cluster.ErrRemoved) && m.leaving.Load()
	if err != nil && !crashed && !removed && !m.spare {
		m.w.end(fmt.Errorf("%s exits: %w", m.name, err))
	}
}

var errDown = errors.New("the node is down")

// stop begins a clean stop, and does not wait.
func (m *machine) stop() error {
	p := m.running.Load()
	if p == nil {
		return errDown
	}
	m.stopping = true
	m.mayHaveYielded = true
	p.signals <- syscall.SIGTERM
	return nil
}

// crash cuts the power. The machine continues with a copy of its folder, so that the dying process cannot
// write to it.
func (m *machine) crash() (err error) {
	m.settings.Data, err = m.w.copyFolder(m.settings.Data)
	if p := m.running.Swap(nil); p != nil {
		p.peer.switchOff()
		p.admin.switchOff()
		p.cancel()
	}
	return err
}

// wipe cuts the power, and empties the disk.
func (m *machine) wipe() error {
	err := m.crash()
	m.settings.Data, m.drained = "", false
	m.settings.Name, m.settings.PeerAdvertise = m.name, ""
	return err
}

// blockFile keeps the node from writing an optional file, until mend or its next start.
func (m *machine) blockFile() error { return os.Mkdir(m.blockedFile(), 0o700) }

func (m *machine) blockedFile() string { return filepath.Join(m.settings.Data, "last-messages.new") }

// mend ends the faults of the machine's link and files.
func (m *machine) mend() {
	m.losesReplies.Store(false)
	m.unplugged.Store(false)
	m.diskFull.Store(false)
	m.syncTime.Store(0)
	m.frozen.Store(false)
	_ = syscall.Rmdir(m.blockedFile()) // It exists only after blockFile.
}

// image is a copy of a machine's disk.
type image struct {
	settings node.Settings
	admin    cluster.FoundResult
}

func (m *machine) takeImage() (err error) {
	m.w.image = image{m.settings, m.admin}
	m.w.image.settings.Data, err = m.w.copyFolder(m.settings.Data)
	return err
}

// bootImage starts the machine from the last image, with the name and the advertised address of the original.
func (m *machine) bootImage() (err error) {
	m.settings.Name = m.w.image.settings.Name
	m.settings.PeerAdvertise = m.w.image.settings.PeerListen.String()
	m.admin = m.w.image.admin
	if m.settings.Data, err = m.w.copyFolder(m.w.image.settings.Data); err != nil {
		return err
	}
	return m.start()
}

func (w *world) newFolder() string {
	w.folders++
	return filepath.Join(w.dir, fmt.Sprint(w.folders))
}

// copyFolder copies a folder while no node writes.
func (w *world) copyFolder(dir string) (string, error) {
	synctest.Wait()
	os.Remove(filepath.Join(dir, "reserve")) // It is large, and a node creates it again.
	to := w.newFolder()
	return to, os.CopyFS(to, os.DirFS(dir))
}
