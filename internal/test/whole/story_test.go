package whole

import (
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/test/promise"
	"port67/storage"
)

// A story has one step per line: a verb and its arguments. # begins a comment. The machines are n1 to n5, and
// spare. These steps concern the whole world, and the first three must precede found:
//
//	delay 1ms   the time that a packet needs
//	lease 1d    the lease time on the calm link
//	level 6     the feature level of the nodes
//	wait 2s
//	cut n1 n2   separates these machines from the others, but not from the clients
//	mend        ends all cuts
//	settle      waits until the cluster is healthy
//	newcomer    a new client must get an address
//	reuse       waits until some address has changed hands
//
// machineSteps are the other steps. They apply to each named machine in turn.
var machineSteps = map[string]func(*machine) error{
	"found":         (*machine).found,
	"join":          (*machine).join,
	"start":         (*machine).start,
	"stop":          (*machine).stop,
	"crash":         (*machine).crash,
	"wipe":          (*machine).wipe,
	"lead":          (*machine).lead,
	"drain":         func(m *machine) error { return m.drain(true) },
	"undrain":       func(m *machine) error { return m.drain(false) },
	"remove":        (*machine).remove,
	"begin-removal": (*machine).beginRemoval,
	"take-over":     (*machine).takeOver,
	"back-up":       (*machine).backUp,
	"salvage":       (*machine).salvage,
	"restore":       (*machine).restore, // from the last back-up or salvage
	"take-image":    (*machine).takeImage,
	"boot-image":    (*machine).bootImage,
}

// world is the site in which one story plays.
type world struct {
	dir  string
	log  *slog.Logger
	exit func(verdict) // does not return

	began    time.Time
	seed     uint64 // of the clients
	net      network
	machines []*machine
	clients  sync.Map // by hardware address
	cards    atomic.Uint64

	lease   string
	folders int
	backup  *storage.State
	image   image

	mu    sync.Mutex
	judge promise.Judge
	place string // the current step
}

// verdict is the result of a world.
type verdict struct {
	Failure      string
	Lasted       time.Duration
	Acks, Reuses int
}

func (w *world) now() time.Duration { return time.Since(w.began) }

// pass lets virtual time pass, which does not depend on the speed of the machine.
func pass(d time.Duration) { <-time.After(d) }

// tell reports something to the judge, and ends the world if the judge objects.
func (w *world) tell(report func(*promise.Judge)) {
	w.mu.Lock()
	report(&w.judge)
	failures := w.judge.Failures
	w.mu.Unlock()
	if len(failures) > 0 {
		w.end(errors.New(failures[0]))
	}
}

func (w *world) end(err error) {
	w.mu.Lock()
	v := verdict{Lasted: w.now(), Acks: w.judge.Acks, Reuses: w.judge.Reuses}
	if err != nil {
		v.Failure = fmt.Sprintf("%s: %v", w.place, err)
	}
	w.exit(v)
}

// play plays a story, and ends the world.
func (w *world) play(story string) {
	w.began, w.seed, w.lease = time.Now(), uint64(crc32.ChecksumIEEE([]byte(story))), "1d"
	w.net = network{delay: time.Millisecond, ports: map[string]*port{}, sides: map[string]int{}}
	for i, name := range []string{"n1", "n2", "n3", "n4", "n5", "spare"} {
		w.machines = append(w.machines, newMachine(w, name, byte(i+1)))
	}
	for i, line := range strings.Split(story, "\n") {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		w.mu.Lock()
		w.place = fmt.Sprintf("line %d (%s)", i+1, strings.TrimSpace(line))
		w.mu.Unlock()
		w.log.Info("STEP " + w.place)
		if err := w.step(words[0], words[1:]); err != nil {
			w.end(err)
		}
	}
	w.end(nil)
}

func (w *world) step(verb string, args []string) (err error) {
	switch value := strings.Join(args, " "); verb {
	case "delay":
		w.net.delay, err = time.ParseDuration(value)
	case "lease":
		w.lease = value
	case "level":
		level, err := strconv.ParseUint(value, 10, 32)
		for _, m := range w.machines {
			m.info.Level = uint32(level)
		}
		return err
	case "wait":
		d, err := time.ParseDuration(value)
		pass(d)
		return err
	case "cut":
		var addrs []string
		err = w.each(args, func(m *machine) error {
			addrs = append(addrs, m.info.PeerListen)
			return nil
		})
		w.net.cut(addrs...)
	case "mend":
		w.net.mend()
	case "settle":
		return w.settle()
	case "newcomer":
		w.newcomer()
	case "reuse":
		return w.awaitReuse()
	default:
		if machineSteps[verb] == nil || len(args) == 0 {
			return errors.New("this is not a step: see story_test.go")
		}
		return w.each(args, machineSteps[verb])
	}
	return err
}

func (w *world) each(names []string, step func(*machine) error) error {
	for _, name := range names {
		i := slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == name })
		if i < 0 {
			return fmt.Errorf("%q is not a machine: use n1 to n5, or spare", name)
		}
		if err := step(w.machines[i]); err != nil {
			return err
		}
	}
	return nil
}
