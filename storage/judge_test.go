package storage

import (
	"testing"

	"port67/storage/config"
	"port67/storage/lease"
)

// TestJudge has a row for each way to decide whether a client gets an address.
func TestJudge(t *testing.T) {
	another := addr("10.67.0.19")
	pool := entitlement{allowed: true, pool: new(config.CompiledPool)}
	taken, none := entitlement{reservedToOther: true}, entitlement{}
	bound, offered := lease.Lease{Status: lease.Bound}, lease.Lease{Status: lease.Offered}
	for _, tt := range []struct {
		name string
		k    candidate
		want Refusal
	}{
		{"free", candidate{mode: Selecting, entitlement: pool, free: true}, Granted},
		{"free, by BOOTP", candidate{mode: BOOTP, entitlement: pool, free: true}, Granted},
		{"another's", candidate{mode: Selecting, entitlement: pool, held: true}, InUse},
		{"handed over by the same machine", candidate{mode: Selecting, entitlement: pool, held: true, handover: true, free: true}, Granted},
		{"P7 in quarantine", candidate{mode: Renewing, entitlement: pool, held: true, own: true, free: true, quarantined: true}, OutOfService},
		{"in no pool", candidate{mode: Selecting, entitlement: none, free: true}, NotInPool},
		{"reserved to another", candidate{mode: Selecting, entitlement: taken, free: true}, Reserved},
		{"too many", candidate{mode: Selecting, entitlement: pool, free: true, tooMany: true}, TooMany},
		{"over a limit", candidate{mode: Selecting, entitlement: pool, free: true, overLimit: "3"}, OverLimit},
		{"another is reserved for it", candidate{mode: Renewing, entitlement: pool, own: true, held: true, free: true, reserved: another}, Moved},

		{"reboots with its own", candidate{mode: InitReboot, entitlement: pool, own: true, held: true, free: true, latest: another}, Granted},
		{"reboots with another address", candidate{mode: InitReboot, entitlement: pool, free: true, latest: another}, NotYours},
		{"reboots and is unknown", candidate{mode: InitReboot, entitlement: taken, free: true}, UnknownClient},
		{"renews and is unknown", candidate{mode: Renewing, entitlement: pool, free: true}, UnknownClient},
		{"rebinds and is adopted", candidate{mode: Rebinding, entitlement: pool, free: true, adoptable: true}, Granted},

		{"P5 reserved to another meanwhile", candidate{mode: Renewing, entitlement: taken, own: true, held: true, free: true,
			lease: bound, booked: LeaseTimeMin}, Granted},
		{"P13 the same, nothing left", candidate{mode: Renewing, entitlement: taken, own: true, held: true, free: true,
			lease: bound, booked: LeaseTimeMin - 1}, HolderWaits},
		{"the same, others can have it", candidate{mode: Renewing, entitlement: taken, own: true, free: true, lease: bound}, Reserved},
		{"the same, out of the pool", candidate{mode: Renewing, entitlement: none, own: true, free: true, lease: bound}, NotInPool},
		{"the same, only on offer", candidate{mode: Selecting, entitlement: none, own: true, held: true, free: true, lease: offered}, NotInPool},
		{"P13 the last holder over a limit", candidate{mode: Renewing, entitlement: pool, own: true, held: true, free: true,
			overLimit: "3"}, HolderWaits},

		{"restored from a backup", candidate{mode: Selecting, entitlement: pool, free: true, uncertain: true}, HolderWaits},
		{"the same, reboots with its own", candidate{mode: InitReboot, entitlement: pool, own: true, free: true, uncertain: true}, HolderWaits},
		{"the same, renews", candidate{mode: Renewing, entitlement: pool, free: true, uncertain: true}, Granted},
		{"the same, renews out of the pool", candidate{mode: Renewing, entitlement: none, free: true, uncertain: true}, HolderWaits},
	} {
		got := judge(&tt.k)
		if got.refusal != tt.want {
			t.Errorf("%s: %v (%s), want %v", tt.name, got.refusal, got.detail, tt.want)
		}
		if want := got.refusal == Granted && !tt.k.allowed; got.runsOut != want {
			t.Errorf("%s: the booking runs out: %t, want %t", tt.name, got.runsOut, want)
		}
	}
}

// BenchmarkBind measures the cost of applying a client's request for an address.
func BenchmarkBind(b *testing.B) {
	reserved := client(1)
	for _, bb := range []struct {
		name   string
		change func(*config.Config)
		before []Command
		bind   Bind
	}{
		{"renewing", earlyReuse, []Command{selecting(1, "10.67.0.12")}, bindIn(Renewing, 1, "10.67.0.12")},
		{"rebooting", earlyReuse, []Command{selecting(1, "10.67.0.12")}, bindIn(InitReboot, 1, "10.67.0.12")},
		{"reserved", printer("10.67.0.100"), nil, Bind{Client: reserved, Link: link, Addr: addr("10.67.0.100"), Mode: Selecting}},
		{"limited", perCircuit(4), nil, onPort(selecting(1, "10.67.0.12"), "port 1", "switch")},
		{"another's", earlyReuse, []Command{selecting(2, "10.67.0.12")}, selecting(1, "10.67.0.12")},
		{"BOOTP", bootp(86400), nil, booted(1)},
	} {
		b.Run(bb.name, func(b *testing.B) {
			w := newWorld(b, office(bb.change))
			for _, c := range bb.before {
				w.must(c)
			}
			b.ReportAllocs()
			e := Entry{At: w.s.clock, Commands: []Command{bb.bind}}
			for b.Loop() {
				w.s.Apply(w.s.index+1, e)
			}
		})
	}
}
