package configfile

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// SubnetList changes any number of subnets in a text, in a time that is proportional to their size. The
// caller edits each subnet in an excerpt, which is a text with only that subnet, at the place Only.
type SubnetList struct {
	editor  *editor
	list    piece
	changed map[int]string // the excerpts, by the index of their subnets
	removed []int
	added   []string // the new elements
}

// Only returns the place of the subnet in an excerpt.
func Only() Element { return Element{Subnet: 0, Pool: Whole} }

const subnetsKey = "subnets"

// NewSubnetList returns the subnets of a text.
func NewSubnetList(text string) *SubnetList {
	e := newEditor(text)
	list, _ := e.find(path{subnetsKey})
	return &SubnetList{editor: e, list: list.value, changed: map[int]string{}}
}

// frame returns the extent of subnet i in the text, and what encloses that text in an excerpt.
func (l *SubnetList) frame(i int) (from, to int, before, after string) {
	e, item := l.editor, l.list.parts[i]
	if l.list.flow {
		return item.from, item.value.to, subnetsKey + ": [", "]" + e.newline()
	}
	to = e.behind(item.value.to, column(e.text, item.from))
	return lineBegin(e.text, item.from), to, subnetsKey + ":" + e.newline(), ""
}

// Excerpt returns subnet i. It returns false if the text can only be changed by hand.
func (l *SubnetList) Excerpt(i int) (string, bool) {
	if i >= len(l.list.parts) {
		return "", false
	}
	from, to, before, after := l.frame(i)
	return before + l.editor.text[from:to] + after, true
}

// Replace replaces subnet i with its edited excerpt.
func (l *SubnetList) Replace(i int, excerpt string) { l.changed[i] = excerpt }

// Remove removes subnet i, and the comment directly above it.
func (l *SubnetList) Remove(i int) { l.removed = append(l.removed, i) }

const newExcerptBegins = subnetsKey + ":\n  - "

// NewExcerpt returns the excerpt of a new subnet. yaml is the subnet in block style, without a dash.
func NewExcerpt(yaml string) string {
	return newExcerptBegins + strings.ReplaceAll(yaml, "\n", "\n    ") + "\n"
}

// Append adds the subnet of an edited NewExcerpt to the end of the list.
func (l *SubnetList) Append(excerpt string) {
	yaml := strings.TrimSuffix(strings.TrimPrefix(excerpt, newExcerptBegins), "\n")
	l.added = append(l.added, strings.ReplaceAll(yaml, "\n    ", "\n"))
}

// Text returns the text with all changes. It returns false if the text can only be changed by hand.
func (l *SubnetList) Text() (string, bool) {
	var b strings.Builder
	done := 0
	for _, i := range slices.Sorted(maps.Keys(l.changed)) {
		from, to, before, after := l.frame(i)
		b.WriteString(l.editor.text[done:from])
		b.WriteString(strings.TrimSuffix(strings.TrimPrefix(l.changed[i], before), after))
		done = to
	}
	e := &editor{text: b.String() + l.editor.text[done:]}
	slices.Sort(l.removed)
	for _, i := range slices.Backward(l.removed) {
		if !e.remove(path{subnetsKey, strconv.Itoa(i)}) {
			return "", false
		}
	}
	if len(l.added) == 0 {
		return e.text, true
	}
	text := e.text
	ok := e.addAll(path{subnetsKey}, l.added)
	return withLastLineEnded(e.text, text), ok
}
