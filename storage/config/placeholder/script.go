package placeholder

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// ErrNoText is the cause if a script would not read a value as text.
var ErrNoText = errors.New("would not stay text")

// lineMax is the maximum number of bytes before and after a value that are examined.
const lineMax = 1024

var (
	// hereDocument matches the beginning of a here-document, with the word that ends it.
	hereDocument = regexp.MustCompile(`<<-?[ \t]*["'\\]?([\w.-]+)`)
	// runsText matches the commands with which a shell runs a variable, its output, or a file that it may have
	// written.
	runsText = regexp.MustCompile(`(?m)\beval\b|\$\(\(|(?:sh|\bsu)\b.*(?: -\w*c\s|<<)|\|\s*(?:ba)?sh\b|` +
		`(?:^|[\s;(])(?:ssh|sed|awk|perl|python3?) .*\$\{?\w|^\s*(?:\.|source) [^/]|>\s*\S+\.sh\b`)
	// writesFile matches a line that only stores or prints its here-document.
	writesFile = regexp.MustCompile(`^\s*(?:cat|tee)\b[^|]*$`)
)

// Script follows a script while it is filled in, and checks that each value stays text.
type Script struct {
	hasCommands bool     // the language is unknown, but the script seems to hold commands
	shellPart   bool     // the script is for a shell, or has a part for one
	evaluates   bool     // the script may run text that it has quoted
	ends        []string // the lines that end its here-documents

	language language
	quoting  quoting
	carried  bool   // the current line has begun inside a quotation
	until    string // the line that ends the current here-document
	stored   bool   // the current here-document is a file, and no script
	line     string // the current line, joined with the lines that it continues
	own      string // line with an x in the place of each value
}

// NewScript returns the Script for a text with a file name.
func NewScript(name, text string) Script {
	s := Script{language: languageOf(name, text)}
	if s.language == ipxe {
		return s
	}
	s.shellPart = strings.Contains(text, "#!/") || hasLine(text, sectionLine)
	s.hasCommands = s.language == unknown && commandKey.MatchString(text)
	s.evaluates = runsText.MatchString(text)
	for _, m := range hereDocument.FindAllStringSubmatch(text, -1) {
		s.ends = append(s.ends, m[1])
	}
	return s
}

// Write adds the next part of the script's own text.
func (s *Script) Write(part string) {
	for line := range strings.Lines(part) {
		s.add(line, line)
		if strings.HasSuffix(line, "\n") {
			s.endLine()
		}
	}
}

// WriteValue adds the value of a placeholder.
func (s *Script) WriteValue(value string) { s.add(value, "x") }

// add continues the current line.
func (s *Script) add(filled, own string) {
	previous := lastByte(s.own)
	for i := 0; i < len(own) && s.until == ""; i++ {
		s.quoting = s.quoting.after(previous, own[i])
		previous = own[i]
	}
	if next := s.language.after(s.own + own); next != s.language {
		s.language = next
		s.quoting = ""
	}
	s.line = tail(s.line + filled)
	s.own = tail(s.own + own)
}

// endLine begins the next line, unless a backslash continues the current line.
func (s *Script) endLine() {
	own, continued := strings.CutSuffix(strings.TrimRight(s.own, "\r\n"), `\`)
	if continued {
		s.own = own
		s.line = strings.TrimSuffix(strings.TrimRight(s.line, "\r\n"), `\`)
		return
	}
	if m := hereDocument.FindStringSubmatch(own); m != nil && s.until == "" {
		s.until = m[1]
		s.stored = writesFile.MatchString(own) && !secondShell.MatchString(own)
	} else if strings.TrimSpace(own) == s.until {
		s.until = ""
	}
	s.stored = s.stored && s.until != "" && !strings.HasPrefix(own, "#!")
	s.carried = s.quoting != ""
	s.line = ""
	s.own = ""
}

// Check returns an ErrNoText if value, as the next part, would be more than text. rest is the script after
// the value, and what names the value.
func (s *Script) Check(what, value, rest string) error {
	rest, _, _ = strings.Cut(rest[:min(len(rest), lineMax)], "\n")
	if why := s.refusal(value, strings.TrimSuffix(rest, "\r")); why != "" {
		return fmt.Errorf("the %s %w, because %s", what, ErrNoText, why)
	}
	return nil
}

// lastByte returns the last byte of a line, or the preceding line ending if the line is empty.
func lastByte(line string) byte {
	if line == "" {
		return '\n'
	}
	return line[len(line)-1]
}

func tail(line string) string { return line[max(0, len(line)-lineMax):] }
