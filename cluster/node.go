package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"port67/cluster/clustertime"
	"port67/cluster/fence"
	"port67/cluster/health"
	"port67/cluster/journal"
	"port67/cluster/leaderwatch"
	"port67/cluster/logcodec"
	"port67/cluster/members"
	"port67/cluster/mesh"
	"port67/cluster/splitbrain"
	"port67/cluster/takeover"
	"port67/cluster/transport"
	"port67/cluster/trust"
	"port67/storage"
	"port67/storage/disk"
)

// The reasons for which a node stops by itself.
var (
	// ErrRemoved means that an operator has removed this node from the cluster.
	ErrRemoved = errors.New("this node was removed from the cluster; empty its data folder and join again to " +
		"make it a new member")
	errDiskHung = errors.New("the disk does not answer")
)

// endMax is the maximum time that a stopping node waits for its goroutines.
const endMax = 10 * time.Second

// The small files of the data folder.
const (
	fileNodeID    = "node-id"
	fileClusterID = "cluster-id"
	filePair      = "node.pem" // certificate and key in one file, so that they change atomically
	fileCA        = "ca.crt"
	fileMembers   = "members"   // the last known members of the cluster
	fileAddresses = "addresses" // the last good addresses of members that have host names
	fileDrained   = "drained-by-stop"
	fileRemoved   = "removed"
	fileMarks     = "trails"    // the high-water marks of the other members
	fileSuccessor = "successor" // this node's next ID, while it is giving up its membership
	fileRecovered = "recovered" // the recovery after a restore has ended
	fileFastDisk  = "disk-is-fast"
	fileTakeOver  = "take-over" // a peerv1.TakeOverRecord
	fileOutdone   = "outdone"   // an outdoneNote
)

// Node is one member of the cluster. It owns every goroutine of this package, and connects the parts, each of
// which has one job. All fields are set by Open and constant afterwards.
type Node struct {
	*localNode // this node's identity, and whether it serves clients
	data       *dataFolder
	journal    *journal.Journal // nil if this node keeps no lease history
	journalErr error            // why the journal could not be opened
	restarts   restarts

	raft         *raftNode
	replica      *replica // this node's copy of the state
	clusterClock *clustertime.ClusterClock
	proposer     *proposer
	states       *stateComparison
	noQuorum     atomic.Pointer[noQuorumCopy] // nil while it has a quorum

	// The other members, and the connections to them.
	members *members.Directory
	health  *health.Table
	leader  *leaderTracker
	port    *trust.Port
	inbox   *leaderwatch.Inbox
	peers   *peers
	dialer  *mesh.Dialer
	mesh    *mesh.Mesh

	// The parts that maintain this node's membership and, while it leads, the membership of other nodes.
	certificates  *certificates
	fence         *startupCheck
	rejoiner      *rejoiner
	reporter      *reporter
	resigner      *resigner
	memberChanges *memberChanges
	taker         *takeover.Taker
	tickets       *tickets

	former     *splitbrain.Watch // looks for nodes that this cluster has continued without
	newHistory newHistory
	setAside   setAside
}

// newNode creates the parts of a node that need no data folder.
func newNode(o Options) *Node {
	timing := o.Timing.withDefaults()
	n := &Node{
		localNode: &localNode{
			process: uuid.NewV4().String(), info: o.Node, timing: timing, machineClock: o.Clock,
			observer: o.observer(), answeredTotal: o.Answered, lifecycle: newLifecycle(),
			clientCondition: o.Condition,
		},
		raft:    &raftNode{leaderCh: make(chan bool, 16)},
		replica: newReplica(),
		leader:  newLeaderTracker(),
		inbox:   leaderwatch.NewInbox(),
		health:  health.NewTable(timing.ContactTimeout),
	}
	n.newHistory.covered = map[string]int64{}
	n.setLogger(o.logger())
	n.replica.codec.OnCompiled = o.OnConfig
	if n.machineClock == nil {
		n.machineClock = MachineClock{}
	}
	n.data = &dataFolder{localNode: n.localNode}
	n.clusterClock = clustertime.New(n.machineClock)
	n.replica.onJump = n.clusterClock.ObserveJump
	n.replica.onChange = func() { n.members.NoteChange() }
	n.replica.onHalt = func(err error) {
		if errors.Is(err, logcodec.ErrCorrupt) {
			err = fmt.Errorf("%w. %s. If there is no other node, restore a backup", err, n.replaceRemedy(o.Dir))
		}
		n.fail(err)
	}
	return n
}

// Open opens the data folder of a node and makes the node ready to Run. It starts Raft.
func Open(o Options) (n *Node, err error) {
	n = newNode(o)
	n.data.folder, err = disk.Open(o.Dir, o.Node.level())
	if err != nil {
		return nil, err
	}
	undo := []func() error{n.data.folder.Close}
	defer func() {
		for i := len(undo) - 1; err != nil && i >= 0; i-- {
			_ = undo[i]()
		}
	}()
	if n.data.folder.Has(fileRemoved) {
		return nil, fmt.Errorf("data folder %s: %w", o.Dir, ErrRemoved)
	}
	if err := n.loadIdentity(o); err != nil {
		return nil, err
	}
	n.setLogger(n.logger.With("node", n.info.Name))
	n.data.space = &spaceMonitor{
		encode: n.replica.codec.EncodeCommand, limits: o.LogLimits,
		ask: o.Space, logger: n.logger.With("folder", n.data.folder.Dir()),
		perMinute: n.perMinute.With("folder", n.data.folder.Dir()), reserve: n.data.folder.Reserve,
	}
	if n.data.space.ask == nil {
		n.data.space.ask = n.data.folder.Space
	}
	n.data.space.update()
	if err := n.data.measureDisk(o.AllowSlowDisk); err != nil {
		return nil, err
	}
	n.data.store, err = n.data.folder.Log(o.DiskFault, raftLogger(n.logger))
	for _, warning := range n.data.folder.Warnings() {
		n.logger.Warn(warning)
	}
	if errors.Is(err, disk.ErrDamaged) {
		err = n.withoutLog(err)
	}
	if err != nil {
		return nil, err
	}
	n.data.store.OnWrite(func(took time.Duration) {
		n.observer.Synced(took)
		n.gauge.Synced(took)
		n.data.noteSync(took)
	})
	undo = append(undo, n.data.store.Close)
	listener, err := o.listen("tcp", o.Node.PeerListen)
	if err != nil {
		return nil, fmt.Errorf("peer port: %w; set another address in peer.listen, or stop the program "+
			"that uses it", err)
	}
	undo = append(undo, listener.Close)
	if err := n.startRaft(listener, o); err != nil {
		return nil, err
	}
	if err := n.refuseBesideOld(trust.WithDialer(context.Background(), o.dial)); err != nil {
		n.close(false)
		undo = []func() error{listener.Close}
		return nil, err
	}
	return n, nil
}

// loadIdentity reads this node's identity, and the list of members and high-water marks that it saved.
func (n *Node) loadIdentity(o Options) error {
	identity, err := n.readIdentity(n.data.folder)
	if err != nil {
		return err
	}
	n.members = members.New(n.id, members.Sources{
		Read: n.replica.read, Servers: n.raft.servers,
		OnUnknown: func(id storage.NodeID) { n.fence.unknownMember(id) },
	})
	n.loadFormer(o, identity)
	n.loadAddresses(o.connect(n.former.Knocking(identity.Dial)))
	n.dialer.TCP = o.dial
	n.peers = newPeers(n.id, n.dialNoticingStrangers, n.members.Addr, n.leader)
	n.peers.onHandled, n.peers.onConnected, n.peers.hasHeard = o.OnHandled, o.OnConnected, o.HasHeard
	n.restarts.program = o.Program
	n.peers.load, n.peers.onLoad, n.peers.lastSeen, n.peers.alarms = o.Load, o.OnLoad, o.LastMessages, o.Alarms
	n.peers.sources, n.peers.report = o.Sources, o.Report
	if o.OnOffer != nil {
		n.peers.onOffer = o.OnOffer
	}
	if o.Busy != nil {
		n.peers.busy = o.Busy
	}
	n.certificates = &certificates{
		localNode: n.localNode, identity: identity, folder: n.data.folder, replica: n.replica, members: n.members,
		peers: n.peers, inTouch: n.InTouch, barrier: n.Barrier,
	}
	n.rejoiner = &rejoiner{
		localNode: n.localNode, data: n.data, members: n.members, peers: n.peers,
		requested: make(chan error, 1), note: n.noteOfOutdone,
	}
	n.setAside.load(n.data.folder)
	n.rejoiner.underway.Store(n.data.folder.Has(fileSuccessor))
	n.fence = &startupCheck{
		localNode: n.localNode, Fence: fence.New(), data: n.data, raft: n.raft, leader: n.leader,
		members: n.members, peers: n.peers, rejoiner: n.rejoiner, removedBy: n.removedBy,
	}
	return errors.Join(n.fence.loadMarks(), n.loadMembers(), n.loadTaker(n.orLostVote(o.ServedElsewhere)))
}

// addParts creates the parts that depend on the members and on the free disk space.
func (n *Node) addParts() {
	n.proposer = newProposer(n)
	n.resigner = &resigner{
		localNode: n.localNode, raft: n.raft, replica: n.replica, leader: n.leader, members: n.members,
		health: n.health, peers: n.peers,
	}
	n.states = &stateComparison{
		localNode: n.localNode, folder: n.data.folder, replica: n.replica, leader: n.leader, members: n.members,
		peers: n.peers,
	}
	n.memberChanges = &memberChanges{
		localNode: n.localNode, raft: n.raft, replica: n.replica, clusterClock: n.clusterClock, members: n.members,
		health: n.health, space: n.data.space, peers: n.peers, proposer: n.proposer, certificates: n.certificates,
		resigner: n.resigner, taker: n.taker, tickets: n.tickets,
	}
	n.reporter = &reporter{
		localNode: n.localNode, data: n.data, raft: n.raft, replica: n.replica, clusterClock: n.clusterClock,
		leader: n.leader, members: n.members, health: n.health, fence: n.fence, rejoiner: n.rejoiner,
		peers: n.peers, resigner: n.resigner,
	}
	n.mesh = newMesh(n)
	n.resigner.mesh, n.replica.gauge = n.mesh, &n.gauge
	n.resigner.absence = newAbsenceWatch(n)
	n.reporter.verifier = newVerifier(n.reporter.leads)
}

// guards returns the callbacks and limits that the transport needs from this node.
func (n *Node) guards() transport.Guards {
	return transport.Guards{
		Stuck:         n.data.store.Stuck,
		SlowDisk:      n.timing.DiskSlow,
		IdleHeartbeat: n.timing.idleHeartbeat(),
		Slack:         n.mesh.Slack,
		Stored:        n.data.store.Stored,
		Fenced:        func() bool { return !n.fence.IsOpen() },
		StillLeads:    n.raft.leadsIn,
		Voters:        func() map[storage.NodeID]bool { return n.members.Voters() },
		OnInstalls:    n.reporter.repeatedInstall,
		OnAck:         n.fence.noteAck,
		OnVote:        n.fence.noteVote,
	}
}

func (n *Node) startRaft(listener net.Listener, o Options) error {
	logger := raftLogger(n.logger)
	snapshots, err := n.data.folder.Snapshots(logger)
	if err != nil {
		return err
	}
	n.data.snapshots = snapshots
	if n.data.lastAtStart, err = n.data.store.LastIndex(); err != nil {
		return err
	}
	settings := raftConfig(string(n.id), n.timing, logger, n.raft.leaderCh)
	if n.taker.Released() != "" {
		n.raft.hold(settings)
	}
	states, historyMax := raft.SnapshotStore(snapshots), o.HistoryMax
	if n.data.damaged != nil {
		states, historyMax = raft.NewInmemSnapshotStore(), 0
	}
	n.port = trust.NewPort(n.certificates.identity, listener, n.admit)
	n.openJournal(historyMax)
	n.tickets = newTickets(n, o)
	n.addParts()
	n.proposer.behind = o.Behind
	callers := n.inbox.Listen(n.port.Raft())
	network := transport.NewNetwork(callers, n.mesh.DialRaft, n.fence.Opened(), n.members, logger)
	n.raft.transport = transport.New(network, n.guards())
	n.replica.stored = n.data.store.WaitStored
	n.data.store.SendAhead(n.raft.leadsOthers)
	if err := n.raft.start(settings, n.replica, watchedLog{n.data.store, n.raft}, n.data.store,
		states, throughInbox{n.taker.Around(n.raft.transport), n.inbox}); err != nil {
		_ = n.raft.transport.Close()
		return fmt.Errorf("data folder %s: %w", n.data.folder.Dir(), err)
	}
	n.replica.start()
	_ = n.taker.DropVoidClaim() // Otherwise the operator must repeat the command.
	n.mesh.Publish(n.takeOverStatus())
	n.data.snapshotter = &snapshotter{
		self: n.id, raft: n.raft, store: n.data.store, snapshots: n.data.snapshots, replica: n.replica,
		space: n.data.space, limits: o.LogLimits.withDefaults(), folder: n.data.folder.Dir(), logger: n.logger,
		lost: n.data.lost.Load,
	}
	return nil
}

// withoutLog lets a node with a damaged log start without a log, only to ask the other members for a new
// membership. It returns an error if no other member is known.
func (n *Node) withoutLog(damage error) error {
	if len(n.members.Others()) == 0 {
		return fmt.Errorf("%w; no other node is known that could supply the data: restore a backup, or continue "+
			"with the readable data, as described under \"A damaged disk\" in docs/operations/backup.md", damage)
	}
	n.data.damaged, n.data.store = damage, disk.NoLog()
	return nil
}

// Run takes part in the cluster until ctx is done or a fatal error occurs, and returns that error. It waits
// for all goroutines to exit, except those that are blocked by a hung disk.
func (n *Node) Run(ctx context.Context) error {
	outer := ctx
	group, ctx := errgroup.WithContext(ctx)
	servers := []*grpc.Server{newPeerServer(n), newJoinServer(n)}
	for i, lane := range []net.Listener{n.port.Peer(), n.port.Join()} {
		group.Go(func() error {
			defer context.AfterFunc(ctx, servers[i].Stop)()
			if err := servers[i].Serve(lane); err != nil && ctx.Err() == nil && !errors.Is(err, net.ErrClosed) {
				return fmt.Errorf("peer port: %w", err)
			}
			return nil
		})
	}
	for _, f := range []func(context.Context) error{
		n.port.Run, n.follow, n.proposer.run, n.proposer.extend, n.proposer.submissions.expire,
		n.data.snapshotter.run, n.journal.Run,
		n.reporter.verifier.run, n.reporter.run, n.fence.confirm, n.saveKnowledge, n.keepMembers,
		n.certificates.keepRenewed, n.endDrain, n.completeRemovals, n.rejoiner.run, n.data.watch, n.states.watch,
		n.resigner.watchCommits, n.watchLeader, n.mesh.Run, n.taker.Run, n.former.Run, n.noteRecovered,
		n.keepNoQuorumCopy, n.freeAddresses, n.passCalls, n.resigner.absence.Run, n.tickets.run, n.awaitFatal,
		n.compareSetAside,
	} {
		group.Go(func() error { return f(ctx) })
	}
	err := n.ended(ctx, group)
	close(n.done)
	if errors.Is(err, ErrRemoved) {
		if err := n.data.folder.WriteFile(fileRemoved, nil); err != nil {
			n.logger.Warn("this node was removed from the cluster, but cannot record the removal on its disk",
				"file", n.data.folder.Path(fileRemoved), "error", err,
				"remedy", "empty the data folder before the next start")
		}
	}
	n.peers.closeAll()
	n.close(errors.Is(err, errDiskHung))
	if outer.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// ended waits for all goroutines of group to exit, and returns the first error. Some goroutines never exit
// while the disk hangs (safety.md G3). They are abandoned, because the process is about to exit. For a
// replaced node, whose process keeps running, ended waits without a limit. That is safe because the node has
// just written to its disk, so the disk works.
func (n *Node) ended(ctx context.Context, group *errgroup.Group) error {
	all := make(chan error, 1)
	go func() { all <- group.Wait() }()
	<-ctx.Done()
	why, patience := context.Cause(ctx), endMax
	switch {
	case errors.Is(why, ErrReplaced):
		return <-all
	case errors.Is(why, errDiskHung):
		patience = n.timing.DiskSlow
	}
	select {
	case err := <-all:
		return err
	case <-time.After(patience):
		n.logger.Warn("this node stops although its disk does not answer", "folder", n.data.folder.Dir(),
			"why", why, "remedy", "check the disk, for instance with dmesg")
		return why
	}
}

// close shuts down Raft and closes the data folder. It does nothing if the disk hangs, because the shutdown
// would hang, too.
func (n *Node) close(hung bool) {
	if hung {
		return
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		shutdown := n.raft.Shutdown()
		n.raft.transport.Refresh() // The Raft library waits for calls that the transport holds back.
		_ = shutdown.Error()
		_ = n.fence.saveMarks()
		if err := n.journal.Close(); err != nil {
			n.logger.Warn("the newest lease history could not be written, so it is missing from dhcpctl history",
				"folder", n.data.folder.Dir(), "error", err)
		}
		_ = n.data.store.Close()
		_ = n.data.folder.Close()
	}()
	select {
	case <-ended:
	case <-time.After(5 * time.Second):
		n.logger.Warn("this node stops before its data folder is closed, because the disk is slow",
			"folder", n.data.folder.Dir(),
			"remedy", "none needed: all leases are stored, and the next start checks the folder")
	}
}
