package lint

import (
	"go/ast"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// adviceList lists every command that the product prints as a remedy, with the test that tries it.
const adviceList = "test/lab/ADVICE.md"

// advice is a command, without its arguments, and the folder or page that prints it.
type advice struct{ command, place string }

// Every command that the product prints is in the list, the list has no other commands, and its tests exist.
func TestAdvice_IsListed(t *testing.T) {
	r := load(t)
	printed := r.printedAdvice(t)
	rows, readOnly, _ := strings.Cut(r.text(t, adviceList), "\n## Commands that change nothing")
	for _, command := range quoted(readOnly) {
		before := len(printed)
		maps.DeleteFunc(printed, func(a advice, _ bool) bool { return a.command == command })
		if len(printed) == before {
			t.Errorf("%s: nothing prints %q: remove it", adviceList, command)
		}
	}
	listed := map[advice]bool{}
	for line := range strings.Lines(rows) {
		cells := strings.Split(line, "|")
		if len(cells) != 6 || cells[4] == " test " || cells[4] == " --- " {
			continue
		}
		for _, command := range quoted(cells[1]) {
			for _, place := range quoted(cells[2]) {
				listed[advice{command, place}] = true
			}
		}
		r.checkTests(t, cells[1], cells[4])
	}
	for a := range printed {
		if !listed[a] {
			t.Errorf("%s prints %q: try that command in a test, and add a row to %s", a.place, a.command, adviceList)
		}
	}
	for a := range listed {
		if !printed[a] {
			t.Errorf("%s: %s does not print %q: correct the row", adviceList, a.place, a.command)
		}
	}
}

// checkTests checks the last cell of a row: it names tests that exist, or says why there is none.
func (r *repo) checkTests(t *testing.T, commands, cell string) {
	t.Helper()
	if len(quoted(cell)) == 0 && !strings.HasPrefix(cell, " none: ") {
		t.Errorf("%s:%s: name a test, or write none: and the reason", adviceList, commands)
	}
	for _, name := range quoted(cell) {
		if !slices.ContainsFunc(r.files, func(f *file) bool { return strings.Contains(f.src, "\nfunc "+name+"(") }) {
			t.Errorf("%s:%s: there is no test %s", adviceList, commands, name)
		}
	}
}

// quoted returns the texts between backquotes.
func quoted(text string) (out []string) {
	for i, part := range strings.Split(text, "`") {
		if i%2 == 1 {
			out = append(out, part)
		}
	}
	return out
}

// text returns the content of a file of the repository.
func (r *repo) text(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(r.root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// printedAdvice returns the commands in the messages of the product, in its console, in its alerts and on the
// page for emergencies.
func (r *repo) printedAdvice(t *testing.T) map[advice]bool {
	t.Helper()
	// The reference pages have a heading for each command. Longer commands come first, so that they match first.
	var commands []string
	reference := r.text(t, "docs/dhcpctl.md") + r.text(t, "docs/port67d.md")
	for _, m := range regexp.MustCompile(`(?m)^## ((?:dhcpctl|port67d) .*)$`).FindAllStringSubmatch(reference, -1) {
		commands = append(commands, m[1])
	}
	slices.SortFunc(commands, func(a, b string) int { return len(b) - len(a) })
	command := regexp.MustCompile(`\b(?:` + strings.Join(commands, "|") +
		`|systemctl [a-z-]+|nft (?:add|insert|delete)|ip (?:link set|address add)|echo 'port67 data|chown|chmod|rm -\w+)\b`)

	found := map[advice]bool{}
	note := func(place, text string) {
		for _, c := range command.FindAllString(strings.Join(strings.Fields(text), " "), -1) {
			found[advice{c, place}] = true
		}
	}
	product := []string{"client/...", "cluster/...", "cmd/...", "ops/doctor", "ops/keaapi", "ops/importer/...", "server/...", "storage/..."}
	for _, f := range r.files {
		if !f.test() && covered(f.dir(), product) {
			messages(f.ast, func(text string) { note(f.dir(), strings.ReplaceAll(text, "dhcpctl%s", "dhcpctl")) })
		}
	}
	scripts, _ := filepath.Glob(filepath.Join(r.root, "server/console/static/*.js")) // The pattern is valid.
	for _, script := range scripts {
		note("server/console", r.text(t, "server/console/static/"+filepath.Base(script)))
	}
	note("alerts.yaml", r.text(t, "ops/monitor/alerts.yaml"))
	note("emergency.md", r.text(t, "docs/operations/emergency.md"))
	return found
}

// messages calls f for each string in a file, and treats concatenated strings as one. It skips the help texts
// of commands.
func messages(file *ast.File, f func(string)) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.KeyValueExpr:
			key, ok := n.Key.(*ast.Ident)
			return !ok || !slices.Contains([]string{"Use", "Short", "Long", "Example"}, key.Name)
		case *ast.CallExpr:
			name, ok := n.Fun.(*ast.SelectorExpr)
			return !ok || name.Sel.Name != "Noun"
		case *ast.BinaryExpr, *ast.BasicLit:
			f(concatenated(n))
			return false
		}
		return true
	})
}

// concatenated joins the string literals in an expression.
func concatenated(expr ast.Node) (text string) {
	ast.Inspect(expr, func(n ast.Node) bool {
		if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			s, _ := strconv.Unquote(lit.Value) // The parser has accepted it.
			text += s
		}
		return true
	})
	return text
}
