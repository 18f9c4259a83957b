package dnsserver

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
	// transfersMax is the maximum number of concurrent zone transfers. Further transfers wait.
	transfersMax = 2
	// transferPatience limits the duration of a transfer, and turnPatience the wait for a slot, both as
	// multiples of Options.Patience. They bound the delay that a slow or stalled server causes for the
	// others.
	transferPatience, turnPatience = 12, 3
)

// Results of a zone transfer.
const (
	transferDone   = "done"
	transferSlow   = "slow"   // the secondary server did not read the zone in time
	transferBroken = "broken" // the secondary server closed the connection
	transferBusy   = "busy"   // no transfer slot became free in time
)

// transfer waits for a slot and sends a whole zone. It returns false if the connection must be closed, in
// which case the secondary server retries on its own.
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
