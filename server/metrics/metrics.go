// Package metrics exports a node's metrics to Prometheus, and serves its liveness and readiness checks. Label
// values are bounded: they are keywords or come from the configuration, and never identify a client or its
// address.
//
// This package is a shell.
package metrics

import (
	"math"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
)

// namespace is the prefix of all Port67 metrics.
const namespace = "port67"

// Options holds the data sources of Metrics. Every field is optional: without a source, its metrics are
// missing, and without Alive and Ready, the node is reported as alive and ready.
type Options struct {
	// Version is the software version.
	Version string
	// Reader gives access to the replicated state during a scrape.
	Reader server.Reader
	// Stats returns the node's state in the cluster. It must not block.
	Stats func() Stats
	// Losses returns the forecast for each running node and each room.
	Losses func() []Loss
	// Probes returns the results of address probes, and Foreign the DHCP servers outside the cluster.
	Probes  func() server.ProbeStats
	Foreign func() []server.ForeignServer
	// Unserved returns the interfaces on which the node should serve clients and does not, with the reason.
	Unserved func() map[string]string
	// UnservedClients returns the links whose clients get no address from the node.
	UnservedClients func() []server.UnservedClients
	// Impairments counts, by kind, the problems that affect clients even though every node may report that it is
	// healthy.
	Impairments func() map[string]int
	// Node is the name of this node, as alarms name it.
	Node string
	// Problems returns the active alarms.
	Problems func() []*adminv1.Alarm
	// SharedAddresses counts, by kind, the addresses that several machines use at the same time.
	SharedAddresses func() map[string]int
	// Alive returns why this process should be restarted, or nil.
	Alive func() error
	// Ready returns why this node serves no clients, or nil.
	Ready func() error
	// Profiles enables CPU and memory profiles at /debug/pprof.
	Profiles bool
}

// Metrics holds all metrics of a node. It implements server.Observer, and the observers of the listener and
// the cluster. Its methods are safe for concurrent use and never block.
type Metrics struct {
	registry *prometheus.Registry
	alive    func() error
	ready    func() error
	profiles bool

	exchanges    atomic.Uint64
	answers      atomic.Uint64 // exchanges that ended with an offer, an ACK or a NAK
	answerTime   atomic.Int64  // total duration of those exchanges, in nanoseconds
	longest      atomic.Int64  // see TakeLongest
	leases       atomic.Uint64 // granted or renewed
	packets      *prometheus.CounterVec
	series       sync.Map // of *exchangeSeries
	seconds      *prometheus.HistogramVec
	unallocated  *prometheus.CounterVec
	dropped      *prometheus.CounterVec
	notSent      *prometheus.CounterVec
	overflows    prometheus.Counter
	ignored      prometheus.Counter
	irregular    *prometheus.CounterVec
	omitted      prometheus.Counter
	classErrors  prometheus.Counter
	limited      *prometheus.CounterVec
	queries      *prometheus.CounterVec
	bootRequests *prometheus.CounterVec
	transfers    *prometheus.CounterVec
	updates      *prometheus.CounterVec // of external DNS zones
	waiting      *prometheus.GaugeVec   // names, by zone
	events       *prometheus.CounterVec // by receiver
	behind       *prometheus.GaugeVec   // seconds, by receiver
	denied       prometheus.Counter
	missed       prometheus.Counter

	commitSeconds prometheus.Observer
	batchCommands prometheus.Observer
	fsyncSeconds  prometheus.Observer
	leaderChanges prometheus.Counter
}

// New returns the metrics of a node, with a registry of their own.
func New(o Options) *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(), alive: orFine(o.Alive), ready: orFine(o.Ready), profiles: o.Profiles,
	}
	m.newNames(o.Reader)
	m.newBoot()
	m.newReceivers(o.Reader)
	m.newNotSent()
	m.packets = m.counters("packets_total",
		"Messages from clients, by type and by outcome (see docs/outcomes.md). The type is a DHCP message "+
			"type, bootp or rarp. DHCPv6 types have the prefix dhcpv6_.", "type", "outcome")
	m.seconds = m.histograms("exchange_seconds",
		"Time from receiving a message to the end of its exchange, by type as in packets_total.",
		[]float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5}, "type")
	m.unallocated = m.counters("allocation_failures_total",
		"Requests that left a client without an address because of a shortage or a fault, by outcome.",
		"reason")
	m.dropped = m.counters("datagrams_dropped_total",
		"Datagrams that were dropped before they were read as DHCP messages, by reason.", "reason")
	m.overflows = m.counter("socket_overflows_total",
		"Datagrams that the kernel dropped because the node could not read them in time.")
	m.ignored = m.counter("options_ignored_total",
		"Malformed or truncated options in messages; the rest of the message was used.")
	m.irregular = m.counters("irregular_packets_total",
		"Messages with a defect that does not prevent an answer, by kind of defect.", "kind")
	m.omitted = m.counter("options_omitted_total",
		"Options that were left out of replies because the reply would have exceeded max-reply-size "+
			"or the size that the client accepts.")
	m.classErrors = m.counter("class_errors_total",
		"Class tests that failed with an error, and were treated as false. The debug log contains the "+
			"errors.")
	m.limited = m.counters("rate_limited_total",
		"Messages that were dropped because of limits in the configuration, by limit.", "limit")
	m.denied = m.counter("admin_denied_total",
		"Admin API calls that were denied: wrong password or token, or missing permissions.")
	m.missed = m.counter("admin_events_missed_total",
		"Event streams that were closed because the client had missed events: it read too slowly, or "+
			"reconnected too late.")
	m.newRaft()
	m.initCounters()
	m.registry.MustRegister(newCollector(&o), newConflicts(o.Probes, o.Foreign),
		newInterfaces(o.Unserved), newSharedAddresses(o.SharedAddresses), newProblems(&o),
		newImpairments(o.Impairments), newUnservedLinks(o.UnservedClients), buildInfo(o.Version),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// counter, counters, gauges and histograms create a metric and register it.
func (m *Metrics) counter(name, help string) prometheus.Counter {
	return m.counters(name, help).WithLabelValues()
}

func (m *Metrics) counters(name, help string, labels ...string) *prometheus.CounterVec {
	o := prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}
	return promauto.With(m.registry).NewCounterVec(o, labels)
}

func (m *Metrics) gauges(name, help string, labels ...string) *prometheus.GaugeVec {
	o := prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help}
	return promauto.With(m.registry).NewGaugeVec(o, labels)
}

func (m *Metrics) histograms(name, help string, buckets []float64, labels ...string,
) *prometheus.HistogramVec {
	o := prometheus.HistogramOpts{Namespace: namespace, Name: name, Help: help, Buckets: buckets}
	return promauto.With(m.registry).NewHistogramVec(o, labels)
}

// initCounters creates, with the value 0, the counters that alerts use. Prometheus sees no increase in a
// counter whose first sample is already 1.
func (m *Metrics) initCounters() {
	for _, i := range outcome.Irregularities() {
		m.irregular.WithLabelValues(i.String())
	}
	for _, l := range outcome.Limits() {
		m.limited.WithLabelValues(l.String())
	}
	for _, o := range outcome.All() {
		if withoutAddress(o) {
			m.unallocated.WithLabelValues(o.String())
		}
	}
	for _, o := range []outcome.Outcome{outcome.Panicked, outcome.Overloaded, outcome.SendFailed} {
		for _, family := range []dhcp.Family{dhcp.DHCPv4, dhcp.DHCPv6, dhcp.RARP} {
			for t := range math.MaxUint8 {
				m.packets.WithLabelValues(typeWord(dhcp.Kind{Family: family, Type: uint8(t)}, o), o.String())
			}
		}
	}
	for _, t := range []dhcp4.MessageType{dhcp4.Discover, dhcp4.Request} {
		m.seconds.WithLabelValues(typeWord(t.Kind(), outcome.Offered))
	}
}

// newRaft creates the metrics that package cluster updates.
func (m *Metrics) newRaft() {
	m.commitSeconds = m.histograms("raft_commit_seconds",
		"Time from proposing a log entry on the leader until it is committed and applied.",
		[]float64{.0005, .001, .002, .004, .008, .016, .032, .064, .128, .256, .512, 1, 2.5}).WithLabelValues()
	m.batchCommands = m.histograms("raft_batch_commands",
		"Number of commands per log entry.",
		prometheus.ExponentialBuckets(1, 2, 10)).WithLabelValues() // 1 … 512
	m.fsyncSeconds = m.histograms("raft_fsync_seconds",
		"Time to write log entries to disk.",
		[]float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, 1, 10}).WithLabelValues()
	m.leaderChanges = m.counter("raft_leader_changes_total",
		"Number of times that this node has lost the leader or seen a new one.")
}

// buildInfo returns a gauge with the constant value 1, whose labels hold the versions of port67d and Go.
func buildInfo(version string) prometheus.Collector {
	g := prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: namespace, Name: "build_info", Help: "Version of port67d and of Go, as labels; always 1.",
		ConstLabels: prometheus.Labels{"version": version, "go_version": runtime.Version()},
	})
	g.Set(1)
	return g
}

// Ended counts an exchange (server.Observer).
func (m *Metrics) Ended(kind dhcp.Kind, o outcome.Outcome, took time.Duration) {
	series := m.seriesOf(kind, o)
	if kind.Family == dhcp.RARP {
		series.packets.Inc()
		series.seconds().Observe(took.Seconds())
		return
	}
	m.exchanges.Add(1)
	answered := outcome.ReplyOf(o.String()) != ""
	if answered {
		m.answers.Add(1)
		m.answerTime.Add(int64(took))
	}
	for old := m.longest.Load(); int64(took) > old && (answered || withoutAddress(o)); old = m.longest.Load() {
		m.longest.CompareAndSwap(old, int64(took))
	}
	switch o {
	case outcome.Acknowledged, outcome.Renewed, outcome.RenewedWithoutQuorum, outcome.AnsweredByBOOTP,
		outcome.ServedAlone:
		m.leases.Add(1)
	}
	series.packets.Inc()
	dropsEarly := o == outcome.RateLimited || o == outcome.HandledElsewhere || o == outcome.Duplicate
	if o != outcome.Overloaded && (!dropsEarly || took > 0) { // Otherwise the exchange never started.
		series.seconds().Observe(took.Seconds())
	}
	if wantsAddress(kind) && withoutAddress(o) {
		m.unallocated.WithLabelValues(o.String()).Inc()
	}
}

// Exchanges returns the number of finished exchanges except RARP, the number that ended with an offer, an ACK
// or a NAK, and the total duration of the latter.
func (m *Metrics) Exchanges() (ended, answers uint64, took time.Duration) {
	return m.exchanges.Load(), m.answers.Load(), time.Duration(m.answerTime.Load())
}

// TakeLongest returns the duration of the longest exchange since the previous call, among the exchanges that
// ended with a reply or without an address.
func (m *Metrics) TakeLongest() time.Duration { return time.Duration(m.longest.Swap(0)) }

// Leases returns the number of replies that have granted or renewed a lease.
func (m *Metrics) Leases() uint64 { return m.leases.Load() }

// exchangeSeries holds the series for one kind of message and one outcome.
type exchangeSeries struct {
	packets prometheus.Counter
	seconds func() prometheus.Observer // creates the series at the first call
}

// seriesOf caches its result, because the library validates and hashes the labels at each lookup.
func (m *Metrics) seriesOf(kind dhcp.Kind, o outcome.Outcome) *exchangeSeries {
	key := [...]uint8{uint8(kind.Family), kind.Type, uint8(o)}
	if s, ok := m.series.Load(key); ok {
		return s.(*exchangeSeries)
	}
	word := typeWord(kind, o)
	s := &exchangeSeries{
		packets: m.packets.WithLabelValues(word, o.String()),
		seconds: sync.OnceValue(func() prometheus.Observer { return m.seconds.WithLabelValues(word) }),
	}
	m.series.Store(key, s)
	return s
}

// typeWord returns the message type as a label. A message without a type is BOOTP, unless it could not be
// parsed.
func typeWord(kind dhcp.Kind, o outcome.Outcome) string {
	switch kind.Family {
	case dhcp.RARP:
		return "rarp"
	case dhcp.DHCPv6:
		return typeWord6(dhcp6.MessageType(kind.Type))
	}
	switch dhcp4.MessageType(kind.Type) {
	case dhcp4.Discover:
		return "discover"
	case dhcp4.Request:
		return "request"
	case dhcp4.Decline:
		return "decline"
	case dhcp4.Release:
		return "release"
	case dhcp4.Inform:
		return "inform"
	case dhcp4.ForceRenew:
		return "forcerenew"
	case dhcp4.LeaseQuery:
		return "leasequery"
	case dhcp4.BulkLeaseQuery:
		return "bulk_leasequery"
	case dhcp4.ActiveLeaseQuery:
		return "active_leasequery"
	}
	unread := o == outcome.Malformed || o == outcome.Panicked || o == outcome.Overloaded
	if kind.Type == 0 && !unread {
		return "bootp"
	}
	return "other"
}

// prefix6 distinguishes DHCPv6 message types from DHCPv4 types with the same names.
const prefix6 = "dhcpv6_"

// typeWord6 returns a DHCPv6 message type as a label.
func typeWord6(t dhcp6.MessageType) string {
	switch t {
	case dhcp6.Solicit, dhcp6.Request, dhcp6.Confirm, dhcp6.Renew, dhcp6.Rebind, dhcp6.Release, dhcp6.Decline,
		dhcp6.InformationRequest:
		return prefix6 + strings.ReplaceAll(strings.ToLower(t.Word()), "-", "_")
	}
	return prefix6 + "other"
}

func wantsAddress(kind dhcp.Kind) bool {
	if kind.Family == dhcp.DHCPv6 {
		t := dhcp6.MessageType(kind.Type)
		return t == dhcp6.Solicit || t == dhcp6.Request
	}
	return kind == dhcp4.Discover.Kind() || kind == dhcp4.Request.Kind()
}

// withoutAddress reports whether o leaves a client without an address for a reason that an operator can fix.
func withoutAddress(o outcome.Outcome) bool {
	switch o {
	case outcome.Exhausted, outcome.ExhaustedTold, outcome.AddressesInUse, outcome.UnknownLink,
		outcome.UnknownRelay, outcome.NoConfig, outcome.NoIdentifier, outcome.OutOfTouch, outcome.NoQuorum,
		outcome.Uncertain, outcome.Overloaded, outcome.TooOld, outcome.HolderWaits, outcome.SendFailed,
		outcome.Panicked, outcome.NoOpenPool, outcome.NoOpenPoolTold, outcome.Recovering, outcome.RecoveringTold,
		outcome.NewIdentity, outcome.UntrustedRelay:
		return true
	}
	return false
}

// Ignored counts malformed options of a message (server.Observer).
func (m *Metrics) Ignored(options int) { m.ignored.Add(float64(options)) }

// Irregular counts a message that was served despite a defect (server.Observer).
func (m *Metrics) Irregular(i outcome.Irregularity) { m.irregular.WithLabelValues(i.String()).Inc() }

// ClassErrors counts class tests that failed with an error (server.Observer).
func (m *Metrics) ClassErrors(tests int) { m.classErrors.Add(float64(tests)) }

// Limited counts a message that was dropped by a limit (server.Observer).
func (m *Metrics) Limited(l outcome.Limit) { m.limited.WithLabelValues(l.String()).Inc() }

// Denied counts an admin API call that failed authentication or authorisation.
func (m *Metrics) Denied() { m.denied.Inc() }

// Missed counts an event stream whose client has missed events.
func (m *Metrics) Missed() { m.missed.Inc() }

// Omitted counts options that did not fit in a reply (server.Observer).
func (m *Metrics) Omitted(options int) { m.omitted.Add(float64(options)) }

// Dropped counts a datagram that the listener dropped; reason is one of its constants.
func (m *Metrics) Dropped(reason string) { m.dropped.WithLabelValues(reason).Inc() }

// Overflowed counts datagrams that the kernel dropped because the receive buffer was full.
func (m *Metrics) Overflowed(datagrams uint32) { m.overflows.Add(float64(datagrams)) }

// Committed records the number of commands and the commit time of an entry that this node proposed as the
// leader.
func (m *Metrics) Committed(commands int, took time.Duration) {
	m.batchCommands.Observe(float64(commands))
	m.commitSeconds.Observe(took.Seconds())
}

// Synced records the duration of one durable write of log entries.
func (m *Metrics) Synced(took time.Duration) { m.fsyncSeconds.Observe(took.Seconds()) }

// LeaderChanged records that this node has seen a new leader or lost the previous one.
func (m *Metrics) LeaderChanged() { m.leaderChanges.Inc() }

var _ server.Observer = (*Metrics)(nil)

func orFine(f func() error) func() error {
	if f == nil {
		return func() error { return nil }
	}
	return f
}

// newNotSent creates the counters of messages that did not leave the node.
func (m *Metrics) newNotSent() {
	m.notSent = m.counters("replies_not_sent_total",
		"Replies that did not leave the node, by reason: next_hop (no answer to ARP or neighbour discovery), "+
			"no_route, no_buffer (full neighbour table or interface queue), send_buffer, firewall, interface "+
			"or other.", "reason")
	for _, f := range outcome.SendFaults() {
		m.notSent.WithLabelValues(f.String())
	}
}

// NotSent counts a reply that the listener could not send.
func (m *Metrics) NotSent(f outcome.SendFault) { m.notSent.WithLabelValues(f.String()).Inc() }

// newNames creates the metrics for DNS queries, and for updates of external DNS zones.
func (m *Metrics) newNames(r server.Reader) {
	m.queries = m.counters("dns_questions_total",
		"DNS queries for client names, by response code. The code none means that the datagram was not a "+
			"DNS message. The codes queue_full and too_long count queries that a node without a quorum has "+
			"dropped.", "rcode")
	m.transfers = m.counters("dns_transfers_total",
		"Zone transfers requested by secondary servers, by result: done, slow (the server did not read "+
			"the zone in time), broken (the server closed the connection) or busy (other transfers were running "+
			"the whole time).", "result")
	m.updates = m.countersByResult("dns_updates_total",
		"Updates that this node has sent to an external DNS zone, by result: written (a name was "+
			"added or removed) or, for a failed update, the server's response. The result silent means "+
			"that the server did not respond.", "zone",
		byResult{reader: r, names: zoneNames, results: []string{"written"}})
	m.waiting = m.gauges("dns_names_waiting",
		"Names that are waiting to be added to or removed from an external DNS zone. Reported by the "+
			"leader.", "zone")
}

// NamesWritten counts updates of a zone by their result.
func (m *Metrics) NamesWritten(zone, result string, count int) {
	m.updates.WithLabelValues(zone, result).Add(float64(count))
}

// NamesWaiting sets the number of names that are waiting to be written to a zone.
func (m *Metrics) NamesWaiting(zone string, count int) {
	m.waiting.WithLabelValues(zone).Set(float64(count))
}

// Asked counts a DNS query by its response code, or by the reason why it was dropped.
func (m *Metrics) Asked(rcode string) { m.queries.WithLabelValues(rcode).Inc() }

// Transferred counts a zone transfer to a secondary server by its result.
func (m *Metrics) Transferred(result string) { m.transfers.WithLabelValues(result).Inc() }

func (m *Metrics) newBoot() {
	m.bootRequests = m.counters("boot_requests_total",
		"Requests for boot files, by protocol (tftp or http) and result: sent, refused, broken (the transfer "+
			"began but did not end) or busy (too many transfers or connections), and for tftp also repeated (the "+
			"transfer is in progress) or invalid (not a read request). dhcpctl device shows the reason.",
		"protocol", "result")
	for _, result := range []string{"sent", "refused", "broken", "busy"} { // Each series starts at 0.
		m.bootRequests.WithLabelValues("tftp", result)
		m.bootRequests.WithLabelValues("http", result)
	}
	for _, result := range []string{"repeated", "invalid"} {
		m.bootRequests.WithLabelValues("tftp", result)
	}
}

// BootRequest counts a request for a boot file that has ended.
func (m *Metrics) BootRequest(protocol, result string) {
	m.bootRequests.WithLabelValues(strings.ToLower(protocol), result).Inc()
}

// newReceivers creates the metrics of the configured event receivers.
func (m *Metrics) newReceivers(r server.Reader) {
	m.events = m.countersByResult("receiver_events_total",
		"Events for a receiver, by result: told (delivered by this node), failed (a failed attempt), "+
			"refused (rejected by the receiver) or lost (no longer in any node's history).",
		"receiver",
		byResult{reader: r, names: receiverNames, results: []string{"told", "failed", "refused", "lost"}})
	m.behind = m.gauges("receiver_behind_seconds",
		"Age of the oldest event that has not been delivered to a receiver. Reported by the leader.",
		"receiver")
}

// EventsTold counts events for a receiver by the result of their delivery.
func (m *Metrics) EventsTold(receiver, result string, count int) {
	m.events.WithLabelValues(receiver, result).Add(float64(count))
}

// EventsBehind sets the age of the oldest undelivered event of a receiver. If gone is true, this node has
// stopped sending to the receiver, and the series is removed.
func (m *Metrics) EventsBehind(receiver string, behind time.Duration, gone bool) {
	if gone {
		m.behind.DeleteLabelValues(receiver)
		return
	}
	m.behind.WithLabelValues(receiver).Set(behind.Seconds())
}
