package boot_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// The holder of an address gets its own script, and not that of the machine for which the address is reserved.
func TestDecide(t *testing.T) {
	const subnets = `boot-scripts: {s: "{{hostname}} {{hardware}}", t: "{{hostname}}", ab: lower, AB: upper}
subnets:
  - prefix: 10.68.0.0/24
  - prefix: 10.67.0.0/24
    next-server: node
    pools: [10.67.0.20-10.67.0.29]
    reservations:
      - {hardware: "02:67:00:00:00:01", hostname: holder}
`
	c := admintest.New(t)
	configure := func(text string) {
		conf, problems := configfile.Decode("dhcp.yaml", []byte(text))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		c.Configure(conf, text)
	}
	configure(subnets)
	const hardware = "\x02\x67\x00\x00\x00\x01"
	client := storage.Client{Key: lease.HardwareKey(1, []byte(hardware)), HType: 1, CHAddr: hardware, Hostname: "sent"}
	if r := c.Apply(storage.Bind{
		Client: client, Link: "10.67.0.0/24", Addr: netip.MustParseAddr("10.67.0.21"), Mode: storage.Selecting,
	}); r[0].Refusal != storage.Granted {
		t.Fatal(r)
	}
	configure(subnets + `      - {hardware: "02:67:00:00:00:02", hostname: next, address: 10.67.0.21}
      - {hardware: "02:67:00:00:00:03", hostname: fixed, address: 10.67.0.5}`)
	for _, test := range []struct{ from, name, want string }{
		{"10.67.0.21", "s", "holder 02:67:00:00:00:01, <nil>, early false"},
		{"10.67.0.5", "t", "fixed, <nil>, early true"},
		{"10.67.0.22", "t", ", no reservation, so no hostname, early true"},
		{"10.67.0.21", "T", "holder, <nil>, early false"},
		{"10.67.0.21", "ab", "lower, <nil>, early false"},
		{"10.67.0.21", "Ab", ", several scripts have this name in another letter case: ask for the exact name, " +
			"early false"},
		{"10.67.0.22", "file", ", <nil>, early false"},
		{"10.68.0.5", "file", ", " + boot.ErrNotServed.Error() + ", early false"},
	} {
		c.Read(func(v storage.View) {
			a := boot.Decide(v, boot.Request{From: netip.MustParseAddr(test.from), Name: test.name})
			script, refusal := a.Script(nil)
			if got := fmt.Sprintf("%s, %v, early %t", script, refusal, a.Early); got != test.want {
				t.Errorf("%s asks for %s: %s, want %s", test.from, test.name, got, test.want)
			}
		})
	}
	decide := func(name string, outdated bool) (a boot.Answer) {
		r := boot.Request{From: netip.MustParseAddr("10.67.0.21"), Name: name, Outdated: outdated}
		c.Read(func(v storage.View) { a = boot.Decide(v, r) })
		return a
	}
	if script, file := decide("s", true), decide("file", true); script.Refusal == nil || file.Refusal != nil {
		t.Errorf("an outdated node gives %+v for a script, and %+v for a file", script, file)
	}
	configure(strings.Replace(subnets, "next-server: node", "", 1))
	if a := decide("file", false); a.Refusal == nil || a.Stranger {
		t.Errorf("got %+v without next-server, want a refusal that is recorded", a)
	}
}

// A script has no address that the machine must give up, and no machine gets the script of the next holder.
func TestDecide_NoWrongAddress(t *testing.T) {
	c := admintest.New(t)
	reserve := func(list string) {
		text := `boot-scripts: {address: "{{address}}", both: "{{hostname}} {{address}}", name: "{{hostname}}", any: a}
options: {boot-file-name: {template: "{{address}}.cfg"}}
subnets: [{prefix: 10.67.0.0/24, next-server: node, pools: [10.67.0.20-10.67.0.29], reservations: [` + list + "]}]"
		conf, err := admintest.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		c.Configure(conf, text)
	}
	want := func(from, name, want string) {
		t.Helper()
		c.Read(func(v storage.View) {
			a := boot.Decide(v, boot.Request{From: netip.MustParseAddr(from), Name: name, Folder: "/srv/tftp"})
			script, refusal := a.Script(nil)
			if got := fmt.Sprintf("%s, %v", script, refusal); !strings.HasPrefix(got, want) {
				t.Errorf("%s asks for %s: %s, want %s", from, name, got, want)
			}
		})
	}
	old, fixed, pooled := admintest.Client(1, ""), netip.MustParseAddr("10.67.0.5"), netip.MustParseAddr("10.67.0.21")
	reserve(`{hardware: "02:67:00:00:00:01", hostname: web, address: 10.67.0.5}`)
	c.Apply(storage.Bind{Client: old, Link: "10.67.0.0/24", Addr: fixed, Mode: storage.Selecting})
	for _, name := range []string{"both", "BOTH", "srv/tftp/Both", "a/../../both"} {
		want("10.67.0.5", name, "web 10.67.0.5, <nil>")
	}
	reserve(`{hardware: "02:67:00:00:00:02", hostname: web, address: 10.67.0.5}`)
	c.Apply(storage.Bind{Client: admintest.Client(2, ""), Link: "10.67.0.0/24", Addr: pooled, Mode: storage.Selecting})
	want("10.67.0.21", "both", ", the machine has 10.67.0.21 instead of its reserved address")
	want("10.67.0.21", "address", ", the machine has 10.67.0.21 instead of its reserved address")
	want("10.67.0.21", "name", "web, <nil>")
	want("10.67.0.5", "address", ", its address is reserved for another machine")
	want("10.67.0.5", "any", "a, <nil>")
	c.Read(func(v storage.View) {
		sub, _ := v.Config().SubnetOf(fixed)
		r, _ := sub.ReservationAt(fixed)
		e := v.Config().Fill(v.Config().EffectiveFor(sub, nil, r, nil), nil, &config.Machine{Address: pooled, Reservation: r}, false)
		if file, has := e.Option(67); has || len(e.Skipped) != 1 {
			t.Errorf("the option is %q, want a skipped template", file)
		}
	})
	c.Apply(storage.Release{Key: old.Key, HType: 1, CHAddr: old.CHAddr, Addr: fixed})
	want("10.67.0.5", "name", ", no reservation")
	c.Advance(30 * 24 * time.Hour)
	c.Apply(storage.Tick{})
	want("10.67.0.5", "both", "web 10.67.0.5, <nil>")
	next := admintest.Client(2, "")
	c.Apply(storage.Bind{Client: next, Link: "10.67.0.0/24", Addr: fixed, Mode: storage.Selecting},
		storage.Decline{Key: next.Key, HType: 1, CHAddr: next.CHAddr, Addr: fixed})
	want("10.67.0.5", "name", ", the address was declined")
}
