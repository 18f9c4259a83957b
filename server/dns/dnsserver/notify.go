package dnsserver

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"time"

	"port67/internal/wallclock"
)

const (
	// notifyInterval is the interval at which the zones are checked for changes, so that secondary servers
	// have a new name within a second.
	notifyInterval = 250 * time.Millisecond
	// notifyTimeout is the timeout for the answer of a secondary server.
	notifyTimeout = 500 * time.Millisecond
	// notifyBackoff is the pause after a secondary server has not answered, or does not have the zone.
	// Secondary servers also poll for changes themselves.
	notifyBackoff = 10 * time.Second
	// replyRead is the number of octets that are read of a reply, of which only the header matters.
	replyRead = 512
)

// Notice is the NOTIFY message that secondary servers get when a zone has changed (RFC 1996).
type Notice struct {
	Zone    string
	Serial  uint32
	Message []byte
	To      []netip.AddrPort
	// Pause is the minimum time until the next notice, because a large zone takes a while to transfer.
	Pause time.Duration
}

// Notifier notifies secondary servers of changed zones.
type Notifier struct {
	notices func() []Notice
	states  map[secondary]notifyState
}

// secondary identifies one zone on one secondary server.
type secondary struct {
	zone string
	at   netip.AddrPort
}

// notifyState holds the last serial number sent to a secondary server, and the earliest time for the next
// notice.
type notifyState struct {
	serial uint32
	until  time.Time
}

// NewNotifier returns a Notifier. notices returns the current state of the zones, or nothing while another
// node sends the notices.
func NewNotifier(notices func() []Notice) *Notifier {
	return &Notifier{notices: notices, states: make(map[secondary]notifyState)}
}

// Run sends notices until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	for wallclock.Wait(ctx, notifyInterval) {
		n.look(ctx, time.Now())
	}
	return nil
}

// look sends all notices that are due. Servers are notified concurrently, and the zones of one server in
// sequence.
func (n *Notifier) look(ctx context.Context, now time.Time) {
	present := make(map[secondary]notifyState)
	due := make(map[netip.AddrPort][]Notice)
	for _, notice := range n.notices() {
		for _, at := range notice.To {
			s := secondary{notice.Zone, at}
			present[s] = n.states[s]
			if t := n.states[s]; t.serial != notice.Serial && !now.Before(t.until) {
				due[at] = append(due[at], notice)
			}
		}
	}
	n.states = present // Forget zones and servers that have been removed.
	var mu sync.Mutex
	var all sync.WaitGroup
	for at, notices := range due {
		all.Go(func() {
			for i := range notices {
				answered, has := sendNotice(ctx, at, notices[i].Message)
				t := notifyState{serial: notices[i].Serial, until: now.Add(notices[i].Pause)}
				if !has {
					t = notifyState{until: now.Add(notifyBackoff)}
				}
				mu.Lock()
				n.states[secondary{notices[i].Zone, at}] = t
				mu.Unlock()
				if !answered {
					return
				}
			}
		})
	}
	all.Wait()
}

// sendNotice sends a notice. answered is true if the server replied, and has is true if it serves the zone.
func sendNotice(ctx context.Context, at netip.AddrPort, message []byte) (answered, has bool) {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", at.String())
	if err != nil {
		return false, false
	}
	defer conn.Close()
	reply := make([]byte, replyRead)
	if conn.SetDeadline(time.Now().Add(notifyTimeout)) != nil {
		return false, false
	}
	if _, err := conn.Write(message); err != nil {
		return false, false
	}
	size, err := conn.Read(reply)
	if err != nil || size < 4 || binary.BigEndian.Uint16(reply) != binary.BigEndian.Uint16(message) {
		return false, false
	}
	return true, reply[3]&0xf == 0
}
