package noquorum_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/lease"
	"port67/storage/noquorum"
	"port67/storage/reservation"
	"port67/test/bulk"
)

// randomCards returns a command that reserves address for one card or two, or gives one of their identifiers
// to another reservation.
func (s site) randomCards(chance *rand.Rand) storage.Command {
	pick := func(of ...string) string { return of[chance.IntN(len(of))] }
	const one, two = "02:67:00:00:00:01", "02:67:00:00:00:02"
	switch chance.IntN(4) {
	case 0:
		return s.randomChange(chance)
	case 1:
		r, _ := s.view().Reservations().At(address.Next())
		return elsewhere(reservation.Record{Number: r.Number, Hardware: [][]byte{card(byte(1 + chance.IntN(2)))}})
	}
	var lists [2]string // global, and in the subnet
	lists[chance.IntN(2)] += "{address: 10.67.1.1, hardware: [" + pick(one, one+", "+two, two+", "+one) + "]}, "
	lists[chance.IntN(2)] += pick("", "{address: 10.67.1.3, client-id: '01:"+pick(one, two)+"'}")
	order := pick("", "reservation-identifiers: [hardware, client-id]\n")
	return s.set(order+"reservations: ["+lists[0]+"]", on+", reservations: ["+lists[1]+"]")
}

// A node without a quorum also serves some identities that the log has never granted the address to. If a change
// separates one of them, the log must give the address to nobody.
func TestWait_P1_NoChangeSeparatesAClientThatNeverHadTheAddress(t *testing.T) {
	second := firmware(client(2))
	second.Key = lease.ClientIDKey(append([]byte{1}, card(2)...))
	clients, separated := append(cardClients(), client(2), second, firmware(client(1)), firmware(usual())), 0
	for seed := range bulk.Size[uint64](800, 40) {
		s, chance, had := newSite(t, on), rand.New(rand.NewPCG(seed, 67)), map[lease.Key]bool{}
		step := func() {
			if c := clients[chance.IntN(len(clients))]; chance.IntN(2) == 0 && s.Must(boots(c)) == nil {
				had[c.Key] = true
			}
			s.Apply(s.randomCards(chance))
			s.Pass(1000 * time.Hour)
			s.must(s.Must(storage.Tick{}))
		}
		for range 3 {
			step()
			s.must(s.Must(storage.EndWaits{Through: s.view().Waits().Open()}))
		}
		step()
		lone := s.copyOf("n1", 0)
		for i := 0; lone.Serves(address) && i < 4; i++ {
			step()
			for _, c := range clients {
				if l, ok := lone.Grant(c, link, 0); ok && l.Addr == address && !had[c.Key] && !s.matches(c) {
					separated++
					s.nobodyGets(clients, fmt.Sprintf("seed %d, n1 serves %v", seed, c.Key))
				}
			}
		}
	}
	if least := bulk.Size(100, 1); separated < least {
		t.Errorf("got %d separations, want at least %d", separated, least)
	}
}

// matches reports whether address is reserved for c.
func (s site) matches(c *storage.Client) bool {
	conf := s.view().Config()
	on, _ := conf.Link(link)
	r, ok := on.ReservationFor(new(conf.IdentityOf(c.Key, lease.HardwareKey(1, []byte(c.CHAddr)), "", nil)))
	return ok && r.Address == address
}

func (s site) nobodyGets(clients []*storage.Client, when string) {
	s.t.Helper()
	gets := func(c *storage.Client) bool { return s.view().Outlook(boots(c)).Refusal == storage.Granted }
	if i := slices.IndexFunc(clients, gets); i >= 0 {
		s.t.Errorf("%s: the log gives the address to %v", when, clients[i].Key)
	}
}

func TestGrant_TheFirstCardAfterTheHolderHasLeft(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), bind(1), boots(guest()), byID(guest())))
	s.must(s.Must(storage.EndWaits{Through: s.view().Waits().Open()}))
	s.Pass(1000 * time.Hour)
	s.gets(1, true, "after the wait")
	s.serves(client(1), true, "the host")
}

func TestWait_NotForTheImportOfAFirstLease(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1)))
	before := noquorum.Changes(s.view())
	s.must(s.Must(storage.TakeLease{Client: *guest(), Addr: address, Left: 600}))
	if waits := s.view().Waits().All(); len(waits) > 0 {
		t.Errorf("got %v, want no wait", waits)
	}
	if noquorum.Changes(s.view()) == before {
		t.Error("no checkpoint would prove the imported identity to a restarted node")
	}
}

// global returns the command for a configuration in which address has a global reservation.
func (s site) global(identifiers string) storage.SetConfig {
	return s.set("reservations: [{address: 10.67.1.1, "+identifiers+"}]", on)
}

func byFirstCard() storage.ChangeReservations {
	return elsewhere(reservation.Record{Hardware: [][]byte{card(1)}})
}

const secondCard = "hardware: 02:67:00:00:00:02"

// The log cannot know that the client with the identifier is on card 1.
func TestWait_P1_AHolderWithAnUnknownCardMayBeOutranked(t *testing.T) {
	for name, tt := range map[string]struct {
		top, subnet string
		gets        bool
	}{
		"global":          {"reservations: [LIST]", "", false},
		"cards first":     {"reservation-identifiers: [hardware, client-id]", "LIST", false},
		"the usual order": {"", "LIST", true},
	} {
		s := newSite(t, on)
		set := func(more string) storage.SetConfig {
			fill := strings.NewReplacer("LIST", "{address: 10.67.1.1, client-id: 'text:a'"+more+"}").Replace
			return s.set(fill(tt.top), on+", reservations: ["+fill(tt.subnet)+"]")
		}
		s.must(s.Must(set(""), byFirstCard()))
		s.must(s.Must(set(", " + secondCard)))
		s.gets(2, tt.gets, name)
	}
}

func TestWait_P1_ADUIDOutranksAListedIdentifier(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.global(fmt.Sprintf("client-id: '%x', %s", guest().Key.Identifier(), secondCard))))
	s.must(s.Must(boots(guest()), bind(2), elsewhere(reservation.Record{DUID: [][]byte{[]byte(guestDUID)}})))
	s.Pass(1000 * time.Hour)
	s.gets(2, false, "a node may serve the guest")
}

func TestWait_NotForACardThatWasAlwaysOutranked(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(byFirstCard(), s.global("hardware: 02:67:00:00:00:01")))
	s.must(s.Must(s.global("hardware: [02:67:00:00:00:02, 02:67:00:00:00:01]")))
	s.gets(2, true, "a card was added")
}

// separatedBy returns the addresses whose pinned clients a new reservation would make separate clients.
func (s *site) separatedBy(r reservation.Record) []netip.Addr {
	v := s.view()
	next, concerned := v.Planned([]storage.ReservationChange{{Record: r}})
	return slices.DeleteFunc(concerned, func(a netip.Addr) bool { return !v.EffectOf(next, a).Separates })
}

func TestSeparated_ByTheCardOfAnEarlierGrantee(t *testing.T) {
	s, second := newSite(t, on), sending("\x00b")
	second.CHAddr = string(card(2))
	s.must(s.Must(s.global("client-id: ['text:a', 'text:b']"), boots(sending("\x00a")), boots(second)))
	if got := s.separatedBy(byFirstCard().Changes[0].Record); !slices.Contains(got, address) {
		t.Errorf("got %v, want %v", got, address)
	}
}

func TestSeparated_NotIfTheOnlyHolderKeepsItsReservation(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), boots(usual())))
	r, _ := s.view().Reservations().At(address)
	r.Hardware, r.ClientID = nil, [][]byte{usual().Key.Identifier()}
	if got := s.separatedBy(r); len(got) > 0 {
		t.Errorf("got %v, want nothing", got)
	}
}
