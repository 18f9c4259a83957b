//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// generator writes the files of a provisioning system into a folder.
type generator struct {
	rack
	folder string
}

func newGenerator(t *testing.T) generator {
	g := generator{rack{newBooter(t, true, "2001:db8:72::21")}, t.TempDir()}
	g.writes("site.yaml", "# A person's file needs no line end.")
	return g
}

func (g generator) path(name string) string { return filepath.Join(g.folder, name) }

// begins writes a file, and leaves it open.
func (g generator) begins(name, text string) *os.File {
	g.t.Helper()
	f, err := os.Create(g.path(name))
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { _ = f.Close() })
	if _, err := f.WriteString(text); err != nil {
		g.t.Fatal(err)
	}
	return f
}

func (g generator) writes(name, text string) { _ = g.begins(name, text).Close() }

// sync returns the command for the file main.
func (g generator) sync(server string) string {
	return "sync " + server + " " + g.path("main") + " --site " + g.path("site.yaml") +
		" --state " + g.path("state")
}

const (
	generatedSubnet = "subnet 10.72.0.0 netmask 255.255.255.0 {}\n"
	generatedHostA  = "host a { hardware ethernet 02:67:00:00:02:01; fixed-address 10.72.0.5; }\n"
	generatedHostB  = "host b { hardware ethernet 02:67:00:00:02:02; fixed-address 10.72.0.6; }\n"
)

func TestSync_RemovesNoHostOfAnOpenFile(t *testing.T) {
	for _, name := range []string{"main", "included"} {
		g := newGenerator(t)
		g.writes("main", generatedSubnet+`include "`+g.path("included")+"\";\n")
		head := map[string]string{"main": generatedSubnet}[name]
		g.writes(name, head+generatedHostA+generatedHostB)
		g.says(0, g.sync("isc")+" --accept", "is active")
		f := g.begins(name, head+generatedHostA)
		g.says(1, g.sync("isc")+" --accept", name+": nothing was changed, because .* open for writing")
		g.says(0, "reservation list", "10.72.0.6")
		_ = f.Close()
		g.says(0, g.sync("isc"), "is active")
	}
}

func TestSync_RemovesNoSettingOfAnOpenFile(t *testing.T) {
	g := newGenerator(t)
	g.writes("main", generatedSubnet+generatedHostA+"filename \"disk\";\n")
	g.says(0, g.sync("isc")+" --accept", "is active")
	g.begins("main", generatedSubnet+generatedHostA)
	g.says(1, g.sync("isc"), "open for writing")
}

func TestSync_FollowsAnOpenLeaseFile(t *testing.T) {
	g := newGenerator(t)
	g.writes("main", generatedSubnet+generatedHostA)
	g.begins("leases", strings.Replace(generatedHostB, "{", "{ dynamic;", 1))
	command := g.sync("isc") + " --hosts " + g.path("leases")
	g.says(0, command+" --accept", "is active")
	g.writes("main", generatedSubnet)
	g.says(0, command, "is active")
}

func TestSync_RemovesNoHostOfAFileThatEndsInsideALine(t *testing.T) {
	const first = "dhcp-range=10.72.0.100,10.72.0.110,255.255.255.0\ndhcp-host=02:67:00:00:02:01,10.72.0.5"
	g := newGenerator(t)
	g.writes("main", first+"4\n")
	g.says(0, g.sync("dnsmasq")+" --accept", "is active")
	g.writes("main", first+"4\ndhcp-host=02:67:00:00:02:02,10.72.0.6")
	g.says(0, g.sync("dnsmasq"), "is active")
	g.writes("main", first)
	g.says(1, g.sync("dnsmasq")+" --dry-run", "main: the file ends inside a line")
	g.says(1, g.sync("dnsmasq")+" -o json", `"guard": "unfinished"`)
	g.says(0, "reservation list", "10.72.0.54")
	g.says(0, g.sync("dnsmasq")+" --accept", "is active")
}

// Somebody has saved an included file long ago, without a line end.
func TestSync_AnOldFileNeedsNoLineEnd(t *testing.T) {
	g := newGenerator(t)
	g.writes("local", "dhcp-range=10.72.0.100,10.72.0.110,255.255.255.0")
	longAgo := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	if err := os.Chtimes(g.path("local"), longAgo, longAgo); err != nil {
		t.Fatal(err)
	}
	first := "conf-file=" + g.path("local") + "\ndhcp-host=02:67:00:00:02:01,10.72.0.54\n"
	g.writes("main", first+"dhcp-host=02:67:00:00:02:02,10.72.0.6\n")
	g.says(0, g.sync("dnsmasq")+" --accept", "is active")
	g.writes("main", first)
	g.says(0, g.sync("dnsmasq"), "is active")
}

// Libraries for JSON write no line end, and the last brace proves that the file is complete.
func TestSync_KeaNeedsNoLineEnd(t *testing.T) {
	g := newGenerator(t)
	with := func(hosts string) string {
		return `{"Dhcp4": {"subnet4": [{"id": 1, "subnet": "10.72.0.0/24", "reservations": [` + hosts + `]}]}}`
	}
	g.writes("main", with(`{"hw-address": "02:67:00:00:02:01", "ip-address": "10.72.0.5"}`))
	g.says(0, g.sync("kea")+" --accept", "is active")
	g.writes("main", with(""))
	g.says(0, g.sync("kea"), "is active")
}
