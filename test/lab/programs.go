package lab

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// programsVariable is the environment variable that names a folder in which labs share their programs. The
// first lab that needs a program builds it, so the folder must be empty at the start of a test run.
const programsVariable = "LAB_PROGRAMS"

// build builds the programs that Options does not name.
func (l *Lab) build(ctx context.Context) error {
	folder := cmp.Or(os.Getenv(programsVariable), l.dir)
	for _, p := range []struct {
		path  *string
		name  string
		flags []string
	}{{&l.opts.Daemon, "port67d", l.opts.Build}, {&l.opts.Ctl, "dhcpctl", nil}} {
		if *p.path != "" {
			continue
		}
		*p.path = filepath.Join(folder, strings.Join(p.flags, " "), p.name)
		err := createOnce(*p.path, func() error {
			l.logf("build %s", p.name)
			return buildProgram(ctx, p.name, *p.path, p.flags)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// lessCollection is the environment in which the compiler needs more memory and a quarter less time.
const lessCollection = "GOGC=400"

// linkFlags omits the DWARF data, which slow down linking and which stack traces do not need. It also gives
// new members their vote after 3 s instead of 10 s. With a shorter wait, a test would begin before the nodes
// count their contact as lasting.
const linkFlags = "-ldflags=-w -X main.voteAfter=3s"

// buildProgram builds a program of this module as a release is built, but with linkFlags and additional
// flags, which can replace linkFlags. The file at path is complete or missing, even if the build is
// interrupted.
func buildProgram(ctx context.Context, name, path string, flags []string) error {
	cgo := "CGO_ENABLED=0"
	if slices.Contains(flags, "-race") {
		cgo = "CGO_ENABLED=1" // The race detector needs a C compiler.
	}
	args := slices.Concat([]string{cgo, lessCollection, "go", "build", "-trimpath", linkFlags}, flags,
		[]string{"-o", path + ".new", "port67/cmd/" + name})
	if _, err := run(ctx, "env", args...); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// createOnce calls create unless path exists. Callers in other processes wait until create has returned.
func createOnce(path string, create func() error) error {
	return locked(path+".lock", func() error {
		if _, err := os.Stat(path); err == nil {
			return nil
		}
		return create()
	})
}

// locked calls f while it holds a lock on a folder, which it creates. The lock excludes other processes, too.
func locked(folder string, f func() error) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	lock, err := os.Open(folder)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return err
	}
	return f()
}
