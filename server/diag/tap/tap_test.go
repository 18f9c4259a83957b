package tap

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
)

// discover returns a DISCOVER from a client that requests 10.67.1.5.
func discover() []byte {
	b := make([]byte, 300)
	copy(b, []byte{1, 1, 6, 0})
	copy(b[28:], "\x02\x67\x00\x00\x00\x05")
	copy(b[236:], "\x63\x82\x53\x63"+"\x35\x01\x01"+"\x3d\x03\x00ab"+"\x32\x04\x0a\x43\x01\x05"+"\xff")
	return b
}

func offer(t *testing.T) []byte {
	t.Helper()
	b, dropped := wire4.Encode(dhcp4.Message{
		Type: dhcp4.OfferMsg, YIAddr: netip.MustParseAddr("10.67.1.7"), HType: 1, HLen: 6,
	}, nil)
	if len(dropped) > 0 {
		t.Fatalf("options %v dropped", dropped)
	}
	return b
}

func TestTap_NobodyCaptures(t *testing.T) {
	var none *Tap
	tap := new(Tap)
	if none.Open() || tap.Open() || tap.Show(Message{Payload: discover()}) != nil {
		t.Error("a message is kept that nobody wants to see")
	}
	c, err := tap.Capture(Filter{})
	if err != nil || !tap.Open() {
		t.Fatalf("open: %t, %v", tap.Open(), err)
	}
	c.Close()
	c.Close()
	if tap.Open() {
		t.Error("open although nobody captures any more")
	}
}

// All matching captures get the same message, with a copy of its octets and, later, its outcome.
func TestTap_Show(t *testing.T) {
	tap := new(Tap)
	a, _ := tap.Capture(Filter{})
	b, _ := tap.Capture(Filter{Interface: "eth0"})
	c, _ := tap.Capture(Filter{Interface: "eth1"})
	payload := discover()
	shown := tap.Show(Message{Interface: "eth0", Payload: payload})
	clear(payload)
	got := <-a.Messages()
	if got != shown || got != <-b.Messages() || len(c.Messages()) != 0 || !slices.Equal(got.Payload, discover()) {
		t.Errorf("%+v, %d for another interface", got, len(c.Messages()))
	}
	if word, _ := got.Ending(); word != "" {
		t.Errorf("ended as %q before it has", word)
	}
	shown.End("offered", "A DISCOVER was answered.")
	shown.End("panicked", "")
	<-got.Ended()
	if word, meaning := got.Ending(); word != "offered" || meaning != "A DISCOVER was answered." {
		t.Errorf("ended as %q, %q", word, meaning)
	}
}

// A capture that reads nothing affects no other capture, and its dropped messages are counted.
func TestTap_DropsAndCounts(t *testing.T) {
	tap := new(Tap)
	c, _ := tap.Capture(Filter{})
	for range waitingMax + 3 {
		tap.Show(Message{Interface: "eth0", Payload: discover()})
	}
	if c.Dropped("eth0") != 3 || c.Dropped("eth1") != 0 || len(c.Messages()) != waitingMax || !c.Pressed() {
		t.Errorf("%d dropped, %d waiting, want 3 and %d", c.Dropped("eth0"), len(c.Messages()), waitingMax)
	}
}

func TestTap_SoManyAndNoMore(t *testing.T) {
	tap := new(Tap)
	first, _ := tap.Capture(Filter{})
	for range capturesMax - 1 {
		if _, err := tap.Capture(Filter{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := tap.Capture(Filter{}); !errors.Is(err, ErrTooMany) {
		t.Errorf("one too many: %v", err)
	}
	first.Close()
	if _, err := tap.Capture(Filter{}); err != nil {
		t.Errorf("in the place of one that has ended: %v", err)
	}
}

func TestFilter(t *testing.T) {
	heard := Message{
		Interface: "eth0", Payload: discover(), Src: netip.MustParseAddrPort("10.68.0.1:67"),
		Dst: netip.MustParseAddrPort("10.67.0.2:67"),
	}
	sent := Message{Interface: "eth0", Payload: offer(t), Sent: true}
	addr := netip.MustParseAddr
	for name, test := range map[string]struct {
		filter      Filter
		heard, sent bool
	}{
		"all":                {Filter{}, true, true},
		"interface":          {Filter{Interface: "eth0"}, true, true},
		"other interface":    {Filter{Interface: "eth1"}, false, false},
		"hardware":           {Filter{Hardware: []byte("\x02\x67\x00\x00\x00\x05")}, true, false},
		"client identifier":  {Filter{ClientID: []byte("\x00ab")}, true, false},
		"address asked for":  {Filter{Address: addr("10.67.1.5")}, true, false},
		"address offered":    {Filter{Address: addr("10.67.1.7")}, false, true},
		"source":             {Filter{Address: addr("10.68.0.1")}, true, false},
		"destination":        {Filter{Address: addr("10.67.0.2")}, true, false},
		"all must apply":     {Filter{ClientID: []byte("\x00ab"), Address: addr("10.67.1.7")}, false, false},
		"two that do":        {Filter{ClientID: []byte("\x00ab"), Address: addr("10.67.1.5")}, true, false},
		"another's hardware": {Filter{Hardware: []byte("\x02\x67\x00\x00\x00\x06")}, false, false},
	} {
		if got := test.filter.match(&heard); got != test.heard {
			t.Errorf("%s: DISCOVER wanted: %t", name, got)
		}
		if got := test.filter.match(&sent); got != test.sent {
			t.Errorf("%s: OFFER wanted: %t", name, got)
		}
	}
	nonsense := Message{Payload: []byte("nonsense")}
	if f := (Filter{Address: addr("10.67.1.5")}); f.match(&nonsense) {
		t.Error("nonsense names an address")
	}
}

// The client of an IPv6 message is identified from other sources.
func TestMessage_IPv6(t *testing.T) {
	const solicit = "\x01\x00\x00\x01"
	ll := "\x00\x01\x00\x0a\x00\x03\x00\x01\x02\x67\x00\x00\x00\x05"
	uuid := "\x00\x01\x00\x04\x00\x04ab"
	ia := "\x00\x03\x00\x28\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x05\x00\x18" +
		"\x20\x01\x0d\xb8\x00\x67\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07" + "\x00\x00\x00\x00\x00\x00\x00\x00"
	hw := []byte("\x02\x67\x00\x00\x00\x05")
	for name, test := range map[string]struct {
		payload  string
		hardware []byte // of the frame
		wanted   Filter
		want     bool
	}{
		"by the DUID":               {solicit + ll, nil, Filter{Hardware: hw}, true},
		"by the frame":              {solicit + uuid, hw, Filter{Hardware: hw}, true},
		"another's hardware":        {solicit + uuid, []byte("\x02\x67\x00\x00\x00\x06"), Filter{Hardware: hw}, false},
		"no hardware address":       {solicit + uuid, nil, Filter{Hardware: hw}, false},
		"the client identifier":     {solicit + uuid, nil, Filter{ClientID: []byte("\x00\x04ab")}, true},
		"an address in an IA":       {solicit + uuid + ia, nil, Filter{Address: netip.MustParseAddr("2001:db8:67::7")}, true},
		"another address":           {solicit + uuid + ia, nil, Filter{Address: netip.MustParseAddr("2001:db8:67::8")}, false},
		"the address of its sender": {solicit, nil, Filter{Address: netip.MustParseAddr("fe80::5")}, true},
	} {
		m := Message{
			Src: netip.MustParseAddrPort("[fe80::5]:546"), Dst: netip.MustParseAddrPort("[ff02::1:2]:547"),
			Payload: []byte(test.payload), Hardware: test.hardware,
		}
		if got := test.wanted.match(&m); got != test.want || m.Type() != "SOLICIT" {
			t.Errorf("%s: a %s is wanted: %t, want %t", name, m.Type(), got, test.want)
		}
	}
}
