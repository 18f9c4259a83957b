package dnsnames

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/storagetest"
	"port67/storage/zone"
)

// The remedy for a refused name with an underscore names the setting of BIND that refuses such names.
func TestTroubleOf_Underscore(t *testing.T) {
	alone := storagetest.New()
	if err := errors.Join(
		alone.Found("test", storagetest.Member("n1", "10.67.0.2")), alone.Must(storage.SetConfig{Config: &config.Config{}}),
	); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"a_b.example.org": true, "a-b.example.org": false} {
		r := zone.Record{Name: name, Refused: zone.Denied, Written: 1}
		if _, remedy := troubleOf(storage.ViewOf(alone.State), &r, true); strings.Contains(remedy, "check-names") != want {
			t.Errorf("%s: the remedy is %q, want check-names in it: %t", name, remedy, want)
		}
	}
}

// The remedy for a spared name does not advise the setting that the zone already has.
func TestTroubleOf_SparedByOverwrite(t *testing.T) {
	servers := []config.ZoneServer{{Addr: netip.MustParseAddrPort("10.67.0.53:53")}}
	c := &config.Config{Zones: []config.DNSZone{
		{Zone: "example.org", Servers: servers},
		{Zone: "ad.example.org", Servers: servers, Conflict: config.ConflictOverwrite},
	}}
	alone := storagetest.New()
	err := errors.Join(alone.Found("test", storagetest.Member("n1", "10.67.0.2")), alone.Must(storage.SetConfig{Config: c}))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"dc1.example.org": "no DHCP server wrote", "dc1.ad.example.org": "outside all pools"} {
		r := zone.Record{Name: name, Refused: zone.Static, Written: 1}
		if why, _ := troubleOf(storage.ViewOf(alone.State), &r, true); !strings.Contains(why, want) {
			t.Errorf("%s: got %q, want %q in it", name, why, want)
		}
	}
}
