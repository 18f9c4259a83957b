package lab

import (
	"context"
	"fmt"
	"strings"
)

// Traffic is a class of packets that a partition drops.
type Traffic uint8

// The classes of traffic. Combine values with |.
const (
	Peers   Traffic = 1 // Raft and node-to-node calls: TCP port 6701, both directions
	Clients Traffic = 2 // DHCP: UDP ports 67, 68, 546 and 547, both directions, raw frames included
	// Calls are the packets to port 6701. Dropped in one direction, they stop the calls of one node, but not
	// the calls to it. NewCalls are only those that open a connection.
	Calls    Traffic = 4
	NewCalls Traffic = 8
)

// Cut describes packets that a node drops. They are dropped in the ingress and egress hooks of the interface,
// so raw sockets are also affected.
type Cut struct {
	What Traffic
	// With is the index of the node at the other end, or 0 for any host.
	With int
	// In and Out select the directions, as seen from the node. If neither is set, both are selected.
	In, Out bool
	// Percent is the percentage of packets that are dropped at random. 0 drops all packets.
	Percent int
	// Above, if set, drops only packets with more octets, as a path with a smaller MTU does.
	Above int
}

// rules returns the nft rules of c for one direction. end is the field that holds the other node's address:
// saddr or daddr.
func (c Cut) rules(l *Lab, end string) string {
	match, verdict := "", "drop\n"
	if c.With != 0 {
		match = "ip " + end + " " + l.Node(c.With).Addr + " "
	}
	if c.Above != 0 {
		match += fmt.Sprintf("meta length > %d ", c.Above)
	}
	if c.Percent != 0 {
		verdict = fmt.Sprintf("numgen random mod 100 < %d drop\n", c.Percent)
	}
	var b strings.Builder
	if c.What&Peers != 0 {
		b.WriteString(match + "tcp dport 6701 " + verdict + match + "tcp sport 6701 " + verdict)
	}
	if c.What&Calls != 0 {
		b.WriteString(match + "tcp dport 6701 " + verdict)
	}
	if c.What&NewCalls != 0 {
		b.WriteString(match + "tcp dport 6701 tcp flags syn " + verdict)
	}
	if c.What&Clients != 0 {
		b.WriteString(match + "udp dport { 67, 68, 546, 547 } " + verdict)
	}
	return b.String()
}

// Cut makes node i drop packets until Heal is called. Each call replaces the previous cuts.
func (l *Lab) Cut(ctx context.Context, i int, cuts ...Cut) error {
	var in, out strings.Builder
	for _, c := range cuts {
		if c.In || !c.Out {
			in.WriteString(c.rules(l, "saddr"))
		}
		if c.Out || !c.In {
			out.WriteString(c.rules(l, "daddr"))
		}
	}
	cmd := l.Node(i).Command(ctx, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(`table netdev lab
delete table netdev lab
table netdev lab {
 chain in { type filter hook ingress device "eth0" priority 0; policy accept;
 %s }
 chain out { type filter hook egress device "eth0" priority 0; policy accept;
 %s }
}
`, in.String(), out.String()))
	_, err := output(cmd)
	return err
}

// Partition makes node i drop all of the given traffic until Heal is called.
func (l *Lab) Partition(ctx context.Context, i int, what Traffic) error {
	return l.Cut(ctx, i, Cut{What: what})
}

// Heal removes all cuts of node i.
func (l *Lab) Heal(ctx context.Context, i int) error { return l.Cut(ctx, i) }
