package coverage

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp"
)

// leaf is a relay agent, with the nodes to which it sends.
type leaf struct {
	relay, source string
	nodes         []int
}

// boot lets the leaves forward two messages of a client at the same time.
func (s *scene) boot(client string, xid uint32, leaves ...leaf) {
	for _, purpose := range []dhcp.Purpose{dhcp.Discover, dhcp.Request} {
		s.now = s.now.Add(10 * time.Millisecond)
		for _, l := range leaves {
			g := dhcp.PacketSummary{Client: []byte(client), XID: xid, Purpose: purpose, Relay: addr(l.relay)}
			for _, i := range l.nodes {
				in := s.hosts[i].Attached[0]
				in.Src = netip.AddrPortFrom(addr(l.source), 67)
				in.Dst = s.hosts[i].Addresses[0]
				if g.Relay.Is6() {
					in.Dst = addr("ff05::1:3")
				}
				noteServed(s.tables[i], in, g, s.now)
			}
		}
	}
}

// boots lets n clients boot behind the leaves, with pauses.
func (s *scene) boots(n int, leaves ...leaf) {
	for range n {
		s.now = s.now.Add(2 * time.Second)
		s.boot(fmt.Sprint(s.now.Unix()), uint32(s.now.Unix()), leaves...)
	}
}

// downgrade replaces the table of a node by one from the file that release 0.8.0 would have written.
func (s *scene) downgrade(t *testing.T, i int) {
	t.Helper()
	content := saved{Entries: s.tables[i].list(time.Time{}, s.now), Missed: s.tables[i].misses(s.now)}
	text := strings.NewReplacer(`"Sender"`, `"Unknown"`, `"Exchange`, `"Unknown`).Replace(string(content.encode()))
	var old saved
	if err := json.Unmarshal([]byte(text), &old); err != nil {
		t.Fatal(err)
	}
	s.now = s.now.Add(2 * time.Second)
	s.tables[i] = NewTable(s.tables[i].config, s.now)
	s.tables[i].restore(&old)
}

func TestSegments_Leaves(t *testing.T) {
	const link = "2001:db8:70::1"
	for _, family := range []struct {
		a, b leaf
		both string
	}{
		{leaf{"10.70.0.1", "10.70.0.1", []int{1, 3}}, leaf{"10.70.0.2", "10.70.0.2", []int{2}}, "10.70.0.1 10.70.0.2"},
		{leaf{link, "2001:db8:f::1", []int{1, 3}}, leaf{link, "2001:db8:f::2", []int{2}}, link},
	} {
		a, b := family.a, family.b
		apart := fmt.Sprintf("[%s] [1 3] []; [%s] [2] []", a.source, b.source)
		pair := "[" + family.both + "] [1 2 3] []"
		for name, tt := range map[string]struct {
			play func(*scene)
			want string
		}{
			"a machine moves at once": {func(s *scene) { s.boots(1); s.boot("x", 1, a); s.boot("x", 2, b) }, apart},
			"a machine with a constant XID moves": {func(s *scene) {
				s.boots(1)
				s.boot("x", 1, a)
				s.boots(1)
				s.boot("x", 1, b)
			}, apart},
			"busy racks": {func(s *scene) {
				for i := range uint32(50_000) {
					s.boot(fmt.Sprint(i), 2*i, a)
					s.boot(fmt.Sprint(i), 2*i+1, b)
				}
			}, apart},
			"a restart":     {func(s *scene) { s.boots(1, a); s.boots(1, b); s.collect(); s.restart(t, 1) }, apart},
			"a pair":        {func(s *scene) { s.boots(3, a, b) }, pair},
			"a new partner": {func(s *scene) { s.boots(2000, a); s.boots(1, a, b) }, pair},
			"the node of one partner is down": {func(s *scene) {
				s.boots(50, a, b)
				s.boots(10, a)
				s.restart(t, 2)
			}, "[" + family.both + "] [1 3] [2]"},
			"a pair was split long ago": {func(s *scene) {
				s.boots(50, a, b)
				for range 8 {
					s.now = s.now.Add(24 * time.Hour)
					s.boots(1, a)
					s.boots(1, b)
				}
			}, apart},
			"one partner has fallen silent": {func(s *scene) {
				s.boots(500, a)
				s.boots(2, a, b)
				s.collect()
				s.now = s.now.Add(24 * time.Hour)
				s.boots(10, a)
			}, "[" + family.both + "] [1 3] []"},
			"a pair with an old file": {func(s *scene) { s.boots(3, a, b); s.downgrade(t, 2) }, pair},
			"old files, and then a move": {func(s *scene) {
				s.boots(1, a)
				s.boots(1, b)
				for i := 1; i <= 3; i++ {
					s.downgrade(t, i)
				}
				s.boots(1)
				s.boot("x", 1, a)
				s.boot("x", 2, b)
			}, apart},
			"one is forgotten": {func(s *scene) {
				s.boots(1, a)
				s.boots(1, b)
				s.collect()
				for _, table := range s.tables {
					table.forget(addr(b.source), s.now.UnixMilli())
				}
			}, "[" + a.relay + "] [1 3] []"},
		} {
			s := newScene(t)
			if tt.play(s); s.String() != tt.want {
				t.Errorf("%s, %s: got %q, want %q", a.relay, name, s.String(), tt.want)
			}
		}
	}
}

// A source without a sender stands for all DHCPv6 agents of its link address.
func TestGroup_SourceWithoutSender(t *testing.T) {
	link := addr("2001:db8:70::1")
	got := group(nil, []witnessed{
		{Source: &Source{Relay: link, Sender: addr("2001:db8:f::1")}, member: 0},
		{Source: &Source{Relay: link}, member: 1},
		{Source: &Source{Relay: link, Sender: addr("2001:db8:f::2")}, member: 2},
	})
	if len(got) != 1 || len(got[0].Relays) != 1 || got[0].Relays[0] != link {
		t.Errorf("got %d segments, the first with %v, want one with %v", len(got), got[0].Relays, link)
	}
}

// The reports of a large fabric must stay small, so further DHCPv6 agents share the entry of their link address.
func TestTable_BoundsTheDHCPv6Senders(t *testing.T) {
	s := newScene(t)
	for i := range sendersMax + 100 {
		s.boot("x", 1, leaf{"2001:db8:70::1", fmt.Sprintf("2001:db8:f::%x", i), []int{1}})
	}
	if got := len(s.tables[1].entries); got != sendersMax+1 {
		t.Errorf("got %d entries, want %d", got, sendersMax+1)
	}
}
