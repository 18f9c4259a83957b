package dhcp4

import (
	"net/netip"
	"testing"

	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/option/opt4"
	"port67/storage/reservation"
)

// A restored machine gets its address and its router, but nothing that its labels or their absence order.
func TestRestore_WithholdsOptionsThatLabelsChoose(t *testing.T) {
	c, problems := configfile.Decode("dhcp.yaml", []byte(`subnets:
  - prefix: 10.67.0.0/24
    boot-file-name: install.efi
    options:
      114: {template: "http://example.org/{{label.os}}.bin"}
      root-path: /same
    by-class:
      - {classes: ["label:state=installed"], boot-file-name: disk.efi}
      - {classes: ["label:os=sonic"], options: {routers: [10.67.0.9]}}
`))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	w := newWorld(t, c)
	w.must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: reservation.Record{
		Subnet: netip.MustParsePrefix("10.67.0.0/24"), Address: ip("10.67.0.50"), Hardware: [][]byte{mac(7)},
		Labels: []reservation.Label{{Key: "os", Value: "sonic"}},
	}}}})
	node, _ := w.view().Node(n1)
	w.state.Revive(storage.Found{ClusterID: "restored", Node: node}, 0)
	for _, waits := range []bool{true, false} {
		d := w.decide(query(Inform, 7).from("", "10.67.0.50"), heard("10.67.0.50", "10.67.0.2"))
		g, ok := d.grant(ip("10.67.0.50"), 0)
		if !ok {
			t.Fatalf("no answer: %v", d.Silence)
		}
		has := func(code uint8) bool { _, ok := g.Option(code); return ok }
		boots := g.BootFile != "" || has(opt4.BootFile)
		if boots == waits || has(114) == waits || !has(3) || !has(17) {
			t.Errorf("labels wait: %t: got the boot file %q and the options %v", waits, g.BootFile, g.Options)
		}
		sub, _ := d.Config.SubnetOf(ip("10.67.0.50"))
		if !d.Config.LabelsChooseOptions(sub) {
			t.Error("the alarm would not name the machines of the subnet")
		}
		w.must(storage.ConfirmRestore{Labels: true})
	}
}
