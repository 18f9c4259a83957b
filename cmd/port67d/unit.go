package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"port67/cmd/port67d/node"
)

// unitWait is the time that systemd has to describe the unit.
const unitWait = 5 * time.Second

// serviceUnit holds the properties of port67.service, including the changes of the site.
type serviceUnit map[string]string

// installedUnit returns the unit that reads the node file of s. It returns nil if there is none, or if this
// process cannot act as another user.
func installedUnit(s *node.Settings) serviceUnit {
	if file, _ := filepath.Abs(s.File); file != defaultNodeFile || os.Geteuid() != 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), unitWait)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "systemctl", "show", "port67.service").Output() // Empty without systemd.
	u := serviceUnit{}
	for line := range strings.Lines(string(out)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		u[name] = value
	}
	if u["LoadState"] != "loaded" {
		return nil
	}
	return u
}

// runs reports whether the unit runs the node s, and has no property whose effect try does not know. A node
// with another data folder is usually started in another way.
func (u serviceUnit) runs(s *node.Settings) bool {
	unknown := u["EnvironmentFiles"] + u["BindPaths"] + u["BindReadOnlyPaths"] + u["TemporaryFileSystem"] +
		u["RootDirectory"] + u["RootImage"]
	return unknown == "" && u["DynamicUser"] != "yes" && strings.Contains(u["ExecStart"], "port67d run ;") &&
		!strings.Contains(u["Environment"], variablePrefix) &&
		!strings.Contains(u["AmbientCapabilities"], "cap_dac_") &&
		(s.Data == defaultData || u["UnitFileState"] == "enabled")
}

// try returns the reason why the service cannot use a path.
func (u serviceUnit) try(p pathUse) error {
	whole, _ := filepath.Abs(p.path) // Only the node file can be relative, and installedUnit has resolved it.
	path := filepath.Join(resolvePath(whole))
	in := func(parent, folders string) bool {
		return slices.ContainsFunc(strings.Fields(folders), func(folder string) bool {
			folder = filepath.Join(resolvePath(filepath.Join(parent, strings.TrimLeft(folder, "-+"))))
			return folder == "/" || strings.HasPrefix(path+"/", folder+"/")
		})
	}
	switch {
	case in("/run", u["RuntimeDirectory"]), in("/var/lib", u["StateDirectory"]),
		in("/var/log", u["LogsDirectory"]), in("/var/cache", u["CacheDirectory"]):
		return nil // The service gets these folders at its start.
	case u["ProtectHome"] == "yes" && in("/", "home root run/user"),
		u["PrivateTmp"] == "yes" && in("/", "tmp var/tmp"):
		return fmt.Errorf("%s: port67.service hides home folders and temporary folders: choose another path", p.path)
	case p.access == unix.W_OK && u["ProtectSystem"] == "strict" && !in("/", "dev "+u["ReadWritePaths"]):
		return fmt.Errorf("%s: read-only for port67.service: add ReadWritePaths=%[1]s to the unit, or choose "+
			"another path", p.path)
	}
	if _, err := os.Stat(p.tested()); err != nil {
		return fmt.Errorf("%w: create it, or choose another path", err)
	}
	verb, flag := "read", "-r"
	if p.access == unix.W_OK {
		verb, flag = "write", "-w"
	}
	test := exec.Command("test", flag, p.tested())
	test.SysProcAttr = &syscall.SysProcAttr{Credential: u.credential()}
	if errors.As(test.Run(), new(*exec.ExitError)) {
		return fmt.Errorf("%s: the user %s of port67.service cannot %s it: change its owner or mode, or those of "+
			"the folders above it", p.path, cmp.Or(u["User"], "root"), verb)
	}
	return nil
}

// credential returns the user and the groups of the service, or nil if one of them is unknown.
func (u serviceUnit) credential() *syscall.Credential {
	account, err := user.Lookup(u["User"])
	if err != nil {
		return nil
	}
	groups, _ := account.GroupIds() // After an error, the groups of the unit remain.
	for name := range strings.FieldsSeq(u["Group"] + " " + u["SupplementaryGroups"]) {
		group, err := user.LookupGroup(name)
		if err != nil {
			return nil
		}
		groups = append(groups, group.Gid)
	}
	number := func(id string) uint32 {
		n, _ := strconv.ParseUint(id, 10, 32) // On Linux, all IDs are numbers.
		return uint32(n)
	}
	c := &syscall.Credential{Uid: number(account.Uid), Gid: number(account.Gid)}
	for _, id := range groups {
		c.Groups = append(c.Groups, number(id))
	}
	return c
}
