// Package bootserver serves boot files over TFTP and HTTP (design/boot.md#the-servers). It only reads the
// replicated state, and package boot decides what a machine gets.
//
// A transfer fails if its file is overwritten.
//
// A node runs at most 1,024 transfers, and 8 for one address. HTTP allows 32 connections for each machine,
// and 32 for all other hosts together. boot.rate limits the total rate, so that transfers leave room on the
// link for heartbeats. By default it is half the speed that the kernel reports for the cluster's interface
// when the node starts. Both protocols listen in each VRF that the node serves, which needs Linux 5.0.
//
// # Private files
//
// Anybody in a served subnet can ask for any name, and the node's user can read the cluster's keys. So a node
// sends a file only if its mode lets everybody read it, as tftp-hpa does. Everybody must also be able to
// enter each folder on the way, including the folders that a symbolic link passes. The mode of boot.folder
// itself and of the folders above it does not matter, because the operator has chosen to publish that folder.
//
// Modes do not protect the node's own secrets, because a volume or a "chmod -R" can make them readable. So
// the node lists the device and inode numbers of everything in its data folder, of the node file, and of the
// key files that the node file names. It refuses these files and folders under any name, which covers hard
// links and bind mounts. A copy is another file, and only its mode protects it.
//
// The node opens a path part by part, resolves links and ".." itself, and checks each descriptor instead of
// its name. So only a link can leave the folder, and a rename between the check and the transfer changes
// nothing. os.Root would confine the path too, but does not show the folders on the way.
//
// For doctor, a node checks every file as a request would, and hashes it. Of a file above 32 MiB, it hashes
// only the size and 4 MiB at each end. After 2 s it reports that the check is unfinished, and continues for
// at most 250,000 entries and 10 minutes.
//
// A boot folder that overlaps with a secret causes a warning, and does not prevent the start, because boot
// files must not stop DHCP.
//
// This package is a shell.
package bootserver

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/ratelog"
	"port67/internal/wallclock"
	"port67/server/boot"
	"port67/server/boot/tftp"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/noquorum"
)

const (
	// transfersMax and transfersPerAddress limit the transfers in progress. Each needs two file descriptors.
	transfersMax, transfersPerAddress = 1024, 8
	// requestsMax limits the connections and the TFTP requests in progress, including those that are refused.
	requestsMax = 2 * transfersMax
	// roundMax is the longest time in which every transfer gets to send a frame at the limited rate. A TFTP
	// client gives up if it waits much longer for a block.
	roundMax, frame = 2 * time.Second, 1500
	// leaseWait is the time for which a request for a script waits for the lease of its source.
	leaseWait = time.Second
	// burst is the time for which the rate is averaged.
	burst = 20 * time.Millisecond
	// stopWait is the time for which a stopping node continues its transfers.
	stopWait = 2 * time.Second
	// checkEvery is the interval at which the node checks that it has its files.
	checkEvery = time.Second
)

// The protocols, as people read them.
const overTFTP, overHTTP = "TFTP", "HTTP"

// busy is the result that is counted for errBusy.
const busy = tftp.Busy

var (
	errBusy     = errors.New("too many transfers at once")
	errStopping = errors.New("the node is stopping")
)

// Options configures a Server.
type Options struct {
	Node   string // the name of this node
	Folder string // if it is empty, nothing is served
	// Secrets are never sent, even if they are in Folder and everybody can read them.
	Secrets []Secret
	Rate    int64 // the maximum of all transfers together, in bits per second; no limit unless positive
	// BlockSize limits TFTP's blocks, unless it is 0. SinglePort keeps TFTP's transfers on port 69.
	BlockSize  int
	SinglePort bool
	// VRFs returns the indexes of the VRFs in which the node serves clients. It may be nil.
	VRFs func() []int
	// Witness is true if the node answers no clients, and so needs no boot files.
	Witness bool
	Read    func(func(storage.View))
	// InTouch reports whether the state is current.
	InTouch func() bool
	// NoQuorumCopy returns the reservations that the node serves without a quorum, or nil. It may be nil.
	NoQuorumCopy func() *noquorum.Copy
	// Count is called for each request that has ended.
	Count func(protocol, result string)
	// Opened is told why the ports cannot be opened, or nil. It may be nil.
	Opened func(error)
	Log    *slog.Logger
}

// Server serves the boot files of one node.
type Server struct {
	opt     Options
	decide  func(boot.Request) boot.Answer
	sockets // of the default VRF
	fetches fetches
	folder  folder
	trouble atomic.Pointer[[2]string] // the latest result of check
	closed  atomic.Bool               // the ports could not be opened

	verdicts verdicts

	mu      sync.Mutex
	running map[netip.Addr]int
	total   int
	sentBy  time.Time // the time at which the bytes read so far are sent at the limited rate
}

// New returns a Server without sockets.
func New(opt Options) *Server {
	opt.Log = ratelog.Limit(opt.Log, slog.LevelWarn)
	return &Server{opt: opt, running: map[netip.Addr]int{}, decide: func(q boot.Request) (a boot.Answer) {
		q.Outdated, q.Folder = !opt.InTouch(), opt.Folder
		if opt.NoQuorumCopy != nil {
			if c := opt.NoQuorumCopy(); c != nil && c.Serves(q.From) {
				return boot.WithoutQuorum(c.View(), q)
			}
		}
		opt.Read(func(v storage.View) { a = boot.Decide(v, q) })
		return a
	}}
}

// Listen opens the sockets, if there is a folder. If it fails, Run keeps trying. Run closes the sockets.
func (s *Server) Listen() {
	err := s.listen("", "", tftpPort, config.BootHTTPPort)
	if s.closed.Store(err != nil); s.opt.Opened != nil {
		s.opt.Opened(err)
	}
}

func (s *Server) listen(host4, host6 string, tftp, http int) (err error) {
	if s.opt.Folder != "" {
		s.sockets, err = place{host4, host6, tftp, http}.open(0)
	}
	return err
}

// Close closes the sockets of a Server that was never run.
func (s *Server) Close() { s.sockets.close() }

// Run serves until ctx is done, and then gives running transfers stopWait to end.
func (s *Server) Run(ctx context.Context) (err error) {
	transfers, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abort(errStopping)
	context.AfterFunc(ctx, func() { time.AfterFunc(stopWait, func() { abort(errStopping) }) })
	for s.closed.Load() && wallclock.Sleep(ctx, checkEvery) {
		s.Listen()
	}
	var all sync.WaitGroup
	sender, bound := s.newTFTP(transfers), s.newBound()
	run := func(ctx context.Context, on sockets, vrf int) {
		for _, c := range on.udp {
			all.Go(func() { sender.Run(ctx, c, vrf) })
		}
		if on.tcp != nil {
			all.Go(func() { s.runHTTP(ctx, transfers, bound.Limit(on.tcp)) })
		}
	}
	run(ctx, s.sockets, 0)
	for ok, vrfs := true, map[int]func(){}; ok; ok = wallclock.Sleep(ctx, checkEvery) {
		s.followVRFs(ctx, vrfs, run)
		s.check()
	}
	all.Wait()
	return nil
}

// check looks for the files that the configuration names, and keeps the result for Trouble.
func (s *Server) check() (trouble, remedy string) {
	trouble, remedy = s.findTrouble()
	s.trouble.Store(&[2]string{trouble, remedy})
	return trouble, remedy
}

// Trouble returns the latest result of findTrouble. It does not touch the folder, which may hang.
func (s *Server) Trouble() (trouble, remedy string) {
	if found := s.trouble.Load(); found != nil {
		return found[0], found[1]
	}
	return "", ""
}

// Broken reports whether Trouble returns a reason, or the ports are not open.
func (s *Server) Broken() bool {
	trouble, _ := s.Trouble()
	return trouble != "" || s.closed.Load()
}

// Serves reports whether the node has a folder.
func (s *Server) Serves() bool { return s.opt.Folder != "" }

// request is a request of either protocol.
type request struct {
	protocol string
	from, to netip.Addr
	path     string
}

// errProbe is the result of a transfer in which the client only asked for the size. UEFI does so before every
// download, so such a request is not recorded.
var errProbe = errors.New("only the size was requested")

// serve passes the requested file to send, and records the result.
// An error means that send was not called.
func (s *Server) serve(ctx context.Context, r request, send func(io.ReadSeeker, int64) error) error {
	from := r.from.Unmap().WithZone("")
	q := boot.Request{From: from, Node: r.to.Unmap(), Name: config.BootFileName(r.path)}
	a := s.decide(q)
	s.folder.noteUnserved(q, a)
	if a.Stranger { // Strangers must not displace the records of machines.
		s.opt.Count(r.protocol, refused)
		s.opt.Log.Debug("boot file refused", "client", from, "reason", a.Refusal)
		return a.Refusal
	}
	f := s.fetches.begin(r, from, q.Name, a.Hardware)
	content, size, err := io.ReadSeeker(nil), int64(0), errBusy
	if s.admit(r.protocol, from) {
		defer s.release(from)
		for end := time.Now().Add(leaseWait); a.Early && time.Now().Before(end); a = s.decide(q) {
			if !wallclock.Sleep(ctx, leaseWait/20) {
				break
			}
		}
		content, size, err = s.contentOf(&a, q.Name)
	}
	if err != nil {
		s.end(f, refused, err)
		return err
	}
	if c, ok := content.(io.Closer); ok {
		defer c.Close()
	}
	switch err := send(content, size); {
	case err == nil:
		s.end(f, sent, nil)
	case errors.Is(err, errProbe):
		s.fetches.forget(f)
	default:
		s.end(f, broken, err)
	}
	return nil
}

// contentOf returns the script or the file that a allows, with its size.
func (s *Server) contentOf(a *boot.Answer, name string) (io.ReadSeeker, int64, error) {
	script, err := a.Script(&s.verdicts)
	if err == nil && script == "" {
		return s.open(name)
	}
	return strings.NewReader(script), int64(len(script)), err
}

func (s *Server) end(f *fetch, result string, why error) {
	if s.fetches.end(f, result, why); errors.Is(why, errBusy) {
		result = busy
	}
	s.opt.Count(f.protocol, result)
	level := slog.LevelDebug
	if _, private := errors.AsType[withheld](why); private {
		level = slog.LevelWarn
	}
	// The reason is the first attribute, so all clients together cause one warning per minute.
	s.opt.Log.Log(context.Background(), level, "boot file "+result, "reason", why, "client", f.address,
		"file", f.name, "protocol", f.protocol)
}

// admit counts a transfer, unless a limit is reached.
func (s *Server) admit(protocol string, a netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.total >= transfersMax || s.running[a] >= transfersPerAddress ||
		protocol == overTFTP && s.share(s.total+1) < frame {
		return false
	}
	s.total++
	s.running[a]++
	return true
}

func (s *Server) release(a netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total--
	if s.running[a]--; s.running[a] == 0 {
		delete(s.running, a)
	}
}

// share returns the bytes that each of n transfers can send within roundMax.
func (s *Server) share(n int) int64 {
	if s.opt.Rate <= 0 {
		return math.MaxInt64
	}
	return s.opt.Rate / 8 * int64(roundMax/time.Second) / int64(max(n, 1))
}

// chunk returns the bytes that an HTTP transfer sends in one turn, so that it does not delay TFTP for long.
func (s *Server) chunk() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int(min(max(s.share(s.total)/4, chunkMin), chunkMax))
}

// pace waits until n more bytes may be sent. Transfers get their turns in order of arrival.
func (s *Server) pace(ctx context.Context, n int) error {
	var wait time.Duration
	if s.opt.Rate > 0 {
		s.mu.Lock()
		now := time.Now()
		wait = max(s.sentBy.Sub(now), 0) + time.Duration(int64(n)*8*int64(time.Second)/s.opt.Rate)
		s.sentBy = now.Add(wait)
		s.mu.Unlock()
	}
	if wait > burst {
		wallclock.Sleep(ctx, wait-burst)
	}
	if ctx.Err() != nil {
		return errStopping
	}
	return nil
}
