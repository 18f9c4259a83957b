package admin_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/storage"
	"port67/storage/lease"
)

const sharedConfig = `subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.0-10.67.99.255]
    reservations:
      - {hardware: [02:67:00:00:00:0a, 02:67:00:00:00:0b], address: 10.67.0.100}
  - prefix: 2001:db8:67::/64
    pools: [2001:db8:67::/64]
`

// sharedSite is a cluster at the highest feature level.
type sharedSite struct {
	*admintest.Cluster
	t *testing.T
}

func newSharedSite(t *testing.T) sharedSite {
	t.Helper()
	s := sharedSite{admintest.New(t), t}
	conf, err := admintest.Parse(sharedConfig)
	if err != nil {
		t.Fatal(err)
	}
	if r := s.Configure(conf, sharedConfig); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	return s
}

// machine returns the client with hardware address number n and the given key, or without an identifier.
func machine(n uint8, key lease.Key) storage.Client {
	c := admintest.Client(n, "")
	if key != "" {
		c.Key = key
	}
	return c
}

// asks lets a minute pass, and then lets c ask for addr.
func (s sharedSite) asks(c storage.Client, addr string, mode storage.Mode) {
	s.Advance(time.Minute)
	link := "10.67.0.0/16"
	if c.Key.IsIA() {
		link = "2001:db8:67::/64"
	}
	s.Apply(storage.Bind{Client: c, Link: link, Addr: netip.MustParseAddr(addr), Mode: mode})
}

// reports returns the findings about shared addresses with their remedies, and the subjects of the alarms.
func (s sharedSite) reports(answers admintest.Answers) (findings, alarms []string) {
	s.t.Helper()
	opt := answers.For(s.Cluster)
	resp, err := adminv1.NewDoctorServiceClient(admintest.ConnectWith(s.t, opt)).ListFindings(s.t.Context(), &adminv1.ListFindingsRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, f := range resp.GetFindings() {
		want := adminv1.Verdict_VERDICT_PROBLEM
		if strings.Contains(f.GetText(), "send the same identifier") ||
			strings.Contains(f.GetText(), "with one hardware address") {
			want = adminv1.Verdict_VERDICT_WARNING
		}
		if f.GetCheck() == "addresses" && f.GetVerdict() == want {
			findings = append(findings, f.GetText()+" → "+f.GetRemedy())
		}
	}
	for subject := range admintest.Unstarted(s.t, opt).EventSource().Alarms() {
		if strings.HasPrefix(subject, "shared") {
			alarms = append(alarms, subject)
		}
	}
	return findings, alarms
}

func (s sharedSite) wantNone(when string) {
	s.t.Helper()
	if findings, alarms := s.reports(admintest.Answers{}); len(findings)+len(alarms) > 0 {
		s.t.Errorf("%s: got %q and %q, want nothing", when, findings, alarms)
	}
}

func TestShared_V4_085_NamesBothMachines(t *testing.T) {
	id := func(text string) lease.Key { return lease.ClientIDKey([]byte(text)) }
	ia := func(n uint8) lease.Key { return lease.AddressesKey(1, admintest.DUID(n)) }
	firmware := machine(1, id("rom"))
	firmware.Firmware = true
	for _, tt := range []struct {
		name         string
		a, b, moved  storage.Client
		addr, other  string
		remedy, also string // also is another search text for a
	}{
		{"clones", machine(1, id("vm")), machine(2, id("vm")), machine(2, id("new")), "10.67.1.5", "10.67.1.6", "distinct-by-mac", "id:766d"},
		{"clones in DHCPv6", machine(1, ia(9)), machine(2, ia(9)), machine(2, ia(8)), "2001:db8:67::5", "2001:db8:67::6", "machine-id", ia(9).Device().String()},
		{"after firmware", firmware, machine(1, id("system")), machine(1, id("rom")), "10.67.1.5", "10.67.1.6", "firmware-handover: off", "726f6d"},
		{"one card", machine(10, id("a")), machine(10, id("b")), storage.Client{}, "10.67.0.100", "", "client-id", "10.67.0.100"},
		{"one reservation", machine(10, ""), machine(11, ""), storage.Client{}, "10.67.0.100", "", "only one machine in the reservation", "10.67.0.100"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, first := newSharedSite(t), storage.Selecting
			s.asks(tt.a, tt.addr, first)
			s.asks(tt.b, tt.addr, first)
			s.wantNone("after one change")
			s.asks(tt.a, tt.addr, storage.Renewing)
			findings, alarms := s.reports(admintest.Answers{})
			if len(findings) != 1 || len(alarms) != 1 || alarms[0] != "shared address "+tt.addr {
				t.Fatalf("got %q and %q, want one finding and one alarm", findings, alarms)
			}
			t.Log(findings[0])
			names := []string{tt.addr, lease.FormatHardware([]byte(tt.a.CHAddr)), lease.FormatHardware([]byte(tt.b.CHAddr))}
			for _, want := range append(names, tt.remedy) {
				if !strings.Contains(findings[0], want) {
					t.Errorf("the finding lacks %q", want)
				}
			}
			api := adminv1.NewDeviceServiceClient(admintest.Connect(t, s.Cluster))
			for _, name := range append(names, tt.also, tt.a.Key.String(), tt.b.Key.String()) {
				resp, err := api.FindDevices(t.Context(), &adminv1.FindDevicesRequest{Search: name})
				if err != nil || len(resp.GetDevices()) == 0 || len(resp.GetDevices()[0].GetSharedAddresses()) != 1 {
					t.Errorf("device %s: got %v, %v, want the shared address", name, resp, err)
				}
			}
			if tt.a.Key != tt.b.Key { // A takeover is reported until the booking ends.
				if tt.other != "" {
					s.asks(tt.moved, tt.other, first)
					if findings, _ := s.reports(admintest.Answers{}); len(findings) != 1 {
						t.Errorf("after the displaced machine has moved: got %q, want the finding", findings)
					}
				}
				s.Advance(48 * time.Hour)
				s.wantNone("after the booking")
				return
			}
			s.asks(tt.b, tt.addr, storage.Renewing) // The machine that moves is the holder.
			s.asks(tt.moved, tt.other, first)
			s.wantNone("after one machine has moved")
			s.asks(tt.a, tt.addr, storage.Renewing)
			s.wantNone("after the other machine has renewed")
		})
	}
}

// A clone that gets an address of its own under the same identifier ends the report, and is a device of its
// own.
func TestShared_SeparatedClones(t *testing.T) {
	s, vm := newSharedSite(t), lease.ClientIDKey([]byte("vm"))
	s.asks(machine(1, vm), "10.67.1.5", storage.Selecting)
	s.asks(machine(2, vm), "10.67.1.5", storage.Selecting)
	s.asks(machine(1, vm), "10.67.1.5", storage.Renewing)
	s.asks(machine(2, vm), "10.67.1.6", storage.Selecting)
	s.wantNone("after one machine has moved")
	api := adminv1.NewDeviceServiceClient(admintest.Connect(t, s.Cluster))
	card := lease.FormatHardware([]byte(machine(2, vm).CHAddr))
	resp, err := api.FindDevices(t.Context(), &adminv1.FindDevicesRequest{Search: card})
	if err != nil {
		t.Fatal(err)
	}
	if got := resp.GetDevices()[0].GetLeases(); len(got) != 1 || got[0].GetAddress() != "10.67.1.6" {
		t.Errorf("device %s: got the leases %v, want only 10.67.1.6", card, got)
	}
}

// An address that a clone got while it booted does not hide the address that it shares afterwards.
func TestShared_EarlierAddress(t *testing.T) {
	s, vm := newSharedSite(t), lease.ClientIDKey([]byte("vm"))
	s.asks(machine(1, vm), "10.67.1.5", storage.Selecting)
	s.asks(machine(2, ""), "10.67.1.6", storage.Selecting)
	s.asks(machine(2, vm), "10.67.1.5", storage.Selecting)
	s.asks(machine(1, vm), "10.67.1.5", storage.Renewing)
	if findings, _ := s.reports(admintest.Answers{}); len(findings) != 1 {
		t.Errorf("got %q, want one finding", findings)
	}
}

func TestShared_ManyAreGrouped(t *testing.T) {
	s, addr := newSharedSite(t), netip.MustParseAddr("10.67.1.0")
	for i := range 2000 {
		for turn := range byte(3) {
			c := storage.Client{
				Key: lease.ClientIDKey(fmt.Append(nil, "vm", i)), HType: 1, CHAddr: string([]byte{2, 0, 0, turn % 2, byte(i >> 8), byte(i)}),
			}
			s.Apply(admintest.Bind(c, "10.67.0.0/16", addr.String()))
		}
		addr = addr.Next()
	}
	findings, alarms := s.reports(admintest.Answers{})
	if len(findings) != 1 || len(findings[0]) > 1000 || !strings.Contains(findings[0], "2,000 addresses in 10.67.0.0/16") || len(alarms) != 1 {
		t.Fatalf("got %d findings and %d alarms, want one of each: %.1500q", len(findings), len(alarms), findings)
	}
	t.Log(findings[0])
}

// The evidence in the memory of another node leads to the same finding and alarm.
func TestShared_SeenByAnotherNode(t *testing.T) {
	s, c := newSharedSite(t), storage.Client{Key: lease.AddressesKey(1, admintest.DUID(9))}
	s.asks(c, "2001:db8:67::5", storage.Selecting)
	seen := storage.SharedAddress{Addr: netip.MustParseAddr("2001:db8:67::5"), Until: lease.Genesis + 600}
	for i, from := range []string{"fe80::1", "fe80::2"} {
		seen.Machines[i] = storage.Sharer{Machine: lease.Machine{Client: c.Key}, LinkLocal: netip.MustParseAddr(from)}
	}
	opt := admintest.Answers{
		AskNode: func(context.Context, storage.NodeID) (alarms.NodeReport, error) {
			return alarms.NodeReport{Shared: []storage.SharedAddress{seen}}, nil
		},
	}
	if findings, alarms := s.reports(opt); len(findings) != 1 || !strings.Contains(findings[0], "fe80::1 and fe80::2") || len(alarms) != 1 {
		t.Errorf("got %q and %q, want one finding and one alarm", findings, alarms)
	}
	s.Advance(10 * time.Minute)
	if findings, alarms := s.reports(opt); len(findings)+len(alarms) > 0 {
		t.Errorf("later: got %q and %q, want nothing", findings, alarms)
	}
}
