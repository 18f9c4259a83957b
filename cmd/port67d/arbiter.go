package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"port67/cluster/arbiter"
	"port67/cmd/port67d/node"
	"port67/internal/readtext"
)

// checkArbiter returns the reason why the node could not use its arbiter. It needs to know the user of
// the node. A node that checks a program before its restart does not wait for the arbiter.
func checkArbiter(ctx context.Context, s *node.Settings) error {
	if s.Arbiter() == nil || startedByNode() {
		return nil
	}
	id, _ := readtext.File(filepath.Join(s.Data, "cluster-id"))
	cluster := cmp.Or(strings.TrimSpace(id), "check") // The node may not be a member yet.
	switch {
	case installedUnit(s) != nil:
		return tryArbiterInUnit(ctx, s, cluster)
	case owns(s.Data):
		return tryArbiter(ctx, s.Arbiter(), cluster)
	}
	return errors.New("not tried, because systemd describes no port67.service and this user has no data folder")
}

// tryArbiter reads the value of a cluster and writes it again, as a running node does every minute.
func tryArbiter(ctx context.Context, a arbiter.Arbiter, cluster string) error {
	client := arbiter.NewClient(a, cluster)
	stored, _, err := client.Check(ctx)
	if err == nil && stored == "" {
		_, err = client.Swap(ctx, "", "")
	}
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w: mount the share writable and below /mnt/port67, or add ReadWritePaths= to the unit",
			err)
	}
	return err
}

// tryArbiterCommand returns the command that tryArbiterInUnit starts.
func tryArbiterCommand() *cobra.Command {
	return &cobra.Command{
		Use: "try-arbiter CLUSTER folder|command PATH", Short: "Try an arbiter", Hidden: true,
		Args: cobra.ExactArgs(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch args[1] {
			case "folder":
				return tryArbiter(cmd.Context(), arbiter.Folder(args[2]), args[0])
			case "command":
				return tryArbiter(cmd.Context(), arbiter.Command(args[2]), args[0])
			}
			return usage(fmt.Errorf("%q: must be folder or command", args[1]))
		},
	}
}

// sandboxWait is the time for a trial in a service of its own.
const sandboxWait = 15 * time.Second

// tryArbiterInUnit calls tryArbiter in a temporary service with the user and the sandbox of port67.service.
func tryArbiterInUnit(ctx context.Context, s *node.Settings, cluster string) error {
	ctx, cancel := context.WithTimeout(ctx, sandboxWait+unitWait)
	defer cancel()
	unit, err := exec.CommandContext(ctx, "systemctl", "cat", "port67.service").Output()
	if err != nil {
		return fmt.Errorf("not tried: reading the unit: %w", err)
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("not tried: %w", err)
	}
	// systemd-run needs D-Bus to pass on the output, and a small system has none.
	output, err := os.CreateTemp("/run", "port67-check-")
	if err != nil {
		return fmt.Errorf("not tried: %w", err)
	}
	defer os.Remove(output.Name())
	defer output.Close()
	args := append(sandboxOf(string(unit)), "--quiet", "--collect", "--service-type=oneshot",
		"--property=StandardError=file:"+output.Name(), "--property=TimeoutStartSec="+sandboxWait.String())
	kind := "folder"
	if s.ArbiterCommand != "" {
		kind = "command"
	}
	path := cmp.Or(s.ArbiterFolder, s.ArbiterCommand)
	for _, word := range []string{program, "try-arbiter", cluster, kind, path} {
		args = append(args, strings.ReplaceAll(word, "$", "$$"))
	}
	said, err := exec.CommandContext(ctx, "systemd-run", args...).CombinedOutput()
	if err == nil {
		return nil
	}
	if why, _ := readtext.File(output.Name()); why != "" {
		return errors.New(strings.TrimSpace(strings.TrimPrefix(why, "port67d: ")))
	}
	return fmt.Errorf("not tried: systemd-run: %w: %s", err, strings.Join(strings.Fields(string(said)), " "))
}

// sandboxOf returns the settings of a unit file that limit a process, as flags of systemd-run. The folders of
// the unit are omitted, because systemd would remove that of the running node afterwards.
func sandboxOf(unit string) (flags []string) {
	setting := regexp.MustCompile(`(?m)^[ \t]*(User|\w*Groups?|UMask|Environment\w*|\w*Capabilit\w+|\w+Paths|` +
		`NoNewPrivileges|LockPersonality|MemoryDenyWriteExecute|TemporaryFileSystem|` +
		`(?:Protect|Private|Restrict|SystemCall|IPAddress)\w+)[ \t]*=(.*)`)
	for _, m := range setting.FindAllStringSubmatch(strings.ReplaceAll(unit, "\\\n", " "), -1) {
		flags = append(flags, "--property="+m[1]+"="+strings.TrimSpace(m[2]))
	}
	return flags
}

// lacksShell reports whether s names an arbiter command on a system without a shell, such as the container
// image. root is the root folder of the system.
func lacksShell(s *node.Settings, root fs.FS) bool {
	if s.ArbiterCommand == "" {
		return false
	}
	_, err := fs.Stat(root, "bin/sh")
	return errors.Is(err, fs.ErrNotExist)
}
