package lint

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// guideFolder is the folder of the operator's guide.
const guideFolder = "../../docs/operations"

// Messages, help texts and comments name only pages and headings of the guide that exist.
func TestGuide_ReferencesExist(t *testing.T) {
	reference := regexp.MustCompile(`docs/operations/([\w-]+\.md)(?:#([\w-]+))?`)
	all := pages(t)
	for _, f := range load(t).files {
		for _, m := range reference.FindAllStringSubmatch(f.src, -1) {
			if page, ok := all[filepath.Join(guideFolder, m[1])]; !ok || !hasAnchor(page, m[2]) {
				t.Errorf("%s: %s: the guide has no such page or heading", f.path, m[0])
			}
		}
	}
}

// No task needs a page for developers. Only the index links to these pages.
func TestGuide_NeedsNoDesignPage(t *testing.T) {
	link := regexp.MustCompile(`\]\(\.\./(design/|safety\.md)[^)]*\)`)
	for name, text := range pages(t) {
		if filepath.Dir(name) != guideFolder || strings.HasSuffix(name, "README.md") {
			continue
		}
		for _, found := range link.FindAllString(text, -1) {
			t.Errorf("%s: %s: state the fact on this page instead of linking to the design", name, found)
		}
	}
}
