package dnsmasq

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/text"
)

// Sources provides the files that the main file refers to, and information about the dnsmasq host.
type Sources struct {
	Open kea.Open
	// List returns the names of the files in a folder.
	List func(dir string) ([]string, error)
	// Addrs holds the addresses of the dnsmasq host, with their prefix lengths. It is empty if the import runs
	// on another host.
	Addrs []string
}

// line is one setting: a key and the value after "=".
type line struct {
	importer.Place
	key   string
	value string // quoted characters are hidden; see hide
}

// hidden is the start of the private-use range to which quoted characters are mapped, so that a quoted comma
// is not a separator.
const hidden = 0xe000

func hide(c byte) rune { return hidden + rune(c) }

// bare returns a value with its quoted characters restored.
func bare(s string) string {
	var b strings.Builder
	for _, r := range s {
		if r >= hidden && r < hidden+256 {
			b.WriteByte(byte(r - hidden))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// words splits a value at its commas.
func words(value string) []string {
	parts := strings.Split(value, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

// depthMax is the maximum nesting depth of included files.
const depthMax = 16

// read reads a file and the files that it includes. If the file contains only values, key is their key.
func (t *translator) read(name string, src []byte, key string, depth int) error {
	decoded := text.Lenient(src)
	for i, l := range strings.Split(decoded, "\n") {
		at := importer.Place{File: name, Line: i + 1, Column: 1}
		value, ok := scan(l)
		if !ok {
			return &kea.SyntaxError{File: name, Line: i + 1, Column: len(l) + 1,
				Text: `unterminated string: close the quotes`}
		}
		if value == "" {
			continue
		}
		own := line{Place: at, key: key, value: value}
		if key == "" {
			k, v, _ := strings.Cut(value, "=")
			own.key, own.value = strings.TrimSpace(k), strings.TrimSpace(v)
		}
		own.Element = own.key
		if err := t.include(&own, depth); err != nil {
			return err
		}
	}
	return nil
}

// scan returns a line without its comment and with quoted characters hidden. It returns false if a quote is
// not closed.
func scan(l string) (string, bool) {
	var b strings.Builder
	white := true
	for i := 0; i < len(l); i++ {
		switch c := l[i]; {
		case c == '"':
			for i++; i < len(l) && l[i] != '"'; i++ {
				q := l[i]
				if q == '\\' && i+1 < len(l) && strings.IndexByte(`"tnebr\`, l[i+1]) >= 0 {
					i++
					q = map[byte]byte{'t': '\t', 'n': '\n', 'b': '\b', 'r': '\r', 'e': 27, '"': '"', '\\': '\\'}[l[i]]
				}
				b.WriteRune(hide(q))
			}
			if i == len(l) {
				return "", false
			}
			white = false
		case c == '#' && white:
			return strings.TrimSpace(b.String()), true
		default:
			white = c == ' ' || c == '\t'
			b.WriteByte(c)
		}
	}
	return strings.TrimSpace(b.String()), true
}

// include stores a line, or reads the files that the line refers to.
func (t *translator) include(l *line, depth int) error {
	if depth > depthMax {
		return &kea.SyntaxError{File: l.File, Line: l.Line, Column: 1,
			Text: "includes are nested too deeply: does a file include itself?"}
	}
	value := bare(l.value)
	switch l.key {
	case "conf-file", "servers-file":
		return t.file(l, value, "", depth)
	case "dhcp-hostsfile", "dhcp-hostsdir":
		return t.fileOrFolder(l, value, "dhcp-host", depth)
	case "dhcp-optsfile", "dhcp-optsdir":
		return t.fileOrFolder(l, value, "dhcp-option", depth)
	case "read-ethers":
		return t.file(l, "/etc/ethers", "ethers", depth)
	case "conf-dir":
		return t.folder(l, value, "", depth)
	}
	t.lines = append(t.lines, *l)
	return nil
}

// file reads one file. If the file is missing, it looks next to the including file, because configurations
// are often copied without their folders.
func (t *translator) file(l *line, name, key string, depth int) error {
	src, err := t.from.Open(name)
	if beside := path.Join(path.Dir(l.File), path.Base(name)); err != nil && beside != l.File {
		if src, err = t.from.Open(beside); err == nil {
			t.Say(l.Place, importer.Changed, name+" does not exist, so "+beside+" was read instead", "")
			name = beside
		}
	}
	if err != nil {
		t.Say(l.Place, importer.Omitted, fmt.Sprintf("%s cannot be read", name),
			"copy the file next to "+path.Base(l.File))
		return nil
	}
	t.Say(l.Place, importer.Imported, "", "")
	return t.read(name, src, key, depth+1)
}

// debianFolder is the folder that Debian's dnsmasq service reads even if no line refers to it.
const debianFolder = "dnsmasq.d"

// readDebianFolder reads debianFolder, if it exists and no line includes a folder.
func (t *translator) readDebianFolder(name string) error {
	dir := path.Join(path.Dir(name), debianFolder)
	if t.folders || t.from.List == nil {
		return nil
	}
	if names, err := t.from.List(dir); err != nil || len(names) == 0 {
		return nil //nolint:nilerr // The folder is optional.
	}
	at := importer.Place{File: name, Line: 1, Column: 1, Element: debianFolder}
	if err := t.folder(&line{Place: at}, dir+",.dpkg-dist,.dpkg-old,.dpkg-new", "", 0); err != nil {
		return err
	}
	t.Say(at, importer.Changed,
		"this folder is next to the main file and was also read, as Debian's service does", "")
	return nil
}

func (t *translator) fileOrFolder(l *line, name, key string, depth int) error {
	if t.from.List != nil {
		if _, err := t.from.List(name); err == nil {
			return t.folder(l, name, key, depth)
		}
	}
	return t.file(l, name, key, depth)
}

// folder reads the files of a folder in name order. If value lists suffixes that start with *, only files
// with these suffixes are read. Files with one of the other listed suffixes are skipped.
func (t *translator) folder(l *line, value, key string, depth int) error {
	parts := strings.Split(value, ",")
	dir := parts[0]
	t.folders = t.folders || key == ""
	var names []string
	err := fmt.Errorf("folders cannot be listed")
	if t.from.List != nil {
		names, err = t.from.List(dir)
	}
	if err != nil {
		t.Say(l.Place, importer.Omitted, "the folder "+dir+" cannot be read",
			"copy the folder to this host, or run the import on the dnsmasq host")
		return nil
	}
	t.Say(l.Place, importer.Imported, "", "")
	slices.Sort(names)
	for _, name := range names {
		if !wanted(name, parts[1:]) {
			continue
		}
		src, err := t.from.Open(path.Join(dir, name))
		if err != nil {
			t.Say(l.Place, importer.Omitted, path.Join(dir, name)+" cannot be read", "")
			continue
		}
		if err := t.read(path.Join(dir, name), src, key, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// wanted reports whether dnsmasq reads a file with this name.
func wanted(name string, endings []string) bool {
	if strings.HasSuffix(name, "~") || strings.HasPrefix(name, ".") ||
		strings.HasPrefix(name, "#") && strings.HasSuffix(name, "#") {
		return false
	}
	only, found := false, false
	for _, e := range endings {
		end, star := strings.CutPrefix(strings.TrimSpace(e), "*")
		switch {
		case end == "":
		case star:
			only, found = true, found || strings.HasSuffix(name, end)
		case strings.HasSuffix(name, end):
			return false
		}
	}
	return found || !only
}
