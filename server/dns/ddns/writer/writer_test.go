package writer

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dns/ddns"
	"port67/server/dns/ddns/zonetest"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
	"port67/test/bulk"
	"port67/test/testenv"
)

// long sets a lease time of several days.
func long(c *config.Config) {
	span := lease.Seconds(3 * day)
	c.Lease.Default, c.Lease.Max = &span, &span
}

// everything returns the records of both zones, the reverse zone first.
func (w *world) everything() []string {
	return append(w.zones[reverseZone].Lines(), w.zones[forwardZone].Lines()...)
}

// When a building is powered on after an outage, names are batched in the updates and in the log.
func TestWriter_ManyNamesAtOnce(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const clients = 2000
		w := newWorld(t, 1, long)
		for n := range clients {
			w.bind(n, fmt.Sprint("client-", n))
		}
		defer w.run(1)()
		<-time.After(10 * time.Second)
		w.judge(nil, true)
		const batches = clients / batchMost
		if sent := w.sent[forwardZone]; sent > batches+2 || w.notes > 2*2*(batches+2) {
			t.Errorf("%d messages for %d names and %d notes, want %d messages", sent, clients, w.notes, batches)
		}
	})
}

// Phones use their model as their name. All addresses get the name, and the name resolves to the newest
// client.
func TestWriter_ManyClientsOfOneName(t *testing.T) {
	bulk.Postpone(t)
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		for n := range 500 {
			w.bind(n, "telephone")
		}
		defer w.run(1)()
		<-time.After(10 * time.Second)
		w.judge(nil, true)
		if w.sent[reverseZone] > 10 || w.notes > 40 {
			t.Errorf("%d messages and %d notes for 500 addresses", w.sent[reverseZone], w.notes)
		}
	})
}

// A zone that was restored from an old copy has its names again within a day. Records are not rewritten more
// often than that.
func TestWriter_ALostZoneHeals(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		defer w.run(1)()
		for n := range 20 {
			w.bind(n, fmt.Sprint("client-", n))
		}
		<-time.After(time.Minute)
		before, sent := w.everything(), w.sent[forwardZone]
		w.mu.Lock()
		w.zones[forwardZone], w.zones[reverseZone] = &zonetest.Zone{}, &zonetest.Zone{}
		w.mu.Unlock()
		<-time.After(25 * time.Hour)
		if got := w.everything(); len(got) != 60 || !slices.Equal(got, before) {
			t.Errorf("after a day the zones have %q, want %q", got, before)
		}
		if more := w.sent[forwardZone] - sent; more > 3*20 {
			t.Errorf("%d messages in a day for 20 names", more)
		}
	})
}

// A server that does not answer is retried occasionally with one name, and does not delay other zones.
func TestWriter_TroubleOfOneZone(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, func(c *config.Config) {
			long(c)
			c.Zones = append(c.Zones, config.DNSZone{Zone: "lab.example.org", Servers: c.Zones[0].Servers})
			domain := "lab.example.org"
			c.Subnets[0].DDNS.Domain = &domain
		})
		w.zones["lab.example.org"] = &zonetest.Zone{}
		w.down = "lab.example.org"
		defer w.run(1)()
		for n := range 200 {
			w.bind(n, fmt.Sprint("client-", n))
		}
		<-time.After(time.Hour)
		if sent := w.sent["lab.example.org"]; sent < 10 || sent > 30 {
			t.Errorf("%d messages in an hour to a server that does not answer", sent)
		}
		var troubles []zone.Trouble
		look := func() { w.Read(func(v storage.View) { troubles = v.ZoneTroubles() }) }
		if look(); len(troubles) != 1 || troubles[0].Zone != "lab.example.org" || troubles[0].Why != "no answer" {
			t.Errorf("noted: %v", troubles)
		}
		w.mu.Lock()
		w.down = ""
		w.mu.Unlock()
		<-time.After(retryLast + 10*time.Second)
		if got := len(w.zones["lab.example.org"].Lines()); got != 400 {
			t.Errorf("%d records after the server came back, want 200 addresses, each with a DHCID", got)
		}
		if look(); len(troubles) > 0 {
			t.Errorf("still noted: %v", troubles)
		}
	})
}

// An administrator deletes a manually written record and requests a retry instead of waiting a day.
func TestWriter_RetriesWhenAsked(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		printer := zonetest.Address("printer.example.org", "10.67.0.7")
		w.zones[forwardZone].Add(printer)
		defer w.run(1)()
		w.bind(1, "printer")
		<-time.After(10 * time.Second)
		w.mu.Lock()
		w.zones[forwardZone] = &zonetest.Zone{}
		w.mu.Unlock()
		<-time.After(10 * time.Second)
		if got := w.zones[forwardZone].Lines(); len(got) > 0 {
			t.Errorf("written without being asked: %q", got)
		}
		w.apply(storage.RetryNames{Name: "printer.example.org"})
		<-time.After(10 * time.Second)
		w.judge(nil, true)
		if len(w.everything()) != 3 {
			t.Errorf("after the retry: %q", w.everything())
		}
	})
}

func TestWriter_DoesNothingWithoutZones(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, func(c *config.Config) { c.Zones = nil })
		stop := w.run(1)
		w.bind(1, "laptop")
		<-time.After(time.Minute)
		stop()
		w.Read(func(v storage.View) {
			if got := w.alone.Apply(storage.LeadZones{Node: "n1"}); got.Revision != 1 || w.notes > 0 {
				t.Errorf("term %d, %d notes: want nothing in the log before", got.Revision, w.notes)
			}
		})
	})
}

// A host is identified by its hardware address in DHCPv4 and by its DUID in DHCPv6. Neither protocol takes
// the name from the other.
func TestWriter_BothFamiliesOfAHost(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, func(c *config.Config) {
			long(c)
			c.Zones[0].Conflict = config.ConflictFirst
			c.Subnets = append(c.Subnets, config.Subnet{
				Prefix: netip.MustParsePrefix("2001:db8:67::/64"), Pools: []config.Pool{{Range: config.AddrRange{
					First: netip.MustParseAddr("2001:db8:67::1"), Last: netip.MustParseAddr("2001:db8:67::ff"),
				}}},
			})
		})
		defer w.run(1)()
		addr6 := netip.MustParseAddr("2001:db8:67::5")
		by6 := storage.Client{Hostname: "laptop", Key: lease.AddressesKey(1, []byte{0, 3, 0, 1, 2, 0x67})}
		if r := w.apply(storage.Bind{Client: by6, Addr: addr6, Mode: storage.Selecting}); r.Refusal != storage.Granted {
			t.Fatalf("no address by IPv6: %d %s", r.Refusal, r.Detail)
		}
		w.bind(5, "laptop")
		<-time.After(10 * time.Second)
		got := w.zones[forwardZone].Lines()
		if len(got) != 3 || got[1] != "laptop.example.org 2001:db8:67::5" || got[2] != "laptop.example.org DHCID" {
			t.Errorf("the name has %q, want both addresses and one DHCID", got)
		}
		w.apply(storage.Release{Addr: addr6, Key: by6.Key})
		<-time.After(10 * time.Second)
		if left := w.zones[forwardZone].Lines(); len(got) != 3 || !slices.Equal(left, []string{got[0], got[2]}) {
			t.Errorf("after IPv6 has gone: %q", left)
		}
		w.release(5)
		<-time.After(10 * time.Second)
		if left := w.everything(); len(left) > 0 {
			t.Errorf("left: %q", left)
		}
	})
}

// Names of the maximum length are written in messages that DNS can carry.
func TestWriter_LongNames(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		domain := strings.Repeat(strings.Repeat("d", 58)+".", 3) + forwardZone
		w := newWorld(t, 1, func(c *config.Config) { c.DDNS.Domain = &domain })
		for n := range 200 {
			w.bind(n, fmt.Sprintf("n%062d", n))
		}
		defer w.run(1)()
		<-time.After(10 * time.Second)
		if w.judge(nil, true); len(w.everything()) != 600 {
			t.Errorf("%d records, want three for each of 200 clients", len(w.everything()))
		}
	})
}

// A client whose name is already in the forward zone gets its PTR record, as long as it has its lease. The
// forward zone never changes, and neither zone is asked again and again.
func TestWriter_RFC4702_4_PointerOfARefusedName(t *testing.T) {
	const name = "desk.example.org"
	off := false
	mark := ddns.RR{Name: name, Type: ddns.TypeDHCID, Class: ddns.ClassIN, Data: "another client"}
	for kind, prepare := range map[string]struct {
		zone  func(*config.DNSZone)
		world func(*world)
	}{
		"registered by the machine": {},
		"in a zone without DHCID":   {zone: func(z *config.DNSZone) { z.DHCID = &off }},
		"of another client": {
			func(z *config.DNSZone) { z.Conflict = config.ConflictFirst },
			func(w *world) { w.zones[forwardZone].Add(mark) },
		},
		"protected by the server": {
			func(z *config.DNSZone) { z.Conflict = config.ConflictOverwrite }, func(w *world) { w.bad = "desk" },
		},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			w := newWorld(t, 1, func(c *config.Config) {
				if long(c); prepare.zone != nil {
					prepare.zone(&c.Zones[0])
				}
			})
			w.zones[forwardZone].Add(zonetest.Address(name, "10.67.0.7"))
			if prepare.world != nil {
				prepare.world(w)
			}
			before := w.zones[forwardZone].Lines()
			expect := func(when string, wait time.Duration, pointers int) {
				<-time.After(wait)
				forward, reverse := w.zone(forwardZone).Lines(), w.zone(reverseZone).Lines()
				if !slices.Equal(forward, before) || len(reverse) != pointers {
					t.Errorf("%s, %s: got %q and %q, want %q and %d PTR records", kind, when, forward, reverse, before, pointers)
				}
			}
			defer w.run(1)()
			w.bind(1, "desk")
			expect("with a lease", 10*time.Second, 1)
			w.bind(1, "desk")
			w.apply(storage.RetryNames{Name: name})
			expect("after a renewal and a retry", 10*time.Second, 1)
			w.release(1)
			expect("after the release", 10*time.Second, 0)
			if sent := w.sent[forwardZone] + w.sent[reverseZone]; sent > 20 {
				t.Errorf("%s: %d messages", kind, sent)
			}
		})
	}
}

// If both zones refuse a name, both are asked once an hour.
func TestWriter_RefusedByBothZones(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		w.bad = "." // in every name
		defer w.run(1)()
		w.bind(1, "desk")
		<-time.After(2 * time.Hour)
		for _, zone := range []string{forwardZone, reverseZone} {
			if sent := w.sent[zone]; sent < 3*2 || sent > 4*2 { // Each refusal is followed by a probe.
				t.Errorf("%d messages to %s in two hours", sent, zone)
			}
		}
	})
}

func TestWriter_ClearsTheTroubleOfARemovedZone(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t, 1, long)
		removed := []zone.Trouble{{Zone: "former.example.org", Why: "no answer"}}
		if r := w.apply(storage.NoteRecords{Troubles: removed}); r.Refusal != storage.Granted {
			t.Fatal(r.Detail)
		}
		defer w.run(1)()
		w.bind(1, "laptop")
		<-time.After(time.Minute)
		w.Read(func(v storage.View) {
			if got := v.ZoneTroubles(); len(got) > 0 {
				t.Errorf("got %v, want no trouble", got)
			}
		})
	})
}
