// Package writer adds the names of clients to DNS zones and removes them again. It runs on the leader.
//
// plan.go compares the names that should be in the DNS (server/dns/names) with those that the cluster has
// written (storage/zone), and derives the updates. batch.go notes a name in the log before its update is sent
// and again after the server has answered, so that a new leader continues where the previous one stopped.
// leader.go selects the addresses to check, and keeps a queue for each zone.
//
// A name has one DHCID for IPv4 and IPv6, because otherwise each protocol would take the name from the other.
//
// A name that the forward zone refuses still gets its PTR record (RFC 4702 §4), because Windows machines
// register their own address records. The PTR record gives the client no claim to the name: the forward
// record stays noted as refused.
//
// One message contains up to 100 names, and a message that is refused or too long is split in half. Each
// batch costs two log entries per zone, whatever its size.
//
// The leader compares the reservations outside the configuration with a copy whenever their revision changes.
// A full scan after each change would take many seconds in a large cluster.
//
// This package is a shell.
package writer

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"port67/internal/wallclock"
	"port67/server/dns/ddns"
	"port67/server/dns/ddns/ddnsclient"
	"port67/storage"
)

// Reader gives access to the replicated state for the duration of a call.
type Reader interface{ Read(f func(storage.View)) }

// Proposer commits commands to the log.
type Proposer interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
}

// Changes provides the recent lease changes. cluster/journal implements it.
type Changes interface {
	Follow() (next uint64)
	Unfollow()
	After(dst []netip.Addr, next uint64, most int) ([]netip.Addr, uint64, bool)
	Grown(next uint64) <-chan struct{}
}

// Updater sends messages to DNS servers. server/dns/ddns/ddnsclient implements it.
type Updater interface {
	Update(ctx context.Context, to ddnsclient.Target, m ddns.Message) (ddns.Code, error)
	Query(ctx context.Context, to ddnsclient.Target, name string, types []ddns.Type) (ddns.Answer, error)
}

// Observer receives the metrics of a Writer.
type Observer interface {
	// NamesWritten counts finished names, whether written or refused, under the result Written. It counts
	// failures under other results.
	NamesWritten(zone, result string, count int)
	// NamesWaiting reports the number of names that are waiting for a zone.
	NamesWaiting(zone string, count int)
}

// Written is the result of successful updates.
const Written = "written"

// Options are the dependencies of a Writer. Log may be nil.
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
	noting sync.Mutex // held from reading records until their changes are noted
	// deniedPTR holds, by address, the cluster time at which a server last refused the PTR record. A record
	// has one reason for both zones, so the log cannot tell whether both have refused it.
	deniedPTR sync.Map
}

// New returns a Writer, which does nothing until Run is called.
func New(o Options) *Writer {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Writer{opt: o}
}

// lookEvery is the interval at which an idle Writer checks for work.
const lookEvery = 250 * time.Millisecond

// Run writes names until ctx ends. It stays idle while no zone is configured and no record has been written.
func (w *Writer) Run(ctx context.Context) error {
	for {
		if w.opt.Leads() && w.hasZones() {
			w.lead(ctx)
		}
		if !wallclock.Wait(ctx, lookEvery) {
			return nil
		}
	}
}

// hasZones reports whether zones are configured, or records remain from former zones.
func (w *Writer) hasZones() (has bool) {
	w.opt.Reader.Read(func(v storage.View) {
		has = v.Config() != nil && len(v.Config().Zones()) > 0 || len(v.ZoneRecords(netip.Addr{}, 1)) > 0
	})
	return has
}

// propose commits c with a timeout. Without a quorum, nothing is written.
func (w *Writer) propose(ctx context.Context, c storage.Command) (storage.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, ddnsclient.SentMax)
	defer cancel()
	return w.opt.Proposer.Propose(ctx, c)
}
