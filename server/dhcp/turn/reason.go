package turn

// Reason is the cause of a Verdict. The file of last messages stores these numbers, so they never change.
type Reason uint8

// The reasons. With Behind, NoBootFiles and NoQuorum, the node waits before it answers.
const (
	Private Reason = iota + 1
	IsFirst
	Waited
	Repeated
	OthersSilent
	Behind
	NoBootFiles
	NoQuorum
)

// String returns a clause in which "it" is the deciding node. It is empty for an unknown reason.
func (r Reason) String() string {
	return map[Reason]string{
		Private:      "the message was sent to this node only",
		IsFirst:      "it is the first node for this client",
		Waited:       "it has already waited for the other nodes",
		Repeated:     "the client has been asking without an answer, so every node answers",
		OthersSilent: "the nodes before it do not answer, or do not receive the client's messages",
		Behind:       "the nodes before it reported no answer in time, or did not receive the message",
		NoBootFiles:  "it cannot deliver its boot files, so it lets the other nodes answer first",
		NoQuorum:     "it has no quorum, so it lets the other nodes answer first",
	}[r]
}

// Unusual reports whether an answer for this reason shows that an answer, a node or the quorum was missing.
func (r Reason) Unusual() bool { return r >= Repeated && r <= NoQuorum }
