package configfile

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"port67/test/bulk"
)

// styles returns valid texts in several styles of YAML.
func styles() []string {
	_, lists, _ := strings.Cut(string(large(3)), "1h\n")
	flush := strings.ReplaceAll(lists, "\n  ", "\n") // Dashes are not indented below their keys.
	flow := []string{"subnets: [\n"}
	for i := range 4 {
		flow = append(flow, fmt.Sprintf(`  {"prefix": "10.%[1]d.0.0/24", boot-file-name: 'it''s, ]', # [ isn't a list
    "options": {"bootfile-name": [{value: "a\"]", classes: [known]}, {value: "a-rather-long-name"}]},
    reservations: [{hardware: "02:67:00:00:0%[1]d:01", hostname: one},
      {hardware: "02:67:00:00:0%[1]d:02", hostname: two}]
  },
`, i))
	}
	flow = append(flow, " ]\nserver-name: boot\n")
	return []string{string(large(3)), flush, strings.ReplaceAll(flush, "\n", "\r\n"), strings.Join(flow, "")}
}

// Reading in pieces gives the same configuration as reading at once, or the same problems in the same places.
func TestDecode_PiecesAreTheWhole(t *testing.T) {
	texts, random, results := styles(), rand.New(rand.NewPCG(67, 68)), map[bool]int{}
	// The library places broken syntax, and a value that swallows the next line, by what follows.
	vague := regexp.MustCompile(`not valid YAML|"[^"]+ - [^"]+"`)
	for round := range bulk.Size(400, 60) {
		lines := strings.SplitAfter(texts[round%len(texts)], "\n")
		switch at, change := random.IntN(len(lines)), random.IntN(4); {
		case round < len(texts):
		case change == 0:
			lines = slices.Delete(lines, at, at+1)
		case change == 1:
			lines = slices.Insert(lines, at, lines[at])
		case change == 2:
			lines = slices.Insert(lines, at, "\n# - a comment\n")
		default:
			lines[at] = strings.Replace(lines[at], "name: ", "name: x/", 1)
		}
		text := []byte(strings.Join(lines, ""))
		want, wantProblems := decodeInPieces("dhcp.yaml", text, math.MaxInt, nil)
		got, problems := decodeInPieces("dhcp.yaml", text, 40+random.IntN(200), nil)
		if said := fmt.Sprint(wantProblems); len(problems) > 0 && vague.MatchString(said) {
			continue
		}
		if !reflect.DeepEqual(got, want) || !slices.Equal(problems, wantProblems) {
			t.Fatalf("in pieces: %v\nat once: %v\n%s", problems, wantProblems, text)
		}
		if round < len(texts) && got == nil {
			t.Fatalf("style %d: %v", round, problems)
		}
		results[want != nil]++
	}
	if least := bulk.Size(50, 5); results[true] < least || results[false] < least {
		t.Errorf("%d valid and %d invalid texts, want at least %d of each", results[true], results[false], least)
	}
}

// A list in a script is a part of its text.
func TestDecode_ScriptsAreNotCut(t *testing.T) {
	flow := "packages: [" + strings.Repeat("vim, ", 8000) + "git]\n"
	block := "write_files:\n\n" + strings.Repeat("- path: /etc/motd\n", 2000)
	for _, header := range []string{"|", "|2 # note", "|+"} {
		for _, script := range []string{flow, block} {
			indented := "    " + strings.ReplaceAll(strings.TrimSuffix(script, "\n"), "\n", "\n    ")
			text := "boot-scripts:\n  user-data: " + header + "\n" + indented + "\n" + string(large(300))
			c, problems := Decode("dhcp.yaml", []byte(text))
			if len(problems) > 0 {
				t.Fatalf("%s %.12s: %v", header, script, problems)
			}
			if got := c.BootScripts[0].Text; got != script {
				t.Errorf("%s: got %.40q, want %.40q", header, got, script)
			}
		}
	}
	_, problems := Decode("dhcp.yaml", []byte("boot-scripts:\n  user-data:\n    |\n      "+flow))
	if len(problems) != 1 || !strings.Contains(problems[0].Text, "with | after its name") {
		t.Errorf("with | on a line of its own: got %v, want the remedy", problems)
	}
	if length := blockTextLen("subnets: # see also: >", "  - prefix: 10.0.0.0/24\n"); length != 0 {
		t.Errorf("a comment begins a text of %d bytes, want none", length)
	}
}

// A malformed text of 4 MiB is refused with short problems, and with a fraction of the gigabyte that the
// library would allocate for it.
func TestDecode_RefusesLargeNonsenseCheaply(t *testing.T) {
	bulk.Postpone(t)
	ones := strings.Repeat("1,", 2<<20)
	for name, text := range map[string]string{
		"flow list":      "subnets: [" + ones + "1]",
		"unknown key":    "other: [" + ones + "1]",
		"option":         "options: {routers: [" + ones + "1]}",
		"list in a list": "subnets: [[" + ones + "1]]",
		"open list":      "subnets: [" + ones,
		"block list":     "subnets:\n" + strings.Repeat("- 1\n", 1<<20),
		"one value":      "subnets: [{prefix: " + strings.Repeat("1", 4<<20) + "}]",
		"shorter value":  "subnets: [{prefix: " + strings.Repeat("1", 100<<10) + "}]",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c, problems := Decode("dhcp.yaml", []byte(text))
		runtime.ReadMemStats(&after)
		if c != nil || len(problems) > problemsMax+1 || len(problems[0].Text) > problemLenMax {
			t.Errorf("%s: %d problems", name, len(problems))
		}
		if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; mib > 200 {
			t.Errorf("%s: %d MiB allocated", name, mib)
		}
	}
}
