package force

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// hall is a site with two IPv4 and two IPv6 racks. Host 1 of a rack is reserved in the file, and the hosts 2
// and 3 by records.
type hall struct {
	*members
	*rand.Rand
	setting [4]bool
	inFile  [4]int // the device of host 1
}

func (h *hall) subnet(rack int) netip.Prefix {
	return netip.MustParsePrefix([]string{"10.1.0.0/24", "10.2.0.0/24", "2001:db8:1::/64", "2001:db8:2::/64"}[rack])
}

func (h *hall) host(rack, n int) netip.Addr {
	b := h.subnet(rack).Addr().AsSlice()
	b[len(b)-1] = byte(n)
	a, _ := netip.AddrFromSlice(b)
	return a
}

func card(host, device int) []byte { return []byte{2, 0x67, 0, 0, byte(host), byte(device)} }

func (h *hall) text() string {
	lines := []string{"subnets:"}
	for rack, on := range h.setting {
		lines = append(lines, fmt.Sprintf(`  - {prefix: "%v", identity: {old-device-gone: %t}, reservations: `+
			`[{address: "%v", hardware: "02:67:00:00:01:%02x"}]}`, h.subnet(rack), on, h.host(rack, 1), h.inFile[rack]))
	}
	return strings.Join(lines, "\n")
}

// change changes the file or a record. Then all devices of that rack request their addresses.
func (h *hall) change() {
	rack := h.IntN(4)
	if host := 1 + h.IntN(3); host == 1 {
		h.inFile[rack] = h.IntN(2)
		h.setting[rack] = h.IntN(4) > 0
		h.configure(h.text())
	} else {
		r := reservation.Record{Subnet: h.subnet(rack), Hardware: [][]byte{card(host, h.IntN(2))}}
		r.Address = h.host(rack, host)
		stored, had := storage.ViewOf(h.State).Reservations().At(r.Address)
		r.Number = stored.Number
		h.must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r, Delete: had && h.IntN(4) == 0}}})
	}
	for i := range 6 {
		a, own := h.host(rack, 1+i/2), card(1+i/2, i%2)
		client := storage.Client{Key: lease.HardwareKey(1, own), HType: 1, CHAddr: string(own)}
		if a.Is6() {
			client.Key = lease.AddressesKey(1, append([]byte{0, 3, 0, 1}, own...))
		}
		h.Apply(storage.Bind{Client: client, Addr: a, Mode: storage.Selecting})
	}
}

func TestSweep_DeletesWhatASearchOfAllLeasesFinds(t *testing.T) {
	deleted := map[bool]int{}
	for seed := range uint64(6) {
		h := &hall{Rand: rand.New(rand.NewPCG(seed, 67)), setting: [4]bool{true, true, true, true}}
		h.members = newMembers(t, h.text())
		v := storage.ViewOf(h.State)
		var sweeper Sweeper
		for step := range 40 {
			for range 1 + h.IntN(3) {
				h.change()
			}
			var want []lease.Lease
			for l := range v.Leases(netip.Addr{}) {
				if v.Replaced(&l) {
					deleted[l.Addr.Is6()]++
				} else {
					want = append(want, l)
				}
			}
			for range 2 { // The second sweep finds nothing, and becomes the basis of the next step.
				if err := sweeper.Sweep(t.Context(), h.members); err != nil {
					t.Fatal(err)
				}
			}
			got := slices.Collect(v.Leases(netip.Addr{}))
			if !slices.EqualFunc(got, want, func(a, b lease.Lease) bool { return a.Addr == b.Addr }) {
				t.Fatalf("seed %d, step %d: got the leases %v, want %v", seed, step, got, want)
			}
		}
	}
	if deleted[false] < 20 || deleted[true] < 20 {
		t.Errorf("only %v leases were replaced, by IPv6", deleted)
	}
}

func TestSweep_OneRecordConcernsOneAddress(t *testing.T) {
	h := &hall{setting: [4]bool{true, true, true, true}}
	h.members = newMembers(t, h.text())
	var sweeper Sweeper
	if err := sweeper.Sweep(t.Context(), h.members); err != nil {
		t.Fatal(err)
	}
	r := reservation.Record{Subnet: h.subnet(1), Hardware: [][]byte{card(2, 0)}}
	r.Address = h.host(1, 2)
	h.must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}})
	now := sweeper.clean
	now.records = storage.ViewOf(h.State).Reservations()
	if got := fmt.Sprint(now.changedSince(&sweeper.clean)); got != "[10.2.0.2/32]" {
		t.Errorf("got %s, want the address of the record", got)
	}
}
