package policy

import (
	"slices"

	"port67/storage"
	"port67/storage/lease"
)

// Candidate is a member that can own buckets: it votes, and is available.
type Candidate struct {
	ID      storage.NodeID
	Drained bool // an operator has drained it
	Fresh   bool // it became available only a moment ago
}

// Share returns the new owner of each bucket. A node loses its buckets as soon as it is not a candidate. A
// node without buckets gets some when it is no longer fresh. Drained nodes get buckets only if there are no
// other nodes.
func Share(owners [lease.Buckets]storage.NodeID, candidates []Candidate) [lease.Buckets]storage.NodeID {
	var live, drained []storage.NodeID
	for _, c := range candidates {
		switch {
		case c.Drained:
			drained = append(drained, c.ID)
		case !c.Fresh || slices.Contains(owners[:], c.ID):
			live = append(live, c.ID)
		}
	}
	if len(live) == 0 {
		live = drained
	}
	return Assign(owners, live)
}

// stride is the step in which Assign goes through the buckets. It is odd, so that all buckets are reached,
// and near the golden section of their number, so that the buckets of each node are spread evenly. So even a
// pool with fewer addresses than buckets has addresses of every node.
const stride = 157

// Assign distributes the buckets among live as evenly as possible, and moves as few as possible, because the
// previous owner of a bucket may have open offers to its clients. The result does not depend on the order of
// live. If live is empty, owners is returned unchanged.
func Assign(owners [lease.Buckets]storage.NodeID, live []storage.NodeID) [lease.Buckets]storage.NodeID {
	if len(live) == 0 {
		return owners
	}
	live = slices.Compact(slices.Sorted(slices.Values(live)))
	count := make(map[storage.NodeID]int, len(live))
	for _, id := range live {
		count[id] = 0
	}
	for _, o := range owners {
		if _, ok := count[o]; ok {
			count[o]++
		}
	}
	// Each node gets the same share. The remainder goes to the nodes that have most, so that it need not move.
	share, rest := lease.Buckets/len(live), lease.Buckets%len(live)
	byCount := slices.Clone(live)
	slices.SortStableFunc(byCount, func(a, b storage.NodeID) int { return count[b] - count[a] })
	want := make(map[storage.NodeID]int, len(live))
	for i, id := range byCount {
		want[id] = share
		if i < rest {
			want[id]++
		}
	}
	have := make(map[storage.NodeID]int, len(live))
	var homeless []int
	for i := range owners {
		b := i * stride % lease.Buckets
		if o := owners[b]; have[o] < want[o] {
			have[o]++
			continue
		}
		homeless = append(homeless, b)
	}
	// Neighbouring buckets of a failed node go to different nodes.
	for i := 0; len(homeless) > 0; i++ {
		id := live[i%len(live)]
		if have[id] < want[id] {
			owners[homeless[0]] = id
			have[id]++
			homeless = homeless[1:]
		}
	}
	return owners
}
