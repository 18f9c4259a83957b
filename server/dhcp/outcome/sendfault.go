package outcome

// SendFault is the reason why a reply did not leave the node.
type SendFault uint8

// The reasons for SendFailed.
const (
	OtherFault SendFault = iota
	NextHopUnresolved
	NoRoute
	NoBuffer
	SendBufferFull
	Firewalled
	InterfaceDown
)

// SendFaults returns all reasons.
func SendFaults() []SendFault {
	return []SendFault{
		OtherFault, NextHopUnresolved, NoRoute, NoBuffer, SendBufferFull, Firewalled, InterfaceDown,
	}
}

// String returns the label of f in the metrics.
func (f SendFault) String() string {
	label, _ := f.words()
	return label
}

// Remedy says what an operator can do about f.
func (f SendFault) Remedy() string {
	_, remedy := f.words()
	return remedy
}

func (f SendFault) words() (label, remedy string) {
	switch f {
	case NextHopUnresolved:
		return "next_hop", "correct the node's route to that address, or repair the next hop and its link"
	case NoRoute:
		return "no_route", "add a route to that address on the node, in the VRF of the receiving interface"
	case NoBuffer:
		return "no_buffer", "if the kernel logs \"neighbor table overflow\", raise gc_thresh2 and gc_thresh3 in " +
			"net.ipv4.neigh.default and net.ipv6.neigh.default above the number of hosts on the node's links, and " +
			"check that port67d has CAP_NET_RAW. Otherwise check the queue of the interface"
	case SendBufferFull:
		return "send_buffer", "find the interface of the node that is stuck or overloaded"
	case Firewalled:
		return "firewall", "allow outgoing UDP from ports 67 and 547 in the node's firewall and routes"
	case InterfaceDown:
		return "interface", "bring the interface of the node up"
	case OtherFault:
	}
	return "other", SendFailed.Remedy()
}

// SendError is the error of a reply that did not leave the node.
type SendError struct {
	Fault SendFault
	Err   error
}

// Error returns the text of Err.
func (e *SendError) Error() string { return e.Err.Error() }

// Unwrap returns the error of the system.
func (e *SendError) Unwrap() error { return e.Err }
