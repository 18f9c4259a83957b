package configfile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/storage/config"
	"port67/storage/configfile/scriptsyntax"
)

// placeholders matches the placeholders of a script, which YAML would read as mappings.
var placeholders = regexp.MustCompile(`\{\{[^{}\n]+\}\}`)

// bootScripts reads the scripts by name. Their order in the file is irrelevant.
func (d *decoder) bootScripts(path string, n ast.Node, c *config.Config) {
	pairs, _ := d.pairs(path, n)
	for _, p := range pairs {
		name := keyText(p)
		d.at[path+"."+name] = positionOf(p.Key.GetToken())
		if text, ok := d.text(path+"."+name, p.Value); ok {
			if block, is := p.Value.(*ast.LiteralNode); is {
				text = block.Value.Value // In a script, the final line ending is not only layout.
			}
			d.checkScript(path+"."+name, name, text)
			c.BootScripts = append(c.BootScripts, config.BootScript{Name: name, Text: text})
		}
	}
	slices.SortFunc(c.BootScripts, func(x, y config.BootScript) int { return cmp.Compare(x.Name, y.Name) })
}

// checkScript reports a script that exceeds a limit of its format, or that has lost a list to outline.
func (d *decoder) checkScript(path, name, text string) {
	if err := scriptsyntax.CheckLimits(name, placeholders.ReplaceAllLiteralString(text, "x")); err != nil {
		d.report(d.at[path], path, "%v: simplify the script, or put it into boot.folder", err)
	}
	if len(d.cut) > 0 && strings.Contains(text, "*"+cutName) {
		d.report(d.at[path], path, "has a long list: write the script in block style, with | after its name")
	}
}

func writeBootScripts(w *writer, name string, c *config.Config) {
	if len(c.BootScripts) == 0 {
		return
	}
	w.block(name, func() {
		for _, s := range c.BootScripts {
			w.pair(quote(s.Name), quote(s.Text))
		}
	})
}
