package exchange

import (
	"encoding/hex"
	"net/netip"
	"sync"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
)

const (
	// sendersKept is the number of senders that are tracked per limit.
	sendersKept = 8
	// firstReport is the delay from the first drop until the top senders are logged. nextReport is the
	// interval between further reports.
	firstReport = time.Second
	nextReport  = time.Minute
)

// TopSenders finds the senders that exceed the limits most often (W-035), in a table of fixed size. A new
// sender replaces the one with the fewest drops and inherits its count. A count is therefore never too low,
// and every sender with more than its share of the drops is in the table.
type TopSenders struct {
	mu     sync.Mutex
	due    time.Time // of the next report
	drops  [outcome.LimitsEnd]uint64
	tables [outcome.LimitsEnd][sendersKept]sender
}

type sender struct {
	name  uint64
	drops uint64
	who   string
	at    netip.Addr
}

// Report describes the sender that exceeded a limit most often since the previous report.
type Report struct {
	Limit   outcome.Limit
	Who     string
	At      netip.Addr // an address in the sender's subnet
	Dropped uint64     // upper bound on the sender's drops
	All     uint64
}

// Note records that a message exceeded l, and returns the reports that are due, usually none.
func (t *TopSenders) Note(l outcome.Limit, name uint64, in *dhcp.Ingress, now time.Time,
	g *dhcp.PacketSummary,
) []Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drops[l]++
	at := &t.tables[l][0]
	for i := range t.tables[l] {
		e := &t.tables[l][i]
		if e.who != "" && e.name == name {
			at = e
			break
		}
		if e.drops < at.drops {
			at = e
		}
	}
	if at.name != name || at.who == "" {
		at.name, at.who, at.at = name, whoRan(l, in, g), placeOf(in, g)
	}
	at.drops++
	return t.reports(now)
}

// reports returns the reports that are due at now. It schedules a new first report if the due time is long
// past, or too far ahead because the clock was set back.
func (t *TopSenders) reports(now time.Time) []Report {
	wait := t.due.Sub(now)
	switch {
	case wait < -nextReport || wait > nextReport+lateMost:
		t.due = now.Add(firstReport)
		return nil
	case wait > 0:
		return nil
	}
	var out []Report
	for _, l := range outcome.Limits() {
		if t.drops[l] == 0 {
			continue
		}
		most := t.tables[l][0]
		for _, e := range t.tables[l] {
			if e.drops > most.drops {
				most = e
			}
		}
		out = append(out, Report{Limit: l, Who: most.who, At: most.at, Dropped: most.drops, All: t.drops[l]})
	}
	t.due, t.drops = now.Add(nextReport), [outcome.LimitsEnd]uint64{}
	t.tables = [outcome.LimitsEnd][sendersKept]sender{}
	return out
}

// placeOf returns an address on the link of a client; it is invalid if none is known.
func placeOf(in *dhcp.Ingress, g *dhcp.PacketSummary) netip.Addr {
	switch {
	case !g.Relay.IsUnspecified():
		return g.Relay
	case g.Kind.Family != dhcp.DHCPv6:
		return in.Local
	case len(in.Prefixes6) > 0:
		return in.Prefixes6[0].Addr()
	}
	return netip.Addr{}
}

// whoRan describes the sender that exceeded l. Values that clients supply are shown in hexadecimal.
func whoRan(l outcome.Limit, in *dhcp.Ingress, g *dhcp.PacketSummary) string {
	path := "interface " + in.Interface
	if !g.Relay.IsUnspecified() {
		path = "relay agent " + g.Relay.String()
	}
	switch l {
	case outcome.LimitClient:
		return "client " + hex.EncodeToString(g.Client) + " at " + path
	case outcome.LimitCircuit:
		return "circuit " + hex.EncodeToString(g.Circuit) + " at " + path
	}
	return path
}
