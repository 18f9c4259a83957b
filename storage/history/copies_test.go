package history

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

const racks = `subnets:
  - {prefix: 10.67.1.0/24, pools: [10.67.1.5-10.67.1.99]}
  - prefix: 2001:db8:67::/64
    pools: [2001:db8:67::5-2001:db8:67::99, {range: 2001:db8:1000::/48, length: 56}]
`

// kindsOf applies each command at a feature level, and returns the kinds of the events. A Tick stands for ten
// seconds.
func kindsOf(t *testing.T, level uint32, commands ...storage.Command) (kinds []EventKind) {
	t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(racks))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	s := storagetest.New()
	node := storagetest.Member("1", "10.67.0.1")
	node.Level = level
	err := errors.Join(s.Found("test", node), s.Must(storage.SetConfig{Config: c}))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range commands {
		if _, waits := c.(storage.Tick); waits {
			s.At += 10
		}
		body := Append(nil, s.At, storage.Entry{Commands: []storage.Command{c}}, []storage.Result{s.Apply(c)})
		for _, e := range events(t, body) {
			kinds = append(kinds, e.What)
		}
	}
	return kinds
}

// Two relay agents forward each message. Nodes of level 8 must number the events as before.
func TestAppend_CopiesOfAMessage(t *testing.T) {
	duid := append([]byte{0, 3, 0, 1}, octets...)
	for _, l := range []lease.Lease{
		laptop,
		{Addr: netip.MustParseAddr("2001:db8:67::5"), Client: lease.AddressesKey(1, duid)},
		{Addr: netip.MustParseAddr("2001:db8:1000::"), Bits: 56, Client: lease.PrefixesKey(1, duid)},
	} {
		message := func(c storage.Command) storage.Command {
			if l.Addr.Is6() {
				return storage.Batch{Commands: []storage.Command{c}}
			}
			return c
		}
		bind := func(leaf, name string) storage.Command {
			client := storage.Client{Key: l.Client, RelayInfo: "\x02\x01" + leaf, Hostname: name}
			return message(storage.Bind{Client: client, Addr: l.Addr, Bits: l.Bits, Mode: storage.Selecting})
		}
		a, b := bind("a", "vm"), bind("b", "vm")
		release := message(storage.Release{Addr: l.Addr, Bits: l.Bits, Key: l.Client})
		check := func(level uint32, want []EventKind, commands ...storage.Command) {
			t.Helper()
			if got := kindsOf(t, level, commands...); !slices.Equal(got, want) {
				t.Errorf("%v at level %d: got the events %v, want %v", l.Addr, level, got, want)
			}
		}
		check(feature.SingleEvents-1, []EventKind{Bound, Bound, Released, Released}, a, b, release, release)
		check(feature.SingleEvents, []EventKind{Bound, Released}, a, b, release, release)
		const level = storage.Level
		check(level, []EventKind{Bound, Released}, a, b, a, release, release, release, release)
		check(level, []EventKind{Bound, Released, Bound, Released}, a, b, release, release, b, a, release, release)
		check(level, []EventKind{Bound, Renewed}, a, b, storage.Tick{}, a, b)
		check(level, []EventKind{Bound, Bound}, a, bind("a", "web"))
		if l.Bits == 0 {
			decline := message(storage.Decline{Addr: l.Addr, Key: l.Client})
			check(level, []EventKind{Bound, Declined}, a, decline, decline)
		}
	}
}

// If a second card declines an address, the last event shows that the first card still has it.
func TestAppend_DeclineOfASecondCard(t *testing.T) {
	bind := func(card string) storage.Command {
		client := storage.Client{Key: laptop.Client, HType: 1, CHAddr: card}
		return storage.Bind{Client: client, Addr: laptop.Addr, Mode: storage.Selecting}
	}
	decline := storage.Decline{Addr: laptop.Addr, Key: laptop.Client, HType: 1, CHAddr: "second"}
	got := kindsOf(t, storage.Level, bind("first."), bind("second"), decline)
	if want := []EventKind{Bound, Bound, Declined, Bound}; !slices.Equal(got, want) {
		t.Errorf("got the events %v, want %v", got, want)
	}
}
