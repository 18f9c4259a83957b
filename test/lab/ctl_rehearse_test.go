//go:build lab

package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/ops/load"
)

const (
	siteClients  = 5000
	sitePrinters = 100  // the first clients; each has a reservation
	siteRate     = 2000 // clients per second
)

// siteGroups are the clients of testdata/dhcpd.conf. relay is the index of their subnet in that file.
var siteGroups = []struct {
	clients, relay int
	habits         load.Habits
}{
	{sitePrinters, 0, load.Habits{}},
	{2400, 0, load.Habits{Identity: load.ByIdentifier, Vendor: "MSFT 5.0", Asks: string([]byte{1, 3, 6, 15, 44, 121})}},
	{200, 0, load.Habits{Vendor: "PXEClient:Arch:00000", Asks: string([]byte{1, 3, 6, 43, 67})}},
	{1200, 1, load.Habits{Identity: load.ByIdentifier, Asks: string([]byte{1, 3, 6, 15, 42})}},
	{300, 1, load.Habits{}}, // These clients do not ask for NTP servers.
	{500, 2, load.Habits{Vendor: "acme-phone"}},
	{12, 3, load.Habits{Vendor: "acme-cam"}},
	{38, 3, load.Habits{}},
	{250, 4, load.Habits{Identity: load.ByIdentifier}}, // They fill their pool.
}

// settings are the contents of an ACK, by their names in the configuration.
type settings map[string]string

// witness records the ACKs that the clients receive. It shares no code with the rehearsal.
type witness struct {
	mu   sync.Mutex
	acks map[string]settings // by hardware address
}

func (w *witness) heard(payload []byte) {
	m, err := dhcpv4.FromBytes(payload)
	if err != nil || m.MessageType() != dhcpv4.MessageTypeAck {
		return
	}
	s := settings{
		"address": m.YourIPAddr.String(), "next-server": m.ServerIPAddr.String(), "server-name": m.ServerHostName,
		"boot-file-name": cmp.Or(m.BootFileName, m.BootFileNameOption()),
		"lease":          m.IPAddressLeaseTime(0).Round(time.Hour).String(), // dhcpd tells the remainder.
	}
	for code, data := range m.Options {
		switch code {
		case 51, 53, 54, 58, 59, 61, 67, 82:
		case 66: // The node repeats the next server for PXE clients. The rehearsal lists that as harmless.
			if string(data) != s["next-server"] {
				s["server-name"] = string(data)
			}
		case 42:
			s["ntp-servers"] = net.IP(data).String()
		default:
			s[fmt.Sprint("option ", code)] = string(data)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acks[m.ClientHWAddr.String()] = s
}

// differences returns the names of the settings that differ. after is nil for a client without an answer.
func differences(before, after settings) (names []string) {
	if after == nil {
		return []string{"answer"}
	}
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if before[name] != after[name] {
			names = append(names, name)
		}
	}
	return names
}

// oldSite is a site whose server is dhcpd, on the host of a node that does not run yet.
type oldSite struct {
	*rig
	witness
	crowds []*load.Crowd
}

func (s *oldSite) write(name, text string) {
	s.must(os.WriteFile(filepath.Join(s.Dir(), name), []byte(text), 0o644))
}

// dhcpctl runs a command line in the lab's folder, and checks its exit code.
func (s *oldSite) dhcpctl(code int, line string) string {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), s.opts.Ctl, strings.Fields(line)...)
	var errs strings.Builder
	cmd.Dir, cmd.Stderr = s.Dir(), &errs
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != code {
		s.t.Fatalf("dhcpctl %s: got %v, want exit code %d\n%s%s", line, err, code, out, &errs)
	}
	return string(out)
}

// round calls act for each crowd, waits until done returns nil for the clients' ACKs, and returns the ACKs.
func (s *oldSite) round(what string, act func(i, rate int), done func(map[string]settings) error,
) (acks map[string]settings) {
	s.t.Helper()
	s.witness.mu.Lock()
	s.acks = map[string]settings{}
	s.witness.mu.Unlock()
	for i, g := range siteGroups {
		act(i, g.clients*siteRate/siteClients)
	}
	s.must(Poll(s.t.Context(), what, 2*time.Minute, func(context.Context) error {
		s.witness.mu.Lock()
		acks = maps.Clone(s.acks)
		s.witness.mu.Unlock()
		return done(acks)
	}))
	return acks
}

func everyClient(acks map[string]settings) error {
	if len(acks) < siteClients {
		return fmt.Errorf("%d clients have an ACK", len(acks))
	}
	return nil
}

func (s *oldSite) renew(i, rate int)   { s.crowds[i].Renew(rate) }
func (s *oldSite) restart(i, rate int) { s.crowds[i].Restart(rate) }

// recordDay lets dhcpd serve all clients, and stops it. It leaves the files dhcpd.conf, dhcpd.leases and
// day.pcap in the lab's folder, and returns the settings of the clients.
func (s *oldSite) recordDay() map[string]settings {
	ctx := s.t.Context()
	conf, err := os.ReadFile("testdata/dhcpd.conf")
	s.must(err)
	for i := range sitePrinters {
		conf = fmt.Appendf(conf, "host printer-%d { hardware ethernet 02:67:00:00:00:%02[1]x; "+
			"fixed-address 10.70.0.%d; }\n", i, 100+i)
	}
	s.write("dhcpd.conf", string(conf))
	s.write("dhcpd.leases", "")
	dhcpd, err := s.Node(1).StartBackground("env", "-C", s.Dir(), "dhcpd", "-4", "-f", "-d", "--no-pid",
		"-cf", "dhcpd.conf", "-lf", "dhcpd.leases", "eth0")
	s.must(err)
	defer dhcpd.Kill()
	capture, err := s.StartCapture(ctx, s.Node(1).Host, "eth0")
	s.must(err)
	s.must(Poll(ctx, "dhcpd", 20*time.Second, func(context.Context) error {
		if !strings.Contains(dhcpd.Output(), "Server starting service.") {
			return fmt.Errorf("it said %q", dhcpd.Output())
		}
		return nil
	}))
	s.round("the clients start", func(i, rate int) {
		g := siteGroups[i]
		s.crowds = append(s.crowds, s.load.Add(load.Group{
			Clients: g.clients, Rate: rate, Via: []int{g.relay}, Plan: load.Plan{Hurries: true, Habits: g.habits},
		}))
	}, everyClient)
	before := s.round("the clients renew with dhcpd", s.renew, everyClient)
	s.must(errors.Join(capture.Stop(), os.Rename(capture.File, filepath.Join(s.Dir(), "day.pcap"))))
	return before
}

// edit returns text with replacements, given as pairs of old and new text.
func (s *oldSite) edit(text string, pairs ...string) string {
	s.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if strings.Count(text, pair[0]) != 1 {
			s.t.Fatalf("%q does not occur exactly once in\n%s", pair[0], text)
		}
		text = strings.Replace(text, pair[0], pair[1], 1)
	}
	return text
}

const rehearseSite = "rehearse --from dhcpd.conf --leases dhcpd.leases --capture day.pcap"

// rehearse checks that the manual shows the output of a rehearsal. The examples and the last line are left out,
// because they depend on the order of the messages.
func (s *oldSite) rehearse(code int, flags string) {
	s.t.Helper()
	page, err := os.ReadFile("../../docs/operations/rehearse.md")
	s.must(err)
	out := s.dhcpctl(code, rehearseSite+flags)
	s.t.Logf("dhcpctl %s%s\n%s", rehearseSite, flags, out)
	varying := regexp.MustCompile(`(?m)^(  example |Compared ).*`)
	if !strings.Contains(varying.ReplaceAllString(string(page), ""), varying.ReplaceAllString(out, "")) {
		s.t.Error("docs/operations/rehearse.md does not show this output")
	}
}

// forecast returns the names of the settings that differ for each client with dhcp.yaml, and checks the causes.
func (s *oldSite) forecast(want ...string) map[string][]string {
	var report struct {
		ClientCount int `json:"client_count"`
		Differences []struct {
			What, Cause, Place string
			Clients            []string
		}
	}
	s.must(json.Unmarshal([]byte(s.dhcpctl(4, rehearseSite+" --config dhcp.yaml -o json")), &report))
	var got []string
	names := map[string][]string{}
	for _, d := range report.Differences {
		got = append(got, fmt.Sprint(len(d.Clients), " ", d.What, " ", d.Cause, " ", d.Place))
		for _, c := range d.Clients {
			names[c] = slices.Sorted(slices.Values(append(names[c], d.What)))
		}
	}
	if report.ClientCount != siteClients || !slices.Equal(got, want) {
		s.t.Errorf("got %d clients and %q, want %d and %q", report.ClientCount, got, siteClients, want)
	}
	return names
}

// refused returns the number of DISCOVERs for which the node had no address.
func (s *oldSite) refused() int {
	text, err := s.Node(1).Metrics(s.t.Context())
	s.must(err)
	n := 0
	if m := regexp.MustCompile(`allocation_failures_total\{reason="exhausted"\} (\d+)`).FindStringSubmatch(text); m != nil {
		n, _ = strconv.Atoi(m[1])
	}
	return n
}

// TestRehearse_SiteOfDhcpd follows docs/operations/rehearse.md, but then migrates with three mistakes in the
// configuration. What each client receives from the node has to agree with the forecast.
//
//lab:heavy
func TestRehearse_SiteOfDhcpd(t *testing.T) {
	ctx := t.Context()
	s := &oldSite{rig: newBareRig(t, Options{Nodes: 1, Members: -1})}
	s.must(s.build(ctx))
	o := load.Options{Heard: s.heard}
	for i := range 5 {
		o.Relays = append(o.Relays, via(fmt.Sprintf("10.70.%d.1", 16*i), 1))
	}
	s.must(s.plugLoad(ctx, o))
	s.run(s.load)
	before := s.recordDay()

	s.rehearse(4, "")
	const phones = "  - prefix: 10.70.32.0/22\n"
	right := s.edit(s.dhcpctl(0, "import isc dhcpd.conf"), phones, phones+"    boot-file-name: acme-phone.cfg\n")
	s.write("dhcp.yaml", right)
	s.rehearse(0, " --config dhcp.yaml")
	wrong := s.edit(right, "10.70.64.254", "10.70.64.245", "      ntp-servers: [10.67.0.123]\n", "",
		"acme-cam", "Acme-cam")
	s.write("dhcp.yaml", wrong)
	s.rehearse(4, " --config dhcp.yaml")
	forecast := s.forecast("1200 ntp-servers not_set dhcpd.conf:25", "12 address class_mismatch dhcpd.conf:13",
		"9 answer outside_pools dhcpd.conf:44")

	s.opts.Config = wrong
	s.must(s.makeCluster(ctx))
	t.Log(s.dhcpctl(0, "--socket "+s.Node(1).Socket()+" import isc --leases dhcpd.leases"))
	// At a renewal the settings change. A client that must give up its address keeps it until it starts again.
	for client, renewed := range s.round("the clients renew with the node", s.renew, everyClient) {
		got, want := differences(before[client], renewed), forecast[client]
		if !slices.Equal(got, want) && !slices.Contains(want, "answer") && !slices.Contains(want, "address") {
			t.Fatalf("%s after its renewal: %q differ, forecast %q\n%q\n%q", client, got, want, before[client], renewed)
		}
	}
	after := s.round("the clients start again", s.restart, func(acks map[string]settings) error {
		for client := range before {
			if got, want := differences(before[client], acks[client]), forecast[client]; !slices.Equal(got, want) {
				return fmt.Errorf("%s: %q differ, forecast %q\n%q\n%q", client, got, want, before[client], acks[client])
			}
		}
		if n := s.refused(); n < siteClients-len(acks) { // Otherwise an answer may still be on its way.
			return fmt.Errorf("the node has refused %d DISCOVERs", n)
		}
		return nil
	})
	t.Logf("FIGURE the forecast holds for all %d clients: %d notice the migration, %d of them get no answer",
		len(before), len(forecast), len(before)-len(after))
}
