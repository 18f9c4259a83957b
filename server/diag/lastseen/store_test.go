package lastseen

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"runtime"
	"strconv"
	"testing"
	"time"
	"unsafe"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/storage/lease"
)

var noon = time.UnixMilli(1_800_000_000_000)

// discover returns a relayed DISCOVER of client n, with the options that Windows and a switch send.
func discover(n uint32) *Message {
	b := make([]byte, 236, 400)
	copy(b, []byte{1, 1, 6, 1, 0x91, 0x5e, 0x22, 0x17})
	copy(b[24:], []byte{10, 70, 0, 1, 2, 0x67})
	binary.BigEndian.PutUint32(b[30:], n)
	name := "desktop-" + strconv.Itoa(int(n))
	b = append(append(b, 99, 130, 83, 99, 53, 1, 1, 61, 7, 1), b[28:34]...)
	b = append(append(b, 12, byte(len(name))), name...)
	b = append(b, "\x3c\x08MSFT 5.0\x37\x0e\x01\x03\x06\x0f\x1f\x21\x2b\x2c\x2e\x2f\x77\x79\xf9\xfc"+
		"\x52\x18\x01\x0ege-0/0/17.0:70\x02\x06\x02\x67\x11\x22\x33\x44\xff"...)
	return &Message{
		Time: noon.Add(time.Duration(n) * time.Millisecond), Outcome: outcome.Exhausted, Interface: "eth0",
		Src: netip.MustParseAddrPort("10.70.0.1:67"), Dst: netip.MustParseAddr("10.67.0.2"), Link: "10.70.0.0/24",
		Payload: b,
	}
}

func leased(n uint32) *Message {
	m := discover(n)
	m.Outcome, m.Leases[0] = outcome.Renewed, Lease{Addr: netip.MustParseAddr("10.70.0.9"), Time: 3600}
	return m
}

func clientOf(m *Message) Client {
	c, _ := new(Parser).parse(m)
	return c
}

func record(s *Store, m *Message) { s.Record(clientOf(m), m) }

func has(s *Store, n uint32) bool { return s.get(clientOf(discover(n)), new(Message)) }

// Whatever the sizes and the order of messages, the Store returns each client's last one unchanged, or none.
func TestStore_KeepsMessagesAsReceived(t *testing.T) {
	s, last, random := New(40), map[string]*Message{}, rand.New(rand.NewPCG(1, 2))
	for i := range 3000 {
		m := []func(uint32) *Message{discover, leased}[random.IntN(2)](random.Uint32N(60))
		m.Time = noon.Add(time.Duration(i) * 50 * time.Millisecond)
		for range random.IntN(2) * random.IntN(PayloadMax-len(m.Payload)+1) {
			m.Payload = append(m.Payload, byte(random.IntN(1+i%4)))
		}
		record(s, m)
		last[m.Details().Hardware] = m
		var got Message
		if !s.get(clientOf(m), &got) || !reflect.DeepEqual(&got, m) {
			t.Fatalf("message %d: got %v, want %v", i, got, m)
		}
	}
	n := 0
	for m := range s.All() {
		if n++; !reflect.DeepEqual(m, last[m.Details().Hardware]) {
			t.Errorf("%v is not the last message of its client", m)
		}
	}
	if n < 10 || n > 40 {
		t.Errorf("%d messages in 40 slots", n)
	}
}

// A flood of forged clients displaces at most a quarter of the others, even if each message arrives twice.
func TestStore_Flood(t *testing.T) {
	s := New(100)
	for n := range uint32(100) {
		m := leased(n)
		if n%2 == 0 { // A client without an address that retransmits.
			m = discover(n)
			record(s, m)
			m.Time = m.Time.Add(4 * time.Second)
		}
		record(s, m)
	}
	for n := range uint32(2000) {
		record(s, discover(1000+n/2))
	}
	for n := range uint32(100) {
		if want := n >= 25; has(s, n) != want {
			t.Errorf("client %d is remembered: %t, want %t", n, !want, want)
		}
	}
	if !has(s, 1999) {
		t.Error("the newest client is not remembered")
	}
}

func TestStore_Cost(t *testing.T) {
	if size := unsafe.Sizeof(slot{}) + unsafe.Sizeof(int32(0)); size != ClientSize {
		t.Errorf("%d bytes for each client, want %d", size, ClientSize)
	}
	s, m := New(100), discover(1)
	c := clientOf(m)
	if n := testing.AllocsPerRun(300, func() { c.id[6]++; s.Record(c, m) }); n != 0 {
		t.Errorf("%v allocations for each message, want 0", n)
	}
}

func TestFind(t *testing.T) {
	s := New(2000)
	for n := range uint32(1500) {
		record(s, leased(n))
	}
	d := discover(14).Details()
	for _, tt := range []struct {
		q    Query
		want int
	}{
		{Query{Words: []string{"desktop-14"}}, 1}, // It is also a part of newer names.
		{Query{Words: []string{"desktop-14.example.org"}}, 1},
		{Query{Words: []string{"top-149"}}, 11},
		{Query{Words: []string{"ge-0/0/17.0:70"}}, foundMax},
		{Query{Hardware: []string{d.Hardware}}, 1},
		{Query{Clients: []lease.Key{d.Client}}, 1},
		{Query{Holders: []Holder{{d.Client, d.Hardware}}, Renewals: true}, 1},
		{Query{Holders: []Holder{{d.Client, "another"}}}, 0},
		{Query{}, 0},
	} {
		if got := s.Find(&tt.q); len(got) != tt.want {
			t.Errorf("%+v: %d messages, want %d", tt.q, len(got), tt.want)
		}
	}
}

func TestSupersedes(t *testing.T) {
	message := func(kind byte, after time.Duration, given bool) *Message {
		m := map[bool]func(uint32) *Message{false: discover, true: leased}[given](1)
		m.Payload[242], m.Time = kind, noon.Add(after)
		return m
	}
	for name, pair := range map[string][2]*Message{
		"a newer message":               {message(1, time.Minute, false), message(3, 0, true)},
		"the REQUEST of a transaction":  {message(3, 0, false), message(1, time.Millisecond, true)},
		"the node that gave the answer": {message(1, 0, true), message(1, time.Millisecond, false)},
	} {
		if !pair[0].Supersedes(pair[1]) || pair[1].Supersedes(pair[0]) {
			t.Errorf("%s does not take precedence", name)
		}
	}
}

// A damaged file yields the messages in front of the damage, and never a wrong one.
func TestLoad(t *testing.T) {
	s := New(3)
	for _, n := range []uint32{3, 1, 2} {
		record(s, leased(n))
	}
	var file bytes.Buffer
	s.Save(&file)
	again := New(3)
	if err := again.Load(bytes.NewReader(file.Bytes())); err != nil {
		t.Fatal(err)
	}
	if record(again, leased(4)); has(again, 1) || !has(again, 2) || !has(again, 3) {
		t.Error("after Load, the Store does not forget the oldest message first")
	}
	for i := range file.Len() {
		b, part := bytes.Clone(file.Bytes()), New(3)
		b[i] ^= 0x10
		if err := part.Load(bytes.NewReader(b)); !errors.Is(err, ErrDamaged) {
			t.Fatalf("byte %d changed: %v", i, err)
		}
		for m := range part.All() {
			if !reflect.DeepEqual(m, leased(uint32(m.Payload[33]))) {
				t.Fatalf("byte %d changed: %v", i, m)
			}
		}
		if i == file.Len()-1 && (!has(part, 3) || !has(part, 1)) {
			t.Error("the messages in front of the damage are lost")
		}
	}
}

func TestDecode_CorrectsForTheOtherClock(t *testing.T) {
	got, err := Decode(Encode([]Message{*discover(0)}, noon.Add(time.Minute)), noon.Add(time.Hour))
	if err != nil || len(got) != 1 || !got[0].Time.Equal(noon.Add(59*time.Minute)) {
		t.Errorf("%v, %v; want a message that is one minute old", got, err)
	}
}

// The ACK that follows a late OFFER is prompt, and must not hide why this node has the client.
func TestStore_KeepsTheTurnOfTheOffer(t *testing.T) {
	s := New(10)
	for i, step := range []struct {
		outcome    outcome.Outcome
		second     time.Duration
		turn, want turn.Reason
	}{
		{outcome.Offered, 0, turn.Behind, turn.Behind},
		{outcome.Acknowledged, 1, turn.IsFirst, turn.Behind},
		{outcome.Acknowledged, 2, turn.Private, turn.Private},
		{outcome.Offered, 3, turn.Behind, turn.Behind},
		{outcome.Acknowledged, 3600, turn.Private, turn.Private},
	} {
		m := discover(1)
		m.Time, m.Outcome, m.Turn = noon.Add(step.second*time.Second), step.outcome, step.turn
		record(s, m)
		if got := s.slots[s.find(s.keyOf(clientOf(m)))].turn; got != step.want {
			t.Errorf("message %d: %q, want %q", i, got, step.want)
		}
	}
}

func TestDecode_WithAndWithoutTheTurn(t *testing.T) {
	m := discover(0)
	m.Turn = turn.Behind
	b := Encode([]Message{*m}, noon)
	// Release 0.5.0 ends its records before the three bytes of this field.
	old := bytes.Clone(b[len(header) : len(b)-3])
	binary.BigEndian.PutUint16(old, uint16(len(old)-recordHeadLen))
	binary.BigEndian.PutUint32(old[2:], crc32.ChecksumIEEE(old[recordHeadLen:]))
	got, err := Decode(append(b, old...), noon)
	if err != nil || len(got) != 2 || got[0].Turn != turn.Behind || got[1].Turn != 0 {
		t.Errorf("%v, %v; want the turn only in the first of two messages", got, err)
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(discover(1).appendCompact(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var m Message
		if m.expand(b) {
			m.Details()
		}
		if got, ok := unpack(nil, pack(nil, b)); len(b) <= PayloadMax && (!ok || !bytes.Equal(got, b)) {
			t.Errorf("%x becomes %x", b, got)
		}
	})
}

// BenchmarkStore measures a full Store of the default size.
func BenchmarkStore(b *testing.B) {
	heap := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	before, s := heap(), New(ClientsDefault)
	for n := range uint32(ClientsDefault) {
		record(s, leased(n))
	}
	size := float64(heap()-before) / ClientsDefault
	var file bytes.Buffer
	b.Run("save", func(b *testing.B) {
		for b.Loop() {
			file.Reset()
			s.Save(&file)
		}
		b.ReportMetric(size, "memory-B/client")
		b.ReportMetric(float64(file.Len())/ClientsDefault, "file-B/client")
	})
	b.Run("load", func(b *testing.B) {
		for b.Loop() {
			New(ClientsDefault).Load(bytes.NewReader(file.Bytes()))
		}
	})
	b.Run("search", func(b *testing.B) {
		for b.Loop() {
			s.Find(&Query{Words: []string{"top-4711"}})
		}
	})
	for _, tt := range []struct {
		name    string
		clients uint32
	}{{"record", ClientsDefault}, {"flood", 1 << 31}} {
		b.Run(tt.name, func(b *testing.B) {
			m := discover(0)
			c := clientOf(m)
			b.ReportAllocs()
			for n := uint32(0); b.Loop(); n++ {
				binary.BigEndian.PutUint32(c.hardware[2:], n%tt.clients)
				binary.BigEndian.PutUint32(c.id[3:], n%tt.clients)
				s.Record(c, m)
			}
		})
	}
}

func TestStore_ForgetsStaleNewcomersFirst(t *testing.T) {
	s := New(20)
	record(s, discover(99))
	for n := range uint32(20) {
		m := leased(n)
		m.Time = m.Time.AddDate(0, 1, 0)
		record(s, m)
	}
	if has(s, 99) || !has(s, 0) {
		t.Errorf("has last month's newcomer: %t, and the first holder: %t; want only the holder", has(s, 99), has(s, 0))
	}
}
