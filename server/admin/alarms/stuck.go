package alarms

import (
	"net/netip"
	"strings"

	"port67/server/dhcp/outcome"
	"port67/server/diag/coverage"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/lease"
)

// stuckOn returns the alarm about the devices that are answered but keep asking, or nil if g does not speak
// for such devices.
func (o *Outlook) stuckOn(g *coverage.Segment) *Alarm {
	stuck := o.waiting(g, outcome.Offered)
	if stuck.Len() == 0 || o.speakers[g.Link] != nil && o.speakers[g.Link] != g {
		return nil
	}
	a, kind := segmentAlarm(g), devicesStuck
	a.Text = "a few clients are answered, but keep asking"
	if stuck.IsOutage() {
		kind = offersLost
		a.Text = "its clients get no address: they are answered, but keep asking"
		a.Outcome = outcome.Offered.String()
	}
	kind.of(some(SubnetsOn(g.Link)), a)
	a.DeviceCount = counted(stuck.Len())
	a.Severity = severityFor(stuck)
	return a
}

// addStuck adds the alarms about stuck devices that are no impairment of a segment: they are too few on their
// link, or their link has no segment, because it has only BOOTP clients.
func (ev *Evaluator) addStuck(alarms raised, o *Outlook) {
	notices := 0
	for _, link := range o.links {
		g := o.speakers[link]
		if g == nil {
			g = &coverage.Segment{Link: link}
		}
		switch a := o.stuckOn(g); {
		case a.GetSeverity() == notice && notices < findingsMax:
			alarms.add(a)
			notices++
		case a.GetSeverity() > notice && o.speakers[link] == nil:
			alarms.add(a)
		}
	}
	if devices, outage := waiting.Scattered(o.victims, ev.boundAddresses); outage {
		alarms.add(offersLost.of("many links", &Alarm{
			Subject: "links with few devices", Outcome: outcome.Offered.String(), DeviceCount: counted(devices),
			Text: "their clients get no address: they are answered, but keep asking",
		}))
	}
}

func (ev *Evaluator) boundAddresses() (all uint64) {
	ev.Cluster.Read(func(v storage.View) {
		four, six := BoundAddresses(v)
		all = four + six
	})
	return all
}

// BoundAddresses returns the numbers of bound IPv4 and IPv6 addresses.
func BoundAddresses(v storage.View) (four, six uint64) {
	between := func(first, last string) uint64 {
		return v.Usage(lease.Range{First: netip.MustParseAddr(first), Last: netip.MustParseAddr(last)}).Bound
	}
	return between("0.0.0.0", "255.255.255.255"), between("::", strings.Repeat("ffff:", 7)+"ffff")
}
