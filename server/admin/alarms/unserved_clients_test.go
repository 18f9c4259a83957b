package alarms_test

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
	"port67/storage"
)

// A link whose offers never arrive is reported, although clients on other links accept their offers.
func TestUnserved_OffersThatDoNotArrive(t *testing.T) {
	s := admintest.NewRelaySite(t)
	s.Record()
	for _, s.Ago = range []time.Duration{60 * time.Second, 48 * time.Second, 32 * time.Second} {
		for n := range byte(10) {
			s.Send(n, "10.67.0.1", outcome.Offered)
		}
	}
	s.Send(18, "10.73.0.1", outcome.Acknowledged, 53, 1, 3, 50, 4, 10, 73, 0, 10, 54, 4, 10, 67, 0, 2)
	s.Ago -= 10 * time.Second
	s.WantLost("relay agent 10.67.0.1 for 10.67.0.0/16")
}

// elsewhere is a REQUEST that accepts 192.168.1.50 from the server 192.168.1.1.
var elsewhere = []byte{53, 1, 3, 50, 4, 192, 168, 1, 50, 54, 4, 192, 168, 1, 1}

// Four devices behind relay agents get no address, each for another reason. Each reason is one finding and one
// alarm that begin with what the device asked, and both end when the cause is removed.
func TestUnserved_FourDevices(t *testing.T) {
	s := admintest.NewRelaySite(t)
	s.Apply(admintest.Bind(admintest.Client(99, ""), "10.70.0.0/24", "10.70.0.10"))
	for _, s.Ago = range []time.Duration{52 * time.Second, 48 * time.Second, 40 * time.Second} {
		s.Send(1, "10.70.0.1", outcome.Exhausted)
		s.Send(2, "10.71.0.1", outcome.UnknownLink)
		s.Send(3, "10.72.0.1", outcome.NoOpenPool)
		s.Send(4, "10.73.0.1", outcome.OtherServer, elsewhere...)
	}
	found, alarms := s.Look()
	want := []struct{ check, subject, client, rest, alarm string }{
		{"pools", "subnet 10.70.0.0/24", "01", "10.70.0.1 (cameras): no free address; the only address of 10.70.0.0/24 is not free: 1 in use",
			"10.70.0.1 (cameras): no address is free"},
		{"other servers", "DHCP server 192.168.1.1", "04", "10.73.0.1 (guests): it chose the DHCP server 192.168.1.1, which is not part of this cluster",
			"10.73.0.1 (guests): it chose the DHCP server 192.168.1.1"},
		{"clients", "link 10.71.0.1 (unknown_link)", "02", "10.71.0.1: no subnet contains 10.71.0.1", "10.71.0.1: no subnet contains"},
		{"clients", "link 10.72.0.0/24 (no_open_pool)", "03", "10.72.0.1 (voice): no pool is open to its classes; its classes: unknown; free for other clients: 10 of 10",
			"10.72.0.1 (voice): no pool is open to its classes"},
	}
	if len(found) != len(want) || len(alarms) != len(want) {
		t.Fatalf("findings %v, alarms %v, want four of each", found, alarms)
	}
	for i, w := range want {
		begin := "^02:67:00:00:00:" + w.client + " asked "
		if f := found[i]; f.GetCheck() != w.check || f.GetRemedy() == "" ||
			!regexp.MustCompile(begin+`4\d s ago through `+regexp.QuoteMeta(w.rest)+"$").MatchString(f.GetText()) {
			t.Errorf("got %v, want %s: … through %s", f, w.check, w.rest)
		}
		if !regexp.MustCompile(begin + `at \S+ \S+ UTC through ` + regexp.QuoteMeta(w.alarm)).MatchString(alarms[w.subject]) {
			t.Errorf("alarm %s: got %q, want … through %s", w.subject, alarms[w.subject], w.alarm)
		}
	}
	if f := found[2]; f.GetLinkAddress() != "10.71.0.1" || f.GetSuggestedPrefix() != "10.71.0.0/24" {
		t.Errorf("got %v, want the link address and 10.71.0.0/24", f)
	}

	s.Ago = 0
	s.Send(5, "10.70.0.1", outcome.Exhausted)
	s.Send(6, "10.71.0.1", outcome.UnknownLink)
	if _, later := s.Look(); !maps.Equal(later, alarms) {
		t.Errorf("more clients changed the alarms, so they are raised again: %v", later)
	}
	s.Reconfigure(strings.NewReplacer("[10.70.0.10]", "[10.70.0.10-10.70.0.20]", ", classes: [phones]", "").Replace(admintest.Campus) +
		"  - {prefix: 10.71.0.0/24, pools: [10.71.0.10]}\nknown-servers: [192.168.1.1]\n")
	s.WantQuiet("after the remedies")
}

// Single messages and their duplicates are not reported, and a cause is forgotten when its clients fall silent.
func TestUnserved_StrayMessages(t *testing.T) {
	s := admintest.NewRelaySite(t)
	s.Ago = 11 * time.Minute
	for n := range byte(3) {
		s.Send(n, "10.80.0.1", outcome.UnknownLink)
	}
	if got := s.Server.UnservedClients(); len(got) != 1 {
		t.Errorf("three clients: got %v, want one cause", got)
	}
	s.Ago = 0
	s.Send(1, "10.80.0.1", outcome.UnknownLink)
	for range 4 {
		s.Send(2, "10.71.0.1", outcome.UnknownLink)
		s.Send(3, "10.72.0.1", outcome.NoOpenPool)
		s.Send(4, "10.73.0.1", outcome.OtherServer, elsewhere...)
	}
	s.WantQuiet("after stray messages")
}

// A flood of forged relay addresses does not evict a real link. The link is the one that the agent selects
// (RFC 3527), and the suggested prefix does not overlap a subnet.
func TestUnserved_Flood(t *testing.T) {
	s := admintest.NewRelaySite(t)
	for n := range byte(3) {
		s.Send(n, "10.67.0.1", outcome.UnknownLink, 53, 1, 1, 82, 6, 5, 4, 10, 73, 0, 129)
	}
	for i := range 1500 {
		s.Send(9, fmt.Sprintf("172.16.%d.%d", i/250, i%250+1), outcome.UnknownLink)
	}
	if found, _ := s.Look(); len(found) != 1 || found[0].GetLinkAddress() != "10.73.0.129" ||
		found[0].GetSuggestedPrefix() != "10.73.0.128/25" {
		t.Errorf("got %v, want only the link 10.73.0.128/25", found)
	}
}

// A pool is full while all of its addresses are on offer, although the log knows nothing of the offers.
func TestUnserved_AllOnOffer(t *testing.T) {
	s := admintest.NewRelaySite(t)
	var own storage.SetBuckets // With all buckets, the node makes its offers without the log.
	s.Read(func(v storage.View) { _, own.Epoch = v.Buckets() })
	own.Epoch++
	for i := range own.Owners {
		own.Owners[i] = admintest.Self
	}
	if r := s.Apply(own)[0]; r.Refusal != storage.Granted {
		t.Fatal(r)
	}
	s.Send(1, "10.73.0.1", outcome.Offered)
	s.Send(2, "10.73.0.1", outcome.Offered)
	for n := range byte(3) {
		s.Send(3+n, "10.73.0.1", outcome.Exhausted)
	}
	if found, alarms := s.Look(); len(found) != 1 || !strings.Contains(found[0].GetText(), "is free: 2 offered") || len(alarms) != 1 {
		t.Errorf("findings %v, alarms %v, want one of each", found, alarms)
	}
}

// An interface that is missing raises an alarm, and is found without examining any machine.
func TestUnserved_Interface(t *testing.T) {
	opt := admintest.Answers{
		Unserved: func() map[string]string { return map[string]string{"eth7": "it is gone"} },
	}.For(admintest.Sample(t))
	resp, err := adminv1.NewDoctorServiceClient(admintest.ConnectWith(t, opt)).ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{})
	if err != nil || admintest.FindingWith(resp, "n1 does not serve clients on eth7: it is gone") == nil {
		t.Errorf("got %v, %v, want a finding about eth7", resp, err)
	}
	if alarms := admintest.Serve(t, opt).EventSource().Alarms(); !strings.Contains(alarms["interface eth7 of n1"], "it is gone") {
		t.Errorf("got %v, want an alarm about eth7", alarms)
	}
}

// RARP books nothing, so only the operator can keep the address of a running device from other clients.
func TestDiffConfig_WarnsIfARARPAnswerEnds(t *testing.T) {
	s := admintest.NewRelaySite(t)
	text := func(keys string) string { return "subnets: [{prefix: 10.70.0.0/24, reservations: [{" + keys + "}]}]\n" }
	s.Reconfigure(text("hardware: '02:67:00:00:00:01', address: 10.70.0.5, rarp: on"))
	client := adminv1.NewConfigServiceClient(admintest.Connect(t, s.Cluster))
	for keys, warns := range map[string]bool{
		"hardware: '02:67:00:00:00:02', address: 10.70.0.5, rarp: on":                true,
		"hardware: '02:67:00:00:00:01', address: 10.70.0.6, rarp: on":                true,
		"hardware: '02:67:00:00:00:01', address: 10.70.0.5":                          true,
		"hardware: '02:67:00:00:00:01', address: 10.70.0.5, rarp: on, hostname: sun": false,
	} {
		diff, err := client.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{Source: text(keys)})
		got := strings.Join(diff.GetWarnings(), "\n")
		if err != nil || strings.Contains(got, "02:67:00:00:00:01 may still use 10.70.0.5") != warns {
			t.Errorf("%s: got %q, %v, want a warning: %v", keys, got, err, warns)
		}
	}
}

// A diff names the mistakes that a change introduces, with their lines, and the reservations that it removes.
func TestDiffConfig_Warnings(t *testing.T) {
	s := admintest.NewRelaySite(t)
	const office = "subnets:\n  - {prefix: 10.67.0.0/16, pools: [10.67.0.2-10.67.0.99], options: {log-servers: 10.67.0.9"
	s.Reconfigure(office + "}}\n  - {prefix: 10.70.0.0/24, reservations: [{hardware: '02:67:00:00:00:01', address: 10.70.0.5}]}\n")
	diff, err := adminv1.NewConfigServiceClient(admintest.Connect(t, s.Cluster)).DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{
		Name: "new.yaml", Source: office + ",\n     ntp-servers: [10.67.0.2, 10.67.0.50]}}\n", // The first is a node.
	})
	got := diff.GetWarnings()
	if err != nil || len(got) != 2 || !strings.HasPrefix(got[0], "subnet 10.70.0.0/24: is removed together with its reservations (1)") ||
		!regexp.MustCompile(`^new.yaml:3:\d+: subnets.0..options.ntp-servers: 10.67.0.50 lies in the pool`).MatchString(got[1]) {
		t.Errorf("got %q, %v", got, err)
	}
}
