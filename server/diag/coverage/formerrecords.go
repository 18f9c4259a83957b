package coverage

import "cmp"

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

// joinByClients joins the sources that have a common client, if one of them has no exchanges because a
// release before 1.0.0 has stored it. Otherwise a pair of routers would raise an alarm after an upgrade.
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
