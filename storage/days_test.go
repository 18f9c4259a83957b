package storage

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/test/bulk"
)

// These tests play three days of a site to the state machine, and compare it with a single server that keeps
// an address exactly until its lease ends. performance.md and limits.md have the figures that they log.

const (
	dayMinute lease.Instant = 60
	dayHour                 = 60 * dayMinute
	dayLength               = 24 * dayHour
	daysTotal               = 3 * dayLength
)

// visit is the time for which one device is on the link.
type visit struct {
	device      int
	from, until lease.Instant
}

// workload is a kind of site. The same devices come on each day.
type workload struct {
	name    string
	lease   lease.Instant
	devices int
	// draw returns when a device arrives, counted from midnight, and how long it stays.
	draw func(r *rand.Rand, device int) (arrives, stays lease.Instant)
}

func workloads() []workload {
	within := func(r *rand.Rand, span lease.Instant) lease.Instant { return lease.Instant(r.Int64N(int64(span))) }
	return []workload{
		{"guests", dayHour, 500, func(r *rand.Rand, device int) (arrives, stays lease.Instant) {
			meal := []lease.Instant{7, 11, 11, 17}[device%4] * dayHour
			minutes := 25 * math.Exp(0.7*r.NormFloat64())
			return meal + within(r, 2*dayHour) + within(r, 2*dayHour), lease.Instant(minutes+2) * dayMinute
		}},
		{"lectures", dayHour, 300, func(r *rand.Rand, device int) (arrives, stays lease.Instant) {
			begins := lease.Instant(8+device%5*2) * dayHour
			return begins - within(r, 10*dayMinute), 90*dayMinute + within(r, 15*dayMinute)
		}},
		{"shifts", 8 * dayHour, 180, func(r *rand.Rand, device int) (arrives, stays lease.Instant) {
			return lease.Instant(device%3*8)*dayHour + within(r, 30*dayMinute), 7*dayHour + within(r, dayHour)
		}},
		{"office", dayHour, 100, func(r *rand.Rand, _ int) (arrives, stays lease.Instant) {
			return 7*dayHour + within(r, 3*dayHour), 4*dayHour + within(r, 5*dayHour)
		}},
	}
}

func (l workload) visits(seed uint64) (all []visit) {
	r := rand.New(rand.NewPCG(seed, 67))
	for midnight := lease.Instant(0); midnight < daysTotal; midnight += dayLength {
		for device := range l.devices {
			arrives, stays := l.draw(r, device)
			from := (midnight + arrives) / dayMinute * dayMinute
			all = append(all, visit{device, from, from + stays})
		}
	}
	return all
}

// messages returns the visits that ask in each minute. A device renews after half of the lease time, and every
// third device a little earlier.
func (l workload) messages(visits []visit) map[lease.Instant][]visit {
	due := map[lease.Instant][]visit{}
	for _, v := range visits {
		every := l.lease / 2
		if v.device%3 == 0 {
			every = l.lease * 2 / 5
		}
		for at := v.from; at < v.until; at += every {
			due[at] = append(due[at], v)
		}
	}
	return due
}

// peak returns the highest number of leases that run at the same time on a single server.
func (l workload) peak(due map[lease.Instant][]visit) (most int) {
	ends := make([]lease.Instant, l.devices)
	for now := lease.Instant(0); now < daysTotal; now += dayMinute {
		for _, v := range due[now] {
			ends[v.device] = now + l.lease
		}
		running := 0
		for _, end := range ends {
			if end > now {
				running++
			}
		}
		most = max(most, running)
	}
	return most
}

// playedDays is what the devices got.
type playedDays struct {
	refused       int
	shortestAcked lease.Seconds
	// The shortest bookings at a grant. A resident has stayed for twice the lease time.
	newcomer, resident lease.Instant
}

// play serves the messages from a pool that a single server fills to the given percentage at its peak.
func (l workload) play(t *testing.T, seed uint64, level uint32, percent int) playedDays {
	t.Helper()
	due := l.messages(l.visits(seed))
	size := l.peak(due) * 100 / percent
	w := newWorldAt(t, level, office(func(c *config.Config) {
		c.Lease.Default = new(lease.Seconds(l.lease))
		c.Subnets[0].Prefix = netip.MustParsePrefix("10.67.0.0/16")
		c.Subnets[0].Pools[0].Range = config.AddrRange{
			First: addr("10.67.0.1"), Last: netip.AddrFrom4([4]byte{10, 67, byte(size >> 8), byte(size)}),
		}
	}))
	got := playedDays{shortestAcked: lease.Infinite, newcomer: lease.Never, resident: lease.Never}
	addresses := map[visit]netip.Addr{}
	began := w.s.clock
	for now := lease.Instant(0); now < daysTotal; now += dayMinute {
		for _, v := range due[now] {
			r := w.serveAt(began+now, v.device, addresses[v])
			if r.Refusal != Granted {
				got.refused++
				continue
			}
			addresses[v] = r.Lease.Addr
			got.shortestAcked = min(got.shortestAcked, r.AckedTime)
			if booked := r.Lease.Booked - began - now; now-v.from < 2*l.lease {
				got.newcomer = min(got.newcomer, booked)
			} else {
				got.resident = min(got.resident, booked)
			}
		}
	}
	return got
}

// serveAt answers a device as a node does. has is invalid if the device has no address.
func (w *world) serveAt(now lease.Instant, device int, has netip.Addr) Result {
	card := []byte{2, 0x67, 0, 0, byte(device >> 8), byte(device)}
	c := Client{Key: lease.HardwareKey(1, card), HType: 1, CHAddr: string(card)}
	apply := func(command Command) Result {
		w.n++
		return w.s.Apply(w.n, Entry{At: now, Commands: []Command{command}})[0]
	}
	if !has.IsValid() {
		return apply(Bind{Client: c, Link: "10.67.0.0/16", Mode: Rapid})
	}
	told, extend, local, _ := w.view().Renewal(has, 0, &c, 0, now)
	if !local {
		return apply(Bind{Client: c, Addr: has, Mode: Renewing})
	}
	if extend {
		apply(Extend{Addr: has, Key: c.Key, HType: c.HType, CHAddr: c.CHAddr})
	}
	return Result{Lease: w.lease(has.String()), AckedTime: told}
}

func TestDays_APoolAt80PercentServesEverybody(t *testing.T) {
	seeds := bulk.Size[uint64](3, 1)
	refusedAtLevel7 := 0
	for _, l := range workloads() {
		refused := map[int]int{}
		for seed := range seeds {
			for _, percent := range []int{80, 90, 100} {
				refused[percent] += l.play(t, seed, Level, percent).refused
			}
		}
		t.Logf("%s: %d visits; refusals by a single server's peak use: %v", l.name, int(seeds)*len(l.visits(0)), refused)
		if refused[80] > 0 {
			t.Errorf("%s: got %d refusals at 80 %%, want none", l.name, refused[80])
		}
		refusedAtLevel7 += l.play(t, 0, feature.Tenure-1, 80).refused
	}
	if refusedAtLevel7 == 0 {
		t.Error("double bookings refuse nobody either, so these days are too easy")
	}
}

// Without a quorum, a device keeps its address until its booking ends. With a dead single server, it keeps the
// address for one lease time after its last renewal.
func TestDays_NoWorseThanADeadSingleServer(t *testing.T) {
	for _, l := range workloads() {
		for _, percent := range []int{50, 90} {
			got := l.play(t, 1, Level, percent)
			t.Logf("%s at %d %%, with leases of %d s: %+v", l.name, percent, l.lease, got)
			if min(got.newcomer, got.resident) < l.lease || lease.Instant(got.shortestAcked) < l.lease-dayMinute {
				t.Errorf("%s at %d %%: got %+v, want leases and bookings of %d s", l.name, percent, got, l.lease)
			}
			if l.name == "office" && percent == 50 && got.resident < l.lease*3/2 {
				t.Errorf("a resident is booked for %d s, want at least %d s", got.resident, l.lease*3/2)
			}
		}
	}
}
