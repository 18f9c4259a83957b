package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/cmd/port67d/node"
	"port67/internal/readtext"
	"port67/internal/textfile"
	"port67/storage/configfile"
)

// defaultNodeFile is the path of the node file if --node is not given.
const defaultNodeFile = "/etc/port67/node.yaml"

// settingProblem is one error in the settings: its origin, its key, and a text with the problem and the
// remedy.
type settingProblem struct {
	Origin string // node.yaml:4:11, PORT67_PEER_LISTEN or --peer-listen
	Key    string // peer.listen
	Text   string
}

// String returns "ORIGIN: KEY: TEXT".
func (p settingProblem) String() string {
	if p.Key == "" {
		return p.Origin + ": " + p.Text
	}
	return p.Origin + ": " + p.Key + ": " + p.Text
}

// settingProblems lists all errors in the settings, in the order in which they were found.
type settingProblems []settingProblem

// Error returns one line for each problem.
func (p settingProblems) Error() string {
	lines := make([]string, len(p))
	for i := range p {
		lines[i] = p[i].String()
	}
	return strings.Join(lines, "\n")
}

// rawValue is the unparsed value of one key, with its origin.
type rawValue struct {
	origin string
	values []string
	list   bool
}

// settingsSource lists the sources of the settings. Flags override the environment, which overrides the file.
type settingsSource struct {
	file    string // path; a missing file is an error if must is set
	must    bool
	environ []string
	flags   map[string]string // key → value, only those given
}

// load reads the settings, and validates them individually and together. The error is either settingProblems
// or an error from reading the file. load does not check the host's interfaces and addresses.
func (src settingsSource) load() (node.Settings, error) {
	words := map[string]rawValue{}
	s := defaultSettings()
	var problems settingProblems
	switch octets, err := readtext.Bytes(src.file, readtext.Small); {
	case errors.Is(err, fs.ErrNotExist) && !src.must:
		src.file += " (file not found)"
	case errors.Is(err, fs.ErrNotExist):
		return node.Settings{}, fmt.Errorf("%s: no such file: create it, or specify another "+
			"file with --node", src.file)
	case err != nil:
		return node.Settings{}, fmt.Errorf("node file: %w", err)
	default:
		s.File, problems = src.file, readNodeFile(src.file, octets, words)
		if _, at, _ := configfile.DecodeYAML(octets); at != nil { // readNodeFile has reported any error.
			s.Warning = fmt.Sprintf("%s:%d:%d: in a comment, %s", src.file, at.Line, at.Column, at.Text)
		}
	}
	problems = append(problems, unknownVariables(src.environ)...)
	for _, k := range settingKeys() {
		prefix := k.env() + "="
		for _, pair := range src.environ {
			if value, ok := strings.CutPrefix(pair, prefix); ok {
				words[k.path] = rawValue{origin: k.env(), values: k.split(value), list: k.list}
			}
		}
		if value, ok := src.flags[k.path]; ok {
			words[k.path] = rawValue{origin: k.flag(), values: k.split(value), list: k.list}
		}
	}
	for _, k := range settingKeys() {
		word, ok := words[k.path]
		if !ok {
			continue
		}
		for i, v := range word.values {
			word.values[i] = textfile.Trim(v)
		}
		if err := k.take(&s, word); err != nil {
			problems = append(problems, settingProblem{word.origin, k.path, err.Error()})
		}
	}
	if len(problems) == 0 {
		problems = checkTogether(&s, src.file, words)
	}
	if len(problems) > 0 {
		return node.Settings{}, problems
	}
	return s, nil
}

// readNodeFile adds the values in the file to words, and returns the problems: invalid YAML, unknown keys and
// values of the wrong shape. Positions start at 1.
func readNodeFile(name string, octets []byte, words map[string]rawValue) settingProblems {
	at := func(line, column int) string { return fmt.Sprintf("%s:%d:%d", name, line, column) }
	body, problem := parseNodeFile(name, at, octets)
	if problem != nil {
		return settingProblems{*problem}
	}
	r := nodeFileReader{at: at, words: words, known: map[string]settingKey{}}
	for _, k := range settingKeys() {
		r.known[k.path] = k
	}
	if body != nil {
		r.mapping("", body)
	}
	return r.problems
}

// nodeFileReader walks the tree of a YAML document.
type nodeFileReader struct {
	at       func(line, column int) string
	words    map[string]rawValue
	known    map[string]settingKey
	problems settingProblems
}

func (r *nodeFileReader) mapping(path string, n ast.Node) {
	var pairs []*ast.MappingValueNode
	switch n := n.(type) {
	case *ast.MappingNode:
		pairs = n.Values
	case *ast.MappingValueNode:
		pairs = []*ast.MappingValueNode{n}
	case *ast.CommentGroupNode:
		return
	default:
		r.wrong(n, path, "expected keys with values, as in name: n1")
		return
	}
	for _, pair := range pairs {
		key := pair.Key.GetToken().Value
		if path != "" {
			key = path + "." + key
		}
		r.value(key, pair)
	}
}

func (r *nodeFileReader) value(key string, pair *ast.MappingValueNode) {
	k, known := r.known[key]
	if !known {
		if m, ok := pair.Value.(*ast.MappingNode); ok && len(m.Values) == 0 && key == "arbiter" {
			r.wrong(pair.Key, key, "no value; set folder or command, or remove the key")
			return
		}
		if r.isGroup(key) {
			r.mapping(key, pair.Value)
			return
		}
		text := "unknown key; the known keys are " + strings.Join(slices.Sorted(maps.Keys(r.known)), ", ")
		if near := nearest(key, slices.Sorted(maps.Keys(r.known))); near != "" {
			text = "unknown key; did you mean " + near + "?"
		}
		r.wrong(pair.Key, key, text)
		return
	}
	word := rawValue{origin: r.origin(pair.Value), list: k.list}
	switch v := pair.Value.(type) {
	case *ast.SequenceNode:
		if !k.list {
			r.wrong(v, key, "expected one value, found a list: write it as in "+k.example)
			return
		}
		for _, item := range v.Values {
			word.values = append(word.values, scalar(item))
		}
	case *ast.MappingNode, *ast.MappingValueNode:
		r.wrong(pair.Key, key, "expected a value, found keys: write one as in "+k.example)
		return
	case *ast.NullNode:
		r.wrong(pair.Key, key, "no value; remove the key to get its default")
		return
	default:
		word.values = []string{scalar(v)}
	}
	r.words[key] = word
}

// isGroup reports whether key is a mapping that contains known keys.
func (r *nodeFileReader) isGroup(key string) bool {
	for known := range r.known {
		if strings.HasPrefix(known, key+".") {
			return true
		}
	}
	return false
}

func (r *nodeFileReader) origin(n ast.Node) string {
	p := n.GetToken().Position
	return r.at(p.Line, p.Column)
}

func (r *nodeFileReader) wrong(n ast.Node, key, text string) {
	r.problems = append(r.problems, settingProblem{r.origin(n), key, text})
}

// scalar returns the text of a value without its quotes and comments.
func scalar(n ast.Node) string {
	if s, ok := configfile.ScalarText(n); ok {
		return s
	}
	return n.GetToken().Value
}
