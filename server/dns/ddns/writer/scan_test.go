package writer

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
	"port67/storage/storagetest"
)

// A full scan visits all reserved addresses, inside and outside the configuration, in steps.
func TestScan_Reserved(t *testing.T) {
	const beside = partMost + 10
	net := netip.MustParsePrefix("10.67.0.0/16")
	address := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 67, byte(1 + i>>8), byte(i)}) }
	alone := storagetest.New()
	if err := alone.Found("cluster", storagetest.Member("n1", "10.67.0.2")); err != nil {
		t.Fatal(err)
	}
	want := map[netip.Addr]bool{netip.MustParseAddr("10.67.0.9"): true}
	conf := storage.SetConfig{Config: &config.Config{Subnets: []config.Subnet{{Prefix: net, Reservations: []config.Reservation{
		{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}, Address: netip.MustParseAddr("10.67.0.9")},
	}}}}}
	var c storage.ChangeReservations
	for i := range beside {
		want[address(i)] = true
		c.Changes = append(c.Changes, storage.ReservationChange{Record: reservation.Record{
			Subnet: net, Address: address(i), Hardware: [][]byte{{2, 0x67, 1, 0, byte(i >> 8), byte(i)}}, Hostname: fmt.Sprint("host-", i),
		}})
	}
	if err := alone.Must(storage.SetLevel{Level: storage.Level}, conf, c); err != nil {
		t.Fatal(err)
	}
	var s scan
	for range 20 {
		var part []netip.Addr
		alone.Read(func(v storage.View) { part = s.next(v, time.Unix(1_000_000, 0)) })
		if len(part) > partMost {
			t.Errorf("%d addresses at once, want %d at most", len(part), partMost)
		}
		for _, a := range part {
			delete(want, a)
		}
	}
	if len(want) > 0 {
		t.Errorf("a whole scan has left out %d reserved addresses", len(want))
	}
}
