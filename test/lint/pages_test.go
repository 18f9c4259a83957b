package lint

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pages returns the documents of the repository by their path.
func pages(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir("../..", func(name string, d fs.DirEntry, err error) error {
		if err != nil || made("../..", name, d) {
			return fs.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(name, ".md") {
			return nil
		}
		text, err := os.ReadFile(name)
		all[name] = string(text)
		return err
	})
	if err != nil || len(all) == 0 {
		t.Fatalf("%d documents, %v", len(all), err)
	}
	return all
}

// withoutCode returns a document without its code blocks.
func withoutCode(text string) string {
	return regexp.MustCompile("(?ms)^ *```.*?^ *```$").ReplaceAllString(text, "")
}

// hasAnchor reports whether a document has a heading with the anchor. Every document has the empty anchor.
func hasAnchor(text, anchor string) bool {
	if anchor == "" {
		return true
	}
	dropped := regexp.MustCompile(`\]\([^)]*\)|[^\pL\pN _-]`)
	for _, h := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(withoutCode(text), -1) {
		if strings.ReplaceAll(strings.ToLower(dropped.ReplaceAllString(h[1], "")), " ", "-") == anchor {
			return true
		}
	}
	return false
}

// Every link in a document points to an existing file and heading.
func TestPages_LinksLeadSomewhere(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)\s#]*)(?:#([^)\s]*))?\)`)
	all := pages(t)
	for name, text := range all {
		for _, m := range link.FindAllStringSubmatch(withoutCode(text), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			to := name
			if m[1] != "" {
				to = filepath.Join(filepath.Dir(name), m[1])
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s: a link to %s: there is no such file", name, m[1])
			} else if !hasAnchor(all[to], m[2]) {
				t.Errorf("%s: a link to %s#%s: there is no such heading", name, m[1], m[2])
			}
		}
	}
}

// designFolder is the folder of the design pages.
const designFolder = "../../docs/design"

func TestPages_DesignPagesAreInTheIndex(t *testing.T) {
	checkIndex(t, designFolder)
}

func TestPages_TaskPagesAreInTheIndex(t *testing.T) {
	checkIndex(t, "../../docs/operations")
}

// checkIndex checks that the README.md of a folder links to every page in the folder.
func checkIndex(t *testing.T, folder string) {
	t.Helper()
	all := pages(t)
	index, ok := all[filepath.Join(folder, "README.md")]
	if !ok {
		t.Fatalf("%s/README.md is missing", folder)
	}
	for name := range all {
		file := filepath.Base(name)
		if filepath.Dir(name) == folder && file != "README.md" && !strings.Contains(index, "]("+file+")") {
			t.Errorf("%s/README.md: no row for %s: add one with the subjects of the page", folder, file)
		}
	}
}

// Comments, test scripts and other source files refer only to design pages and headings that exist.
func TestPages_DesignReferencesExist(t *testing.T) {
	reference := regexp.MustCompile(`\bdesign/([\w-]+\.md)(?:#([\w-]+))?`)
	sources := []string{"", ".go", ".proto", ".txtar", ".yaml", ".yml", ".sh", ".js", ".service"}
	all, found := pages(t), 0
	err := filepath.WalkDir("../..", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if made("../..", name, d) {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() || !slices.Contains(sources, filepath.Ext(name)) {
			return nil
		}
		src, err := os.ReadFile(name)
		for _, m := range reference.FindAllStringSubmatch(string(src), -1) {
			found++
			if page, ok := all[filepath.Join(designFolder, m[1])]; !ok {
				t.Errorf("%s: %s: docs/design does not have this page", name, m[0])
			} else if !hasAnchor(page, m[2]) {
				t.Errorf("%s: %s: the page does not have this heading", name, m[0])
			}
		}
		return err
	})
	if err != nil || found == 0 {
		t.Fatalf("%d references to design pages, %v", found, err)
	}
}

// docs/ARCHITECTURE.md names only files and folders that exist.
func TestPages_ArchitectureNamesFiles(t *testing.T) {
	r := load(t)
	path := regexp.MustCompile("`([a-z0-9]+/[a-z0-9_/]+(?:\\.go)?)`")
	for _, m := range path.FindAllStringSubmatch(r.text(t, "docs/ARCHITECTURE.md"), -1) {
		if _, err := os.Stat(filepath.Join(r.root, m[1])); err != nil {
			t.Errorf("docs/ARCHITECTURE.md names %s, which does not exist", m[1])
		}
	}
}
