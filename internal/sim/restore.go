package sim

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/lease"
)

// restoresMax is the maximum number of restores in a world. The second one may find the cluster recovering.
const restoresMax = 2

// wallReading pairs the reading of a wall clock with the true time.
type wallReading struct {
	wall int64 // seconds since 1970
	at   time.Duration
}

// backup is the state of a cluster at one moment.
type backup struct {
	snapshot []byte
	entries  int         // the length of the log
	dated    wallReading // the last wall time in the state
}

// loseAll takes a backup, and a while later destroys the data of all nodes. Then one node creates a new
// cluster from the backup, and the others join it. Clients do not notice, and keep using their leases.
func (c *cluster) loseAll() {
	var snapshot bytes.Buffer
	if storage.ViewOf(c.judge.truth).Config() == nil {
		return
	}
	if _, err := c.judge.truth.Freeze().WriteTo(&snapshot); err != nil {
		c.judge.broken("backup: %v", err)
		return
	}
	b, restores := backup{snapshot.Bytes(), len(c.judge.log), c.judge.dated}, c.restores
	age := []time.Duration{10 * time.Second, 2 * time.Minute, 5 * time.Minute}[c.w.chance.IntN(3)]
	c.w.after(c.w.between(0, age), func() {
		if c.faults.over || c.net.calm > c.w.now || c.restores != restores || restores == restoresMax {
			return
		}
		c.operations, c.allLost = nil, true
		for _, n := range c.nodes {
			if n.up {
				n.crash()
			}
			n.wipe()
		}
		c.net.heal()
		away := c.w.between(0, []time.Duration{time.Second, time.Minute}[c.w.chance.IntN(2)])
		c.w.after(away, func() { c.revive(b) })
		c.net.calm = c.w.now + away + time.Minute
	})
}

// trustsRenewals reports whether the cluster was lost. From then on P1 needs clients to renew only leases
// that have not ended (safety.md §6).
func (c *cluster) trustsRenewals() bool { return c.allLost || c.restores > 0 }

// wipe resets the node to a host that was never a member.
func (n *node) wipe() {
	n.member, n.retired, n.setBack, n.space = false, false, false, roomy
	n.stored = n.blank()
	n.rename()
	n.clocks.wake()
}

// revive creates a cluster from a backup, on the first node.
func (c *cluster) revive(b backup) {
	s, err := storage.Restore(bytes.NewReader(b.snapshot))
	if err != nil {
		c.judge.broken("P14: backup: %v", err)
		return
	}
	c.foreseeConfigs(s, c.judge.log[b.entries:])
	n, wall := c.nodes[0], c.wallAtRestore(b.dated)
	n.level = max(n.level, storage.ViewOf(s).Level(), storage.Level) // The restore uses this release.
	c.restores++
	r := s.Revive(storage.Found{
		ClusterID: fmt.Sprint("sim-", c.restores), CACert: []byte{1}, CAKey: []byte{2}, Node: n.describe(),
	}, wall)
	if r.Refusal != storage.Granted {
		c.judge.broken("a backup is refused: %s", r.Detail)
		return
	}
	var data bytes.Buffer
	if _, err := s.Freeze().WriteTo(&data); err != nil {
		c.judge.broken("snapshot of a revived state: %v", err)
		return
	}
	c.allLost = false
	first := record{term: 1, conf: conf{voters: 1, since: 1}}
	n.makeFounder(first)
	n.saved = snapshotFile{1, data.Bytes()}
	c.judge.bookingsKept(b, storage.ViewOf(s))
	c.judge.poolsClosed(storage.ViewOf(s))
	c.judge.revived(s, first, wall)
	n.start()
	for range 2 {
		c.join()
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

// foreseeConfigs shows s the configurations in the log after its backup, because P1 needs the restore to know
// them (safety.md §6). All other changes are lost.
func (c *cluster) foreseeConfigs(s *storage.State, later []record) {
	for _, r := range later {
		e, err := logcodec.Decode(r.data)
		if err != nil {
			continue // An entry of the consensus library. The judge has read all others.
		}
		for _, command := range e.Commands {
			if _, ok := command.(storage.SetConfig); ok || forces(command) {
				s.Foresee(storage.Entry{At: e.At, Commands: []storage.Command{command}})
			}
		}
	}
}

// wallAtRestore draws the wall time of the restoring machine, relative to the clock that dated the backup. It
// is right, or wrong in one of the ways that safety.md §6 allows.
func (c *cluster) wallAtRestore(dated wallReading) int64 {
	right := dated.wall + int64((c.w.now-dated.at)/time.Second)
	switch c.w.chance.IntN(8) {
	case 0: // Ahead.
		return right + int64(c.w.chance.IntN(600))
	case 1: // Behind, by less than any grace period that booking draws.
		return right - int64(c.w.chance.IntN(15))
	case 2: // Before the backup.
		return dated.wall - 1 - int64(c.w.chance.IntN(3600))
	}
	return right
}

// revived resets the judge for a new log. The claims of clients remain.
func (j *judge) revived(s *storage.State, first record, wall int64) {
	j.truth, j.steps, j.dated = s, 1, wallReading{wall, j.c.w.now}
	j.log, j.sums, j.results = []record{first}, [][32]byte{s.Digest()}, [][]storage.Result{nil}
	clear(j.book)
	for l := range storage.ViewOf(s).Leases(netip.Addr{}) {
		j.book[l.Addr] = l
	}
	clear(j.offers)
	clear(j.bound)
	clear(j.under)
	j.promises6, j.offers6 = nil, nil
	clear(j.once6)
}

// bookingsKept checks the leases of a restored state against the backup and the lost cluster. No booking is
// lowered (P3), and the lost cluster never reached the time at which it could reassign a certain lease (P1).
func (j *judge) bookingsKept(b backup, restored storage.View) {
	before, err := storage.Restore(bytes.NewReader(b.snapshot))
	if err != nil {
		j.broken("P14: backup: %v", err)
		return
	}
	lost := storage.ViewOf(j.truth)
	for old := range storage.ViewOf(before).Leases(netip.Addr{}) {
		l, _ := restored.Lease(old.Addr)
		last, known := lost.Lease(old.Addr)
		switch {
		case l.Client != old.Client || l.Booked < old.Booked || l.Reusable < old.Reusable:
			j.broken("P3: a restore lowers %v from %d, %d to %d, %d", old.Addr, old.Booked, old.Reusable, l.Booked,
				l.Reusable)
		case l.Restored != lease.Certain:
		case old.Reusable <= lost.Clock():
			j.broken("P1: the lease of %v counts as certain, was reusable from %d, and the lost cluster reached %d",
				l.Addr, old.Reusable, lost.Clock())
		case known && !has(&last, l.Client, l.CHAddr):
			j.broken("P1: the lease of %v counts as certain, and the lost cluster gave the address to %v", l.Addr,
				last.Client)
		}
	}
}

// poolsClosed checks that no pool of a restored state opens while a client still uses one of its addresses
// without a sufficient booking (P1).
func (j *judge) poolsClosed(v storage.View) {
	check := func(a netip.Addr, until time.Duration) {
		l, _ := v.Lease(a)
		for _, pool := range v.Config().AllPools() {
			closed := v.Clock().Until(max(v.ClosedUntil(pool), l.FreeFrom()))
			opens := j.c.w.now + scaled(time.Duration(closed)*time.Second, -ppmMax)
			if pool.Range.Contains(a) && closed != lease.Infinite && opens < until {
				j.broken("P1: after a restore %v is free at %v, and a client uses it until %v", a, opens, until)
			}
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
