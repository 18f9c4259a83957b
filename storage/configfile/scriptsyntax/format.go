// Package scriptsyntax parses a boot script that is in XML, JSON or YAML (design/boot.md#templates).
//
// A library parses the filled-in script, because a list of forbidden characters would refuse values that give
// a correct file. The node compares the result with the same script filled with plain values. If that script
// is invalid too, the node has mistaken the format, and refuses nothing. The exception is a file that is
// surely YAML, because parsers disagree about rare forms. There the node still compares the comments and the
// punctuation. cloud-init's parser fails on some valid YAML, and a list of such values is never complete. So
// in its files, a value outside quotes must have a form that is known to work.
//
// A line with tens of thousands of tabs or "<" can still take seconds, during which other checks wait, but
// DHCP does not. The limits for YAML are checked when a file is read, and not in Apply, so a stored
// configuration always opens.
//
// This package is pure.
package scriptsyntax

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/token"
)

const byteOrderMark = "\ufeff"

// The errors of Parse.
var (
	ErrInvalid = errors.New("is invalid")
	ErrLimit   = errors.New("exceeds a limit")
)

// Format is a file format that a library can parse.
type Format uint8

// The formats. Other is every format that is not parsed.
const (
	Other Format = iota
	XML
	JSON
	YAML
	CloudInit // YAML that cloud-init reads
)

// String returns the name of the format.
func (f Format) String() string { return [...]string{"text", "XML", "JSON", "YAML", "YAML"}[f] }

// IsYAML reports whether the format is a dialect of YAML.
func (f Format) IsYAML() bool { return f == YAML || f == CloudInit }

// Outline holds the parts of a valid file that a value can change by accident. It is empty for XML and JSON,
// because package placeholder keeps a value inside its quotes or its element.
type Outline struct {
	Structure []token.Type // the punctuation of lists and mappings
	Hidden    []string     // comments, anchors and local tags, which are not part of any value
	Unknown   int          // the number of parts whose form cloud-init is not known to read
}

// Of returns the format that the name or the beginning of a file suggests.
func Of(name, text string) Format {
	name = strings.ToLower(path.Base(name))
	text = strings.TrimLeft(text, byteOrderMark+" \t\r\n")
	switch {
	case strings.HasPrefix(text, "#!"), strings.HasPrefix(path.Ext(name), ".htm"):
	case strings.HasPrefix(text, "<"):
		return XML
	case strings.HasPrefix(text, "#cloud-config"),
		strings.HasPrefix(text, "## template: jinja\n#cloud-config"), strings.HasPrefix(text, "autoinstall:"),
		slices.Contains([]string{"meta-data", "user-data", "vendor-data", "network-config"}, name):
		return CloudInit
	case strings.HasPrefix(text, "---"), slices.Contains([]string{".yaml", ".yml"}, path.Ext(name)):
		return YAML
	case strings.HasPrefix(text, "{"), strings.HasPrefix(text, "["):
		return JSON
	}
	return Other
}

// IsSurelyYAML reports whether a file is in YAML even if Parse refuses it. User data can also be a MIME file
// or a program, a line of dashes can begin any text, and a Jinja statement has a syntax of its own.
func IsSurelyYAML(name, text string) bool {
	if slices.Contains([]string{"user-data", "vendor-data"}, strings.ToLower(path.Base(name))) {
		name = ""
	}
	return Of(name, text).IsYAML() && !strings.HasPrefix(text, "----") && !strings.Contains(text, "{%")
}

// Parse returns the outline of a text, or an ErrInvalid or ErrLimit. Invalid YAML has an outline too. Parse
// writes out no aliases.
func (f Format) Parse(text string) (Outline, error) {
	text = strings.TrimPrefix(text, byteOrderMark)
	switch {
	case f.IsYAML():
		return f.parseYAML(text)
	case f == XML && !isXML(text), f == JSON && !json.Valid([]byte(text)):
		return Outline{}, ErrInvalid
	}
	return Outline{}, nil
}

func isXML(text string) bool {
	decoder := xml.NewDecoder(strings.NewReader(text))
	// A script is UTF-8, whichever encoding it declares.
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	for {
		if _, err := decoder.Token(); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}
