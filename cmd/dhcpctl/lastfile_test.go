//go:build linux

package main

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/feature"
	"port67/server/admin/admintest"
	"port67/storage"
)

// colleagueAdds lets another account append each of the lines to the configuration, in a revision of its own.
func (r rack) colleagueAdds(t *testing.T, lines ...string) {
	t.Helper()
	var text string
	r.c.Read(func(v storage.View) { text = v.History()[len(v.History())-1].Source[len(storage.FileMark):] })
	for _, line := range lines {
		text += line + "\n"
		admintest.ApplyAsColleague(t, r.c, text)
	}
}

// fortyBlocks returns the lines of a list of classes that block forty devices.
func fortyBlocks() (lines []string) {
	for n := range 40 {
		const class = `  - {name: blocked-%d, test: "pkt.hardware == '02:67:00:00:66:%02x'", ignore: on}`
		lines = append(lines, fmt.Sprintf(class, n, n))
	}
	lines[0] = "classes:\n" + lines[0]
	return lines
}

func TestConfigApply_JobBesideFortyChanges(t *testing.T) {
	r := rack{newBooter(t, true, "2001:db8:72::21")}
	apply := func(more string) string {
		return "config apply " + fileWith(t, []byte("subnets:\n  - prefix: 10.72.0.0/24\n"+more))
	}
	r.says(0, apply("  - prefix: 10.73.0.0/24\n")+" --yes", "is active")
	r.colleagueAdds(t, append([]string{"rapid-commit: on"}, fortyBlocks()...)...)
	r.says(1, apply("")+" --dry-run", "1 change by others would be undone, starting with rapid-commit")
	r.says(1, apply(""), "1 change by others would be undone, starting with rapid-commit")
	r.says(0, apply("rapid-commit: on\n"), "is active.*and 39 more: added by a command")
	r.colleagueAdds(t, "known-servers: 10.72.0.77")
	r.says(1, apply("rapid-commit: on\n"), `10.72.0.77 \(undoes revision \d+ by test\)`)
	r.says(0, apply("rapid-commit: on\n")+" --yes", "is active")
}

func TestSync_BesideFortyBlocks(t *testing.T) {
	r := rack{newBooter(t, true, "2001:db8:72::21")}
	flags := " --site " + fileWith(t, []byte("# none\n")) + " --state " + filepath.Join(t.TempDir(), "state")
	sync := func(more string) string {
		return "sync isc " + fileWith(t, []byte("subnet 10.72.0.0 netmask 255.255.255.0 {}\n"+more)) + flags
	}
	r.says(0, sync("")+" --accept", "is active")
	r.colleagueAdds(t, fortyBlocks()...)
	r.says(0, sync("host a { hardware ethernet 02:67:00:00:02:01; fixed-address 10.72.0.5; }\n"), "is active")
	r.says(0, "block list", "02:67:00:00:66:00.*02:67:00:00:66:27")
}

func TestConfigApply_JobBesideACommandOfItsAccount(t *testing.T) {
	r := rack{newBooter(t, true, "2001:db8:72::21")}
	apply := "config apply " + fileWith(t, []byte("subnets:\n  - prefix: 10.72.0.0/24\n"))
	r.says(0, apply+" --yes", "is active")
	r.says(0, "subnet add 10.75.0.0/24", "is active")
	r.says(1, apply, `10.75.0.0/24: removed \(undoes revision \d+ by .*add --yes`)
	r.says(0, "subnet list", "10.75.0.0/24")
	r.says(0, apply+" --yes", "is active")
}

// desk is a cluster on which a person and a script run commands with one account.
type desk struct {
	t       *testing.T
	cluster *admintest.Cluster
	socket  string
}

func newDesk(t *testing.T, level uint32) desk {
	d := desk{t, admintest.SampleAt(t, level), filepath.Join(t.TempDir(), "s")}
	stop, err := serve(d.socket, d.cluster)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return d
}

// runs runs a command at the terminal of a person, or in a script if person is nil.
func (d desk) runs(person *typist, code int, command, pattern string) {
	d.t.Helper()
	var out bytes.Buffer
	env := map[string]string{"DHCPCTL_SOCKET": d.socket}
	terminal := invocation.Terminal{Out: &out, Err: &out, Getenv: func(k string) string { return env[k] }}
	if person != nil {
		terminal.In = person
		terminal.Interactive = true
	}
	if got := run(strings.Fields(withCards(command)), terminal); got != code {
		d.t.Fatalf("%s: exit code %d, want %d: %s", command, got, code, &out)
	}
	wantMatch(d.t, command, out.String(), "(?s)"+pattern)
}

// withSubnets returns the sample configuration with the subnets 10.N.0.0/24.
func withSubnets(subnets ...int) string {
	text := admintest.Source
	for _, n := range subnets {
		text += fmt.Sprintf("  - prefix: 10.%d.0.0/24\n", n)
	}
	return text
}

// applying returns the command that applies the result of withSubnets.
func (d desk) applying(subnets ...int) string {
	return "config apply " + fileWith(d.t, []byte(withSubnets(subnets...)))
}

// A person without answers refuses every question.
func TestConfigApply_JobBesideAPersonsFile(t *testing.T) {
	for _, level := range []uint32{feature.LastFiles, storage.Level} {
		d := newDesk(t, level)
		d.runs(nil, 0, d.applying(81), "is active")
		d.runs(&typist{}, 0, d.applying(81, 82, 83), "is active")
		d.runs(nil, 1, d.applying(81), `10.82.0.0/24: removed \(undoes revision \d+ by .*add --yes`)
		for n := range 40 { // The history drops both files.
			admintest.ApplyAsColleague(t, d.cluster, fmt.Sprintln(withSubnets(81, 82, 83)+"#", n))
		}
		d.runs(&typist{}, 0, d.applying(81, 82), "is active")
		d.runs(nil, 1, d.applying(81), "10.82.0.0/24: removed")
		d.runs(nil, 0, d.applying(81, 82, 84), "is active")
		d.runs(&typist{answers: []string{"n"}}, 1, d.applying(81, 82), "10.84.0.0/24: removed.*would be undone")
		d.runs(nil, 0, d.applying(81), "is active")
	}
}

func TestConfigApply_FirstJobAfterAPersonsFile(t *testing.T) {
	d := newDesk(t, storage.Level)
	d.runs(&typist{}, 0, d.applying(81), "is active")
	d.runs(nil, 0, "subnet add 10.82.0.0/24", "is active")
	d.runs(nil, 1, d.applying(81), "10.82.0.0/24: removed")
	d.runs(&typist{}, 0, d.applying(81, 82), "")
	d.runs(nil, 0, d.applying(81, 82), "unchanged")
	d.runs(&typist{}, 0, d.applying(81, 82, 83), "is active")
	d.runs(nil, 1, d.applying(81, 82), "10.83.0.0/24: removed")
}
