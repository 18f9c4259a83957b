package conformance

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"port67/test/lab"
)

//go:embed network/kea.json network/dhcpd.conf network/dnsmasq.conf
var theirConfigs embed.FS

// Peer is another DHCP server, as packaged by Debian.
type Peer struct {
	Name, Package, Program string
	// Config is the name of its configuration in the folder network of Configs.
	Configs embed.FS
	Config  string
	// Args returns the arguments that run the server in the foreground, with a configuration and a folder for
	// its files.
	Args func(config, dir string) []string
}

// Peers returns the servers that Port67 is compared with.
func Peers() []Peer {
	return []Peer{
		{
			Name: "Kea", Package: "kea-dhcp4-server", Program: "kea-dhcp4", Configs: theirConfigs,
			Config: "kea.json", Args: KeaArgs,
		},
		{
			Name: "ISC dhcpd", Package: "isc-dhcp-server", Program: "dhcpd", Configs: theirConfigs,
			Config: "dhcpd.conf",
			Args:   func(config, dir string) []string { return DhcpdArgs("-4", config, dir) },
		},
		{
			Name: "dnsmasq", Package: "dnsmasq-base", Program: "dnsmasq", Configs: theirConfigs,
			Config: "dnsmasq.conf", Args: DnsmasqArgs,
		},
	}
}

// KeaArgs returns the arguments of Kea's servers.
func KeaArgs(config, _ string) []string { return []string{"-c", config} }

// DhcpdArgs returns the arguments of ISC dhcpd for a protocol, -4 or -6.
func DhcpdArgs(protocol, config, dir string) []string {
	return []string{
		protocol, "-f", "-d", "--no-pid", "-cf", config, "-lf", filepath.Join(dir, "leases"), "eth0",
	}
}

// DnsmasqArgs returns the arguments of dnsmasq.
func DnsmasqArgs(config, dir string) []string {
	return []string{
		"--keep-in-foreground", "--conf-file=" + config, "--user=root", "--log-facility=-",
		"--dhcp-leasefile=" + filepath.Join(dir, "leases"), "--pid-file=" + filepath.Join(dir, "pid"),
	}
}

// Installed reports whether the program is installed.
func (p *Peer) Installed() bool {
	_, err := exec.LookPath(p.Program)
	return err == nil
}

// Version returns the version of the package that is installed.
func (p *Peer) Version(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "dpkg-query", "-W", "-f", "${Version}", p.Package).Output()
	return strings.TrimSpace(string(out)), err
}

// Start runs the peer on a host, with a new folder below dir for its files.
func (p *Peer) Start(at *lab.Host, dir string) (*lab.Background, error) {
	dir, err := os.MkdirTemp(dir, p.Package)
	if err != nil {
		return nil, err
	}
	text, err := p.Configs.ReadFile("network/" + p.Config)
	if err != nil {
		return nil, err
	}
	config := filepath.Join(dir, p.Config)
	if err := errors.Join(os.WriteFile(config, text, 0o600), // dhcpd requires an existing lease file.
		os.WriteFile(filepath.Join(dir, "leases"), nil, 0o600)); err != nil {
		return nil, err
	}
	// These variables set the folder for Kea's PID and lock files.
	env := []string{"KEA_PIDFILE_DIR=" + dir, "KEA_LOCKFILE_DIR=" + dir, p.Program}
	return at.StartBackground("env", append(env, p.Args(config, dir)...)...)
}

// Compare starts each peer in turn on a host, with its files under dir, and calls play. It returns the
// results, and the names of the peers that are not installed.
func Compare(ctx context.Context, peers []Peer, at *lab.Host, dir string, play func() ([]Verdict, error),
) (columns []Column, missing []string, err error) {
	for _, p := range peers {
		if !p.Installed() {
			missing = append(missing, p.Name)
			continue
		}
		version, err := p.Version(ctx)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", p.Package, err)
		}
		running, err := p.Start(at, dir)
		if err != nil {
			return nil, nil, err
		}
		verdicts, err := play()
		running.Kill()
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w; it wrote\n%s", p.Name, err, running.Output())
		}
		columns = append(columns, Column{Name: p.Name, Version: version, Verdicts: verdicts})
	}
	return columns, missing, nil
}

// WaitAnswers waits until the server answers a client that no vector uses.
func (w *Wire) WaitAnswers(ctx context.Context) error {
	hardware := [6]byte{2, 0x67, 0xfd, 0, 0, 1}
	return lab.Poll(ctx, "an OFFER", 20*time.Second, func(context.Context) error {
		d := NewDraft(typeDiscover, hardware)
		d.XID = 0x66000000
		if r, err := w.Hear(d, nil, true); err != nil || r == nil {
			return errors.Join(errors.New("silence"), err)
		}
		return nil
	})
}
