package main

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"port67/cmd/port67d/node"
)

func TestReadFolder_RefusesTheFolderOfTheNewNode(t *testing.T) {
	dir := t.TempDir()
	_, _, err := readFolder(&node.Settings{Data: dir}, dir+"/", io.Discard)
	if err == nil || !strings.Contains(err.Error(), "move its content") {
		t.Errorf("%v, want the advice to move the content", err)
	}
}

func TestReadFolder_RemediesFitARestore(t *testing.T) {
	emptyFormat := t.TempDir()
	if err := errors.Join(os.Mkdir(emptyFormat+"/log", 0o700), os.WriteFile(emptyFormat+"/format", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		t.TempDir(): "specify the folder that contains the file node-id",
		emptyFormat: "recreate the missing file",
	} {
		_, _, err := readFolder(&node.Settings{Data: t.TempDir()}, dir, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	err := withRestoreRemedy("/old", &os.PathError{Op: "open", Path: "/old/lock", Err: syscall.EROFS})
	if want := "restore from the copy"; !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}
