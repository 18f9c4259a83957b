package findings

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
)

func TestCheckBoot(t *testing.T) {
	type folders = []*adminv1.BootFolder
	current := func(large string) *adminv1.BootFolder {
		return &adminv1.BootFolder{
			CheckAge: durationpb.New(0), Digests: map[string]string{"a": "1"},
			Contents: map[string]string{"a": "1", "large": large},
		}
	}
	old := func(digest string) *adminv1.BootFolder {
		return &adminv1.BootFolder{Digests: map[string]string{"a": digest, "..2026_1/a": digest}}
	}
	many := &adminv1.BootRefusal{Reason: "private", Files: strings.Fields("a\x1b b c d e f g h i j k l"), Omitted: 3}
	for want, all := range map[string]folders{
		"ok 3 checked, with the same files, except that nodes of": {old("1"), current("2"), current("2")},
		"n1 differ from those of node n2: a]":                     {old("2"), current("2"), current("2")},
		"n3 differ from those of node n2: large]":                 {old("1"), current("2"), current("3")},
		"[warning the files in /b of node n2 are not all checked": {current("2"), {Unfinished: "slow"}},
		`[warning node n1 refuses files in /b: a\x1b, b, c, d, e, f, g, h, i, j (private); and 5 more`: {
			{Refused: []*adminv1.BootRefusal{many}},
		},
	} {
		var f Facts
		for i, b := range all {
			b.Path = "/b"
			f.Nodes = append(f.Nodes, Node{
				ExamineNodeResponse: &adminv1.ExamineNodeResponse{NodeName: fmt.Sprint("n", i+1), Boot: b},
			})
		}
		var r Report
		checkBoot(&f, &r)
		var got []string
		for _, x := range r.Findings {
			got = append(got, x.Verdict.String()+" "+x.Text)
		}
		if len(got) != 1 || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
