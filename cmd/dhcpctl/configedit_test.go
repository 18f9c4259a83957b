//go:build linux

package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin/admintest"
)

// typist answers one question per Read. The answer "other" changes the configuration first, and says yes.
type typist struct {
	answers []string
	other   func()
}

func (r *typist) Read(b []byte) (int, error) {
	if len(r.answers) == 0 {
		return 0, io.EOF
	}
	answer := r.answers[0]
	if r.answers = r.answers[1:]; answer == "other" {
		r.other()
		answer = "y"
	}
	return copy(b, answer+"\n"), nil
}

func TestConfigEdit(t *testing.T) {
	const (
		change = `sed -i 's/default: 1h/default: 2h/'`
		// The first run makes a mistake, and the second run corrects it.
		mistake = `sed -i -e 's/default: soon/default: 2h/' -e 's/default: 1h/default: soon/'`
		// Another user applies a file while the editor is open.
		raced = `f() { sed s/example.org/other.example.org/ "$1" | dhcpctl config apply --yes - && ` + change + ` "$1"; }; f`
	)
	for name, c := range map[string]struct {
		editor, args, answers string
		code                  int
		output, active, kept  string
	}{
		"applied":     {change, "", "y", 0, `lease.default: (?s:.*)gets another lease time(?s:.*)\nApply\? .*the edit is active, revision 2`, "2h", ""},
		"without ask": {change, "--yes", "", 0, `the edit is active`, "2h", ""},
		"private":     {`f() { stat -c %a "$1" "${1%/*}"; }; f`, "", "", 0, `\n600\n700\nunchanged, revision 1`, "1h", ""},
		"emptied":     {"truncate -s 0", "--yes", "", 0, `unchanged`, "1h", ""},
		"declined":    {change, "", "n", 1, `nothing was changed`, "1h", "2h"},
		"dry run":     {change, "--dry-run", "", 0, `would replace revision 1`, "1h", "2h"},
		"corrected":   {mistake, "", "y y", 0, `dhcp.yaml:3:\d+: (?s:.*)Edit again\?(?s:.*)is active`, "2h", ""},
		"given up":    {mistake, "", "", 1, `dhcp.yaml:3:\d+: `, "1h", "soon"},
		"again":       {change, "", "e y", 0, `Apply\?(?s:.*)Apply\?`, "2h", ""},
		"no editor":   {"/missing/editor", "", "", 1, `editor /missing/editor: exit status 127`, "1h", ""},
		"crash":       {`f() { ` + change + ` "$1"; exit 3; }; f`, "", "", 1, `exit status 3`, "1h", "2h"},
		"raced":       {raced, "", "n", 1, `domain-name(?s:.*)from revision 1 to 2 while`, "other.example", "2h"},
		"raced, yes":  {raced, "--yes", "", 1, `from revision 1 to 2 while`, "other.example", "2h"},
		"raced late":  {change, "", "other n", 1, `Apply\?(?s:.*)from revision 1 to 2 while`, "other.example", "2h"},
	} {
		t.Run(name, func(t *testing.T) {
			socket, temporary := filepath.Join(t.TempDir(), "s"), filepath.Join(t.TempDir(), "with space")
			cluster := admintest.Sample(t)
			stop, err := serve(socket, cluster)
			if err = errors.Join(err, os.Mkdir(temporary, 0o755)); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(stop)
			t.Setenv("TMPDIR", temporary)
			t.Setenv("DHCPCTL_SOCKET", socket)
			t.Setenv("EDITOR", "false")
			t.Setenv("VISUAL", c.editor)
			var out bytes.Buffer
			in := &typist{strings.Fields(c.answers), func() {
				configure(t, cluster, strings.Replace(admintest.Source, "example.org", "other.example.org", 1))
			}}
			code := run(strings.Fields("config edit "+c.args),
				invocation.Terminal{In: in, Out: &out, Err: &out, Getenv: os.Getenv, Interactive: true})
			if code != c.code {
				t.Errorf("got exit code %d, want %d", code, c.code)
			}
			wantMatch(t, "output", out.String(), c.output)
			var active bytes.Buffer
			run([]string{"config", "show"}, invocation.Terminal{Out: &active, Err: &active, Getenv: os.Getenv})
			wantMatch(t, "configuration", active.String(), ": "+c.active)
			left, _ := filepath.Glob(filepath.Join(temporary, "*"))
			if (len(left) > 0) != (c.kept != "") {
				t.Fatalf("got the folders %q, want one only for an edit that is not applied", left)
			}
			for _, folder := range left {
				kept, _ := os.ReadFile(filepath.Join(folder, "dhcp.yaml"))
				wantMatch(t, "kept file", string(kept), "default: "+c.kept)
				wantMatch(t, "output", out.String(), "kept in "+regexp.QuoteMeta(folder))
			}
		})
	}
}
