package alarms

import (
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/api"
	"port67/server/admin/localstore"
	"port67/server/diag/waiting"
	"port67/server/listen/ports"
	"port67/storage"
)

// Exchanges counts the exchanges with clients that a node has completed since it started.
type Exchanges struct {
	Ended    uint64
	Answered uint64 // with an offer, an ACK or a NAK
	// AnswerTime is the total duration of the answered exchanges.
	AnswerTime time.Duration
	// Untaken is the number of offers made since a client last accepted an offer, and UntakenFor is their
	// period. A node leaves them 0, because its Sources know which clients ask again.
	Untaken    uint64
	UntakenFor time.Duration
	// Listener knows the service addresses that the node leaves to other hosts, with their hardware addresses.
	// It may be nil.
	Listener interface{ Contested() map[netip.Addr]string }
}

// Evaluator finds the problems of this node and its cluster. admin.DHCP and admin.Host
// describe its sources. Only ClosedPorts and Site may be nil.
type Evaluator struct {
	api.Backend
	Sources         Sources
	Boot            BootServer
	AskNode         AskNode
	Foreign         func() []ForeignServer
	Identity        func() (tls.Certificate, *x509.CertPool, error)
	Exchanges       func() Exchanges
	SeenShared      func() []storage.SharedAddress
	Unserved        func() map[string]string
	ClosedPorts     *ports.Closed
	Outputs         func() map[string]error
	Omissions       func() []server.Omission
	UnservedClients func() []server.UnservedClients
	WaitingDevices  func() []waiting.Device
	// Describe returns the interfaces and the site's certificate of this node.
	Describe func() *adminv1.ExamineNodeResponse
	// Site returns the site's certificate or nil. Site itself is nil if the node has no admin port.
	Site func() (*tls.Certificate, error)
	// Recovery describes the recovery after a restore, as GetStatusResponse does.
	Recovery func() (words string, end *timestamppb.Timestamp, closedPools *uint32)
	Memory   *localstore.Store

	alarms        alarms
	records       recordCache
	misplacedLast misplacedCache
}

// Report returns the report of this node. It calls no other node.
func (fi *Evaluator) Report() (r NodeReport) {
	defer func() {
		if recover() != nil { // The evaluation has the same panic. It keeps the earlier alarms, and adds one.
			last, own := fi.alarms.last(), raised{}
			for subject := range last.alarms {
				own[subject] = last.Alarm(subject)
			}
			r.addAlarms(own, last)
		}
	}()
	list, st := fi.UnservedReports(), fi.Cluster.Status()
	r = NodeReport{UnservedClients: UnservedClientsOf(list), Shared: fi.seen(nil), Site: fi.siteCertificate()}
	r.Waiting = fi.WaitingDevices()
	own, last := fi.ownAlarms(&st, list), fi.alarms.last()
	for _, subject := range last.contested {
		own.add(last.Alarm(subject))
	}
	r.addAlarms(own, last)
	return r
}

// ForeignServer is a DHCP server outside the cluster that this node has detected.
type ForeignServer struct {
	Addr, Source, Offered netip.Addr // Source and Offered may be invalid
	Hardware              string     // raw octets
	Interface             string
	LastReply             string // message type; empty if no reply was received
	Heard, Named          uint64
	First, Last           time.Time
	Known                 bool // listed in the configuration
}
