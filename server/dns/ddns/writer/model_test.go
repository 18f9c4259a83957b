package writer

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"port67/cluster/journal"
	"port67/server/dns/ddns"
	"port67/server/dns/ddns/ddnsclient"
	"port67/server/dns/ddns/zonetest"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/storagetest"
	"port67/test/bulk"
	"port67/test/testenv"
)

const (
	forwardZone = "example.org"
	reverseZone = "67.10.in-addr.arpa"
)

// world is a cluster with instant consensus, and two zones on an unreliable DNS server.
type world struct {
	t     *testing.T
	began time.Time
	zones map[string]*zonetest.Zone

	mu     sync.Mutex
	chance *rand.Rand
	alone  *storagetest.NoQuorum
	feeds  []*journal.Feed
	leader int
	faulty bool
	down   string         // a zone whose server does not answer
	closed string         // a zone whose server refuses all updates
	bad    string         // the server refuses to add records whose name contains this text
	result string         // the Result of these refusals; client.Refused if empty
	unread string         // the server fails to answer queries for this name
	sent   map[string]int // number of received messages, by zone
	notes  int
}

func newWorld(t *testing.T, seed uint64, change func(*config.Config)) *world {
	domain := forwardZone
	w := &world{
		t: t, began: time.Now(), sent: make(map[string]int), alone: storagetest.New(), chance: rand.New(rand.NewPCG(seed, 67)),
		zones: map[string]*zonetest.Zone{forwardZone: {}, reverseZone: {}},
	}
	servers := []config.ZoneServer{{Addr: netip.MustParseAddrPort("10.67.0.53:53")}}
	c := &config.Config{
		Settings: config.Settings{DDNS: config.DDNS{Domain: &domain}},
		Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix("10.67.0.0/16"),
			Pools:  []config.Pool{{Range: config.AddrRange{First: netip.MustParseAddr("10.67.1.0"), Last: netip.MustParseAddr("10.67.99.255")}}},
		}},
		Zones: []config.DNSZone{{Zone: forwardZone, Servers: servers}, {Zone: reverseZone, Servers: servers}},
	}
	if change != nil {
		change(c)
	}
	for _, err := range []error{
		w.alone.Found("test", storagetest.Member("n1", "10.67.0.2")),
		w.alone.Own(func(int) storage.NodeID { return "n1" }),
		w.alone.Must(storage.SetConfig{Config: c, Author: "test"}),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// run starts writers on the given number of nodes, and returns a function that stops them.
func (w *world) run(nodes int) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var all sync.WaitGroup
	for range nodes {
		w.feeds = append(w.feeds, journal.NewFeed(64))
	}
	for i := range nodes {
		writer := New(Options{
			Node: storage.NodeID(fmt.Sprint("n", i+1)), Leads: func() bool { return w.leads(i) },
			Reader: w, Proposer: w, Changes: w.feeds[i], Updater: w, Observer: w,
		})
		all.Go(func() { _ = writer.Run(ctx) })
	}
	all.Go(func() { // Advances the cluster's clock.
		for tick := time.NewTicker(10 * time.Second); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				w.apply(storage.Tick{})
			}
		}
	})
	return func() { cancel(); all.Wait() }
}

func (w *world) leads(i int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.leader == i
}

func (w *world) Read(f func(storage.View)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.alone.Read(f)
}

func (w *world) apply(c storage.Command) storage.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, ok := c.(storage.NoteRecords); ok {
		w.notes++
	}
	w.alone.At = max(w.alone.At, lease.Genesis.Add(lease.Seconds(time.Since(w.began)/time.Second)))
	r := w.alone.Apply(c)
	entry := storage.Entry{At: w.alone.At, Commands: []storage.Command{c}}
	for _, f := range w.feeds {
		f.Note(history.Touched(nil, entry, []storage.Result{r}))
	}
	return r
}

// Propose applies c. While faults are enabled, the command or its result is sometimes lost.
func (w *world) Propose(_ context.Context, c storage.Command) (storage.Result, error) {
	if w.happens(20) {
		return storage.Result{}, storage.ErrNoLeader
	}
	r := w.apply(c)
	if w.happens(20) {
		return storage.Result{}, storage.ErrUnknown
	}
	return r, nil
}

// happens reports whether to inject a fault, with a probability of 1/once.
func (w *world) happens(once int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.faulty && w.chance.IntN(once) == 0
}

func (w *world) Update(_ context.Context, to ddnsclient.Target, m ddns.Message) (ddns.Code, error) {
	if w.happens(10) { // Pause the node. Another node may lead afterwards.
		<-time.After(time.Duration(1+w.below(20)) * time.Second)
	}
	if to.Late() {
		return 0, ddnsclient.ErrLate
	}
	length := 0
	for _, r := range slices.Concat(m.Needs, m.Changes) {
		length += len(r.Name) + 12 + len(r.Data)
	}
	if length > 65_000 {
		w.t.Errorf("the records of a message have %d octets", length)
	}
	if w.happens(15) {
		return 0, &ddnsclient.Trouble{Result: ddnsclient.Refused, Text: "refused"}
	}
	lost := w.happens(15)
	if lost && w.happens(2) {
		return 0, &ddnsclient.Trouble{Result: "silent", Text: "the update is lost"}
	}
	w.mu.Lock()
	w.sent[to.Zone]++
	down := w.down == to.Zone
	bad := func(r ddns.RR) bool { return r.Class == ddns.ClassIN && strings.Contains(r.Name, w.bad) }
	refused := w.closed == to.Zone || w.bad != "" && slices.ContainsFunc(m.Changes, bad)
	result := cmp.Or(w.result, ddnsclient.Refused)
	w.mu.Unlock()
	if refused {
		return 0, &ddnsclient.Trouble{Result: result, Text: "refused"}
	}
	if down {
		return 0, &ddnsclient.Trouble{Result: "silent", Text: "no answer"}
	}
	code := w.zone(to.Zone).Update(m)
	if lost {
		return 0, &ddnsclient.Trouble{Result: "silent", Text: "the answer is lost"}
	}
	return code, nil
}

func (w *world) Query(_ context.Context, to ddnsclient.Target, name string, types []ddns.Type) (a ddns.Answer, err error) {
	if name == w.unread {
		return a, &ddnsclient.Trouble{Result: ddnsclient.ServerFailure, Text: "cannot read"}
	}
	for _, t := range types {
		a.Found = append(a.Found, w.zone(to.Zone).Query(name, t)...)
	}
	return a, nil
}

func (w *world) zone(name string) *zonetest.Zone {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.zones[name]
}

func (w *world) below(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.chance.IntN(n)
}

func (w *world) NamesWritten(string, string, int) {}
func (w *world) NamesWaiting(string, int)         {}

// bind gives client n an address and a name.
func (w *world) bind(n int, name string) {
	c := storage.Client{HType: 1, CHAddr: string([]byte{2, 0x67, 1, 0, byte(n >> 8), byte(n)}), Hostname: name}
	c.Key = lease.HardwareKey(1, []byte(c.CHAddr))
	addr := netip.AddrFrom4([4]byte{10, 67, 1 + byte(n>>7) + byte(w.below(2)), byte(n)})
	w.Read(func(v storage.View) {
		for _, l := range v.Held(c.Key) {
			if l.StatusAt(v.Clock()) == lease.Bound {
				addr = l.Addr
			}
		}
	})
	if r := w.apply(storage.Bind{Client: c, Addr: addr, Mode: storage.Selecting}); r.Refusal != storage.Granted {
		w.t.Fatalf("client %d gets no address: %d %s", n, r.Refusal, r.Detail)
	}
}

func (w *world) release(n int) {
	key := lease.HardwareKey(1, []byte{2, 0x67, 1, 0, byte(n >> 8), byte(n)})
	var held []lease.Lease
	w.Read(func(v storage.View) { held = v.Held(key) })
	for _, l := range held {
		w.apply(storage.Release{Addr: l.Addr, Key: key, HType: 1, CHAddr: l.CHAddr})
	}
}

// judge compares the zones with the names of the current leases. byHand lists the records that an
// administrator wrote.
func (w *world) judge(byHand []string, marked bool) {
	w.t.Helper()
	defer func() {
		if w.t.Failed() {
			w.Read(func(v storage.View) {
				w.t.Logf("clock %d", v.Clock())
				for _, r := range v.ZoneRecords(netip.Addr{}, 1000) {
					w.t.Logf("%v %s F%d R%d refused %d written %d", r.Addr, r.Name, r.Forward, r.Reverse, r.Refused, r.Written)
				}
			})
		}
	}()
	forward, reverse := slices.Clone(byHand), []string(nil)
	w.Read(func(v storage.View) {
		for l := range v.Leases(netip.Addr{}) {
			name, _, leads := names.Wanted(v, l.Addr)
			static := slices.ContainsFunc(byHand, func(s string) bool { return strings.HasPrefix(s, name+" ") })
			if name == "" {
				continue
			}
			if leads && !static {
				forward = append(forward, name+" "+l.Addr.String())
				if marked && !slices.Contains(forward, name+" DHCID") {
					forward = append(forward, name+" DHCID")
				}
			}
			reverse = append(reverse, config.ReverseName(netip.PrefixFrom(l.Addr, 32))+" PTR "+name)
		}
	})
	slices.Sort(forward)
	slices.Sort(reverse)
	if got := w.zones[forwardZone].Lines(); !slices.Equal(got, forward) {
		w.t.Errorf("%s has\n%s\nwant\n%s", forwardZone, strings.Join(got, "\n"), strings.Join(forward, "\n"))
	}
	if got := w.zones[reverseZone].Lines(); !slices.Equal(got, reverse) {
		w.t.Errorf("%s has\n%s\nwant\n%s", reverseZone, strings.Join(got, "\n"), strings.Join(reverse, "\n"))
	}
}

// Whatever happens to the clients, the DNS server and the leaders, the zones end up with exactly the names of
// the current leases, and manually written records are never touched.
func TestWriter_ModelOfClientsServersAndLeaders(t *testing.T) {
	for seed := range bulk.Size[uint64](12, 1) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) { play(t, seed) })
		})
	}
}

func play(t *testing.T, seed uint64) {
	marked := seed%4 != 3
	w := newWorld(t, seed, func(c *config.Config) {
		c.Zones[0].DHCID = &marked
		c.Zones[0].Conflict = []config.Conflict{config.ConflictNewest, config.ConflictFirst}[seed%2]
		span := lease.Seconds(3 * 3600)
		c.Lease.Default = &span
	})
	w.zones[forwardZone].Add(zonetest.Address("printer.example.org", "10.67.1.7"), zonetest.Address("mail.example.org", "10.67.0.9"))
	byHand := w.zones[forwardZone].Lines()
	w.faulty = true
	stop := w.run(3)
	defer stop()
	labels := []string{"laptop", "phone", "tablet", "printer", "mail", "radio", "camera", ""}
	for range 300 {
		<-time.After(time.Duration(w.below(4000)) * time.Millisecond)
		switch n := 1 + w.below(12); w.below(12) {
		case 0, 1, 2:
			w.release(n)
		case 3:
			w.mu.Lock()
			w.leader = w.chance.IntN(4) // Sometimes no node leads.
			w.mu.Unlock()
		default:
			w.bind(n, labels[w.below(len(labels))])
		}
	}
	w.mu.Lock()
	w.faulty, w.leader = false, int(seed%3)
	w.mu.Unlock()
	<-time.After(time.Hour + retryLast) // The longest retry delay of names and zones.
	w.judge(byHand, marked)
	if len(w.zones[reverseZone].Lines()) == 0 {
		t.Error("no client is left: the play is too short")
	}
	<-time.After(7 * time.Hour) // All leases have ended.
	w.judge(byHand, marked)
	if got := w.zones[forwardZone].Lines(); !slices.Equal(got, byHand) {
		t.Errorf("left: %q", got)
	}
}
