package listen

import (
	"context"
	"time"

	"port67/server"
)

// Standby holds the datagrams that other nodes should answer. *server.Server implements it.
type Standby interface {
	// StandBy reports whether it has taken the datagram. It does not block.
	StandBy(server.Datagram) bool
	// Sweep returns the datagrams that have to be served now, and whether it holds more.
	Sweep() (due []server.Datagram, more bool)
}

const (
	// readPause is the time for which a reader lets datagrams accumulate. A wake-up costs several times as
	// much as a datagram that another node answers, or that would only join a queue.
	readPause = 3 * time.Millisecond
	// A reader pauses after pauseAfter datagrams in a row for other nodes, provided that the
	// last two arrived less than readPause apart.
	pauseAfter = 32
)

// pacer decides when the reader of one socket pauses.
type pacer struct {
	streak int       // datagrams in a row that other nodes should answer
	last   time.Time // arrival of the last datagram
	dense  bool      // the last two datagrams arrived less than readPause apart
}

// note records a datagram, and whether another node should answer it.
func (p *pacer) note(heard time.Time, standby bool) {
	p.dense, p.last = heard.Sub(p.last) < readPause, heard
	if p.streak++; !standby {
		p.streak = 0
	}
}

// pauses reports whether the reader sleeps, because no client of this node is likely to wait for it.
func (p *pacer) pauses() bool { return p.dense && p.streak >= pauseAfter }

// standBy offers p to the Standby. A captured datagram goes through all steps, so that the capture shows its
// outcome. So does a datagram that causes a panic here.
func (l *Listener) standBy(p *packet) (taken bool) {
	if l.opt.Standby == nil || p.shown != nil {
		return false
	}
	defer func() {
		if cause := recover(); cause != nil {
			l.logPanic("a datagram", cause, p.in.Ingress.Interface, p.in.Payload)
		}
	}()
	if taken = l.opt.Standby.StandBy(p.in); taken {
		select {
		case l.pending <- struct{}{}:
		default:
		}
	}
	return taken
}

// sweep serves the datagrams that no other node has answered in time. It returns when l.pending is closed and
// the Standby is empty.
func (l *Listener) sweep(ctx context.Context) {
	for range l.pending {
		for more := true; more; {
			time.Sleep(server.SweepEvery)
			var due []server.Datagram
			due, more = l.opt.Standby.Sweep()
			for _, in := range due {
				p := &packet{in: in}
				if in.Ingress.Dst.Is6() {
					p.classify6()
				} else {
					p.classify4()
				}
				l.admit(ctx, p)
			}
		}
	}
}
