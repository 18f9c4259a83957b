package placeholder

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// ErrNoText is the cause if a script would not read a value as text.
var ErrNoText = errors.New("would not stay text")

// syntax lists the characters that can end a command or a quotation, or begin a substitution or a comment, in
// iPXE, GRUB or a shell. Quotes in the script do not make them safe, because a quoted text is often a command
// for another shell.
const syntax = "|&;#\\'\"`$(){}<>\u2028\u2029"

// lineMax is the maximum number of bytes before a value that are examined.
const lineMax = 1024

var (
	// passwordHash matches a hash in the form of crypt(5). Its dollar signs can end no command or quotation.
	passwordHash = regexp.MustCompile(`^\$(?:[1567]|2[abxy]|g?y)(?:\$[\w./=,+]+){2,}$`)
	// hereDocument matches the beginning of a here-document, with the word that ends it.
	hereDocument = regexp.MustCompile(`<<-?[ \t]*["'\\]?([\w.-]+)`)
)

// Script follows a script while it is filled in, and checks that each value stays text.
type Script struct {
	ipxe, shell bool     // the script is for iPXE; it is for a shell, or has a part for one
	ends        []string // the lines that end its here-documents
	line        string   // the current line, joined with the lines that it continues
}

// NewScript returns the Script for a text.
func NewScript(text string) Script {
	s := Script{ipxe: strings.HasPrefix(text, "#!ipxe")}
	s.shell = !s.ipxe && strings.Contains(text, "#!/") ||
		strings.Contains("\n"+text, "\n%pre") || strings.Contains("\n"+text, "\n%post") // as in a kickstart file
	for _, m := range hereDocument.FindAllStringSubmatch(text, -1) {
		s.ends = append(s.ends, m[1])
	}
	return s
}

// Write adds the next part of the filled-in script.
func (s *Script) Write(part string) {
	for line := range strings.Lines(part) {
		s.line += line
		s.line = s.line[max(0, len(s.line)-lineMax):]
		if strings.HasSuffix(line, "\n") {
			whole, continued := strings.CutSuffix(strings.TrimRight(s.line, "\r\n"), `\`)
			if s.line = ""; continued {
				s.line = whole
			}
		}
	}
}

// Check returns an ErrNoText if value, as the next part, would be more than text. rest is the script after
// the value, and what names the value.
func (s *Script) Check(what, value, rest string) error {
	refuse := func(why string, args ...any) error {
		return fmt.Errorf("the %s %w, because %s", what, ErrNoText, fmt.Sprintf(why, args...))
	}
	// A shell replaces $IFS by a line ending, which would end a command of a second shell.
	hash := strings.HasPrefix(value, "$") && passwordHash.MatchString(value) && !strings.Contains(value, "$IFS")
	for i, c := range value {
		// iPXE knows its operators and comments only at the beginning of a word, so ds=nocloud;s=… is text.
		inWord := s.ipxe && strings.ContainsRune("&;#", c) && i > 0 && !strings.ContainsAny(value[i-1:i], " &")
		if strings.ContainsRune(syntax, c) && !inWord && !hash || unicode.IsControl(c) {
			return refuse("it contains %#q: remove that character from the value, or move it into the script",
				string(c))
		}
	}
	rest, _, _ = strings.Cut(rest[:min(len(rest), lineMax)], "\n")
	joined := s.line[max(0, len(s.line)-1):] + value + rest[:min(1, len(rest))]
	switch {
	case strings.Contains(joined, "[[") || strings.Contains(joined, "]]"):
		return refuse("GRUB and shells know `[[` and `]]` as keywords: remove one of these brackets")
	case s.ipxe && strings.HasPrefix(value, " ") && strings.TrimRight(s.line, ";&|") != s.line,
		strings.HasSuffix(value, " ") && strings.IndexAny(rest, "#;&|") == 0:
		return refuse("a space at its beginning or end would split a word of the script: remove that space")
	case s.ends != nil && slices.Contains(s.ends, strings.TrimSpace(s.line+value+rest)):
		return refuse("it would end a here-document: change the value, or that word in the script")
	case s.shell && strings.Contains(value, " ") && splitsWord(s.line):
		return refuse("a shell could run the word after its space: put quotes directly around the placeholder")
	}
	return nil
}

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
