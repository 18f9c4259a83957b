package main

import (
	"errors"
	"fmt"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"port67/internal/textfile"
	"port67/storage/configfile"
)

// nodeFileMax is the maximum size of a node file in bytes, so that a wrong path (a disk image, a log) does
// not exhaust the memory in the parser.
const nodeFileMax = 1 << 20

// parseNodeFile returns the file's only YAML document, nil for an empty file, or a problem. A panic in the
// YAML library is reported as a problem of the file.
func parseNodeFile(name string, at func(line, column int) string, octets []byte) (
	body ast.Node, problem *settingProblem,
) {
	defer func() {
		if cause := recover(); cause != nil {
			body, problem = nil, &settingProblem{Origin: name, Text: fmt.Sprintf("not valid YAML: %v", cause)}
		}
	}()
	if len(octets) > nodeFileMax {
		return nil, &settingProblem{Origin: name, Text: fmt.Sprintf("the file has %d bytes, but a node file may "+
			"have at most %d",
			len(octets), nodeFileMax)}
	}
	source, _, err := configfile.DecodeYAML(octets)
	if wrong, ok := errors.AsType[*textfile.Error](err); ok {
		return nil, &settingProblem{Origin: at(wrong.Line, wrong.Column), Text: wrong.Text}
	}
	place := func(t *token.Token) string {
		if t == nil || t.Position == nil {
			return name
		}
		return at(t.Position.Line, t.Position.Column)
	}
	tokens, unfit := configfile.Tokenize(source)
	if unfit != nil {
		return nil, &settingProblem{Origin: place(unfit.At), Text: unfit.Text}
	}
	file, err := parser.Parse(tokens, 0)
	if err != nil {
		if y, ok := errors.AsType[yaml.Error](err); ok {
			return nil, &settingProblem{Origin: place(y.GetToken()), Text: y.GetMessage()}
		}
		return nil, &settingProblem{Origin: name, Text: err.Error()}
	}
	for _, doc := range file.Docs {
		switch {
		case doc.Body == nil || doc.Body.Type() == ast.CommentType || doc.Body.Type() == ast.DirectiveType:
		case body != nil:
			return nil, &settingProblem{Origin: place(doc.Body.GetToken()), Text: "found a second YAML document, " +
				"but a node file must contain only one: remove the line --- and everything that does not belong " +
				"to this node"}
		default:
			body = doc.Body
		}
	}
	return body, nil
}
