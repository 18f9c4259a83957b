package placeholder

import (
	"errors"
	"fmt"
	"regexp"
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

// The parts of the patterns below: a closed quotation, and any text that ends outside of quotations.
const (
	quotation = `"[^"]*"|'[^']*'`
	unquoted  = `(?:[^"']|` + quotation + `)*`
)

var (
	// beforeCommand matches a line up to the name of a command.
	beforeCommand = regexp.MustCompile(`^(?:` + unquoted + `(?:;|&&|\|\|)\s)?\s*$`)
	// inAssignment matches a line up to the unquoted value of a shell variable. The next word is a command.
	inAssignment = regexp.MustCompile(`^(?:` + unquoted + `(?:[;&|(){]|\b(?:then|do|else)\s))?` +
		`(?:\s*\w+=(?:[^\s"']|` + quotation + `)*)+$`)
	// passwordHash matches a hash in the form of crypt(5). Its dollar signs can end no command or quotation.
	passwordHash = regexp.MustCompile(`^(?:\$[\w./=,+]+){3,}$`)
	// hereDocument matches the beginning of a here-document, with the word that ends it.
	hereDocument = regexp.MustCompile(`<<-?[ \t]*["'\\]?([\w.-]+)`)
)

// Script follows a script while it is filled in, and checks that each value stays text.
type Script struct {
	program, ipxe bool   // the script begins with #!, or is for iPXE
	line          string // the current line, joined with the lines that it continues
	end           string // the line that ends the current here-document, or ""
}

// NewScript returns the Script for a text.
func NewScript(text string) Script {
	return Script{program: strings.HasPrefix(text, "#!"), ipxe: strings.HasPrefix(text, "#!ipxe")}
}

// Write adds the next part of the filled-in script.
func (s *Script) Write(part string) {
	for line := range strings.Lines(part) {
		s.line += line
		s.line = s.line[max(0, len(s.line)-lineMax):]
		if !strings.HasSuffix(line, "\n") {
			return
		}
		whole, continued := strings.CutSuffix(strings.TrimRight(s.line, "\r\n"), `\`)
		if s.line = ""; continued {
			s.line = whole
		} else if strings.TrimSpace(whole) == s.end {
			s.end = ""
		} else if m := hereDocument.FindStringSubmatch(whole); m != nil && s.end == "" {
			s.end = m[1]
		}
	}
}

// Check returns an ErrNoText if value, as the next part, would be more than text. rest is the script after
// the value, and what names the value.
func (s *Script) Check(what, value, rest string) error {
	refuse := func(why string, args ...any) error {
		return fmt.Errorf("the %s %w, because %s", what, ErrNoText, fmt.Sprintf(why, args...))
	}
	for i, c := range value {
		// iPXE knows its operators and comments only at the beginning of a word, so ds=nocloud;s=… is text.
		inWord := s.ipxe && strings.ContainsRune("&;#", c) && i > 0 && !strings.ContainsAny(value[i-1:i], " &")
		if strings.ContainsRune(syntax, c) && !inWord && !passwordHash.MatchString(value) || unicode.IsControl(c) {
			return refuse("it contains %#q: remove that character from the value, or move it into the script",
				string(c))
		}
	}
	rest, _, _ = strings.Cut(rest, "\n")
	joined := s.line[max(0, len(s.line)-1):] + value + rest[:min(1, len(rest))]
	switch {
	case strings.Contains(joined, "[[") || strings.Contains(joined, "]]"):
		return refuse("GRUB and shells know `[[` and `]]` as keywords: remove one of these brackets")
	case s.ipxe && strings.HasPrefix(value, " ") && strings.TrimRight(s.line, ";&|") != s.line,
		strings.HasSuffix(value, " ") && strings.IndexAny(rest, "#;&|") == 0:
		return refuse("a space at its beginning or end would split a word of the script: remove that space")
	case s.end != "" && strings.TrimSpace(s.line+value+rest) == s.end:
		return refuse("%q would end a here-document: change the value, or that word in the script", s.end)
	case s.end != "":
	case s.program && beforeCommand.MatchString(s.line):
		return refuse("it would be the name of a command: write the command into the script")
	case !s.ipxe && strings.Contains(value, " ") && inAssignment.MatchString(s.line):
		return refuse("a shell would run the word after its space: put quotes around the placeholder")
	}
	return nil
}
