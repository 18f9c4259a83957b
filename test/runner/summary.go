package main

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"port67/test/bulk"
	"port67/test/testenv"
)

// tally is the number of results with each status.
type tally [skipped + 1]int

func count(results []result) (n tally) {
	for _, r := range results {
		n[r.status]++
	}
	return n
}

// String returns the numbers in the form that CI systems read.
func (n tally) String() string {
	return fmt.Sprintf("%d passed, %d failed, %d skipped", n[passed], n[failed], n[skipped])
}

// word returns the overall result.
func (n tally) word() string {
	switch {
	case n[failed] > 0:
		return "FAIL"
	case n[passed] == 0:
		return "skip"
	}
	return "ok"
}

// endOfPart returns the line for a part that has ended. Its verdict and numbers omit the kept results.
func endOfPart(name string, results []result, took time.Duration) string {
	ran := slices.DeleteFunc(slices.Clone(results), func(r result) bool { return r.kept })
	kept := len(results) - len(ran)
	if kept > 0 && len(ran) == 0 {
		return "kept   " + name
	}
	n := count(ran)
	word := n.word()
	if n[failed] == 0 && slices.ContainsFunc(ran, result.interrupted) {
		word = "stop"
	}
	line := fmt.Sprintf("%-6s %-15s %6s", word, name, took.Round(time.Second))
	if len(results) > 1 {
		line += "  " + n.String()
	}
	if kept > 0 {
		line += fmt.Sprintf("; %d kept", kept)
	}
	return line
}

// summarize prints the output of the skipped and the failed tests, the origin of the kept results, the
// commands that repeat the failed tests, and the numbers. It reports whether the run is green.
func (s *suite) summarize(took time.Duration) bool {
	w := s.out
	results := s.results
	for _, r := range withoutRepeatedSkips(results) {
		fmt.Fprintf(w, "\n--- %s %s\n%s", count([]result{r}).word(), r.name, excerpt(r.output, r.log))
	}
	printKept(w, results, s.commit)
	n := count(results)
	if n[failed] > 0 {
		fmt.Fprintln(w, "\nFailed tests, each with the command that repeats it:")
	}
	for _, r := range results {
		if r.status == failed {
			fmt.Fprintf(w, "  %s\n%s      %s\n", r.name, firstMessages(r.output), r.repeat)
		}
	}
	interrupted := slices.ContainsFunc(results, result.interrupted)
	if s.commit != "" && (n[failed] > 0 || interrupted) {
		fmt.Fprintln(w, "\nTo run only what has failed or has not run: sudo make verify AGAIN=1")
	}
	fmt.Fprintf(w, "\ntook %v\n%v\n", took.Round(time.Second), n)
	return n[failed] == 0
}

// printKept prints how many results of each part come from which commit.
func printKept(w io.Writer, results []result, current string) {
	kept := map[string]map[string]int{} // by commit and part
	for _, r := range results {
		if !r.kept {
			continue
		}
		if kept[r.commit] == nil {
			kept[r.commit] = map[string]int{}
		}
		kept[r.commit][r.part]++
	}
	if len(kept) == 0 {
		return
	}
	fmt.Fprintf(w, "\nThis run tested %s, and kept these results; %s names each test:\n", current, journalFile)
	for _, commit := range slices.Sorted(maps.Keys(kept)) {
		var parts []string
		for _, name := range slices.Sorted(maps.Keys(kept[commit])) {
			parts = append(parts, fmt.Sprint(name, " ", kept[commit][name]))
		}
		fmt.Fprintf(w, "  from %s (%s): %s\n", commit, describeCommit(commit, current), strings.Join(parts, ", "))
	}
}

// describeCommit compares the commit of a kept result with the current commit. Two dirty trees at one commit
// may differ, so neither counts as the other.
func describeCommit(commit, current string) string {
	base, dirty := strings.CutSuffix(commit, dirtyMark)
	switch {
	case commit == unknownCommit || current == unknownCommit:
		return "possibly an earlier commit"
	case base != strings.TrimSuffix(current, dirtyMark):
		return "an earlier commit"
	case dirty:
		return "this commit, with uncommitted changes that may have differed"
	case commit != current:
		return "this commit, without the uncommitted changes"
	}
	return "this commit"
}

// withoutRepeatedSkips returns the skipped results and then the failed results. One result stands for all
// tests that were skipped for lack of privileges, one for all postponed bulk tests, and one for all
// interrupted tests.
func withoutRepeatedSkips(results []result) (shown []result) {
	var failures []result
	common := []string{testenv.NotRoot, bulk.Postponed, interruption}
	counts := make([]int, len(common))
	for _, r := range results {
		reason := slices.IndexFunc(common, func(why string) bool { return strings.Contains(r.output, why) })
		switch {
		case r.status == failed:
			failures = append(failures, r)
		case r.status == skipped && reason >= 0:
			counts[reason]++
		case r.status == skipped:
			shown = append(shown, r)
		}
	}
	for i, n := range counts {
		if n > 0 {
			shown = append(shown, result{name: fmt.Sprintf("%d of the tests", n), status: skipped, output: common[i]})
		}
	}
	return append(shown, failures...)
}

const (
	excerptLines   = 20
	excerptColumns = 400
)

// testMessage matches the first line of t.Error or t.Log, as opposed to the logs of nodes.
var testMessage = regexp.MustCompile(`^\s+\w+\.go:\d+: `)

// firstMessages returns the first messages of a test, each with the lines that continue it. The summary
// repeats them at its end, because CI systems often show only the end of a long output.
func firstMessages(output string) (out string) {
	const messagesMax, linesMax = 4, 5
	messages, lines := 0, linesMax
	for line := range strings.Lines(output) {
		if testMessage.MatchString(line) {
			messages++
			lines = 0
		}
		lines++
		if messages <= messagesMax && lines <= linesMax && strings.HasPrefix(line, " ") {
			out += fmt.Sprintf("    | %.*s\n", excerptColumns, strings.TrimSpace(line))
		}
	}
	return out
}

// excerpt indents an output and shortens it. It keeps the first lines, the first messages of the test, and
// the last lines, where a command says why it has failed. log is the file that has all of the output.
func excerpt(output, log string) string {
	lines := strings.Split(strings.TrimRight(output, "\n"), "\n")
	var b strings.Builder
	messages, omitted := 0, 0
	for i, line := range lines {
		message := testMessage.MatchString(line) && messages < excerptLines
		if message {
			messages++
		}
		if !message && i >= excerptLines && i < len(lines)-excerptLines {
			omitted++
			continue
		}
		if omitted > 0 {
			fmt.Fprintf(&b, "    [%d more lines in %s]\n", omitted, log)
			omitted = 0
		}
		fmt.Fprintf(&b, "    %.*s\n", excerptColumns, line)
	}
	return b.String()
}
