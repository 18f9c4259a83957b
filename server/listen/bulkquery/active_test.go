package bulkquery

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/history"
	"port67/storage/lease"
)

// activeQuery returns a framed DHCPACTIVELEASEQUERY.
func activeQuery(xid uint32, options ...byte) []byte {
	b := query(xid, options...)
	b[2+242] = byte(dhcp4.ActiveLeaseQuery)
	return b
}

// since returns a query-start-time option.
func since(unix uint32) []byte { return binary.BigEndian.AppendUint32([]byte{154, 4}, unix) }

// messageSummary summarises one message: its type, its status if any, and its address.
type messageSummary struct {
	kind   dhcp4.MessageType
	status byte
	addr   string
}

const (
	status = dhcp4.LeaseQueryStatus
	done   = dhcp4.LeaseQueryDone
)

func (s messageSummary) String() string { return fmt.Sprintf("%d/%d %s", s.kind, s.status, s.addr) }

// hear reads one message of the query with the given xid.
func hear(t *testing.T, conn net.Conn, xid uint32) (messageSummary, error) {
	t.Helper()
	var length [2]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return messageSummary{}, err
	}
	b := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(conn, b); err != nil {
		return messageSummary{}, err
	}
	if got := binary.BigEndian.Uint32(b[4:]); got != xid {
		t.Errorf("xid %d, want %d", got, xid)
	}
	s := messageSummary{kind: dhcp4.MessageType(b[242])}
	if a := netip.AddrFrom4([4]byte(b[12:16])); !a.IsUnspecified() {
		s.addr = a.String()
	}
	for o := b[243:]; o[0] != 255; o = o[2+int(o[1]):] {
		if o[0] == 151 {
			s.status = o[2]
		}
	}
	return s, nil
}

func wantMessages(t *testing.T, conn net.Conn, xid uint32, want ...messageSummary) {
	t.Helper()
	for _, w := range want {
		if got, err := hear(t, conn, xid); got != w || err != nil {
			t.Fatalf("got %v, %v, want %v", got, err, w)
		}
	}
}

func (r *rig) bind(n byte) string {
	r.t.Helper()
	c := storage.Client{Key: lease.ClientIDKey([]byte{n}), HType: 1, CHAddr: string([]byte{2, 0x67, 1, 0, 0, n})}
	a := netip.AddrFrom4([4]byte{10, 64, 200, n})
	if got := r.apply(storage.Bind{Client: c, Addr: a, Mode: storage.Selecting}); got.Refusal != storage.Granted {
		r.t.Fatalf("scene: %s", got.Detail)
	}
	return a.String()
}

func TestListener_ActiveTellsChangesAsTheyHappen(t *testing.T) {
	r := newRig(t, 3, Options{Idle: 20 * time.Millisecond}, "127.0.0.0/8")
	conn := r.dial()
	write(t, conn, activeQuery(7))
	wantMessages(t, conn, 7, messageSummary{status, 6, ""})
	a := r.bind(1)
	wantMessages(t, conn, 7, messageSummary{dhcp4.LeaseActive, 0, a})
	r.apply(storage.Release{Addr: netip.MustParseAddr(a), Key: lease.ClientIDKey([]byte{1})})
	wantMessages(t, conn, 7, messageSummary{dhcp4.LeaseUnassigned, 0, a})

	write(t, conn, activeQuery(8))
	wantMessages(t, conn, 8, messageSummary{status, 4, ""}) // The second query is refused, and the first continues.
	r.outcomes(outcome.LeaseQueryNotAllowed)
	write(t, conn, query(9, 61, 9, 'c', 'l', 'i', 'e', 'n', 't', ' ', '1', 255)) // No such client.
	wantMessages(t, conn, 9, messageSummary{done, 0, ""})
	r.outcomes(outcome.LeaseQueryAnswered)
	wantMessages(t, conn, 7, messageSummary{dhcp4.LeaseActive, 0, r.bind(2)})
	if err := conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if got, err := hear(t, conn, 7); !errors.Is(err, io.EOF) {
		t.Errorf("after the requester closed: %v, %v, want the end", got, err)
	}
	r.outcomes(outcome.LeaseQueryAnswered)
	if r.feed.Followed() {
		t.Error("the changes are followed by nobody, and kept")
	}
}

// Changes caused only by the passage of time are reported once, and an idle connection gets keep-alive
// messages.
func TestListener_ActiveTellsWhatTheClockChanges(t *testing.T) {
	r := newRig(t, 0, Options{}, "127.0.0.0/8")
	a := r.bind(1)
	conn, second := r.dial(), r.dial()
	for _, c := range []net.Conn{conn, second} {
		write(t, c, activeQuery(7))
		wantMessages(t, c, 7, messageSummary{status, 6, ""})
	}
	l := r.lease(a)
	r.later.Store(int64(l.Booked - lease.Genesis))
	for _, c := range []net.Conn{conn, second} {
		wantAfterQuiet(t, c, messageSummary{dhcp4.LeaseUnassigned, 0, a}) // Its booking has ended.
	}
	r.later.Add(60)
	wantMessages(t, conn, 7, messageSummary{status, 6, ""})
	r.later.Store(int64(l.FreeFrom() - lease.Genesis))
	go func() { // The clock may have jumped during a scan. The rest after that scan ends only if time goes on.
		for range time.Tick(100 * time.Millisecond) {
			if r.later.Add(60); t.Context().Err() != nil {
				return
			}
		}
	}()
	wantAfterQuiet(t, conn, messageSummary{dhcp4.LeaseUnassigned, 0, a}) // Its grace period has ended too.
}

// wantAfterQuiet is like wantMessages, but skips ConnectionActive messages.
func wantAfterQuiet(t *testing.T, conn net.Conn, want messageSummary) {
	t.Helper()
	for {
		got, err := hear(t, conn, 7)
		if err != nil || got != want && got != (messageSummary{status, 6, ""}) {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
		if got == want {
			return
		}
	}
}

// lease returns the lease of an address.
func (r *rig) lease(a string) (l lease.Lease) {
	r.Read(func(v storage.View) { l, _ = v.Lease(netip.MustParseAddr(a)) })
	return l
}

// A catch-up is complete only if the journal covers the requested period.
func TestListener_LQ_012_CatchUp(t *testing.T) {
	const unix = 1_799_999_000
	gone := netip.MustParseAddr("10.64.200.99")
	for name, tt := range map[string]struct {
		past  history.Page
		whole bool
	}{
		"whole":                {history.Page{Begin: unix - 5, Events: []history.Entry{{Event: history.Event{Addr: gone}}}}, true},
		"no journal":           {history.Page{}, false},
		"begins too late":      {history.Page{Begin: unix - 4}, false},
		"with a gap":           {history.Page{Begin: 1, Gaps: []history.Gap{{}}}, false},
		"more than is kept of": {history.Page{Begin: 1, More: true}, false},
	} {
		r := newRig(t, 1, Options{}, "127.0.0.0/8")
		r.past = tt.past
		conn := r.dial()
		write(t, conn, activeQuery(7, since(unix)...))
		want := []messageSummary{{status, 5, ""}} // RFC 7724 §7.4.1: this ends the catch-up.
		if tt.whole {
			want = []messageSummary{
				{dhcp4.LeaseActive, 0, "10.64.1.0"}, {dhcp4.LeaseUnassigned, 0, gone.String()}, {status, 7, ""},
			}
		}
		for _, w := range want {
			if got, err := hear(t, conn, 7); got != w || err != nil {
				t.Errorf("%s: got %v, %v, want %v", name, got, err, w)
			}
		}
		q := next(t, r.asked, "a question to the journal")
		if !q.Gone || q.Since != unix-5 || q.Limit == 0 {
			t.Errorf("%s: the journal is asked %+v", name, q)
		}
		wantMessages(t, conn, 7, messageSummary{dhcp4.LeaseActive, 0, r.bind(1)})
	}
}

// A requester that has missed changes is notified and has to start again.
func TestListener_ActiveBehind(t *testing.T) {
	for name, do := range map[string]func(r *rig){
		"more than the ring holds": func(r *rig) {
			r.feed.Note(slices.Repeat([]netip.Addr{netip.MustParseAddr("10.64.1.0")}, ringMax+1))
		},
		"the state was replaced": func(r *rig) { r.feed.Break() },
	} {
		r := newRig(t, 1, Options{}, "127.0.0.0/8")
		conn := r.dial()
		write(t, conn, activeQuery(7))
		wantMessages(t, conn, 7, messageSummary{status, 6, ""})
		do(r)
		wantMessages(t, conn, 7, messageSummary{status, 2, ""})
		if got, err := hear(t, conn, 7); !errors.Is(err, io.EOF) {
			t.Errorf("%s: then %v, %v, want the end", name, got, err)
		}
		r.outcomes(outcome.LeaseQueryBehind)
	}
}

// A requester that reads nothing delays neither the log nor other requesters.
func TestListener_ActiveSlowReader(t *testing.T) {
	r := newRig(t, 1, Options{Stall: 300 * time.Millisecond}, "127.0.0.0/8")
	slow, quick := r.dial(), r.dial()
	_ = slow.SetReadBuffer(4096)
	for _, conn := range []net.Conn{slow, quick} {
		write(t, conn, activeQuery(7))
		wantMessages(t, conn, 7, messageSummary{status, 6, ""})
	}
	for ended := false; !ended; {
		a := r.bind(5) // Hangs if anything waits for the slow requester.
		wantMessages(t, quick, 7, messageSummary{dhcp4.LeaseActive, 0, a})
		select {
		case o := <-r.ended:
			ended = true
			if o != outcome.LeaseQueryAborted && o != outcome.LeaseQueryBehind {
				t.Errorf("the slow one ends as %v", o)
			}
		default:
		}
	}
}

// The kernel times out a requester that reads nothing while the node has nothing more to write. The requester
// has not ended the query, so the query does not count as answered.
func TestListener_ActiveRequesterTimesOut(t *testing.T) {
	r := newRig(t, 1, Options{Stall: 300 * time.Millisecond}, "127.0.0.0/8")
	conn := r.dial()
	_ = conn.SetReadBuffer(4096)
	write(t, conn, activeQuery(7))
	wantMessages(t, conn, 7, messageSummary{status, 6, ""})
	for {
		r.bind(5) // Slowly enough that the node's send buffer never fills.
		select {
		case o := <-r.ended:
			if o != outcome.LeaseQueryAborted {
				t.Errorf("the query ends as %v, want %v", o, outcome.LeaseQueryAborted)
			}
			return
		case <-time.After(2 * time.Millisecond):
		}
	}
}

func TestListener_ActiveEndsWithTheNodeAndThePermission(t *testing.T) {
	for name, do := range map[string]func(r *rig){
		"the node stops": func(r *rig) { r.stop() }, "nobody may ask": func(r *rig) { r.allow(r.t) },
	} {
		r := newRig(t, 1, Options{}, "127.0.0.0/8")
		conn := r.dial()
		write(t, conn, activeQuery(7))
		wantMessages(t, conn, 7, messageSummary{status, 6, ""})
		do(r)
		got, err := hear(t, conn, 7)
		if err != nil || got.kind != status || got.status != 2 && got.status != 4 {
			t.Errorf("%s: %v, %v, want DHCPLEASEQUERYSTATUS with a reason", name, got, err)
		}
		if got, err := hear(t, conn, 7); err == nil {
			t.Errorf("%s: then %v, want the end", name, got)
		}
	}
}
