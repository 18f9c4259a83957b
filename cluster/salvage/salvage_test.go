package salvage

import (
	"net/netip"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// entryAt returns an entry that was proposed the given number of seconds after the cluster was created.
func entryAt(index, term uint64, seconds lease.Instant, commands ...storage.Command) entry {
	return entry{storage.Entry{At: lease.Genesis + seconds, Commands: commands}, index, term}
}

func TestLastCommitted(t *testing.T) {
	for name, c := range map[string]struct {
		log  []entry
		want uint64
	}{
		"one entry":           {[]entry{entryAt(7, 2, 0)}, 0},
		"a busy leader":       {[]entry{entryAt(7, 2, 0), entryAt(8, 2, 0), entryAt(9, 2, 1)}, 8},
		"a possible timeout":  {[]entry{entryAt(7, 2, 0), entryAt(8, 2, 0), entryAt(9, 2, 2), entryAt(10, 2, 5)}, 7},
		"another leader":      {[]entry{entryAt(7, 2, 0), entryAt(10, 3, 0)}, 0},
		"an idle leader":      {[]entry{entryAt(7, 2, 0), entryAt(8, 2, 30, storage.Checkpoint{Index: 7})}, 7},
		"an older checkpoint": {[]entry{entryAt(7, 2, 0), entryAt(8, 2, 0, storage.Checkpoint{Index: 5})}, 7},
	} {
		if got := lastCommitted(c.log, 3*time.Second); got != c.want {
			t.Errorf("%s: entry %d, want %d", name, got, c.want)
		}
	}
}

// bind asks for an address of the pool for a client.
func bind(client, host byte, mode storage.Mode) storage.Bind {
	hardware := []byte{2, 0x67, 0, 0, 0, client}
	return storage.Bind{
		Client: storage.Client{Key: lease.HardwareKey(1, hardware), HType: 1, CHAddr: string(hardware)},
		Link:   "10.67.0.0/16", Addr: netip.AddrFrom4([4]byte{10, 67, 1, host}), Mode: mode,
	}
}

// replayed returns the state after a log in which client 1 is bound by a committed entry. Then entries that
// may be uncommitted renew that lease and bind client 2.
func replayed(t *testing.T) (s *storage.State, committed lease.Lease) {
	t.Helper()
	a := storagetest.New()
	pool := config.AddrRange{First: netip.MustParseAddr("10.67.1.1"), Last: netip.MustParseAddr("10.67.1.99")}
	conf := &config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix("10.67.0.0/16"), Pools: []config.Pool{{Range: pool}},
	}}}
	if err := a.Found("old", storagetest.Member("n1", "10.67.0.2")); err != nil {
		t.Fatal(err)
	}
	if err := a.Must(storage.SetConfig{Config: conf}, bind(1, 1, storage.Selecting)); err != nil {
		t.Fatal(err)
	}
	committed, _ = storage.ViewOf(a.State).Lease(bind(1, 1, 0).Addr)
	replay(a.State, []entry{
		entryAt(a.Index+1, 1, 100, bind(3, 3, storage.Selecting)),
		entryAt(a.Index+2, 1, 100, bind(1, 1, storage.Renewing), bind(2, 2, storage.Selecting)),
		entryAt(a.Index+3, 1, 200, bind(1, 1, storage.Renewing), bind(4, 2, storage.Selecting)),
	}, a.Index+1)
	return a.State, committed
}

// All entries are applied, with the results that they had in the old cluster. Only committed ones extend a booking.
func TestReplay_KeepsEveryLease(t *testing.T) {
	s, committed := replayed(t)
	v := storage.ViewOf(s)
	for client, want := range map[byte]lease.Status{1: lease.Bound, 2: lease.Bound, 3: lease.Bound} {
		b := bind(client, client, 0)
		l, _ := v.Lease(b.Addr)
		if l.Client != b.Client.Key || l.StatusAt(v.Clock()) != want {
			t.Errorf("%v: %+v, want it %v for client %d", b.Addr, l, want, client)
		}
	}
	if l, _ := v.Lease(committed.Addr); l.Booked != committed.Booked || l.Reusable != committed.Reusable {
		t.Errorf("booked until %d, want the committed booking until %d", l.Booked, committed.Booked)
	}
}

// Either client 2 got its ACK, or a later leader gave the address to client 5. Only the client that renews the
// address has it.
func TestReplay_P1_AnUncommittedLeaseGoesToTheClientThatRenews(t *testing.T) {
	for _, holder := range []byte{2, 5} {
		s, _ := replayed(t)
		first := storage.Found{ClusterID: "new", Node: storagetest.Member("n1", "10.67.0.2")}
		if r := s.Revive(first, 0); r.Refusal != storage.Granted {
			t.Fatal(r.Detail)
		}
		a := storagetest.NoQuorum{State: s, Index: 1, At: storage.ViewOf(s).Clock()}
		for _, boots := range []storage.Bind{bind(2, 2, storage.Selecting), bind(6, 2, storage.Selecting)} {
			if a.Apply(boots).Refusal == storage.Granted {
				t.Errorf("client %q gets the address without a renewal", boots.Client.Key)
			}
		}
		if r := a.Apply(bind(holder, 2, storage.Renewing)); r.Refusal != storage.Granted {
			t.Errorf("client %d cannot renew: %v %s", holder, r.Refusal, r.Detail)
		}
	}
}

// The last entry of a log is never known to be committed, but its client has usually got an ACK. So ending the
// recovery must not give the address to another client.
func TestReplay_P1_AnUncommittedLeaseOutlastsTheRecovery(t *testing.T) {
	s, _ := replayed(t)
	first := storage.Found{ClusterID: "new", Node: storagetest.Member("n1", "10.67.0.2")}
	if r := s.Revive(first, 0); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	a := storagetest.NoQuorum{State: s, Index: 1, At: storage.ViewOf(s).Clock() + 600}
	if err := a.Must(storage.EndRecovery{}); err != nil {
		t.Fatal(err)
	}
	if a.Apply(bind(6, 2, storage.Selecting)).Refusal == storage.Granted {
		t.Error("a new client gets the address of the last lease in the log")
	}
}

// A second disaster strikes during a recovery. A restore books uncertain leases again for a long time, so an
// uncommitted renewal must not make such a booking look certain.
func TestReplay_P1_AnUncertainLeaseStaysUncertain(t *testing.T) {
	s, l := replayed(t)
	first := storage.Found{ClusterID: "new", Node: storagetest.Member("n1", "10.67.0.2")}
	if r := s.Revive(first, 0); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	replay(s, []entry{entryAt(2, 1, 200, bind(1, 1, storage.Renewing))}, 1)
	if got, _ := storage.ViewOf(s).Lease(l.Addr); got.Restored != lease.Uncertain {
		t.Errorf("%+v, want it uncertain", got)
	}
}

// A BOOTP client gets the address that it has, whichever address the entry names.
func TestReplay_P1_AGrantOfAnotherAddress(t *testing.T) {
	a := storagetest.New()
	pool := config.AddrRange{First: netip.MustParseAddr("10.67.1.1"), Last: netip.MustParseAddr("10.67.1.99")}
	conf := &config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix("10.67.0.0/16"), Pools: []config.Pool{{Range: pool}},
	}}}
	conf.BOOTP.Dynamic, conf.BOOTP.Lease = new(true), new(lease.Seconds(86400))
	if err := a.Found("old", storagetest.Member("n1", "10.67.0.2")); err != nil {
		t.Fatal(err)
	}
	if err := a.Must(storage.SetConfig{Config: conf}, bind(1, 1, storage.BOOTP)); err != nil {
		t.Fatal(err)
	}
	committed, _ := storage.ViewOf(a.State).Lease(bind(1, 1, 0).Addr)
	replay(a.State, []entry{
		entryAt(a.Index+1, 1, 100, bind(1, 2, storage.BOOTP)), entryAt(a.Index+2, 1, 200, bind(1, 1, storage.BOOTP)),
	}, a.Index)
	if l, _ := storage.ViewOf(a.State).Lease(committed.Addr); l.Booked != committed.Booked ||
		l.Restored != lease.NotRestored {
		t.Errorf("got %+v, want the committed booking until %d", l, committed.Booked)
	}
}
