package conformance

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Vector is one test case: a sequence of steps, each with its expectations.
type Vector struct {
	Rows  string // the IDs of the rules that it tests, separated by spaces
	Asks  string // a short description of the message and the expected answer
	Steps []Step
	// Note explains why other servers or Port67 deviate, and which is right. It is printed below the matrix.
	Note string
	// Known is a known deviation of port67d, which occurs only on the wire. The note explains it.
	Known string
	// Only restricts where the vector can be played.
	Only Where
}

// Question has the fields of a Vector that do not depend on the protocol.
type Question struct {
	Rows, Asks, Note, Known string
	Only                    Where
}

// Title returns the name of a vector in test names.
func (q Question) Title() string { return q.Rows + " " + q.Asks }

// question returns the protocol-independent fields of v.
func (v *Vector) question() Question { return Question{v.Rows, v.Asks, v.Note, v.Known, v.Only} }

// Where selects the subjects to which a vector can be played.
type Where int

// The values of Where.
const (
	Everywhere Where = iota
	InProcess        // needs to advance the clock
	OnWire           // checks frames
	Ours             // tests a feature that the other servers lack
)

// Step is one message and its expectations. A step that advances the clock sends nothing.
type Step struct {
	Client int // the index of the client in the vector
	Kind   byte
	Edits  []Edit
	Want   []Check
	Pass   time.Duration
	// RARP builds a frame that is sent instead of a message. It is nil in all other steps.
	RARP func(m *Memory) *RARPDraft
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
	Leased   netip.Addr // yiaddr of the last OFFER or ACK
	First    netip.Addr // yiaddr of the first ACK
	ServerID netip.Addr // option 54 of the last reply
	Sent     *Draft     // the last message
	SentRARP *RARPDraft // the last RARP frame
	Last     *Reply     // the last reply
	Offered  *Reply     // the last OFFER
	Selects  bool       // whether the last reply was an OFFER
	All      []*Memory  // all clients of the vector, including this one
	vector   int
	xid      uint32
}

// clientsMax is the maximum number of clients in a vector.
const clientsMax = 8

// own returns an address of the LAN's pool that no other vector uses.
func (m *Memory) own(n int) netip.Addr {
	a := [4]byte{10, 67, 128}
	binary.BigEndian.PutUint16(a[2:], 0x8000+uint16(m.vector*8+n))
	return netip.AddrFrom4(a)
}

// Subject is a server that vectors are played to. Hear may be called by several vectors at once.
type Subject interface {
	// Hear sends d and returns the reply, or nil if there was none. silence means that no reply is expected.
	Hear(d *Draft, m *Memory, silence bool) (*Reply, error)
	// HearRARP sends a frame, and returns the RARP reply about the frame's target.
	HearRARP(d *RARPDraft, silence bool) (*Reply, error)
	// Pass advances the clock.
	Pass(d time.Duration)
	// Ours reports whether the server is Port67, whose replies must also pass the general checks.
	Ours() bool
}

// Play plays the n-th vector of the table, and returns the deviations from its expectations, or nil.
func (v *Vector) Play(n int, s Subject) (seen []string, err error) {
	memories := make([]*Memory, clientsMax)
	for i := range memories {
		memories[i] = &Memory{
			All: memories, vector: n, xid: 0x67<<24 | uint32(n)<<12 | uint32(i)<<8,
			Hardware: [6]byte{2, 0x67, byte(n >> 8), byte(n), 0, byte(i)},
		}
	}
	for _, step := range v.Steps {
		if step.Pass > 0 {
			s.Pass(step.Pass)
			continue
		}
		m := memories[step.Client]
		r, err := m.play(step, s)
		if err != nil {
			return nil, err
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
		if step.RARP != nil {
			continue
		}
		if s.Ours() && r != nil {
			seen = append(seen, unsound(r, m)...)
		}
		m.hear(r)
	}
	return slices.Compact(seen), nil
}

// play sends the message of a step and returns the reply.
func (m *Memory) play(step Step, s Subject) (*Reply, error) {
	silence := len(step.Want) > 0 && step.Want[0].Silence
	if step.RARP != nil {
		m.SentRARP = step.RARP(m)
		return s.HearRARP(m.SentRARP, silence)
	}
	d := NewDraft(step.Kind, m.Hardware)
	if step.Kind != typeRequest || !m.Selects {
		m.xid++ // A REQUEST in SELECTING repeats the xid of the DISCOVER (RFC 2131 §4.4.1).
	}
	d.XID = m.xid
	for _, edit := range step.Edits {
		edit(d, m)
	}
	m.Sent = d
	r, err := s.Hear(d, m, silence)
	if err != nil {
		return nil, fmt.Errorf("message %d of client %d: %w", step.Kind, step.Client, err)
	}
	return r, nil
}

// hear stores the reply to a step, after it was checked.
func (m *Memory) hear(r *Reply) {
	m.Last = r
	if r == nil {
		return
	}
	if a := r.addr(optServer); a.IsValid() {
		m.ServerID = a
	}
	if !r.YIAddr.IsUnspecified() {
		m.Leased = r.YIAddr
	}
	if r.Kind() == typeACK && !m.First.IsValid() {
		m.First = r.YIAddr
	}
	if m.Selects = r.Kind() == typeOffer; m.Selects {
		m.Offered = r
	}
}

// rows returns the IDs of the vector's rules.
func (v *Vector) rows() []string { return strings.Fields(v.Rows) }

// declines reports whether the vector declines an address.
func (v *Vector) declines() bool {
	return slices.ContainsFunc(v.Steps, func(s Step) bool { return s.Kind == typeDecline })
}
