package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/storage"
	"port67/storage/history"
	"port67/storage/shortage"
)

// now returns the active alarms. The result is cached for alarmPause.
func (a *alarms) now(s *events) map[string]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.looked) >= alarmPause {
		a.standing = s.activeAlarms(&a.peers, a.standing)
		a.looked = time.Now()
	}
	return a.standing
}

// activeAlarms returns the text of each active alarm, by its subject. standing is the previous result.
func (s *events) activeAlarms(peers *peerAlarms, standing map[string]string) map[string]string {
	alarms, measured := map[string]string{}, []string{ImpairedCommits, impairedDisk, impairedDistance}
	st := s.cluster.Status()
	if st.LossesBearable < 0 {
		alarms["quorum"] = quorumMargin(st)
	}
	for i := range st.Members {
		switch m := &st.Members[i]; {
		case m.Node.Removed:
		case !m.Alive:
			alarms["node "+m.Node.Name] = "not heard from"
		case m.Trouble != "":
			alarms["node "+m.Node.Name] = m.Trouble
		}
	}
	var e Exchanges
	if s.exchanges != nil {
		e.Listener = s.exchanges().Listener
	}
	for _, i := range append(Impairments(s.cluster, e), s.outlook(&st, freshForAlarms).impairments()...) {
		alarms[i.Subject] = i.Text
		// A text with a measurement stays as it was raised, because each new value would raise the alarm again.
		if before, is := standing[i.Subject]; is && slices.Contains(measured, i.Kind) {
			alarms[i.Subject] = before
		}
	}
	for _, short := range s.shortages() {
		addShortage(alarms, short, "")
	}
	s.addQuarantines(alarms)
	peers.addTo(alarms, s.askNode, &st)
	addShared(alarms, s.sharedAddresses(peers.reports))
	maps.Copy(alarms, s.ownAlarms(unservedReports(s.cluster, s.unservedClients)))
	return alarms
}

// ownAlarms returns the alarms that only this node can raise. reports describes its unserved clients.
func (s *events) ownAlarms(reports []unservedReport) map[string]string {
	alarms := map[string]string{}
	if s.exchanges != nil && s.exchanges().offersImpaired() {
		alarms[ImpairedOffers] = "no client accepts the offers of " + s.selfName()
	}
	s.addUnserved(alarms, reports)
	if s.unserved != nil {
		for name, why := range s.unserved() {
			alarms["interface "+name+" of "+s.selfName()] = "its clients are not served: " + why
		}
	}
	if s.foreign != nil {
		for _, f := range s.foreign() {
			// Servers that only clients name are reported by addUnserved.
			if !f.Known && f.Heard > 0 && !server.IsStray(f.Heard, f.Named) {
				alarms["DHCP server "+f.Addr.String()] = "not part of this cluster, and not in known-servers"
			}
		}
	}
	if s.identity != nil {
		cert, _, err := s.identity()
		if err == nil && time.Until(cert.Leaf.NotAfter) < certificateLow {
			alarms["certificate of "+s.selfName()] = "expires on " + cert.Leaf.NotAfter.Format(time.DateOnly) +
				" and was not renewed; the log of the node says why"
		}
	}
	return alarms
}

// addQuarantines adds alarms for reserved addresses that are out of service.
func (s *events) addQuarantines(alarms map[string]string) {
	s.cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		for _, sub := range v.Config().Subnets() {
			for _, l := range shortage.OutOfService(v, sub) {
				alarms["address "+l.Addr.String()] = "reserved, but out of service: " + shortage.Accuser(&l) + " found " +
					"it in use"
			}
		}
	})
}

// describe converts a history entry into an API event, including its human-readable text.
func (s *events) describe(e *history.Entry) *adminv1.Event {
	out := &adminv1.Event{LogIndex: e.Index, Ordinal: e.Ordinal, Time: timeOf(e.Wall), Id: s.eventID(e)}
	by := ""
	if e.Author != "" {
		by = ", by " + e.Author
	}
	switch {
	case e.What.OfLease():
		l := eventOf(e)
		out.Kind, out.Lease = adminv1.EventKind_EVENT_KIND_LEASE, l
		out.Text = l.GetAddress() + " " + wordOf(l.GetKind().String(), "LEASE_EVENT_KIND_")
		who := cmp.Or(l.GetHardwareAddress(), l.GetClient())
		if l.GetHardwareAddress() == "" && e.What == history.Declined { // A probe found the address in use.
			who = ""
		}
		if who != "" {
			out.Text += ": " + strings.TrimSpace(l.GetHostname()+" "+who)
		}
		out.Text += by
	case e.What == history.Configured:
		r := &adminv1.Revision{
			Revision: e.Revision, Author: e.Author, Comment: strings.ToValidUTF8(e.Comment, ""),
			CreateTime: out.GetTime(),
		}
		out.Kind, out.Config = adminv1.EventKind_EVENT_KIND_CONFIG, r
		out.Text = fmt.Sprintf("revision %d in force%s", e.Revision, by)
		if r.GetComment() != "" {
			out.Text += ": " + r.GetComment()
		}
	case e.What >= history.ReservationCreated:
		r := reservationEventOf(e)
		out.Kind, out.Reservation = adminv1.EventKind_EVENT_KIND_RESERVATION, r
		out.Text = fmt.Sprintf("reservation %d %s", e.Number,
			wordOf(r.GetKind().String(), "RESERVATION_EVENT_KIND_"))
		if what := strings.TrimSpace(r.GetAddress() + " " + r.GetHostname()); what != "" {
			out.Text += ": " + what
		}
		out.Text += by
	default:
		n := &adminv1.NodeEvent{
			Kind: adminv1.NodeEventKind(e.What - history.Joined + 1), Id: string(e.Node), Name: string(e.Node),
		}
		s.cluster.Read(func(v storage.View) {
			if known, ok := v.Node(e.Node); ok && known.Name != "" {
				n.Name = known.Name
			}
		})
		out.Kind, out.Node = adminv1.EventKind_EVENT_KIND_NODE, n
		out.Text = "node " + n.GetName() + " " + wordOf(n.GetKind().String(), "NODE_EVENT_KIND_")
	}
	return out
}

// reservationEventOf converts a change to a reservation outside the configuration file into an API event.
func reservationEventOf(e *history.Entry) *adminv1.ReservationEvent {
	out := &adminv1.ReservationEvent{
		Kind:   adminv1.ReservationEventKind(e.What - history.ReservationCreated + 1),
		Number: e.Number, Hostname: strings.ToValidUTF8(e.Hostname, ""), Author: e.Author,
	}
	if e.Addr.IsValid() {
		out.Address = e.Addr.String()
	}
	return out
}

// eventID returns the unique ID of an event, which is the same on all nodes. It includes the cluster ID,
// because a cluster that is restored from a backup starts a new log and reuses the indexes.
func (s *events) eventID(e *history.Entry) string {
	var cluster string
	s.cluster.Read(func(v storage.View) { cluster = v.ClusterID() })
	cluster, _, _ = strings.Cut(cluster, "-")
	if e.What == history.Expired { // An expiry has no log entry.
		return fmt.Sprintf("%s-%s-%d", cluster, e.Addr, e.Booked)
	}
	return fmt.Sprintf("%s-%d-%d", cluster, e.Index, e.Ordinal)
}

// wordOf returns an enum name in lower case without its prefix: LEASE_EVENT_KIND_BOUND becomes bound.
func wordOf(constant, prefix string) string {
	return strings.ToLower(strings.TrimPrefix(constant, prefix))
}
