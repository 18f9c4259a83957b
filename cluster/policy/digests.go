package policy

import "port67/storage"

// Verdict is the result of a comparison of digests for a node's own state.
type Verdict struct {
	Agreed bool // all voters that answered have the same state
	Wrong  bool // this node's state differs from the cluster's, so it must stop serving
	States int  // number of different states
	Alike  int  // number of voters with the same state as this node
}

// Compare compares the digests of several members, including self, after one log entry. If a majority of the
// voters has a different state, self is wrong, even if it is the leader. Without a majority, a follower
// trusts the leader.
func Compare(self, leader storage.NodeID, digests map[storage.NodeID][32]byte, voters map[storage.NodeID]bool,
) (v Verdict) {
	own := digests[self]
	count := map[[32]byte]int{}
	for id, digest := range digests { //lint:sorted they are counted
		if voters[id] {
			count[digest]++
		}
	}
	v.States, v.Alike, v.Agreed = len(count), count[own], len(count) < 2
	if v.Agreed {
		return v
	}
	most := len(voters)/2 + 1
	for digest, n := range count { //lint:sorted only one can have a majority
		v.Wrong = v.Wrong || n >= most && digest != own
	}
	theirs, known := digests[leader]
	v.Wrong = v.Wrong || known && v.Alike < most && theirs != own
	return v
}
