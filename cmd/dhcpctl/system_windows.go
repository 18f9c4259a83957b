package main

import (
	"context"
	"os"
	"os/exec"

	"golang.org/x/sys/windows"
)

const defaultEditor = "notepad"

// editorCommand returns the command that opens file. editor is the path of a program, or a command line.
func editorCommand(ctx context.Context, editor, file string) (*exec.Cmd, error) {
	if path, err := exec.LookPath(editor); err == nil {
		return exec.CommandContext(ctx, path, file), nil
	}
	words, err := windows.DecomposeCommandLine(editor)
	if err != nil {
		return nil, err
	}
	return exec.CommandContext(ctx, words[0], append(words[1:], file)...), nil
}

// ownGroup gives a script its own process group, so that Ctrl-C does not reach the script. The end of its
// context kills only the script itself.
func ownGroup(script *exec.Cmd) {
	script.SysProcAttr = &windows.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// enableEscapes makes a console interpret the escape sequences of progress bars and of dhcpctl top.
func enableEscapes(f *os.File) {
	var mode uint32
	if console := windows.Handle(f.Fd()); windows.GetConsoleMode(console, &mode) == nil {
		// An old console refuses the mode, and prints the sequences.
		_ = windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	}
}
