package imports

import (
	"os"
	"path/filepath"
	"regexp"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/server/dhcp/classify"
)

// Server is another DHCP server whose configuration we import.
type Server struct {
	Name    string
	File    string // the name of its configuration file
	Ready   string // the text that it prints when it is ready
	Package string // its Debian package
	// Command starts the server in the foreground, in the folder with its configuration.
	Command []string
	// Command6 replaces Command for a case with DHCPv6 clients. It is nil if Command serves both protocols.
	Command6 []string
	// Prepare adapts the configuration for a fast test. It is nil if no change is needed.
	Prepare func(text string) string
	Import  func(name string, src []byte, files Files) (*kea.Imported, error)
	// Usual lists the intended differences that occur with any configuration.
	Usual []Usual
	// Without returns a file without the statements that begin at these offsets. Judge needs it.
	Without func(text string, offsets []int) string
	// Explains, if set, reports whether an entry of the report announces exactly this difference. It is for
	// statements that Without cannot remove.
	Explains func(e importer.Entry, d *Difference) bool
	// Partial, if set, reports whether an entry concerns only one value of its statement. Judge then keeps the
	// statement, so only Explains can excuse a difference.
	Partial func(e importer.Entry) bool
}

// usual returns the reason for an intended difference, or "".
func (s *Server) usual(d *Difference) string {
	for _, u := range s.Usual {
		if u.Fits(d) {
			return u.Why
		}
	}
	return ""
}

// Files holds the texts of files, by their relative paths.
type Files map[string]string

// Open implements importer.Open.
func (f Files) Open(name string) ([]byte, error) {
	if text, ok := f[filepath.Clean(name)]; ok {
		return []byte(text), nil
	}
	return nil, os.ErrNotExist
}

// List returns the names of the files in a folder.
func (f Files) List(dir string) ([]string, error) {
	var names []string
	for name := range f {
		if filepath.Dir(name) == filepath.Clean(dir) {
			names = append(names, filepath.Base(name))
		}
	}
	if names == nil {
		return nil, os.ErrNotExist
	}
	return names, nil
}

// Usual is an intended difference, with its reason.
type Usual struct {
	Why  string
	Fits func(d *Difference) bool
}

// ISC returns the Server for dhcpd.
func ISC() *Server {
	return &Server{
		Name: "dhcpd", File: "dhcpd.conf", Ready: "Server starting service.", Package: "isc-dhcp-server",
		Command: []string{
			"env", "RES_OPTIONS=timeout:1 attempts:1", "dhcpd", "-4", "-f", "-d", "--no-pid", "-cf", "dhcpd.conf",
			"-lf", "leases", "eth0"},
		Command6: []string{
			"env", "RES_OPTIONS=timeout:1 attempts:1", "dhcpd", "-6", "-f", "-d", "--no-pid", "-cf", "dhcpd.conf",
			"-lf", "leases", "eth0"},
		Without: withoutStatements,
		// Insert on the first line, so that the line numbers do not change.
		Prepare: func(text string) string {
			return "ping-check off; " + pings.ReplaceAllString(places.ReplaceAllString(text, ""), "ping-check off")
		},
		Import: func(name string, src []byte, files Files) (*kea.Imported, error) {
			return isc.Import(name, src, files.Open, classify.Accept)
		},
		Usual: usualISC(),
	}
}

// pings matches the setting that delays each OFFER of dhcpd by a second. places matches the settings that are
// specific to the file's original host.
var (
	pings  = regexp.MustCompile(`ping-check\s+(on|true)`)
	places = regexp.MustCompile(`(?m)^\s*(lease-file-name|pid-file-name|interface)\s[^;\n]*;`)
)

// Kea returns the Server for kea-dhcp4 and kea-dhcp6. To receive relayed DHCPv6 messages, a file must list
// the interfaces "eth0" and "eth0/2001:db8:67::2".
func Kea() *Server {
	return &Server{
		Name: "Kea", File: "kea.conf", Ready: "_STARTED Kea DHCPv", Package: "kea-dhcp4-server",
		Command:  []string{"env", "KEA_PIDFILE_DIR=.", "KEA_LOCKFILE_DIR=.", "kea-dhcp4", "-c", "kea.conf"},
		Command6: []string{"env", "KEA_PIDFILE_DIR=.", "KEA_LOCKFILE_DIR=.", "kea-dhcp6", "-c", "kea.conf"},
		Without:  withoutMembers,
		Import: func(name string, src []byte, files Files) (*kea.Imported, error) {
			return kea.Import(name, src, files.Open, classify.Accept)
		},
	}
}

// write writes files to a folder, and adds the empty lease file that dhcpd requires.
func write(dir string, files map[string]string) error {
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, "leases"), nil, 0o644)
}
