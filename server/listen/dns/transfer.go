package dns

import (
	"context"
	"errors"
	"iter"
	"net"
	"net/netip"
	"os"
	"time"
)

const (
	// transfersMax is how many secondary servers get a whole zone at the same time; the others wait.
	transfersMax = 2
	// transferPatience is how long one transfer may take, and how long a server waits for its turn, in times of
	// Options.Patience. A server that reads slowly, or not at all, holds up the others no longer.
	transferPatience, turnPatience = 12, 3
)

// How the transfer of a zone ends.
const (
	transferDone   = "done"
	transferSlow   = "slow"   // the secondary server did not read the zone in time
	transferBroken = "broken" // it has closed the connection
	transferBusy   = "busy"   // others got zones all the time
)

// transfer sends a whole zone when it is the server's turn. It returns false if the connection is to end: the
// server asks again by itself.
func (l *Listener) transfer(ctx context.Context, conn net.Conn, from netip.Addr, zone iter.Seq[[]byte]) bool {
	turn := time.NewTimer(turnPatience * l.opt.Patience)
	defer turn.Stop()
	select {
	case l.transfers <- struct{}{}:
		defer func() { <-l.transfers }()
	case <-turn.C:
		l.opt.Transferred(transferBusy)
		return false
	case <-ctx.Done():
		return false
	}
	_, err := send(conn, zone, l.opt.Patience, time.Now().Add(transferPatience*l.opt.Patience))
	switch {
	case err == nil:
		l.opt.Transferred(transferDone)
	case errors.Is(err, os.ErrDeadlineExceeded):
		l.opt.Transferred(transferSlow)
		l.opt.Log.Warn("zone transfer timed out: the secondary server did not read the zone that "+
			"it requested", "server", from,
			"remedy", "check whether the server hangs, and whether large packets reach it; it keeps its "+
				"current names and may request the zone again")
	default:
		l.opt.Transferred(transferBroken)
	}
	return err == nil
}
