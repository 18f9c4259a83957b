package rehearsal

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/ops/capture"
	"port67/server/dhcp"
	"port67/storage/configfile"
)

var update = flag.Bool("update", false, "rewrite the answers in testdata/recordings")

// TestRecordings replays the messages of real clients and firmware, which TestRecorder in test/lab has
// recorded (design/testing.md#recorded-clients).
func TestRecordings(t *testing.T) {
	const bios, pxe, http = "bios-ipxe-grub-dhcpcd", "uefipxe-ipxe-networkd", "uefihttp-grub-dhclient"
	// The number of stages of each machine. Stages differ in their identifiers, classes or names. Over IPv6,
	// UEFI has two stages, because its network stack and its boot code both ask, in either order.
	ipv4 := map[string]int{
		"dhclient": 1, "dhcpcd": 1, "networkd": 1, "udhcpc": 1, "uboot-udhcpc": 3, bios: 3, pxe: 3, http: 3,
	}
	for _, site := range []struct {
		name, node, addresses string
		stages                map[string]int
	}{
		{"ipv4-pool", "10.67.0.2/16", "10.67.1.0/25", ipv4},
		{"ipv4-reserved", "10.67.0.2/16", "10.67.0.21/32", ipv4},
		{
			"ipv6-pool", "2001:db8:67::2/64", "2001:db8:67::1:0/120",
			map[string]int{"dhclient": 1, "dhcpcd": 1, "networkd": 1, bios: 3, pxe: 4, http: 4},
		},
		{
			"ipv6-reserved", "2001:db8:67::2/64", "2001:db8:67::21/128", // GRUB does not ask here.
			map[string]int{"dhclient": 1, "dhcpcd": 1, "networkd": 1, bios: 2, pxe: 4, http: 3},
		},
		{"ipv6-handover", "2001:db8:67::2/64", "2001:db8:67::21/128", map[string]int{bios: 3, http: 4}},
	} {
		for machine, stages := range site.stages {
			name := site.name + "/" + machine
			t.Run(name, func(t *testing.T) {
				path := filepath.Join("testdata", "recordings", name)
				turns := replay(t, path, netip.MustParsePrefix(site.node))
				checkAddresses(t, turns, netip.MustParsePrefix(site.addresses), stages)
				checkAnswers(t, path, turns)
			})
		}
	}
}

// turn is a recorded message of a client, and the answer that it gets today.
type turn struct {
	after  time.Duration // since the first message
	from   netip.AddrPort
	to     netip.Addr
	asked  question
	answer Answer
	sent   dhcp.Dest
}

func contents(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// recorded returns the messages of clients and server in a recording.
func recorded(t *testing.T, path string) (all []capture.Datagram) {
	r, err := capture.NewReader(path, bytes.NewReader(contents(t, path)))
	for err == nil {
		var d *capture.Datagram
		if d, err = r.Next(); err == nil {
			own := *d
			own.Frame, own.Payload = bytes.Clone(d.Frame), bytes.Clone(d.Payload)
			all = append(all, own)
		}
	}
	if !errors.Is(err, io.EOF) || r.CutOff || len(all) == 0 {
		t.Fatalf("%s has %d messages, and ends with %v; want a whole recording", path, len(all), err)
	}
	return all
}

// replay plays the clients' messages of a recording at their times, to a node with the address node. Each
// cluster has its own DUID and its own order of IPv6 addresses. So where a client repeats one of these values
// from a recorded answer, it gets to repeat the value from today's answer.
func replay(t *testing.T, path string, node netip.Prefix) (turns []turn) {
	c, problems := configfile.Decode("dhcp.yaml", contents(t, filepath.Join(filepath.Dir(path), "dhcp.yaml")))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	all := recorded(t, path+".pcap")
	s, err := NewStage(c, all[0].Time)
	if err != nil {
		t.Fatal(err)
	}
	var recordedServer string
	today := map[netip.Addr]netip.Addr{} // by recorded address
	for _, d := range all {
		ipv6 := d.Dst.Addr().Is6()
		if ipv6 != node.Addr().Is6() {
			continue // iPXE tries both IP versions, and the site has only one.
		}
		if a, err := ParseAnswer(d.Payload, ipv6); err == nil {
			recordedServer = a.Server
			for _, x := range turns {
				if x.answer.XID == a.XID && x.answer.HasAddress() && a.HasAddress() {
					today[a.Leases[0].Addr] = x.answer.Leases[0].Addr
				}
			}
			continue
		}
		m := Message{Time: d.Time, Payload: d.Payload, Ingress: dhcp.Ingress{
			IfIndex: 1, Interface: "eth0", MTU: 1500, Src: d.Src, Dst: d.Dst.Addr(),
		}}
		if ipv6 {
			m.Ingress.Prefixes6, m.Ingress.Hardware = []netip.Prefix{node}, string(d.Frame)
			m.Payload = withAddresses(message6(t, d.Payload), d.Payload, today)
		} else {
			m.Ingress.Prefixes, m.Ingress.Local = []netip.Prefix{node}, node.Addr()
		}
		if ipv6 && recordedServer != "" && bytes.Contains(d.Payload, []byte(recordedServer)) {
			m.Server = recordedServer
		}
		s.Advance(m.Time)
		foretold, _ := s.explain(&m) // Only an explanation has the destination.
		turns = append(turns, turn{
			d.Time.Sub(all[0].Time), d.Src, d.Dst.Addr(), readQuestion(t, m.Payload, ipv6), s.Play(&m), foretold.To,
		})
	}
	return turns
}

// withAddresses returns the payload of m, in which the addresses are replaced as in today.
func withAddresses(m *dhcpv6.Message, payload []byte, today map[netip.Addr]netip.Addr) []byte {
	for _, ia := range m.Options.IANA() {
		for _, a := range ia.Options.Addresses() {
			if now, known := today[netip.AddrFrom16([16]byte(a.IPv6Addr))]; known {
				payload = bytes.ReplaceAll(payload, a.IPv6Addr, now.AsSlice())
			}
		}
	}
	return payload
}

// checkAddresses checks that every message which asks for an address gets one of addresses, and that the
// wanted number of stages get a lease. It does not use the files of answers, so -update cannot silence it.
func checkAddresses(t *testing.T, turns []turn, addresses netip.Prefix, stages int) {
	leased := map[string]bool{}
	for _, x := range turns {
		if !x.asked.wantsAddress {
			continue
		}
		if a := x.answer; len(a.Leases) != 1 || !addresses.Contains(a.Leases[0].Addr) {
			t.Errorf("%s of %s after %.1f s gets %v %v (%v), want an address in %v",
				x.asked.kind, x.asked.stage, x.after.Seconds(), a.Kind, a.Leases, a.Outcome, addresses)
		} else if a.Kind == Grant {
			leased[x.asked.stage] = true
		}
	}
	if len(leased) != stages {
		t.Errorf("%d stages get a lease, want %d: %v", len(leased), stages, leased)
	}
}

// checkAnswers compares the conversation with the file path.txt.
func checkAnswers(t *testing.T, path string, turns []turn) {
	var text strings.Builder
	for line := range strings.Lines(string(contents(t, path+".versions"))) {
		text.WriteString("# " + line)
	}
	var stage string
	var before []string
	for _, x := range turns {
		if x.asked.wantsAddress && x.asked.stage != stage {
			stage = x.asked.stage
			fmt.Fprintf(&text, "\n== %s\n", stage)
		}
		fmt.Fprintf(&text, "\n%.1f s: %s from %v to %v%s\n",
			x.after.Seconds(), x.asked.kind, x.from.Addr(), x.to, x.asked.details)
		if len(x.answer.reply) == 0 {
			fmt.Fprintf(&text, "  no answer (%v)\n", x.answer.Outcome)
			continue
		}
		head, options := describeAnswer(t, x.answer.reply, x.answer.IPv6)
		fmt.Fprintf(&text, "  to %s (%v): %s\n", describeDest(x.sent), x.answer.Outcome, head)
		if slices.Equal(options, before) {
			text.WriteString("    the same options\n")
		} else {
			fmt.Fprintf(&text, "    %s\n", strings.Join(options, "\n    "))
		}
		before = options
	}
	if *update && !t.Failed() {
		if err := os.WriteFile(path+".txt", []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got := strings.Split(text.String()+"(end)", "\n")
	want := strings.Split(string(contents(t, path+".txt"))+"(end)", "\n")
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s.txt:%d:\ngot  %s\nwant %s\nIf the change is intended, run go test ./server/rehearsal -update, "+
				"and read the diff.", path, i+1, got[i], want[i])
		}
	}
}
