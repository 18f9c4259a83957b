// Package exchange is what a node remembers of exchanges with clients, whatever protocol they speak. It is
// memory only: what is lost costs a client another message at worst, for the log alone gives addresses away.
// All tables are bounded, and any number of goroutines may use them.
//
//	inprogress.go         which messages are being answered now
//	peers.go              what the other nodes have answered, and what they do not hear
//	standby.go            messages that this node has left to another node
//	balancer.go           how busy the nodes are, and how many clients the leader hands over
//	backlog.go            how long proposals have been waiting for the log
//	offers.go remote.go   which addresses are on offer, by this node and by others
//	limits.go senders.go  who sends more than the configuration allows
//	clones.go             machines that show one identifier
//
// This package is a spine.
package exchange
