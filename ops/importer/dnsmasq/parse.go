package dnsmasq

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"port67/internal/textfile"
	"port67/ops/importer"
)

// Sources provides the files that the main file refers to, and information about the dnsmasq host.
type Sources struct {
	Open importer.Open
	// List returns the names of the files in a folder.
	List func(dir string) ([]string, error)
	// Addrs holds the addresses of the dnsmasq host, with their prefix lengths. It is empty if the import runs
	// on another host.
	Addrs []string
	// Interfaces holds the same addresses by interface.
	Interfaces []Interface
	Site       importer.Site
	// Refusal, unless it is nil, returns an error if Open or List has refused a file that exists.
	Refusal func() error
}

// line is one setting: a key and the value after "=".
type line struct {
	importer.Place
	key   string
	value string // quoted characters are hidden; see hide
	late  bool   // the line is in a file that contains only values
}

// hidden is the start of the private-use range to which quoted characters are mapped, so that a quoted comma
// is not a separator.
const hidden = 0xe000

func hide(c byte) rune { return hidden + rune(c) }

// bare returns a value with its quoted characters restored.
func bare(s string) string {
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r >= hidden && r < hidden+256 {
			b.WriteByte(byte(r - hidden))
		} else {
			b.WriteString(s[:size]) // Bytes that are not valid UTF-8 stay as they are.
		}
		s = s[size:]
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

// read reads a file and the files that it includes. If the file contains only values, key is their key. As
// in dnsmasq, a configuration file is read only once.
func (t *translator) read(name string, src []byte, key string, depth int) error {
	if clean := path.Clean(name); key == "" {
		if t.seen[clean] {
			return nil
		}
		t.seen[clean] = true
	}
	decoded, err := textfile.Lenient(src)
	if err != nil {
		return importer.NotText(name, err)
	}
	for i, l := range strings.Split(decoded, "\n") {
		at := importer.Place{File: name, Line: i + 1, Column: 1}
		value, ok := scan(l)
		if !ok {
			return &importer.SyntaxError{File: name, Line: i + 1, Column: len(l) + 1,
				Text: `unterminated string: close the quotes`}
		}
		if value == "" {
			continue
		}
		own := line{Place: at, key: key, value: value, late: key != ""}
		if key == "" {
			k, v, _ := strings.Cut(value, "=")
			own.key, own.value = strings.TrimSpace(k), strings.TrimSpace(v)
		}
		own.Element = own.key
		if own.value != "" && isFlag(own.key) {
			t.surplus(&own, "remove the value, or remove the line to turn the setting off")
		}
		if err := t.include(&own, depth); err != nil {
			return err
		}
	}
	return nil
}

// orderLines puts the lines into the order in which dnsmasq reads them: the configuration files, the files
// with only hosts or options, and /etc/ethers.
func (t *translator) orderLines() {
	turn := func(l line) int {
		switch {
		case l.key == "ethers":
			return 2
		case l.late:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(t.lines, func(a, b line) int { return turn(a) - turn(b) })
}

// commandLine matches the start of a command line of dnsmasq, as ps or /proc shows it.
var commandLine = regexp.MustCompile(`^(\S*/)?dnsmasq[\x00\s]+-`)

// fromCommandLine returns a command line as a file with one setting per line, and any other text unchanged.
// OpenStack's Neutron passes its ranges as arguments.
func fromCommandLine(src []byte) []byte {
	if !commandLine.Match(src) {
		return src
	}
	args := strings.Fields(string(src))
	if slices.Contains(src, 0) {
		args = strings.Split(strings.TrimRight(string(src), "\x00"), "\x00")
	}
	var out []string
	for _, arg := range args[1:] {
		switch {
		case arg == "-C":
			out = append(out, "conf-file")
		case strings.HasPrefix(arg, "-"):
			out = append(out, strings.TrimPrefix(arg, "--"))
		case len(out) > 0:
			out[len(out)-1] += "=" + arg
		}
	}
	if !slices.ContainsFunc(out, func(s string) bool { return strings.HasPrefix(s, "conf-file") }) {
		out = append(out, "conf-file=/etc/dnsmasq.conf")
	}
	return []byte(strings.Join(out, "\n"))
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
		return &importer.SyntaxError{File: l.File, Line: l.Line, Column: 1,
			Text: "includes are nested too deeply: does a file include itself?"}
	}
	value := bare(l.value)
	switch l.key {
	case "conf-file", "servers-file":
		if value == "" || value == "/dev/null" {
			t.Say(l.Place, importer.Imported, "", "")
			return nil
		}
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
	for _, beside := range t.copies(l, name) {
		if err == nil {
			break
		}
		if src, err = t.from.Open(beside); err == nil {
			t.Say(l.Place, importer.Changed, name+" does not exist, so "+beside+" was read instead", "")
			name = beside
		}
	}
	if err != nil {
		t.Say(l.Place, importer.Omitted, fmt.Sprintf("%s cannot be read", name),
			t.whenMissing("copy the file next to "+path.Base(l.File)))
		return nil
	}
	t.Say(l.Place, importer.Imported, "", "")
	return t.read(name, src, key, depth+1)
}

// whenMissing returns the remedy for a missing file or folder, which is forCopies unless the files are in
// place.
func (t *translator) whenMissing(forCopies string) string {
	if t.from.Site.InPlace {
		return "restore it, or correct its name"
	}
	return forCopies
}

// copies returns the paths that a file or folder may have been copied to: next to the including file or the
// main file, either alone or with some of its parent folders. If the files are in place, only a relative
// name has other paths, because the working folder of dnsmasq is not known.
func (t *translator) copies(l *line, name string) []string {
	if t.from.Site.InPlace && path.IsAbs(name) {
		return nil
	}
	if t.from.Site.InPlace {
		return []string{path.Join(path.Dir(l.File), name), path.Join(path.Dir(t.out.File), name)}
	}
	var out []string
	for rest := strings.TrimPrefix(path.Clean(name), "/"); rest != ""; _, rest, _ = strings.Cut(rest, "/") {
		for _, file := range []string{l.File, t.out.File} {
			if p := path.Join(path.Dir(file), rest); p != l.File && p != t.out.File {
				out = append(out, p)
			}
		}
	}
	return out
}

// list returns the path and the files of a folder. If the main file is a copy, a copy of the folder takes
// precedence, because the original path may belong to another dnsmasq on this host.
func (t *translator) list(l *line, dir string) (found string, names []string, ok bool) {
	if t.from.List == nil {
		return "", nil, false
	}
	places := append(t.copies(l, dir), dir)
	if len(t.from.Addrs) > 0 || installed.MatchString(t.out.File) {
		places = slices.Insert(places, 0, dir)
	}
	for _, p := range places {
		if names, err := t.from.List(p); err == nil {
			return p, names, true
		}
	}
	return "", nil, false
}

// installed matches the paths at which systems keep the main file.
var installed = regexp.MustCompile(`^(/var|/tmp|/usr/local)?/etc/`)

// debianFolder is the folder that Debian's dnsmasq service reads even if no line refers to it.
const debianFolder = "dnsmasq.d"

// readDebianFolder reads the files of debianFolder that no line includes. Debian's service reads them before
// the main file. If a line selects files of that folder, the others are read only on Debian.
func (t *translator) readDebianFolder(name string) error {
	dir := path.Join(path.Dir(name), debianFolder)
	if t.from.List == nil {
		return nil
	}
	const skipped = ".dpkg-dist,.dpkg-old,.dpkg-new"
	names, _ := t.from.List(dir) // The folder is optional.
	names = slices.DeleteFunc(names, func(file string) bool {
		return t.seen[path.Join(dir, file)] || file == "README" || !wanted(file, words(skipped))
	})
	if len(names) == 0 {
		return nil
	}
	at := importer.Place{File: name, Line: 1, Column: 1, Element: debianFolder}
	named := slices.ContainsFunc(t.folders, func(f string) bool { return path.Base(f) == debianFolder })
	if beside, _ := t.from.List(path.Dir(name)); named && !slices.Contains(beside, "debian_version") {
		t.reportSkipped(at, dir, names)
		return nil
	}
	main := t.lines
	t.lines = nil
	if err := t.folder(&line{Place: at}, dir+","+skipped, "", 0); err != nil {
		return err
	}
	t.lines = append(t.lines, main...)
	t.Say(at, importer.Changed,
		"this folder is next to the main file and was also read, as Debian's service does", "")
	return nil
}

// reportSkipped reports the files of a copy of debianFolder that only Debian's service reads.
func (t *translator) reportSkipped(at importer.Place, dir string, names []string) {
	names = slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, ".rpm") })
	if len(names) > 0 && slices.Contains(t.folders, dir) && !installed.MatchString(t.out.File) {
		t.Say(at, importer.Omitted, "conf-dir skips "+path.Join(dir, slices.Min(names))+
			", but Debian's service reads that file", "include the file, or remove it from the copy")
	}
}

func (t *translator) fileOrFolder(l *line, name, key string, depth int) error {
	if _, _, ok := t.list(l, name); ok {
		return t.folder(l, name, key, depth)
	}
	return t.file(l, name, key, depth)
}

// folder reads the files of a folder in name order. If value lists suffixes that start with *, only files
// with these suffixes are read. Files with one of the other listed suffixes are skipped.
func (t *translator) folder(l *line, value, key string, depth int) error {
	parts := strings.Split(value, ",")
	dir, names, ok := t.list(l, parts[0])
	switch {
	case !ok:
		t.Say(l.Place, importer.Omitted, "the folder "+parts[0]+" cannot be read",
			t.whenMissing("copy the folder next to "+path.Base(t.out.File)+", or run the import on the dnsmasq host"))
		return nil
	case path.Clean(dir) != path.Clean(parts[0]):
		t.Say(l.Place, importer.Changed, "the folder "+dir+" was read instead of "+parts[0], "")
	default:
		t.Say(l.Place, importer.Imported, "", "")
	}
	if key == "" {
		t.folders = append(t.folders, path.Clean(dir))
	}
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
