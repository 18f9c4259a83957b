package rehearse

import (
	"slices"

	"port67/server/rehearsal"
	"port67/storage/config"
)

// evidence records which answers to a client the capture has and lacks.
type evidence struct {
	// open is set if a message has no answer of an old server, although the client may have got one.
	open bool
	// foreign is set if the client turns to a server that is not part of the migration.
	foreign bool
	// heard and missed are indexed by stage. missed is set if the client has accepted an offer of an old server,
	// and the capture lacks the answer.
	heard, missed [2]bool
}

// stage returns 1 for a message of boot firmware, which gets other settings than the system, and otherwise 0.
func (e *exchange) stage() int {
	if e.firmware {
		return 1
	}
	return 0
}

// witness notes what an exchange shows. answers are those of all servers.
func (m *Move) witness(c *client, p *played, answers []rehearsal.Answer, placed bool) {
	stays := func(id string) bool { s := m.servers[id]; return s != nil && s.fixed && !s.old }
	switch {
	case p.before.Kind != rehearsal.Silence && placed:
		c.heard[p.stage()] = c.heard[p.stage()] || p.before.Kind != rehearsal.Refusal
	case p.Server != "":
		c.open, c.missed[p.stage()] = true, true
	case !m.serves(p.key.ipv6), stays(p.chosen),
		slices.ContainsFunc(answers, func(a rehearsal.Answer) bool { return stays(a.Server) }):
		c.foreign = true
	case !p.seeks || !placed || len(answers) > 0:
		c.open = true
	}
}

// serves reports whether the old or the rehearsed configuration has a subnet of a protocol.
func (m *Move) serves(ipv6 bool) bool {
	has := func(s config.Subnet) bool { return s.Prefix.Addr().Is6() == ipv6 }
	return slices.ContainsFunc(m.Imported.Subnets, has) || slices.ContainsFunc(m.Config.Subnets, has)
}

// countSilence counts a client whose answers the capture lacks, unless it is known to notice the move.
func (m *Move) countSilence(c *client) {
	lacks := c.open && !c.compared || c.missed[0] && !c.heard[0] || c.missed[1] && !c.heard[1]
	switch {
	case lacks && m.result.Withdraw(c.name):
		m.result.Unanswered++
	case !lacks && !c.compared && !c.filed && !c.foreign:
		m.result.Unserved++
	}
}
