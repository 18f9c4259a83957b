package listen

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"port67/server"
	"port67/server/dhcp/outcome"
)

// message returns a packet with a message of the given type, identified by xid. bound sets ciaddr.
func message(kind byte, bound bool, xid byte) *packet {
	p := newPacket()
	b := p.b[:300]
	b[0], b[7] = 1, xid
	if bound {
		b[12] = 10
	}
	copy(b[236:], []byte{0x63, 0x82, 0x53, 0x63, 53, 1, kind, 255})
	p.in = server.Datagram{Payload: b}
	p.classify4()
	return p
}

func TestGate_ServesTheMostUrgentFirst(t *testing.T) {
	g := gate{runningMax: 1, activeMax: 1}
	if now, _ := g.enter(message(1, false, 0)); !now {
		t.Fatal("the first was not served at once")
	}
	for _, p := range []*packet{
		message(1, false, 1), message(3, false, 2), message(3, true, 3), message(7, true, 4),
		message(1, false, 5), message(3, true, 6), {},
	} {
		p.classify4()
		if now, shed := g.enter(p); now || shed != nil {
			t.Fatalf("enter = %v, %v; want to wait", now, shed)
		}
	}
	for _, want := range []byte{3, 6, 2, 4, 1, 5} {
		if p := g.next(); p == nil || p.b[7] != want {
			t.Errorf("next = %v, want xid %d", p, want)
		}
	}
	if g.next(); g.next() != nil || g.running != 0 || g.queued != 0 {
		t.Errorf("running, queued = %d, %d; want none", g.running, g.queued)
	}
}

func TestGate_ShedsTheOldestOfTheLeastUrgent(t *testing.T) {
	g := gate{runningMax: 1, activeMax: 1}
	g.enter(message(1, false, 0))
	for i := range queueMax {
		kind := byte(3)
		if i < 2 {
			kind = 1
		}
		if _, shed := g.enter(message(kind, false, byte(i+1))); shed != nil {
			t.Fatalf("shed at %d of %d", i, queueMax)
		}
	}
	steps := []struct {
		name string
		in   *packet
		want byte
	}{
		{"a DISCOVER pushes out the older one", message(1, false, 201), 1},
		{"a REQUEST pushes out a DISCOVER", message(3, false, 202), 2},
		{"and the other", message(3, true, 203), 201},
		{"a DISCOVER finds only REQUESTs", message(1, false, 204), 204},
		{"a renewal pushes out the oldest REQUEST", message(3, true, 205), 3},
	}
	for _, s := range steps {
		now, shed := g.enter(s.in)
		if now || shed == nil || shed.b[7] != s.want {
			t.Errorf("%s: shed %v, want xid %d", s.name, shed, s.want)
		}
	}
	if g.queued != queueMax {
		t.Errorf("queued = %d, want %d", g.queued, queueMax)
	}
}

// comesBack resumes a suspended exchange, and returns once the exchange is waiting for a slot. The returned
// channel is closed when the exchange gets a slot.
func comesBack(g *gate) <-chan struct{} {
	waiting := func() int {
		g.mu.Lock()
		defer g.mu.Unlock()
		return len(g.resuming)
	}
	before, on := waiting(), make(chan struct{})
	go func() {
		g.resume()
		close(on)
	}()
	for waiting() == before {
		runtime.Gosched()
	}
	return on
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Suspended exchanges give their slots to others, up to the overall limit. When they resume, they alternate
// with new exchanges.
func TestGate_RestsAndResumes(t *testing.T) {
	g := gate{runningMax: 3, activeMax: 1}
	g.enter(message(1, false, 1))
	for xid := byte(2); xid <= 5; xid++ {
		if now, _ := g.enter(message(1, false, xid)); now {
			t.Fatalf("%d was served at once beside one that computes", xid)
		}
	}
	for xid := byte(2); xid <= 3; xid++ { // Suspend the first, then the second.
		if p := g.rest(); p == nil || p.b[7] != xid {
			t.Fatalf("rest = %v, want %d", p, xid)
		}
	}
	if p := g.rest(); p != nil { // Suspend the third: three are already in progress.
		t.Fatalf("rest = %v, want nothing: as many go on as may", p)
	}
	g.resume() // The first resumes; none is active.
	third := comesBack(&g)
	second := message(1, false, 2)
	if g.commit(second) || isClosed(third) {
		t.Fatal("two compute at once")
	}
	if p := g.next(); p != second { // The first ends, and the committed second is finished.
		t.Fatalf("next = %v, want the committed exchange", p)
	}
	fourth := comesBack(&g)
	g.running++                  // Another suspended exchange, which will resume too.
	if p := g.next(); p != nil { // The second ends, and the third resumes.
		t.Fatalf("next = %v, want nothing: one comes back", p)
	}
	<-third
	if p := g.next(); p == nil || p.b[7] != 4 || isClosed(fourth) { // The third ends, and a new one starts.
		t.Fatalf("next = %v, want 4, and the other to wait", p)
	}
	if p := g.next(); p != nil { // The new one ends, and the fourth resumes.
		t.Fatalf("next = %v, want nothing: one comes back", p)
	}
	<-fourth
	if p := g.next(); p == nil || p.b[7] != 5 {
		t.Fatalf("next = %v, want 5", p)
	}
	if p := g.next(); p != nil || g.active != 0 || g.running != 0 || g.queued != 0 {
		t.Errorf("at the end next = %v, active %d, running %d, queued %d", p, g.active, g.running, g.queued)
	}
}

// The exchanges of one log entry do not wait for a new exchange, but they share few workers.
func TestGate_CommittedExchangesAreFinishedInARow(t *testing.T) {
	g := gate{runningMax: 9, activeMax: 16, reserved: 15, running: 3}
	g.enter(message(1, false, 0))
	g.enter(message(1, false, 4))
	for xid := byte(1); xid <= 3; xid++ {
		if now := g.commit(message(3, false, xid)); now != (xid == 1) {
			t.Fatalf("committed exchange %d gets a slot at once: %v", xid, now)
		}
	}
	for _, want := range []byte{2, 3} {
		if p := g.next(); p == nil || p.b[7] != want {
			t.Fatalf("next = %v, want %d", p, want)
		}
	}
	if p := g.next(); p != nil {
		t.Fatalf("next = %v, want nothing: the further slot is not for new exchanges", p)
	}
	if p := g.next(); p == nil || p.b[7] != 4 {
		t.Fatalf("next = %v, want 4", p)
	}
	if p := g.next(); p != nil || g.active != 0 || g.running != 0 {
		t.Errorf("at the end next = %v, active %d, running %d", p, g.active, g.running)
	}
}

// through returns a DISCOVER from the relay agent whose address ends in the octet relay; 0 means a direct
// client.
func through(relay, xid byte) *packet {
	p := message(1, false, xid)
	if relay != 0 {
		copy(p.b[24:], []byte{10, 67, 0, relay})
		p.classify4()
	}
	return p
}

// apart returns relay agents that hash to different flows.
func apart(t *testing.T, n int) []byte {
	t.Helper()
	var relays []byte
	flows := map[uint16]bool{}
	for r := byte(1); len(relays) < n && r < 200; r++ {
		if f := through(r, 0).flow; !flows[f] {
			flows[f] = true
			relays = append(relays, r)
		}
	}
	if len(relays) < n {
		t.Fatalf("%d of %d relay agents in flows of their own", len(relays), n)
	}
	return relays
}

// The backlog of one relay agent does not delay datagrams from another (W-053).
func TestGate_W_053_PathsTakeTurns(t *testing.T) {
	relays := apart(t, 3)
	g := gate{runningMax: 1, activeMax: 1}
	g.enter(message(1, false, 0))
	for i := range byte(6) {
		g.enter(through(relays[0], 10+i))
	}
	g.enter(through(relays[1], 20))
	g.enter(through(relays[1], 21))
	g.enter(through(relays[2], 30))
	var got []byte
	for p := g.next(); p != nil; p = g.next() {
		got = append(got, p.b[7])
	}
	if want := []byte{10, 20, 30, 11, 21, 12, 13, 14, 15}; !slices.Equal(got, want) {
		t.Errorf("served in the order %v, want %v", got, want)
	}
}

// If one relay agent has filled the queue, its datagrams are shed until it has no more than any other
// (W-053).
func TestGate_W_053_TheLongestFlowIsShed(t *testing.T) {
	relays := apart(t, 2)
	g := gate{runningMax: 1, activeMax: 1}
	g.enter(message(1, false, 0))
	for range queueMax {
		g.enter(through(relays[0], 1))
	}
	shedOf := map[byte]int{}
	for range queueMax {
		if _, shed := g.enter(through(relays[1], 2)); shed != nil {
			shedOf[shed.b[7]]++
		}
		if _, shed := g.enter(through(relays[0], 1)); shed != nil {
			shedOf[shed.b[7]]++
		}
	}
	// The second relay agent takes half of the queue from the first, and loses only its excess.
	if kept := queueMax - shedOf[2]; kept < queueMax/2-1 || kept > queueMax/2+1 {
		t.Errorf("of the second relay agent's %d were shed, want half of %d: %v", shedOf[2], queueMax, shedOf)
	}
	if g.queued != queueMax {
		t.Errorf("queued = %d, want %d", g.queued, queueMax)
	}
	for range queueMax {
		if g.next() == nil {
			t.Fatal("the gate has lost datagrams")
		}
	}
	if p := g.next(); p != nil || g.queued != 0 {
		t.Errorf("after the last: %v, %d queued", p, g.queued)
	}
}

// An old DISCOVER is dropped, because its client has retransmitted. An old REQUEST is served, because it may
// be the only one.
func TestExchange_DropsDiscoversThatHaveWaitedTooLong(t *testing.T) {
	var served []byte
	told := newTally()
	l := &Listener{opt: Options{Observer: told, Serve: func(_ context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
		served = append(served, in.Payload[7])
		return outcome.Offered, nil
	}}}
	for xid, m := range []struct {
		kind   byte
		waited time.Duration
	}{{1, 0}, {1, discoverMax + time.Second}, {1, staleMax + time.Second}, {3, staleMax + time.Second}} {
		p := message(m.kind, false, byte(xid))
		p.in.Heard = time.Now().Add(-m.waited)
		if l.exchange(t.Context(), p) != nil {
			t.Errorf("message %d has not ended", xid)
		}
	}
	if want := []byte{0, 1, 3}; !slices.Equal(served, want) {
		t.Errorf("served %v, want %v", served, want)
	}
	if n := len(told.told); n != 1 {
		t.Fatalf("%d exchanges are counted that were not served, want 1", n)
	}
	if got := <-told.told; got != outcome.Overloaded.String() {
		t.Errorf("counted as %s, want %s", got, outcome.Overloaded)
	}
}

// In a long queue, each packet has only the memory that its message needs, and keeps its content when the
// large buffer is reused.
func TestCompact(t *testing.T) {
	told := newTally()
	l := &Listener{opt: Options{Observer: told}}
	huge := message(3, false, 8)
	if huge.in.Payload = huge.b[:frameMax+1]; l.compact(huge) != nil || len(told.told) != 1 {
		t.Errorf("a message that is larger than a frame waits, or is not counted once: %d", len(told.told))
	}
	big := message(1, false, 7)
	small := l.compact(big)
	clear(big.b)
	if len(small.in.Payload) != 300 || cap(small.b) >= payloadMax || small.in.Payload[7] != 7 {
		t.Errorf("%d octets in %d, xid %d; want 300 octets of xid 7", len(small.in.Payload), cap(small.b), small.b[7])
	}
	l.reuse(small)
	for p, _ := l.buffers.Get().(*packet); p != nil; p, _ = l.buffers.Get().(*packet) {
		if len(p.b) != payloadMax {
			t.Errorf("a datagram would be read into %d octets", len(p.b))
		}
	}
}

func TestGate_OnlyRenewalsUseTheReservedSlots(t *testing.T) {
	g := gate{runningMax: 9, activeMax: 3, reserved: 2}
	enter := func(u urgency) bool { now, _ := g.enter(&packet{urgency: u}); return now }
	got := []bool{enter(discovers), enter(discovers), enter(requests), enter(renews)}
	if !slices.Equal(got, []bool{true, false, false, true}) {
		t.Fatalf("two DISCOVERs, a REQUEST and a renewal begin: %v, want the first and the last", got)
	}
	if first, second := g.next(), g.next(); first != nil || second == nil {
		t.Errorf("the two workers got %v and %v, want a datagram for the last one", first, second)
	}
}

// An old DISCOVER yields only to many newer ones of its path, because its client may not repeat it soon.
func TestGate_OldDiscoverYieldsToFreshOnes(t *testing.T) {
	g, now := &gate{}, time.Now()
	old := message(1, false, 0)
	old.in.Heard = now.Add(-discoverMax - time.Second)
	for i := range freshLeast {
		if g.stale(old, now) {
			t.Fatalf("dropped for %d fresh DISCOVERs", i)
		}
		fresh := message(1, false, 1)
		fresh.in.Heard = now
		g.enter(fresh)
	}
	if !g.stale(old, now) {
		t.Error("served before many fresh DISCOVERs")
	}
}

func TestGate_OnlyRenewalsBeginWhileTheLogIsCongested(t *testing.T) {
	congested := true
	g := &gate{runningMax: 10, activeMax: 4, congested: func() bool { return congested }}
	request := &packet{urgency: requests}
	for _, p := range []*packet{{urgency: discovers}, request, {urgency: renews}, {urgency: renews}} {
		if now, shed := g.enter(p); now != (p.urgency == renews) || shed != nil {
			t.Errorf("urgency %d: begins %v, shed %v", p.urgency, now, shed)
		}
	}
	if g.next() != nil {
		t.Error("a queued datagram begins while the log is congested")
	}
	if congested = false; g.next() != request {
		t.Error("the REQUEST does not begin afterwards")
	}
}
