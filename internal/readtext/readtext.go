// Package readtext reads the files that users name, each with a limit, so that a device, a wrong file or a
// stream without an end cannot exhaust the memory. Every error names the file. set.go reads a configuration
// together with the files that it includes.
//
// This package is a shell.
package readtext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"port67/internal/textfile"
)

// Limit is the maximum size of a file in bytes.
type Limit int64

// The limits.
const (
	// Small is for keys, certificates, tokens and the settings of a program.
	Small Limit = 4 << 20
	// Document is for our configuration and for tables. It admits the longest configuration in UTF-16.
	Document Limit = 64 << 20
	// Foreign is for the configuration of another server, with all files that it includes.
	Foreign Limit = 256 << 20
	// Records is for files to which programs append, such as lease files and audit trails.
	Records Limit = 8 << 30

	// lineMax is the maximum length of a line. It ends the reading of a large file that is not text.
	lineMax Limit = 64 << 20
	// keptMax is the limit for a stream that is kept in memory, because its size is not known in advance.
	keptMax Limit = 256 << 20
	// partLen is the size of the parts in which a stream is kept until it has ended.
	partLen = 64 << 10
)

// String returns the limit with its unit.
func (l Limit) String() string {
	if l >= 1<<30 {
		return fmt.Sprintf("%d GiB", l>>30)
	}
	return fmt.Sprintf("%d MiB", l>>20)
}

// RefusedError is the error for a file that exists, but is too large or of the wrong type.
type RefusedError struct {
	Name string
	Text string // the problem and the remedy
}

// Error returns the name and the text.
func (e *RefusedError) Error() string { return e.Name + ": " + e.Text }

// Reader reads a file or a stream. Beyond its limit, it returns a *RefusedError.
type Reader struct {
	name  string
	from  io.Reader
	limit Limit
	file  *os.File    // nil unless Open has made the Reader
	info  fs.FileInfo // of file, from before the first read
	read  int64
	line  int64 // the number of bytes since the last line end
	err   error
}

// Open opens a file that a user has named, which may be a pipe. It refuses a file whose size is known to be
// beyond the limit.
func Open(name string, limit Limit) (*Reader, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	r := &Reader{name: name, from: f, limit: limit, file: f}
	r.info, err = f.Stat()
	if err == nil && r.isRegular() && r.info.Size() > int64(limit) {
		err = r.errTooLarge()
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return r, nil
}

// Close closes the file.
func (r *Reader) Close() error { return r.file.Close() }

func (r *Reader) isRegular() bool { return r.info != nil && r.info.Mode().IsRegular() }

func (r *Reader) errTooLarge() error {
	if r.isRegular() {
		return &RefusedError{r.name, fmt.Sprintf("the file is larger than %v: check that it is the right file",
			r.limit)}
	}
	return &RefusedError{r.name, fmt.Sprintf("the input does not end within %v: give a regular file", r.limit)}
}

// Read implements io.Reader.
func (r *Reader) Read(b []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.from.Read(b[:min(len(b), partLen)])
	r.read += int64(n)
	r.line += int64(n)
	if bytes.IndexByte(b[:n], '\n') >= 0 || bytes.IndexByte(b[:n], '\r') >= 0 {
		r.line = int64(n - 1 - bytes.LastIndexAny(b[:n], "\r\n"))
	}
	switch {
	case r.read > int64(r.limit):
		r.err = r.errTooLarge()
	case r.line > int64(lineMax):
		r.err = &RefusedError{r.name, fmt.Sprintf("a line does not end within %v: give a text file", lineMax)}
	default:
		return n, err
	}
	return 0, r.err
}

// all returns the whole content.
func (r *Reader) all() ([]byte, error) {
	if !r.isRegular() {
		return r.allOfStream()
	}
	var b bytes.Buffer
	// The rest of a large file gets its memory only after the start has proved to have lines.
	for _, upTo := range []Limit{lineMax + 1, r.limit + 1} {
		b.Grow(max(int(min(r.info.Size(), int64(upTo)))-b.Len(), 0) + bytes.MinRead)
		if _, err := b.ReadFrom(io.LimitReader(r, int64(upTo)-r.read)); err != nil {
			return nil, err
		}
	}
	return b.Bytes(), nil
}

func (r *Reader) allOfStream() ([]byte, error) {
	r.limit = min(r.limit, keptMax)
	var parts [][]byte
	for {
		part := bytes.NewBuffer(make([]byte, 0, partLen+bytes.MinRead))
		_, err := io.CopyN(part, r, partLen)
		parts = append(parts, part.Bytes())
		if errors.Is(err, io.EOF) {
			return bytes.Join(parts, nil), nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// Bytes returns the content of a file that a user has named, which may be a pipe.
func Bytes(name string, limit Limit) ([]byte, error) {
	r, err := Open(name, limit)
	if err != nil {
		return nil, err
	}
	defer r.Close() // The file is only read.
	return r.all()
}

// StreamBytes returns what from yields. name stands for from in errors.
func StreamBytes(name string, from io.Reader, limit Limit) ([]byte, error) {
	r := &Reader{name: name, from: from, limit: limit}
	b, err := r.all()
	if err != nil && r.err == nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return b, err
}

// File returns the text of a Small file, with the rules of textfile.Lenient.
func File(name string) (string, error) {
	file, err := Bytes(name, Small)
	if err != nil {
		return "", err
	}
	return decode(name, file)
}

// Stream is File for what from yields. name stands for from in errors.
func Stream(name string, from io.Reader) (string, error) {
	file, err := StreamBytes(name, from, Small)
	if err != nil {
		return "", err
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

// CheckStored returns a *RefusedError if name is a pipe or a device, because opening or reading such a file
// may never end. The null device counts as an empty file.
func CheckStored(name string) error {
	info, err := os.Stat(name)
	if err != nil || info.Mode()&(fs.ModeNamedPipe|fs.ModeDevice) == 0 {
		return nil //nolint:nilerr // Opening the file reports the error.
	}
	if info.Mode()&fs.ModeNamedPipe != 0 {
		return &RefusedError{name, "this is a pipe: remove it, or replace it with a regular file"}
	}
	if null, err := os.Stat(os.DevNull); err == nil && os.SameFile(info, null) {
		return nil
	}
	return &RefusedError{name, "this is a device: remove the reference to it, or name a regular file"}
}
