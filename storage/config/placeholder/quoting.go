package placeholder

import "strings"

// quoting lists the quotations and substitutions that are open at a place in a script for GRUB or a shell.
// Each is one of ' " ` and (, and the innermost is last. A final # is a comment, and a final \ escapes the
// next character.
type quoting string

// nestingMax limits the length of a quoting. Deeper parentheses are not followed.
const nestingMax = 32

// innermost returns the last element, or 0 if nothing is open.
func (q quoting) innermost() byte {
	if q == "" {
		return 0
	}
	return q[len(q)-1]
}

// after returns the quoting after the character c, which follows previous.
func (q quoting) after(previous, c byte) quoting {
	open := q.innermost()
	switch {
	case open == '\\', open == '#' && c == '\n', open == '(' && c == ')', open == c && isOneOf(c, "'\"`"):
		return q[:len(q)-1]
	case open == '\'', open == '#', len(q) == nestingMax:
		return q
	case isOneOf(c, "\\`"), c == '(' && (previous == '$' || open == '('):
		return q + quoting(rune(c))
	case open == '"':
		return q
	case isOneOf(c, `'"`), c == '#' && isOneOf(previous, " \t\n;"):
		return q + quoting(rune(c))
	}
	return q
}

// quotingOf returns the quoting at the end of a line that begins outside quotes.
func quotingOf(line string) (q quoting) {
	for i := range len(line) {
		q = q.after(lastByte(line[:i]), line[i])
	}
	return q
}

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }

// splitsWord reports whether a space after line would split a word of a shell, or an assignment in a
// quotation. After an assignment, the second part is a command.
func splitsWord(line string) bool {
	var quote rune
	for _, c := range line {
		if c == quote {
			quote = 0
		} else if quote == 0 && (c == '"' || c == '\'') {
			quote = c
		}
	}
	if quote == 0 {
		return line != "" && line == strings.TrimRight(line, " \t")
	}
	return strings.Contains(line[strings.LastIndexAny(line, " \t\"'")+1:], "=")
}
