//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

const deviceSite = `
classes: [{name: toys, test: 'pkt.option(60) == "toy"'}]
deny: [toys]
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.70.0.0/24, name: cameras, pools: [10.70.0.10-10.70.0.10]}
  - {prefix: 10.71.0.0/24, name: office, pools: [10.71.0.10-10.71.0.99]}
`

// deviceCluster returns a cluster with deviceSite, and a function that runs dhcpctl against it.
func deviceCluster(t *testing.T) (*admintest.Cluster, func(code int, args ...string) string) {
	socket := filepath.Join(t.TempDir(), "s")
	c := admintest.Sample(t)
	stop, err := serve(socket, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	conf, err := admintest.Parse(deviceSite)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Configure(conf, deviceSite); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	return c, func(code int, args ...string) string {
		t.Helper()
		var out, errs bytes.Buffer
		env := map[string]string{"DHCPCTL_SOCKET": socket}
		got := run(args, invocation.Terminal{
			In: strings.NewReader(""), Out: &out, Err: &errs, Getenv: func(k string) string { return env[k] },
			NotLinux: true, // Otherwise the result of doctor would depend on this machine.
		})
		if got != code {
			t.Fatalf("%v: exit code %d, want %d: %s", args, got, code, &errs)
		}
		return out.String() + errs.String()
	}
}

func wantMatch(t *testing.T, what, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("%s: got\n%s\nwant %s", what, got, pattern)
	}
}

// Four devices behind relay agents have no address, each for another reason. Whichever node has received the
// message, the device API, dhcpctl device and dhcpctl explain begin with that reason.
func TestDevice_FourReasonsForNoAddress(t *testing.T) {
	c, ctl := deviceCluster(t)
	const discover, request = "\x35\x01", "\x35\x03"
	then := time.Now().Add(-40 * time.Second)
	ask := func(node string, n uint8, relay string, options ...string) {
		c.Receive(node, then, relay, admintest.Relayed(n, relay, options...))
	}
	ask("n1", 0x20, "10.70.0.1", request, "\x32\x0a\x46\x00\x0a", "\x36\x0a\x43\x00\x02", "\x0ccam-door")
	ask("n1", 0x21, "10.70.0.1", discover, "\x0ccam-yard")
	ask("n2", 0x22, "10.99.0.1", discover, "\x0cnew-vlan")
	ask("n3", 0x23, "10.71.0.1", discover, "\x0crobot", "\x3ctoy")
	ask("n1", 0x24, "10.71.0.1", discover, "\x0cdesk")
	ask("n2", 0x24, "10.71.0.1", request, "\x0cdesk", "\x32\xc0\xa8\x01\x64", "\x36\xc0\xa8\x01\x01")
	for _, tt := range []struct{ name, hardware, line, now string }{
		{"cam-yard", "02:67:00:00:00:21", "through 10.70.0.1 (cameras): no free address", "exhausted"},
		{"new-vlan", "02:67:00:00:00:22", "through 10.99.0.1: no subnet is configured for this link", "unknown_link"},
		{"robot", "02:67:00:00:00:23", "through 10.71.0.1 (office): excluded by a class", "filtered"},
		{"desk", "02:67:00:00:00:24", "through 10.71.0.1 (office): chose another DHCP server, 192.168.1.1", "offered"},
	} {
		first := `^Asked [4-9]\d s ago ` + regexp.QuoteMeta(tt.line)
		var api struct {
			Devices []struct {
				LastMessages []struct{ Summary string } `json:"last_messages"`
			}
		}
		out := ctl(0, "device", tt.name, "-o", "json")
		if err := json.Unmarshal([]byte(out), &api); err != nil || len(api.Devices) != 1 ||
			len(api.Devices[0].LastMessages) != 1 {
			t.Fatalf("%s: want one device with one message: %v\n%s", tt.name, err, out)
		}
		wantMatch(t, "API", api.Devices[0].LastMessages[0].Summary, first+"$")
		wantMatch(t, "device", ctl(0, "device", tt.name), first+`\n\naddress +none\nwhat to do +\w`)
		wantMatch(t, "device", ctl(0, "device", tt.hardware), first+`\n`)
		wantMatch(t, "explain", ctl(0, "explain", "--hardware", tt.hardware),
			first+`\n\n(?s:.*)\noutcome +`+tt.now+":")
	}
	got := `^Asked [4-9]\d s ago through 10.70.0.1 \(cameras\): got 10.70.0.10\n\n`
	wantMatch(t, "lease show", ctl(0, "lease", "show", "10.70.0.10"), got+`(?s:.*)\nlease ends +2096`)
	wantMatch(t, "lease show", ctl(0, "lease", "show", "10.70.0.10", "-o", "json"), `"outcome": "acknowledged"`)
	wantMatch(t, "device", ctl(0, "device", "10.70.0.10"), got+`address +10.70.0.10, lease ends 2096.*, booked until`)
	wantMatch(t, "device", ctl(0, "device", "cam-yard"), `\nwhat to do +Enlarge(?s:.*)\nwould get now +nothing, for the same`)
	wantMatch(t, "several", ctl(0, "device", "cam-"), `^DEVICE (?s:.*):21 +cam-yard +- +Asked .*no free address`)
	wantMatch(t, "none", ctl(1, "device", "nobody"), "give the hardware address")

	c.ForgetClients("n2")
	wantMatch(t, "node without messages", ctl(0, "device", "02:67:00:00:00:22"),
		`^No node remembers(?s:.*)\nnot included +n2 has history.clients: off in its node file\n`)
	c.Lose(storage.ErrNoLeader)
	wantMatch(t, "no quorum", ctl(0, "device", "cam-yard"), `^Asked (?s:.*)\nnot included +n2 is not responding; n3 is not responding\n`)
}

func TestDevice_NamesAnOptionThatDoesNotFit(t *testing.T) {
	c, ctl := deviceCluster(t)
	text := deviceSite + "options: {root-path: " + strings.Repeat("x", 600) + "}\n"
	conf, err := admintest.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	c.Configure(conf, text)
	c.Receive("n1", time.Now(), "10.71.0.1", admintest.Relayed(1, "10.71.0.1", "\x35\x01", "\x37\x01\x11"))
	wantMatch(t, "device", ctl(0, "device", "02:67:00:00:00:01"),
		`\nwhat to do +Option 17 \(root-path\) does not fit into the 576 octets`)
}

func TestDevice_NamesDeclinedLeases(t *testing.T) {
	c, ctl := deviceCluster(t)
	const request, decline, server = "\x35\x03", "\x35\x04", "\x36\x0a\x43\x00\x02"
	for _, m := range [][]string{
		{request, "\x32\x0a\x47\x00\x0a", server}, {decline, "\x32\x0a\x47\x00\x0a", server},
		{request, "\x32\x0a\x47\x00\x0b", server},
	} {
		c.Receive("n1", time.Now(), "10.71.0.1", admintest.Relayed(0x30, "10.71.0.1", m...))
	}
	wantMatch(t, "device", ctl(0, "device", "02:67:00:00:00:30"), `address +10.71.0.11.*\nwhat to do +The device declined 10.71.0.10, because`)
}

// Clones share an address of each family. The first line is about the address that the operator has typed.
func TestSharedLines_AskedAddressFirst(t *testing.T) {
	d := &adminv1.Device{SharedAddresses: []*adminv1.SharedAddress{
		{Address: "10.67.0.12", Text: "four", Remedy: "a"}, {Address: "2001:db8::12", Text: "six", Remedy: "b"},
	}}
	var out bytes.Buffer
	sharedLines(invocation.New(invocation.Terminal{Out: &out}, version()), []*adminv1.Device{d, d}, "2001:db8::12")
	if want := "six\n→ b\n\nfour\n→ a\n\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

// The turn appears only if a node has answered in place of another one.
func TestDevice_SaysWhyAnotherNodeAnswered(t *testing.T) {
	c, ctl := deviceCluster(t)
	all := storage.SetBuckets{Epoch: 1}
	for b := range all.Owners {
		all.Owners[b] = admintest.Self
	}
	c.Apply(all)
	c.Receive("n2", time.Now(), "10.71.0.1", admintest.Relayed(0x21, "10.71.0.1", "\x35\x01"))
	wantMatch(t, "a follower's answer", ctl(0, "device", "02:67:00:00:00:21"),
		`(?m)^turn:? +n2 took the client: the nodes before it reported no answer in time, or did not receive the message$`)
	c.Receive("n1", time.Now(), "10.71.0.1", admintest.Relayed(0x22, "10.71.0.1", "\x35\x01"))
	if got := ctl(0, "device", "02:67:00:00:00:22"); strings.Contains(got, "took the client") {
		t.Errorf("the leader's answer is explained:\n%s", got)
	}
}

// The holder of a reserved address gets no advice, and the next system on its card learns both remedies.
func TestDevice_NamesTheEarlierSystemOnItsCard(t *testing.T) {
	const card, relay = "02:67:00:00:00:31", "2001:db8:72::1"
	c, ctl := deviceCluster(t)
	configure(t, c, deviceSite+`  - {prefix: 2001:db8:72::/64, rapid-commit: on, reservations: [{hardware: "`+card+
		`", address: "2001:db8:72::31"}]}`)
	option := func(code byte, data string) string { return string([]byte{0, code, 0, byte(len(data))}) + data }
	solicit := func(duid uint8, ago time.Duration) string {
		agent := string(netip.MustParseAddr(relay).AsSlice())
		c.Receive("n1", time.Now().Add(-ago), relay, []byte("\x0c\x00"+agent+agent+
			option(79, "\x00\x01"+admintest.Client(0x31, "").CHAddr)+
			option(9, string([]byte{1, 0, 0, duid})+option(1, string(admintest.DUID(duid)))+option(14, "")+
				option(3, strings.Repeat("\x00", 12)))))
		return ctl(0, "device", card)
	}
	if got := solicit(0x31, time.Minute); !strings.Contains(got, "2001:db8:72::31") || strings.Contains(got, "cannot get") {
		t.Errorf("the holder: got\n%s\nwant its address, and no advice", got)
	}
	wantMatch(t, "the next system", solicit(0x32, 0), `its own firmware.*card-handover.*lease delete 2001:db8:72::31 --force`)
}
