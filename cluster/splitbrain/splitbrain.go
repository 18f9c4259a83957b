// Package splitbrain lets two clusters with one past notice each other (design/backups.md#the-old-cluster). A
// cluster that was restored, or that has removed a member after a take-over, keeps calling the old nodes. The
// calls need no common authority, but only a verified answer or warrant can stop a node.
//
//	splitbrain.go  the search, and its consequences on both sides
//	call.go        the calls
//	service.go     the periods in which this node has had a quorum
//
// The new cluster first asks all old nodes, and then stops them permanently. It stops none of them in two
// cases:
//
//   - An old node had a quorum when the recovery began.
//   - An old node has served since then for more than nine tenths of the time that the new cluster has
//     served, counted from its first lease.
//
// If a stopped node had served for more than 10 s next to the new cluster, the alarm stays.
//
// Only a caller with a warrant can stop a node. The restore signs the warrant with the old authority's key,
// and nodes send it only to a certificate of that authority. A cluster that has replaced its authority since
// the backup no longer trusts that key, so it raises the alarm and keeps serving.
//
// This package is a shell.
package splitbrain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/peer"

	"port67/cluster/transport"
	"port67/cluster/trust"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/membership/redundancy"
)

const (
	// seekEvery is the pause between two searches. A successor counts as running for heardFor after its call.
	seekEvery = 2 * time.Second
	heardFor  = 5 * seekEvery
	// knocksMax bounds the knocks that a node makes or answers at the same time.
	knocksMax = 4

	fileServed     = "served"     // the periods with a quorum
	fileSuperseded = "superseded" // the address of the cluster that has stopped this node
	fileAbandoned  = "abandoned"  // the old node for which this unused restore has stopped
)

// Options connect a Watch to its node.
type Options struct {
	Cluster string
	Folder  *disk.Folder
	Logger  *slog.Logger // for warnings that repeat
	Now     func() time.Time
	Via     trust.DialFunc
	InTouch func() bool
	Barrier func(context.Context) error
	// Unused reports whether the cluster has granted no lease since its last recovery began.
	Unused func() bool
	// Backup is storage.View.Backup.
	Backup func() (cluster string, index uint64, unused bool)
	// Certificate returns the certificate of this node.
	Certificate func() (*tls.Certificate, error)
	// Sought returns the old nodes, and the wall time at which the last recovery began, or 0.
	Sought   func() (old []storage.OldMember, began int64)
	IsMember func(storage.NodeID) bool
	// Verify returns the identity in a certificate that an authority of this cluster has signed.
	Verify func(*x509.Certificate) (trust.Identity, error)
	Halt   func(error)
	// Cover begins a recovery, unless one has begun since a removed member last served.
	Cover func(ctx context.Context, name string, served int64) bool
}

// Watch is one node's part in the search. It is safe for concurrent use.
type Watch struct {
	o      Options
	knocks chan struct{} // a semaphore

	mu          sync.Mutex
	service     service
	superseded  bool
	unrivalled  bool      // the last search began after the first lease, and found no old node with a quorum
	predecessor string    // the old nodes that may serve clients
	successor   string    // the address from which a successor has last called
	called      time.Time // when it did
	newer       string    // the address of a member with a newer authority, found since the last quorum
}

// New returns a Watch, and halts the node if a successor has stopped it earlier.
func New(o Options) *Watch {
	w := &Watch{o: o, knocks: make(chan struct{}, knocksMax)}
	if b, err := o.Folder.ReadFile(fileServed); err == nil && json.Unmarshal(b, &w.service.periods) != nil {
		w.service.periods = nil // A successor then raises an alarm, instead of stopping this node.
	}
	if from, err := o.Folder.ReadFile(fileSuperseded); err == nil {
		w.halt(string(from))
	}
	if old, err := o.Folder.ReadFile(fileAbandoned); err == nil {
		w.abandon(string(old))
	}
	return w
}

func (w *Watch) halt(from string) {
	w.superseded = true
	w.o.Halt(fmt.Errorf("this cluster was replaced by a restored one, at %s, while this node was off or had no "+
		"quorum: move the contents of %s aside, and join the new cluster. To keep this cluster instead, wipe the "+
		"restored one, delete %s, and restart this node", from, w.o.Folder.Dir(), w.o.Folder.Path(fileSuperseded)))
}

func (w *Watch) abandon(old string) {
	w.o.Halt(fmt.Errorf("this restored cluster has served no client, and the old cluster is serving (%s): move "+
		"the contents of %s aside. To replace the old cluster, stop it, and restore again", old, w.o.Folder.Dir()))
}

// serves reports whether this node has a quorum in a cluster that is in use.
func (w *Watch) serves() bool { return w.o.InTouch() && !w.o.Unused() }

// Served returns when serves was last true, in seconds since 1970, or 0 if that is unknown.
func (w *Watch) Served() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.service.served()
}

// Seconds returns for how long serves has been true since a wall time.
func (w *Watch) Seconds(since int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.service.secondsSince(since)
}

// Unrivalled reports whether this cluster is in use, and has since found no old cluster with a quorum.
func (w *Watch) Unrivalled() bool {
	unused := w.o.Unused()
	old, _ := w.o.Sought()
	w.mu.Lock()
	defer w.mu.Unlock()
	return !unused && (len(old) == 0 || w.unrivalled)
}

// Outdated reports whether the cluster has replaced its authority without this node. The evidence cannot be
// verified, so it must not stop a node.
func (w *Watch) Outdated() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.newer != ""
}

// Found describes the old nodes that may serve clients, and the cluster that serves in place of this one.
func (w *Watch) Found() (predecessor, successor string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.called) < heardFor && !w.superseded {
		successor = "a node at " + w.successor + " belongs to a cluster that has continued without this one, and " +
			"two clusters would give the same addresses to different clients"
	}
	if w.newer != "" {
		successor = "the node at " + w.newer + " has a newer certificate authority, so this node was removed " +
			"or has outdated data, and serves no reservations"
	}
	return w.predecessor, successor
}

// Run searches, and records this node's periods with a quorum, until ctx is done.
func (w *Watch) Run(ctx context.Context) error {
	var search sync.WaitGroup
	defer search.Wait()
	search.Go(func() {
		for wallclock.Sleep(ctx, wallclock.Until(seekEvery)) {
			w.search(ctx)
		}
	})
	for more := true; more; {
		more = wallclock.Sleep(ctx, wallclock.Until(time.Second))
		w.Record(!more)
	}
	return ctx.Err()
}

// Record notes whether this node serves now. last is true if the node is about to stop.
func (w *Watch) Record(last bool) {
	quorum := w.serves()
	w.mu.Lock()
	if quorum {
		w.newer = ""
	}
	content := w.service.note(quorum, w.o.Now().Unix(), last)
	w.mu.Unlock()
	if content != nil {
		_ = w.o.Folder.UpdateFile(fileServed, content) // Other parts report a disk that fails.
	}
}

// search calls the old nodes once.
func (w *Watch) search(ctx context.Context) {
	old, began := w.o.Sought()
	var request *peerv1.MeetRequest
	// Without a quorum, the state may be outdated, and this cluster may be the one that has ended. An abandoned
	// restore keeps calling, so that the old cluster keeps its alarm.
	if len(old) > 0 && (w.o.InTouch() || w.o.Folder.Has(fileAbandoned)) {
		request = &peerv1.MeetRequest{}
		if began != 0 {
			request.AgeSeconds = max(1, w.o.Now().Unix()-began)
		}
	}
	served := w.serves()
	answers := Seek(ctx, old, request, false, w.o.Via)
	if request != nil && w.o.InTouch() {
		switch w.succession(answers, began) {
		case redundancy.Warn:
		case redundancy.Replace:
			answers = Seek(ctx, old, request, true, w.o.Via)
		case redundancy.Await:
			answers = slices.DeleteFunc(answers, func(a *Answer) bool {
				return a.Reply != nil && !a.hasQuorum() && a.verified()
			})
		case redundancy.GiveWay:
			w.giveWay(ctx, answers[slices.IndexFunc(answers, (*Answer).hasQuorum)])
		}
	}
	var running []string
	for _, a := range answers {
		switch other := a.ClusterID != w.o.Cluster; {
		case other && !a.Reply.GetStopped(), !other && request != nil && w.isRival(ctx, a, began):
			running = append(running, a.String())
		case other && a.Reply.GetSecondsSince() > redundancy.BrieflyMax:
			running = append(running, fmt.Sprintf("%v and has stopped itself, but only after it had served clients "+
				"for %v beside this cluster", a, time.Duration(a.Reply.GetSecondsSince())*time.Second))
		}
	}
	found := ""
	if len(running) > 0 {
		found = strings.Join(running, ", ") + ": the old cluster is still running, and two clusters would " +
			"give the same addresses to different clients"
		w.o.Logger.Error("a node that this cluster has continued without is running", "error", found,
			"remedy", "stop that node, and move its data folder aside")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.predecessor = found
	w.unrivalled = served && (found == "" || !slices.ContainsFunc(answers, (*Answer).hasQuorum))
}

// succession returns what this cluster does about the nodes of other clusters among answers.
func (w *Watch) succession(answers []*Answer, began int64) redundancy.Succession {
	cluster, index, unused := w.o.Backup()
	var old []redundancy.OldNode
	for _, a := range answers {
		if a.ClusterID == w.o.Cluster {
			continue
		}
		last := a.Reply.GetLastIndex()
		old = append(old, redundancy.OldNode{
			Current: a.ClusterID == cluster && (last == 0 || last >= index), Quorum: a.hasQuorum() && a.verified(),
			Stopped: a.Reply.GetStopped(), ServedThen: a.Reply.GetServedThen(), Seconds: a.Reply.GetSecondsSince(),
		})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return redundancy.Succeed(old, unused, w.service.secondsSince(began))
}

// giveWay stops this node of a restore permanently, if the leader confirms that the restore is unused.
func (w *Watch) giveWay(ctx context.Context, to *Answer) {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	if w.o.Barrier(ctx) != nil {
		return
	}
	if _, _, unused := w.o.Backup(); unused {
		w.abandon(to.String())
		_ = w.o.Folder.WriteFile(fileAbandoned, []byte(to.String())) // Otherwise the next start repeats it.
	}
}

// isRival reports whether a removed member has served clients that the recovery from began does not cover. If
// its answer is verified, a new recovery begins when it has stopped serving, unless it is an unused copy.
func (w *Watch) isRival(ctx context.Context, a *Answer, began int64) bool {
	r := a.Reply
	named, _ := trust.IdentityOf(a.Cert)
	leads := r.GetLeader() != "" && !w.o.IsMember(storage.NodeID(r.GetLeader()))
	covered := r.GetServed() != 0 && r.GetServed() <= began
	if w.o.IsMember(storage.NodeID(named.Name)) || !leads && (!r.GetTookOver() || covered) {
		return false
	}
	if _, err := w.o.Verify(a.Cert); err != nil || leads || r.GetUnused() {
		return true
	}
	return !w.o.Cover(ctx, a.Name, max(r.GetServed(), 1))
}

// Meet answers the call of another cluster. The caller adds what only it knows to the reply.
func (w *Watch) Meet(ctx context.Context, in *peerv1.MeetRequest) *peerv1.MeetReply {
	old, _ := w.o.Sought()
	if slices.ContainsFunc(old, func(m storage.OldMember) bool { return m.ClusterID == in.GetKnocks() }) {
		w.limited(func() { w.search(ctx) })
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now, age := w.o.Now().Unix(), in.GetAgeSeconds()
	if in.GetSought() == w.o.Cluster && !w.superseded {
		w.successor = Caller(ctx)
		w.called = time.Now()
		if age > 0 && w.service.missed(now, age) && w.warrants(in) {
			w.halt(w.successor)
			_ = w.o.Folder.WriteFile(fileSuperseded, []byte(w.successor)) // Otherwise the next call repeats it.
		}
	}
	reply := &peerv1.MeetReply{Stopped: w.superseded, Served: w.service.served()}
	if age > 0 {
		reply.ServedThen, reply.SecondsSince = w.service.covers(now, age), w.service.secondsSince(now-age)
	}
	return reply
}

// Caller returns the host from which a call has come, or "".
func Caller(ctx context.Context) (host string) {
	if p, ok := peer.FromContext(ctx); ok {
		host, _, _ = net.SplitHostPort(p.Addr.String())
	}
	return host
}

func (w *Watch) warrants(in *peerv1.MeetRequest) bool {
	cert, err := x509.ParseCertificate(in.GetWarrant())
	if err != nil {
		return false
	}
	id, err := w.o.Verify(cert)
	return err == nil && id.Name == warrantName
}

// Knocking returns dial, which also knocks wherever a stranger has a member's address. A successor then calls
// at once, so that old nodes stop before they have elected a leader.
func (w *Watch) Knocking(dial transport.Dialer) transport.Dialer {
	return func(ctx context.Context, addr, want, proto string) (net.Conn, error) {
		conn, err := dial(ctx, addr, want, proto)
		var handshake trust.HandshakeError
		if proto != trust.ProtoPeer || !errors.As(err, &handshake) || errors.Is(err, context.DeadlineExceeded) {
			return conn, err
		}
		w.limited(func() {
			call(ctx, addr, nil, func(cluster string, c *x509.Certificate) *peerv1.MeetRequest {
				if cluster == w.o.Cluster {
					w.compareAuthority(addr, c)
				}
				if w.o.Folder.Has(fileSuperseded) || cluster == w.o.Cluster {
					return nil
				}
				return &peerv1.MeetRequest{Knocks: w.o.Cluster}
			})
		})
		return nil, err
	}
}

// compareAuthority examines the certificate of a node of this cluster with which a handshake has failed.
// A new authority signs only after all members trust it, so a node that does not trust it has missed changes.
func (w *Watch) compareAuthority(addr string, theirs *x509.Certificate) {
	_, untrusted := w.o.Verify(theirs)
	own, err := w.o.Certificate()
	if untrusted == nil || err != nil || theirs.NotBefore.Before(own.Leaf.NotBefore) || w.o.InTouch() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.newer = addr
}

// limited calls f unless knocksMax such calls are running.
func (w *Watch) limited(f func()) {
	select {
	case w.knocks <- struct{}{}:
		f()
		<-w.knocks
	default:
	}
}
