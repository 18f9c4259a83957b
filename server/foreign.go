package server

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/storage"
	"port67/storage/config"
)

const (
	// foreignMax is the maximum number of foreign servers to remember. The least recently seen one is
	// evicted.
	foreignMax = 256
	// foreignMemory is the time for which a foreign server is remembered.
	foreignMemory = 24 * time.Hour
	// foreignPresent is the time for which a server counts as present, and the interval between log lines
	// about it.
	foreignPresent = time.Hour
)

// OverheardReply is a BOOTREPLY from another sender that arrived on an interface. Payload is only valid
// during the call it is passed to.
type OverheardReply struct {
	Payload   []byte
	Source    netip.Addr
	Hardware  string // the frame's source address, in raw octets
	Interface string
	Loopback  []netip.Addr // as in dhcp.Ingress
}

// ForeignServer is a DHCP server outside the cluster that this node has noticed.
type ForeignServer struct {
	// Addr is the server identifier (option 54), or the source address if the server sends no identifier.
	Addr      netip.Addr
	Interface string
	// Source and Hardware are the source addresses of its last reply. They are unset if only clients named
	// it.
	Source   netip.Addr
	Hardware string // raw octets
	// Said is the type of its last reply, or 0 for BOOTP. Offered is the address in that reply.
	Said    dhcp4.MessageType
	Offered netip.Addr
	// Heard counts the server's replies. Named counts the client messages that name the server.
	Heard, Named uint64
	First, Last  time.Time
	// Known is true if the configuration lists the server in known-servers.
	Known bool
}

// Present reports whether the server was noticed within foreignPresent.
func (f *ForeignServer) Present(now time.Time) bool { return now.Sub(f.Last) < foreignPresent }

// messagesMin is the number of messages that a stray packet and its duplicates do not reach.
const messagesMin = 3

// IsStray reports whether a server has replied, but too rarely to raise an alarm. heard and named are the
// counts of a ForeignServer. One client that takes an address from the server is enough for an alarm, because
// the node then sees the OFFER, the REQUEST and the ACK.
func IsStray(heard, named uint64) bool { return heard > 0 && heard+named < messagesMin }

// foreignTable is a bounded table of foreign servers.
type foreignTable struct {
	mu    sync.Mutex
	found map[foreignKey]*foreignEntry
}

type foreignKey struct {
	iface string
	addr  netip.Addr
}

type foreignEntry struct {
	ForeignServer
	told time.Time // when the server was last logged; zero if never
}

// notice applies change to the entry of a server. It returns the entry and whether a log line is due.
func (f *foreignTable) notice(k foreignKey, now time.Time, change func(*ForeignServer),
) (ForeignServer, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.found == nil {
		f.found = make(map[foreignKey]*foreignEntry)
	}
	e := f.found[k]
	if e == nil {
		if len(f.found) >= foreignMax {
			f.makeRoom()
		}
		e = &foreignEntry{ForeignServer: ForeignServer{Addr: k.addr, Interface: k.iface, First: now}}
		f.found[k] = e
	}
	heard := e.Heard
	change(&e.ForeignServer)
	e.Last = now
	since := now.Sub(e.told)
	// The first reply from a server is always logged, even if clients have named the server before.
	due := since < 0 || since >= foreignPresent || heard == 0 && e.Heard > 0
	if due {
		e.told = now
	}
	return e.ForeignServer, due
}

// makeRoom evicts the least recently seen server. Servers that were only named by clients are evicted first,
// because any client can name many servers.
func (f *foreignTable) makeRoom() {
	var oldest *foreignEntry
	for _, e := range f.found { //lint:sorted the result depends on the entries alone
		if oldest == nil || less(e, oldest) {
			oldest = e
		}
	}
	delete(f.found, foreignKey{oldest.Interface, oldest.Addr})
}

func less(a, b *foreignEntry) bool {
	if heardA, heardB := a.Heard > 0, b.Heard > 0; heardA != heardB {
		return heardB
	}
	if !a.Last.Equal(b.Last) {
		return a.Last.Before(b.Last)
	}
	return a.Interface < b.Interface || a.Interface == b.Interface && a.Addr.Less(b.Addr)
}

// ForeignServers returns the foreign DHCP servers that this node has noticed within the last day, sorted by
// interface and address.
func (s *Server) ForeignServers() []ForeignServer {
	now := s.clock.Now()
	var out []ForeignServer
	s.foreign.mu.Lock()
	for k, e := range s.foreign.found {
		if now.Sub(e.Last) >= foreignMemory {
			delete(s.foreign.found, k)
			continue
		}
		out = append(out, e.ForeignServer)
	}
	s.foreign.mu.Unlock()
	slices.SortFunc(out, func(a, b ForeignServer) int {
		return cmp.Or(strings.Compare(a.Interface, b.Interface), a.Addr.Compare(b.Addr))
	})
	s.reader.Read(func(v storage.View) {
		for i := range out {
			out[i].Known = isKnown(v, out[i].Addr) || isKnown(v, out[i].Source)
		}
	})
	return out
}

// isKnown reports whether the configuration lists a in known-servers.
func isKnown(v storage.View, a netip.Addr) bool {
	return v.Config() != nil && slices.Contains(v.Config().Config.KnownServers, a)
}

// Overhear records the sender of a reply that this node did not send. It ignores the cluster's own replies,
// which another node sent or a relay agent forwarded.
func (s *Server) Overhear(r OverheardReply) {
	q, err := wire4.ParseReply(r.Payload)
	if err != nil || q.Type != 0 && q.Type != dhcp4.OfferMsg && q.Type != dhcp4.ACK && q.Type != dhcp4.NAK {
		return
	}
	var addr netip.Addr
	known := false
	s.reader.Read(func(v storage.View) {
		if addr = dhcp4.ForeignServer(v, &q, r.Source); addr.IsValid() {
			known = isKnown(v, addr) || isKnown(v, r.Source)
		}
	})
	overridden := q.Relayed() && s.overrides.has(addr, s.clock.Now())
	if !addr.IsValid() || slices.Contains(r.Loopback, addr) || overridden {
		return
	}
	s.noticeForeign(foreignKey{r.Interface, addr}, known, func(f *ForeignServer) {
		f.Heard++
		f.Source, f.Hardware, f.Said, f.Offered = r.Source, r.Hardware, q.Type, q.YIAddr
	})
}

// overhearNamed records the foreign server that a client's message names. A client that names no address has
// accepted the offer of a proxy DHCP server.
func (s *diagnosis) overhearNamed(b *buffers4) {
	if b.outcome != outcome.OtherServer {
		return
	}
	if addr, _ := b.query.ServerID(); addr.IsGlobalUnicast() && b.query.NamesAddress() {
		known := false
		s.reader.Read(func(v storage.View) { known = isKnown(v, addr) })
		s.noticeForeign(foreignKey{b.in.Ingress.Interface, addr}, known, func(f *ForeignServer) { f.Named++ })
	}
}

// noticeForeign records a foreign server, and logs it if that is due. A node that is out of touch records
// nothing, because it may not know all members of the cluster yet.
func (s *diagnosis) noticeForeign(k foreignKey, known bool, change func(*ForeignServer)) {
	if !s.time.InTouch() {
		return
	}
	if f, due := s.foreign.notice(k, s.clock.Now(), change); due {
		s.tellForeign(&f, known)
	}
}

// tellForeign logs a foreign server. A server that only clients have named gets no warning, because some
// clients invent the server identifier (W-013).
func (s *diagnosis) tellForeign(f *ForeignServer, known bool) {
	attrs := []any{slog.String("server", f.Addr.String()), slog.String("interface", f.Interface)}
	switch {
	case known:
		s.log.Debug("known DHCP server detected", attrs...)
	case f.Heard == 0:
		s.log.Info("a client talks to a foreign DHCP server", attrs...)
	default:
		s.log.Warn("foreign DHCP server detected", append(attrs,
			slog.String("source", f.Source.String()),
			slog.String("hardware", config.FormatHardware([]byte(f.Hardware))),
			slog.String("said", f.Word()), slog.String("offered", f.Offered.String()),
			slog.String("remedy", "look up its hardware address on the switch; if the server is legitimate, add it "+
				"to known-servers"))...)
	}
}

// Word returns the type of the server's last reply, or "" if no reply was received.
func (f *ForeignServer) Word() string {
	switch {
	case f.Heard == 0:
		return ""
	case f.Said == 0:
		return "BOOTREPLY"
	}
	return f.Said.Word()
}
