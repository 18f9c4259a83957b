// Package cluster is how the nodes agree: it turns a command into a committed result, keeps cluster time,
// and does what only a leader may do. It knows nothing of DHCP packets.
//
// The life of a proposal, with the goroutines it passes through:
//
//	caller            Propose: into the queue, wait for the outcome or the end of ctx
//	proposer (1)      everything queued while the last batch was in flight becomes the next one
//	  leader:         stamp, encode, raft.Apply ──▶ Raft ──▶ replica.Apply ──▶ results, back to the callers
//	  follower:       Peer.Forward to the leader, whose own proposer does the above
//
// A Node joins parts that do one thing each. Some are packages of their own: cluster time (ctime), the
// members (members), their health (health), the proof that this node has lost nothing (fence), Raft's calls
// (transport), and certificates (trust). What a leader decides is in policy, as pure functions, which the
// simulator calls, too. The other parts are types of this package:
//
//	node.go options.go     what a Node consists of; its start and end
//	localnode.go           localNode: who this node is, and whether it serves clients
//	datafolder.go          dataFolder: the disk and its free space; what is refused without it
//	certificates.go        certificates: those of nodes, issued and renewed; which node a caller is
//	propose.go forward.go  proposer: the way of a command, on the leader, and from other nodes to it
//	replica.go             replica: this node's copy of the state
//	                       stateComparison: whether the others have the same
//	raft.go                raftNode: the Raft library and its settings; snapshotter: when it takes snapshots
//	lead.go                leaderLoop: what only the leader does, over and over
//	transfer.go            leadership: how it is transferred, or given up when nothing is committed
//	report.go              reporter: health reports to the leader; its answers bring cluster time
//	peers.go               peers: calls between nodes
//	found.go join.go       a new cluster, a new member
//	members.go             memberChanges: what operators do to members; the present list of members
//	fence.go               startupCheck: a node that may have lost data
//	rejoin.go              rejoiner: a node that has lost data, and becomes a new member
//	status.go              the cluster as this node sees it, and its history of leases
//
// The guards against what hashicorp/raft does wrong carry their numbers of safety.md §5 (G1 … G21).
//
// This package is a shell.
package cluster
