package logcodec_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/lease"
)

// wallAtGenesis is the wall time at which every sequence begins.
const wallAtGenesis = 1_800_000_000

// errNoCluster ends a sequence without a failure, because no cluster is left for the later steps.
var errNoCluster = errors.New("the restore is refused")

// errAbove ends a sequence without a failure, because the later steps are only for lower levels.
var errAbove = errors.New("the level is above the last level of the sequence")

// player plays a sequence for one feature level. No step depends on storage.Level, so a later release plays
// the same commands.
type player struct {
	sequence *sequence
	level    uint32 // the highest level that the nodes support
	state    *storage.State
	now      lease.Instant
	clusters int               // the number of clusters that the sequence has founded or restored
	results  []storage.Result  // of the current step
	granted  []storage.Command // of all steps
}

// play returns the outcome of each step, and the commands that Apply has carried out.
func (q *sequence) play(t *testing.T, level uint32) ([]outcome, []storage.Command) {
	t.Helper()
	p := &player{sequence: q, level: level, state: storage.New(), now: lease.Genesis}
	outcomes := make([]outcome, len(q.steps))
	var before sight
	for i, s := range q.steps {
		p.results = nil
		err := p.step(s.words)
		if errors.Is(err, errAbove) {
			break
		}
		if errors.Is(err, errNoCluster) {
			outcomes[i] = outcome{"Refusal": p.results[0].Refusal.String()}
			break
		}
		if err != nil {
			t.Fatalf("%s: level %d: %s: %v", s.place, level, s.text, err)
		}
		after := sightOf(p.view())
		outcomes[i] = outcomeOf(p.results, before, after)
		before = after
	}
	return outcomes, p.granted
}

func (p *player) view() storage.View { return storage.ViewOf(p.state) }

func (p *player) wall() int64 { return wallAtGenesis + int64(p.now-lease.Genesis) }

func (p *player) step(words []string) error {
	seconds := 1
	if strings.HasPrefix(words[0], "+") && len(words) > 1 {
		var err error
		seconds, err = strconv.Atoi(words[0])
		if err != nil {
			return err
		}
		words = words[1:]
	}
	p.now = max(p.now, p.view().Clock()) + lease.Instant(seconds)
	switch words[0] {
	case "until":
		return p.until(words[1:])
	case "found":
		return p.found(words[1:])
	case "raise":
		return p.raise(words[1:])
	case "snapshot":
		return p.snapshot()
	case "checkpoint":
		return p.propose(p.view().Checkpoint(p.wall()))
	case "lead":
		return p.propose(p.view().FirstCommand(p.wall()))
	case "take-over":
		return p.takeOver()
	case "restore", "revive", "foresee", "gap", "uncommitted", "revert":
		return p.stepOfRestore(words[0], words[1:])
	case "unchecked":
		return p.withCommand(words[1:], p.apply)
	}
	return p.withCommand(words, p.propose)
}

func (p *player) withCommand(words []string, use func(storage.Command) error) error {
	c, err := p.command(words)
	if err != nil {
		return err
	}
	return use(c)
}

// propose applies c unless the level of the cluster keeps it out of the log.
func (p *player) propose(c storage.Command) error {
	if r, beyond := storage.Beyond(c, p.view().Level()); beyond {
		p.results = append(p.results, r)
		return nil
	}
	return p.apply(c)
}

// apply applies c as a node reads it from the log.
func (p *player) apply(c storage.Command) error {
	octets, err := logcodec.Encode(storage.Entry{At: p.now, Commands: []storage.Command{c}})
	if err != nil {
		return err
	}
	e, err := logcodec.Decode(octets)
	if err != nil {
		return err
	}
	if change, ok := e.Commands[0].(storage.SetConfig); ok {
		text, err := change.Config.Marshal()
		if err != nil {
			return err
		}
		e.Commands[0] = change.Compiled(text, p.view().Level())
	}
	r := p.state.Apply(p.view().Index()+1, e)[0]
	p.results = append(p.results, r)
	if r.Refusal == storage.Granted {
		p.granted = append(p.granted, c)
	}
	return nil
}

// levelIn returns the level that the words after found, raise or restore name, at most p.level.
func (p *player) levelIn(words []string) (uint32, error) {
	switch {
	case len(words) == 0:
		return p.level, nil
	case words[0] == "previous":
		return max(1, p.level-1), nil
	}
	level, err := strconv.ParseUint(words[0], 10, 32)
	return min(uint32(level), p.level), err
}

// until ends the sequence above the level that the words name.
func (p *player) until(words []string) error {
	level, err := p.levelIn(words)
	if err == nil && level < p.level {
		return errAbove
	}
	return err
}

// nextCluster returns the first command of another cluster, whose only member is n1.
func (p *player) nextCluster(level uint32) storage.Found {
	p.clusters++
	id := fmt.Sprint("cluster-", p.clusters)
	return storage.Found{
		ClusterID: id,
		CACert:    []byte("certificate of " + id),
		CAKey:     []byte("key of " + id),
		Node: storage.Node{
			ID:        "n1",
			Name:      "n1",
			PeerAddr:  "10.0.0.2:6701",
			Addresses: []netip.Addr{netip.MustParseAddr("10.0.0.2")},
			Level:     level,
		},
	}
}

func (p *player) found(words []string) error {
	level, err := p.levelIn(words)
	if err != nil {
		return err
	}
	return p.apply(p.nextCluster(level))
}

// raise upgrades all members, and then raises the level of the cluster.
func (p *player) raise(words []string) error {
	level, err := p.levelIn(words)
	if err != nil {
		return err
	}
	for _, n := range p.view().Nodes() {
		if n.Removed {
			continue
		}
		n.Level = max(n.Level, level)
		if err := p.apply(storage.PutNode{Node: n}); err != nil {
			return err
		}
	}
	p.results = nil
	return p.apply(storage.SetLevel{Level: level})
}

// snapshot continues with the state that a node reads from a snapshot.
func (p *player) snapshot() (err error) {
	var b bytes.Buffer
	if _, err := p.state.Freeze().WriteTo(&b); err != nil {
		return err
	}
	digest := p.state.Digest()
	p.state, err = storage.Restore(&b)
	if err == nil && p.state.Digest() != digest {
		return errors.New("the snapshot has another digest than the state")
	}
	return err
}

// takeOver commits the first command after a take-over. The index serves as the term, because it rises too.
func (p *player) takeOver() error {
	c, due := p.view().AfterTakeOver(p.view().Index(), p.wall())
	if !due {
		return nil
	}
	return p.apply(c)
}

// stepOfRestore plays a step that changes the state of a backup, outside the log.
func (p *player) stepOfRestore(verb string, words []string) error {
	switch verb {
	case "foresee":
		return p.withCommand(words, p.foresee)
	case "gap":
		p.state.ForeseeGap()
	case "uncommitted":
		p.state.NoteUncommitted()
	case "revert":
		a, err := netip.ParseAddr(strings.Join(words, " "))
		p.state.RevertBooking(a, lease.Lease{})
		return err
	case "restore":
		return p.restore(words, p.state.Prepare)
	case "revive":
		return p.restore(words, p.state.Revive)
	}
	return nil
}

func (p *player) foresee(c storage.Command) error {
	if _, beyond := storage.Beyond(c, p.view().Level()); !beyond {
		p.state.Foresee(storage.Entry{At: p.now, Commands: []storage.Command{c}})
	}
	return nil
}

// restore turns the state into the first snapshot of a new cluster.
func (p *player) restore(words []string, prepare func(storage.Found, int64) storage.Result) error {
	level, err := p.levelIn(words)
	if err != nil {
		return err
	}
	old := p.view().ClusterID()
	r := prepare(p.nextCluster(level), p.wall())
	p.results = append(p.results, r)
	if r.Refusal != storage.Granted {
		return errNoCluster
	}
	p.state.SetWarrant(old, []byte("warrant"))
	return p.snapshot()
}
