package devices_test

import (
	"context"
	"encoding/hex"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/history"
	"port67/storage/lease"
)

// A renewal within the booking is not in the log, but it moves the end of the lease, whichever node answered.
func TestLease_EndsAfterARenewalWithoutTheLog(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.ConnectRemembering(t, c)
	leases, start := adminv1.NewLeaseServiceClient(conn), c.Wall(lease.Genesis)
	check := func(address string, want time.Duration) {
		t.Helper()
		one, err1 := leases.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: address})
		list, err2 := leases.ListLeases(admintest.Deadline(t), &adminv1.ListLeasesRequest{Subnet: address + "/32"})
		found, err3 := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t),
			&adminv1.FindDevicesRequest{Search: address})
		if err1 != nil || err2 != nil || err3 != nil {
			t.Fatal(err1, err2, err3)
		}
		for i, l := range []*adminv1.Lease{one.GetLease(), list.GetLeases()[0], found.GetDevices()[0].GetLeases()[0]} {
			if got := l.GetEndTime().AsTime().Sub(start); got != want {
				t.Errorf("call %d: %s ends after %v, want %v", i, address, got, want)
			}
		}
	}
	check("10.67.1.5", time.Hour)
	check("10.67.1.6", 0) // released
	c.Advance(10 * time.Minute)
	renewal := admintest.Relayed(5, "0.0.0.0", "\x35\x03")
	copy(renewal[12:], []byte{10, 67, 1, 5})
	if o := c.Receive("n3", start.Add(10*time.Minute), "10.67.1.5", renewal); o != outcome.Renewed {
		t.Fatalf("the renewal ends as %v", o)
	}
	check("10.67.1.5", 70*time.Minute)
	inform := admintest.Relayed(5, "0.0.0.0", "\x35\x08")
	copy(inform[12:], []byte{10, 67, 1, 5})
	if o := c.Receive("n3", start.Add(11*time.Minute), "10.67.1.5", inform); o != outcome.Informed {
		t.Fatalf("the INFORM ends as %v", o)
	}
	check("10.67.1.5", 70*time.Minute)
	check("10.68.0.11", time.Hour)
}

// With only a hardware address, the rest of the description comes from the last message, or from the lease.
func TestExplain_CompletesTheClient(t *testing.T) {
	c := admintest.Sample(t)
	phone := admintest.Client(0x30, "phone")
	phone.Key, phone.RelayInfo = lease.ClientIDKey([]byte("\x00tel")), "\x01\x02p7"
	c.Apply(admintest.Bind(phone, "10.68.0.0/24", "10.68.0.17"))
	c.Receive("n2", time.Now(), "10.68.0.1", admintest.Relayed(0x31, "10.68.0.1", "\x35\x01", "\x3cacme", "\x3d\x00id"))
	service := adminv1.NewExplainServiceClient(admintest.ConnectRemembering(t, c))
	const leased, heard = "02:67:00:00:00:30", "02:67:00:00:00:31"
	for _, tt := range []struct {
		req         *adminv1.ExplainRequest
		address     string // the beginning
		has, hasNot string // in the packet
	}{
		{&adminv1.ExplainRequest{Hardware: leased}, "10.68.0.17", "\x3d\x04\x00tel\x52\x04\x01\x02p7", "acme"},
		{&adminv1.ExplainRequest{Hardware: leased, Link: "10.68.0.0/24"}, "10.68.0.17", "\x00tel", "p7"},
		{&adminv1.ExplainRequest{Hardware: leased, ClientId: "0001"}, "10.67.1.", "\x3d\x02\x00\x01", "tel"},
		{&adminv1.ExplainRequest{Hardware: heard}, "10.68.0.", "acme", "\x5e\xc2\xe7"}, // The XID is secret.
		{&adminv1.ExplainRequest{ClientId: "006964", Hostname: "x"}, "10.68.0.", "acme", "\x5e\xc2\xe7"},
		{&adminv1.ExplainRequest{Hardware: heard, VendorClass: "other"}, "10.68.0.", "\x00id", "acme"},
		{&adminv1.ExplainRequest{Hardware: heard, Link: "10.67.0.0/16"}, "10.67.1.", "\x00id", "acme"},
	} {
		resp, err := service.Explain(admintest.Deadline(t), tt.req)
		packet, _ := hex.DecodeString(resp.GetPacket())
		if err != nil || !strings.HasPrefix(resp.GetAddress(), tt.address) || !strings.Contains(string(packet), tt.has) ||
			strings.Contains(string(packet), tt.hasNot) {
			t.Errorf("%v: %v, address %q, want %s; packet %q, want %q and not %q", tt.req, err, resp.GetAddress(),
				tt.address, packet, tt.has, tt.hasNot)
		}
	}
}

// A DHCPv6 client is found by its hardware address, and explained behind its relay agent.
func TestLastMessage_IPv6(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	conn := admintest.ConnectRemembering(t, c)
	for _, tt := range []struct {
		n                             uint8
		link, kind, server, line, now string
	}{
		{0x40, "2001:db8:67::1", "\x01", "", "(2001:db8:67::/64): was offered 2001:db8:67:", "offered"},
		{0x41, "2001:db8:99::1", "\x01", "", "through 2001:db8:99::1: no subnet is configured", "unknown_link"},
		{0x42, "2001:db8:67::1", "\x03", "\x00\x02\x00\x03\x00\x09\x07", "another DHCPv6 server, with the DUID 00:09:07", "offered"},
	} {
		inner := tt.kind + "xid\x00\x01\x00\x0a" + string(admintest.DUID(tt.n)) + tt.server +
			"\x00\x08\x00\x02\x10\x00\x00\x03\x00\x0c" + strings.Repeat("\x00", 12)
		relayed := "\x0c\x00" + string(netip.MustParseAddr(tt.link).AsSlice()) +
			string(netip.MustParseAddr("fe80::1").AsSlice()) + "\x00\x4f\x00\x08\x00\x01" + admintest.Client(tt.n, "").CHAddr +
			"\x00\x09\x00" + string([]byte{byte(len(inner))}) + inner
		c.Receive("n2", time.Now(), tt.link, []byte(relayed))
		found, err := adminv1.NewDeviceServiceClient(conn).FindDevices(admintest.Deadline(t),
			&adminv1.FindDevicesRequest{Search: "02:67:00:00:00:" + hex.EncodeToString([]byte{tt.n})})
		if err != nil {
			t.Fatal(err)
		}
		d := found.GetDevices()[0]
		if len(d.GetLastMessages()) != 1 || !strings.Contains(d.GetLastMessages()[0].GetSummary(), tt.line) {
			t.Fatalf("%v, want a message with %q", d, tt.line)
		}
		x, err := adminv1.NewExplainServiceClient(conn).Explain(admintest.Deadline(t), &adminv1.ExplainRequest{Duid: d.GetDuid()})
		if err != nil || x.GetOutcome() != tt.now || !strings.Contains(x.GetLastMessage().GetSummary(), tt.line) {
			t.Errorf("%s: %v, %v; want the outcome %s", tt.line, x, err, tt.now)
		}
		x, err = adminv1.NewExplainServiceClient(conn).Explain(admintest.Deadline(t),
			&adminv1.ExplainRequest{Hardware: d.GetHardwareAddress()})
		if err != nil || !strings.Contains(x.GetLastMessage().GetSummary(), tt.line) ||
			!strings.Contains(x.GetAssumed(), "specify the DUID 00:03:00:01:"+d.GetHardwareAddress()) {
			t.Errorf("%s, by hardware address: %v, %v; want the DHCPv6 message and its DUID", tt.line, x, err)
		}
	}
}

// A subnet that names an interface has the clients on it, whatever the node's address there.
func TestExplain_LinkFollowsTheInterfacesOfSubnets(t *testing.T) {
	c := admintest.New(t)
	const text = `subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.72.0.0/24, pools: [10.72.0.10-10.72.0.99], interfaces: [eth0]}
`
	conf, err := admintest.Parse(text)
	if err != nil || c.Configure(conf, text).Refusal != storage.Granted {
		t.Fatal("the configuration is refused: ", err)
	}
	service := admintest.ExplainClient(t, c, c.Explainer())
	for link, relayed := range map[string]bool{"10.72.0.0/24": false, "10.67.0.0/16": true} {
		resp, err := service.Explain(admintest.Deadline(t), &adminv1.ExplainRequest{Hardware: "02:67:00:00:00:09", Link: link})
		if err != nil || !strings.HasPrefix(resp.GetAddress(), link[:6]) || (resp.GetAssumed() != "") != relayed {
			t.Errorf("%s: %v, address %s, assumed %q; want relayed: %t", link, err, resp.GetAddress(),
				resp.GetAssumed(), relayed)
		}
	}
}

// shortPages is a cluster whose journal returns one event for each query.
type shortPages struct{ *admintest.Cluster }

func (c shortPages) History(ctx context.Context, q history.Query) (history.Page, error) {
	q.Limit = 1
	return c.Cluster.History(ctx, q)
}

func TestHistory_SaysThatHoldingsAreMissing(t *testing.T) {
	c := admintest.Sample(t)
	c.Apply(admintest.Bind(admintest.Client(5, ""), "10.68.0.0/24", "10.68.0.12"))
	service := adminv1.NewLeaseServiceClient(admintest.Connect(t, shortPages{c}))
	for client, want := range map[string]bool{"02:67:00:00:00:05": true, "02:67:00:00:00:08": false} {
		resp, err := service.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{
			Client: client, At: timestamppb.New(c.Wall(lease.Genesis + 1)),
		})
		if err != nil || resp.GetMoreHoldings() != want {
			t.Errorf("%s: %v, %v; want more_holdings %t", client, resp, err, want)
		}
	}
}
