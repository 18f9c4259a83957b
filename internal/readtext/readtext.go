// Package readtext reads a file or a stream as text, with the rules of textfile.Lenient. Every error names
// the file.
//
// This package is a shell.
package readtext

import (
	"fmt"
	"io"
	"os"

	"port67/internal/textfile"
)

// File returns the text of the named file.
func File(name string) (string, error) {
	file, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	return decode(name, file)
}

// Stream returns the text that r yields. name stands for r in errors.
func Stream(name string, r io.Reader) (string, error) {
	file, err := io.ReadAll(r)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return decode(name, file)
}

func decode(name string, file []byte) (string, error) {
	text, err := textfile.Lenient(file)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}
