//go:build lab

package lab

import (
	"strings"

	"github.com/chromedp/chromedp"
)

// shows checks the text that a script returns.
func (b *browser) shows(script, want string) {
	b.t.Helper()
	got, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	if err != nil || got != want {
		b.t.Errorf("%s: got %q, %v; want %q", script, got, err, want)
	}
}

// texts returns a script that joins the visible texts of the elements that match a selector.
func texts(selector string) string {
	return "[...document.querySelectorAll(`" + selector + "`)].map((e) => e.innerText).join('|')"
}

// correctMistake starts with an error in the first line of the editor. The mark must follow its line, undo
// must work, and the cursor must go to the error.
func (b *browser) correctMistake() {
	b.t.Helper()
	const marked = ".editor .marked"
	b.shows(texts(marked), "1|leese: {}")
	b.do("a line above it", chromedp.KeyEvent("\r"))
	b.shows(texts(marked), "2|leese: {}")
	b.shows(`document.execCommand("undo"), `+texts(marked), "1|leese: {}")
	b.do("edit the line", chromedp.KeyEvent("#"))
	b.shows(texts(marked), "")
	b.shows(texts(".editor .code > div > :first-child .yaml-comment"), "#leese: {}")
}

// highlights checks how the editor splits lines of YAML.
func (b *browser) highlights() {
	b.t.Helper()
	for yaml, want := range map[string]string{
		"- range: 10.0.0.1-10.0.0.9 # a":   "mark -|key range|mark :|literal 10.0.0.1-10.0.0.9|comment # a",
		"a: {b: [2001:db8::1, 'x # y']}":   "key a|mark :|mark {|key b|mark :|mark [|literal 2001:db8::1|mark ,|text 'x # y'|mark ]|mark }",
		"url: http://example.org/#a, b":    "key url|mark :",
		"- test: |\\n    a: b\\n  name: c": "mark -|key test|mark :|mark ||text     a: b|key name|mark :",
	} {
		b.shows(`import("./yaml.js").then(({ scanner }) => "`+yaml+`".split("\n").flatMap(scanner())`+
			`.filter(([kind]) => kind).map((part) => part.join(" ")).join("|"))`, want)
	}
}

// editLargeText puts 1 MiB into the editor, with an error in the last line. The editor must show that line,
// and must not create elements for the lines that are out of view.
func (b *browser) editLargeText() {
	b.t.Helper()
	b.open("Configuration")
	b.see(", in force")
	b.log.provoke(refusalErrors(400, "/v1/config:diff"))
	b.do("a large text", chromedp.SetValue(".editor textarea",
		strings.Repeat("# "+strings.Repeat("x", 97)+"\n", 10_400)+"leese: {}\n"))
	b.press("Preview")
	b.see("Line 10401, column 1")
	b.do("see the line", chromedp.WaitVisible(".editor .code .marked"))
	b.shows(texts(".editor .marked"), "10401|leese: {}")
	b.shows(`String(document.querySelectorAll(".editor *").length < 500)`, "true")
}
