package importer

import (
	"errors"
	"fmt"

	"port67/internal/textfile"
)

// File is the content of a file, with its name for the report.
type File struct {
	Name string
	Text []byte
}

// Open returns the content of an included file, like os.ReadFile.
type Open func(name string) ([]byte, error)

// SyntaxError is the error for input that is not a configuration or a lease file of the old server.
type SyntaxError struct {
	File         string
	Line, Column int
	Text         string // the problem and the remedy
}

// Error returns the position and the text.
func (e *SyntaxError) Error() string {
	if e.Line == 0 {
		return e.File + ": " + e.Text
	}
	return fmt.Sprintf("%s:%d:%d: %s", e.File, e.Line, e.Column, e.Text)
}

// NotText returns an error of package textfile as a *SyntaxError in the named file. It returns other errors
// unchanged.
func NotText(file string, err error) error {
	if wrong, ok := errors.AsType[*textfile.Error](err); ok {
		return &SyntaxError{File: file, Line: wrong.Line, Column: wrong.Column, Text: wrong.Text}
	}
	return err
}
