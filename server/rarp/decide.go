package rarp

import (
	"net/netip"
	"slices"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// Decision says how to handle a frame if it is this node's turn to answer.
type Decision struct {
	// Why is the outcome if the frame gets no answer, and 0 otherwise.
	Why outcome.Outcome
	// Key identifies the target device of a request.
	Key lease.Key
	// Addr is the address reserved for the device on the link. SPA is this node's address on that link.
	Addr, SPA netip.Addr
	// Reserved is the device's address on another link, if Why is ReservedElsewhere.
	Reserved netip.Addr
	// Ahead is the number of nodes that should answer before this one.
	Ahead int
}

// NodeFacts holds the facts about this node that are not part of the replicated state.
type NodeFacts struct {
	Node storage.NodeID
	// InTouch is true if the node has heard from the leader recently.
	InTouch bool
}

// Decide decides how to answer f, which arrived on in. It uses only the reservations. The target device
// matters, not the sender (RP-003). A gratuitous frame for a device with a reservation with rarp: on counts
// as a normal request, because a booting device sends the same frame (RP-008).
//
// A node that may lack the latest configuration does not answer, because another device may have the address
// by now and a RARP reply cannot be revoked. So, as with leases, nothing new is assigned without a quorum.
func Decide(v storage.View, f *Frame, in *dhcp.Ingress, self NodeFacts) Decision {
	if f.Op != RequestReverse {
		return Decision{Why: outcome.NotForServers} // RP-004
	}
	c := v.Config()
	if c == nil {
		return Decision{Why: outcome.NoConfig}
	}
	// A device without a reservation with rarp: on gets no answer, even if it has a lease (RP-002, RP-007).
	// Hypervisors send such frames for every migrated virtual machine (RP-008).
	d := Decision{Why: outcome.NotReserved, Key: lease.HardwareKey(hrdEthernet, f.THA[:])}
	promised := c.RARP(d.Key)
	if len(promised) == 0 {
		return d
	}
	i := slices.IndexFunc(promised, func(r *config.CompiledReservation) bool {
		return ownOn(in, r).IsValid()
	})
	if i < 0 {
		d.Why, d.Reserved = outcome.ReservedElsewhere, promised[0].Address // RP-006
		return d
	}
	r := promised[i]
	d.Addr, d.SPA = r.Address, ownOn(in, r)
	switch {
	case !self.InTouch:
		d.Why = outcome.OutOfTouch
	case !wouldAssign(v, r, f.THA):
		d.Why = outcome.ReservedButHeld
	default:
		d.Why, d.Ahead = 0, ahead(v, r.Subnet.Link, d.Key, self.Node)
	}
	return d
}

// ownOn returns the interface's address on the link of r, preferably in r's subnet. It returns the zero Addr
// if the interface is on another link.
func ownOn(in *dhcp.Ingress, r *config.CompiledReservation) netip.Addr {
	var beside netip.Addr
	for _, p := range in.Prefixes {
		switch a := p.Addr(); {
		case r.Subnet.Prefix.Contains(a):
			return a
		case !beside.IsValid() && r.Subnet.Link.Contains(a):
			beside = a
		}
	}
	return beside
}

// wouldAssign reports whether the device would get the address of r if it requested a lease. The result is
// exact for the configuration of v, because no other client can get the address once that configuration is
// active.
func wouldAssign(v storage.View, r *config.CompiledReservation, tha MAC) bool {
	client := storage.Client{
		Key: lease.HardwareKey(hrdEthernet, tha[:]), HType: hrdEthernet, CHAddr: string(tha[:]),
	}
	var nothing lease.BucketSet // Do not search for a free address.
	a, _ := v.Suitable(client, r.Subnet.Link.Name, netip.Addr{}, &nothing, nil)
	return a == r.Address
}

// ahead returns the number of nodes that should answer before self: those that precede it in the DHCP
// answering order (RFC 3074) and have an address on the link. Other nodes do not receive the frame.
func ahead(v storage.View, l *config.Link, k lease.Key, self storage.NodeID) int {
	bucket := k.Bucket()
	owner, _ := v.BucketOwner(bucket)
	n := 0
	for _, id := range dhcp.Order(v, owner, bucket) {
		if id == self {
			break
		}
		if node, ok := v.Node(id); ok && slices.ContainsFunc(node.Addresses, l.Contains) {
			n++
		}
	}
	return n
}

// Reply returns the reply to f from the station with address own (RP-001). It goes to the sender of the
// request, which may have asked about another station (RP-003). The same request always gets the same reply
// (RP-014).
func (d *Decision) Reply(f *Frame, own MAC) Frame {
	return Frame{
		Dst: f.Src, Src: own, Op: ReplyReverse,
		SHA: own, SPA: d.SPA, THA: f.THA, TPA: d.Addr,
	}
}
