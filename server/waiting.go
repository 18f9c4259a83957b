package server

import (
	"hash/crc32"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/shortage"
)

// Attempt is a message that did not get its client an address.
type Attempt waiting.Attempt

// UnservedCause is a link, and a reason why clients there get no address from this node.
type UnservedCause waiting.Cause

// UnservedClients describes the clients that get no address for one cause. waiting.Unserved documents the
// fields.
type UnservedClients struct {
	UnservedCause
	Messages         uint64
	Confirming, Last Attempt
	Devices          int
	Subnets          []*config.CompiledSubnet
	Shortage         *shortage.Shortage
}

// waitingPorts implements waiting.Node.
type waitingPorts struct{ c *common }

func (p waitingPorts) Now() time.Time                 { return p.c.clock.Now() }
func (p waitingPorts) Read(f func(storage.View))      { p.c.reader.Read(f) }
func (p waitingPorts) Upper() (lease.Instant, bool)   { return p.c.time.Upper() }
func (p waitingPorts) InTouch() bool                  { return p.c.time.InTouch() }
func (p waitingPorts) Elsewhere(x dhcp.Exchange) bool { return p.c.peers.ReportedSince(x) }

func (p waitingPorts) LastElsewhere(x dhcp.Exchange) time.Time { return p.c.peers.LastReport(x) }

// WaitingDevices returns the devices that have asked this node in vain in the last ten minutes, and have got
// no address from any node since.
func (s *Server) WaitingDevices() []waiting.Device { return s.waiting.Devices() }

// WaitingClients returns a hash for each of the WaitingDevices. The hashes are the same on all nodes, so a
// client that asks several nodes can be counted once.
func (s *Server) WaitingClients() (hashes []uint32) {
	for _, d := range waiting.Distinct(s.WaitingDevices()) {
		hashes = append(hashes, crc32.ChecksumIEEE([]byte(d.Key)))
	}
	return hashes
}

// UnservedClients returns the confirmed causes for which clients have recently got no address from this node.
// It omits causes that have been removed since, as far as the state shows.
func (s *Server) UnservedClients() (out []UnservedClients) {
	list := s.waiting.Unserved(func(f func(storage.View, dhcp.Offers)) {
		offers := s.offers.At(s.clock.Now(), dhcp.Exchange{})
		defer offers.Return()
		s.reader.Read(func(v storage.View) { f(v, offers) })
	})
	for _, u := range list {
		out = append(out, UnservedClients{
			UnservedCause: UnservedCause(u.Cause), Messages: u.Messages, Confirming: Attempt(u.Confirming),
			Last: Attempt(u.Last), Devices: u.Devices, Subnets: u.Subnets, Shortage: u.Shortage,
		})
	}
	return out
}
