package cli

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// This file shows the progress of long tasks on a terminal.

// Progress is a terminal line that is overwritten repeatedly, and erased at the end. A nil Progress shows
// nothing.
type Progress struct {
	to    io.Writer
	shown string
}

// NewProgress returns a line on w, or nil if w is not a terminal.
func NewProgress(w io.Writer) *Progress {
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return &Progress{to: w}
	}
	return nil
}

// Bar shows a progress bar for done out of all, with a description.
func (l *Progress) Bar(done, all int64, text string) {
	const width = 30
	part := min(done, all) * 100 / max(all, 1)
	full := int(part * width / 100)
	bar := strings.Repeat("#", full) + strings.Repeat(" ", width-full)
	l.Text(fmt.Sprintf("[%s] %3d %%  %s", bar, part, text))
}

// Text shows a text that fits on a terminal of 80 columns. An unchanged text is not written again.
func (l *Progress) Text(text string) {
	if l == nil || text == l.shown {
		return
	}
	l.shown = text
	fmt.Fprint(l.to, "\r\x1b[K", text)
}

// End erases the line, so that results can be printed in its place.
func (l *Progress) End() {
	if l != nil && l.shown != "" {
		l.Text("")
	}
}
