// Package rehearse rehearses the move from another DHCP server. It pairs the messages of a capture with the
// old server's answers, plays the messages on a rehearsal.Stage whose leases follow the old server's leases,
// and compares the answers (design/admin.md#rehearsal).
//
//	rehearse.go  the inputs and the result
//	exchange.go  pairs messages with answers, and recognizes the old servers
//	judge.go     plays one exchange
//	leases.go    the old server's leases, and the clients that are known only from files
//	silence.go   the clients whose answers the capture lacks
//	pair.go      the first lease of a failover pair
//	future.go    the next renewal and the next start of each client
//	turns.go     the identities of a device, which start one after the other
//	omitted.go   the elements that the import has omitted
//	edits.go     the changes of the imported configuration that the capture does not show
//	place.go     finds the cause of a difference in the old server's files
//
// # The private state follows the old server
//
// If the old server answered a message with a lease, the client is given that lease before the message is
// played, as an import would do. So every exchange asks the same question: if the leases were imported now,
// what would this client get? An independent replay would choose other free addresses than the old server,
// and would have to rewrite every later message.
//
// An address that is neither leased nor reserved counts as lost, even if the client gets it on request,
// because any other client can take it first.
//
// # Messages that the capture lacks
//
// Other servers pass one address between the identities of a device, such as firmware and system, or two
// cards with one DUID. So at the end, firmware and all identities that have shared an address start one after
// the other, twice, and keep their leases. Firmware that finds a full pool is reported even if the old server
// would not serve it either, because the capture does not show that.
//
// A capture of a running site has no firmware and no host that is switched off. So --config is also compared
// with the import, for each class in each subnet, pool and reservation. A value that only the edit sets is
// not reported, because that is how an omission is corrected.
//
// # What counts as a difference
//
// An element that the import has omitted counts against the move, unless the importer has marked it in the
// field Concern as a subject that changes no answer, such as logs and DNS updates. A list of the subjects
// that matter would miss each new kind of omission.
//
// A holder that is no longer entitled to its address still gets an ACK for the rest of its booking, so such
// an ACK counts as a lost address. A client that cannot keep its address asks for another address only after
// the capture, when all other clients hold theirs. The same happens after a real migration, so the number of
// clients that a small pool leaves without an address is right. Which of those clients get the last free
// addresses depends on the order in which they ask.
//
// A missing answer of the old server counts only if the whole capture shows no sign that the client is
// served. Clients that are not in the capture do not change the exit code, because every site has devices
// that are switched off. Memory grows with the number of clients, because messages wait only five seconds for
// their answers.
//
// This package is a spine.
package rehearse

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"port67/ops/capture"
	"port67/ops/importer"
	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/option"
)

// Options are the inputs of a rehearsal, except for the capture.
type Options struct {
	// Imported is the old server's configuration, as converted. Config is the configuration to rehearse; it is
	// Imported if it is nil.
	Imported, Config *config.Config
	// Leases are the old server's leases, from any time before, during or after the capture.
	Leases []importer.Lease
	// Now is the time of a rehearsal without a capture and without leases, and the latest time with leases.
	Now time.Time
	// Servers are the addresses of the old servers. For a protocol without such an address, the old servers are
	// recognized by the addresses that they assign.
	Servers []netip.Addr
	// TellsRemainder is set if the old server answers an early renewal with the remaining lease time, as ISC
	// dhcpd does.
	TellsRemainder bool
	Pair           Pair
	// SkipsReserved is set if the old server writes no lease for a reserved address, as ISC dhcpd does.
	SkipsReserved bool
	// WritesNoLeases is set if the old server is configured to write no lease file.
	WritesNoLeases bool
	// Interfaces has the addresses of the old server's interfaces, with their names. It may be empty.
	Interfaces []Interface
	// Sources, if it is not nil, has the elements that the import has omitted.
	Sources *Sources
	// Observe, if it is not nil, is called for each compared exchange. It must not keep the Observation.
	Observe func(*rehearsal.Observation)
}

// Interface is an address of a network interface.
type Interface struct {
	Name string
	Addr netip.Addr
}

// Result is the forecast.
type Result struct {
	rehearsal.Tally
	// Messages counts the DHCP messages of the capture, and Compared the exchanges with both answers.
	Messages, Compared int
	First, Last        time.Time // of the capture
	// Servers are the old servers, and Others the other servers whose answers are in the capture.
	Servers, Others []string
	// These clients are not in the Tally. Unanswered clients have no answer of an old server in the capture.
	// Absent clients are only in the files, and keep their address. Unjudged clients are only in the files, and
	// their address depends on a message.
	Unanswered, Absent, Unjudged int
	// Unserved clients get an address neither from an old server nor from the rehearsed configuration.
	Unserved int
	// Statements could not be checked. They are not clients, so the Tally does not count them.
	Statements []*Statement
}

// Move is a running rehearsal. Its memory depends on the number of clients, not on the length of the capture.
type Move struct {
	Options
	result      Result
	imported    *config.Compiled
	stage       *rehearsal.Stage // nil before the first message
	asImported  *rehearsal.Stage // has Imported and no leases; nil until a first lease needs it
	definitions *option.Definitions

	window
	future
	omissions
	servers map[string]*knownServer
	links   map[segment]netip.Addr // an address on the link of a segment; invalid if there are several links

	pending []importer.Lease // the leases that began after the Stage's time, the earliest first
	leased  map[netip.Addr]bool
	granted map[netip.Addr]bool // by the old server, in the capture
	clients map[clientKey]*client
	order   []*client
	// fullTimes holds the lease times that the old server is known to give in a subnet.
	fullTimes map[subnetTime]bool
}

// New begins a rehearsal. It takes ownership of o.Leases.
func New(o Options) (*Move, error) {
	imported, problems := config.Compile(o.Imported)
	if imported == nil {
		return nil, fmt.Errorf("the imported configuration is not valid: %v", problems)
	}
	edited := o.Config != nil
	o.Config = rehearsal.Committing(cmp.Or(o.Config, o.Imported))
	slices.SortStableFunc(o.Leases, func(a, b importer.Lease) int { return cmp.Compare(a.Heard(), b.Heard()) })
	m := &Move{
		Options: o, imported: imported, definitions: o.Config.Definitions(), pending: o.Leases,
		window: window{open: make(map[exchangeKey]*exchange)}, servers: make(map[string]*knownServer),
		links: make(map[segment]netip.Addr), leased: make(map[netip.Addr]bool), granted: make(map[netip.Addr]bool),
		clients: make(map[clientKey]*client), fullTimes: make(map[subnetTime]bool),
	}
	m.result.KeepsCases = o.Observe != nil
	for i := range o.Leases {
		m.leased[o.Leases[i].Addr] = true
	}
	m.future = newFuture(&o, imported, edited)
	return m, m.findOmissions()
}

// Add adds the next message of the capture. It keeps no reference to d.
func (m *Move) Add(d *capture.Datagram) (err error) {
	if m.stage == nil {
		if m.stage, err = rehearsal.NewStage(m.Config, d.Time); err != nil {
			return err
		}
		m.result.First = d.Time
	}
	if m.result.Messages++; d.Time.After(m.result.Last) {
		m.result.Last = d.Time
	}
	for len(m.queue) > queueMax || len(m.queue) > 0 && d.Time.Sub(m.queue[0].Time) > answerWait {
		m.judge(m.pop())
	}
	if m.pair(d); m.unedited != nil {
		return m.unedited.Add(d)
	}
	return nil
}

// ErrNothingCompared means that a capture has no message with an answer of an old server.
var ErrNothingCompared = errors.New("the capture has no message that the old server answered")

// Finish completes the rehearsal. If no message was added, it plays only the clients of the leases and the
// reservations. With ErrNothingCompared, it also returns a Result that describes the capture.
func (m *Move) Finish() (_ *Result, err error) {
	if m.stage == nil {
		now := m.Now
		if n := len(m.Leases); n > 0 && m.Leases[n-1].Heard() < now.Unix() {
			now = time.Unix(m.Leases[n-1].Heard(), 0) // An older copy shows the site at its time.
		}
		if m.stage, err = rehearsal.NewStage(m.Config, now); err != nil {
			return nil, err
		}
		m.result.AddressesOnly = true
	}
	for len(m.queue) > 0 {
		if e := m.pop(); len(e.answers) > 0 || e.leaves { // The other answers may follow the end of the capture.
			m.judge(e)
		}
	}
	m.listServers()
	if m.result.Messages > 0 && m.result.Compared == 0 {
		return &m.result, ErrNothingCompared
	}
	for i := range m.pending {
		m.takeFromFile(&m.pending[i], false)
	}
	m.guessMCLT()
	for _, c := range m.order {
		m.judgeLeaseTime(c)
	}
	m.stage.ForgetOffers()
	if err := m.playFutures(); err != nil {
		return nil, err
	}
	for _, c := range m.order {
		m.startOver(c)
	}
	m.playFiles()
	m.playTurns()
	for _, c := range m.order {
		m.judgeSilence(c)
	}
	m.judgeEdits()
	m.judgeOmissions()
	m.result.Unchecked = m.result.Unanswered + m.result.Unjudged
	return &m.result, nil
}
