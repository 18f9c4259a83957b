package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"port67/cmd/port67d/node"
)

// The lab runs every key under the systemd unit, and port67d check tests every path.
func TestSettingKeys_AreTriedUnderTheUnit(t *testing.T) {
	const file = "test/lab/testdata/node.yaml"
	text, err := os.ReadFile("../../" + file)
	tried := map[string]rawValue{}
	if problems := readNodeFile(file, text, tried); err != nil || len(problems) > 0 {
		t.Fatal(err, problems)
	}
	for _, k := range settingKeys() {
		if strings.HasPrefix(k.path, "arbiter.") { // These keys exclude each other: see TestArbiter_* there.
			continue
		}
		if _, ok := tried[k.path]; !ok {
			t.Errorf("%s lacks %s: add the key, and test its effect in TestUnit_EveryKey", file, k.path)
		}
		checked := slices.ContainsFunc(pathsOf(new(node.Settings)), func(p pathUse) bool { return p.key == k.path })
		if filepath.IsAbs(k.example) && !checked {
			t.Errorf("port67d check does not test the path in %s: add it to nodeSettings.paths", k.path)
		}
	}
}

func TestServiceUnit_Sandbox(t *testing.T) {
	u := serviceUnit{"ProtectSystem": "strict", "ProtectHome": "yes", "LogsDirectory": "a port67"}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink("/var/log", link); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/var/log/port67/leases": "<nil>",
		link + "/port67":         "<nil>",
		"/var/log/port67-leases": "ReadWritePaths=/var/log/port67-leases ",
		"/home/ada/leases":       "hides home folders",
	} {
		got := u.try(pathUse{path: path, access: unix.W_OK, created: true})
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%s: got %v, want %s", path, got, want)
		}
	}
}

// A unit with changes whose effect is unknown causes no errors.
func TestServiceUnit_Runs(t *testing.T) {
	packaged := serviceUnit{"ExecStart": "{ argv[]=/usr/bin/port67d run ; }"}
	s := &node.Settings{Data: defaultData}
	if !packaged.runs(s) || packaged.runs(&node.Settings{Data: "/srv/dhcp"}) {
		t.Error("want that a disabled unit runs only a node with the default data folder")
	}
	for name, value := range map[string]string{
		"ExecStart": "{ argv[]=/usr/bin/port67d run --node /n.yaml ; }", "Environment": "PORT67_DATA=/srv",
		"BindPaths": "/srv:/srv:rbind", "AmbientCapabilities": "cap_dac_read_search",
	} {
		u := maps.Clone(packaged)
		u[name] = value
		if u.runs(s) {
			t.Errorf("%s=%s: got errors, want warnings", name, value)
		}
	}
}
