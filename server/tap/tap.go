// Package tap shows the DHCP messages that a node hears and sends to those who want to see them, while it
// serves. The node never waits for them: what a capture does not take in time is dropped and counted. While
// nobody captures, a message costs a look at one pointer.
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
	// capturesMax is how many may capture at a time: each looks at every message.
	capturesMax = 8
	// waitingMax is how many messages wait for who captures; a usual one takes 300 octets, the largest 4 KiB.
	waitingMax = 4096
)

// ErrTooMany means that as many capture already as one node bears.
var ErrTooMany = errors.New("the maximum number of captures is already running on this node")

// Message is one UDP datagram with a DHCP or BOOTP message. Who gets one must not change it.
type Message struct {
	At        time.Time // heard or sent
	Interface string    // empty if the routing table chose it
	Src, Dst  netip.AddrPort
	Sent      bool // by this node
	Payload   []byte
	Hardware  []byte // Ethernet address of the client, where the message itself need not say it

	ending *ending
}

// ending is how an exchange ended, or what came of sending.
type ending struct {
	once          sync.Once
	known         chan struct{}
	word, meaning string
}

// End says in a word and a sentence how the exchange that m began has ended, or why m was not sent; nothing
// if it was. What is told first counts. A nil Message, which nobody wants to see, can be told too.
func (m *Message) End(word, meaning string) {
	if m == nil {
		return
	}
	m.ending.once.Do(func() {
		m.ending.word, m.ending.meaning = word, meaning
		close(m.ending.known)
	})
}

// Ended is closed when Ending is known.
func (m *Message) Ended() <-chan struct{} { return m.ending.known }

// Ending returns what End was told, and nothing before.
func (m *Message) Ending() (word, meaning string) {
	select {
	case <-m.ending.known:
		return m.ending.word, m.ending.meaning
	default:
		return "", ""
	}
}

// Tap is where a node shows its messages. The zero Tap is ready, and a nil one shows nothing to anybody.
type Tap struct {
	mu       sync.Mutex                 // held to change the list
	captures atomic.Pointer[[]*Capture] // never changed, only replaced; nil: nobody captures
}

// Open says whether anybody captures: if not, there is no need to make a Message.
func (t *Tap) Open() bool { return t != nil && t.captures.Load() != nil }

// Show passes m on to all who want to see it, and returns it for End; nil if nobody does. It copies the
// payload, and waits for nobody.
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
			m.ending = &ending{known: make(chan struct{})}
			shown = &m
		}
		c.take(shown)
	}
	return shown
}

// Capture is one who wants to see messages.
type Capture struct {
	tap      *Tap
	wanted   Filter
	messages chan *Message

	mu      sync.Mutex
	dropped map[string]uint64 // by interface
}

// Capture begins to capture what the filter wants. Close ends it.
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

// Close ends c.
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

// Messages are those that c wants, in the order in which they were heard and sent.
func (c *Capture) Messages() <-chan *Message { return c.messages }

// Pressed says whether messages come faster than they are taken, so that some will soon be dropped.
func (c *Capture) Pressed() bool { return len(c.messages) > waitingMax/2 }

// Dropped returns how many messages of an interface were dropped so far.
func (c *Capture) Dropped(iface string) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dropped[iface]
}

// take lets m wait for who captures, or drops it.
func (c *Capture) take(m *Message) {
	select {
	case c.messages <- m:
	default:
		c.mu.Lock()
		c.dropped[m.Interface]++
		c.mu.Unlock()
	}
}
