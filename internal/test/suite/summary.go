package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"port67/internal/test/bulk"
	"port67/internal/test/privilege"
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

// summarize prints the output of the skipped and the failed tests, then the commands that repeat the failed
// tests, then the numbers. It reports whether the run is green.
func summarize(w io.Writer, results []result, took time.Duration) bool {
	for _, r := range withoutRepeatedSkips(results) {
		fmt.Fprintf(w, "\n--- %s %s\n%s", count([]result{r}).word(), r.name, excerpt(r.output, r.log))
	}
	n := count(results)
	if n[failed] > 0 {
		fmt.Fprintln(w, "\nFailed tests, each with the command that repeats it:")
	}
	for _, r := range results {
		if r.status == failed {
			fmt.Fprintf(w, "  %s\n%s      %s\n", r.name, firstMessages(r.output), r.repeat)
		}
	}
	fmt.Fprintf(w, "\ntook %v\n%v\n", took.Round(time.Second), n)
	return n[failed] == 0
}

// withoutRepeatedSkips returns the skipped results and then the failed results. One result stands for all
// tests that were skipped for lack of privileges, and one for all postponed bulk tests.
func withoutRepeatedSkips(results []result) (shown []result) {
	var failures []result
	common := []string{privilege.Missing, bulk.Postponed}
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
			messages, lines = messages+1, 0
		}
		if lines++; messages <= messagesMax && lines <= linesMax && strings.HasPrefix(line, " ") {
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
