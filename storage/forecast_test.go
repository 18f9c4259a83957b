package storage

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/internal/feature"
)

func (w *world) restoreWait() string { return RestoreWait(func(read func(View)) { read(w.view()) }) }

func TestRestoreWait_NamesTheCause(t *testing.T) {
	const (
		start  = "a restore would close the pools to new clients "
		factor = ". The wait is that time multiplied by booking.factor (2), plus the grace period"
		probe  = ". Only a probe protects a client that requests a longer lease after the last backup; a single " +
			"lease time, as in lease: 1h, rules that out"
	)
	phone := selecting(1, "10.67.0.12")
	phone.AskedLease = 90 * day
	for _, c := range []struct {
		name, file string
		level      uint32
		commands   []Command
		want       string
	}{
		{"the defaults", officeFile("", "", ""), Level, nil,
			"for 2h5m, because the lease time is 1h (the default)" + factor},
		{"the defaults before finalize", officeFile("", "", ""), beforeDefaultAsMax, nil,
			"for 2h5m, because the lease time is 1h (the default)" + factor + probe},
		{"a phone", officeFile("", "", ""), Level, []Command{phone},
			"for 2h5m, because the lease time is 1h (the default)" + factor},
		{"a phone under a maximum", officeFile("lease: {max: 24h}", "", ""), Level, []Command{phone},
			"for 48h32m, because the lease time of 10.67.0.12 is 24h (a client can request up to lease.max)" + factor},
		{"a phone under a single lease time", officeFile("lease: 1h", "", ""), Level, []Command{phone},
			"for 2h5m, because the lease time is 1h (set at the top of the configuration)" + factor},
		{"a printer", officeFile("", `reservations: [{`+cardOne+`, address: 10.67.0.50,
			lease: {default: infinite, min: infinite, max: infinite}}]`, ""), Level, nil,
			"until you end the recovery, because the lease time is infinite (set in the reservation for " +
				"hardware 02:67:00:00:00:01 at 10.67.0.50, on the same link)"},
		{"a class", officeFile(`classes: [{name: a, test: "true", lease: 8h}]`, "", ""), Level, nil,
			"for 16h13m, because the lease time is 8h (set in class a)" + factor},
		{"settings by class", officeFile(`classes: [{name: a, test: "true"}]`,
			"lease: 1h, by-class: [{classes: [a], lease: 8h}]", ""), Level, nil,
			"for 16h13m, because the lease time is 8h (set by class for a, in subnet 10.67.0.0/24)" + factor},
		{"a short pool", officeFile("lease: 8h", "", "lease: 10m"), Level, nil,
			"for 16h13m, because the lease time is 8h (set at the top of the configuration) for any address that " +
				"gets reserved" + factor},
		{"BOOTP with a time", officeFile("", "", "bootp: {dynamic: on, lease: 1d}"), Level, nil,
			"for 48h32m, because bootp.dynamic is on, and bootp.lease is 24h (set in pool 10.67.0.10-10.67.0.19)" +
				factor},
		{"two pools", twoPools(""), Level, nil,
			"for 24m or longer. The pool 10.67.0.20-10.67.0.29 would stay closed longest, for 48h32m, because the " +
				"lease time is 24h (set in pool 10.67.0.20-10.67.0.29)" + factor},
		{"BOOTP", officeFile("", "bootp: {dynamic: on}", ""), Level, nil,
			"until you end the recovery, because bootp.dynamic is on (set in subnet 10.67.0.0/24), and " +
				"bootp.lease is infinite (the default)"},
		{"a subnet inside a prefix pool", `
subnets:
  - {prefix: "2001:db8:1::/64", pools: [{range: "2001:db8:100::/48", length: 56, lease: 8h}],
     exclude: ["2001:db8:100::/64"]}
  - {prefix: "2001:db8:100::/64", pools: ["2001:db8:100::1-2001:db8:100::9"]}`, Level, nil,
			"for 16h13m, because the lease time is 8h (set in pool 2001:db8:100::/48)" + factor},
		{"an earlier level", officeFile("keep-expiry: on", "", ""), feature.Ceilings - 1, nil,
			"for 48h32m, because the lease time can be 24h (through keep-expiry, below feature level 10)" + factor},
	} {
		w := newWorldAt(t, c.level, decoded(t, c.file))
		for _, command := range c.commands {
			w.must(command)
		}
		digest := w.s.Digest()
		if got := w.restoreWait(); got != start+c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, start+c.want)
		}
		if w.s.Digest() != digest {
			t.Errorf("%s: the forecast has changed the state", c.name)
		}
	}
}

func TestRestoreWait_NamesALeaseOfASurroundingPool(t *testing.T) {
	const file = `
subnets:
  - {prefix: "2001:db8:1::/64", pools: [{range: "2001:db8:100::/48", length: 56, lease: 8h}],
     exclude: ["2001:db8:100::/64"]}
  - {prefix: "2001:db8:100::/64", pools: ["2001:db8:100::1-2001:db8:100::9"]}`
	w := newWorld(t, decoded(t, file))
	if !w.gets(router(1), "2001:db8:1::/64", "2001:db8:100:100::/56") {
		t.Fatal("the router gets no prefix")
	}
	shorter := decoded(t, strings.Replace(file, "8h", "1h", 1))
	slices.Reverse(shorter.Subnets) // The forecast explains the first of the pools that wait longest.
	w.apply(shorter)
	if got := w.restoreWait(); !strings.Contains(got, "because the lease time of 2001:db8:100:100:: is 8h") {
		t.Errorf("got %q", got)
	}
}

func TestRestoreWait_KeepsAnEarlierRecovery(t *testing.T) {
	w := newWorld(t, decoded(t, officeFile("lease: 8h", "", "")))
	w.takeOverHere()
	w.apply(decoded(t, officeFile("lease: 10m", "", "")))
	if got, want := w.restoreWait(), "for 16h13m, because an earlier recovery has not ended"; !strings.HasSuffix(got,
		want) {
		t.Errorf("got %q, want the end %q", got, want)
	}
}

func TestRestoreWait_ReadsTheLeasesInPieces(t *testing.T) {
	w := newWorld(t, decoded(t, "lease: {max: 24h}\nsubnets: [{prefix: 10.67.0.0/16, pools: [10.67.0.1-10.67.9.255]}]"))
	var binds []Command
	for i := 1; i <= forecastPiece+1; i++ {
		b := Bind{Client: client(0), Addr: netip.AddrFrom4([4]byte{10, 67, byte(i >> 8), byte(i)}), Mode: Selecting}
		b.Client.Key = clientIDOf(i)
		if i > forecastPiece {
			b.AskedLease = day
		}
		binds = append(binds, b)
	}
	w.s.Apply(w.n+1, Entry{At: w.s.clock, Commands: binds})
	reads := 0
	got := RestoreWait(func(read func(View)) {
		reads++
		read(w.view())
	})
	if !strings.Contains(got, "10.67.4.1 is 24h") || reads != 3 {
		t.Errorf("got %q after %d reads, want the last lease after 3", got, reads)
	}
}

func TestRestoreWait_WithoutPools(t *testing.T) {
	for _, w := range []*world{newWorld(t, nil), newWorld(t, decoded(t, "subnets: [{prefix: 10.67.0.0/24}]"))} {
		if got := w.restoreWait(); got != "" {
			t.Errorf("got %q, want nothing", got)
		}
	}
}
