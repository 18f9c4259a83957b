package redundancy

// BrieflyMax is the service, in seconds, that old nodes can give before the search has met them.
const BrieflyMax = 10

// OldNode is what a restored cluster has learned from a node of an earlier cluster
// (design/backups.md#the-old-cluster).
type OldNode struct {
	Current bool // it belongs to the cluster of the backup, and is not known to have older data
	Quorum  bool // it has a quorum, and its certificate is verified
	Stopped bool // permanently
	// ServedThen is true if it had a quorum when the recovery began. Seconds is its service since then.
	ServedThen bool
	Seconds    int64
}

// Succession is what a restored cluster does about the old nodes that have answered.
type Succession uint8

// The results of Succeed.
const (
	Warn    Succession = iota // nobody stops
	Replace                   // the old nodes stop
	Await                     // the old nodes stop when this cluster has granted its first lease
	GiveWay                   // this cluster stops, because its recovery does not cover the new leases there
)

// Succeed decides for a restored cluster with a quorum, which has served for the given seconds or is unused.
// It may not stop nodes whose cluster was serving when the recovery began, or has served for about as long
// since then: it is then a drill, or was abandoned.
func Succeed(old []OldNode, unused bool, seconds int64) Succession {
	var current, running, inUse bool
	for _, n := range old {
		if unused && n.Current && n.Quorum {
			return GiveWay
		}
		current = current || n.Current
		if !n.Stopped {
			running = true
			inUse = inUse || n.ServedThen || n.Seconds > max(BrieflyMax, seconds*9/10)
		}
	}
	switch {
	case !running, inUse:
		return Warn
	case unused && current:
		return Await
	}
	return Replace
}
