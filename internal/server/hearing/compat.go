package hearing

import (
	"cmp"
	"strings"

	"port67/internal/condition"
)

// lostAddress begins the fault of a source whose address has Moved. Nodes before release 0.7.0 read the text.
const lostAddress = "it no longer has the address "

// readTexts completes the report of a node before release 0.7.0, which has only texts for its faults.
func (r *Report) readTexts() {
	for i := range r.Sources {
		s := &r.Sources[i]
		s.Moved = s.Moved || strings.HasPrefix(s.Fault, lostAddress)
		s.Gateway = s.Gateway || strings.HasSuffix(s.Fault, condition.GatewayText)
		if s.Fault == condition.BypassedText {
			s.Bypassed = true
			s.Measured = false
			s.Fault = ""
		}
	}
}

// addSenders completes the file of a release before 1.0.0, which knew a DHCPv6 relay agent only by its link
// address. The evidence goes to the agent that has sent last.
func (s *saved) addSenders() {
	for i := range s.Entries {
		if e := &s.Entries[i]; e.Relay.Is6() {
			e.Sender = e.From.WithZone("")
		}
	}
	for i := range s.Missed {
		if m := &s.Missed[i]; m.Relay.Is6() {
			m.Sender = cmp.Or(m.Sender, m.Back)
		}
	}
}

// joinByClients joins the sources that have a common client, if one of them has no exchanges because it comes
// from a release before 1.0.0. Otherwise a pair of routers would raise an alarm during an upgrade.
func joinByClients(sources []witnessed, join func(a, b int)) {
	isOld := func(s witnessed) bool { return s.Exchanges[0].Hash == 0 }
	joinSimultaneous(sources, (*Evidence).clients, func(a, b int) {
		if isOld(sources[a]) || isOld(sources[b]) {
			join(a, b)
		}
	})
}

// clients returns the sightings of clients. Those in Clients have no time, so they match each other.
func (e *Evidence) clients() (out []sighting) {
	for _, client := range e.Clients {
		out = append(out, sighting{Hash: client})
	}
	for _, b := range e.Bursts {
		out = append(out, sighting{b.Client, b.At})
	}
	return out
}
