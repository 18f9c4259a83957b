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
	unknown language = iota // such as the configuration of a switch
	ipxe
	grub
	shell
	program  // another programming language, in which parentheses call functions
	plain    // a menu of PXELINUX, or a kickstart file outside its sections; neither has commands
	data     // settings, such as JSON or the answers for an installer
	commands // a setting in data that holds commands or a file
)

var (
	shellMagic   = regexp.MustCompile(`^#!.*\b(?:(?:a|ba|da|k|z)?sh|busybox)\b`)
	programMagic = regexp.MustCompile(`^#! ?/`)
	dataMagic    = regexp.MustCompile(`^\s*(?:#cloud-config|\{\s*")`)
	preseedLine  = regexp.MustCompile(`^d-i\s`)
	plainLine    = regexp.MustCompile(`^(?:%packages|rootpw |bootloader --|network --|(?i:label|append) )`)
	grubLine     = regexp.MustCompile(`^(?:menuentry|insmod|linux|linux16|linuxefi|chainloader|configfile)\s`)
	sectionLine  = regexp.MustCompile(`^\s*%(?:pre|post|onerror|traceback|firstboot)\b`) // of a kickstart file
	// commandKey matches the beginning of commands in data, and topKey the beginning of the next setting.
	commandKey = regexp.MustCompile(`(?i)cmd|command|exec|contents?"?\s*:|\bscript|#!/`)
	topKey     = regexp.MustCompile(`^(?:\w+:|d-i\s)`)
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
	case programMagic.MatchString(text), slices.Contains([]string{".py", ".ps1", ".tcl"}, extension):
		return program
	case extension == ".sh":
		return shell
	case strings.HasPrefix(path.Base(name), "grub.cfg"):
		return grub
	case dataMagic.MatchString(text), path.Base(name) == "meta-data", hasLine(text, preseedLine):
		return data
	case hasLine(text, plainLine):
		return plain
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
	case strings.HasPrefix(line, "%end"):
		return plain
	case l != data && l != commands, isComment(line):
	case commandKey.MatchString(line):
		return commands
	case topKey.MatchString(line):
		return data
	}
	return l
}

func isComment(line string) bool {
	line = strings.TrimLeft(line, " \t")
	return strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "#!")
}
