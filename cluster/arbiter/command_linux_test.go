package arbiter

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func script(t *testing.T, text string) Command {
	path := filepath.Join(t.TempDir(), "arbiter")
	must(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700))
	return Command(path)
}

func TestCommand_PrintsTheValue(t *testing.T) {
	for text, want := range map[string]string{
		`echo "$#-$1-$2-$3"`:    "3-c--t",
		`printf t`:              "t",
		`printf 't\r\n'`:        "t",
		`echo note >&2; echo t`: "t",
		`true`:                  "",
	} {
		wantSwap(t, script(t, text), "c", "", "t", want)
	}
}

func TestCommand_Fails(t *testing.T) {
	for c, want := range map[Command]string{
		script(t, `echo t; echo "no route" >&2; exit 3`): "exit status 3: no route",
		script(t, `seq 100000 >&2; exit 1`):              "exit status 1: 1 2 3",
		script(t, `seq 100000`):                          "must print only the stored value",
		script(t, `seq 100000 | tr -d '\n'`):             "must print only the stored value",
		Command(t.TempDir() + "/missing"):                "no such file",
	} {
		_, err := c.Swap(t.Context(), "c", "", "t")
		if got := fmt.Sprint(err); !strings.Contains(got, want) || len(got) > 2*outputMax {
			t.Errorf("got %q, want a short error with %q", got, want)
		}
	}
}

func TestCommand_HasNoCapabilities(t *testing.T) {
	c := script(t, `grep -cE '^(Cap(Inh|Prm|Eff|Amb):.0{16}|NoNewPrivs:.1)$' /proc/self/status`)
	wantSwap(t, c, "c", "", "t", "5")
}

// The child holds a pipe open, so the pipe ends with the child.
func TestCommand_IsKilledWithItsChildren(t *testing.T) {
	c := script(t, `sleep 100 >"$0.pipe" & wait`)
	must(t, syscall.Mkfifo(string(c)+".pipe", 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, err := c.Swap(ctx, "c", "", "t")
		done <- err
	}()
	pipe, err := os.Open(string(c) + ".pipe")
	must(t, err)
	defer pipe.Close()
	cancel()
	must(t, pipe.SetDeadline(time.Now().Add(time.Minute)))
	if _, err := io.ReadAll(pipe); err != nil {
		t.Errorf("the child still runs: %v", err)
	}
	if <-done == nil {
		t.Error("got no error, want one")
	}
}
