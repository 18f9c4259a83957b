//go:build linux

package readtext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, name, text string) string {
	t.Helper()
	must(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func wantRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if _, refused := errors.AsType[*RefusedError](err); !refused || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a refusal with %q", err, want)
	}
}

func TestBytes_TheLimitIsExact(t *testing.T) {
	const limit = 1 << 20
	text := strings.Repeat("1234567\n", limit/8)
	name := write(t, filepath.Join(t.TempDir(), "file"), text)
	fromFile, errFile := Bytes(name, limit)
	fromStream, errStream := StreamBytes("-", strings.NewReader(text), limit)
	if string(fromFile) != text || string(fromStream) != text {
		t.Errorf("got %d bytes (%v) and %d bytes (%v), want %d", len(fromFile), errFile, len(fromStream), errStream, limit)
	}
	_, err := Open(write(t, name, text+"x"), limit)
	wantRefusal(t, err, "file: the file is larger than 1 MiB")
	_, err = StreamBytes("-", strings.NewReader(text+"x"), limit)
	wantRefusal(t, err, "-: the input does not end within 1 MiB")
}

func TestOpen_ALineWithoutAnEndIsRefusedLongBeforeTheLimit(t *testing.T) {
	r, err := Open("/dev/zero", Records)
	must(t, err)
	defer r.Close()
	_, err = io.Copy(io.Discard, r)
	wantRefusal(t, err, "/dev/zero: a line does not end within 64 MiB")
}

func TestSet_APipeOfTheUserCanBeReadTwice(t *testing.T) {
	from, to, err := os.Pipe()
	must(t, err)
	defer from.Close()
	_, err = to.WriteString("text")
	must(t, errors.Join(err, to.Close()))
	name := fmt.Sprint("/dev/fd/", from.Fd())
	var s Set
	named, errNamed := s.Named(name, Foreign)
	s.Reset()
	included, errIncluded := s.Include(name)
	if string(named) != "text" || string(included) != "text" {
		t.Errorf("got %q (%v) and %q (%v), want text twice", named, errNamed, included, errIncluded)
	}
}

func TestSet_IncludesAreStoredFiles(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	for name, want := range map[string]string{pipe: "this is a pipe", "/dev/zero": "this is a device"} {
		var s Set
		_, errNull := s.Include(os.DevNull)
		_, errMissing := s.Include(pipe + ".missing")
		if errNull != nil || !errors.Is(errMissing, os.ErrNotExist) || s.Refusal() != nil {
			t.Errorf("got %v, %v and %v, want only a missing file", errNull, errMissing, s.Refusal())
		}
		_, err := s.Include(name)
		wantRefusal(t, err, want)
		wantRefusal(t, s.Refusal(), want)
	}
}

func TestSet_RepetitionsMustFitTheSizeOfTheFiles(t *testing.T) {
	dir := t.TempDir()
	common := write(t, filepath.Join(dir, "common"), strings.Repeat("option\n", 600))
	includeOften := func(main string) error {
		var s Set
		defer s.Reset()
		_, err := s.Named(write(t, filepath.Join(dir, "main"), main), Foreign)
		for n := 0; n < 4000 && err == nil; n++ {
			_, err = s.Include(common)
		}
		return err
	}
	must(t, includeOften(strings.Repeat(`subnet 10.67.0.0 netmask 255.255.255.0 { include "common"; }`, 4000)))
	wantRefusal(t, includeOften(`include "a"; include "a";`), "the includes multiply")
}

func TestSet_Rewritten(t *testing.T) {
	touch := func(name string) { must(t, os.Chtimes(name, time.Time{}, time.Unix(1e9, 0))) }
	for _, c := range []struct {
		name   string
		change func()
		want   string
	}{
		{"nothing", func() {}, ""},
		{"the same text again", func() { touch("main") }, "main"},
		{"more text", func() { write(t, "main", "text and more") }, "main"},
		{"a complete file replaces it", func() { must(t, os.Rename(write(t, "new", "other"), "main")) }, ""},
		{"a further record", func() { write(t, "leases", "text and more") }, ""},
		{"fewer records", func() { write(t, "leases", "t") }, "leases"},
		{"an include", func() { touch("hosts/a") }, "hosts/a"},
		{"a folder", func() { touch("hosts") }, "hosts"},
	} {
		t.Chdir(t.TempDir())
		must(t, os.Mkdir("hosts", 0o700))
		var s Set
		main, errMain := s.Named(write(t, "main", "text"), Foreign)
		leases, errLeases := s.Named(write(t, "leases", "text"), Records)
		_, errHost := s.Include(write(t, "hosts/a", "text"))
		_, errList := s.List("hosts")
		must(t, errors.Join(errMain, errLeases, errHost, errList))
		c.change()
		if got := s.Rewritten(); got != c.want || !bytes.Equal(main, leases) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		s.Reset()
	}
}

func TestSet_OpensAnIncludeOncePerReading(t *testing.T) {
	name := write(t, filepath.Join(t.TempDir(), "common"), "first")
	var s Set
	for _, want := range []string{"first", "first"} {
		if got, err := s.Include(name); string(got) != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
		write(t, name, "second")
	}
	s.Reset()
	if got, err := s.Include(name); string(got) != "second" {
		t.Errorf("got %q, %v in the next reading, want the new content", got, err)
	}
}
