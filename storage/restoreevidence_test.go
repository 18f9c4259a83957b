package storage

import (
	"bytes"
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
)

// preparedAt is like revivedAt for a cluster that has not started yet. reads is what else the restore reads.
func preparedAt(t *testing.T, wall int64, snapshot []byte, reads ...func(*State)) *world {
	t.Helper()
	s, err := Restore(bytes.NewReader(snapshot))
	if err != nil {
		t.Fatal(err)
	}
	for _, read := range reads {
		read(s)
	}
	r := s.Prepare(Found{ClusterID: "another", CACert: []byte{3}, CAKey: []byte{4}, Node: node(nodeB)}, wall)
	if r.Refusal != Granted {
		t.Fatalf("refused as %d: %s", r.Refusal, r.Detail)
	}
	return &world{t: t, s: s, n: 1}
}

func (w *world) startedAt(wall int64) *world {
	w.t.Helper()
	w.must(w.view().FirstCommand(wall))
	return w.restored()
}

// foreseen shows a restore an entry that is the given time later than its state.
func foreseen(after lease.Seconds, commands ...Command) func(*State) {
	return func(s *State) { s.Foresee(Entry{At: s.clock.Add(after), Commands: commands}) }
}

// reservedFor reserves aKnown for client n.
func reservedFor(n byte) func(*config.Config) {
	return func(c *config.Config) {
		c.Subnets[0].Reservations = []config.Reservation{
			{Address: addr(aKnown), Hardware: [][]byte{[]byte(client(n).CHAddr)}},
		}
	}
}

// The backup is judged once. Later starts and checkpoints leave a certain lease certain.
func TestPrepare_ALeaseStaysCertainAfterTheFirstStart(t *testing.T) {
	w := preparedAt(t, noon, officeWithClient4(t).backupAtNoon()).startedAt(noon + hour)
	if c := w.view().FirstCommand(noon + day); c != (Tick{}) {
		t.Errorf("the second leader begins with %+v", c)
	}
	w.must(w.view().Checkpoint(noon + day))
	w.must(selecting(4, aKnown))
}

// A firm lease does not depend on the configurations that follow it.
func TestPrepare_AFirmLeaseOutlastsLaterSettings(t *testing.T) {
	early := SetConfig{Expected: 1, Config: office(earlyReuse)}
	revivedAt(t, noon, officeWithClient4(t).backupAtNoon(), early).must(selecting(4, aKnown))
}

// TestHindsight_P1_ReservedAddresses: the restored state reserves the address for client 4, and the old cluster
// may have given it to client 5.
func TestHindsight_P1_ReservedAddresses(t *testing.T) {
	reserved := newWorld(t, office(reservedFor(4))).backupAtNoon()
	open := SetConfig{Expected: 1, Config: office()}
	back := SetConfig{Expected: 2, Config: office(reservedFor(4))}
	imported := TakeLease{Client: client(5), Addr: addr(aKnown), Left: hour, AckedTime: hour}
	for name, w := range map[string]*world{
		"its reservation is removed": preparedAt(t, noon, reserved, foreseen(1, open)),
		"and made again":             preparedAt(t, noon, reserved, foreseen(1, open, selecting(5, aKnown), back)),
		"a lease is imported":        preparedAt(t, noon, reserved, foreseen(1, imported)),
		"entries are missing": preparedAt(t, noon, reserved, (*State).ForeseeGap,
			foreseen(1, selecting(5, aKnown))),
		"its reservation may be uncommitted": preparedAt(t, noon, newWorld(t, office()).backupAtNoon(),
			(*State).NoteUncommitted, func(s *State) {
				s.Apply(s.index+1, Entry{Commands: []Command{SetConfig{Expected: 1, Config: back.Config}}})
			}),
	} {
		if r := w.startedAt(noon + 10).do(selecting(4, aKnown)); r.Refusal != HolderWaits {
			t.Errorf("%s: client 4 boots: %v, want no answer", name, r.Refusal)
		}
	}
	harmless := foreseen(1, selecting(4, aKnown), bindIn(InitReboot, 5, aKnown))
	preparedAt(t, noon, reserved, harmless).startedAt(noon + 10).must(selecting(4, aKnown))
}

// TestHindsight_P1_AnExpiredLeaseIsRenewed: after the restored moment the lease of client 4 ends, and client 5
// gets the address. While that booking certainly runs, no other client can renew the address.
func TestHindsight_P1_AnExpiredLeaseIsRenewed(t *testing.T) {
	backup, later := officeWithClient4(t).backupAtNoon(), foreseen(3*hour, selecting(5, aKnown))
	w := preparedAt(t, noon+3*hour, backup, later).startedAt(noon + 4*hour)
	w.want(HolderWaits, selecting(4, aKnown))
	w.want(HolderWaits, bindIn(Renewing, 4, aKnown))
	w.want(HolderWaits, bindIn(Rebinding, 6, aKnown))
	w.must(bindIn(Renewing, 5, aKnown))
	preparedAt(t, noon+3*hour, backup, later).startedAt(noon + 6*hour).must(bindIn(Renewing, 6, aKnown))
}

// A lease that became firm, or was bound again, after the restored moment is proof too, although its booking has not grown.
func TestHindsight_P1_ALeaseBecomesFirm(t *testing.T) {
	old := newWorld(t, office(earlyReuse))
	old.must(selecting(4, aKnown))
	shorter := office(func(c *config.Config) { c.Lease.Default = new(lease.Seconds(600)) })
	later := foreseen(1, SetConfig{Expected: 1, Config: shorter}, bindIn(Renewing, 4, aKnown))
	w := preparedAt(t, noon, old.backupAtNoon(), later).startedAt(noon + 10)
	w.want(HolderWaits, bindIn(Renewing, 6, aKnown))
	w.must(bindIn(Renewing, 4, aKnown))

	quarantine := func(c *config.Config) { c.Decline.Quarantine = 60 }
	old = newWorld(t, office(quarantine))
	old.must(selecting(4, aKnown))
	old.must(Decline{Addr: addr(aKnown), Key: client(4).Key})
	later = foreseen(90, SetConfig{Expected: 1, Config: shorter}, selecting(4, aKnown))
	preparedAt(t, noon+90, old.backupAtNoon(), later).startedAt(noon+100).
		want(HolderWaits, bindIn(Renewing, 6, aKnown))
}

// An uncommitted checkpoint may come from a leader whose machine was suspended, and whose time is behind.
func TestHindsight_P1_AnUncommittedCheckpoint(t *testing.T) {
	w := preparedAt(t, noon+2*hour, officeWithClient4(t).backupAtNoon(), (*State).NoteUncommitted, func(s *State) {
		s.Apply(s.index+1, Entry{Commands: []Command{ViewOf(s).Checkpoint(noon + 2*hour)}})
	})
	w.startedAt(noon+2*hour).want(HolderWaits, selecting(4, aKnown))
}

func TestPredecessor_IsKnownUntilItIsForgotten(t *testing.T) {
	old := officeWithClient4(t)
	joined := Node{ID: "joined", Name: "n9", PeerAddr: "n9:1", Level: Level}
	w := preparedAt(t, noon, old.backupAtNoon(), foreseen(1, PutNode{joined})).startedAt(noon)
	members, want := w.view().OldMembers(), len(old.view().Nodes())+1
	if len(members) != want || members[want-1].PeerAddr != "n9:1" || members[0].ClusterID != old.view().ClusterID() {
		t.Errorf("old members %+v, want %d with n9", members, want)
	}
	w.must(EndRecovery{})
	w.must(w.view().Checkpoint(noon + 60))
	if got := w.restored().view().OldMembers(); len(got) != want {
		t.Errorf("after the recovery: old members %+v, want %d", got, want)
	}
	if w.must(ForgetOldMembers{}); len(w.restored().view().OldMembers()) > 0 {
		t.Error("the old members are kept although they are wiped")
	}
}

// A take-over in doubt treats the state like a backup, once. The other side may have replaced the last entries.
func TestAfterTakeOver_P1(t *testing.T) {
	const late, unknown = "10.67.0.13", "10.67.0.14"
	w := officeWithClient4(t)
	w.after(600, selecting(5, late))
	w.must(w.view().Checkpoint(noon))
	begin, due := w.view().AfterTakeOver(3, noon+60)
	if w.must(begin); !due {
		t.Fatal("no recovery is due")
	}
	w = w.restored()
	w.must(selecting(4, aKnown))
	w.want(HolderWaits, selecting(5, late))
	w.want(HolderWaits, selecting(6, unknown))
	w.must(bindIn(Renewing, 6, unknown))
	w.must(EndRecovery{})
	if _, due := w.view().AfterTakeOver(3, noon+hour); due || w.must(begin).Refusal != Granted || w.view().Recovery() != 0 {
		t.Error("the same take-over begins a second recovery")
	}
}
