package configfile

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// Reading in pieces gives the same configuration as reading at once, or the same problems in the same places.
func TestDecode_PiecesAreTheWhole(t *testing.T) {
	flush := strings.ReplaceAll(string(large(3)), "\n  ", "\n") // Dashes are not indented below their keys.
	texts := []string{string(large(3)), flush, strings.ReplaceAll(flush, "\n", "\r\n"), Reference()}
	random := rand.New(rand.NewPCG(67, 68))
	valid, invalid := 0, 0
	for round := range 400 {
		lines := strings.SplitAfter(texts[round%3], "\n")
		switch at := random.IntN(len(lines)); {
		case round < len(texts):
			lines = []string{texts[round]}
		case round%4 == 0:
			lines = slices.Delete(lines, at, at+1)
		case round%4 == 1:
			lines = slices.Insert(lines, at, lines[at])
		case round%4 == 2:
			lines = slices.Insert(lines, at, "\n# - a comment\n")
		default:
			lines[at] = strings.Replace(lines[at], ": ", ": x", 1)
		}
		text := []byte(strings.Join(lines, ""))
		want, wantProblems := decodeInPieces("dhcp.yaml", text, math.MaxInt, nil)
		got, problems := decodeInPieces("dhcp.yaml", text, 1+random.IntN(400), nil)
		if !reflect.DeepEqual(got, want) || !slices.Equal(problems, wantProblems) {
			t.Fatalf("in pieces: %v\nat once: %v\n%s", problems, wantProblems, text)
		}
		if want != nil {
			valid++
		} else {
			invalid++
		}
	}
	if valid < 50 || invalid < 50 {
		t.Errorf("%d valid and %d invalid texts, want at least 50 of each", valid, invalid)
	}
}

func TestOutline_LeavesOutLongLists(t *testing.T) {
	d := &decoder{cut: map[int]span{}, pieceLen: pieceLen}
	text := string(large(1000))
	left := d.outline(span{text: text})
	if len(d.cut) != 2 || len(strings.Fields(left)) > 10 || strings.Count(left, "\n") != strings.Count(text, "\n") {
		t.Errorf("cut %d lists, want the classes and the subnets; left: %q", len(d.cut), strings.Fields(left))
	}
}
