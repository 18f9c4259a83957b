package configfile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/storage/config"
)

// bootFiles reads the names and paths of boot files. Their order in the file is irrelevant.
func (d *decoder) bootFiles(path string, n ast.Node, s *config.Settings) {
	b := &s.BOOTP
	pairs, ok := d.pairs(path, n)
	if !ok {
		return
	}
	for _, p := range pairs {
		name := keyText(p)
		if where, ok := d.text(path+"."+name, p.Value); ok {
			b.Files = append(b.Files, config.BootFile{Name: name, Path: where})
		}
	}
	slices.SortFunc(b.Files, func(x, y config.BootFile) int { return cmp.Compare(x.Name, y.Name) })
}

func bootFilesText(_ *writer, s *config.Settings) string {
	files := make([]string, 0, len(s.BOOTP.Files))
	for _, f := range s.BOOTP.Files {
		files = append(files, quote(f.Name)+": "+quote(f.Path))
	}
	if len(files) == 0 {
		return ""
	}
	return "{" + strings.Join(files, ", ") + "}"
}
