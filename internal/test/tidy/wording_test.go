package tidy

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// wordingRule finds phrases that break a rule of docs/STYLE.md.
type wordingRule struct {
	// pattern matches the phrase. If unless is not empty and matches that phrase, the phrase is correct English.
	// In both expressions, a space matches any white space, so that line breaks do not matter.
	pattern, unless string
	advice          string
	// bad is a sentence that breaks the rule, and better is its replacement.
	bad, better string
}

const whoVerb = `(renews|binds|declines|asks|shows|gives|uses|comes|sends|has|hears|knows|needs|wants)\b`

// textRules apply to all texts that users read.
var textRules = []wordingRule{
	{
		`(\S+ )?\b(is|are) no [\w%]+( than)?`, `(?i)(there|default)\W* (is|are)| no (longer|more|less|different)$| than$`,
		`write "is not a", then what to write instead`,
		`"1 hour" is no duration`, `"1 hour" is not a duration: use a value such as 90s`,
	},
	{
		`\bOf (a|an|the|several|two|new|one|some|these|those) `, "",
		`start with the subject, or with "if"`,
		"Of a large change the list names a few.", "If a change is large, the list names only a few.",
	},
	{
		`(\bWho(ever)?|(^|[:;] |\b(for|to) )who(ever)?) ` + whoVerb + `[^.?]*\??`, `\?$`,
		`give "who" a noun`,
		"Who gives an address away decides its name.", "The server that assigns an address decides its name.",
	},
	{
		`(\w+ )?\bby (UDP|TCP|TLS|HTTPS?|REST|gRPC|SSH|syslog)\b( \w+)?`,
		`^(used|required|protected|followed) | (port|status|client|server)s?$`,
		`write "over" before a protocol`,
		"leasequery by UDP and TCP", "leasequery over UDP and TCP",
	},
	{
		`\b[Oo]ne ((JSON )?object |event |record |change )?a (line|second|minute)\b( time)?`, ` time$`,
		`write "per"`,
		"one event a line", "one event per line",
	},
	{`(?i)\bspans? of time\b`, "", `write "duration"`, "a span of time", "a duration"},
	{`(?i)(ipv6-)?\bmostly\b`, `(?i)^ipv6-`, `write "usually"`, "It mostly takes a second.", "It usually takes a second."},
	{
		`(?i)\bbeside\b`, "", `write "next to", "in addition to" or "outside"`,
		"reservations beside the configuration", "reservations outside the configuration file",
	},
	{
		`\bstands? (in|at|there|twice)\b( for)?`, `in for$`, `write "is in" or "is listed"`,
		"The key stands twice.", "The key is listed twice.",
	},
	{
		`\b([Ff]or ever|[Ww]ithout end)\b`, "", `write "permanently" or "infinite"`,
		"a lease without end", "an infinite lease",
	},
	{`\btells? of\b`, "", `write "reports"`, "The node tells of the alarm.", "The node reports the alarm."},
	{
		`\b(is|are) (not )?believed\b`, "", `write "is trusted" or "is accepted"`,
		"Option 82 is not believed.", "Option 82 is not trusted.",
	},
	{`(?i)\bmade-up clients?\b`, "", `write "forged"`, "a flood of made-up clients", "a flood of forged clients"},
	{
		`(?i)\b(questions? to the DNS|DNS questions)\b`, "", `write "DNS queries"`,
		"questions to the DNS about names", "DNS queries for names",
	},
	{
		`\boctets of (memory|disk|heap|the file)\b`, "", `write "bytes", except for fields of a message`,
		"400 octets of memory", "400 bytes of memory",
	},
	{
		`(?i)\b(not|never) (been )?heard from\b|\b(silent|unresponsive|unreachable) (node|member|voter)s?\b|` +
			`\b(nodes?|members?|voters?)( X| %s| n\d| that)?:? ((does|do) not (respond|answer)([.,:;"]|$)|` +
			`(is|are|was|were|falls?|has fallen) (silent|unresponsive)\b)`, "",
		`write "not responding" for this state of a node`,
		"Node n2 has not been heard from.", "Node n2 is not responding.",
	},
}

// commentRules apply to the beginning of each Go comment.
var commentRules = []wordingRule{{
	`^\w+ (is|are) (how|what|when|where|who|whose|which)\b`, `^(This|That|These|It) `,
	"say what the thing does or holds",
	"offerTries is how often an address is looked for.", "offerTries is the maximum number of attempts to find an address.",
}}

// wordingChecker returns a function that checks a text against rules. The text begins on the given line of a
// file, and the function returns one message per violation.
func wordingChecker(rules []wordingRule) func(path string, line int, text string) []string {
	compile := func(s string) *regexp.Regexp { return regexp.MustCompile(strings.ReplaceAll(s, " ", `\s+`)) }
	var patterns, exemptions []*regexp.Regexp
	for _, r := range rules {
		patterns, exemptions = append(patterns, compile(r.pattern)), append(exemptions, compile(r.unless))
	}
	return func(path string, line int, text string) (out []string) {
		for i, r := range rules {
			for _, at := range patterns[i].FindAllStringIndex(text, -1) {
				phrase := text[at[0]:at[1]]
				if r.unless != "" && exemptions[i].MatchString(phrase) {
					continue
				}
				out = append(out, fmt.Sprintf("%s:%d: %.60q: %s (docs/STYLE.md)\n\tinstead of: %s\n\twrite:      %s",
					path, line+strings.Count(text[:at[0]], "\n"), strings.Join(strings.Fields(phrase), " "),
					r.advice, r.bad, r.better))
			}
		}
		return out
	}
}

// stringsIn calls f for each string in a file. A concatenation is one string, with X for each operand that is
// not a literal.
func stringsIn(file ast.Node, f func(token.Pos, string)) {
	var join func(ast.Expr) string
	join = func(e ast.Expr) string {
		if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			return join(sum.X) + join(sum.Y)
		}
		if lit, ok := e.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			s, _ := strconv.Unquote(lit.Value) // The parser has accepted the literal.
			return s
		}
		stringsIn(e, f)
		return "X"
	}
	ast.Inspect(file, func(n ast.Node) bool {
		sum, _ := n.(*ast.BinaryExpr)
		lit, _ := n.(*ast.BasicLit)
		if sum != nil && sum.Op == token.ADD || lit != nil && lit.Kind == token.STRING {
			f(n.Pos(), join(n.(ast.Expr)))
			return false
		}
		return true
	})
}

func reportAll(t *testing.T, violations []string) {
	t.Helper()
	for _, v := range violations {
		t.Error(v)
	}
}

func TestWording_Pages(t *testing.T) {
	check, found := wordingChecker(textRules), 0
	for name, text := range pages(t) {
		name = strings.TrimPrefix(filepath.ToSlash(name), "../../../")
		if name == "README.md" || name == "CHANGELOG.md" || strings.HasPrefix(name, "docs/") {
			found++
			reportAll(t, check(name, 1, text))
		}
	}
	if found < 3 {
		t.Errorf("found %d pages, want README.md, CHANGELOG.md and the pages in docs", found)
	}
}

func TestWording_GoStrings(t *testing.T) {
	r, check := load(t), wordingChecker(textRules)
	for _, f := range r.files {
		if f.test() || f.generated() {
			continue
		}
		stringsIn(f.ast, func(pos token.Pos, text string) {
			if strings.Contains(text, " ") { // Keys and enum words are not prose, and must not change.
				reportAll(t, check(f.path, r.fset.Position(pos).Line, text))
			}
		})
	}
}

func TestWording_ConsoleAndAlerts(t *testing.T) {
	r, check := &repo{root: filepath.Join("..", "..", "..")}, wordingChecker(textRules)
	for _, pattern := range []string{"server/console/static/*.js", "server/console/static/*.html", "ops/monitor/alerts.yaml"} {
		names, _ := filepath.Glob(filepath.Join(r.root, pattern)) // The patterns are valid.
		if len(names) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, name := range names {
			name = strings.TrimPrefix(filepath.ToSlash(name), "../../../")
			reportAll(t, check(name, 1, r.text(t, name)))
		}
	}
}

func TestWording_Comments(t *testing.T) {
	r, check := load(t), wordingChecker(commentRules)
	for _, f := range r.files {
		if f.generated() {
			continue
		}
		for _, g := range f.ast.Comments {
			reportAll(t, check(f.path, r.fset.Position(g.Pos()).Line, g.Text()))
		}
	}
}

// Each rule rejects its bad example, with the advice and the better sentence. No rule rejects a better sentence.
func TestWording_RulesMatchTheirExamples(t *testing.T) {
	rules := slices.Concat(textRules, commentRules)
	check := wordingChecker(rules)
	for _, r := range rules {
		got := check("a.md", 1, r.bad)
		if len(got) != 1 || !strings.Contains(got[0], r.advice) || !strings.Contains(got[0], r.better) {
			t.Errorf("%q: got %q, want one message with %q and %q", r.bad, got, r.advice, r.better)
		}
		if got := check("a.md", 1, r.better); len(got) > 0 {
			t.Errorf("%q: got %q, want no message", r.better, got)
		}
	}
}

func TestWording_BadAndGoodSentences(t *testing.T) {
	check := wordingChecker(slices.Concat(textRules, commentRules))
	for _, bad := range []string{
		"%q is no hardware address", " is no IPv4 address", "These are no %s.", "There is no quorum, and x is no name.",
		"who shows an identifier is one client", "PTR records are replaced: who gives an address names it.",
		"This is for who needs more.", "Whoever has the key can log in.", "Events are sent by syslog.",
		"all events, one a line", "The address stands in two pools.", "Limit is when the lease ends.",
		"node n2: not heard from", "A silent member loses its buckets.", "node X does not answer: start it",
		"If the node does not respond, switch it off.", "The log reassigns buckets when a node is silent.",
	} {
		if got := check("a.md", 1, bad); len(got) != 1 {
			t.Errorf("%q: got %q, want one message", bad, got)
		}
	}
	for _, good := range []string{
		"there is no quorum", "There are no accounts yet.", "if there\nis no answer", "(there is no default)",
		"The address is no longer booked.", "A pool is no larger than its subnet.", "The default is no limit.",
		"Who has this address?", "The log shows who has the address.", "Anybody who knows the name can delay its owner.",
		"The port is used by TLS.", "Filter by UDP port.", "Change a line, and record a second lease.",
		"Send this one a second time.", "The relay agent stands in for the client.", "Besides, it lasts for every lease.",
		"Of course.", "The option has 4 octets of data.", "This is what the kernel does.",
		"The options are read without End.", "The node does not answer DISCOVER.", "The DNS server does not answer.",
	} {
		if got := check("a.md", 1, good); len(got) > 0 {
			t.Errorf("%q: got %q, want no message", good, got)
		}
	}
	if got := check("a.md", 7, "A line.\nWrite a span\n  of time."); len(got) != 1 || !strings.HasPrefix(got[0], "a.md:8: ") {
		t.Errorf("a phrase across two lines: got %q, want one message for line 8", got)
	}
}

func TestWording_ConcatenatedStrings(t *testing.T) {
	expr, err := parser.ParseExpr(`f(name+" is "+"no address"+g("inner"), "alone", 1)`)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	stringsIn(expr, func(_ token.Pos, s string) { got = append(got, s) })
	if want := []string{"inner", "X is no addressX", "alone"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
