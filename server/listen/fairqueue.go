package listen

import (
	"encoding/binary"
	"hash/maphash"
	"net/netip"
	"slices"
)

// flowCount is the number of flows per IP version into which datagrams are hashed by their path. IPv6 has its
// own flows, after those of IPv4, so that a flood in one protocol does not use up the turns of the other.
const flowCount = 256

// flowSeed prevents an attacker from choosing a relay address that shares a flow with another relay agent.
var flowSeed = maphash.MakeSeed()

// flowOf returns the flow of a datagram: a hash of its relay agent, or of the interface for direct clients.
// Paths whose hashes collide share their turns.
func flowOf(relay netip.Addr, ifIndex int) uint16 {
	var path [20]byte
	octets := relay.As16()
	copy(path[:], octets[:])
	if relay.IsUnspecified() {
		binary.BigEndian.PutUint32(path[16:], uint32(ifIndex))
	}
	flow := uint16(maphash.Bytes(flowSeed, path[:]) % flowCount)
	if relay.Is6() {
		flow += flowCount
	}
	return flow
}

// fairQueue holds the queued datagrams of one urgency. Its flows are served round-robin, so that a flood
// through one relay agent delays only the clients of that relay agent.
type fairQueue struct {
	flows [2 * flowCount][]*packet // oldest first
	turns []uint16                 // the flows that are not empty, in the order of their turns
	count int
}

func (q *fairQueue) waiting() int { return q.count }

// add appends p to its flow.
func (q *fairQueue) add(p *packet) {
	if len(q.flows[p.flow]) == 0 {
		q.turns = append(q.turns, p.flow)
	}
	q.flows[p.flow] = append(q.flows[p.flow], p)
	q.count++
}

// next removes the oldest datagram of the next flow. The queue must not be empty.
func (q *fairQueue) next() *packet {
	flow := q.turns[0]
	q.turns = q.turns[1:]
	p := q.take(flow)
	if len(q.flows[flow]) > 0 {
		q.turns = append(q.turns, flow)
	}
	return p
}

// shed removes the oldest datagram of the longest flow. The queue must not be empty.
func (q *fairQueue) shed() *packet {
	longest := q.turns[0]
	for _, flow := range q.turns {
		if len(q.flows[flow]) > len(q.flows[longest]) {
			longest = flow
		}
	}
	p := q.take(longest)
	if len(q.flows[longest]) == 0 {
		q.turns = slices.DeleteFunc(q.turns, func(flow uint16) bool { return flow == longest })
	}
	return p
}

func (q *fairQueue) take(flow uint16) *packet {
	p := q.flows[flow][0]
	q.flows[flow][0] = nil
	q.flows[flow] = q.flows[flow][1:]
	q.count--
	return p
}
