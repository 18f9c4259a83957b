//go:build !windows

package main

import (
	"context"
	"os"
	"os/exec"
)

const defaultEditor = "vi"

// editorCommand returns the command that opens file. As in git, editor is a command line of the shell. The
// shell survives Ctrl-C, which is meant for the editor.
func editorCommand(ctx context.Context, editor, file string) (*exec.Cmd, error) {
	return exec.CommandContext(ctx, "/bin/sh", "-c", "trap : INT; "+editor+` "$@"`, "sh", file), nil
}

// enableEscapes does nothing, because these terminals always interpret escape sequences.
func enableEscapes(*os.File) {}
