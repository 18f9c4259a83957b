// Package policy holds the decisions that nodes make automatically about the operation of the cluster.
// Package cluster collects the facts and carries the decisions out. The simulator calls the same functions.
//
//	cluster.go    the leader's view of the members: bucket owners, removal of voters, full disks
//	pair.go       the vote of one of two nodes whose disk is full or slow
//	rounds.go     the leader's periodic checks: ticks, checkpoints, snapshots, promotions, lag
//	joining.go    which nodes may join, or replace a member
//	leader.go     the choice of the next leader, and the detection of a stalled leader
//	buckets.go    the assignment of buckets to nodes
//	digests.go    the comparison of the nodes' states
//	startup.go    when a node that has just started may vote; position.go has the positions that it compares
//	proposals.go  which commands may be repeated, and which are accepted when a disk is nearly full
//
// This package is pure.
package policy
