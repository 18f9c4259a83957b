package checks

import (
	"fmt"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

func TestCheckBoot(t *testing.T) {
	type folders = []*adminv1.BootFolder
	folder := func(large string) *adminv1.BootFolder {
		return &adminv1.BootFolder{Contents: map[string]string{"a": "1", "large": large}}
	}
	many := &adminv1.BootRefusal{Reason: "private", Files: strings.Fields("a\x1b b c d e f g h i j k l"), Omitted: 3}
	for want, all := range map[string]folders{
		"[ok 3 checked, with the same files]":                     {folder("2"), folder("2"), folder("2")},
		"n1 differ from those of node n2: large]":                 {folder("1"), folder("2"), folder("2")},
		"n3 differ from those of node n1: large]":                 {folder("2"), folder("2"), folder("3")},
		"[warning the files in /b of node n2 are not all checked": {folder("2"), {Unfinished: "slow"}},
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
