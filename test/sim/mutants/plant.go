package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// mutatedFile is a file with all its mutants planted at once. Each mutated function gets a copy with the bug,
// and calls that copy if the environment selects the mutant. So the product is compiled only once.
type mutatedFile struct {
	text    string
	places  map[int]string // the inserted code, by offset in text
	copies  []string
	imports []string
}

// variable is the environment variable that selects the active mutant.
const variable = "PLANTED_MUTANT"

// plant returns the files with all mutants planted, and some helper files, by their path relative to root.
func plant(root string, mutants []mutant) (map[string]string, error) {
	fields, out := map[string]*mutatedFile{}, map[string]string{}
	for _, m := range mutants {
		for _, c := range m.changes {
			f, ok := fields[c.file]
			if !ok {
				b, err := os.ReadFile(filepath.Join(root, c.file))
				if err != nil {
					return nil, err
				}
				f = &mutatedFile{text: string(b), places: map[int]string{}}
				fields[c.file] = f
			}
			if err := f.take(&m, &c); err != nil {
				return nil, fmt.Errorf("%s: %w", m.name, err)
			}
		}
	}
	for file, f := range fields {
		tree, err := parser.ParseFile(token.NewFileSet(), file, f.text, parser.PackageClauseOnly)
		if err != nil {
			return nil, err
		}
		out[file] = f.whole()
		out[path.Join(path.Dir(file), "planted.go")] = fmt.Sprintf(
			"package %s\n\nimport \"os\"\n\nvar planted = os.Getenv(%q)\n", tree.Name.Name, variable)
	}
	return out, nil
}

// take adds copies of the functions that change c of mutant m modifies.
func (f *mutatedFile) take(m *mutant, c *change) error {
	changed, err := c.of(f.text)
	if err != nil {
		return err
	}
	before, err := functions(f.text)
	if err != nil {
		return err
	}
	after, err := functions(changed)
	if err != nil {
		return err
	}
	n := 0
	for name, is := range after {
		was, ok := before[name]
		if !ok || was.text == is.text {
			continue
		}
		n++
		suffix := "Mutant" + strconv.Itoa(m.id)
		at := is.decl.Name.End() - is.decl.Pos()
		f.copies = append(f.copies, is.text[:at]+suffix+is.text[at:])
		call, err := was.call(suffix)
		if err != nil {
			return err
		}
		f.places[int(was.decl.Body.Lbrace)] += fmt.Sprintf("\nif planted == \"%d\" {\n%s\n}\n", m.id, call)
	}
	if n == 0 {
		return fmt.Errorf("%s: no function is changed", c.file)
	}
	if c.imports != "" && !slices.Contains(f.imports, c.imports) {
		f.imports = append(f.imports, c.imports)
	}
	return nil
}

// whole returns the text of the file with all insertions.
func (f *mutatedFile) whole() string {
	var b strings.Builder
	last := 0
	for _, at := range slices.Sorted(maps.Keys(f.places)) {
		b.WriteString(f.text[last:at] + f.places[at])
		last = at
	}
	b.WriteString(f.text[last:] + "\n" + strings.Join(f.copies, "\n\n") + "\n")
	text := b.String()
	for _, p := range f.imports {
		clause := strings.Index(text, "\npackage ") + 1
		end := clause + strings.Index(text[clause:], "\n")
		text = text[:end] + "\n\nimport " + strconv.Quote(p) + text[end:]
	}
	return text
}

// function is a function in a file.
type function struct {
	decl *ast.FuncDecl // positions count from 1
	text string
}

// functions returns the functions of a file, by receiver and name.
func functions(text string) (map[string]function, error) {
	tree, err := parser.ParseFile(token.NewFileSet(), "", text, 0)
	if err != nil {
		return nil, err
	}
	out := map[string]function{}
	for _, d := range tree.Decls {
		if d, ok := d.(*ast.FuncDecl); ok {
			out[text[d.Pos()-1:d.Name.End()-1]] = function{d, text[d.Pos()-1 : d.End()-1]}
		}
	}
	return out, nil
}

// call returns the statement that delegates to the copy of f whose name ends in suffix.
func (f *function) call(suffix string) (string, error) {
	name, args := f.decl.Name.Name+suffix, []string{}
	if f.decl.Recv != nil {
		if len(f.decl.Recv.List[0].Names) == 0 {
			return "", fmt.Errorf("%s: its receiver has no name", f.decl.Name)
		}
		name = f.decl.Recv.List[0].Names[0].Name + "." + name
	}
	for _, p := range f.decl.Type.Params.List {
		for _, n := range p.Names {
			args = append(args, n.Name)
		}
		if len(p.Names) == 0 || slices.Contains(args, "_") {
			return "", fmt.Errorf("%s: a parameter has no name", f.decl.Name)
		}
	}
	call := name + "(" + strings.Join(args, ", ") + ")"
	if f.decl.Type.Results == nil {
		return call + "\nreturn", nil
	}
	return "return " + call, nil
}

// overlay writes the overlay that makes the compiler read files instead of the originals.
func overlay(dir string, files map[string]string) (string, error) {
	replace := map[string]string{}
	for file, text := range files {
		replace[file] = filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(replace[file], []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	content, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	list := filepath.Join(dir, "overlay.json")
	return list, os.WriteFile(list, content, 0o644)
}
