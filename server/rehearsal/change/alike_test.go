package change

import (
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
)

// crowd returns a site with many similar clients. The unusual clients come late, after the examples.
func crowd(t *testing.T, edits ...string) *site {
	s := newSite(t, append(edits, "1.4}", "1.99}")...)
	for n := 1; n <= 48; n++ {
		name := fmt.Sprint("\x0cpc-", n)
		options := []string{name, "\x37\x0c\x0f\x43\x3a", fmt.Sprintf("\x52\x01\x03p%02d\x02\x01%d", n, n/40)}
		switch {
		case n == 45:
			options[2] = "\x52\x01\xe0" + strings.Repeat("x", 224)
		case n%8 == 0:
			options = append(options, "\x3ccam")
		case n%7 == 0:
			options = append(options, fmt.Sprint("\x3d\x00id", n), fmt.Sprint("\x51\x01\x00\x00pc-", n))
		}
		s.bind(n, options...)
		s.pass(20 * time.Second)
		if n%3 == 0 {
			s.send(n, fmt.Sprint("10.67.1.", n), append([]string{request, wants, name}, options[3:]...)...)
		}
	}
	s.send(60, "", discover, wants)
	s.bind6()
	return s
}

// report returns everything that a rehearsal has found.
func report(t *testing.T, o Options) []any {
	r, err := Rehearse(o)
	if err != nil {
		t.Fatal(err)
	}
	losers := map[netip.Addr]bool{}
	for a, g := range r.Holders {
		losers[a] = g != nil
	}
	all := []any{r.Headline(), r.Unserved, r.NotPlayed, r.Unshown, r.Unrouted, losers}
	noticed, harmless := r.Groups()
	for _, g := range append(noticed, harmless...) {
		all = append(all, *g, r.Classes[g], r.Hostnames[g])
	}
	return all
}

func TestRehearse_ExamplesGiveTheResultOfPlayingEverybody(t *testing.T) {
	top := func(line string) []string { return []string{"subnets:", line + "\nsubnets:"} }
	subnet := func(keys string) []string { return []string{"/16,", "/16, " + keys + ","} }
	class := func(test, effect string) []string {
		return []string{cameras, "", "subnets:", "classes: [{name: x, test: '" + test + "', " + effect + "}]\nsubnets:"}
	}
	edits := [][]string{
		{"0.53", "0.54"}, {"1h", "8h"}, {"1h", "5m"}, {"1.99}", "1.30}"}, {"'cam'", "'other'"},
		{"1.99}", "1.30}, {range: 10.67.1.31-10.67.1.99, lease: {default: 3h}}"},
		{"0.53]", "0.53" + strings.Repeat(", 10.67.0.54", 50) + "]"},
		top("deny: [unknown]"), top("ddns: {domain: example.org}"), top("timer-spread: 10%"), top("keep-expiry: on"),
		top("identity: {match: mac}"), {"0.53]", `0.53], bootfile-name: {template: "{{hardware}}.efi"}`},
		subnet("exclude: [10.67.1.41/32]"), subnet("relays: [10.67.0.7]"), subnet("options: {routers: [10.67.0.1]}"),
		subnet("reservations: [{hardware: '02:67:00:00:00:29', lease: {default: 9h}}]"),
		subnet("reservations: [{hardware: '02:67:00:00:09:09', address: 10.67.1.41}]"),
		subnet("reservations: [{circuit-id: 'text:p39', address: 10.67.9.9}]"),
		class(`pkt.hardware.endsWith("29")`, "ignore: on"), class(`relay.circuit_id == "p39"`, "lease: {default: 9h}"),
		class(`pkt.option("host-name") == "pc-41"`, "boot-file-name: x"),
	}
	for _, s := range []*site{crowd(t), crowd(t, "#classes", cameras)} {
		for _, edit := range edits {
			cheap := s.options(edit...)
			cheap.everyLink = true
			full := cheap
			full.playsAll = true
			if got, want := report(t, cheap), report(t, full); !reflect.DeepEqual(got, want) {
				t.Errorf("%q:\ngot  %v\nwant %v", edit, got, want)
			}
		}
	}
}

func TestRehearse_EqualClientsAreCheap(t *testing.T) {
	s := newSite(t, "1.4}", "9.0}")
	for n := range 1000 {
		s.bind(n+1, fmt.Sprint("\x0cpc-", n))
	}
	o := s.options("0.53", "0.54")
	cheap := testing.AllocsPerRun(1, func() { forecast(t, o) })
	o.playsAll = true
	if full := testing.AllocsPerRun(1, func() { forecast(t, o) }); cheap > full/2 {
		t.Errorf("got %v allocations, want less than half of %v", cheap, full)
	}
}

func TestRehearse_LeasesAtRisk(t *testing.T) {
	s := newSite(t, "#classes", cameras, "1.4}", "1.4, classes: [cameras, pxe]}")
	s.bind(1, "\x3ccam")
	s.bind(2, "\x3ccam")
	s.last["2 false"] = nil
	for want, edits := range [][][2]string{
		{{"0.53", "0.54"}, {"2h", "3h"}, {"1.4,", "1.9,"}, {"pxe]", "pxe, ipxe]"}, {", classes: [cameras, pxe]", ""},
			{"67.0.0/16,", "66.0.0/15,"}, {`/64",`, `/64", classes: [pxe],`}},
		{{"subnets:", "deny: [ipxe]\nsubnets:"}, {", pxe]", "]"}, {"pxe]", "pxe, not-ipxe]"}, {"'cam'", "'x'"},
			{"/16,", "/16, relays: [10.67.0.7],"}, {"name: cameras,", "name: cameras, ignore: on,"}},
	} {
		for _, e := range edits {
			if r, err := Rehearse(s.options(e[0], e[1])); err != nil || r.AtRisk != want {
				t.Errorf("%q: got %+v, %v; want %d leases at risk", e, r, err, want)
			}
		}
	}
}
