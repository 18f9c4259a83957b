package table6

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/conformance"
)

// Vector is one test case: a sequence of steps, each with its expectations.
type Vector struct {
	conformance.Question
	Steps []Step
}

// Step is one message and its expectations. A step that advances the clock sends nothing.
type Step struct {
	Client int // the index of the client in the vector
	Kind   dhcpv6.MessageType
	Edits  []Edit
	Want   []Check
	Pass   time.Duration
	// Before means that the step only prepares the test.
	Before bool
}

// Edit changes a message before it is sent. It has access to the client's earlier replies.
type Edit func(d *Draft, m *Memory)

// Check is an expectation. See returns "" if it is met, and otherwise a short description of what was seen.
// The reply is nil if the server was silent.
type Check struct {
	// Silence means that no reply is expected, so the wait for a reply is shorter.
	Silence bool
	See     func(r *Reply, m *Memory) string
}

// Memory is the state of one client of a vector.
type Memory struct {
	Hardware [6]byte
	DUID     dhcpv6.DUID
	Server   dhcpv6.DUID // the server identifier of the last reply
	Sent     *Draft      // the last message
	Has      []Lease     // the last lease received for each IA
	All      []*Memory   // all clients of the vector, including this one
	vector   int
	xid      uint32
}

// Lease is an address, as a prefix of 128 bits, or a delegated prefix, with the IA that has it.
type Lease struct {
	IA     IA
	Prefix netip.Prefix
}

// clientsMax is the maximum number of clients in a vector.
const clientsMax = 8

// number returns a number that is unique among the clients of all vectors.
func (m *Memory) number(n int) uint16 { return uint16(m.vector*clientsMax + n) }

// Subject is a server that vectors are played to. Hear may be called by several vectors at once.
type Subject interface {
	// Hear sends d and returns the reply, or nil if there was none. silence means that no reply is expected.
	Hear(d *Draft, silence bool) (*Reply, error)
	// Server returns the DUID of the server.
	Server() dhcpv6.DUID
	// Pass advances the clock.
	Pass(d time.Duration)
	// Ours reports whether the server is Port67, whose replies must also pass the general checks.
	Ours() bool
}

// Play plays the n-th vector of the table, and returns the deviations from its expectations, or nil.
func (v *Vector) Play(n int, s Subject) (seen []string, err error) {
	memories := make([]*Memory, clientsMax)
	for i := range memories {
		hardware := [6]byte{2, 0x67, byte(n >> 8), byte(n), 0, byte(i)}
		memories[i] = &Memory{
			All: memories, vector: n, xid: uint32(n)<<12 | uint32(i)<<8, Hardware: hardware, Server: s.Server(),
			DUID: &dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: net.HardwareAddr(hardware[:])},
		}
	}
	for _, step := range v.Steps {
		if step.Pass > 0 {
			s.Pass(step.Pass)
			continue
		}
		m := memories[step.Client]
		r, err := m.play(&step, s)
		if errors.Is(err, errUnreadable) && !s.Ours() {
			return append(seen, errUnreadable.Error()), nil
		}
		if err != nil {
			return nil, fmt.Errorf("%v of client %d: %w", step.Kind, step.Client, err)
		}
		for _, c := range step.Want {
			got := c.See(r, m)
			if got != "" && step.Before {
				return []string{"to begin with: " + got}, nil
			}
			if got != "" {
				seen = append(seen, got)
				break
			}
		}
		if s.Ours() && r != nil {
			seen = append(seen, r.unsound(m)...)
		}
		m.hear(r)
	}
	return slices.Compact(seen), nil
}

// play sends the message of a step and returns the reply.
func (m *Memory) play(step *Step, s Subject) (*Reply, error) {
	m.xid++
	m.Sent = m.draft(step.Kind)
	for _, edit := range step.Edits {
		edit(m.Sent, m)
	}
	return s.Hear(m.Sent, len(step.Want) > 0 && step.Want[0].Silence)
}

// hear stores the reply to a step, after it was checked.
func (m *Memory) hear(r *Reply) {
	if r == nil {
		return
	}
	if id := r.Message.Options.ServerID(); id != nil {
		m.Server = id
	}
	var has []Lease
	for _, a := range r.IAs {
		for _, l := range a.Leases {
			if l.Valid > 0 {
				has = append(has, Lease{a.IA, l.Prefix})
			}
		}
	}
	if has != nil {
		m.Has = has
	}
}

// declines reports whether the vector declines an address.
func (v *Vector) declines() bool {
	return slices.ContainsFunc(v.Steps, func(s Step) bool { return s.Kind == dhcpv6.MessageTypeDecline })
}
