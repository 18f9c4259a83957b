package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/cluster/clustertime"
	"port67/cluster/health"
	"port67/cluster/trust"
	"port67/internal/ratelog"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/membership/condition"
)

// localNode holds the information about this node that all parts of a Node share: its identity, its settings,
// and whether it serves clients. Unless a comment says otherwise, fields are set by Open and then constant.
type localNode struct {
	id      storage.NodeID
	cluster string // ID of the cluster
	process string // new at each start, so that other nodes can detect a restart or a clone of this node

	timing          Timing
	machineClock    clustertime.Clock
	answeredTotal   func() uint64           // Options.Answered
	clientCondition func() condition.Member // Options.Condition
	observer        Observer
	logger          *slog.Logger
	perMinute       *slog.Logger // for warnings that can repeat: once per minute for each cause
	*lifecycle
	gauge health.CommitGauge // measures the commit path

	infoMu sync.Mutex // protects info.Addresses
	info   NodeInfo   // this node's description of itself
}

// setLogger sets this node's logger.
func (l *localNode) setLogger(to *slog.Logger) {
	l.logger, l.lifecycle.logger = to, to
	l.perMinute = ratelog.Limit(to, slog.LevelWarn)
}

// replaceRemedy tells the operator how to replace this node, whose data in the folder dir is wrong.
func (l *localNode) replaceRemedy(dir string) string {
	return fmt.Sprintf("On another node, run dhcpctl cluster remove %s and then dhcpctl cluster token. "+
		"Stop this node, move the contents of %s aside, and join with the token",
		l.info.Name, dir)
}

// readIdentity reads the IDs of this node and its cluster, and the node's certificate. The certificate
// contains both IDs and is signed. So an ID file that differs from the certificate is damaged, and is
// rewritten. With a wrong ID, the node would wait forever for the other nodes to accept it.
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
	const remedy = "restore this file from a copy, or proceed as for a damaged log; see " +
		"docs/operations/backup.md"
	ca, err := trust.ParseCertsPEM(caPEM)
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

// describe returns the record that this node reports about itself.
func (l *localNode) describe() storage.Node {
	l.infoMu.Lock()
	defer l.infoMu.Unlock()
	return l.info.node(l.id)
}

// SetAddresses sets this node's own addresses on served links, which the node then reports to the cluster.
func (l *localNode) SetAddresses(a []netip.Addr) {
	l.infoMu.Lock()
	defer l.infoMu.Unlock()
	l.info.Addresses = slices.Clone(a)
}

// lifecycle tracks whether a node serves clients, and why it has halted or must exit. A node goes from
// serving to halted to stopped, and never back.
type lifecycle struct {
	// halted is closed when the node must not serve clients any more.
	halted chan struct{}
	// fatal holds the error that Run must return. Its capacity is 1.
	fatal chan error
	// done is closed when Run has finished, so that no more proposals are read from the queue.
	done chan struct{}

	mu     sync.Mutex
	logger *slog.Logger
	reason error // why the node was halted; nil as long as halted is open
}

func newLifecycle() *lifecycle {
	return &lifecycle{halted: make(chan struct{}), fatal: make(chan error, 1), done: make(chan struct{})}
}

// halt makes the node stop serving but keeps it running, so that operators can still query the reason. Only
// the first reason is kept.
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

// fail halts the node and makes Run return reason. It does not block.
func (l *lifecycle) fail(reason error) {
	l.halt(reason)
	select {
	case l.fatal <- reason:
	default:
	}
}

// awaitFatal waits for a call of fail, and returns its reason.
func (l *lifecycle) awaitFatal(ctx context.Context) error {
	select {
	case err := <-l.fatal:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// trouble returns the reason why the node does not serve clients, or "" if it serves them.
func (l *lifecycle) trouble() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reason == nil {
		return ""
	}
	return l.reason.Error()
}

// Serving reports whether this node may answer clients at all.
func (l *lifecycle) Serving() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reason == nil
}

// Stopped returns a channel that is closed when this node must stop answering clients. Status has the reason.
func (l *lifecycle) Stopped() <-chan struct{} { return l.halted }
