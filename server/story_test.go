package server

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp/classify"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/test/bulk"
)

// FuzzStories turns bytes into a story in which several machines, an operator and faults act on one node over
// days. After every step it checks the invariants of the state, and the replies against safety.md §1. The
// first byte chooses the configuration, and each following three bytes are a step.
func FuzzStories(f *testing.F) {
	for kind := range storyConfigs() { // One long seed per kind, because the fuzzer finds little from scratch.
		f.Add(randomScript(kind))
	}
	f.Fuzz(tell)
}

// TestStories plays the same random stories in every run. FuzzStories finds new stories, and shrinks them.
func TestStories(t *testing.T) {
	for seed := range bulk.Size(96, 18) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) { tell(t, randomScript(seed)) })
	}
}

// randomScript returns a story of the maximum length. Consecutive seeds use the configurations in turn.
func randomScript(seed int) []byte {
	script := make([]byte, 1+3*storyMax)
	_, _ = rand.New(rand.NewSource(int64(seed))).Read(script)
	script[0] = byte(seed % len(storyConfigs()))
	return script
}

func tell(t *testing.T, script []byte) {
	if len(script) == 0 {
		return
	}
	s := newStory(t, script[0])
	script = script[1:min(len(script), 1+3*storyMax)]
	for ; len(script) >= 3 && !t.Failed(); script = script[3:] {
		s.step(script[0], script[1], script[2])
	}
	if t.Failed() {
		t.Log(strings.Join(s.told, "\n"))
	}
}

// storyMax is the maximum number of steps in a story. Longer stories find nothing new.
const storyMax = 120

// storyConfigs returns the configurations for stories. All have few addresses, so that clients compete for
// them.
func storyConfigs() []string {
	const few = "lease: {default: 10m}\nsubnets:\n  - prefix: 10.67.0.0/24\n    pools: [10.67.0.10-10.67.0.12]\n"
	const reserved = few + "    reservations:\n" +
		"      - {hardware: 02:67:00:00:00:01, address: 10.67.0.12}\n" +
		"      - {hardware: 02:67:00:00:00:02, address: 10.67.0.14}\n"
	return []string{
		few,
		reserved,
		"rapid-commit: on\nbootp: {dynamic: on}\n" + reserved,
		"identity: {match: cid-then-mac}\nkeep-expiry: on\n" + reserved,
		"identity: {match: distinct-by-mac}\nrenewals: committed\nadopt-unknown: on\n" + few,
		"booking: {factor: 1}\nnak-denied: on\nclasses:\n  - {name: third, test: 'pkt.hardware == \"02:67:00:00:00:03\"'}\n" +
			"deny: [third]\n" + reserved,
	}
}

// machine is a client and its own view of its leases.
type machine struct {
	shows []string // its identifiers: of its firmware, if it has one, and of its system
	face  int      // index of the active identifier
	hw    string
	offer netip.Addr
	// holds has the time until which the machine uses each address, by the slowest allowed clock.
	holds map[netip.Addr]lease.Instant
}

type story struct {
	*scene
	machines []*machine
	xid      uint32
	trouble  int // number of further messages for which the cluster is unreachable
	told     []string
}

func newStory(t *testing.T, kind byte) *story {
	all := storyConfigs()
	s := &story{scene: newScene(t, "story", []byte(all[int(kind)%len(all)]))}
	s.unexplained = true
	for i, shows := range [][]string{
		{""}, {""}, {""}, {" cid=ff0004"}, {" cid=00aabb vendor=PXEClient:Arch:00007", " cid=ff0005"}, {" cid=01026700000006", ""},
	} {
		s.machines = append(s.machines, &machine{
			shows: shows, hw: string([]byte{2, 0x67, 0, 0, 0, byte(i + 1)}), holds: map[netip.Addr]lease.Instant{},
		})
	}
	return s
}

func (s *story) say(format string, a ...any) { s.told = append(s.told, fmt.Sprintf(format, a...)) }

// step runs one step. The argument who selects a machine and an address.
func (s *story) step(what, who, how byte) {
	n := int(who & 7 % 6)
	m, a := s.machines[n], netip.AddrFrom4([4]byte{10, 67, 0, 10 + who>>3%5})
	if how&1 == 0 && len(m.holds) > 0 {
		a = slices.MinFunc(slices.Collect(maps.Keys(m.holds)), netip.Addr.Compare)
	}
	const server = " sid=10.67.0.2"
	line := ""
	switch what % 16 {
	case 0, 1:
		line = []string{"DISCOVER", fmt.Sprint("DISCOVER ip=", a), "DISCOVER rapid=", "DISCOVER lease=100000"}[how&3]
	case 2, 3:
		if !m.offer.IsValid() {
			return
		}
		a = m.offer
		line = fmt.Sprint("REQUEST ip=", a, server)
	case 4:
		line = fmt.Sprint("REQUEST ip=", a, server)
	case 5:
		line = fmt.Sprint("REQUEST ip=", a)
	case 6, 7:
		line = fmt.Sprint("REQUEST ciaddr=", a, " src=", a, " dst=10.67.0.2")
	case 8:
		line = fmt.Sprint("REQUEST ciaddr=", a, " src=", a)
	case 9:
		line = fmt.Sprint("RELEASE ciaddr=", a, " src=", a, server)
	case 10:
		line = fmt.Sprint("DECLINE ip=", a, server)
	case 11:
		line = "BOOTP"
	default:
		s.happen(what%16, who, how, m, a)
		return
	}
	if s.trouble--; s.trouble == 0 {
		for _, line := range []string{"quorum there", "anchor there", "touch there"} {
			s.do(strings.Fields(line))
		}
	}
	s.xid++
	s.hears(m, a, fmt.Sprintf("%s client=%d xid=%d%s", line, n+1, s.xid, m.shows[m.face%len(m.shows)]), how)
}

// happen runs a step that is not a message.
func (s *story) happen(what, who, how byte, m *machine, a netip.Addr) {
	before := s.leases()
	switch what {
	case 12:
		d := time.Second << (how % 16) // up to nine hours
		s.say("%v pass", d)
		s.pass(d)
		s.Apply(storage.Tick{})
	case 13:
		line := []string{
			"quorum lost", "quorum late", "quorum unknown", "anchor lost", "touch lost",
		}[how%5]
		s.say("%s, for a while", line)
		s.do(strings.Fields(line))
		s.trouble = 1 + int(how>>4)
	case 14:
		s.say("the node begins anew, machine %x speaks otherwise", m.hw)
		s.restart()
		m.face++
		if len(m.shows) > 1 {
			clear(m.holds) // The previous boot stage has stopped.
		}
	case 15:
		s.operate(who, how, a)
		if how%4 < 2 { // An operator can end quarantines.
			return
		}
	}
	s.compare(before)
}

// operate runs an operator's command. None of these commands asserts that a device is gone.
func (s *story) operate(who, how byte, a netip.Addr) {
	var c storage.Command
	switch how % 4 {
	case 0:
		c = storage.ClearDeclined{}
	case 1:
		c = storage.DeleteLease{Addr: a}
	case 2:
		c = storage.ReleaseLease{Addr: a}
	case 3:
		all := storyConfigs()
		text := all[int(who)%len(all)]
		next, problems := configfile.Decode("story", []byte(text), classify.Check)
		if len(problems) > 0 {
			s.t.Fatal(problems)
		}
		c = storage.SetConfig{Expected: storage.ViewOf(s.State).Revision(), Config: next}
	}
	s.say("%+v: %d", c, s.Apply(c).Refusal)
}

// hears delivers a message of m for address a to the node and, depending on how, also to a freshly started
// node. m receives the answers unless they are lost.
func (s *story) hears(m *machine, a netip.Addr, line string, how byte) {
	sent, before, index := s.At, s.leases(), s.Index
	if how&0x3c == 0x3c {
		s.do([]string{"age", "11s"})
	}
	old := s.age > 0
	var given []netip.Addr
	for n := range 1 + int(how>>6&1) {
		if n > 0 {
			s.restart() // Another node that has the same state.
		}
		came := s.hear(strings.Fields(line))
		s.say("%d: %s\n%s", sent, line, came)
		if old {
			if s.sent != nil || s.Index != index {
				s.t.Error("P11: a message of 11 s ago was answered or proposed")
			}
			break
		}
		if q, err := wire4.ParseReply(s.sent); err == nil && how&0x80 == 0 {
			given = append(given, s.answered4(m, a, &q, sent, before, index)...)
		}
		s.compare(before)
	}
	if len(given) == 2 && given[0] != given[1] {
		s.t.Errorf("P12: one message was heard twice, and %v and %v were given", given[0], given[1])
	}
	if strings.HasPrefix(line, "RELEASE") && how&2 == 0 || strings.HasPrefix(line, "DECLINE") { // Otherwise it was forged.
		delete(m.holds, a)
	}
}

// answered4 delivers to m the answer to a message that it sent at the given time, and returns the address
// that it got.
func (s *story) answered4(m *machine, a netip.Addr, q *dhcp4.Query, sent lease.Instant, before map[netip.Addr]lease.Lease,
	index uint64,
) []netip.Addr {
	switch q.Type {
	case dhcp4.OfferMsg:
		m.offer = q.YIAddr
		return nil
	case dhcp4.NAK:
		if s.Index == index {
			s.t.Errorf("P13: %v was denied without a word of the log", a)
		}
		why, _ := q.Options.Get(56)
		moved := strings.Contains(string(why), "new reservation") // V4-158: the client must restart to get its reservation.
		moved = moved || s.movesAtBoot()
		if l := before[a]; !moved && l.CHAddr == m.hw && l.Status == lease.Bound && l.Reusable > s.At && m.holds[a] > s.At {
			s.t.Errorf("P13: %v was denied to its holder, who has it until %d", a, m.holds[a])
		}
		delete(m.holds, a)
		return nil
	}
	told := lease.Infinite // BOOTP
	if b, ok := q.Options.Get(51); ok {
		told = lease.Seconds(binary.BigEndian.Uint32(b))
	}
	until := sent.Add(told)
	l, _ := storage.ViewOf(s.State).Lease(q.YIAddr)
	if l.Status != lease.Bound || l.CHAddr != m.hw || l.Booked < until {
		s.t.Errorf("P2: %v was given until %d, and the log says %+v", q.YIAddr, until, l)
	}
	if told != lease.Infinite {
		until += lease.Instant(told / 200)
	}
	m.holds[q.YIAddr] = max(m.holds[q.YIAddr], until)
	for _, other := range s.machines {
		if other != m && other.holds[q.YIAddr] > s.At {
			s.t.Errorf("P1: %v is used by %x until %d, and by %x until %d", q.YIAddr, other.hw, other.holds[q.YIAddr], m.hw,
				until)
		}
	}
	return []netip.Addr{q.YIAddr}
}

// movesAtBoot reports whether the last proposal was for a client that boots, and that would be offered another
// address even if it asked for its own (V4-146).
func (s *story) movesAtBoot() bool {
	b, _ := s.proposed.(storage.Bind)
	if b.Mode != storage.InitReboot {
		return false
	}
	a, refusal := storage.ViewOf(s.State).Suitable(b.Client, b.Link, b.Addr, nil, nil)
	return refusal == storage.Granted && a != b.Addr
}

func (s *story) leases() map[netip.Addr]lease.Lease {
	out := map[netip.Addr]lease.Lease{}
	for l := range storage.ViewOf(s.State).Leases(netip.Addr{}) {
		out[l.Addr] = l
	}
	return out
}

// compare checks the changes since before against the guarantees of the log.
func (s *story) compare(before map[netip.Addr]lease.Lease) {
	for _, err := range storage.Check(s.State) {
		s.t.Error(err)
	}
	v := storage.ViewOf(s.State)
	now := v.Clock()
	for a, old := range before {
		l, ok := v.Lease(a)
		switch {
		case !ok && old.FreeFrom() > now && old.Booked > 0:
			s.t.Errorf("P3: forgotten at %d: %+v", now, old)
		case !ok:
		case l.Booked < old.Booked || l.Reusable < old.Reusable:
			s.t.Errorf("P3: from %+v to %+v", old, l)
		case old.Reusable > now && l.Client != old.Client && l.CHAddr != old.CHAddr:
			s.t.Errorf("P6: at %d from %+v to %+v", now, old, l)
		case old.Status == lease.Declined && l.Status != lease.Declined &&
			(old.Withheld > now || old.FreeFrom() > now && l.Client != old.Client && l.CHAddr != old.CHAddr):
			s.t.Errorf("P7: at %d from %+v to %+v", now, old, l)
		}
	}
	for a, l := range s.leases() {
		sub, ok := v.Config().SubnetOf(a)
		if !ok {
			continue
		}
		r, reserved := sub.ReservationAt(a)
		if reserved && l.Booked > before[a].Booked && !slices.Contains(r.Keys, l.Hardware()) {
			s.t.Errorf("P5: reserved, and booked for another: %+v, was %+v", l, before[a])
		}
	}
}
