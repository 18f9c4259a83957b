package dns

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"time"

	"port67/internal/beat"
)

const (
	// notifyLook is how often the zones are looked at: secondary servers have a new name within a second.
	notifyLook = 250 * time.Millisecond
	// notifyPatience is how long a secondary server has to answer.
	notifyPatience = 500 * time.Millisecond
	// notifyRest is for how long one is left alone that does not answer, or does not have the zone. It asks for
	// changes itself, too.
	notifyRest = 10 * time.Second
)

// Notice is what a secondary server is told when a zone has changed (RFC 1996).
type Notice struct {
	Zone    string
	Serial  uint32
	Message []byte
	To      []netip.AddrPort
	// Pause is for how long nobody is told again: a large zone takes a while to transfer.
	Pause time.Duration
}

// Notifier tells secondary servers of changed zones.
type Notifier struct {
	notices func() []Notice
	told    map[secondary]telling
}

// secondary is a server that may have a zone.
type secondary struct {
	zone string
	at   netip.AddrPort
}

// telling is what a secondary server was told last, and until when it is left alone.
type telling struct {
	serial uint32
	until  time.Time
}

// NewNotifier returns a Notifier. notices returns the zones as they are now, none while another node tells
// of them.
func NewNotifier(notices func() []Notice) *Notifier {
	return &Notifier{notices: notices, told: make(map[secondary]telling)}
}

// Run tells of changes until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-beat.After(notifyLook):
			n.look(ctx, time.Now())
		}
	}
}

// look tells all secondary servers that have to hear of a change, each of one zone after the other.
func (n *Notifier) look(ctx context.Context, now time.Time) {
	present := make(map[secondary]telling)
	due := make(map[netip.AddrPort][]Notice)
	for _, notice := range n.notices() {
		for _, at := range notice.To {
			s := secondary{notice.Zone, at}
			present[s] = n.told[s]
			if t := n.told[s]; t.serial != notice.Serial && !now.Before(t.until) {
				due[at] = append(due[at], notice)
			}
		}
	}
	n.told = present // What is no zone any more is forgotten.
	var mu sync.Mutex
	var all sync.WaitGroup
	for at, notices := range due {
		all.Go(func() {
			for i := range notices {
				answered, has := tell(ctx, at, notices[i].Message)
				t := telling{serial: notices[i].Serial, until: now.Add(notices[i].Pause)}
				if !has {
					t = telling{until: now.Add(notifyRest)}
				}
				mu.Lock()
				n.told[secondary{notices[i].Zone, at}] = t
				mu.Unlock()
				if !answered {
					return
				}
			}
		})
	}
	all.Wait()
}

// tell sends a notice. answered says that somebody is there, and has that it is a server for the zone.
func tell(ctx context.Context, at netip.AddrPort, message []byte) (answered, has bool) {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", at.String())
	if err != nil {
		return false, false
	}
	defer conn.Close()
	reply := make([]byte, messageMax)
	if conn.SetDeadline(time.Now().Add(notifyPatience)) != nil {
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
