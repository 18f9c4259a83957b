package placeholder

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// language is the syntax of a script, or of a part of it.
type language uint8

const (
	unknown language = iota // the text may become a command of a shell
	ipxe
	grub
	shell
	program // another programming language, in which parentheses call functions
	data    // settings without commands, such as JSON or the answers for an installer
)

var (
	shellMagic  = regexp.MustCompile(`^#!.*\b(?:a|ba|da|k|z)?sh\b`)
	dataMagic   = regexp.MustCompile(`^\s*(?:#cloud-config|\{\s*")`)
	dataLine    = regexp.MustCompile(`^(?:d-i |%packages|rootpw |bootloader --|network --|(?i:label|append) )`)
	grubLine    = regexp.MustCompile(`^(?:menuentry|insmod|linux|linux16|linuxefi|chainloader|configfile)\s`)
	sectionLine = regexp.MustCompile(`^%(?:pre|post|onerror|traceback)\b`) // of a kickstart file
	// commandKey matches the keys after which a file of settings can have commands.
	commandKey = regexp.MustCompile(`(?i)cmd|command|exec|content|shell|\bscript|#!/`)
)

// languageOf returns the language in which a script begins. Its first line counts most, then its name, and
// then its other lines.
func languageOf(name, text string) language {
	name = strings.ToLower(name)
	extension := path.Ext(name)
	switch {
	case strings.HasPrefix(text, "#!ipxe"), strings.HasPrefix(text, "#!gpxe"):
		return ipxe
	case shellMagic.MatchString(text):
		return shell
	case strings.HasPrefix(text, "#!"), slices.Contains([]string{".py", ".ps1", ".tcl"}, extension):
		return program
	case extension == ".sh":
		return shell
	case strings.HasPrefix(path.Base(name), "grub.cfg"):
		return grub
	case dataMagic.MatchString(text), path.Base(name) == "meta-data", hasLine(text, dataLine):
		return data
	case hasLine(text, grubLine):
		return grub
	}
	return unknown
}

// hasLine reports whether a line of text, without its indentation, matches a pattern.
func hasLine(text string, pattern *regexp.Regexp) bool {
	for line := range strings.Lines(text) {
		if pattern.MatchString(strings.TrimLeft(line, " \t")) {
			return true
		}
	}
	return false
}

// after returns the language that follows a line, or the beginning of a line, in language l.
func (l language) after(line string) language {
	switch {
	case l == ipxe:
	case sectionLine.MatchString(line) && strings.Contains(line, "--interpreter") &&
		!shellMagic.MatchString("#!"+line):
		return program
	case sectionLine.MatchString(line):
		return shell
	case strings.HasPrefix(line, "%end"), l == data && !isComment(line) && commandKey.MatchString(line):
		return unknown
	}
	return l
}

func isComment(line string) bool {
	line = strings.TrimLeft(line, " \t")
	return strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "#!")
}
