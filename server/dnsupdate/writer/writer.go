// Package writer brings the names of clients into the zones of DNS servers, and out of them again. It runs on
// the node that leads.
//
// It compares what is to stand in the DNS (server/names) with what the cluster has written there
// (storage/zone), and carries out the difference: plan.go. A name is noted in the log before its update
// leaves, and again when the server has answered, so that the next leader goes on where this one ended:
// batch.go. Which addresses have to be looked at says leader.go, with a queue for each zone.
//
// This package is a shell.
package writer

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"port67/internal/beat"
	"port67/server/dnsupdate"
	"port67/server/dnsupdate/client"
	"port67/storage"
)

// Reader lends the replicated state for the duration of a call.
type Reader interface{ Read(f func(storage.View)) }

// Proposer brings commands into the log.
type Proposer interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
}

// Changes has the recent changes of leases, as cluster/feed does.
type Changes interface {
	Follow() (next uint64)
	Unfollow()
	After(dst []netip.Addr, next uint64, most int) ([]netip.Addr, uint64, bool)
	Grown(next uint64) <-chan struct{}
}

// Updater speaks with DNS servers, as server/dnsupdate/client does.
type Updater interface {
	Update(ctx context.Context, to client.Target, m dnsupdate.Message) (dnsupdate.Code, error)
	Query(ctx context.Context, to client.Target, name string, types []dnsupdate.Type) (dnsupdate.Answer, error)
}

// Observer counts.
type Observer interface {
	// NamesWritten counts names that were written into a zone or found to be refused, with the result Written,
	// or failures with another one.
	NamesWritten(zone, result string, count int)
	// NamesWaiting says how many names wait for a zone.
	NamesWaiting(zone string, count int)
}

// Written is the result of updates that went well.
const Written = "written"

// Options is what a Writer is made of. Log may be nil.
type Options struct {
	Node     storage.NodeID
	Leads    func() bool // whether this node leads the cluster
	Reader   Reader
	Proposer Proposer
	Changes  Changes
	Updater  Updater
	Observer Observer
	Log      *slog.Logger
}

// Writer writes names while its node leads. Run owns its goroutines.
type Writer struct {
	opt    Options
	noting sync.Mutex // held from reading records to noting how they have changed
}

// New returns a Writer, which does nothing before Run.
func New(o Options) *Writer {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Writer{opt: o}
}

// lookEvery is how often a Writer without work looks whether there is some.
const lookEvery = 250 * time.Millisecond

// Run writes names until ctx ends. It costs nothing while no zone is configured and none was written.
func (w *Writer) Run(ctx context.Context) error {
	for {
		if w.opt.Leads() && w.hasZones() {
			w.lead(ctx)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-beat.After(lookEvery):
		}
	}
}

// hasZones says whether there are zones to write, or records in zones that were.
func (w *Writer) hasZones() (has bool) {
	w.opt.Reader.Read(func(v storage.View) {
		has = v.Config() != nil && len(v.Config().Zones()) > 0 || len(v.ZoneRecords(netip.Addr{}, 1)) > 0
	})
	return has
}

// propose commits c, or gives up after a while: without a majority nothing is written.
func (w *Writer) propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, client.SentMax)
	defer cancel()
	return w.opt.Proposer.Propose(ctx, c)
}
