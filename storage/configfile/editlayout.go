package configfile

import (
	"slices"
	"strings"
)

// insert adds a key to a mapping, after the nearest key that precedes it in order. A key that is not in order
// comes last.
func (e *editor) insert(m *piece, key, value string, order []string) {
	pair, rank, before := key+": "+value, slices.Index(order, key), -1
	for _, name := range order[:max(rank, 0)] {
		if i := m.get(name); i >= 0 {
			before = i
		}
	}
	switch {
	case m.kind == aNothing: // The text is empty.
		e.insertLines(m.from, 0, pair)
	case m.flow && (rank < 0 || before == len(m.parts)-1):
		e.appendFlow(m, pair)
	case m.flow && before < 0:
		e.put(m.parts[0].from, m.parts[0].from, pair+", ")
	case m.flow:
		e.put(m.parts[before].value.to, m.parts[before].value.to, ", "+pair)
	case rank < 0:
		e.insertLines(e.behind(m.to, column(e.text, m.from)-1), column(e.text, m.from), pair)
	case before < 0:
		e.put(m.from, m.from, e.indented(pair+"\n", column(e.text, m.from)))
	default:
		e.insertLines(e.behind(m.parts[before].value.to, column(e.text, m.from)), column(e.text, m.from), pair)
	}
}

// appendFlow adds an element or pair to the end of a flow collection, on its own line if the others are.
func (e *editor) appendFlow(l *piece, element string) {
	if len(l.parts) == 0 {
		e.put(l.from+1, l.from+1, element)
		return
	}
	last := l.parts[len(l.parts)-1]
	end := lineEnd(e.text, last.value.to)
	comma, rest := e.separator(last.value.to)
	if !e.alone(last.from) || rest != end || len(l.parts) > 1 && !e.alone(l.parts[0].from) {
		e.put(last.value.to, last.value.to, ", "+element)
		return
	}
	line := strings.Repeat(" ", column(e.text, last.from)) + element
	if comma {
		line += ","
	}
	e.put(end, end, line+e.newline())
	if !comma {
		e.put(last.value.to, last.value.to, ",")
	}
}

// separator reports whether a comma follows the flow element that ends at to, and returns the end of the text
// that belongs to the element. If nothing else is on the line, that text includes the comment and line
// ending.
func (e *editor) separator(to int) (comma bool, end int) {
	end = to + len(e.text[to:]) - len(strings.TrimLeft(e.text[to:], " \t"))
	if end < len(e.text) && e.text[end] == ',' {
		comma = true
		end++
	} else {
		end = to
	}
	next := lineEnd(e.text, to)
	if rest := strings.TrimSpace(e.text[end:next]); rest == "" || rest[0] == '#' {
		end = next
	}
	return comma, end
}

// inLines reports whether every element of a list has a line of its own.
func (e *editor) inLines(l *piece) bool {
	return !slices.ContainsFunc(l.parts, func(p part) bool {
		_, end := e.separator(p.value.to)
		return !e.alone(p.from) || end != lineEnd(e.text, p.value.from)
	})
}

// reorder moves the elements of a list that is inLines, each with the comment behind it. order names the
// elements as they stand, and wanted as they must stand.
func (e *editor) reorder(l *piece, order, wanted []string) {
	text := e.text
	remark := func(v piece) (from, to int) {
		to = textEnd(text, v.to)
		return v.to + strings.IndexByte(strings.Split(text[v.to:to], "#")[0], ',') + 1, to
	}
	for i, p := range slices.Backward(l.parts) {
		v := l.parts[slices.Index(order, wanted[i])].value
		from, to := remark(v)
		at, end := remark(p.value)
		e.put(at, end, text[from:to])
		e.put(p.value.from, p.value.to, text[v.from:v.to])
	}
}

// drop removes pair or element i from the value of owner.
func (e *editor) drop(owner *part, i int) {
	switch {
	case owner.value.flow:
		e.dropFlow(&owner.value, i)
	case owner.value.kind == aMapping:
		e.dropPair(&owner.value, i)
	default:
		e.dropElement(owner, i)
	}
}

// dropPair removes a key from a block mapping.
func (e *editor) dropPair(m *piece, i int) {
	p := m.parts[i]
	switch end := lineEnd(e.text, p.value.to); {
	case e.alone(p.from):
		e.put(lineBegin(e.text, p.from), end, "")
	case len(m.parts) > 1 && lineBegin(e.text, m.parts[1].from) == end:
		e.put(p.from, m.parts[1].from, "") // The next key moves up to the dash.
	default: // There are comments between the two keys.
		dash := strings.TrimRight(e.text[:p.from], " ")
		e.put(len(dash), textEnd(e.text, p.value.to), "")
	}
}

// dropElement removes element i and the comment above it from a block list.
func (e *editor) dropElement(list *part, i int) {
	l := &list.value
	item, floor := l.parts[i], lineEnd(e.text, list.after-1)
	dash := column(e.text, item.from)
	deepest := len(e.text)
	if i > 0 {
		floor, deepest = lineEnd(e.text, l.parts[i-1].value.to), dash
	}
	end := e.behind(item.value.to, dash)
	e.put(e.comment(lineBegin(e.text, item.from), floor, deepest), end, "")
	if len(l.parts) == 1 {
		e.put(list.after, list.after, " []")
	}
}

// dropFlow removes an element or pair from a flow collection.
func (e *editor) dropFlow(l *piece, i int) {
	item, last := l.parts[i], i == len(l.parts)-1
	_, end := e.separator(item.value.to)
	switch {
	case e.alone(item.from) && end == lineEnd(e.text, item.value.to):
		floor := lineEnd(e.text, l.from)
		if i > 0 {
			floor = lineEnd(e.text, l.parts[i-1].value.to)
		}
		e.put(e.comment(lineBegin(e.text, item.from), floor, len(e.text)), end, "")
	case last && i > 0 && !strings.Contains(e.text[l.parts[i-1].value.to:item.from], "#"):
		e.put(l.parts[i-1].value.to, item.value.to, "")
	case last, strings.Contains(e.text[item.value.to:l.parts[i+1].from], "#"):
		e.put(item.from, end, "")
	default:
		e.put(item.from, l.parts[i+1].from, "")
	}
}

// insertLines inserts lines at the start of a line, or after the last line, which may lack a line ending.
func (e *editor) insertLines(at, indent int, lines string) {
	lines = strings.Repeat(" ", indent) + e.indented(lines, indent)
	if at == len(e.text) && at > 0 && e.text[at-1] != '\n' {
		e.put(at, at, e.newline()+lines)
	} else {
		e.put(at, at, lines+e.newline())
	}
}

// indented indents all lines but the first, and gives them the line ending of the text.
func (e *editor) indented(lines string, indent int) string {
	return strings.ReplaceAll(lines, "\n", e.newline()+strings.Repeat(" ", indent))
}

// newline returns the line ending that the text uses.
func (e *editor) newline() string {
	if end := strings.IndexByte(e.text, '\n'); end > 0 && e.text[end-1] == '\r' {
		return "\r\n"
	}
	return "\n"
}

// step returns the indentation that the text uses for lists below their key.
func (e *editor) step() int {
	for _, p := range e.root.parts {
		if p.value.kind == aList && !p.value.flow && len(p.value.parts) > 0 {
			return column(e.text, p.value.from) - column(e.text, p.from)
		}
	}
	return 2
}

// behind returns the end of the lines that belong to a value ending at to. Following comments belong to the
// value if they are indented beyond column.
func (e *editor) behind(to, column int) int {
	end := lineEnd(e.text, to)
	for end < len(e.text) {
		line := e.text[end:lineEnd(e.text, end)]
		rest := strings.TrimLeft(line, " ")
		if !strings.HasPrefix(rest, "#") || len(line)-len(rest) <= column {
			break
		}
		end += len(line)
	}
	return end
}

// comment returns the start of the comment directly above the line that begins at line. It does not search
// above floor. Comment lines that are indented beyond deepest belong to the preceding element.
func (e *editor) comment(line, floor, deepest int) int {
	for line > floor {
		above := lineBegin(e.text, line-1)
		text := strings.TrimLeft(e.text[above:line], " ")
		if above < floor || !strings.HasPrefix(text, "#") || line-above-len(text) > deepest {
			break
		}
		line = above
	}
	return line
}

// alone reports whether only spaces precede byte i on its line.
func (e *editor) alone(i int) bool {
	return strings.TrimLeft(e.text[lineBegin(e.text, i):i], " ") == ""
}

// column returns the distance of byte i from the start of its line.
func column(text string, i int) int { return i - lineBegin(text, i) }

// textEnd returns the end of the line that contains byte i, before its line ending.
func textEnd(text string, i int) int { return len(strings.TrimRight(text[:lineEnd(text, i)], "\r\n")) }
