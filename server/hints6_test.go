package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/storage"
	"port67/storage/storagetest"
)

// lengths6 has two prefixes of length 62, and one of length 52.
const lengths6 = `
subnets:
  - prefix: 2001:db8:67::/64
    pools: [{range: "2001:db8:a::/61", length: 62}, {range: "2001:db8:b::/52", length: 52}]
`

const large6 = "2001:db8:b::/52"

// prefixesIn returns the valid prefixes in a reply: those that are preferred, and the others.
func prefixesIn(r *dhcpv6.Message) (preferred, deprecated []string) {
	for _, p := range r.Options.OneIAPD().Options.Prefixes() {
		if p.PreferredLifetime > 0 {
			preferred = append(preferred, p.Prefix.String())
		} else if p.ValidLifetime > 0 {
			deprecated = append(deprecated, p.Prefix.String())
		}
	}
	return preferred, deprecated
}

func TestServe6_V6_100_RouterChangesItsHint(t *testing.T) {
	s := newSite6(t, lengths6)
	s.say(message(dhcpv6.MessageTypeSolicit, 1, pd(1, "::/52"))) // An open offer does not bind the router.
	small, _ := s.bind(1, pd(1, "::/62"))
	if !strings.HasSuffix(small[0], "/62") {
		t.Fatalf("got %v, want a /62", small)
	}
	for _, tt := range []struct {
		names []string
		want  string
	}{
		{[]string{"::/52"}, large6}, {[]string{"::/64"}, small[0]}, {[]string{"::/48"}, large6},
		{[]string{"::/62"}, small[0]}, {[]string{"2001:db8:f::/62", "::/56"}, large6},
		{[]string{small[0], "::/56"}, small[0]}, {[]string{small[0], large6, "::/56"}, large6},
	} {
		s.pass(time.Minute)
		if got, _ := s.bind(1, pd(1, tt.names...)); !slices.Equal(got, []string{tt.want}) {
			t.Errorf("with %v the router gets %v, want %s", tt.names, got, tt.want)
		}
	}
	other, _ := s.bind(2, pd(1, "::/52"))
	if len(other) != 1 || other[0] == small[0] || other[0] == large6 {
		t.Fatalf("a second router gets %v, want the last free prefix", other)
	}
	if got, _ := s.bind(2, pd(1, "::/52")); !slices.Equal(got, other) {
		t.Errorf("while no better prefix is free, the router gets %v, want %v", got, other)
	}
}

// RFC 8168 §3.2: the hint counts only if the named prefix is not available.
func TestServe6_V6_100_NamedPrefixBeforeHint(t *testing.T) {
	s := newSite6(t, lengths6)
	small, _ := s.bind(1, pd(1, "::/62"))
	s.say(message(dhcpv6.MessageTypeSolicit, 1, pd(1, "::/52"))) // The open offer does not count either.
	for _, kind := range []dhcpv6.MessageType{dhcpv6.MessageTypeSolicit, dhcpv6.MessageTypeRebind} {
		if got, _ := prefixesIn(s.say(message(kind, 1, pd(1, "::/52", small[0])))); !slices.Equal(got, small) {
			t.Errorf("%v: got %v, want %v", kind, got, small)
		}
	}
	s.pass(time.Minute)
	if got, _ := s.bind(2, pd(1, small[0], "::/52")); !slices.Equal(got, []string{large6}) {
		t.Errorf("a router that names the prefix of another gets %v, want %s", got, large6)
	}
}

// The better prefix is in the share of another node, so the log makes the offer.
func TestServe6_V6_100_HintInAnotherShare(t *testing.T) {
	s := newSite6(t, lengths6)
	s.bind(1, pd(1, "::/62"))
	if err := s.alone.Must(storage.PutNode{Node: storagetest.Member("n2", "10.67.0.3")}); err != nil {
		t.Fatal(err)
	}
	if err := s.alone.Own(func(int) storage.NodeID { return "n2" }); err != nil {
		t.Fatal(err)
	}
	if got, _ := s.bind(1, pd(1, "::/52")); !slices.Equal(got, []string{large6}) {
		t.Errorf("got %v, want %s", got, large6)
	}
}

func TestServe6_V6_100_HintInARenewal(t *testing.T) {
	s := newSite6(t, lengths6)
	small, server := s.bind(1, pd(1, "::/62"))
	large := []string{large6}
	for _, tt := range []struct{ names, preferred, deprecated []string }{
		{[]string{small[0], "::/64"}, small, nil},
		{[]string{small[0], "::/52"}, small, nil},
		{[]string{"::/52"}, large, small},
		{[]string{small[0], large6, "::/52"}, large, small},
		{[]string{small[0], large6}, large, small},
		{[]string{"::/62", small[0], large6}, small, large},
	} {
		s.pass(time.Minute)
		preferred, deprecated := prefixesIn(s.say(message(dhcpv6.MessageTypeRenew, 1, server, pd(1, tt.names...))))
		if !slices.Equal(preferred, tt.preferred) || !slices.Equal(deprecated, tt.deprecated) {
			t.Errorf("%v: got %v and deprecated %v, want %v and %v", tt.names, preferred, deprecated, tt.preferred,
				tt.deprecated)
		}
	}
	if r := s.say(message(dhcpv6.MessageTypeRebind, 2, pd(1, "::/62"))); r != nil {
		t.Errorf("V6-073: a router of another server names only a length, and gets %v", r)
	}
}

// A router keeps its prefix if it cannot have the better one, too.
func TestServe6_V6_100_HintThatCannotWin(t *testing.T) {
	for name, text := range map[string]string{
		"limit":       "classes: [{name: all, test: 'true', limit: 1}]" + lengths6,
		"reservation": lengths6 + `    reservations: [{duid: "00:03:00:01:02:67:00:00:00:01", prefix: "2001:db8:a::/62"}]`,
	} {
		s := newSite6(t, text)
		small, server := s.bind(1, pd(1, "::/62"))
		if got, _ := s.bind(1, pd(1, "::/52")); !slices.Equal(got, small) {
			t.Errorf("%s: got %v, want %v", name, got, small)
		}
		got, _ := prefixesIn(s.say(message(dhcpv6.MessageTypeRenew, 1, server, pd(1, small[0], "::/52"))))
		if !slices.Equal(got, small) {
			t.Errorf("%s: renewed as %v, want %v", name, got, small)
		}
	}
}

// A router that names nothing may have released its old prefix, which this node may not know yet.
func TestServe6_P1_NoSparePrefixForAnEmptyIA(t *testing.T) {
	s := newSite6(t, lengths6+"    early-reuse: on")
	s.bind(1, pd(1, "::/62"))
	s.pass(time.Minute)
	s.bind(1, pd(1, "::/52"))
	s.pass(time.Minute)
	preferred, deprecated := prefixesIn(s.say(message(dhcpv6.MessageTypeRebind, 1, pd(1))))
	if len(preferred) != 1 || len(deprecated) != 0 {
		t.Errorf("got %v and deprecated %v, want only the prefix that the log has granted", preferred, deprecated)
	}
}
