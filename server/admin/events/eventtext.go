package events

import (
	"cmp"
	"fmt"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/leases"
	"port67/server/admin/reservations"
	"port67/storage"
	"port67/storage/history"
)

// describe converts a history entry into an API event, including its human-readable text.
func (s *Service) describe(e *history.Entry) *adminv1.Event {
	out := &adminv1.Event{LogIndex: e.Index, Ordinal: e.Ordinal, Time: api.TimeOf(e.Wall), Id: s.eventID(e)}
	by := ""
	if e.Author != "" {
		by = ", by " + e.Author
	}
	switch {
	case e.What.OfLease():
		l := leases.EventOf(e)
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
		r := reservations.EventOf(e)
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
		s.Cluster.Read(func(v storage.View) {
			if known, ok := v.Node(e.Node); ok && known.Name != "" {
				n.Name = known.Name
			}
		})
		out.Kind, out.Node = adminv1.EventKind_EVENT_KIND_NODE, n
		out.Text = "node " + n.GetName() + " " + wordOf(n.GetKind().String(), "NODE_EVENT_KIND_")
	}
	return out
}

// eventID returns the unique ID of an event, which is the same on all nodes. It includes the cluster ID,
// because a cluster that is restored from a backup starts a new log and reuses the indexes.
func (s *Service) eventID(e *history.Entry) string {
	var cluster string
	s.Cluster.Read(func(v storage.View) { cluster = v.ClusterID() })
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
