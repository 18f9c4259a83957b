package storage

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const (
	oneMinute lease.Seconds = 60
	oneHour                 = 60 * oneMinute
	// cardOne is the hardware address of client(1).
	cardOne = `hardware: "02:67:00:00:00:01"`
)

func decoded(t *testing.T, text string) *config.Config {
	t.Helper()
	c, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

// officeFile returns a file with the subnet of office, one pool, and further keys for the top, the subnet
// and the pool.
func officeFile(top, subnet, pool string) string {
	return fmt.Sprintf("%s\nsubnets: [{prefix: %s, pools: [{range: 10.67.0.10-10.67.0.19, %s}], %s}]", top, link,
		pool, subnet)
}

func (w *world) apply(c *config.Config) {
	w.t.Helper()
	w.must(SetConfig{Expected: w.s.revision, Config: c})
}

// restoreAt replaces the cluster by a restore of its state with this release.
func (w *world) restoreAt(wall int64) {
	w.t.Helper()
	found := Found{ClusterID: "new", CACert: []byte{3}, CAKey: []byte{4}, Node: Node{ID: nodeB, Level: Level}}
	if got := w.s.Prepare(found, wall); got.Refusal != Granted {
		w.t.Fatalf("the restore is refused: %s", got.Detail)
	}
}

func (w *world) takeOverHere() {
	w.t.Helper()
	begin, _ := w.view().AfterTakeOver(1, noon)
	w.must(begin)
}

// wantWaits checks that each pool, in the order of AllPools, is closed for a lease of that time from since on.
func (w *world) wantWaits(since lease.Instant, times ...lease.Seconds) {
	w.t.Helper()
	for i, p := range w.s.config.AllPools() {
		want := endOfLease(&w.s.config.Booking, since, times[i])
		if got := w.view().ClosedUntil(p); got != want {
			w.t.Errorf("pool %v is closed until %d, want %d for leases of %d s", p.Range, got, want, times[i])
		}
	}
}

func TestRestore_P1_WaitsForTheCeiling(t *testing.T) {
	const former = feature.Ceilings - 1
	minimum := officeFile(`reservations: [{`+cardOne+`, lease: {min: 1h}}]`+"\nlease: {default: 8h}", "lease: 2m", "")
	for _, c := range []struct {
		name, file string
		level      uint32
		want       []lease.Seconds
	}{
		{"the site of the README", officeFile("lease: 1h", "", ""), Level, []lease.Seconds{oneHour}},
		{"the same before an upgrade", officeFile("lease: 1h", "", ""), former, []lease.Seconds{oneHour}},
		{"a pool whose addresses can be reserved", officeFile("", "lease: 8h", "lease: 2m"), former,
			[]lease.Seconds{8 * oneHour}},
		{"BOOTP by a reservation",
			officeFile("", `reservations: [{`+cardOne+`, bootp: {dynamic: on}}]`, ""), Level,
			[]lease.Seconds{lease.Infinite}},
		{"BOOTP by a global reservation, with a time",
			officeFile(`reservations: [{`+cardOne+`, bootp: {dynamic: on, lease: 30d}}]`, "", ""), Level,
			[]lease.Seconds{30 * day}},
		{"a BOOTP time without BOOTP",
			officeFile("", `reservations: [{`+cardOne+`, bootp: {lease: 30d}}]`, ""), Level, []lease.Seconds{oneHour}},
		{"a minimum above the maximum", minimum, Level, []lease.Seconds{2 * oneMinute}},
		{"the same where the minimum prevailed", minimum, former, []lease.Seconds{oneHour}},
		{"keep-expiry", officeFile("keep-expiry: on", "", ""), Level, []lease.Seconds{oneHour}},
		{"the same where it gave the maximum", officeFile("keep-expiry: on", "", ""), former, []lease.Seconds{day}},
		{"a subnet inside a prefix pool", `
subnets:
  - {prefix: "2001:db8:1::/64", lease: 2m, pools: [{range: "2001:db8:100::/48", length: 56}],
     exclude: ["2001:db8:100::/64"]}
  - {prefix: "2001:db8:100::/64", lease: 8h, pools: ["2001:db8:100::1-2001:db8:100::9"]}`, Level,
			[]lease.Seconds{8 * oneHour, 2 * oneMinute}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorldAt(t, c.level, decoded(t, c.file))
			w.restoreAt(noon)
			w.wantWaits(w.s.clock, c.want...)
		})
	}
}

func TestRestore_P1_SubnetInsideAPrefixPoolHasItsOwnWait(t *testing.T) {
	w := newWorld(t, decoded(t, `
subnets:
  - {prefix: "2001:db8:1::/64", lease: 2m, pools: [{range: "2001:db8:100::/48", length: 56}],
     exclude: ["2001:db8:100:5::/64"]}
  - {prefix: "2001:db8:100:5::/64", lease: 8h}`))
	w.restoreAt(noon)
	if got, want := w.s.closedUntil(addr("2001:db8:100:5::50"), 0), w.s.out(w.s.config, 8*oneHour); got != want {
		t.Errorf("the address is closed until %d, want %d", got, want)
	}
}

// twoPools returns a file with a short subnet of two pools, and further keys for the first pool.
func twoPools(first string) string {
	return fmt.Sprintf(`subnets: [{prefix: %s, lease: 10m,
  pools: [{range: 10.67.0.10-10.67.0.19, %s}, {range: 10.67.0.20-10.67.0.29, lease: 1d}]}]`, link, first)
}

func TestRestore_P1_FirstConfigurationCounts(t *testing.T) {
	w := newWorld(t, decoded(t, twoPools("")))
	w.restoreAt(noon)
	w.apply(decoded(t, twoPools("lease: 8h")))
	since := w.s.clock
	w.must(w.view().FirstCommand(noon))
	w.apply(decoded(t, twoPools("lease: 3d"))) // The old cluster cannot have had this one.
	if got, want := w.view().ClosedUntil(w.s.config.AllPools()[0]), endOfLease(&w.s.config.Booking, since,
		8*oneHour); got != want {
		t.Errorf("the pool is closed until %d, want %d", got, want)
	}
}

func TestTakeOver_P1_RepeatedChangeCounts(t *testing.T) {
	for change, want := range map[string]lease.Seconds{
		"lease: 8h":                       8 * oneHour, // It is shorter than the lease time of the other pool.
		"bootp: {dynamic: on, lease: 3d}": 3 * day,
		"lease: 2m":                       10 * oneMinute,
	} {
		w := newWorld(t, decoded(t, twoPools("")))
		w.takeOverHere()
		since := w.s.clock
		w.s = w.s.clone()
		w.after(5*oneMinute, Tick{})
		w.apply(decoded(t, twoPools(change)))
		w.wantWaits(since, want, day)
	}
}

func TestTakeOver_P1_ChangeCountsWhileOnlyBOOTPWaits(t *testing.T) {
	w := newWorld(t, decoded(t, officeFile("bootp: {dynamic: on, lease: 1d}", "", "")))
	w.takeOverHere()
	since := w.s.clock
	w.after(3*oneHour, Tick{})
	w.apply(decoded(t, officeFile("bootp: {dynamic: on, lease: 30d}", "", "")))
	w.wantWaits(since, 30*day)
}

func TestRestore_P1_UntilKnowsARaisedMaximum(t *testing.T) {
	for _, gap := range []bool{false, true} {
		w := newWorld(t, decoded(t, officeFile("lease: 10m", "", "")))
		if gap {
			w.s.ForeseeGap()
		}
		raised := decoded(t, officeFile("lease: {default: 10m, max: 8h}", "", ""))
		phone := selecting(1, "10.67.0.10")
		phone.AskedLease = 90 * day
		w.s.Foresee(Entry{At: w.s.clock, Commands: []Command{SetConfig{Expected: w.s.revision, Config: raised}}})
		w.s.Foresee(Entry{At: w.s.clock, Commands: []Command{phone}})
		w.restoreAt(noon)
		w.wantWaits(w.s.clock, 8*oneHour)
	}
}

func TestBind_MinimumOfAReservationYieldsToTheMaximum(t *testing.T) {
	file := officeFile(`reservations: [{`+cardOne+`, lease: {min: 1h}}]`+"\nlease: {default: 8h}", "lease: 2m", "")
	for level, want := range map[uint32]lease.Seconds{feature.Ceilings - 1: oneHour, Level: 2 * oneMinute} {
		w := newWorldAt(t, level, decoded(t, file))
		b := selecting(1, "10.67.0.10")
		b.AskedLease = oneMinute
		if got := w.must(b).AckedTime; got != want {
			t.Errorf("level %d: got %d s, want %d s", level, got, want)
		}
	}
	wantWarning(t, file, "reservations[0].lease.min", "1h is longer than 2m")
}

func wantWarning(t *testing.T, file, path, text string) {
	t.Helper()
	got := decoded(t, file).Warnings()
	if len(got) != 1 || got[0].Path != path || !strings.Contains(got[0].Text, text) {
		t.Errorf("got the warnings %v, want one for %s with %q", got, path, text)
	}
}

func TestBind_SuccessorOfABOOTPDeviceGetsTheUsualTime(t *testing.T) {
	file := officeFile("keep-expiry: on", `reservations: [{`+cardOne+`, address: 10.67.0.50}]`, "")
	for level, want := range map[uint32]lease.Seconds{feature.Ceilings - 1: day, Level: oneHour} {
		w := newWorldAt(t, level, decoded(t, file))
		w.must(bindIn(BOOTP, 1, "10.67.0.50"))
		if got := w.must(selecting(1, "10.67.0.50")).AckedTime; got != want {
			t.Errorf("level %d: got %d s, want %d s", level, got, want)
		}
	}
}

// The table here lacks a layer of settings, as it would after a careless change.
func TestBind_P1_NoGrantExceedsItsCeiling(t *testing.T) {
	w := newWorld(t, decoded(t, officeFile("lease: 8h\nbootp: {dynamic: on}", "", "")))
	w.s.config.Ceilings = config.NewCeilingTable(nil, config.Ceiling{Usual: oneHour, Asked: 2 * oneHour, BOOTP: day})
	for asked, want := range map[lease.Seconds]lease.Seconds{0: oneHour, day: 2 * oneHour} {
		b := selecting(1, "10.67.0.10")
		b.AskedLease = asked
		if got := w.must(b).AckedTime; got != want {
			t.Errorf("asked for %d s: got %d s, want %d s", asked, got, want)
		}
	}
	w.want(Exhausted, bindIn(BOOTP, 2, "10.67.0.11"))
}

// routerFile returns a file with a prefix pool that excludes a subnet of hosts, further keys for that pool,
// and a reservation for a router. host(2) has a reserved address in the excluded subnet.
func routerFile(pool, reservation string) string {
	return fmt.Sprintf(`
subnets:
  - prefix: "2001:db8:1::/64"
    pools: [{range: "2001:db8:100::/56", length: 60, %s}]
    exclude: ["2001:db8:100:ff::/64"]
    reservations: [{%s}]
  - prefix: "2001:db8:100:ff::/64"
    reservations: [{hardware: "02:67:00:00:00:02", address: "2001:db8:100:ff::2"}]
classes: [{name: a, test: "true"}, {name: b, test: "true"}]`, pool, reservation)
}

// gets reports whether a client that boots on a link is granted its reserved address or prefix.
func (w *world) gets(c Client, link string, unit string) bool {
	a, bits := unitOf(netip.MustParsePrefix(unit))
	return w.do(Bind{Client: c, Link: link, Addr: a, Bits: bits, Mode: Selecting}).Refusal == Granted
}

func TestRestore_P1_ChangedReservationIsNotTrusted(t *testing.T) {
	inB := router(1)
	inB.Classes = []string{"b"}
	const (
		narrow = `prefix: "2001:db8:100::/60"`
		wide   = `prefix: "2001:db8:100::/59"`
	)
	for _, c := range []struct {
		name, before, after, unit string
		want                      bool
	}{
		{"a wider prefix", cardOne + ", " + narrow, cardOne + ", " + wide, "2001:db8:100::/59", false},
		{"another class", `class: a, one-device: on, address: "2001:db8:1::5", ` + narrow,
			`class: b, one-device: on, address: "2001:db8:1::5", ` + narrow, "2001:db8:100::/60", false},
		{"another name", cardOne + ", " + wide, cardOne + ", hostname: r1, " + wide, "2001:db8:100::/59", true},
	} {
		w := newWorld(t, decoded(t, routerFile("", c.before)))
		w.restoreAt(noon)
		w.must(w.view().FirstCommand(noon))
		w.apply(decoded(t, routerFile("", c.after)))
		if got := w.gets(inB, "2001:db8:1::/64", c.unit); got != c.want {
			t.Errorf("%s: granted is %v, want %v", c.name, got, c.want)
		}
	}
}

func TestRestore_P1_PrefixThatCoversASubnetIsNotTrusted(t *testing.T) {
	const covering = cardOne + `, prefix: "2001:db8:100:f0::/60"`
	for pool, trusted := range map[string]bool{"": false, "uplink: 0/64": false, "uplink: 15/64": true} {
		file := routerFile(pool, covering)
		for link, c := range map[string]struct {
			Client
			unit string
		}{
			"2001:db8:1::/64":      {router(1), "2001:db8:100:f0::/60"},
			"2001:db8:100:ff::/64": {host(2), "2001:db8:100:ff::2/128"},
		} {
			if !newWorld(t, decoded(t, file)).gets(c.Client, link, c.unit) {
				t.Errorf("%q: %s is refused without a recovery", pool, c.unit)
			}
			w := newWorld(t, decoded(t, file))
			w.restoreAt(noon)
			if got := w.gets(c.Client, link, c.unit); got != trusted {
				t.Errorf("%q: %s is granted during the recovery: %v, want %v", pool, c.unit, got, trusted)
			}
		}
		if !trusted {
			wantWarning(t, file, "subnets[0].reservations[0].prefix", "contains the subnet 2001:db8:100:ff::/64")
		} else if got := decoded(t, file).Warnings(); len(got) > 0 {
			t.Errorf("%q: got the warnings %v, want none", pool, got)
		}
	}
}
