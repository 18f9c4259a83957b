// Package cluster replicates the state with Raft. It turns a command into a committed result, keeps cluster
// time, and runs the leader's tasks. It knows nothing about DHCP packets.
//
// A proposal passes through these goroutines:
//
//	caller            Propose queues the command, and waits for the outcome or until ctx is done
//	proposer (1)      the commands that were queued while the last batch was in flight form the next batch
//	  leader:         stamp, encode, raft.Apply ──▶ Raft ──▶ replica.Apply ──▶ results, back to the callers
//	  follower:       Peer.Forward to the leader, whose own proposer does the above
//
// A Node connects parts that have one job each. Some parts are separate packages: cluster time (clustertime),
// the members (members), their health (health), the check that this node has lost no data (fence), Raft's
// RPCs (transport), and certificates (trust). The leader's decisions are pure functions in package policy,
// which the simulator also calls. The other parts are types of this package:
//
//	node.go options.go     the parts and options of a Node; its start and shutdown
//	reads.go               what other packages read: the state, the log, the leader and cluster time
//	localnode.go           localNode: this node's identity, and whether it serves clients
//	datafolder.go          dataFolder: the disk and its free space; refuses commands when it is low
//	certificates.go        certificates: issues and renews node certificates; identifies callers
//	storedlog.go           the entries on the disk, whether or not they are applied
//	noquorum.go            what a node serves without a quorum
//	force.go               the addresses that the leader frees once every member has confirmed
//	authority.go           the replacement of the certificate authority; renewals on request
//	propose.go forward.go  proposer: commits commands on the leader, or forwards them to the leader
//	submit.go              proposals for which no goroutine waits
//	replica.go             replica: this node's copy of the state
//	                       stateComparison: compares the state with those of the other nodes
//	raft.go           raftNode: the Raft library and its settings; snapshotter: takes snapshots
//	timeouts.go       changes to the timeouts of the running library
//	candidates.go     candidates take turns, so that they do not split the vote
//	succession.go     connects package leaderwatch, which notices that the leader is gone
//	lead.go           leaderLoop: the leader's periodic tasks
//	dates.go          the leader's comparison of its clock with the calendar
//	holders.go        the exchanges of buckets that keep or move service addresses
//	condition.go      what this node knows about the condition of each member
//	transfer.go       resigner: transfers leadership, and stops a leader that commits nothing
//	report.go         reporter: health reports to the leader; the replies contain cluster time
//	peers.go          peers: calls between nodes
//	found.go join.go  creating a cluster, and joining a cluster
//	members.go        memberChanges: operators' changes to members; the current list of members
//	fence.go          startupCheck: checks whether this node has lost data
//	rejoin.go         rejoiner: makes a node that has lost data a new member
//	takeover.go       the take-over; takerparts.go: what package takeover needs of a node
//	abstain.go        one of two voters that stops
//	newhistory.go     the log and the state of a side that continues without the entries of another
//	setaside.go       the data that this node has given up for such a side
//	tickets.go        the ticket for an automatic take-over; bids.go: the bids for it
//	pairdisks.go      one of two voters whose disk is slow or full
//	predecessor.go    the search for nodes that this cluster has continued without
//	restart.go        restarts: checks installed programs, and restarts one node at a time
//	status.go         the cluster as this node sees it, and its lease history
//
// Comments cite the guards against weaknesses of hashicorp/raft by their numbers in safety.md §5 (G1 … G26).
//
// # The pace of entries
//
// Entries start up to 2 ms apart, in proportion to their size. Longer pauses for small entries would delay
// the ACKs, and save processor time only on a single node.
//
// This package is a shell.
package cluster
