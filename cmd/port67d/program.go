package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"port67/internal/feature"
)

// programWait is the time that the installed program has for all checks.
const programWait = 10 * time.Second

// installed is the program that the service manager would start: the file that now has the path with which
// this process was started. Neither the path nor the arguments ever come from the network.
type installed struct {
	args       []string // the command line of this process
	supervised bool
}

func installedProgram() installed { return installed{os.Args, os.Getenv("NOTIFY_SOCKET") != ""} }

// Check implements cluster.Program.
func (p installed) Check(ctx context.Context) (version string, level uint32, err error) {
	ctx, cancel := context.WithTimeout(ctx, programWait)
	defer cancel()
	out, err := p.output(ctx, "version")
	words := strings.Fields(out)
	if err != nil {
		return "", 0, err
	}
	if len(words) < 2 || words[0] != "port67d" {
		return "", 0, fmt.Errorf("%s does not print a version of port67d: install the package again", p.args[0])
	}
	out, err = p.output(ctx, "level")
	if err != nil {
		return words[1], 0, err
	}
	if _, err := fmt.Sscan(out, &level); err != nil {
		return words[1], 0, fmt.Errorf("%s does not print a feature level: install the package again", p.args[0])
	}
	verb := slices.Index(p.args, "run")
	if !p.supervised || verb < 1 {
		return words[1], level, errors.New("systemd did not start it, so it would stay down: restart it by hand")
	}
	flags := slices.DeleteFunc(slices.Concat(p.args[1:verb], p.args[verb+1:]),
		func(arg string) bool { return strings.HasPrefix(arg, "--wait") })
	_, err = p.output(ctx, append([]string{"check"}, flags...)...)
	return words[1], level, err
}

// output runs the program, and returns what it prints.
func (p installed) output(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, p.args[0], args...)
	cmd.WaitDelay = time.Second
	b, err := cmd.CombinedOutput()
	out := strings.ToValidUTF8(strings.Join(strings.Fields(string(b)), " "), "?")
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %.1000s", p.args[0], args[0], err, out)
	}
	return out, nil
}

// Restart implements cluster.Program.
func (installed) Restart() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGTERM) // A process may always signal itself.
}

// levelCommand returns the command with which a running node asks the installed program for its highest
// feature level.
func levelCommand() *cobra.Command {
	return &cobra.Command{
		Use: "level", Short: "Show the highest supported feature level", Hidden: true, Args: noArguments,
		Run: func(cmd *cobra.Command, _ []string) { fmt.Fprintln(cmd.OutOrStdout(), feature.Latest) },
	}
}
