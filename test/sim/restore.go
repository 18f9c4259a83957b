package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// restoresMax is the maximum number of restores in a world. The second one may find the cluster recovering.
const restoresMax = 2

// The kinds and circumstances of a restore. Verdict.Faults counts them.
const (
	fromBackup     = "restore: full backup"
	fromChanges    = "restore: backup and changes"
	fromUntil      = "restore: until a moment"
	fromFolder     = "restore: data folder"
	withGap        = "restore: changes are missing"
	withTail       = "restore: uncommitted entries"
	withDelay      = "restore: prepared ahead"
	withOldConfig  = "restore: outdated settings"
	withLateClient = "restore: expired lease renewed"
	withStaleBoot  = "restore: stale prefix at a boot"
	withRebinding  = "restore: prefix kept by rebinding"
)

// wallReading pairs the reading of a wall clock with the true time.
type wallReading struct {
	wall int64 // seconds since 1970
	at   time.Duration
}

// restore is a new cluster between port67d init and its first start.
type restore struct {
	state  *storage.State
	before []lease.Lease // the leases that were read
	dated  []wallReading // the last wall times in the entries that were read
	// Of the old log, the restore has read the first known entries without a gap. It has restored the first
	// applied ones, and knows the results of the first sure ones. doubted are the others that it has read.
	known, applied, sure int
	doubted              []record
	// prepared and started are the wall times of port67d init and of the first start.
	prepared, started int64
}

// loseAll takes a backup, and a while later destroys the data of all nodes. One node creates a new cluster
// from the backup or from a data folder, either afterwards or while the old cluster still serves. The other
// nodes join it. Clients do not notice, and keep using their leases.
func (c *cluster) loseAll() {
	from := c.anyNode()
	if i := slices.IndexFunc(c.nodes, (*node).isActiveLeader); i >= 0 && !c.w.oneIn(4) {
		from = c.nodes[i]
	}
	if !from.up || storage.ViewOf(from.state).Config() == nil {
		return
	}
	kind := []string{fromBackup, fromChanges, fromUntil, fromUntil, fromFolder}[c.w.chance.IntN(5)]
	snapshot, applied, restores := c.snapshotOf(from.state), from.applied, c.restores
	made := storage.ViewOf(from.state).Clock()
	for _, n := range c.nodes {
		if kind == fromFolder && n != from && !c.w.oneIn(8) { // Its last entries are never committed.
			c.net.sever(from.index, n.index, false)
		}
	}
	if c.w.oneIn(2) {
		c.reconfigure()
	}
	soon := func(least time.Duration, do func()) {
		most := []time.Duration{10 * time.Second, time.Minute, 4 * time.Minute}[c.w.chance.IntN(3)]
		c.w.after(least+c.w.between(0, most), func() {
			if !c.faults.over && c.net.calm <= c.w.now && c.restores == restores && restores < restoresMax {
				do()
			}
		})
	}
	soon(0, func() {
		r := c.read(kind, from, snapshot, applied, made)
		switch {
		case r == nil:
		case c.w.oneIn(3):
			c.prepare(r)
			soon(time.Minute, func() { c.destroy(func() { c.revive(r, kind, withDelay) }) })
		default:
			c.destroy(func() { c.prepare(r); c.revive(r, kind) })
		}
	})
}

func (c *cluster) snapshotOf(s *storage.State) []byte {
	var b bytes.Buffer
	if _, err := s.Freeze().WriteTo(&b); err != nil {
		c.judge.broken("P14: snapshot for a restore: %v", err)
	}
	return b.Bytes()
}

// read reads a state as port67d init does. snapshot is the state of node from after applied entries, at
// the cluster time made.
func (c *cluster) read(kind string, from *node, snapshot []byte, applied int, made lease.Instant) *restore {
	r, log := &restore{known: applied}, c.judge.log
	var err error
	if kind == fromFolder {
		if from.saved.data == nil && len(from.log) < applied {
			return nil // The node has lost its log.
		}
		for r.known = 0; r.known < min(len(log), len(from.log)) && log[r.known].term == from.log[r.known].term; {
			r.known++
		}
		r.sure = min(r.known, committedIn(from.log, from.saved.index))
		r.applied, r.doubted = r.sure, slices.Clone(from.log[r.sure:])
		if r.known < len(from.log) {
			c.faults.counts[withTail]++
		}
		r.state, err = stateFromFolder(from.saved.data, entries(from.log, from.saved.index, len(from.log)))
	} else {
		files, until := c.changes(kind, r, made)
		r.state, err = stateFromBackup(snapshot, files, until)
	}
	if err != nil {
		c.judge.broken("P14: %s: %v", kind, err)
		return nil
	}
	r.before = slices.Collect(storage.ViewOf(r.state).Leases(netip.Addr{}))
	r.dated = []wallReading{c.started}
	eachCommand(log[:r.known], func(at record, command storage.Command) {
		if p, ok := command.(storage.Checkpoint); ok && p.Wall > 0 {
			r.dated = append(r.dated, wallReading{p.Wall, at.stamped})
		}
	})
	if kind == fromUntil { // The backup's own wall time counts, too.
		return r
	}
	r.dated = r.dated[max(0, len(r.dated)-2):]
	return r
}

// changes divides the entries after the backup into files, and draws the moment to restore. The moment at
// which the backup was made is that of the backup alone, even if later entries have the same second.
func (c *cluster) changes(kind string, r *restore, made lease.Instant,
) (files []sourceChanges, until lease.Instant) {
	log, now := c.judge.log, storage.ViewOf(c.judge.truth).Clock()
	last := func(end int) uint64 {
		for end > 1 && log[end-1].data == nil {
			end--
		}
		return uint64(end)
	}
	first := r.known
	for size := 1 + (len(log)-r.known)/3; kind != fromBackup && last(r.known) < last(len(log)); {
		end := min(len(log), r.known+size)
		for last(end) == last(r.known) {
			end++
		}
		files = append(files, sourceChanges{
			After: last(r.known), Index: last(end), Entries: entries(log, r.known, end),
			Digest: c.judge.sums[end-1], At: now + 1,
		})
		r.known = end
	}
	if kind == fromUntil && len(files) > 0 {
		for _, e := range files[0].Entries[:len(files[0].Entries)-1] { // The moment is within the first file.
			if e, err := logcodec.Decode(e.Data); err == nil && (until == 0 || c.w.oneIn(16)) {
				until = e.At
			}
		}
	}
	for r.applied, r.sure = first, r.known; r.applied < r.known; r.applied++ {
		if until != 0 && (until <= made || decoded(log[r.applied]).At > until || r.applied == int(files[0].Index)) {
			break
		}
	}
	if until != 0 && len(files) > 2 && c.w.oneIn(4) {
		c.faults.counts[withGap]++
		r.doubted = slices.Concat(log[r.applied:files[1].After], log[files[2].After:r.known])
		r.known, r.sure = int(files[1].After), r.applied
		files = slices.Delete(files, 1, 2)
	}
	return files, until
}

func entries(log []record, from, to int) (out []sourceEntry) {
	for i := from; i < to; i++ {
		out = append(out, sourceEntry{Index: uint64(i + 1), Term: log[i].term, Data: log[i].data})
	}
	return out
}

func eachCommand(log []record, do func(record, storage.Command)) {
	for _, r := range log {
		for _, command := range decoded(r).Commands {
			do(r, command)
		}
	}
}

func decoded(r record) storage.Entry {
	e, _ := logcodec.Decode(r.data) // An entry of the consensus library has no commands.
	return e
}

// prepare turns the state into that of a new cluster, whose first node runs this release.
func (c *cluster) prepare(r *restore) {
	first := node{id: c.nodes[0].id, level: max(storage.ViewOf(r.state).Level(), storage.Level)}
	first.rename()
	r.prepared = c.wallAtRestore(r.dated)
	result := r.state.Prepare(storage.Found{
		ClusterID: fmt.Sprint("sim-", c.restores+1), CACert: []byte{1}, CAKey: []byte{2}, Node: first.describe(),
	}, r.prepared)
	if result.Refusal != storage.Granted {
		c.judge.broken("a backup is refused: %s", result.Detail)
	}
}

// destroy destroys the data of all nodes, and calls then a while later.
func (c *cluster) destroy(then func()) {
	c.operations, c.allLost = nil, true
	for _, n := range c.nodes {
		if n.up {
			n.crash()
		}
		n.member, n.retired, n.setBack, n.space = false, false, false, roomy
		n.stored = n.blank()
		n.rename()
		n.clocks.wake()
	}
	c.net.heal()
	away := c.w.between(0, []time.Duration{time.Second, time.Minute}[c.w.chance.IntN(2)])
	c.w.after(away, then)
	c.net.calm = c.w.now + away + time.Minute
}

// revive starts the new cluster on the first node.
func (c *cluster) revive(r *restore, kinds ...string) {
	for _, kind := range kinds {
		c.faults.counts[kind]++
		c.w.note("%s", kind)
	}
	n, first := c.nodes[0], record{term: 1, conf: conf{voters: 1, since: 1}}
	n.level = max(n.level, storage.ViewOf(r.state).Level())
	c.restores++
	c.allLost, c.started = false, wallReading{c.wallAtRestore(r.dated), c.w.now}
	r.started = c.started.wall
	n.makeFounder(first)
	n.saved = snapshotFile{1, c.snapshotOf(r.state)}
	c.judge.revived(r, first)
	n.start()
	for range 2 {
		c.join()
	}
	for _, d := range c.devices { // Some devices wake up, and have not noticed that their lease has expired.
		if d.addr.IsValid() && d.until <= c.w.now && !d.bootp && (d.overstays || c.w.oneIn(4)) {
			c.w.after(c.w.between(0, 5*time.Second), func() {
				if d.until <= c.w.now {
					d.restart(rebinding)
				}
			})
		}
	}
	for _, m := range c.machines {
		c.w.after(c.w.between(0, 5*time.Second), m.meetRestore)
	}
	if c.w.oneIn(2) { // After a minute, no reply of the lost cluster is still in transit.
		restores := c.restores
		c.w.after(c.w.between(time.Minute, 3*time.Minute), func() {
			if c.restores == restores {
				c.operate(c.endRecovery)
			}
		})
	}
}

// meetRestore lets some machines rebind or boot just after a restore.
func (m *machine) meetRestore() {
	last := m.ias[len(m.ias)-1]
	switch {
	case m.absent:
	case m.until() > m.c.w.now:
		if m.phase != off && !m.c.w.oneIn(4) {
			m.restart(rebinding)
		}
	case m.plain() && last.router:
		m.bootStale(last)
	}
}

// bootStale boots a router without a clock. Its IA a remembers a prefix from long ago, which another router
// uses by now. The router does not use the prefix without an answer.
func (m *machine) bootStale(a *ia) {
	for _, other := range m.c.judge.claims6 {
		if other.ia.router && other.until > m.c.w.now && other.ia.key() != a.key() {
			m.c.faults.counts[withStaleBoot]++
			m.site = other.ia.m.site
			m.server = other.ia.m.server
			a.has = []heldLease{{unit: other.unit}}
			m.begin(rebooting)
			return
		}
	}
}

// wallAtRestore draws the wall time of the restoring machine, relative to the clocks that dated the backup.
// It is right, or wrong in one of the ways that design/backups.md#conditions allows.
func (c *cluster) wallAtRestore(dated []wallReading) int64 {
	right, earliest := int64(0), int64(1<<62)
	for _, d := range dated {
		if d.wall != 0 {
			right, earliest = max(right, d.now(c.w)), min(earliest, d.wall)
		}
	}
	switch n := c.w.chance.IntN(12); {
	case right == 0:
		return int64((wallStart + c.w.now) / time.Second)
	case n == 0: // Ahead.
		return right + int64(c.w.chance.IntN(600))
	case n == 1: // Behind, by less than any grace period that booking draws.
		return right - int64(c.w.chance.IntN(15))
	case n == 2: // Before the backup.
		return earliest - 1 - int64(c.w.chance.IntN(3600))
	}
	return right
}

// now returns what the clock shows now.
func (r wallReading) now(w *world) int64 { return r.wall + int64((w.now-r.at)/time.Second) }

// revived checks a restored state as it is when it first serves, and resets the judge for a new log. The
// claims of clients remain.
func (j *judge) revived(r *restore, first record) {
	serving := j.restored("a restored cluster", r.state)
	judges := storage.ViewOf(serving).FirstCommand(j.c.started.wall)
	serving.Apply(2, storage.Entry{Commands: []storage.Command{judges}})
	j.noteRisks(r, storage.ViewOf(serving))
	j.bookingsKept(r.before, storage.ViewOf(serving))
	j.poolsClosed(storage.ViewOf(serving))
	j.renewalsRefuted(storage.ViewOf(serving))
	j.othersRefused(serving)
	s := r.state
	j.log, j.sums, j.results = []record{first}, [][32]byte{s.Digest()}, [][]storage.Result{nil}
	j.restart(s)
}

// restart makes s the truth, after the first entry of a new log.
func (j *judge) restart(s *storage.State) {
	j.truth, j.steps, j.ahead = s, 1, 1<<62
	j.rebook()
	j.reserves, j.changes = reservedUnits(j.view()), nil
	clear(j.versions)
	clear(j.offers)
	clear(j.made)
	clear(j.bound)
	clear(j.under)
	j.promises6, j.offers6 = nil, nil
	clear(j.once6)
}

// rebook accepts the leases of the truth as they are.
func (j *judge) rebook() {
	clear(j.book)
	for l := range j.view().Leases(netip.Addr{}) {
		j.book[l.Addr] = l
	}
}

// bookingsKept checks the leases of a restored state against the backup and the lost cluster. No booking is
// lowered (P3), and the lost cluster never reached the time at which it could reassign a certain lease (P1).
func (j *judge) bookingsKept(before []lease.Lease, restored storage.View) {
	lost := storage.ViewOf(j.truth)
	for _, old := range before {
		l, _ := restored.Lease(old.Addr)
		last, known := lost.Lease(old.Addr)
		switch {
		case l.Client != old.Client || l.Booked < old.Booked || l.Reusable < old.Reusable:
			j.broken("P3: a restore lowers %v from %d, %d to %d, %d", old.Addr, old.Booked, old.Reusable, l.Booked,
				l.Reusable)
		case l.Restored != lease.Certain || j.excused(l.Addr, int(l.Bits)):
		case old.Reusable <= lost.Clock():
			j.broken("P1: the lease of %v counts as certain, was reusable from %d, and the lost cluster reached %d",
				l.Addr, old.Reusable, lost.Clock())
		case known && !has(&last, l.Client, l.CHAddr) && !j.joined(l.Addr, l.CHAddr, last.CHAddr):
			j.broken("P1: the lease of %v counts as certain, and the lost cluster gave the address to %v", l.Addr,
				last.Client)
		}
	}
}

// opens returns the earliest true time at which a restored cluster gives address a to a new client.
func (j *judge) opens(v storage.View, a netip.Addr) time.Duration {
	l, _ := v.Lease(a)
	closed := v.Clock().Until(cmp.Or(v.Recovery(), v.Clock()))
	for _, pool := range v.Config().AllPools() {
		if pool.Range.Contains(a) {
			closed = v.Clock().Until(max(v.ClosedUntil(pool), l.FreeFrom()))
		}
	}
	return j.c.w.now + scaled(time.Duration(closed)*time.Second, -ppmMax)
}

// poolsClosed checks that no pool of a restored state opens while a client still uses one of its addresses
// without a sufficient booking (P1).
func (j *judge) poolsClosed(v storage.View) {
	check := func(a netip.Addr, until time.Duration) {
		pooled := slices.ContainsFunc(v.Config().AllPools(), func(p *config.CompiledPool) bool {
			return p.Range.Contains(a)
		})
		if opens := j.opens(v, a); pooled && opens < until && j.excuseAt(a, 0, opens) == "" {
			j.broken("P1: after a restore %v is free at %v, and a client uses it until %v", a, opens, until)
		}
	}
	for _, a := range slices.SortedFunc(maps.Keys(j.claims), netip.Addr.Compare) {
		for _, c := range j.claims[a] {
			if !c.d.bootp { // It may have a reservation inside a pool that serves no BOOTP clients.
				check(a, c.until)
			}
		}
	}
	for _, c := range j.claims6 {
		check(c.unit.Addr(), c.until)
	}
}

// othersRefused checks that no device that boots gets an address from s that another device uses (P1). The
// settings of a backup may be outdated, so they do not make the device one client with that of a certain
// lease.
func (j *judge) othersRefused(s *storage.State) {
	v := storage.ViewOf(s)
	for _, a := range slices.SortedFunc(maps.Keys(j.claims), netip.Addr.Compare) {
		for _, d := range j.c.devices[:min(len(j.c.devices), 32)] {
			l, _ := v.Lease(a)
			kept := l.Restored == lease.Certain && l.CHAddr != d.shown()
			holder, known := j.c.byHW[l.CHAddr]
			joins := func(other *device) bool { // Directly, or through the holder of the lease.
				return oneClient(v, a, d, other) || j.joined(a, d.shown(), other.shown()) ||
					known && oneClient(v, a, d, holder) && j.joined(a, l.CHAddr, other.shown())
			}
			uses := func(c claim) bool {
				return c.until > j.c.w.now && c.d != d &&
					(kept && l.CHAddr == c.d.shown() || !joins(c.d) && !j.excused(a, 0))
			}
			if !slices.ContainsFunc(j.claims[a], uses) {
				continue
			}
			client := storage.Client{Key: d.key(), HType: 1, CHAddr: d.shown()}
			boots := storage.Bind{Client: client, Addr: a, Mode: storage.Selecting}
			if s.Apply(v.Index()+1, storage.Entry{Commands: []storage.Command{boots}})[0].Refusal == storage.Granted {
				j.broken("P1: after a restore d%d gets %v if it boots, and another device uses the address", d.id, a)
			}
		}
	}
}

// endRecovery ends the recovery if an operator could vouch for it: the cluster knows every address in use,
// and keeps it for as long as its client uses it.
func (c *cluster) endRecovery(v storage.View) storage.Command {
	known := func(a netip.Addr, until time.Duration, owns func(*lease.Lease) bool) bool {
		l, _ := v.Lease(a)
		left := time.Duration(c.judge.clusterTime().Ceil().Until(l.Booked)) * time.Second
		return until <= c.w.now || owns(&l) && l.Status == lease.Bound && until <= c.w.now+left
	}
	safe := true
	for a, claims := range c.judge.claims {
		for _, claim := range claims {
			safe = safe && known(a, claim.until, claim.d.has)
		}
	}
	for _, claim := range c.judge.claims6 {
		safe = safe && known(claim.unit.Addr(), claim.until, func(l *lease.Lease) bool {
			return l.Client == claim.ia.key() && unitOf(l) == claim.unit
		})
	}
	if !safe {
		return nil
	}
	return storage.EndRecovery{Probe: c.w.oneIn(2)}
}
