package storage

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/test/bulk"
)

// The worlds vary the faults, and TestAnyConfig_P1 in storage varies the file. Each seed draws a
// configuration, edits it, and plays one story to the state machine alone: changes, one of four kinds of
// restore, or a take-over. A third of the backups come from the last feature level without ceilings. The
// judge knows only what clients were told, and excuses only the exceptions in limits.md.
//
// A second test takes all keys and their levels from the tables of storage/config. It fails if a key is
// neither drawn at each level that allows it, nor listed as one that the log does not read. A third test
// fails if any client's lease time exceeds its ceiling.
//
//	go test ./storage -run AnyConfig -timeout 0 -configs 20000 -configs-from 1000000

var (
	drawnSeeds = flag.Uint64("configs", 0, "the number of seeds that the tests named TestAnyConfig play")
	drawnFrom  = flag.Uint64("configs-from", 1, "the first of these seeds")
)

// seedsToPlay returns the seeds of the flags or, by default, of a sample.
func seedsToPlay() (seeds []uint64) {
	for i := range cmp.Or(*drawnSeeds, bulk.Size[uint64](1400, 42)) {
		seeds = append(seeds, *drawnFrom+i)
	}
	return seeds
}

// lossStory says how a cluster is lost, and what has happened since its backup.
type lossStory struct {
	name              string
	restore, takeOver bool
	// until means that the file changes after the backup, and that the restore reads all later entries.
	until bool
	// repeated means that the file changes after the backup, and that the operator applies it again at once.
	repeated bool
	// pinned means that clients get their pool addresses reserved after the backup.
	pinned bool
}

func storyOf(seed uint64) lossStory {
	all := []lossStory{
		{name: "changes without a loss"},
		{name: "a restore", restore: true},
		{name: "a restore after new reservations", restore: true, pinned: true},
		{name: "a restore with --until", restore: true, until: true},
		{name: "a restore with --config", restore: true, repeated: true},
		{name: "a take-over", takeOver: true},
		{name: "a take-over and a repeated change", takeOver: true, repeated: true},
	}
	return all[seed%uint64(len(all))]
}

// No address goes to a client while the lease of another client runs, whatever the configuration is. The
// judge knows only what the clients were told.
func TestAnyConfig_P1(t *testing.T) {
	failed := map[string][]uint64{}
	grants := 0
	seeds := seedsToPlay()
	for _, seed := range seeds {
		story := storyOf(seed)
		r := story.play(t, seed, nil)
		grants += r.grants
		if r.fault != "" {
			kind := story.name + ": " + r.fault
			failed[kind] = append(failed[kind], seed)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(failed)) {
		first := failed[kind][0]
		t.Errorf("%s, with the seeds %v. To repeat the first: -configs 1 -configs-from %d\n%s", kind, failed[kind],
			first, storyOf(first).explain(t, first))
	}
	if grants == 0 {
		t.Error("no client has got an address")
	}
	t.Logf("%d seeds, %d grants", len(seeds), grants)
}

// explain returns the events of a failed seed, without the keys that the failure does not need.
func (s lossStory) explain(t *testing.T, seed uint64) string {
	r := s.play(t, seed, nil)
	omitted := map[string]bool{}
	for _, key := range slices.Repeat(slices.Sorted(maps.Keys(r.keys)), 2) {
		omitted[key] = true
		if smaller := s.play(t, seed, omitted); smaller.fault == r.fault {
			r = smaller
		} else {
			delete(omitted, key)
		}
	}
	return fmt.Sprintf("%s\nkeys: %q", strings.Join(r.events, "\n"), slices.Sorted(maps.Keys(r.keys)))
}

// drawnRun is one story with one seed.
type drawnRun struct {
	t       *testing.T
	file    drawnFile
	chance  *rand.Rand
	s       *State
	now     lease.Instant // the true time
	entries []Entry       // since the backup

	clients []*drawnClient
	held    []*heldLease
	// lost is set between the backup and the loss of the cluster. unread is set too if no recovery will read
	// the entries of that time.
	lost, unread bool
	// requested holds the ends of the leases that clients have requested while unread is set.
	requested map[netip.Prefix]lease.Instant

	keys   map[string]bool // as in drawnFile.omitted, of all applied files
	grants int
	events []string
	fault  string // the kind of the first failure
}

func (s lossStory) play(t *testing.T, seed uint64, omitted map[string]bool) *drawnRun {
	r := &drawnRun{
		t:         t,
		file:      drawnFile{seed: seed, omitted: omitted},
		chance:    rand.New(rand.NewPCG(seed, 0)),
		requested: map[netip.Prefix]lease.Instant{},
		keys:      map[string]bool{},
	}
	level := Level
	if s.restore && r.file.oneIn(3, "backup of an earlier release") {
		level = feature.Ceilings - 1
	}
	r.say("feature level %d", level)
	r.s = newWorldAt(t, level, nil).s
	r.makeClients()
	if !r.edit(1, 1) {
		return r
	}
	r.changeRecord()
	r.traffic(r.chance.IntN(3)*30, 60)
	if r.file.oneIn(2, "edit before the backup") {
		r.edit(2, 4)
	}
	if s.restore || s.takeOver {
		r.checkForecast()
		r.lose(s)
		r.sendStranger()
	}
	for round := range uint64(9) { // The last round takes several days.
		if round == 0 || r.file.hash("edit", round)%8 == 0 {
			r.edit(4+round, []uint64{1, 4, 4, 12}[r.file.hash("size of the edit", round)%4])
			r.changeRecord()
		}
		r.traffic(40, 2<<(round*7/4))
	}
	r.sendStranger()
	for _, err := range Check(r.s) {
		r.fail("the state is inconsistent", "%v", err)
	}
	return r
}

// checkForecast fails if the forecast blames a recovery before the first one. It then does not know the cause
// of a wait.
func (r *drawnRun) checkForecast() {
	forecast := RestoreWait(func(read func(View)) { read(ViewOf(r.s)) })
	if strings.Contains(forecast, "an earlier recovery") {
		r.fail("the forecast names a wrong cause", "%s", forecast)
	}
}

func (r *drawnRun) apply(after lease.Seconds, c Command) Result {
	e := Entry{At: r.s.clock.Add(after), Commands: []Command{c}}
	r.now = r.now.Add(after)
	if r.lost {
		r.entries = append(r.entries, e)
	}
	return r.s.Apply(r.s.index+1, e)[0]
}

func (r *drawnRun) say(format string, args ...any) {
	if r.fault == "" {
		r.events = append(r.events, fmt.Sprintf("at %d: ", r.now)+fmt.Sprintf(format, args...))
	}
}

func (r *drawnRun) fail(fault, format string, args ...any) {
	r.say(fault+": "+format, args...)
	if r.fault == "" {
		r.fault = fault
	}
}

// edit draws one in oneIn choices of the file again, and applies the first valid result of several tries.
// number distinguishes the edits of a run.
func (r *drawnRun) edit(number, oneIn uint64) (applied bool) {
	for try := range uint64(6) {
		f := r.file
		f.edits = append(slices.Clip(f.edits), fileEdit{number<<8 + try, oneIn})
		files := []configfile.File{{Text: f.text()}}
		if !r.s.before(feature.Parts) && f.oneIn(3, "has a part") {
			files = withPart(files[0].Text)
		}
		c, _ := configfile.Site{}.Decode(files, nil)
		if c == nil || r.apply(0, SetConfig{Expected: r.s.revision, Config: c}).Refusal != Granted {
			continue
		}
		r.file = f
		for key := range f.written {
			r.keys[key] = true
		}
		for _, file := range files {
			r.say("configuration\n%s", file.Text)
		}
		return true
	}
	return false
}

// changeRecord adds or deletes a reservation outside the file.
func (r *drawnRun) changeRecord() {
	card := cardsPerLink + r.chance.IntN(drawnLinks*cardsPerLink)
	subnet := r.chance.IntN(subnetsPerLink)
	host := 1 + r.chance.IntN(8)
	change := ReservationChange{Record: reservation.Record{
		Subnet:   netip.MustParsePrefix(r.file.prefix(card/cardsPerLink, subnet)),
		Address:  addr(fmt.Sprint(r.file.stem(card/cardsPerLink, subnet), host)),
		Hardware: [][]byte{[]byte(client(byte(card)).CHAddr)},
	}}
	if all := slices.Collect(r.s.reservations.All(0)); len(all) > 0 && host%2 == 0 {
		change = ReservationChange{Record: all[0], Delete: true}
	}
	command := ChangeReservations{Changes: []ReservationChange{change}}
	if !r.file.omitted["record"] && r.apply(0, command).Refusal == Granted {
		r.keys["record"] = true
		r.say("record of %v for %x, deleted: %v", change.Record.Address, change.Record.Hardware, change.Delete)
	}
	r.endWaits()
}

// endWaits does what the leader does once every member has applied a change under without-quorum.
func (r *drawnRun) endWaits() {
	r.apply(0, EndWaits{Through: r.s.revision + r.s.reservations.Revision})
}

// pin reserves for half of the clients the addresses that they have from pools.
func (r *drawnRun) pin() {
	for _, k := range r.held {
		a := k.unit.Addr()
		sub, served := r.s.config.SubnetOf(a)
		if !served || sub.Delegates || k.card%2 != 0 {
			continue
		}
		if _, inPool := sub.PoolOf(a); inPool {
			record := reservation.Record{Subnet: sub.Prefix, Address: a, Hardware: [][]byte{[]byte(k.CHAddr)}}
			r.apply(0, ChangeReservations{Changes: []ReservationChange{{Record: record}}})
		}
	}
}

// lose takes a backup, lets the cluster continue, and replaces the cluster by the backup.
func (r *drawnRun) lose(story lossStory) {
	r.apply(100, ViewOf(r.s).Checkpoint(noon+int64(r.now)+100))
	backup := r.s.clone()
	fileOfBackup := r.file
	r.say("backup")

	r.lost = true
	r.unread = !story.until
	if story.until || story.repeated {
		r.edit(3, 3)
	}
	if story.pinned {
		r.pin()
	}
	r.traffic(100, []int{2, 60, 1000}[r.chance.IntN(3)])
	last := r.s.config.Config
	wall := noon + int64(r.now)
	r.lost = false
	r.unread = false

	r.say("recovery")
	r.s = backup
	if story.until {
		r.file = fileOfBackup
		for _, e := range r.entries {
			r.s.Foresee(e)
		}
	}
	if story.takeOver {
		begin, _ := ViewOf(r.s).AfterTakeOver(1, wall)
		r.mustApply(begin)
	} else {
		r.restore(wall, !story.until)
	}
	if story.repeated {
		r.mustApply(SetConfig{Expected: r.s.revision, Config: last})
	}
	r.apply(0, ViewOf(r.s).FirstCommand(wall))
}

// restore turns the backup into a new cluster. If foreseeable is set, its waits must equal their forecast.
func (r *drawnRun) restore(wall int64, foreseeable bool) {
	forecast := forecastRestore(func(read func(View)) { read(ViewOf(r.s)) })
	(&world{t: r.t, s: r.s}).restoreAt(wall)
	for _, p := range r.s.config.AllPools() {
		got, want := ViewOf(forecast.State).ClosedUntil(p), ViewOf(r.s).ClosedUntil(p)
		if foreseeable && got != want {
			r.fail("the forecast is wrong", "%v is closed until %d, but the forecast was %d", p.Range, want, got)
		}
	}
}

func (r *drawnRun) mustApply(c Command) {
	if got := r.apply(0, c); got.Refusal != Granted {
		r.t.Fatalf("seed %d: %T is refused: %s", r.file.seed, c, got.Detail)
	}
}
