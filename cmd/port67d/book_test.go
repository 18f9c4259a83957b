package main

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"port67/cmd/port67d/node"
	"port67/test/doctest"
)

var update = flag.Bool("update", false, "rewrite docs/port67d.md")

// Every port67d command in the operator's pages is valid.
func TestBook_AreUnderstood(t *testing.T) {
	all, err := doctest.Commands("../..", "port67d")
	if err != nil || len(all) == 0 {
		t.Fatalf("%d commands, %v", len(all), err)
	}
	for _, c := range all {
		if err := doctest.Check(rootCommand(), c); err != nil {
			t.Errorf("%s: port67d %q: %v", c.Place, c.Words, err)
		}
	}
}

// TestHelp checks that docs/port67d.md matches the help texts, so that changes to them are reviewed.
func TestHelp(t *testing.T) {
	if err := doctest.Reference(rootCommand(), "../../docs", *update, nodeFileSection()); err != nil {
		t.Error(err)
	}
}

// nodeFileSection lists the keys of the node file.
func nodeFileSection() string {
	var b strings.Builder
	b.WriteString("## Node file\n\n" +
		"The node file contains the settings that a node does not share with the other nodes. Its path is\n" +
		"`" + defaultNodeFile + "`, unless you give another with `--node`. Each key is also a flag and an environment\n" +
		"variable: `peer.listen` is `--peer-listen` and `PORT67_PEER_LISTEN`. Flags override environment variables, which\n" +
		"override the file. A dot in a key means a nested mapping: `peer: {listen: \"10.67.0.2:6701\"}`.\n\n" +
		"| key | value | example | default | description |\n| --- | --- | --- | --- | --- |\n")
	for _, k := range settingKeys() {
		preset := k.unset
		if k.preset != "" {
			preset = "`" + k.inFile(k.preset) + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | `%s` | %s | %s |\n", k.path, k.value, k.inFile(k.example), preset,
			strings.ToUpper(k.text[:1])+k.text[1:]+".")
	}
	return b.String()
}

// inFile returns a value as it is written in the node file.
func (k settingKey) inFile(value string) string {
	if k.list {
		return "[" + strings.ReplaceAll(value, ",", ", ") + "]"
	}
	return value
}

// Every key has an example, and accepts its own example and default.
func TestSettingKeys(t *testing.T) {
	for _, k := range settingKeys() {
		if k.text == "" || k.value == "" || k.example == "" || k.preset != "" && k.unset != "" {
			t.Errorf("%s: no text, no values, no example, or two defaults", k.path)
		}
		for _, v := range []string{k.example, k.preset} {
			if k.path == "admin.group" || v == "" { // The available groups depend on the host.
				continue
			}
			if err := k.take(new(node.Settings), rawValue{values: k.split(v), list: k.list}); err != nil {
				t.Errorf("%s: %s: %v", k.path, v, err)
			}
		}
	}
}
