package keaapi

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"port67/ops/importer/kea"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
)

const (
	// deletedFor is the time for which a deleted host is remembered. It lets a person correct a refused edit.
	deletedFor = 10 * time.Minute
	// deletedMax is the maximum number of remembered hosts.
	deletedMax = 4096
)

// deletedHost is a record with a name, a note or labels, as it was when an account deleted its host.
type deletedHost struct {
	reservationapi.Entry
	account      string
	v6           bool
	kind, digits string
	at           time.Time
}

// deletedHosts holds the hosts that an addition may bring back. The zero value is ready for use.
type deletedHosts struct {
	mu   sync.Mutex
	list []*deletedHost // oldest first
}

func (l *deletedHosts) remember(d *deletedHost) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list, d)
	l.list = slices.Delete(l.list, 0, max(0, len(l.list)-deletedMax))
}

func (l *deletedHosts) forget(d *deletedHost) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = slices.DeleteFunc(l.list, func(o *deletedHost) bool { return o == d })
}

// find returns the newest host of which n is an edit, or nil. An edit keeps the identifier, or else both the
// address and the host name. The address alone would not do, because a new device may get it.
func (l *deletedHosts) find(account string, n *newHost) (found *deletedHost) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = slices.DeleteFunc(l.list, func(d *deletedHost) bool { return time.Since(d.at) > deletedFor })
	own := n.identified()
	for _, d := range slices.Backward(l.list) {
		switch {
		case d.account != account || d.v6 != n.said.v6:
		case slices.ContainsFunc(own, func(h host) bool { return h.kind == d.kind && h.digits == d.digits }):
			return d
		case found == nil && n.Hostname != "" && d.Hostname == n.Hostname && d.Address == n.Address:
			found = d
		}
	}
	return found
}

func isDescribed(e *reservationapi.Entry) bool { return e.Name+e.Note != "" || len(e.Labels) > 0 }

// account returns the name of the caller.
func (s *server) account(ctx context.Context) (string, error) {
	who, err := s.logins.access.WhoAmI(ctx, &adminv1.WhoAmIRequest{})
	return who.GetName(), err
}

// recordOf returns the record of h, or the record that h repeats in the file. It is empty if there is none.
func (s *server) recordOf(ctx context.Context, v6 bool, h *host) (reservationapi.Entry, error) {
	if h.GetNumber() != 0 {
		return h.entry(), nil
	}
	hosts, err := s.hosts(ctx, &query{v6: v6}, h.GetSubnet(), hostKey{digits: h.digits})
	for i := range hosts {
		if o := &hosts[i]; o.GetNumber() != 0 && o.sameIdentifier(h) && o.GetAddress() == h.GetAddress() {
			return o.entry(), nil
		}
	}
	return reservationapi.Entry{}, err
}

// describedHost returns what to remember about h, or nil if h has no name, note or labels.
func (s *server) describedHost(ctx context.Context, v6 bool, h *host) (*deletedHost, error) {
	record, err := s.recordOf(ctx, v6, h)
	if err != nil || !isDescribed(&record) {
		return nil, err
	}
	d := &deletedHost{Entry: record, v6: v6, kind: h.kind, digits: h.digits, at: time.Now()}
	d.account, err = s.account(ctx)
	return d, err
}

// createAgain is create. If n is an edit of a deleted host, and the command lacks the key port67, n gets
// the name, the note and the labels of that host. They never cause a refusal, which would lose the host.
func (s *server) createAgain(ctx context.Context, n *newHost) error {
	account, err := s.account(ctx)
	if err != nil {
		return err
	}
	d := s.deleted.find(account, n)
	if d == nil {
		return s.create(ctx, n)
	}
	if said, _ := n.said.arguments["user-context"].(object); said[kea.ContextKey] == nil {
		n.describeAs(&d.Entry)
	}
	err = s.create(ctx, n)
	if n.recalled && isRefusal(err) {
		n.describeAs(&reservationapi.Entry{})
		n.without = ""
		n.omit("its name, note and labels", "they were refused for the edited host")
		err = s.create(ctx, n)
	}
	if err == nil {
		s.deleted.forget(d)
	}
	return err
}

func (n *newHost) describeAs(e *reservationapi.Entry) {
	n.Name = e.Name
	n.Note = e.Note
	n.Labels = e.Labels
	n.recalled = true
}

// checkRepeatedRecord refuses an update after which h, a host in the file, would stop repeating a record with
// a name, a note or labels. The node would delete that record.
func (s *server) checkRepeatedRecord(ctx context.Context, n *newHost, h *host) error {
	old := h.entry()
	if h.file == nil || old.Address == n.Address && (n.Address.IsValid() || old.Hostname == n.Hostname) {
		return nil
	}
	record, err := s.recordOf(ctx, n.said.v6, h)
	if err != nil || !isDescribed(&record) {
		return err
	}
	return fmt.Errorf("%s is reserved both in and outside the configuration file, and would lose its name, "+
		"note and labels: use reservation-del and reservation-add, which keep them", h.key)
}
