package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
	"port67/storage/zone"
)

// restored returns the world after a restart from a snapshot.
func (w *world) restored() *world {
	w.t.Helper()
	s, err := Restore(bytes.NewReader(w.snapshot()))
	if err != nil {
		w.t.Fatal(err)
	}
	return &world{w.t, s, w.n}
}

func (w *world) snapshot() []byte {
	w.t.Helper()
	var b bytes.Buffer
	n, err := w.s.Freeze().WriteTo(&b)
	if err != nil || n != int64(b.Len()) {
		w.t.Fatalf("wrote %d octets of %d: %v", n, b.Len(), err)
	}
	return b.Bytes()
}

// everything returns a state with one element of each kind, and every field set.
func everything(t testing.TB) *State {
	s := New()
	fill(t, reflect.ValueOf(&s.identity).Elem())
	s.clock, s.index, s.anomalies, s.level, s.epoch, s.revision, s.recovery.until, s.recovery.doubt = 2_000_000, 77, 3, Level, 5, 9, 2_000_100, 2_000_200
	s.recovery.slowPools = []SlowPool{{lease.Range{First: addr("10.67.0.30"), Last: addr("10.67.0.39")}, lease.Never}}
	s.recovery.reassigned, s.recovery.waits, s.dated = []netip.Addr{addr("10.67.0.30"), addr("2001:db8:67::30")}, recoveryWaits{{addr("10.67.0.10"), 67}}, clockAnchor{67, 68}
	for i := range s.buckets {
		s.buckets[i] = NodeID(fmt.Sprint("node ", i%3))
	}
	s.recovery.predecessor = predecessor{4, []OldMember{{"old", "ca", "n1", "n1:1", "warrant"}}, []lease.Lease{{Addr: addr("10.67.0.31"), Client: "c", Status: lease.Bound}}, 67, 68, recoveryProgress{"old", 71, true, false, true, 69, 70, 71}}
	s.nodes = make([]Node, 1)
	fill(t, reflect.ValueOf(&s.nodes[0]).Elem())
	s.tokens = make([]Token, 1)
	fill(t, reflect.ValueOf(&s.tokens[0]).Elem())
	s.formers = make([]formerIdentifier, 1)
	fill(t, reflect.ValueOf(&s.formers[0]).Elem())
	s.main.history = make([]Revision, 1)
	fill(t, reflect.ValueOf(&s.main.history[0]).Elem())
	s.arbitration = arbitration{ticket: "5eed", tookOver: TakeOver{Node: "n1", Wall: 7}}
	s.main.lastFiles = lastFiles{files: []LastFile{{Author: "ada", Revision: 6, Edited: 7}}, dropped: s.main.history[:1:1]}
	s.main.sync = SyncState{SyncRun{Host: "head", Trouble: "the file is empty", Every: 10, Trial: true}, 67, 60}
	s.parts = []Part{{Name: "bmc", Created: 5, history: s.main.history, lastFiles: s.main.lastFiles, sync: s.main.sync}}
	s.recovery.caution = caution{floor: 67, credentials: access.Credentials{{1}}, labels: true, heard: []string{"netbox"}}
	bootPools, _ := config.Compile(office(bootp(86400)))
	s.replaced = []replacedConfig{{grantTermsOf(bootPools, Level), 67}}
	accounts, tokens := make([]access.Account, 1), make([]access.Token, 1)
	fill(t, reflect.ValueOf(&accounts[0]).Elem())
	fill(t, reflect.ValueOf(&tokens[0]).Elem())
	s.access = access.NewBook(accounts, tokens)
	s.trail = access.NewTrail(make([]access.Record, 2))
	s.zones.Term, s.zones.Keys, s.zones.Troubles = 3, make([]zone.Key, 1), make([]zone.Trouble, 1)
	fill(t, reflect.ValueOf(&s.zones.Keys[0]).Elem())
	fill(t, reflect.ValueOf(&s.zones.Troubles[0]).Elem())
	s.zones.Put(zone.Record{
		Addr: addr("10.67.0.12"), Name: "y.example.org", Client: "c", Forward: zone.Present, Reverse: zone.Uncertain, Refused: zone.Taken, Written: 67,
	})
	s.reservations.SetCounters(9, 7)
	s.reservations.Put(printerRecord("10.67.0.15"))
	fill(t, reflect.ValueOf(&s.receivers).Elem())
	s.declines, s.sources = make([]declineRecord, 1), make([]SourceState, 1)
	fill(t, reflect.ValueOf(&s.sources[0]).Elem())
	fill(t, reflect.ValueOf(&s.declines[0]).Elem())
	s.ended = pinned.Of([]pinned.Wait{{
		Addr: addr("10.67.0.16"), Change: 4, Address: pinned.Address{
			Device: []string{"ha", "hb"}, Lease: 600, Clients: []lease.Machine{{Client: "cx", CHAddr: "a"}},
		},
		Since: 5, Until: lease.Never,
	}})
	s.serials.Begin(1_800_000_000)
	s.calendar = s.calendar.Note(60, 1_800_000_000).Skip(61, 67)
	s.serials.Changed(3)
	s.leases.SetMoved(1_999_999, addr("10.67.0.2"))
	var why string
	if s.config, s.text, why = compile(office(printer("10.67.0.100")), Level); why != "" {
		t.Fatal(why)
	}
	l := lease.Lease{
		Addr: addr("10.67.0.12"), Client: "c", Status: lease.Bound, Booked: 2_000_001, Reusable: 2_000_002,
		Withheld: 2_000_003, Start: 1, Last: 2, AckedTime: 3, HType: 4, CHAddr: "x", Hostname: "y", RelayInfo: "z",
		BOOTP: true, Counted: "modem",
	}
	s.leases.SetCounted(addr("10.67.0.3"), true)
	s.leases.Put(l)
	s.setDrainCause(s.nodes[0].ID, DrainForStop)
	s.settled.changed()
	return s
}

// local are the fields of State that no snapshot holds, with the reason.
func local() map[string]string {
	return map[string]string{
		"settled": "a cache of the digest", "accessDigest": "the same",
		"digestHistory": "what this node observed",
		"own":           "follows from nodes",
		"ownership":     "follows from nodes and buckets",
		"known6":        "follows from identity",
		"trace":         "only a copy for readers has one", "recovery.evidence": "only a state that is being restored has any",
		"config":      "compared as text",
		"leases":      "compared by their sum and by Check",
		"zonesDigest": "a cache of the digest", "receiversDigest": "the same", "sourcesDigest": "the same",
		"endedDigest": "the same", "regrants": "what this node observed",
	}
}

// fieldsOf returns the fields of s by name. The fields of the recovery count singly.
func fieldsOf(s *State) map[string]reflect.Value {
	out := map[string]reflect.Value{}
	for prefix, part := range map[string]any{"": s, "recovery.": &s.recovery} {
		for field, v := range reflect.ValueOf(part).Elem().Fields() {
			out[prefix+field.Name] = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
		}
	}
	delete(out, "recovery")
	return out
}

// TestEverything_P14 fails when a field of State, Node, Token, Revision or Lease is forgotten in snapshots.
func TestEverything_P14(t *testing.T) {
	s := everything(t)
	w := world{t: t, s: s}
	got := w.restored().s
	have := fieldsOf(got)
	for name, a := range fieldsOf(s) {
		if _, ok := local()[name]; ok {
			continue
		}
		if a.IsZero() {
			t.Errorf("field %s: everything leaves it empty", name)
		}
		if name == "zones" {
			if diff := cmp.Diff(s.zones.ZoneStates, got.zones.ZoneStates); diff != "" || !slices.Equal(ViewOf(s).ZoneRecords(netip.Addr{}, 9), ViewOf(got).ZoneRecords(netip.Addr{}, 9)) {
				t.Errorf("zones: written (-), restored (+):\n%s", diff)
			}
			continue
		}
		if name == "reservations" {
			wrote, read := slices.Collect(s.reservations.All(0)), slices.Collect(got.reservations.All(0))
			if diff := cmp.Diff(wrote, read, cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})); diff != "" || s.reservations.Counters != got.reservations.Counters {
				t.Errorf("reservations: written (-), restored (+):\n%s", diff)
			}
			continue
		}
		opts := cmp.Options{cmp.Comparer(func(a, b *lease.Calendar) bool { return reflect.DeepEqual(a, b) }), cmp.AllowUnexported(access.Book{}, access.Trail{}, identity{}, secondAuthority{}, declineRecord{}, formerIdentifier{}, recoveryWait{}, clockAnchor{}, predecessor{}, recoveryProgress{}, zone.Serials{}, pinned.Waits{}), cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})}
		opts = append(opts, cmp.Comparer(func(a, b replacedConfig) bool { return reflect.DeepEqual(a, b) }))
		opts = append(opts, cmp.AllowUnexported(arbitration{}, lastFiles{}, caution{}, Part{}))
		if diff := cmp.Diff(a.Interface(), have[name].Interface(), opts); diff != "" {
			t.Errorf("field %s: written (-), restored (+):\n%s", name, diff)
		}
	}
	if s.Digest() != got.Digest() {
		t.Error("the digests differ")
	}
	for _, err := range got.leases.Check() {
		t.Error(err)
	}
	if d, ok := ViewOf(got).DigestAt(77); !ok || d != s.Digest() {
		t.Error("a restored state does not know its digest")
	}
}

// TestDigest_SeesEveryField_P9: a digest that omits a field would miss a divergence.
func TestDigest_SeesEveryField_P9(t *testing.T) {
	base := everything(t).Digest()
	changes := map[string]func(*State){
		"ended": func(s *State) { s.setEnded(pinned.Waits{}) },
		"clock": func(s *State) { s.clock++ }, "dated": func(s *State) { s.dated.wall++ }, "recovery.waits": func(s *State) { s.recovery.waits[0].until++ },
		"anomalies": func(s *State) { s.anomalies++ }, "level": func(s *State) { s.level++ },
		"calendar": func(s *State) { s.calendar = s.calendar.Note(68, 1) },
		"declines": func(s *State) { s.declines[0].at++ },
		"identity": func(s *State) { s.identity.caKey[0]++ },
		"revision": func(s *State) { s.revision++ }, "recovery.until": func(s *State) { s.recovery.until++ }, "recovery.doubt": func(s *State) { s.recovery.doubt++ }, "recovery.slowPools": func(s *State) { s.recovery.slowPools[0].Until-- },
		"recovery.reassigned": func(s *State) { s.recovery.reassigned = s.recovery.reassigned[:1] },
		"text":                func(s *State) { s.text[0]++ },
		"formers":             func(s *State) { s.formers[0].until++ },
		"main":                func(s *State) { s.main.history[0].Wall++ },
		"replaced":            func(s *State) { s.replaced[0].at++ },
		"arbitration":         func(s *State) { s.arbitration.tookOver.Wall++ },
		"main.lastFiles":      func(s *State) { s.main.lastFiles.files[0].Edited++ },
		"main.sync":           func(s *State) { s.main.sync.Since++ },
		"parts":               func(s *State) { s.parts[0].Created++ },
		"recovery.caution":    func(s *State) { s.recovery.caution.labels = false },
		"buckets":             func(s *State) { s.buckets[200] = "x" },
		"epoch":               func(s *State) { s.epoch++ },
		"nodes":               func(s *State) { s.nodes[0].Drained = false },
		"tokens":              func(s *State) { s.tokens[0].UsedBy = "x" },
		"trail":               func(s *State) { s.trail.Add(access.Record{}) },
		"access":              func(s *State) { s.access.Delete("text 0") },
		"term":                func(s *State) { s.zones.Term++ },
		"zones":               func(s *State) { s.zones.Put(zone.Record{Addr: addr("10.67.0.12"), Name: "y.example.org"}) },
		"keys":                func(s *State) { s.zones.Keys[0].Secret[0]++ },
		"trouble":             func(s *State) { s.zones.Troubles[0].Why = "" },
		"leases":              func(s *State) { s.leases.Delete(addr("10.67.0.12")) },
		"drainCauses":         func(s *State) { s.drainCauses = nil },
		"reservations":        func(s *State) { s.reservations.Delete(3) }, "recovery.predecessor": func(s *State) { s.recovery.predecessor.unjudged = 0 },
		"given":     func(s *State) { s.reservations.Last++ },
		"receivers": func(s *State) { s.receivers.Receivers[0].Dropped++ }, "sources": func(s *State) { s.sources[0].Status.Losses++ },
		"moved":   func(s *State) { s.leases.Advance(s.clock, 1) },
		"serials": func(s *State) { s.serials.Changed(4) },
		"counted": func(s *State) { s.leases.SetCounted(addr("10.67.0.4"), true) },
		"whole":   func(s *State) { s.leases.SetCounted(addr("10.67.0.3"), false) },
	}
	for name := range fieldsOf(New()) {
		_, isLocal := local()[name]
		if _, ok := changes[name]; !ok && !isLocal && name != "index" {
			t.Errorf("field %s: say here how it shows in the digest", name)
		}
	}
	for name, change := range changes {
		s := everything(t)
		change(s)
		if s.Digest() == base {
			t.Errorf("a change of %s does not show in the digest", name)
		}
	}
}

// TestFreeze_KeepsWhatWas_P14: changes after Freeze are not in the snapshot.
func TestFreeze_KeepsWhatWas_P14(t *testing.T) {
	w := newWorld(t, office())
	w.must(selecting(1, "10.67.0.12"))
	before, frozen := w.snapshot(), w.s.Freeze()
	w.must(selecting(2, "10.67.0.13"))
	w.must(PutNode{node(nodeB)})
	w.must(DrainNode{ID: nodeA, Drained: true})
	w.must(AddToken{Hash: [32]byte{1}, Expires: w.s.clock + 100})
	w.must(UseToken{[32]byte{1}, node(nodeB)})
	w.must(Decline{Addr: addr("10.67.0.13"), Key: client(2).Key})
	then(otherPool)(w)
	var after bytes.Buffer
	if _, err := frozen.WriteTo(&after); err != nil || !bytes.Equal(before, after.Bytes()) {
		t.Errorf("the snapshot follows the state: %v", err)
	}
}

// randomCommand returns a random command of a client, operator or node. It may be invalid.
func randomCommand(r *rand.Rand, w *world) Command {
	a := netip.AddrFrom4([4]byte{10, 67, 0, byte(8 + r.Intn(14))})
	n := byte(r.Intn(14))
	c := client(n)
	if r.Intn(4) == 0 {
		c.Key = lease.ClientIDKey([]byte{0, 'p', n & 3})
	}
	c.Hostname, c.Firmware = []string{"", "laptop"}[r.Intn(2)], r.Intn(3) == 0
	asked := []lease.Seconds{0, 300, 86400}[r.Intn(3)]
	switch k := r.Intn(44); {
	case k > 39:
		return randomAccessCommand(r, w)
	case k < 16:
		b := Bind{Client: c, Link: link, Addr: a, Mode: Mode(1 + r.Intn(5)), AskedLease: asked}
		if r.Intn(5) == 0 {
			b.Addr = netip.Addr{}
		}
		return b
	case k < 22:
		return Offer{Client: c, Link: link, Wish: a, Asked: a.Next()}
	case k < 25:
		return Extend{Addr: a, Key: c.Key, AskedLease: asked, HType: c.HType, CHAddr: c.CHAddr}
	case k < 28:
		return Release{Addr: a, Key: c.Key, HType: c.HType, CHAddr: c.CHAddr}
	case k < 31:
		return Decline{Addr: a, Key: c.Key, Held: r.Intn(2) == 0, HType: c.HType, CHAddr: c.CHAddr}
	case k < 32:
		if r.Intn(2) == 0 {
			return Conflict{Addr: a, CHAddr: c.CHAddr}
		}
		return ClearDeclined{}
	case k < 33:
		return ReleaseLease{Addr: a}
	case k < 34:
		return DeleteLease{Addr: a}
	case k < 36:
		return AddToken{Hash: [32]byte{byte(r.Intn(4))}, Expires: w.s.clock + lease.Instant(r.Intn(1000))}
	case k < 37:
		return UseToken{[32]byte{byte(r.Intn(4))}, node(nodeB)}
	case k < 38:
		return SetConfig{Expected: w.s.revision, Config: randomConfig(r), Source: "text"}
	}
	return Tick{}
}

// TestApply_AnyHistory_P9_P14_D8: a random history gives the same results and the same final state, whether
// its commands come one by one or in batches. The same holds for a node that is restored from a snapshot of
// any index, written while the log advances. Each number is an entry, and 0 is a no-op.
func TestApply_AnyHistory_P9_P14_D8(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewSource(0))
		straight, batched := newWorld(t, office()), newWorld(t, office())
		var restored []*State // one from every index
		for _, seed := range rapid.SliceOfN(rapid.Int64(), 25, 25).Draw(t, "entries") {
			if r.Seed(seed); seed == 0 {
				continue
			}
			at := straight.s.clock + lease.Instant(r.Intn(2000))
			frozen, written := straight.s.Freeze(), make(chan []byte)
			go func() {
				var b bytes.Buffer
				_, _ = frozen.WriteTo(&b)
				written <- b.Bytes()
			}()
			var batch []Command
			var one []Result
			for range 1 + r.Intn(4) {
				c := randomCommand(r, straight)
				straight.n++
				e := Entry{At: at, Commands: []Command{c}}
				batch, one = append(batch, c), append(one, straight.s.Apply(straight.n, e)[0])
				for _, s := range restored {
					s.Apply(straight.n, e)
				}
			}
			late, err := Restore(bytes.NewReader(<-written))
			if err != nil {
				t.Fatal(err)
			}
			for i, c := range batch {
				late.Apply(straight.n-uint64(len(batch)-1-i), Entry{At: at, Commands: []Command{c}})
			}
			restored = append(restored, late)
			batched.n++
			all := batched.s.Apply(batched.n, Entry{At: at, Commands: batch})
			if diff := cmp.Diff(one, all, cmpopts.EquateComparable(netip.Addr{})); diff != "" {
				t.Fatalf("%#v: one by one (-), at once (+):\n%s", batch, diff)
			}
			for i, s := range append(restored, batched.s) {
				if s.Digest() != straight.s.Digest() {
					t.Fatalf("after %#v: the state restored %d entries ago, or that of batches, differs", batch, len(restored)-i)
				}
			}
			for _, err := range Check(straight.s) {
				t.Fatalf("after %#v: %v", batch, err)
			}
		}
	})
}

// TestSnapshot_SameOctets: equal states write equal snapshots.
func TestSnapshot_SameOctets(t *testing.T) {
	w := newWorld(t, office())
	for n := byte(1); n < 9; n++ {
		w.must(Bind{Client: client(n), Link: link, Mode: Selecting})
	}
	if !bytes.Equal(w.snapshot(), w.restored().snapshot()) {
		t.Error("a restored state writes other octets")
	}
	if !bytes.HasPrefix(w.snapshot(), binary.AppendUvarint([]byte("port67 state 1\n"), 5)) {
		t.Error("the header changed")
	}
}

// If more leases expire than one command frees, a batch, its single commands and a restored state still
// agree, and free addresses are found.
func TestApply_JumpOfTheClock_P9_P14(t *testing.T) {
	jumped := func() *world {
		w := newWorld(t, office(func(c *config.Config) {
			c.Subnets[0].Prefix = netip.MustParsePrefix("10.67.0.0/16")
			c.Subnets[0].Pools[0].Range = span("10.67.0.10", "10.67.79.255")
		}))
		for a := addr("10.67.0.10"); a != addr("10.67.80.0"); a = a.Next() {
			w.s.leases.Put(lease.Lease{
				Addr: a, Client: lease.Key(a.String()), Status: lease.Bound, Booked: w.s.clock + 10, Reusable: w.s.clock + 20,
			})
		}
		return w
	}
	const wide = "10.67.0.0/16"
	var batch []Command
	for n := range byte(3) {
		batch = append(batch, Bind{Client: client(n), Link: wide, Mode: Selecting})
	}
	one, broken, all := jumped(), jumped(), jumped()
	at := one.s.clock + 1000
	for _, c := range batch {
		one.n, broken.n = one.n+1, broken.n+1
		one.s.Apply(one.n, Entry{At: at, Commands: []Command{c}})
		broken.s.Apply(broken.n, Entry{At: at, Commands: []Command{c}})
		broken = broken.restored()
	}
	all.n++
	results := all.s.Apply(all.n, Entry{At: at, Commands: batch})
	for i, r := range results {
		if r.Refusal != Granted {
			t.Errorf("command %d: refusal %d: %s", i, r.Refusal, r.Detail)
		}
	}
	if due, ok := all.view().NextDue(); !ok || due > at {
		t.Fatalf("next due at %d, %t: nothing was left behind, the test is too tame", due, ok)
	}
	if one.s.Digest() != all.s.Digest() || one.s.Digest() != broken.s.Digest() {
		t.Error("three digests")
	}
}

// TestRestore_RefusesDamage: every changed or missing byte is detected.
func TestRestore_RefusesDamage(t *testing.T) {
	w := world{t: t, s: everything(t)}
	good := w.snapshot()
	for i := range good {
		if i%7 == 0 {
			if _, err := Restore(bytes.NewReader(good[:i])); err == nil {
				t.Fatalf("the first %d of %d octets were taken for a snapshot", i, len(good))
			}
		}
		bad := bytes.Clone(good)
		bad[i] ^= 0x10
		if _, err := Restore(bytes.NewReader(bad)); err == nil {
			t.Fatalf("a flipped bit in octet %d of %d was not noticed", i, len(good))
		}
	}
}

func TestRestore_SaysWhatIsWrong(t *testing.T) {
	w := world{t: t, s: everything(t)}
	good := w.snapshot()
	end := bytes.LastIndex(good, []byte("\x03end"))
	with := func(name string, payload []byte) []byte {
		var b bytes.Buffer
		b.Write(good[:end])
		sw := sectionWriter{to: &b}
		sw.section(name, payload)
		b.Write(good[end:])
		return b.Bytes()
	}
	other := bytes.Clone(good[:end])
	for _, c := range []struct {
		name string
		b    []byte
		want string
	}{
		{"empty", nil, "begins with"},
		{"another format", []byte("port67 state 2\nwhatever follows"), "cannot read"},
		{"a section of a later release", with("futures", []byte{1}), `"futures"): unknown section, written by a later release`},
		{"a section twice", with("nodes", []byte{0}), `"nodes"): out of order`},
		{"no end", other, "the last section is missing"},
		{"other leases than under the digest", with("leases", appendText(nil, (&lease.Lease{
			Addr: addr("10.67.0.13"), Client: "c", Status: lease.Bound,
		}).Append(nil))), "digest"},
		{"a lease that is none", with("leases", []byte{1, 9}), "lease: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Restore(bytes.NewReader(c.b))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want it to say %q", err, c.want)
			}
		})
	}
}

// FuzzRestore: any accepted input is a valid state that survives another snapshot and restore.
func FuzzRestore(f *testing.F) {
	var b bytes.Buffer
	_, _ = everything(f).Freeze().WriteTo(&b)
	f.Add(b.Bytes())
	b.Reset()
	_, _ = New().Freeze().WriteTo(&b)
	f.Add(b.Bytes())
	f.Fuzz(func(t *testing.T, in []byte) {
		s, err := Restore(bytes.NewReader(in))
		if err != nil {
			return
		}
		w := world{t: t, s: s}
		if w.restored().s.Digest() != s.Digest() {
			t.Error("restored to another state")
		}
	})
}

// FuzzSections puts arbitrary bytes into each section of a good snapshot, with a correct checksum so that
// they reach the parser. A section must be refused, or be written back unchanged.
func FuzzSections(f *testing.F) {
	var b bytes.Buffer
	_, _ = everything(f).Freeze().WriteTo(&b)
	parts := sectionsOf(f, b.Bytes())
	for i, p := range parts {
		f.Add(uint8(i), p.payload)
	}
	f.Fuzz(func(t *testing.T, which uint8, payload []byte) {
		i := int(which) % (len(parts) - 1) // The last is the digest.
		r := restorer{state: New()}
		for k, p := range parts[:len(parts)-1] {
			if k == i {
				p.payload = payload
			}
			if r.take(p.name, p.payload) != nil {
				return
			}
			r.sections++
		}
		w := world{t: t, s: r.state}
		if again := w.restored().s; again.Digest() != r.state.Digest() {
			t.Errorf("section %q: %x is restored to another state", parts[i].name, payload)
		}
	})
}

type part struct {
	name    string
	payload []byte
}

func sectionsOf(tb testing.TB, snapshot []byte) (parts []part) {
	r := restorer{from: bytes.NewReader(snapshot[len(snapshotHeader):])}
	for len(parts) == 0 || parts[len(parts)-1].name != endSection {
		name, payload, err := r.next()
		if err != nil {
			tb.Fatal(err)
		}
		parts = append(parts, part{name, payload})
	}
	return parts
}
