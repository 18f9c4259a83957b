package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"port67/ops/rehearse"
	"port67/server/rehearsal"
	"port67/server/rehearsal/expectation"
)

// expectationFile is the file of rehearse --write-expectations. Without a name, its methods do nothing.
type expectationFile struct {
	name    string
	traffic *expectation.Traffic
}

// observe makes the rehearsal collect its clients. It checks the file's place first, because a capture can
// take long to play.
func (f *expectationFile) observe(o *rehearse.Options) error {
	if f.name == "" {
		return nil
	}
	if _, err := os.Lstat(f.name); err == nil {
		return fmt.Errorf("%s exists, and may have expectations that were written by hand: remove it, or choose "+
			"another name", f.name)
	}
	if _, err := os.Stat(filepath.Dir(f.name)); err != nil {
		return fmt.Errorf("%s: its folder does not exist: create the folder, or choose another name", f.name)
	}
	f.traffic = expectation.NewTraffic(o.Imported, o.Config)
	o.Observe = f.traffic.Observe
	return nil
}

// write writes the file, and tells its numbers on log.
func (f *expectationFile) write(log io.Writer, r *rehearse.Result, now time.Time) error {
	if f.name == "" {
		return nil
	}
	w, err := f.traffic.Write(&r.Tally, cmp.Or(r.Last, now))
	if err != nil {
		return err
	}
	if w.Devices+w.Kinds+w.Differences == 0 {
		return fmt.Errorf("%s was not written, because no answer or reservation is known: add --capture", f.name)
	}
	out, err := os.OpenFile(f.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = out.WriteString(w.Text)
	if err := errors.Join(err, out.Close()); err != nil {
		return err
	}
	fmt.Fprintf(log, "%s: wrote expectations for %s and %s.\n", f.name,
		rehearsal.Counted(w.Devices, "reserved device", "reserved devices"),
		rehearsal.Counted(w.Kinds, "kind of client", "kinds of client"))
	if w.Differences > 0 {
		fmt.Fprintf(log, "%s until the configuration is corrected.\n",
			rehearsal.Counted(w.Differences, "more expectation fails", "more expectations fail"))
	}
	for _, s := range r.Statements {
		w.Untested += s.Example + " is " + s.Keyword + "\n"
	}
	for line := range strings.Lines(w.Untested) {
		fmt.Fprint(log, "warning: only a rehearsal can test this difference: ", line)
	}
	if w.LeftOut > 0 {
		fmt.Fprintf(log, "%s left out, because the answer depends on more than the file can describe.\n",
			rehearsal.Counted(w.LeftOut, "client is", "clients are"))
	}
	return nil
}
