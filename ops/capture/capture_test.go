package capture

import (
	"bytes"
	"errors"
	"io"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/layers"
	"github.com/gopacket/gopacket/pcapgo"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
)

// The library's reader reads back the headers, times, comments and drop counts.
func TestWriter(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 123456789, time.UTC)
	var file bytes.Buffer
	w, err := NewWriter(&file, "test", []Source{{"n1", "eth0"}, {"n1", "eth1"}, {"n2", "eth1"}}, at)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range []*adminv1.CapturedMessage{
		{
			Time: timestamppb.New(at), Interface: "eth1", Source: "0.0.0.0:68", Destination: "255.255.255.255:67",
			Payload: []byte("heard"), Outcome: "exhausted", OutcomeMeaning: "No address was left.", Dropped: 2,
		},
		{
			Time: timestamppb.New(at), Interface: "vlan7", Source: "10.67.0.2:67", Destination: "10.67.1.5:68",
			Payload: []byte("said"), Sent: true,
		},
		{
			Time: timestamppb.New(at), Interface: "eth0", Source: "[fe80::5]:546", Destination: "[ff02::1:2]:547",
			Payload: []byte("heard"),
		},
	} {
		if err := w.Write("n1", m); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	r, err := pcapgo.NewNgReader(&file, pcapgo.DefaultNgReaderOptions)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []struct {
		iface, src, dst, payload string
		comments                 []string
	}{
		{"n1:eth1", "0.0.0.0:68", "255.255.255.255:67", "heard", []string{"n1: exhausted: No address was left."}},
		{"n1:vlan7", "10.67.0.2:67", "10.67.1.5:68", "said", nil},
		{"n1:eth0", "[fe80::5]:546", "[ff02::1:2]:547", "heard", nil},
	} {
		data, ci, options, err := r.ReadPacketDataWithOptions()
		if err != nil {
			t.Fatal(err)
		}
		first := layers.LayerTypeIPv4
		if data[0]>>4 == 6 {
			first = layers.LayerTypeIPv6
		}
		p := gopacket.NewPacket(data, first, gopacket.Default)
		ip := p.NetworkLayer()
		udp, _ := p.TransportLayer().(*layers.UDP)
		iface, ifaceErr := r.Interface(ci.InterfaceIndex)
		if ip == nil || udp == nil || ifaceErr != nil {
			t.Fatalf("packet %d: %v, %v", i, p, ifaceErr)
		}
		end := func(ip []byte, port uint16) string {
			a, _ := netip.AddrFromSlice(ip)
			return netip.AddrPortFrom(a, port).String()
		}
		if iface.Name != want.iface || end(ip.NetworkFlow().Src().Raw(), uint16(udp.SrcPort)) != want.src ||
			end(ip.NetworkFlow().Dst().Raw(), uint16(udp.DstPort)) != want.dst || string(udp.Payload) != want.payload ||
			!ci.Timestamp.Equal(at) || !slices.Equal(options.Comments, want.comments) {
			t.Errorf("packet %d by %s at %v: %v %q, want %+v", i, iface.Name, ci.Timestamp, p, options.Comments, want)
		}
		if err := udp.SetNetworkLayerForChecksum(ip); err != nil {
			t.Fatal(err)
		}
		if failed, mismatches := p.VerifyChecksums(); failed != nil || len(mismatches) > 0 {
			t.Errorf("packet %d: checksums: %v %v", i, failed, mismatches)
		}
	}
	if _, _, err := r.ReadPacketData(); !errors.Is(err, io.EOF) {
		t.Errorf("behind the last packet: %v", err)
	}
	eth1, err := r.Interface(1)
	if err != nil || eth1.Statistics.PacketsReceived != 3 || eth1.Statistics.PacketsDropped != 2 {
		t.Errorf("%+v, %v: want 3 received and 2 of them dropped", eth1.Statistics, err)
	}
}

// After messages are sorted by time, a message may have a lower drop count than its predecessor.
func TestWriter_DroppedOutOfOrder(t *testing.T) {
	var file bytes.Buffer
	w, err := NewWriter(&file, "test", []Source{{"n1", "eth0"}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, dropped := range []uint64{3, 0, 4} {
		m := &adminv1.CapturedMessage{Interface: "eth0", Source: "0.0.0.0:68", Destination: "255.255.255.255:67"}
		m.Dropped = dropped
		if err := w.Write("n1", m); err != nil {
			t.Fatal(err)
		}
	}
	r, err := pcapgo.NewNgReader(&file, pcapgo.DefaultNgReaderOptions)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []uint64{3, 0, 1} {
		_, _, options, err := r.ReadPacketDataWithOptions()
		if err != nil || options.DropCount == nil || *options.DropCount != want {
			t.Errorf("message %d: %+v, %v, want %d dropped before it", i, options, err, want)
		}
	}
}

func TestWriter_NoInterfaceYet(t *testing.T) {
	var file bytes.Buffer
	w, err := NewWriter(&file, "test", []Source{{"n1", ""}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if file.Len() == 0 {
		t.Error("the file begins with the first message only: Wireshark would wait for it")
	}
	if err := w.Write("n1", &adminv1.CapturedMessage{Source: "nowhere"}); err == nil {
		t.Error("a message from nowhere was written")
	}
}

// A message that a node reports late is sorted into place, unless it is too late. No message is lost.
func TestQueue(t *testing.T) {
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	after := func(s int) time.Time { return began.Add(time.Duration(s) * time.Second) }
	var q Queue
	add := func(node string, at, came int) {
		q.Add(node, &adminv1.CapturedMessage{Time: timestamppb.New(after(at))}, after(came))
	}
	var got []string
	pass := func(until int, want ...string) {
		t.Helper()
		got = nil
		if err := q.Pass(after(until), func(node string, _ *adminv1.CapturedMessage) error {
			got = append(got, node)
			return nil
		}); err != nil || !slices.Equal(got, want) {
			t.Errorf("until %d s: %v, %v, want %v", until, got, err, want)
		}
	}
	add("n1", 1, 2)
	add("n2", 4, 4)
	add("n3", 3, 5)
	add("n1", 4, 5)
	pass(1)
	pass(4, "n1")
	pass(5, "n3", "n2", "n1")
	pass(9)
	add("n1", 6, 6)
	broken := errors.New("a pipe that nobody reads")
	if err := q.Pass(after(6), func(string, *adminv1.CapturedMessage) error { return broken }); !errors.Is(err, broken) {
		t.Errorf("%v", err)
	}
}
