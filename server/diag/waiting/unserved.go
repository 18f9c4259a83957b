package waiting

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/shortage"
)

// reportedMax is the maximum number of causes that are reported.
const reportedMax = 64

// Attempt is a message that did not get its client an address.
type Attempt struct {
	Time time.Time
	// Client is the hardware address, or the identifier if the message has no hardware address.
	Client    string
	Classes   []string
	Relay     netip.Addr // invalid if the client is on a link of the node
	Interface string
	// Failure says why the reply was not sent. It may be nil.
	Failure *outcome.SendError
	// InUse is an address that the client was refused, with its user. It may be nil.
	InUse *dhcp4.PassedOver
}

// Unserved describes the clients that get no address for one cause.
type Unserved struct {
	Cause
	// Messages counts the attempts. Confirming is the attempt that confirmed the cause, and Last is the latest.
	// If replies keep failing for another reason, a later attempt becomes Confirming.
	Messages         uint64
	Confirming, Last Attempt
	// Devices is the number of clients that have got no lease since their attempt.
	Devices int
	// Subnets are the subnets of the link, if it is known.
	Subnets []*config.CompiledSubnet
	// Shortage describes the pools for the last client. It is set only if the outcome LacksAddress.
	Shortage *shortage.Shortage
}

// confirmation keeps the example of a cause, because an alarm whose text changes is raised again.
type confirmation struct {
	Attempt
	seen time.Time // of the latest attempt with the same fault
}

func (m *message) attempt() Attempt {
	client := cmp.Or(config.FormatHardware([]byte(m.hardware)), m.key.String())
	return Attempt{m.time, client, m.classes, m.relay, m.iface, m.failure, m.inUse}
}

func byTime(a, b *row) int { return a.last.time.Compare(b.last.time) }

func faultOf(failure *outcome.SendError) outcome.SendFault {
	if failure == nil {
		return outcome.OtherFault
	}
	return failure.Fault
}

// candidate is a cause with its rows.
type candidate struct {
	Unserved
	rows  []*row
	group Group
	// repeated is true if several clients have asked, or one keeps asking. A stray packet does neither.
	repeated bool
}

// candidates returns the refusals of a survey that may deserve an alarm, with the most severe first.
func (s *survey) candidates() (list []*candidate) {
	byCause := map[Cause][]*row{}
	for _, r := range s.rows {
		byCause[r.cause] = append(byCause[r.cause], r)
	}
	for cause, rows := range byCause {
		c := &candidate{Unserved: Unserved{Cause: cause}, rows: rows}
		devices := map[string]bool{}
		for _, r := range rows {
			devices[r.at.device] = true
			c.Messages += r.messages
			c.repeated = c.repeated || r.keepsAsking() || len(devices) >= several
		}
		c.Devices = len(devices)
		c.group = ByCause(devicesOf(rows))[cause]
		if c.isReported() {
			list = append(list, c)
		}
	}
	order := outcome.All()
	slices.SortFunc(list, func(a, b *candidate) int {
		return cmp.Or(b.group.atLeast(Stranger)-a.group.atLeast(Stranger),
			slices.Index(order, a.Outcome)-slices.Index(order, b.Outcome),
			cmp.Compare(a.Link, b.Link), a.Addr.Compare(b.Addr))
	})
	return list
}

// isReported omits the causes that have other alarms, and the usual mishaps of single devices.
func (c *candidate) isReported() bool {
	if c.Link == "" && !c.Addr.IsValid() { // Strangers on an interface without a subnet deserve no notice.
		return c.group.IsSuspicious()
	}
	switch c.Outcome {
	case outcome.Offered:
		return false
	case outcome.NoOpenPool, outcome.UnknownLink, outcome.UnknownRelay, outcome.UntrustedRelay,
		outcome.OtherServer:
		return true
	}
	return classOf(c.Outcome) == measured || c.group.IsSuspicious()
}

// Unserved returns the confirmed causes for which this node refuses clients. It omits causes that have been
// removed since, as far as the state shows. look calls its argument with the state and the open offers.
func (t *Table) Unserved(look func(func(storage.View, dhcp.Offers))) (out []Unserved) {
	s := t.survey()
	t.mu.Lock()
	before := t.confirmed
	t.mu.Unlock()
	confirmed := map[Cause]confirmation{}
	for _, c := range s.candidates() {
		example, known := before[c.Cause]
		continues := func(r *row) bool { return r.first.Sub(example.seen) < Memory }
		known = known && slices.ContainsFunc(c.rows, continues)
		// The state can confirm a full pool.
		if len(out) == reportedMax || !known && !c.repeated && c.Outcome != outcome.Exhausted {
			continue
		}
		c.Last = slices.MaxFunc(c.rows, byTime).last.attempt()
		persists := false
		look(func(v storage.View, offers dhcp.Offers) {
			persists = v.Config() != nil && c.persists(v, offers)
		})
		if !persists {
			continue
		}
		if known && faultOf(c.Last.Failure) == faultOf(example.Failure) {
			example.seen = c.Last.Time
		} else if !known || c.Last.Time.Sub(example.seen) >= persistenceMin {
			example = confirmation{c.Last, c.Last.Time}
		}
		if !known && c.Outcome == outcome.Exhausted {
			example.Attempt = slices.MinFunc(c.rows, byTime).last.attempt()
		}
		if !known && c.Outcome == outcome.OtherServer { // The other outcomes are logged for each exchange.
			t.Log.Warn("clients choose a foreign DHCP server", slog.String("server", c.Addr.String()),
				slog.String("link", c.Link), slog.String("client", c.Last.Client),
				slog.String("remedy", "find the server and turn it off; if it is legitimate, add it to known-servers"))
		}
		confirmed[c.Cause] = example
		c.Confirming = example.Attempt
		out = append(out, c.Unserved)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.confirmed = confirmed
	return out
}

// persists reports whether the cause still exists. It sets Subnets and Shortage.
func (c *candidate) persists(v storage.View, offers dhcp.Offers) bool {
	link, linked := v.Config().Link(c.Link)
	if linked {
		c.Subnets = link.Subnets
	} else if c.Link != "" || c.Outcome.LacksAddress() {
		return false
	}
	client := shortage.Client{Classes: c.Last.Classes, Prefixes: c.Prefixes}
	switch c.Outcome {
	case outcome.UnknownLink:
		_, covered := v.Config().SubnetOf(c.Addr)
		return !covered && len(v.Config().BehindRelay(c.Addr)) == 0
	case outcome.OtherServer:
		_, member := v.OwnerOfAddress(c.Addr)
		return !member && linked && GivesAddresses(v, link)
	case outcome.Recovering:
		c.Shortage = new(shortage.Of(v, link, client))
		return c.Shortage.Waits()
	case outcome.Exhausted, outcome.NoOpenPool:
		if c.repeated { // Offers are brief, so they are no proof.
			client.Offered = offers.Held()
		}
		c.Shortage = new(shortage.Of(v, link, client))
		if c.Shortage.Open > 0 {
			return c.Outcome == outcome.Exhausted && c.Shortage.Free == 0
		}
		// If an exhausted client has no reservation either, its pools have been closed since.
		return c.Outcome == outcome.NoOpenPool || c.repeated && slices.Contains(c.Last.Classes, config.Known)
	}
	return true
}
