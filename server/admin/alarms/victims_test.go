package alarms_test

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/dhcp/outcome"
	"port67/server/diag/waiting"
	"port67/storage"
	"port67/storage/lease"
)

const (
	rackAgent = "10.75.0.1"
	rackPool  = "pools: [10.75.0.101-10.75.0.200]"
)

// rack is a relaySite with one subnet. Its device n gets the address 10.75.0.(100+n).
type rack struct{ *admintest.RelaySite }

func newRack(t *testing.T) rack {
	s := rack{admintest.NewRelaySite(t)}
	s.change(rackPool)
	s.Record()
	return s
}

func (s rack) change(keys string) {
	s.Reconfigure("subnets: [{prefix: 10.67.0.0/16}, {prefix: 10.75.0.0/24, name: rack, " + keys + "}]")
}

func (s rack) pass(seconds int) {
	s.Ago -= time.Duration(seconds) * time.Second
	s.Advance(time.Duration(seconds) * time.Second)
}

// play lets the devices from 1 to n act after each of the pauses.
func (s rack) play(n byte, act func(device byte), pauses ...int) {
	for _, pause := range pauses {
		s.pass(pause)
		for device := range n {
			act(device + 1)
		}
	}
}

// ask lets n devices retransmit their DISCOVER as RFC 2131 §4.1 says.
func (s rack) ask(n byte, want outcome.Outcome) {
	s.play(n, func(device byte) { s.Send(device, rackAgent, want) }, 15, 4, 8, 16)
}

func (s rack) request(device byte, options ...byte) {
	s.XID = device
	selecting := []byte{53, 1, 3, 50, 4, 10, 75, 0, 100 + device, 54, 4, 10, 67, 0, 2}
	s.Send(device, rackAgent, outcome.Acknowledged, slices.Concat(selecting, options)...)
}

func (s rack) start(device byte) {
	s.Send(device, rackAgent, outcome.Offered, 53, 1, 1, 50, 4, 10, 75, 0, 100+device)
	s.request(device)
}

func (s rack) boot(device byte) {
	s.Send(device, rackAgent, outcome.Offered, append([]byte{53, 1, 1, 93, 2, 0, 7, 60, 9}, "PXEClient"...)...)
}

func (s rack) fill(leases byte) {
	for n := range leases {
		s.Apply(admintest.Bind(admintest.Client(200-n, ""), "10.75.0.0/24", fmt.Sprint("10.75.0.", 200-n)))
	}
}

// verdict returns the alarms, and the number of devices without an address, on which all views must agree.
func (s rack) verdict(peer func(context.Context, storage.NodeID) (alarms.NodeReport, error)) string {
	s.T.Helper()
	conn := admintest.ConnectWith(s.T, admintest.Answers{UnservedClients: s.UnservedNow(), WaitingDevices: s.WaitingNow(), AskNode: peer}.Fill(admin.Options{Cluster: s.Cluster, Sources: s}))
	st, err := adminv1.NewClusterServiceClient(conn).GetStatus(admintest.Deadline(s.T), &adminv1.GetStatusRequest{AllNodes: true})
	if err != nil {
		s.T.Fatal(err)
	}
	list, err := adminv1.NewDeviceServiceClient(conn).ListDevices(admintest.Deadline(s.T), &adminv1.ListDevicesRequest{
		States: []adminv1.DeviceState{adminv1.DeviceState_DEVICE_STATE_WITHOUT_ADDRESS},
	})
	if err != nil {
		s.T.Fatal(err)
	}
	listed := len(list.GetDevices())
	if graph := len(s.Server.WaitingClients()); int(st.GetDevices().GetWaiting()) != listed || peer == nil && graph != listed {
		s.T.Errorf("the list has %d devices, the graph %d, and the status %v", listed, graph, st.GetDevices())
	}
	text := fmt.Sprint(listed, " wait")
	for _, a := range st.GetProblems().GetAlarms() {
		if a.GetSubnet() == "" && a.GetOutcome() == "" {
			continue
		}
		text += ", " + strings.TrimPrefix(a.GetSeverity().String(), "ALARM_SEVERITY_") + " " + a.GetKind()
		if int(a.GetDeviceCount()) != listed {
			s.T.Errorf("the list has %d devices, but the alarm is %v", listed, a)
		}
	}
	return text
}

type rackStory struct {
	play func(rack)
	want string
}

func playRacks(t *testing.T, stories map[string]rackStory) {
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			s := newRack(t)
			story.play(s)
			if got := s.verdict(nil); got != story.want {
				t.Errorf("got %q, want %q", got, story.want)
			}
		})
	}
}

func TestVictims_LostOffers(t *testing.T) {
	playRacks(t, map[string]rackStory{
		"nine strangers": {func(s rack) { s.ask(9, outcome.Offered) }, "9 wait, WARNING devices_stuck"},
		"ten strangers":  {func(s rack) { s.ask(10, outcome.Offered) }, "10 wait, CRITICAL offers_lost"},
		"two residents": {func(s rack) {
			s.play(2, s.start, 0)
			s.ask(2, outcome.Offered)
		}, "2 wait, NOTICE devices_stuck"},
		"three residents next to a served device": {func(s rack) {
			s.play(3, s.start, 0)
			s.ask(3, outcome.Offered)
			s.start(50)
			s.pass(15)
		}, "3 wait, CRITICAL offers_lost"},
		"repaired": {func(s rack) {
			s.play(3, s.start, 0)
			s.ask(3, outcome.Offered)
			s.play(3, s.start, 30)
		}, "0 wait"},
		"switched off": {func(s rack) {
			s.ask(10, outcome.Offered)
			s.pass(300)
		}, "10 wait, NOTICE devices_stuck"},
		"forgotten": {func(s rack) {
			s.ask(10, outcome.Offered)
			s.pass(600)
		}, "0 wait"},
		"two short visits": {func(s rack) {
			s.play(20, func(n byte) { s.Send(n, rackAgent, outcome.Offered) }, 0, 4, 500)
		}, "0 wait"},
		"firmware without a boot file": {func(s rack) { s.play(20, s.boot, 0, 4, 8, 16) }, "20 wait, NOTICE devices_stuck"},
		"iPXE gives up": {func(s rack) {
			s.change(rackPool + ", boot-file-name: boot.efi")
			s.play(20, s.boot, 0, 1, 2, 4)
		}, "20 wait, CRITICAL offers_lost"},
		"clients that leave": {func(s rack) {
			s.play(20, func(n byte) { s.Send(n, rackAgent, outcome.Offered) }, 0, 4)
		}, "0 wait"},
	})
}

func TestVictims_AfterAnACK(t *testing.T) {
	playRacks(t, map[string]rackStory{
		"udhcpc loses its ACKs": {func(s rack) {
			for range 2 {
				s.play(3, s.start, 1)
				s.play(3, func(n byte) { s.request(n) }, 3, 3)
				s.pass(22)
			}
		}, "3 wait, CRITICAL offers_lost"},
		"clients begin anew": {func(s rack) { s.play(3, s.start, 0, 7, 7, 7) }, "3 wait, CRITICAL offers_lost"},
		"another node grants a lease in the loop": {func(s rack) {
			s.play(3, s.start, 0, 7, 7, 7)
			s.pass(7)
			s.Apply(admintest.Bind(admintest.Client(1, ""), "10.75.0.0/24", "10.75.0.101"))
		}, "3 wait, CRITICAL offers_lost"},
		"an installer's rounds": {func(s rack) { s.play(20, s.start, 0, 20, 20, 20, 20) }, "0 wait"},
		"the stages of a boot": {func(s rack) {
			for stage := range byte(5) {
				s.play(20, func(n byte) { s.request(n, 55, 1, stage+1) }, 7)
			}
		}, "0 wait"},
	})
}

func TestVictims_Refusals(t *testing.T) {
	until := func(ago time.Duration) string {
		return "pools: [{range: 10.75.0.101-10.75.0.200, until: " + time.Now().Add(-ago).UTC().Format(time.RFC3339) + "}]"
	}
	strangers := func(keys string, want outcome.Outcome) func(rack) {
		return func(s rack) {
			s.change(keys)
			s.ask(12, want)
		}
	}
	const oneHost = "reservations: [{hardware: '02:67:00:00:00:63', address: 10.75.0.99}]"
	const onlyKnown = "pools: [{range: 10.75.0.101-10.75.0.200, classes: [known]}]"
	playRacks(t, map[string]rackStory{
		"a forgotten setting":      {strangers(rackPool+", min-secs: 1m", outcome.TooEarly), "12 wait, CRITICAL link_unserved"},
		"a renumbered agent":       {strangers(rackPool+", relays: [10.75.0.2]", outcome.UnknownRelay), "12 wait, CRITICAL relay_refused"},
		"a pool has just closed":   {strangers(until(time.Hour), outcome.NoOpenPool), "12 wait, CRITICAL no_open_pool"},
		"a pool closed long ago":   {strangers(until(1000*time.Hour), outcome.NoOpenPool), "12 wait, NOTICE no_open_pool"},
		"a pool for known devices": {strangers(onlyKnown, outcome.NoOpenPool), "12 wait, NOTICE no_open_pool"},
		"only reservations":        {strangers(oneHost, outcome.NoOpenPool), "12 wait"},
		"the pool of others has closed": {
			strangers(strings.Replace(until(time.Hour), "until", "classes: [known], until", 1), outcome.NoOpenPool),
			"12 wait, NOTICE no_open_pool",
		},
		"clients of another server wake up": {func(s rack) {
			s.change(rackPool + ", authoritative: off")
			s.play(12, func(n byte) { s.Send(n, rackAgent, outcome.UnknownClient, 53, 1, 3, 50, 4, 10, 75, 0, 10+n) }, 0, 60, 60)
		}, "0 wait"},
		"the clients of a foreign server have returned": {func(s rack) {
			s.play(3, func(n byte) { s.Send(n, rackAgent, outcome.OtherServer, elsewhere...) }, 0)
			s.play(3, s.start, 60)
		}, "0 wait"},
		"vanished reservations": {func(s rack) {
			s.play(3, s.start, 0)
			s.change(oneHost)
			s.ask(3, outcome.NoOpenPool)
		}, "3 wait, CRITICAL no_open_pool"},
		"retired machines": {func(s rack) {
			s.play(3, s.start, 0)
			s.change(oneHost)
			s.pass(30 * 24 * 3600)
			s.ask(3, outcome.NoOpenPool)
		}, "3 wait"},
	})
}

func TestVictims_Pools(t *testing.T) {
	playRacks(t, map[string]rackStory{
		"90 %": {func(s rack) { s.fill(90) }, "0 wait"},
		"91 %": {func(s rack) { s.fill(91) }, "0 wait, WARNING pool_low"},
		"full": {func(s rack) { s.fill(100) }, "0 wait, WARNING subnet_full"},
		"full next to an empty pool": {func(s rack) {
			s.change("pools: [10.75.0.101-10.75.0.200, 10.75.0.10-10.75.0.50]")
			s.fill(100)
		}, "0 wait"},
		"full, and a device waits": {func(s rack) {
			s.fill(100)
			s.ask(1, outcome.Exhausted)
		}, "1 wait, CRITICAL subnet_full"},
		"pools of one address": {func(s rack) {
			s.change("pools: [10.75.0.200, 10.75.0.199]")
			s.fill(2)
		}, "0 wait"},
		"a larger pool of which all addresses are excluded": {func(s rack) {
			s.change("pools: [10.75.0.190-10.75.0.199], exclude: [10.75.0.190-10.75.0.199]")
		}, "0 wait, WARNING subnet_full"},
		"a larger pool of which one address is left": {func(s rack) {
			s.change("pools: [10.75.0.190-10.75.0.200], exclude: [10.75.0.190-10.75.0.199]")
			s.fill(1)
		}, "0 wait, WARNING subnet_full"},
		"a pool of a whole link, without the router's address": {func(s rack) {
			s.change("pools: [10.75.0.200/31], exclude: [10.75.0.201]")
			s.fill(1)
		}, "0 wait"},
		"a pool of one address, which is in quarantine": {func(s rack) {
			s.change("pools: [10.75.0.200]")
			s.Apply(storage.Conflict{Addr: netip.MustParseAddr("10.75.0.200")})
		}, "0 wait, WARNING subnet_full"},
		"a pool of one address, which is reserved": {func(s rack) {
			s.change("pools: [10.75.0.200, 10.75.0.199], reservations: [{client-id: 'text:a', address: 10.75.0.199}]")
			s.fill(1)
		}, "0 wait"},
		"most of many pools of one address": {func(s rack) {
			var pools []string
			for n := 181; n <= 200; n++ {
				pools = append(pools, fmt.Sprint("10.75.0.", n))
			}
			s.change("pools: [" + strings.Join(pools, ", ") + "]")
			s.fill(19)
		}, "0 wait"},
		"a pool of one address next to a larger pool": {func(s rack) {
			s.change("pools: [10.75.0.200, 10.75.0.198-10.75.0.199]")
			s.fill(3)
		}, "0 wait, WARNING subnet_full"},
		"a pool of one address, and a device waits": {func(s rack) {
			s.change("pools: [10.75.0.200]")
			s.fill(1)
			s.ask(1, outcome.Exhausted)
		}, "1 wait, CRITICAL subnet_full"},
		"one IPv6 address and one prefix": {func(s rack) {
			s.Reconfigure(`subnets: [{prefix: 10.67.0.0/16}, {prefix: "2001:db8:75::2/127",
  pools: ["2001:db8:75::3", {range: "2001:db8:7500::/56", length: 56}]}]`)
			router := admintest.Client(1, "")
			for unit, key := range map[string]lease.Key{
				"2001:db8:75::3/128": lease.AddressesKey(1, []byte("router")),
				"2001:db8:7500::/56": lease.PrefixesKey(1, []byte("router")),
			} {
				router.Key = key
				b := admintest.Bind6(router, unit).(storage.Bind)
				b.Link = "2001:db8:75::2/127"
				if got := s.Apply(b)[0]; got.Refusal != storage.Granted {
					s.T.Fatalf("%s: got %s, want a lease", unit, got.Detail)
				}
			}
		}, "0 wait"},
	})
}

// The relay agents of a link may reach different nodes, and a device may ask several nodes.
func TestVictims_OfAllNodes(t *testing.T) {
	s := newRack(t)
	s.ask(6, outcome.Offered)
	theirs := s.Server.WaitingDevices()
	for i := range 4 {
		theirs[i].Hardware = fmt.Sprint("other", i)
		theirs[i].Relay = netip.MustParseAddr("10.75.0.2")
	}
	got := s.verdict(func(context.Context, storage.NodeID) (alarms.NodeReport, error) {
		return alarms.NodeReport{Waiting: theirs}, nil
	})
	if want := "10 wait, CRITICAL offers_lost"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestVictims_OnManySmallLinks(t *testing.T) {
	s := newRack(t)
	var theirs []waiting.Device
	for i := range 10 {
		why := waiting.Cause{Outcome: outcome.Offered, Link: fmt.Sprint("branch ", i/2)}
		theirs = append(theirs, waiting.Device{Cause: why, Hardware: fmt.Sprint("till ", i), Weight: waiting.Resident})
	}
	for devices, want := range map[int]string{9: "9 wait", 10: "10 wait, CRITICAL offers_lost"} {
		got := s.verdict(func(context.Context, storage.NodeID) (alarms.NodeReport, error) {
			return alarms.NodeReport{Waiting: theirs[:devices]}, nil
		})
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestVictims_OfTwoFullPools(t *testing.T) {
	s := newRack(t)
	s.fill(4)
	s.Reconfigure(`classes: [{name: a, test: 'pkt.option(60) == "a"'}, {name: b, test: 'pkt.option(60) == "b"'}, {name: c, test: 'false'}]
subnets: [{prefix: 10.75.0.0/24, name: rack, pools: [{range: 10.75.0.10-10.75.0.20, classes: [c]},
  {range: 10.75.0.197-10.75.0.198, name: a, classes: [a]}, {range: 10.75.0.199-10.75.0.200, name: b, classes: [b]}]}]`)
	s.play(5, func(n byte) { s.Send(n, rackAgent, outcome.Exhausted, 53, 1, 1, 60, 1, 'a') }, 0)
	s.Send(9, rackAgent, outcome.Exhausted, 53, 1, 1, 60, 1, 'b')
	wantRows(t, admintest.Answers{UnservedClients: s.UnservedNow(), WaitingDevices: s.WaitingNow()}.For(s.Cluster),
		"CRITICAL Pool a of rack is full (5)", "WARNING Pool b of rack is full (1)")
}
