package storage

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const beforeDefaultAsMax = feature.DefaultAsMax - 1

// upToADay lets clients request a lease of a day.
func upToADay(c *config.Config) { c.Lease.Max = new(lease.Seconds(day)) }

// worldOfFile returns a cluster at a level, to which an operator has applied file.
func worldOfFile(t *testing.T, level uint32, file string) *world {
	t.Helper()
	c := decoded(t, file)
	if level < feature.DefaultAsMax {
		c.FillMaximums()
	}
	w := newWorldAt(t, level, office())
	w.after(2*lease.Seconds(uncommittedMax), SetConfig{Expected: w.s.revision, Config: c, Source: file})
	if w.s.revision != 2 {
		t.Fatal("the file was refused")
	}
	return w
}

func (w *world) finalizeLatest() {
	w.t.Helper()
	for _, n := range w.s.nodeList() {
		n.Level = Level
		w.must(PutNode{n})
	}
	w.must(SetLevel{Level: Level})
}

// requesting returns the lease time that client 1 gets if it requests 90 days.
func (w *world) requesting(classes ...string) lease.Seconds {
	w.t.Helper()
	b := selecting(1, "10.67.0.10")
	b.AskedLease = 90 * day
	b.Client.Classes = classes
	return w.must(b).AckedTime
}

func TestBind_V4_072_WithoutMaxAClientGetsItsDefault(t *testing.T) {
	const lab = "classes: [{name: lab, test: 'true', lease: {default: 7d}}]"
	for _, c := range []struct {
		name, file    string
		before, after lease.Seconds
	}{
		{"no key", officeFile("", "", ""), day, oneHour},
		{"a short pool", officeFile("lease: {default: 8h}", "", "lease: {default: 10m}"), day, 10 * oneMinute},
		{"below a long default", officeFile("lease: {default: 8d}", "lease: {default: 2h}", ""), 8 * day, 2 * oneHour},
		{"below two", officeFile("# max: 8d\nlease: {default: 8d, pressure: {max: 1h}}", "lease: {default: 9d}",
			"lease: {default: 2h}"), 9 * day, 2 * oneHour},
		{"below a written max", officeFile("lease:\n  default: 8d\n  max: 192h # Windows", "lease: {default: 2h}", ""),
			8 * day, 8 * day},
		{"below a max on two lines", officeFile("lease:\n  default: 8d\n  max:\n    8d", "lease: {default: 2h}", ""),
			8 * day, 8 * day},
		{"below a single time", officeFile("lease: 8d", "lease: {default: 2h}", ""), 8 * day, 8 * day},
		{"the former behaviour", officeFile("lease: {max: 24h}", "", ""), day, day},
		{"a class", officeFile(lab, "", ""), 7 * day, 7 * day},
		{"a class in a subnet with max", officeFile(lab, "lease: {max: 2h}", ""), 7 * day, 7 * day},
		{"a reservation below a class", officeFile(lab, "reservations: [{"+cardOne+", lease: {default: 3h}}]", ""),
			7 * day, 3 * oneHour},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := worldOfFile(t, Level, c.file).requesting("lab"); got != c.after {
				t.Errorf("a new cluster gives %d s, want %d s", got, c.after)
			}
			w := worldOfFile(t, beforeDefaultAsMax, c.file)
			if got := w.requesting("lab"); got != c.before {
				t.Errorf("before finalize: got %d s, want %d s", got, c.before)
			}
			booked := w.lease("10.67.0.10").Booked
			w.finalizeLatest()
			w = w.restored()
			if got := w.requesting("lab"); got != c.after {
				t.Errorf("after finalize: got %d s, want %d s", got, c.after)
			}
			if got := w.lease("10.67.0.10").Booked; got < booked {
				t.Errorf("the booking ends at %d, want at least %d", got, booked)
			}
			if left := config.Diff(w.s.config.Config, decoded(t, c.file), nil).Changes; len(left) > 0 {
				t.Errorf("the stored configuration differs from its text: %v", left)
			}
		})
	}
}

func TestDecode_ALongDefaultRespectsAnOuterMax(t *testing.T) {
	_, problems := configfile.Decode("dhcp.yaml", []byte(officeFile("lease: {max: 12h}", "lease: {default: 8d}", "")))
	if len(problems) != 1 || problems[0].Path != "subnets[0].lease" {
		t.Errorf("got the problems %v, want one for subnets[0].lease", problems)
	}
}

func TestBind_ALongDefaultOfAReservationRaisesTheMaxOfItsSubnet(t *testing.T) {
	file := officeFile("", "lease: {max: 3h}, reservations: [{"+cardOne+", lease: {default: 5d}}]", "")
	if got := worldOfFile(t, Level, file).requesting(); got != 5*day {
		t.Errorf("got %d s, want five days", got)
	}
}

// Members of the previous release refuse such a configuration, so all members must.
func TestSetConfig_P16_ALongDefaultNeedsMaxBeforeFinalize(t *testing.T) {
	w := newWorldAt(t, beforeDefaultAsMax, office())
	w.want(InvalidConfig, SetConfig{Expected: 1, Config: decoded(t, officeFile("lease: {default: 2d}", "", ""))})
}

func TestRestore_P1_ProbesForTheMaximumOfTheBackup(t *testing.T) {
	long := officeFile("lease: {default: 3d}", "lease: {default: 1h}", "")
	for _, c := range []struct {
		file  string
		level uint32
		want  lease.Seconds
	}{
		{officeFile("", "", ""), Level, oneHour},
		{officeFile("", "", ""), beforeDefaultAsMax, day},
		{officeFile("lease: {max: 5h}", "", ""), Level, 5 * oneHour},
		{officeFile("lease: {max: 5h}", "", ""), beforeDefaultAsMax, 5 * oneHour},
		{long, beforeDefaultAsMax, 3 * day},
	} {
		w := worldOfFile(t, c.level, c.file)
		w.restoreAt(noon)
		w.wantWaits(w.s.clock, oneHour)
		if want := w.s.out(w.s.config, c.want); w.s.recovery.doubt != want {
			t.Errorf("level %d, %q: probes until %d, want %d", c.level, c.file, w.s.recovery.doubt, want)
		}
	}
}

func TestBeginRecovery_P1_WaitsForReplacedConfigurations(t *testing.T) {
	const prefixes = `subnets: [{prefix: "2001:db8::/64", pools: [{range: "2001:db8:100::/48", length: 56}]}]`
	short := officeFile("lease: 2m", "", "")
	for _, c := range []struct {
		name, old, next string
		want            lease.Seconds
	}{
		{"a shorter time", officeFile("lease: 8h", "", ""), short, 8 * oneHour},
		{"no more BOOTP", officeFile("bootp: {dynamic: on, lease: 9d}", "", ""), short, 9 * day},
		{"prefixes", "lease: 6h\n" + prefixes, "lease: 2m\n" + prefixes, 6 * oneHour},
	} {
		for age, want := range map[lease.Seconds]lease.Seconds{30: c.want, 90: 2 * oneMinute} {
			t.Run(c.name, func(t *testing.T) {
				w := newWorld(t, decoded(t, c.old))
				w.apply(decoded(t, c.next+"\nbooking: {pause: 1s}"))
				w.apply(decoded(t, c.next))
				w.after(age, Tick{})
				w = w.restored()
				w.takeOverHere()
				w.wantWaits(w.s.clock, want)
			})
		}
	}
}

func TestPrepare_P1_KeepsALaterBOOTPLease(t *testing.T) {
	const a = "10.67.0.50"
	for name, before := range map[string][]Command{"a new device": nil, "after DHCP": {selecting(1, a)}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, decoded(t, officeFile("", "reservations: [{"+cardOne+", address: "+a+"}]", "")))
			for _, c := range before {
				w.must(c)
			}
			w = preparedAt(t, noon, w.backupAtNoon(), foreseen(10, bindIn(BOOTP, 1, a))).startedAt(noon)
			if l := w.lease(a); !l.BOOTP || l.Reusable != lease.Never {
				t.Errorf("got %+v, want a BOOTP lease without an end", l)
			}
			w.must(bindIn(BOOTP, 1, a))
		})
	}
}
