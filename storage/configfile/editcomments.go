package configfile

import (
	"regexp"
	"strings"

	"port67/storage/config"
)

// urlInText matches a URL up to the next space, without the punctuation that follows it.
var urlInText = regexp.MustCompile(`://\S*[^\s"'),.;>\]}]`)

// HideURLsInProse leaves only the scheme, the host and the port of each URL in a free text.
func HideURLsInProse(text string) string { return urlInText.ReplaceAllStringFunc(text, hostOnly) }

// HideURLsInComments is HideURLsInProse for the comments of a configuration. If it cannot tell the values
// from the comments, it takes every # for the start of a comment.
func HideURLsInComments(text string) string {
	e := newEditor(text)
	var out strings.Builder
	done := 0
	var walk func(p *piece)
	walk = func(p *piece) {
		for i := range p.parts {
			walk(&p.parts[i].value)
		}
		if p.kind != aScalar || p.from < done || p.from >= p.to {
			return
		}
		from := p.from
		if strings.ContainsAny(e.text[from:from+1], "|>") { // The header of a block can have a comment.
			from = min(lineEnd(e.text, from), p.to)
		}
		hideAfterMarks(&out, e.text[done:from])
		out.WriteString(e.text[from:p.to])
		done = p.to
	}
	if root, ok := outline(e.text); ok {
		walk(&root)
	}
	hideAfterMarks(&out, e.text[done:])
	if out.String() == e.text { // The editor may have replaced pasted blanks.
		return text
	}
	return out.String()
}

// hideAfterMarks writes text to out, and hides the URLs that follow a # in their line.
func hideAfterMarks(out *strings.Builder, text string) {
	for line := range strings.Lines(text) {
		before, _, _ := strings.Cut(line, "#")
		out.WriteString(before)
		out.WriteString(HideURLsInProse(line[len(before):]))
	}
}

// hostOnly hides the path of a URL without its scheme, and removes its user and password.
func hostOnly(url string) string {
	if origin, rest := config.SplitURL(url); strings.Contains(origin, "@") {
		url = "://" + origin[strings.LastIndex(origin, "@")+1:] + rest
	}
	return config.HideURL(url)
}
