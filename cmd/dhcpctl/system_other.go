//go:build !windows

package main

import (
	"context"
	"os"
	"os/exec"
	"syscall"
)

const defaultEditor = "vi"

// editorCommand returns the command that opens file. As in git, editor is a command line of the shell. The
// shell survives Ctrl-C, which is meant for the editor.
func editorCommand(ctx context.Context, editor, file string) (*exec.Cmd, error) {
	return exec.CommandContext(ctx, "/bin/sh", "-c", "trap : INT; "+editor+` "$@"`, "sh", file), nil
}

// ownGroup gives a script its own process group. So Ctrl-C does not reach the script, and the end of its
// context also kills its children.
func ownGroup(script *exec.Cmd) {
	script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	script.Cancel = func() error { return syscall.Kill(-script.Process.Pid, syscall.SIGKILL) }
}

// enableEscapes does nothing, because these terminals always interpret escape sequences.
func enableEscapes(*os.File) {}
