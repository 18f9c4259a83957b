package configfile

import (
	"github.com/goccy/go-yaml/ast"

	"port67/internal/textfile"
	"port67/storage/config"
)

// root reads the whole file.
func (d *decoder) root(n ast.Node) {
	d.definitions = d.config.Definitions()
	if n == nil {
		return
	}
	if _, ok := n.(*ast.NullNode); ok {
		return
	}
	mapping(d, "", n, d.config, fileForm)
	d.config.FitLeaseTimes()
}

// ParseHardware is like config.ParseHardware, but first trims the white space that pasted text often has.
func ParseHardware(s string) ([]byte, error) { return config.ParseHardware(textfile.Trim(s)) }
