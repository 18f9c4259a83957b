package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"port67/cmd/port67d/node"
)

// pathUse is a file or folder that a node uses.
type pathUse struct {
	key, path string
	access    uint32 // unix.R_OK or unix.W_OK
	created   bool   // the node creates the folder if it is missing
	needed    bool   // the node does not start without it
}

// pathsOf returns the paths of s. The path of a key that is not set is empty.
func pathsOf(s *node.Settings) []pathUse {
	readyFolder, _ := filepath.Split(s.ReadyFile)
	return []pathUse{
		{key: "node file", path: s.File, access: unix.R_OK, needed: true},
		{key: "data", path: s.Data, access: unix.W_OK, created: true, needed: true},
		{key: "admin.socket", path: filepath.Dir(s.AdminSocket), access: unix.W_OK, created: true, needed: true},
		{key: "admin.tls-certificate", path: s.SiteCertificate, access: unix.R_OK},
		{key: "admin.tls-key", path: s.SiteKey, access: unix.R_OK},
		{key: "boot.folder", path: s.BootFolder, access: unix.R_OK},
		{key: "lease-log.folder", path: s.LeaseLog, access: unix.W_OK, created: true},
		{key: "ready-file", path: readyFolder, access: unix.W_OK},
		{key: "sign-in.secret-file", path: s.SignIn.SecretFile, access: unix.R_OK},
	}
}

// checkPaths returns an error if the node cannot use a path without which it does not start, and warnings for
// other paths. It tests nothing if the user of the node is unknown, as on the machine of an author.
func checkPaths(s *node.Settings) (warnings []string, err error) {
	try, certain := pathUse.tryAsSelf, true
	switch u := installedUnit(s); {
	case startedByNode():
		if _, missing := os.Stat(filepath.Join(s.Data, "node-id")); missing != nil {
			err = fmt.Errorf("data: %w: set the folder that has the data of this node", missing)
		}
	case u != nil:
		try, certain = u.try, u.runs(s)
	case !owns(s.Data):
		return nil, nil
	}
	for _, p := range pathsOf(s) {
		if p.path == "" {
			continue
		}
		switch why := try(p); {
		case why == nil:
		case !p.needed:
			warnings = append(warnings, fmt.Sprintf("%s: %v%s", p.key, why, withoutPart))
		case certain:
			err = errors.Join(err, fmt.Errorf("%s: %w", p.key, why))
		default:
			warnings = append(warnings, fmt.Sprintf("%s: %v; the service may not start", p.key, why))
		}
	}
	return warnings, err
}

// withoutPart ends a warning about an optional part.
const withoutPart = "; the node would serve DHCP without this part"

// owns reports whether a path belongs to the user of this process.
func owns(path string) bool {
	var file unix.Stat_t
	return unix.Stat(path, &file) == nil && int(file.Uid) == os.Geteuid()
}

// tryAsSelf returns the reason why this process cannot use the path.
func (p pathUse) tryAsSelf() error {
	path := p.tested()
	if path == "/run" && !startedByNode() { // A service manager creates its folders there at the start.
		return nil
	}
	if err := unix.Faccessat(unix.AT_FDCWD, path, p.access, unix.AT_EACCESS); err != nil {
		return fmt.Errorf("%s: %w: give the user and the service of the node access, or choose another path",
			p.path, err)
	}
	return nil
}

// tested returns the path whose permissions decide: for a folder that the node creates, the existing part.
func (p pathUse) tested() string {
	if !p.created {
		return p.path
	}
	existing, _ := resolvePath(p.path)
	return existing
}

// resolvePath splits an absolute path into the part that exists, without symbolic links, and the rest.
func resolvePath(path string) (existing, rest string) {
	for path = filepath.Clean(path); path != filepath.Dir(path); path = filepath.Dir(path) {
		if existing, err := filepath.EvalSymlinks(path); err == nil {
			return existing, rest
		}
		rest = filepath.Join(filepath.Base(path), rest)
	}
	return path, rest
}
