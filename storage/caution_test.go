package storage

import (
	"net/netip"
	"slices"
	"testing"

	"port67/internal/feature"
	"port67/storage/access"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// takeNumbers makes a change of each kind that has a counter, and returns the numbers of the changes.
func (w *world) takeNumbers(n byte) []uint64 {
	w.t.Helper()
	r := reservation.Record{
		Subnet: netip.MustParsePrefix(link), Address: netip.AddrFrom4([4]byte{10, 67, 0, 100 + n}),
		Hardware: [][]byte{{2, 0, 0, 0, 1, n}},
	}
	number := w.must(ChangeReservations{Changes: []ReservationChange{{Record: r}}}).Reserved[0].Number
	r, _ = w.s.reservations.Get(number)
	w.must(SetConfig{Expected: w.s.revision, Config: office()})
	a, _ := w.s.access.Account("ada")
	w.must(Audited{Command: PutAccount{Expected: a.Version, Account: access.Account{Name: "ada", Role: access.Viewer}}})
	a, _ = w.s.access.Account("ada")
	return []uint64{number, r.Revision, w.s.revision, a.Version, w.s.trail.Last().Number, w.s.index}
}

func TestRestore_RepeatsNoNumber(t *testing.T) {
	for _, level := range []uint32{feature.Records, feature.CautiousRestore - 1, Level} {
		w := newWorldAt(t, level, office())
		w.takeNumbers(0)
		backup := w.snapshot()
		used := w.takeNumbers(1)
		// One backup is restored twice. Then a backup of the result is restored with a clock that is behind.
		for i, wall := range []int64{1_800_000_000, 1_800_000_001, 1_700_000_000, 0} {
			w = revivedAt(t, wall, backup)
			w.s.AdvanceIndex()
			w.n = w.s.index
			if w = w.restored(); i > 0 {
				w.s.identity.clusterID = "restored"
				w.s.settled.changed()
				backup = w.snapshot()
			}
			got := w.takeNumbers(byte(2 + i))
			for k := range got {
				if got[k] <= used[k] || got[k] >= 1<<53 {
					t.Errorf("level %d, restore %d: got the numbers %d after %d", level, i, got, used)
				}
			}
			used = got
		}
	}
}

// A take-over withholds nothing, and skips no number.
func TestTakeOver_NeedsNoCaution(t *testing.T) {
	w := newWorld(t, office())
	w.must(PutAccount{Account: access.Account{Name: "root", Role: access.Administrator}})
	w.takeNumbers(0)
	w.must(BeginRecovery{Term: 2, Wall: 1_800_000_000})
	if got := w.takeNumbers(1); slices.Max(got) > w.n {
		t.Errorf("got the numbers %d", got)
	}
	if v := w.view(); len(v.WaitingCredentials()) > 0 || v.OldLabels().Unconfirmed() {
		t.Error("credentials or labels wait")
	}
}

func TestRestore_KeepsLaterRevocations(t *testing.T) {
	for _, gap := range []bool{false, true} {
		w := newWorld(t, office())
		for i, name := range []string{"kept", "leaked", "left"} {
			w.must(PutAccount{Account: access.Account{Name: name, Role: access.Editor}})
			w.must(AddAPIToken{Token: access.Token{
				Hash: [32]byte{byte(i)}, Account: name, Role: access.Editor, Expires: w.s.clock.Add(lease.Seconds(9999)),
			}})
		}
		leaves := PutAccount{Expected: 1, Account: access.Account{Name: "left", Role: access.Editor, Disabled: true}}
		if gap {
			w.s.ForeseeGap()
			leaves.Expected = 7
		}
		w.s.Foresee(Entry{Commands: []Command{Audited{Command: RevokeAPIToken{Hash: [32]byte{1}}}, Audited{Command: leaves}}})
		w.s.ConfirmAhead(ConfirmRestore{Credentials: true})
		w.s.Prepare(Found{ClusterID: "another", Node: node(nodeB)}, 0)
		_, got := w.view().WaitingCredentials().Describe(&w.s.access)
		want := []string{"kept (editor): token 000000000000", "leaked (editor): single sign-on, if it is set up"}
		if !slices.Equal(got, want) {
			t.Errorf("gap %t: got %q, want %q", gap, got, want)
		}
	}
}

func TestRestore_SnapshotHasWhatWaits(t *testing.T) {
	old := newWorld(t, office())
	old.must(PutAccount{Account: access.Account{Name: "root", Role: access.Administrator, Password: "hash"}})
	old.takeNumbers(0)
	w := revived(t, old.snapshot())
	w.s.noteTable("netbox")
	for _, c := range []struct {
		confirm             ConfirmRestore
		credentials, labels bool
	}{
		{ConfirmRestore{}, true, true},
		{ConfirmRestore{Labels: true}, true, false},
		{ConfirmRestore{Credentials: true}, false, false},
	} {
		w.must(c.confirm)
		v := w.restored().view()
		credentials, labels := len(v.WaitingCredentials()) > 0, v.OldLabels().Awaits("")
		if credentials != c.credentials || labels != c.labels || v.OldLabels().Awaits("netbox") ||
			v.OldLabels().InOptions() != c.labels {
			t.Errorf("after %+v: credentials wait: %t, labels wait: %t", c.confirm, credentials, labels)
		}
	}
}

func TestRevokeAPIToken_EndsAJoinTokenFromItsLevel(t *testing.T) {
	for level, want := range map[uint32]int{feature.Withdrawals - 1: 1, feature.Withdrawals: 0} {
		w := newWorldAt(t, level, office())
		w.must(AddToken{Hash: [32]byte{7}, Expires: w.s.clock + 600})
		w.must(RevokeAPIToken{Hash: [32]byte{7}})
		if got := len(w.view().Tokens()); got != want {
			t.Errorf("level %d: got %d join tokens, want %d", level, got, want)
		}
	}
}
