// Package tap captures the DHCP messages that a running node receives and sends. The node never waits for a
// capture: messages that a capture does not read in time are dropped and counted. Without a capture, a
// message costs one pointer load.
//
// This package is a shell.
package tap

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// capturesMax is the maximum number of concurrent captures. Each one inspects every message.
	capturesMax = 8
	// waitingMax is the queue length of a capture. A typical message takes 300 bytes, and the largest 4 KiB.
	waitingMax = 4096
)

// ErrTooMany means that the maximum number of captures is already running.
var ErrTooMany = errors.New("the maximum number of captures is already running on this node")

// Message is one UDP datagram with a DHCP or BOOTP message. Receivers must not modify it.
type Message struct {
	At        time.Time // when it was received or sent
	Interface string    // empty if the routing table chose the interface
	Src, Dst  netip.AddrPort
	Sent      bool // sent by this node
	Payload   []byte
	Hardware  []byte // the client's Ethernet address, if the message itself may lack it

	result *result
}

// result is the outcome of an exchange, or the result of sending.
type result struct {
	once          sync.Once
	known         chan struct{}
	word, meaning string
}

// End records, as a word and a sentence, the outcome of the exchange that m began, or why m was not sent.
// Both are empty if m was sent. Only the first call has an effect. End may be called on a nil Message.
func (m *Message) End(word, meaning string) {
	if m == nil {
		return
	}
	m.result.once.Do(func() {
		m.result.word, m.result.meaning = word, meaning
		close(m.result.known)
	})
}

// Ended returns a channel that is closed when End has been called.
func (m *Message) Ended() <-chan struct{} { return m.result.known }

// Ending returns the arguments of End, or empty strings before End is called.
func (m *Message) Ending() (word, meaning string) {
	select {
	case <-m.result.known:
		return m.result.word, m.result.meaning
	default:
		return "", ""
	}
}

// Tap distributes a node's messages to the captures. The zero Tap is ready to use, and a nil Tap is never
// open.
type Tap struct {
	mu       sync.Mutex                 // serializes changes of captures
	captures atomic.Pointer[[]*Capture] // replaced, never modified; nil if there is no capture
}

// Open reports whether a capture is running. If not, the caller need not build a Message.
func (t *Tap) Open() bool { return t != nil && t.captures.Load() != nil }

// Show passes m to all captures that match it, and returns it for End, or nil if none matches. It copies the
// payload and never blocks.
func (t *Tap) Show(m Message) *Message {
	captures := t.captures.Load()
	if captures == nil {
		return nil
	}
	var shown *Message
	for _, c := range *captures {
		if !c.wanted.match(&m) {
			continue
		}
		if shown == nil {
			m.Payload = bytes.Clone(m.Payload)
			m.result = &result{known: make(chan struct{})}
			shown = &m
		}
		c.take(shown)
	}
	return shown
}

// Capture is one running capture.
type Capture struct {
	tap      *Tap
	wanted   Filter
	messages chan *Message

	mu      sync.Mutex
	dropped map[string]uint64 // by interface
}

// Capture starts a capture of the messages that match the filter. Close stops it.
func (t *Tap) Capture(wanted Filter) (*Capture, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var now []*Capture
	if p := t.captures.Load(); p != nil {
		now = *p
	}
	if len(now) >= capturesMax {
		return nil, ErrTooMany
	}
	c := &Capture{
		tap: t, wanted: wanted, messages: make(chan *Message, waitingMax), dropped: make(map[string]uint64),
	}
	now = append(slices.Clone(now), c)
	t.captures.Store(&now)
	return c, nil
}

// Close stops c.
func (c *Capture) Close() {
	c.tap.mu.Lock()
	defer c.tap.mu.Unlock()
	p := c.tap.captures.Load()
	if p == nil {
		return
	}
	left := slices.DeleteFunc(slices.Clone(*p), func(o *Capture) bool { return o == c })
	if len(left) == 0 {
		c.tap.captures.Store(nil)
		return
	}
	c.tap.captures.Store(&left)
}

// Messages returns the captured messages in the order in which they were received and sent.
func (c *Capture) Messages() <-chan *Message { return c.messages }

// Pressed reports whether messages arrive faster than they are read, so that some will soon be dropped.
func (c *Capture) Pressed() bool { return len(c.messages) > waitingMax/2 }

// Dropped returns the number of messages of an interface that have been dropped so far.
func (c *Capture) Dropped(iface string) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dropped[iface]
}

// take queues m, or drops it if the queue is full.
func (c *Capture) take(m *Message) {
	select {
	case c.messages <- m:
	default:
		c.mu.Lock()
		c.dropped[m.Interface]++
		c.mu.Unlock()
	}
}
