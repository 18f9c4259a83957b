package manual

import (
	"fmt"
	"html"
	"io"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// page is a Markdown page while it is rendered.
type page struct {
	all    fs.FS
	name   string
	source []byte

	title    string
	sections strings.Builder // HTML links to the headings of the second level
	anchors  map[string]int  // the number of headings so far with the same text
}

// render writes the page as HTML, and sets title and sections.
func (p *page) render(w io.Writer) error {
	// By default, a table is aligned with inline styles, which the Content-Security-Policy forbids.
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	markdown := goldmark.New(goldmark.WithExtensions(tables))
	root := markdown.Parser().Parse(text.NewReader(p.source))
	p.anchors = map[string]int{}
	for _, n := range below(root) {
		switch n := n.(type) {
		case *ast.Heading:
			p.heading(n)
		case *ast.Link:
			p.link(n)
		case *ast.RawHTML:
			p.tag(n)
		case *ast.HTMLBlock:
			if n.HTMLBlockType == ast.HTMLBlockType2 { // a comment, such as an instruction for the tests
				n.Parent().RemoveChild(n.Parent(), n)
			}
		}
	}
	var out strings.Builder
	if err := markdown.Renderer().Render(&out, p.source, root); err != nil {
		return err
	}
	// Wide blocks scroll, so the keyboard must reach them. All other occurrences of these tags are escaped.
	focusable := strings.NewReplacer("<pre>", `<pre tabindex="0">`, "<table>", `<table tabindex="0">`)
	_, err := focusable.WriteString(w, out.String())
	return err
}

// below returns all nodes below n in the order of the text.
func below(n ast.Node) (all []ast.Node) {
	for child := n.FirstChild(); child != nil; child = child.NextSibling() {
		all = append(append(all, child), below(child)...)
	}
	return all
}

var punctuation = regexp.MustCompile(`[^\pL\pN _-]`)

// anchorOf returns the anchor that a heading has on GitHub and GitLab, because the links use that anchor.
// earlier counts the headings of the page so far.
func anchorOf(text string, earlier map[string]int) string {
	anchor := strings.ReplaceAll(strings.ToLower(punctuation.ReplaceAllString(text, "")), " ", "-")
	if earlier[anchor]++; earlier[anchor] > 1 {
		return fmt.Sprintf("%s-%d", anchor, earlier[anchor]-1)
	}
	return anchor
}

// heading gives a heading its anchor.
func (p *page) heading(h *ast.Heading) {
	text := ""
	for _, n := range below(h) {
		if t, ok := n.(*ast.Text); ok {
			text += string(t.Value(p.source))
		}
	}
	anchor := anchorOf(text, p.anchors)
	h.SetAttributeString("id", anchor)
	switch h.Level {
	case 1:
		p.title = text
	case 2:
		fmt.Fprintf(&p.sections, `<a href="#%s">%s</a>`, anchor, html.EscapeString(text))
	}
}

// link points a link to the example configuration at the page of the example. It replaces a link to a file
// that is not served, such as source code, with its text and the file's path.
func (p *page) link(l *ast.Link) {
	to, err := url.Parse(string(l.Destination))
	if err != nil || to.IsAbs() || to.Path == "" || path.IsAbs(to.Path) {
		return
	}
	file := path.Join(path.Dir(p.name), to.Path)
	if file == exampleSource {
		l.Destination = []byte(Path + exampleName)
		return
	}
	if _, err := fs.Stat(p.all, file); err == nil {
		return
	}
	parent := l.Parent()
	for l.HasChildren() {
		parent.InsertBefore(parent, l, l.FirstChild())
	}
	parent.ReplaceChild(parent, l, ast.NewString([]byte(" (in the source: "+path.Join("docs", file)+")")))
}

// tag keeps a line break, which table cells need, removes a comment, and turns any other tag into text.
func (p *page) tag(t *ast.RawHTML) {
	s := ast.NewString(t.Segments.Value(p.source))
	if strings.HasPrefix(string(s.Value), "<!--") {
		s.Value = nil
	}
	s.SetCode(string(s.Value) == "<br>") // Code is written without escapes.
	t.Parent().ReplaceChild(t.Parent(), t, s)
}
