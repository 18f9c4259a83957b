package listen

import (
	"context"
	"time"

	"port67/internal/beat"
	"port67/server"
)

// Standby holds the datagrams that other nodes should answer. *server.Server implements it.
type Standby interface {
	// StandBy reports whether it has taken the datagram. It does not block.
	StandBy(server.Datagram) bool
	// Sweep returns the datagrams that have to be served now, and whether it holds more.
	Sweep() (due []server.Datagram, more bool)
	// Busy reports whether the cluster is short of processor time.
	Busy() bool
}

const (
	// readPause is the time for which a reader lets datagrams accumulate. A wake-up costs several times as
	// much as a datagram that another node answers.
	readPause = 3 * time.Millisecond
	// A reader that is not busy pauses after pauseAfter datagrams in a row for other nodes, provided that the
	// last two arrived less than readPause apart.
	pauseAfter = 32
)

// pacer decides when the reader of one socket pauses.
type pacer struct {
	streak int       // datagrams in a row that other nodes should answer
	last   time.Time // arrival of the last datagram
	dense  bool      // the last two datagrams arrived less than readPause apart
	until  time.Time // the planned end of the last pause in a busy cluster
}

// note records a datagram, and whether another node should answer it.
func (p *pacer) note(heard time.Time, standby bool) {
	p.dense, p.last = heard.Sub(p.last) < readPause, heard
	if p.streak++; !standby {
		p.streak = 0
	}
}

// paused returns for how long a datagram that arrived at heard has waited for the end of a pause.
func (p *pacer) paused(heard time.Time) time.Duration {
	return min(max(p.until.Sub(heard), 0), beat.Round)
}

// pause returns for how long the reader sleeps. It sleeps if no client of this node is likely to wait for it,
// or if throughput matters more than delay.
func (p *pacer) pause(s Standby) time.Duration {
	switch {
	case s == nil || !p.dense:
	case s.Busy():
		pause := beat.Read.Until()
		p.until = time.Now().Add(pause)
		return pause
	case p.streak >= pauseAfter:
		return readPause
	}
	return 0
}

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
			if l.opt.Standby.Busy() {
				time.Sleep(beat.Read.Until())
			} else {
				time.Sleep(server.SweepEvery)
			}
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
