package force

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// members is a cluster of n1, n2 and n3, as n1 sees it.
type members struct {
	*storagetest.NoQuorum
	t      *testing.T
	silent []string // not responding
	behind []string // seem alive, but confirm nothing
}

func newMembers(t *testing.T, config string) *members {
	t.Helper()
	m := &members{NoQuorum: storagetest.New(), t: t}
	err := m.Found("test", storagetest.Member("n1", "192.0.2.1"), storagetest.Member("n2", "192.0.2.2"),
		storagetest.Member("n3", "192.0.2.3"))
	if err != nil {
		t.Fatal(err)
	}
	m.configure(config)
	return m
}

func (m *members) configure(text string) {
	m.t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if c == nil {
		m.t.Fatal(problems)
	}
	m.must(storage.SetConfig{Expected: storage.ViewOf(m.State).Revision(), Config: c})
}

func (m *members) must(c storage.Command) {
	m.t.Helper()
	if err := m.Must(c); err != nil {
		m.t.Fatal(err)
	}
}

// bind gives an address to the card 02:67:00:00:00:01.
func (m *members) bind(a netip.Addr) {
	m.t.Helper()
	card := []byte{2, 0x67, 0, 0, 0, 1}
	client := storage.Client{Key: lease.HardwareKey(1, card), HType: 1, CHAddr: string(card)}
	m.must(storage.Bind{Client: client, Addr: a, Mode: storage.Selecting})
}

func (m *members) has(a netip.Addr) bool {
	_, ok := storage.ViewOf(m.State).Lease(a)
	return ok
}

func (m *members) Barrier(context.Context) error { return nil }

func (m *members) Propose(_ context.Context, c storage.Command) (storage.Result, error) {
	return m.Apply(c), nil
}

func (m *members) Silent() []string { return slices.Clone(m.silent) }

func (m *members) Confirmed(context.Context) (ids []storage.NodeID) {
	for _, name := range []string{"n1", "n2", "n3"} {
		if !slices.Contains(m.silent, name) && !slices.Contains(m.behind, name) {
			ids = append(ids, storage.NodeID(name))
		}
	}
	return ids
}

func TestDelete_P6_NeedsEveryMemberThatIsNotNamed(t *testing.T) {
	a := netip.MustParseAddr("10.67.0.10")
	n2, n3 := []string{"n2"}, []string{"n3"}
	for name, tt := range map[string]struct{ silent, behind, without, wantMissing []string }{
		"all confirm":                      {},
		"one is not responding":            {silent: n3, wantMissing: n3},
		"one has just been cut off":        {behind: n2, wantMissing: n2},
		"the silent one is named":          {silent: n3, without: n3},
		"one is named, another is cut off": {silent: n3, behind: n2, without: n3, wantMissing: n2},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMembers(t, "subnets: [{prefix: 10.67.0.0/24, pools: [10.67.0.10-10.67.0.19]}]")
			m.bind(a)
			m.silent = tt.silent
			m.behind = tt.behind
			asked, err := Without(m, a, tt.without)
			if err != nil {
				t.Fatal(err)
			}
			_, err = Delete(t.Context(), asked, storage.DeleteLease{Addr: a, Force: true})
			missing := &MissingError{}
			if err != nil && !errors.As(err, &missing) {
				t.Fatal(err)
			}
			if wantLease := tt.wantMissing != nil; !slices.Equal(missing.Names, tt.wantMissing) || m.has(a) != wantLease {
				t.Errorf("got missing %v and a lease %t, want %v and %t", missing.Names, m.has(a), tt.wantMissing, wantLease)
			}
		})
	}
}

func TestSweep_P6_OnlyOnLinksWithTheSetting(t *testing.T) {
	site := func(card string) string {
		return `subnets:
  - {prefix: 10.1.0.0/24, identity: {old-device-gone: on}, reservations: [{address: 10.1.0.5, hardware: "` + card + `"}]}
  - {prefix: 10.2.0.0/24, reservations: [{address: 10.2.0.5, hardware: "` + card + `"}]}`
	}
	with, without := netip.MustParseAddr("10.1.0.5"), netip.MustParseAddr("10.2.0.5")
	m := newMembers(t, site("02:67:00:00:00:01"))
	m.bind(with)
	m.bind(without)
	m.configure(site("02:67:00:00:00:02"))

	var sweeper Sweeper
	m.behind = []string{"n2"}
	if err := sweeper.Sweep(t.Context(), m); err == nil || !m.has(with) {
		t.Errorf("got %v and a lease %t, want an error and the lease, because n2 has not confirmed", err, m.has(with))
	}
	m.behind = nil
	if err := sweeper.Sweep(t.Context(), m); err != nil || m.has(with) || !m.has(without) {
		t.Errorf("got %v, and the leases %t and %t, want only the second", err, m.has(with), m.has(without))
	}
}
