package placeholder

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

const (
	grubVariable = `\$\w|\$\{\w+\}`
	grubQuoted   = `(?:[^"\\$]|\\.|` + grubVariable + `)*`
	grubWords    = `(?:[^|&;<>{}$'"\\]|\\.|'[^']*'|"` + grubQuoted + `"|` + grubVariable + `)*`
	shellQuoted  = `(?:[^"\\$\x60]|\\.)*`
)

// These patterns match the beginning of a value that is text at a place. Outside quotes, a value may bring
// its own quotes and escapes.
var (
	inGRUB         = regexp.MustCompile(`^` + grubWords)
	inGRUBQuotes   = regexp.MustCompile(`^` + grubQuoted)
	inShell        = regexp.MustCompile(`^(?:[^|&;<>(){}$\x60'"\\]|\\.|'[^']*'|"` + shellQuoted + `")*`)
	inShellQuotes  = regexp.MustCompile(`^` + shellQuoted)
	inSingleQuotes = regexp.MustCompile(`^(?:[^'\\]|\\[^'])*`)
)

var (
	// passwordHash matches a hash in the form of crypt(5). Its dollar signs can end no command or quotation.
	passwordHash = regexp.MustCompile(`^\$(?:[156789]|2[abxy]|g?y|apr1|argon2i?d?)(?:\$[\w./=,+]+){2,}$`)
	// secondShell matches a line whose quoted text is a command for another interpreter, or an assignment in
	// a file that a shell may read.
	secondShell = regexp.MustCompile(`(?:^|[\s|;&(/])(?:(?:a|ba|da|k|z|s|vty)?sh|su|trap|alias|sed|awk|perl|` +
		`crontab|-c|--command)(?:$|[\s=;)])|rc\.local|/cron|\.sh\b|["'](?:export )?[A-Z_]+=.*[>|]|^\s*- ["']`)
	// assignment matches a line that ends in the value of a shell variable.
	assignment = regexp.MustCompile(`^\s*\w+=\S*$`)
	// display matches a line that only shows its words.
	display = regexp.MustCompile(`^\s*(?:echo|prompt|menu|item)\s`)
	// moreCommands matches the rest of a line that a comment must not hide.
	moreCommands = regexp.MustCompile(`[;|&<>)\\]|\s[{}](?:\s|$)`)
	// grubKeyword matches the words that GRUB refuses as arguments, and that end a test of a shell.
	grubKeyword = regexp.MustCompile(`(?:^|\s)(?:\[\[|\]\])(?:$|[\s;])`)
)

const hidesRest = "its `#` would hide the rest of its line: remove that character from the value"

// refusal returns the reason why a value would be more than text, with a remedy, or else an empty text. rest
// is the remainder of the line.
func (s *Script) refusal(value, rest string) string {
	for _, c := range value {
		if unicode.IsControl(c) || c == '\u2028' || c == '\u2029' { // YAML ends a line at these two.
			return contains(string(c))
		}
	}
	if s.language == ipxe {
		return ipxeRefusal(s.line, value, rest)
	}
	if slices.Contains(s.ends, strings.TrimSpace(s.line+value+rest)) {
		return "it would end a here-document: change the value, or that word in the script"
	}
	// A shell replaces $IFS by a line ending, which would end a command of a second shell.
	if passwordHash.MatchString(value) && !strings.Contains(value, "$IFS") {
		return ""
	}
	known := s.knowsQuoting(rest)
	if n := s.textLen(value, rest, known); n < len(value) {
		return contains(value[n : n+1])
	}
	if s.language == data || s.language == plain || known && isOneOf(s.quoting.innermost(), `'"#`) {
		return ""
	}
	return s.wordRefusal(value, rest)
}

func contains(syntax string) string {
	return fmt.Sprintf("it contains %#q: remove that from the value, or move it into the script", syntax)
}

// ipxeRefusal is refusal for iPXE, which has no quotes. It splits a line at white space, knows its operators
// only as whole words, and expands ${…} after that.
func ipxeRefusal(line, value, rest string) string {
	if rest == "" && strings.HasSuffix(value, `\`) {
		return contains(`\`)
	}
	if isComment(line) {
		return ""
	}
	for word := range strings.SplitSeq(wholeWords(line, value, rest), " ") {
		switch {
		case isOperator(word) && strings.Contains(value, word[:1]):
			return contains(word)
		case isOperator(word):
			return "a space at its beginning or end would split a word of the script: remove that space"
		}
	}
	more := slices.ContainsFunc(strings.Fields(rest), isOperator) || strings.HasSuffix(rest, `\`)
	if hides(line, value, rest) && (more || !display.MatchString(line)) {
		return hidesRest
	}
	return ""
}

func isOperator(word string) bool { return word == ";" || word == "||" || word == "&&" }

// wholeWords returns a value with the parts of the script that belong to its first and its last word.
func wholeWords(line, value, rest string) string {
	rest = strings.TrimSuffix(rest, `\`)
	return line[strings.LastIndexAny(line, " \t")+1:] + value + rest[:strings.IndexAny(rest+" ", " \t")]
}

// hides reports whether a value makes a word begin with #, so that the rest of the line is a comment.
func hides(line, value, rest string) bool {
	if strings.TrimSpace(rest) == "" {
		return false
	}
	return strings.HasPrefix(value, "#") && isOneOf(lastByte(line), " \t\n") ||
		strings.Contains(value+rest[:1], " #")
}

// knowsQuoting reports whether only GRUB or one shell reads the current place, so that its quotes protect a
// value. A quotation of several lines is usually a command for another shell.
func (s *Script) knowsQuoting(rest string) bool {
	if s.evaluates || s.carried || s.until != "" || strings.ContainsAny(string(s.quoting), "`\\") ||
		lastByte(s.line) == '$' {
		return false
	}
	return s.language == grub || s.language == shell && !secondShell.MatchString(s.own+"x"+rest)
}

// textLen returns the length of the beginning of a value that is text at the current place. known is the
// result of knowsQuoting.
func (s *Script) textLen(value, rest string, known bool) int {
	if !known {
		syntax := s.possibleSyntax(rest)
		return strings.IndexAny(value+syntax, syntax)
	}
	text := inShell
	switch open := s.quoting.innermost(); {
	case open == '#':
		return len(value)
	case open == '\'':
		text = inSingleQuotes
	case open == '"' && s.language == grub:
		text = inGRUBQuotes
	case open == '"':
		text = inShellQuotes
	case s.language == grub:
		text = inGRUB
	}
	return len(text.FindString(value))
}

// possibleSyntax returns the characters that may be more than text at a place whose quoting is not known.
func (s *Script) possibleSyntax(rest string) string {
	const operators = "\\|&;<>{}$`"
	open := quotingOf(s.own).innermost()
	isFile := s.stored || s.language == unknown && !s.hasCommands
	switch {
	case s.language == plain && open == 0 && strings.Contains(s.own, " --"):
		return `\'"` // A command of a kickstart file has the quotes of a shell.
	case s.language == plain, s.language == data:
		return `\` + marksIn(s.own)
	case lastByte(s.line) == '$', open == '(', open == '`':
	case isFile && s.isQuoted(rest) && !s.evaluates:
		return "\\$`" + marksIn(s.own)
	case isFile, s.isQuoted(rest):
		return operators + marksIn(s.own)
	}
	return operators + `()'"`
}

// isQuoted reports whether the current line has quotes around the place, and does not pass them to another
// interpreter.
func (s *Script) isQuoted(rest string) bool {
	return isOneOf(quotingOf(s.own).innermost(), `'"#`) && !(s.carried && s.language == shell) &&
		!secondShell.MatchString(s.own+"x"+rest)
}

// marksIn returns the quotation marks in a line, because a value could end their quotation.
func marksIn(line string) (marks string) {
	for _, mark := range []string{`'`, `"`} {
		if strings.Contains(line, mark) {
			marks += mark
		}
	}
	return marks
}

// wordRefusal is the part of refusal for places at which GRUB or a shell may split a value into words.
func (s *Script) wordRefusal(value, rest string) string {
	switch {
	case strings.ContainsAny(value, "[]") && grubKeyword.MatchString(wholeWords(s.line, value, rest)):
		return "GRUB and shells know `[[` and `]]` as keywords: remove one of these brackets"
	case hides(s.line, value, rest) && !s.isQuoted(rest) &&
		(moreCommands.MatchString(rest) || !display.MatchString(s.own)):
		return hidesRest
	case strings.Contains(value, " ") && splitsWord(s.own) &&
		(s.shellPart || s.language == shell && assignment.MatchString(s.own)):
		return "a shell could run the word after its space: put quotes directly around the placeholder"
	}
	return ""
}
