package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/cluster/ctime"
	"port67/cluster/trust"
	"port67/internal/warnings"
	"port67/storage"
	"port67/storage/disk"
)

// localNode is what all parts of a Node know about the node itself: who it is, how it is set up, and whether
// it serves clients. Fields without a comment on changes are set by Open and constant afterwards.
type localNode struct {
	id      storage.NodeID
	cluster string // ID of the cluster
	process string // made anew at each start, so that others recognise a restart or a copy of this node

	timing        Timing
	machineClock  ctime.Clock
	answeredTotal func() uint64 // Options.Answered
	observer      Observer
	logger        *slog.Logger
	perMinute     *slog.Logger // for warnings that can repeat: each cause once a minute
	*lifecycle

	infoMu sync.Mutex // protects info.Addresses
	info   NodeInfo   // what this node reports about itself
}

// setLogger sets where this node logs.
func (l *localNode) setLogger(to *slog.Logger) {
	l.logger, l.lifecycle.logger = to, to
	l.perMinute = warnings.Limit(to, slog.LevelWarn)
}

// readIdentity reads the IDs of this node and its cluster, and its certificate. The certificate has both IDs
// and is signed. So if they differ from the files, the files are damaged, and are written again. With a
// wrong ID the node would wait for ever for the others to accept it.
func (l *localNode) readIdentity(folder *disk.Folder) (*trust.NodeIdentity, error) {
	id, err := folder.ReadFile(fileNodeID)
	if err != nil {
		return nil, err
	}
	cluster, err := folder.ReadFile(fileClusterID)
	if err != nil {
		return nil, err
	}
	caPEM, err := folder.ReadFile(fileCA)
	if err != nil {
		return nil, err
	}
	const remedy = "put this file back from a copy, or go on as after damage of the log; see " +
		"docs/operations/backup.md"
	ca, err := trust.ParseCertPEM(caPEM)
	if err != nil {
		return nil, fmt.Errorf("data folder %s: %s: %w; %s", folder.Dir(), fileCA, err, remedy)
	}
	own, err := trust.ReadIdentity(folder.Path(filePair), ca)
	if err != nil {
		return nil, fmt.Errorf("data folder %s: %s: %w; %s", folder.Dir(), filePair, err, remedy)
	}
	l.id, l.cluster = storage.NodeID(own.Name), own.Cluster
	for file, is := range map[string]string{fileNodeID: string(id), fileClusterID: string(cluster)} {
		want := map[string]string{fileNodeID: own.Name, fileClusterID: own.Cluster}[file]
		if is == want {
			continue
		}
		l.logger.Warn("file damaged, and restored from the certificate", "file", folder.Path(file), "was", is,
			"is", want, "remedy", "check the disk")
		if err := folder.WriteFile(file, []byte(want)); err != nil {
			return nil, err
		}
	}
	return trust.LoadNodeIdentity(l.cluster, folder.Path(filePair), ca)
}

// Self returns this node's ID.
func (l *localNode) Self() storage.NodeID { return l.id }

// ClusterID returns the ID of the cluster that this node belongs to.
func (l *localNode) ClusterID() string { return l.cluster }

// Time returns the machine's wall time. Only certificates depend on it.
func (l *localNode) Time() time.Time { return time.Unix(0, int64(l.machineClock.Now().Wall)) }

// describe returns what this node reports about itself.
func (l *localNode) describe() storage.Node {
	l.infoMu.Lock()
	defer l.infoMu.Unlock()
	return l.info.node(l.id)
}

// SetAddresses tells the cluster that this node's own addresses on served links have changed.
func (l *localNode) SetAddresses(a []netip.Addr) {
	l.infoMu.Lock()
	defer l.infoMu.Unlock()
	l.info.Addresses = slices.Clone(a)
}

// lifecycle is whether a node serves clients, and why it does not or must end. A node goes from serving to
// halted and to its end, never back.
type lifecycle struct {
	// halted is closed when the node must not serve clients any more.
	halted chan struct{}
	// fatal has the error with which Run must end; room for one.
	fatal chan error
	// done is closed when Run has ended: nobody takes proposals from the queue any more.
	done chan struct{}

	mu     sync.Mutex
	logger *slog.Logger
	reason error // why the node was halted; nil as long as halted is open
}

func newLifecycle() *lifecycle {
	return &lifecycle{halted: make(chan struct{}), fatal: make(chan error, 1), done: make(chan struct{})}
}

// halt makes the node stop serving without ending it, so that operators can still ask it why. Only the first
// reason counts.
func (l *lifecycle) halt(reason error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reason == nil {
		l.reason = reason
		l.logger.Error("this node no longer serves clients", "error", reason,
			"remedy", "follow the error text; dhcpctl cluster status shows the other nodes")
		close(l.halted)
	}
}

// fail halts the node and ends Run with reason. It does not block.
func (l *lifecycle) fail(reason error) {
	l.halt(reason)
	select {
	case l.fatal <- reason:
	default:
	}
}

// awaitFatal returns the error of fail.
func (l *lifecycle) awaitFatal(ctx context.Context) error {
	select {
	case err := <-l.fatal:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// trouble returns why the node does not serve clients, empty if it does.
func (l *lifecycle) trouble() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reason == nil {
		return ""
	}
	return l.reason.Error()
}

// Serving reports whether this node may answer clients at all.
func (l *lifecycle) Serving() bool { return l.trouble() == "" }

// Stopped is closed when this node must not answer clients any more; Status says why.
func (l *lifecycle) Stopped() <-chan struct{} { return l.halted }
