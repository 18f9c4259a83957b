package stories

import (
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/tools/txtar"

	"port67/storage"
	"port67/test/oracle"
)

// A story has one step per line: a verb and its arguments. # begins a comment. The machines are n1 to n5, and
// spare. These steps concern the whole world, and the first four must precede found:
//
//	delay 1ms   the time that a packet needs
//	lease 1d    the lease time on the calm link
//	level 6     the feature level of the nodes
//	empty       there are no clients, except those that later steps switch on
//	wait 2s
//	cut n1 n2   separates these machines from the others, but not from the clients
//	mend        ends all cuts, and the faults lose-replies, unplug, freeze, block-file, fill-disk and
//	            slow-disk
//	settle      waits until the cluster is healthy
//	newcomer    a new client must get an address
//	reuse       waits until some address has changed hands
//
// These steps are for failovers:
//
//	reject n1 n2    a firewall between these two machines resets their connections, until mend
//	replaced 100ms  within this time, all running nodes get a command committed, and own all buckets
//	keeps-buckets n1  for 0.9 s, this node owns buckets in the state of every node
//	elections 1     there have been exactly so many elections since the last step lead
//
// These steps are for stories about what operators see. Their devices are behind the relay agent 10.2.0.1. If
// their step names a machine, the agent passes the messages of these devices only to that machine:
//
//	apply FILE      replaces the main text or a part. The file follows the steps, after -- FILE --
//	alarms KIND…    within a minute, every running node lists exactly these warnings and critical alarms.
//	                Names of machines among the kinds select the nodes, as in alarms n3 quorum_lost
//	ready           within a minute, every running node is ready. Both results must then last for 15 s
//	server [n1]     the device 00:67:00:02:00:00 boots, and must get an address
//	devices [n1]    ten new devices keep asking until they have addresses
//	squatter ADDRESS  a device without a lease uses this IPv4 address, and answers probes
//
// These steps need an office, which must precede found:
//
//	office 30s          replaces the crowded link, with this longest lease time. The word alone after the time
//	                    sets without-quorum, and the word gone sets identity.old-device-gone. With the word
//	                    times, its pools, a class and reservations get lease times of their own
//	pause, resume       the changes of its administrator
//	converge            each reserved device must get its address
//	relieve             enlarges the pools, so that all clients get addresses, and ends random losses
//	replace             gives each reserved device a new card, which must get the address within a minute
//	crowd               fills more than a tenth of the tenants' pool
//	tenant              a new DHCPv4 client and a new DHCPv6 client must get addresses
//	lodger              the same on a link where their first renewal needs the log
//	renews              the last tenants must get an ACK, if their leases still run
//	reboots             the same for the DHCPv4 tenant in INIT-REBOOT
//	extends             the last tenants must get an ACK that extends their leases
//	silent n1           this node must not answer the last tenants
//
// These steps are for the default ping, and need an office, or the subnets 10.6.0.0/24 and 10.7.0.0/24. After
// each step, only addresses that have answered another kind of probe may be out of service:
//
//	clones       three machines with one identifier boot in turn, and must get different addresses
//	new-cards    a machine restarts three times with a new card, and must keep its address
//	second-card  a second card declines the address of the first card, which must keep it
//	clone6       the same for two DHCPv6 hosts with one DUID, in 2001:db8:6::/64
//	echoes       a newcomer and new-cards, behind a router that answers every ping
//
// These steps are for long cuts, and need an office too. From isolate to mend, there must be no other faults:
//
//	regulars      switches on clients that renew by the timers of real clients, until mend
//	isolate n1    cuts this node off from the others, and lets oracle.Cut judge the regulars
//	visitors      the node without a quorum hears how new clients get addresses from the others
//	false-sign    new clients only pretend that to the node without a quorum. This step needs tenants
//	crash-others  crashes all nodes but the one that is cut off
//
// These steps are for n1 and n2 as a pair. They need use-arbiter, which must precede found, as rivals must:
//
//	use-arbiter         the nodes have an arbiter, unless the step level makes them old. They must never both
//	                    serve alone with open pools
//	rivals              replaces the clients with some of both families on each side, which compete for small
//	                    pools. The steps tenant and renews then need no office
//	arbiter down n1     a fault of arbiter_test.go begins between these machines and the arbiter
//	arbiter returns 9s  all these faults end after this time
//	arbiter erased      the arbiter loses its value
//	block n1 n2         drops the connections that n1 makes to n2, until mend
//	slow-disk 2s n1     each write to the log of these machines takes this time, until mend
//	votes-alone n1      within 20 s, this node is the only voter, and it remains so for 10 s
//	stall n1            after its next win, the node does not go on with its take-over until wake n1
//	upgrade, finalize   nodes start with the newest level from now on; the operator raises the cluster's level
//	reunite             ends all faults, starts or replaces the nodes that are down, and waits for open pools
//	protected           within two minutes, every status rightly says that the pair survives either loss
//	warned n1           within two minutes, every status says that exactly these nodes cannot win
//	served              new clients of both families must get addresses within 10 s
//	no-take-over        no node has taken over automatically so far
//
// These steps are for take-overs without a majority. With rivals, the step served needs no arbiter:
//
//	ask-take-over n1   begins the command, and does not wait
//	refuses n1         for 5 s, this node refuses a take-over because of a member that it does not know
//	open-pools n1      ends the recovery with probes
//	opens n1           within a minute, the pools with the shortest leases are open
//	counts-members n1  the status of this node lists no machine twice
//	stays-open n1      this node is in no recovery, and begins none within 5 s
//	reconnect          ends all cuts, but no other fault
//	rejoined n1        this node has become a new member; keeps-id n1: it has not
//	note-index n1      notes the log index of this node; above n1: this node's index is higher
//	withholds n1       admin.crt works on this node only after a confirmation, which this step gives
//	confirm n1         releases the withheld credentials
//
// machineSteps are the other steps. They apply to each named machine in turn.
var machineSteps = map[string]func(*machine) error{
	"witness":          func(m *machine) error { m.settings.Witness = true; return nil },
	"found":            (*machine).found,
	"join":             (*machine).join,
	"start":            (*machine).start,
	"stop":             (*machine).stop,
	"crash":            (*machine).crash,
	"kill":             (*machine).kill,
	"keeps-buckets":    (*machine).expectBuckets,
	"feign-death":      (*machine).feignDeath,
	"drop-connections": (*machine).dropConnections,
	"far":              func(m *machine) error { m.settings.RoundTrip = 2 * m.w.net.delay; return nil },
	"wipe":             (*machine).wipe,
	"lose-replies":     func(m *machine) error { m.losesReplies.Store(true); return nil },
	"unplug":           func(m *machine) error { m.unplugged.Store(true); return nil }, // from the clients
	"isolate":          (*machine).isolate,
	"silent":           (*machine).expectSilence,
	"fill-disk":        (*machine).fillDisk,
	"votes-alone":      (*machine).expectOnlyVoter,
	"block-file":       (*machine).blockFile,
	"lead":             (*machine).lead,
	"drain":            func(m *machine) error { return m.drain(true) },
	"undrain":          func(m *machine) error { return m.drain(false) },
	"remove":           (*machine).remove,
	"begin-removal":    (*machine).beginRemoval,
	"take-over":        (*machine).takeOver,
	"back-up":          (*machine).backUp,
	"salvage":          (*machine).salvage,
	"restore":          (*machine).restore, // from the last back-up or salvage
	"take-image":       (*machine).takeImage,
	"boot-image":       (*machine).bootImage,
	"freeze":           (*machine).freeze,
	"stall":            func(m *machine) error { m.stallAt.Store(beforeClaim); return nil },
	"stall-late":       func(m *machine) error { m.stallAt.Store(beforeSave); return nil },
	"wake":             func(m *machine) error { m.stallAt.Store(0); return nil },
	"ask-removal":      (*machine).askRemoval,
	"cut-when-alone":   (*machine).cutWhenAlone,
	"crash-at-renewal": (*machine).crashAtRenewal,
	"try-take-over":    (*machine).tryTakeOver,
	"quick-take-over":  (*machine).takeOverAtOnce,
	"wins":             (*machine).expectWin,
	"lacks-quorum":     (*machine).expectNoQuorum,
	"asks":             expectAsking(true),
	"asks-no-more":     expectAsking(false),
	"recovers":         (*machine).expectRecovery,
	"ask-take-over":    (*machine).askTakeOver,
	"refuses":          (*machine).expectStranger,
	"follow-advice":    (*machine).followAdvice,
	"open-pools":       (*machine).openPools,
	"opens":            (*machine).awaitOpenPool,
	"counts-members":   (*machine).expectMembersOnce,
	"stays-open":       (*machine).expectNoRecovery,
	"rejoined":         expectRejoined(true),
	"keeps-id":         expectRejoined(false),
	"note-index":       (*machine).noteIndex,
	"above":            (*machine).expectHigherIndex,
	"confirm":          (*machine).confirm,
	"withholds":        (*machine).expectWithheld,
}

// world is the site in which one story plays.
type world struct {
	dir  string
	log  *slog.Logger
	exit func(verdict) // does not return

	began     time.Time
	seed      uint64 // of the clients
	net       network
	machines  []*machine
	clients   sync.Map    // by hardware address
	squatters sync.Map    // their addresses
	uses      sync.Map    // the last use of each IPv4 address
	probed    sync.Map    // the addresses that have answered a probe other than a brief ping
	echoes    atomic.Bool // the router of the link walled answers every ping
	cards     atomic.Uint64
	lossless  atomic.Bool // all messages of the clients reach all nodes, and all replies arrive
	// disturbed is the last time at which a fault began or ended.
	disturbed atomic.Int64

	files   []txtar.File
	level   uint32
	empty   bool
	lease   string
	ledTerm uint64 // at the last step lead
	index   uint64 // at the last step note-index
	folders int
	backup  *storage.State
	image   image
	office  *office
	tenant  *client
	tenant6 *client
	server  *client
	arbiter *arbiter // nil without use-arbiter
	rivals  bool

	lone     atomic.Pointer[machine] // from isolate to mend
	regulars []*client

	mu     sync.Mutex
	judge  oracle.Judge
	cut    oracle.Cut
	place  string // the current step
	counts map[string]int
}

// verdict is the result of a world.
type verdict struct {
	Failure      string
	Lasted       time.Duration
	Acks, Reuses int
	Counts       map[string]int
}

func (w *world) now() time.Duration { return time.Since(w.began) }

// pass lets virtual time pass, which does not depend on the speed of the machine.
func pass(d time.Duration) { <-time.After(d) }

// tell reports something to the judge, and ends the world if the judge objects.
func (w *world) tell(report func(*oracle.Judge)) {
	w.mu.Lock()
	report(&w.judge)
	failures := w.judge.Failures
	w.mu.Unlock()
	if len(failures) > 0 {
		w.end(errors.New(failures[0]))
	}
}

// count adds an event to the summary of a run.
func (w *world) count(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[event]++
}

func (w *world) end(err error) {
	w.mu.Lock()
	v := verdict{Lasted: w.now(), Acks: w.judge.Acks, Reuses: w.judge.Reuses, Counts: w.counts}
	if err != nil {
		v.Failure = fmt.Sprintf("%s: %v", w.place, err)
	}
	w.exit(v)
}

// play plays a story, and ends the world.
func (w *world) play(story string) {
	w.began, w.seed, w.lease = time.Now(), uint64(crc32.ChecksumIEEE([]byte(story))), "1d"
	w.counts = map[string]int{}
	w.net = network{
		delay:    time.Millisecond,
		ports:    map[string]*port{},
		sides:    map[string]int{},
		rejected: map[[2]string]bool{},
		blocked:  map[[2]string]bool{},
		conns:    map[*conn]bool{},
	}
	for i, name := range []string{"n1", "n2", "n3", "n4", "n5", "spare"} {
		w.machines = append(w.machines, newMachine(w, name, byte(i+1)))
	}
	archive := txtar.Parse([]byte(story))
	w.files = archive.Files
	for i, line := range strings.Split(string(archive.Comment), "\n") {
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

// setUp plays the steps that must precede found.
func (w *world) setUp(verb string, args []string) (err error) {
	if w.folders > 0 {
		return errors.New("this step must precede found")
	}
	switch value := strings.Join(args, " "); verb {
	case "delay":
		w.net.delay, err = time.ParseDuration(value)
	case "lease":
		w.lease = value
	case "level":
		level, err := strconv.ParseUint(value, 10, 32)
		w.level = uint32(level)
		return err
	case "empty":
		w.empty = true
	case "office":
		d, err := time.ParseDuration(args[0])
		w.office = w.newOffice(d, args[1:])
		return err
	case "use-arbiter":
		w.arbiter = newArbiter(w)
		go w.watchPair()
	case "rivals":
		w.rivals = true
		w.lease = "10s"
	}
	return err
}

func (w *world) step(verb string, args []string) (err error) {
	if slices.Contains([]string{"cut", "reject", "mend", "reconnect", "crash-others"}, verb) || machineSteps[verb] != nil {
		w.disturbed.Store(math.MaxInt64)
		defer func() { w.disturbed.Store(int64(w.now())) }()
	}
	switch value := strings.Join(args, " "); verb {
	case "delay", "lease", "level", "empty", "office", "use-arbiter", "rivals":
		return w.setUp(verb, args)
	case "wait":
		d, err := time.ParseDuration(value)
		pass(d)
		return err
	case "cut":
		var addrs []string
		err = w.each(args, func(m *machine) error {
			addrs = append(addrs, m.settings.PeerListen.String())
			return nil
		})
		w.net.cut(addrs...)
	case "reject", "replaced", "elections":
		return w.failoverStep(verb, args)
	case "block":
		return w.block(args)
	case "slow-disk":
		return w.slowDisks(args)
	case "arbiter":
		return w.arbiter.step(args)
	case "served", "protected", "warned", "no-take-over", "reunite", "upgrade", "finalize":
		return w.pairStep(verb, args)
	case "pause", "resume", "converge", "relieve", "replace", "crowd", "tenant", "lodger", "renews", "reboots", "extends":
		return w.officeStep(verb)
	case "regulars", "visitors", "false-sign", "crash-others":
		return w.cutStep(verb)
	case "mend":
		w.mend()
	case "reconnect":
		w.net.mend()
	case "apply":
		return w.apply(value)
	case "alarms":
		return w.expectAlarms(args)
	case "ready":
		return w.expectReady()
	case "server", "devices":
		return w.deviceStep(verb, args)
	case "squatter":
		return w.addSquatter(value)
	case "clones", "new-cards", "second-card", "clone6", "echoes":
		return w.pingStep(verb)
	case "settle":
		return w.settle()
	case "newcomer":
		w.newcomer(calm, false)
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

func (w *world) mend() {
	w.endIsolation()
	w.net.mend()
	for _, m := range w.machines {
		m.mend()
	}
}

func (w *world) officeStep(verb string) error {
	if w.office == nil && !(w.rivals && (verb == "tenant" || verb == "renews")) {
		return errors.New("this step needs an office: see story_test.go")
	}
	switch verb {
	case "converge":
		return w.office.converge(5*w.office.lease + patience)
	case "relieve":
		w.office.relieve()
		return nil
	case "replace":
		return w.office.replaceAll()
	case "crowd":
		for range 30 {
			w.newcomer(quiet, false)
		}
		return nil
	case "tenant":
		w.welcomeTenants(quiet)
		return nil
	case "lodger":
		w.welcomeTenants(tight) // The first client of an empty pool gets a long booking.
		w.welcomeTenants(tight)
		return nil
	case "renews":
		return errors.Join(w.tenant.requireACK((*client).rebind), w.tenant6.requireACK((*client).rebind6))
	case "reboots":
		return w.tenant.requireACK((*client).reboot)
	case "extends":
		return errors.Join(w.tenant.requireExtension((*client).renew), w.tenant6.requireExtension((*client).renew6))
	}
	return w.office.pause(verb == "pause")
}

func (w *world) deviceStep(verb string, names []string) error {
	if len(names) > 1 {
		return errors.New("this step takes at most one machine")
	}
	var only netip.Addr
	err := w.each(names, func(m *machine) error {
		only = m.address
		return nil
	})
	if err != nil {
		return err
	}
	if verb == "server" {
		return w.bootServer(only)
	}
	for range 10 {
		c := w.newClient(calm)
		c.only = only
		go c.keepAsking()
	}
	return nil
}

// machine returns the machine with a name, or nil.
func (w *world) machine(name string) *machine {
	for _, m := range w.machines {
		if m.name == name {
			return m
		}
	}
	return nil
}

func (w *world) each(names []string, step func(*machine) error) error {
	for _, name := range names {
		m := w.machine(name)
		if m == nil {
			return fmt.Errorf("%q is not a machine: use n1 to n5, or spare", name)
		}
		if err := step(m); err != nil {
			return err
		}
	}
	return nil
}
