package membership

import (
	"time"

	"port67/storage"
)

// TakeOverWaitMax is the maximum time for which a take-over by hand waits if the arbiter does not decide.
const TakeOverWaitMax = 75 * time.Second

// Arbiter says whether one of two nodes can take over by itself (design/rooms.md#the-arbiter).
type Arbiter struct {
	// Used is true if the node file of a member names an arbiter.
	Used bool
	// Ready is true if the pair survives the loss of either node. Checked is then the age of the older of both
	// checks. Otherwise Obstacle or Problems say why not.
	Ready   bool
	Checked time.Duration
	// CanWin holds the members that would take over if the other failed now.
	CanWin []storage.NodeID
	// Asks is true if this node has no quorum, and can still take over by itself.
	Asks bool
	// Obstacle is a clause that says why the members cannot use an arbiter now; empty: they can.
	Obstacle string
	Problems []ArbiterProblem

	// Winner is the name of the other node, if that node has won while this node has no leader, or serves
	// after a take-over by hand.
	Winner string
	// TookOver is the name of the node that last took over automatically, at TookOverAt; empty: none has.
	// It is also empty while a later failure has left this node without a quorum, or alone by hand.
	TookOver   string
	TookOverAt time.Time
}

// ArbiterProblem is the reason why one node cannot win.
type ArbiterProblem struct {
	Node   string // its name
	Fault  ArbiterFault
	Detail string // the text of the error, as one short line; may be empty
}

// ArbiterFault is a kind of ArbiterProblem. The numbers are sent between nodes.
type ArbiterFault uint8

// The faults.
const (
	NoArbiter         ArbiterFault = iota + 1 // the node file names none
	ArbiterFails                              // a call has failed, or has not ended in time
	ArbiterUnwritable                         // the node can read the value, but cannot write it
	ArbiterAcceptsAll                         // a swap from a wrong value has succeeded
	OtherTicket                               // the arbiter lacks the ticket of the log
)

// String returns the value of the label fault in the metrics.
func (f ArbiterFault) String() string {
	switch f {
	case NoArbiter:
		return "no_key"
	case ArbiterUnwritable:
		return "unwritable"
	case ArbiterAcceptsAll:
		return "accepts_all"
	case OtherTicket:
		return "other_ticket"
	case ArbiterFails:
	}
	return "unreachable" // A later release may have further faults.
}
