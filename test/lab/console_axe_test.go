//go:build lab

package lab

import (
	"os"
	"os/exec"
	"path/filepath"

	"github.com/chromedp/chromedp"
)

// axeViolations is a script that lists what axe-core finds on the page. The script complaints checks the
// contrast, in a fraction of the time.
const axeViolations = `axe.run({ resultTypes: ["violations"], rules: { "color-contrast": { enabled: false } } })
  .then(({ violations }) => violations.map((v) =>
    v.id + ": " + v.help + ": " + v.nodes.length + " elements, such as " + v.nodes[0].html.slice(0, 200)))`

// runAxe reports the accessibility problems that axe-core finds on the page.
func (b *browser) runAxe(name string) {
	b.t.Helper()
	if loaded, _ := chromedp.Run(b.ctx, chromedp.Evaluate[bool](`"axe" in window`)); !loaded {
		b.do("load axe-core", chromedp.Evaluate[chromedp.Void](b.axeSource()))
	}
	found, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](axeViolations, chromedp.EvalAwaitPromise))
	if err != nil {
		b.t.Errorf("axe-core on %s: %v", name, err)
	}
	for _, violation := range found {
		b.t.Errorf("axe-core on %s: %s", name, violation)
	}
}

// axeSource returns the script of axe-core, and installs it if necessary.
func (b *browser) axeSource() string {
	b.t.Helper()
	tools := filepath.Join("..", "..", ".ci")
	if out, err := exec.CommandContext(b.ctx, filepath.Join(tools, "npm")).CombinedOutput(); err != nil {
		b.t.Fatalf("install axe-core: %v\n%s", err, out)
	}
	source, err := os.ReadFile(filepath.Join(tools, "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		b.t.Fatal(err)
	}
	return string(source)
}
