package dhcp4

import (
	"bytes"
	"testing"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// TestQuery_W_024_Firmware: how firmware identifies itself.
func TestQuery_W_024_Firmware(t *testing.T) {
	for _, tt := range []struct {
		name string
		q    *Query
		want bool
	}{
		{"system", query(Discover, 1, with(opt4.VendorClass, "MSFT 5.0")), false},
		{"nothing", query(Discover, 1), false},
		{"PXE", query(Discover, 1, with(opt4.VendorClass, "PXEClient:Arch:00000:UNDI:002001")), true},
		{"HTTP boot", query(Request, 1, with(opt4.VendorClass, "HTTPClient:Arch:00016")), true},
		{"iPXE", query(Discover, 1, with(opt4.UserClass, "iPXE")), true},
		{"iPXE as RFC 3004 has it", query(Discover, 1, with(opt4.UserClass, "\x04iPXE")), true},
		{"another user class", query(Discover, 1, with(opt4.UserClass, "iPXE-like")), false},
		{"BOOTP has no firmware's lease", query(0, 1, with(opt4.VendorClass, "PXEClient")), false},
	} {
		if got := tt.q.client("k", nil).Firmware; got != tt.want {
			t.Errorf("%s: %t, want %t", tt.name, got, tt.want)
		}
	}
}

// identified returns a message of a client with the identifier id.
func identified(kind MessageType, n byte, id ...byte) *Query {
	return query(kind, n, with(opt4.ClientID, id))
}

// TestExchange_W_024_V4_082: a booting machine has one address, and each REQUEST gets the address of its
// OFFER.
func TestExchange_W_024_V4_082(t *testing.T) {
	c := testConfig()
	c.KeepExpiry = ptr(true)
	w := newWorld(t, c)
	rom := func(kind MessageType, o ...Option) *Query {
		return query(kind, 1, append(o, with(opt4.VendorClass, "PXEClient"), with(opt4.ClientID, []byte{0, 1, 2, 3}))...)
	}
	offer, ack := dora(t, w, rom(Discover), heard("", ""))
	if offer.YIAddr != ack.YIAddr {
		t.Fatalf("offered %v, then %v", offer.YIAddr, ack.YIAddr)
	}
	w.advance(1000)
	system := identified(Discover, 1, 255, 1, 2, 3)
	offer, again := dora(t, w, system, heard("", ""))
	if again.YIAddr != ack.YIAddr {
		t.Errorf("the system has %v, its firmware had %v", again.YIAddr, ack.YIAddr)
	}
	if told, want := offer.option(opt4.LeaseTime), again.option(opt4.LeaseTime); !bytes.Equal(told, want) {
		t.Errorf("V4-067: lease time %x in the OFFER, %x in the ACK", told, want)
	}
}

// TestExchange_V4_085_W_040_Clones: if equal identifiers are distinguished by hardware address, each clone
// gets its own offer, can release its own lease, and is recognised as its holder.
func TestExchange_V4_085_W_040_Clones(t *testing.T) {
	c := testConfig()
	c.Identity.Match = config.MatchBoth
	w := newWorld(t, c)
	id := []byte{255, 'v', 'm'}
	_, one := dora(t, w, identified(Discover, 1, id...), heard("", ""))
	_, two := dora(t, w, identified(Discover, 2, id...), heard("", ""))
	if one.YIAddr == two.YIAddr {
		t.Fatalf("P1: both clones have %v", one.YIAddr)
	}
	renews := func(n byte, a string) answer {
		return w.exchange(identified(Request, n, id...).from("", a), heard(a, "10.67.0.2"))
	}
	if a := renews(1, one.YIAddr.String()); a.msg.Type != ACK || a.d.Proposal.Command != nil {
		t.Errorf("the holder's renewal: %v, want it answered here", a)
	}
	if a := renews(2, one.YIAddr.String()); a.msg.Type == ACK || !a.d.Proposal.Stranger {
		t.Errorf("the other clone's renewal of it: %v, want a stranger's", a)
	}
	if a := w.exchange(identified(Release, 2, id...).from("", one.YIAddr.String()),
		heard(one.YIAddr.String(), "10.67.0.2")); a.why != outcome.NotHolder {
		t.Errorf("the other clone's release of it: %v, want it dropped", a)
	}
	if a := w.exchange(identified(Release, 1, id...).from("", one.YIAddr.String()),
		heard(one.YIAddr.String(), "10.67.0.2")); a.why != 0 {
		t.Errorf("the holder's release: %v", a)
	}
}

// TestQuery_V4_085_Holder: the key under which a node keeps offers depends on how clients are matched.
func TestQuery_V4_085_Holder(t *testing.T) {
	q, other := identified(Discover, 1, 1, 2, 3), identified(Discover, 2, 1, 2, 3)
	k, _ := q.ClientKey()
	hw := lease.HardwareKey(1, mac(1))
	for m, want := range map[config.Match]lease.Key{
		config.MatchStrict: k, config.MatchHardwareToo: k, config.MatchHardware: hw, config.MatchBoth: k.On(1, mac(1)),
	} {
		if got := q.holder(k, m); got != want {
			t.Errorf("%s: %q, want %q", m, got, want)
		}
	}
	if q.holder(k, config.MatchBoth) == other.holder(k, config.MatchBoth) {
		t.Error("two machines with one identifier are one")
	}
	bare := identified(Discover, 1, 1, 2, 3)
	bare.HLen = 0
	if got := bare.holder(k, config.MatchHardware); got != k {
		t.Errorf("without a hardware address: %q", got)
	}
}

// With match mac, a client may release an address that it got under another identifier.
func TestExchange_V4_082_Mac(t *testing.T) {
	c := testConfig()
	c.Identity.Match = config.MatchHardware
	w := newWorld(t, c)
	_, first := dora(t, w, identified(Discover, 1, 1, 2, 3), heard("", ""))
	a := first.YIAddr.String()
	other := identified(Request, 1, 9, 9, 9).from("", a)
	if got := w.exchange(other, heard(a, "10.67.0.2")); got.msg.Type != ACK || got.d.Proposal.Command == nil {
		t.Errorf("renewal under another identifier: %v, want an ACK from the log", got)
	}
	got := w.exchange(identified(Release, 1, 9, 9, 9).from("", a), heard(a, "10.67.0.2"))
	if _, ok := got.d.Proposal.Command.(storage.Release); !ok || got.why != 0 {
		t.Errorf("release under another identifier: %v", got)
	}
}

// TestExchange_V4_007_P1_NoHardwareAddress: firmware without a hardware address hands its lease to nobody.
func TestExchange_V4_007_P1_NoHardwareAddress(t *testing.T) {
	for _, octet := range []byte{0, 0xff} {
		w := newWorld(t, testConfig())
		blank := func(o ...Option) *Query {
			q := query(Discover, 1, o...)
			copy(q.CHAddr[:], bytes.Repeat([]byte{octet}, 6))
			return q
		}
		_, first := dora(t, w, blank(with(opt4.ClientID, []byte{0, 1}), with(opt4.VendorClass, "PXEClient")), heard("", ""))
		_, second := dora(t, w, blank(with(opt4.ClientID, []byte{0, 2})), heard("", ""))
		if first.YIAddr == second.YIAddr {
			t.Errorf("two machines with a hardware address of %#x have %v", octet, first.YIAddr)
		}
		if key, ok := blank().ClientKey(); ok {
			t.Errorf("a client without an identifier is identified as %v", key)
		}
		if key, ok := blank(with(opt4.ClientID, append([]byte{1}, bytes.Repeat([]byte{octet}, 6)...))).ClientKey(); ok {
			t.Errorf("a client whose identifier repeats that hardware address is identified as %v", key)
		}
	}
}

// A device that omits its identifier only when it renews keeps its address. Its card gains nothing else.
func TestExchange_V4_082_RenewalWithoutIdentifier(t *testing.T) {
	w := newWorld(t, testConfig())
	_, ack := dora(t, w, identified(Discover, 1, 255, 'h', 'o', 's', 't'), heard("", ""))
	a := ack.YIAddr.String()
	holder := w.lease(a).Client
	for _, to := range []string{"10.67.0.2", ""} {
		w.advance(3000)
		got := w.exchange(query(Request, 1).from("", a), heard(a, to))
		if got.msg.Type != ACK || got.msg.option(opt4.ClientID) != nil {
			t.Errorf("sent to %q: got %v, want an ACK without an identifier", to, got)
		}
	}
	if l := w.lease(a); l.Client != holder || l.Varies || l.Earlier != "" {
		t.Errorf("got %+v, want the unmarked lease of %v", l, holder)
	}
	if got := w.exchange(query(Request, 2).from("", a), heard(a, "10.67.0.2")); got.msg.Type == ACK {
		t.Errorf("another card: got %v, want no ACK", got)
	}
	if got := w.exchange(query(Request, 1, with(opt4.RequestedAddress, ip(a))), heard("", "")); got.msg.Type == ACK {
		t.Errorf("a boot from the same card: got %v, want no ACK", got)
	}
	if _, other := dora(t, w, query(Discover, 1), heard("", "")); other.YIAddr == ack.YIAddr {
		t.Errorf("P1: a host that shares the card gets %s, too", a)
	}
	w.advance(86400)
	if got := w.exchange(query(Request, 1).from("", a), heard(a, "10.67.0.2")); got.msg.Type == ACK {
		t.Errorf("after the end of the lease: got %v, want no ACK", got)
	}
}
