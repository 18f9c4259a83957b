package devices_test

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/configfile"
)

// Every field of the request appears in the explained message.
func TestExplain_Description(t *testing.T) {
	c := admintest.Sample(t)
	service := admintest.ExplainClient(t, c, c.Explainer())
	arch := uint32(7)
	resp, err := service.Explain(admintest.Deadline(t), &adminv1.ExplainRequest{
		Message: "request", Hardware: "02:67:00:00:00:05", ClientId: "0102", RequestedAddress: "10.68.0.11", ServerId: "10.67.0.2",
		CircuitId: "text:ge-0", RemoteId: "0a:0b", RelayId: "text:r", VendorClass: "PXEClient", UserClass: "iPXE",
		Architecture: &arch, Requested: []string{"1", "routers", "66"}, Broadcast: true, Relay: "10.68.0.1",
		Options: []*adminv1.ExplainOption{
			{Name: "host-name", Value: "desk"}, {Name: "domain-name-servers", Value: "10.0.0.1, 10.0.0.2"},
			{Name: "224", Value: "hex:ff"},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	for what, want := range map[string]string{
		"header": "01010601", "broadcast flag": "65787000" + "0000" + "8000", "giaddr": "0a440001" + "026700000005",
		"cookie and identifier": "63825363" + "3d020102", "type": "350103", "asked": "32040a44000b",
		"server": "36040a430002", "vendor class": "3c09" + hex.EncodeToString([]byte("PXEClient")),
		"user class": "4d0469505845", "architecture": "5d020007", "host name": "0c046465736b",
		"list of addresses": "06080a0000010a000002", "by code": "e001ff", "requested": "3703010342",
		"relay agent": "520d" + "010467652d30" + "02020a0b" + "0c0172",
	} {
		if !strings.Contains(resp.GetPacket(), want) {
			t.Errorf("%s: no %s in %s", what, want, resp.GetPacket())
		}
	}
	if resp.GetMessage() != "REQUEST (selecting)" || resp.GetReply() != "NAK" {
		t.Errorf("%s is answered by %q, want a NAK to the selecting of another's address", resp.GetMessage(), resp.GetReply())
	}
}

// A node that answers no clients says so. A node without a configuration or without a DHCP server returns an
// error.
func TestExplain_SaysWhatIsSo(t *testing.T) {
	c := admintest.Sample(t)
	e := c.Explainer()
	e.Why = "its disk is full"
	req := &adminv1.ExplainRequest{Hardware: "02:67:00:00:00:01"}
	resp, err := admintest.ExplainClient(t, c, e).Explain(admintest.Deadline(t), req)
	if err != nil || len(resp.GetSteps()) == 0 || !strings.Contains(resp.GetSteps()[0].GetText(), "its disk is full") {
		t.Errorf("%v, %v: want to hear first that the disk is full", resp.GetSteps(), err)
	}
	bare := admintest.New(t)
	_, err = admintest.ExplainClient(t, bare, bare.Explainer()).Explain(admintest.Deadline(t), req)
	admintest.WantCode(t, err, codes.FailedPrecondition)
}

// Malformed packets are also explained, and have an outcome.
func TestExplain_OddPackets(t *testing.T) {
	c := admintest.Sample(t)
	service := admintest.ExplainClient(t, c, c.Explainer())
	for _, packet := range [][]byte{{0}, make([]byte, 239), make([]byte, 240), make([]byte, 2000)} {
		resp, err := service.Explain(admintest.Deadline(t), &adminv1.ExplainRequest{Packet: packet})
		if err != nil || resp.GetOutcome() == "" || resp.GetReply() != "" {
			t.Errorf("%d octets: %v, %v; want silence with an outcome", len(packet), resp, err)
		}
	}
}

// A DHCPv6 client of which only a lease is known asks with the IAID of that lease.
func TestExplain_IAIDOfTheLease(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	req := &adminv1.ExplainRequest{Duid: fmt.Sprintf("%x", admintest.DUID(8))}
	resp, err := admintest.ExplainClient(t, c, c.Explainer()).Explain(admintest.Deadline(t), req)
	if err != nil || resp.GetAddress() != "2001:db8:67::8" {
		t.Errorf("got %q, %v, want the address of its lease, 2001:db8:67::8", resp.GetAddress(), err)
	}
}

// DHCPv6 clients are explained both on the node's own link and behind a relay agent.
func TestExplain_IPv6(t *testing.T) {
	c := admintest.New(t)
	text := `
shared-networks: [{name: floor-3, subnets: [10.67.0.0/16, "2001:db8:67::/64"]}]
subnets:
  - prefix: 10.67.0.0/16
  - prefix: 2001:db8:67::/64
    pools: ["2001:db8:67::/64", {range: "2001:db8:1000::/36", length: 56}]
    reservations: [{duid: "0003000102670000000a", address: "2001:db8:67::a"}]
  - prefix: 2001:db8:68::/64
    pools: ["2001:db8:68::/64"]
    reservations: [{circuit-id: "text:ge-0", address: "2001:db8:68::b"}]
`
	conf, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if r := c.Configure(conf, text); r.Refusal != 0 {
		t.Fatal(r.Detail)
	}
	service := admintest.ExplainClient(t, c, c.Explainer())
	for _, tt := range []struct {
		req     *adminv1.ExplainRequest
		address string
		want    string // in the steps
	}{
		{&adminv1.ExplainRequest{Duid: "0003000102670000000a", Iaid: 1}, "2001:db8:67::a", "2001:db8:67::a for 1h"},
		{&adminv1.ExplainRequest{Duid: "0003000102670000000b", Link: "floor-3", Delegation: true}, "2001:db8:67::", "2001:db8:1"},
		{&adminv1.ExplainRequest{Duid: "0003000102670000000b", Link: "2001:db8:68::/64"}, "2001:db8:68:", "through a relay agent"},
		{&adminv1.ExplainRequest{Duid: "0003000102670000000b", Relay: "2001:db8:68::1"}, "2001:db8:68:", "subnet 2001:db8:68::/64"},
		{&adminv1.ExplainRequest{Duid: "0003000102670000000b", Link: "2001:db8:68::1"}, "2001:db8:68:", "subnet 2001:db8:68::/64"},
		{&adminv1.ExplainRequest{Duid: "0003000102670000000b", Link: "2001:db8:68::1", Relay: "2001:db8:99::1", CircuitId: "text:ge-0"},
			"2001:db8:68::b", "from 2001:db8:99::1, through a relay agent on the link of 2001:db8:68::1"},
	} {
		resp, err := service.Explain(admintest.Deadline(t), tt.req)
		if err != nil {
			t.Errorf("%v: %v", tt.req, err)
			continue
		}
		if steps := fmt.Sprint(resp.GetSteps()); resp.GetReply() != "ADVERTISE" || !strings.HasPrefix(resp.GetAddress(), strings.TrimSuffix(tt.address, ":")) ||
			!strings.Contains(steps, tt.want) {
			t.Errorf("%v: %s of %s, want %s; steps: %s", tt.req, resp.GetReply(), resp.GetAddress(), tt.address, steps)
		}
	}
	for _, wrong := range []*adminv1.ExplainRequest{
		{Duid: "xyz"}, {Duid: "000300010267", Link: "10.67.0.1"}, {Duid: "000300010267", Relay: "floor-3"},
		{Duid: "000300010267", Link: "2001:db8:68::1", CircuitId: "ge-0"},
	} {
		_, err := service.Explain(admintest.Deadline(t), wrong)
		admintest.WantCode(t, err, codes.InvalidArgument)
	}
}

// The explanation includes the client's DNS name, or the reason why it gets none.
func TestExplain_Name(t *testing.T) {
	c := admintest.New(t)
	text := `
ddns: {domain: example.org}
subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.0-10.67.1.99]
    reservations: [{hardware: "02:67:00:00:00:01", address: 10.67.0.100, hostname: printer}]
  - {prefix: 10.68.0.0/24, pools: [10.68.0.10-10.68.0.19], ddns: {domain: off}}
  - {prefix: "2001:db8:67::/64", pools: ["2001:db8:67::/64"]}
`
	conf, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if r := c.Configure(conf, text); r.Refusal != 0 {
		t.Fatal(r.Detail)
	}
	service := admintest.ExplainClient(t, c, c.Explainer())
	const hardware, duid, six = "02:67:00:00:00:09", "00030001026700000009", "2001:db8:67::1"
	for _, tt := range []struct {
		req  *adminv1.ExplainRequest
		want string
	}{
		{&adminv1.ExplainRequest{Hardware: "02:67:00:00:00:01"}, "printer.example.org in the DNS"},
		{&adminv1.ExplainRequest{Hardware: hardware, Hostname: "Desk.local"}, "desk.example.org in the DNS"},
		{&adminv1.ExplainRequest{Hardware: hardware}, "sends no host name"},
		{&adminv1.ExplainRequest{Hardware: hardware, Hostname: "printer"}, "printer.example.org is reserved for 10.67.0.100"},
		{&adminv1.ExplainRequest{Hardware: hardware, Hostname: "wpad"}, "clients may not choose the name wpad"},
		{&adminv1.ExplainRequest{Hardware: hardware, Hostname: "n1"}, "n1.example.org is the name of a node"},
		{&adminv1.ExplainRequest{Hardware: hardware, Hostname: "desk", Link: "10.68.0.1"}, "subnet 10.68.0.0/24 has no domain"},
		{&adminv1.ExplainRequest{Duid: duid, Iaid: 1, Link: six, Hostname: "desk"}, "desk.example.org in the DNS"},
		{&adminv1.ExplainRequest{Duid: duid, Iaid: 1, Link: six}, "sends no host name"},
	} {
		resp, err := service.Explain(admintest.Deadline(t), tt.req)
		if err != nil {
			t.Errorf("%v: %v", tt.req, err)
			continue
		}
		var got string
		for _, s := range resp.GetSteps() {
			if s.GetTopic() == "name" {
				got = s.GetText()
			}
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%v: name %q, want %q", tt.req, got, tt.want)
		}
	}
}

// A direct renewal names no relay agent, and the gateway of a fabric is not among the trusted agents.
func TestExplain_AssumesALeafForALeaseWithLinkSelection(t *testing.T) {
	s := admintest.NewRelaySite(t)
	s.Reconfigure("relay-trust: {agents: [10.255.0.0/24], others: drop}\n" +
		"subnets: [{prefix: 10.75.0.0/24, pools: [10.75.0.10-10.75.0.19]}]")
	client := admintest.Client(1, "")
	client.RelayInfo = "\x05\x04\x0a\x4b\x00\x01"
	s.Apply(storage.Bind{
		Client: client, Link: "10.75.0.0/24", Addr: netip.MustParseAddr("10.75.0.12"), Mode: storage.Selecting,
	})
	resp, err := admintest.ExplainClient(t, s.Cluster, s.Explainer()).Explain(admintest.Deadline(t),
		&adminv1.ExplainRequest{Hardware: "02:67:00:00:00:01"})
	if err != nil || resp.GetAddress() != "10.75.0.12" {
		t.Errorf("got %q with the outcome %s, %v; want its address", resp.GetAddress(), resp.GetOutcome(), err)
	}
}
