// Package exchange holds a node's state about exchanges with clients, for all protocols. The state is in
// memory only. Losing it costs a client at most another message, because only the Raft log assigns addresses.
// All tables are bounded and safe for concurrent use.
//
//	inprogress.go         which messages are being answered now
//	peers.go              what clients have sent, what other nodes have answered, and which paths miss them
//	overload.go           which other nodes have long queues, and which of them keep their clients
//	balancer.go           how busy the nodes are, and how many clients the leader hands over
//	backlog.go            how long proposals have been waiting for the log
//	offers.go remote.go   which addresses are on offer, by this node and by others
//	limits.go senders.go  rate limits, and the senders that exceed them
//	clones.go             machines that share a client identifier
//
// This package is a spine.
package exchange
