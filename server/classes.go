package server

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"port67/server/dhcp"
	"port67/server/dhcp/classify"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/storage/config"
)

// classes caches the compiled class expressions of the active configuration. The cache is outside the
// replicated state, because the Raft log refers to classes only by name.
type classes struct {
	log *slog.Logger
	mu  sync.Mutex // held while compiling
	now atomic.Pointer[classSet]
	// next holds the classes of a configuration that is about to become active.
	next  atomic.Pointer[classSet]
	first *classify.Set // Options.Classes
	// clock provides wall time, in which the ends of periods are expressed.
	clock Clock
}

// classSet holds the compiled classes of one configuration. It implements dhcp4.Classes.
type classSet struct {
	config *config.Compiled
	set    *classify.Set
	clock  Clock
}

// of returns the classes of conf, or nil if no class affects a decision. It returns false if the classes must
// be compiled first, which is too slow to do under the state's read lock.
func (c *classes) of(conf *config.Compiled) (dualClassifier, bool) {
	if conf == nil || len(conf.Named)+len(conf.ReservingTemplates) == 0 {
		return nil, true
	}
	set := c.now.Load()
	return set, set != nil && set.config == conf
}

// compile compiles and caches the classes of conf.
func (c *classes) compile(conf *config.Compiled) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.of(conf); ok {
		return
	}
	if next := c.next.Load(); next != nil && next.config == conf {
		c.now.Store(next)
		c.next.CompareAndSwap(next, nil)
		return
	}
	c.now.Store(c.newSet(conf))
}

// PrepareConfig compiles the classes of a configuration before it is active, so that no client waits for
// them.
func (s *Server) PrepareConfig(conf *config.Compiled) {
	var next *classSet
	if _, ready := s.classes.of(conf); !ready {
		next = s.classes.newSet(conf)
	}
	s.classes.next.Store(next)
}

// CompiledClasses returns the classes that this node has last used, or nil. See Options.Classes.
func (s *Server) CompiledClasses() *classify.Set { return s.classes.latest() }

func (c *classes) latest() *classify.Set {
	if now := c.now.Load(); now != nil {
		return now.set
	}
	return c.first
}

// newSet logs each class that fails to compile, because the clients of that class get less than they should.
// A validated configuration has no such class.
func (c *classes) newSet(conf *config.Compiled) *classSet {
	set, problems := classify.NewAfter(c.latest(), conf)
	for _, p := range problems {
		c.log.Error("class test cannot be compiled: no client is in the class, and whatever excludes the class "+
			"(not-NAME) is closed to all clients", "path", p.Path,
			"problem", p.Text)
	}
	return &classSet{config: conf, set: set, clock: c.clock}
}

// dualClassifier finds the classes of clients of either protocol.
type dualClassifier interface {
	dhcp4.Classes
	dhcp6.Classes
}

// Of implements dhcp4.Classes.
func (s *classSet) Of(q *dhcp4.Query, in *dhcp.Ingress, relayInfo []byte, known bool,
) ([]string, []error) {
	return s.set.Of(&classify.Packet{
		Type: q.Type.Word(), HType: q.HType, HLen: q.HLen, Hops: q.Hops, XID: q.XID, Secs: q.Secs,
		Flags: q.Flags, CIAddr: q.CIAddr, GIAddr: q.GIAddr, Source: in.Src.Addr(), Target: in.Dst,
		CHAddr: q.Hardware(), Interface: in.Interface, Relayed: q.Relayed(), File: q.File, SName: q.SName,
		RelayInfo: relayInfo, Options: &q.Options, Now: config.Moment(s.clock.Now().Unix()),
	}, known)
}
