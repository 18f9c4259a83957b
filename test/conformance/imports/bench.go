package imports

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/test/conformance"
	"port67/test/conformance/table6"
	"port67/test/lab"
)

// Case is a configuration of another server, with the clients to test it with.
type Case struct {
	Config string
	Files  Files // the files that Config includes
	// Server is the IPv4 address of the server's interface; 10.67.0.2/16 if it is empty. Its IPv6 address is
	// always 2001:db8:67::2/64.
	Server  string
	Clients []Client // if empty, Guess generates the clients
	// Known lists the expected differences, each with its reason. It is also an error if one does not occur.
	Known []Known
}

// Known is an expected difference. What is its title or a prefix of the title.
type Known struct{ What, Why string }

// Bench is a link with one host for the other server and one host for all clients.
type Bench struct {
	t      *testing.T
	lab    *lab.Lab
	server *lab.Host
	wire   *conformance.Wire
	wire6  *table6.Wire
}

// New creates a bench that exists until the test ends.
func New(t *testing.T) *Bench {
	t.Helper()
	l, err := lab.New(t.Context(), lab.Options{Nodes: 1, Members: -1, OwnSignals: true, IPv6: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	end, err := l.AddHost(t.Context(), "", lab.LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	// The lab's router would answer for the relay agents' addresses, which all belong to the client host.
	if _, err := l.Relay().Exec(t.Context(), "ip", "link", "set", "eth0", "down"); err != nil {
		t.Fatal(err)
	}
	b := &Bench{t: t, lab: l, server: l.Node(1).Host}
	if b.wire, err = conformance.NewWire(t.Context(), end, b.server, false); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.wire.Close() })
	if b.wire6, err = table6.OpenWire(end, b.server); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.wire6.Close() })
	return b
}

// Compare fails the test if a client gets a different reply than from the other server, unless the difference
// is known.
func (b *Bench) Compare(s *Server, c Case) {
	b.t.Helper()
	all, in, err := b.play(s, c)
	if err != nil {
		b.t.Error(err)
		return
	}
	seen := make([]bool, len(c.Known))
	for _, d := range all {
		if s.usual(&d) != "" {
			continue
		}
		i := slices.IndexFunc(c.Known, func(k Known) bool { return strings.HasPrefix(d.Title(), k.What) })
		if i < 0 {
			b.t.Error(d.String())
			continue
		}
		seen[i] = true
	}
	for i, k := range c.Known {
		if !seen[i] {
			b.t.Errorf("%s: the difference did not occur: remove it from Known", k.What)
		}
	}
	if b.t.Failed() {
		text, _ := configfile.Encode(in.Config)
		b.t.Logf("imported:\n%s\n%s", text, in.Report.Text(importer.Changed, importer.Omitted))
	}
}

// play returns all differences, and the result of the import.
func (b *Bench) play(s *Server, c Case) ([]Difference, *kea.Imported, error) {
	at, err := netip.ParsePrefix(cmp.Or(c.Server, "10.67.0.2/16"))
	if err != nil {
		return nil, nil, err
	}
	in, err := s.Import(s.File, []byte(c.Config), c.Files)
	if err != nil {
		return nil, nil, fmt.Errorf("import: %w", err)
	}
	if len(c.Clients) == 0 {
		c.Clients = Guess(c.Config, at)
	}
	p := &caseRun{Bench: b, s: s, c: c, at: at, config: in.Config, chosen: make(map[int][]netip.Prefix)}
	if err := p.connect(); err != nil {
		return nil, in, err
	}
	err = p.round(p.compare, p.compare6)
	if errors.Is(err, errSilence) {
		p.patient = true
		p.found = nil
		clear(p.chosen)
		err = p.round(p.compare, p.compare6)
	}
	if err != nil {
		return nil, in, err
	}
	if len(p.chosen) == 0 {
		return p.found, in, nil
	}
	err = p.round(p.reverse, p.reverse6)
	return p.found, in, err
}

// errSilence ends a round in which only our server has answered a client. On a busy machine their reply may
// only be late, and the servers have then chosen different addresses, so the round starts again.
var errSilence = errors.New("their server is silent")

// caseRun is the state of one running case.
type caseRun struct {
	*Bench
	s      *Server
	c      Case
	at     netip.Prefix
	config *config.Config
	node   conformance.Subject
	node6  table6.Subject
	chosen map[int][]netip.Prefix // the addresses and prefixes that their server chose, by client
	found  []Difference
	// patient is set after errSilence, so that silence counts only after a longer wait.
	patient bool
}

// connect gives the server's host its addresses, and the hardware addresses of relay agents and DHCPv6
// clients, so that no reply waits for address resolution.
func (p *caseRun) connect() error {
	lines := []string{
		"address flush dev eth0 scope global",
		fmt.Sprintf("address add %v dev eth0", p.at),
		"address add " + server6 + "/64 dev eth0 nodad",
		"route replace default dev eth0",
	}
	neighbour := func(addr string, hardware [6]byte) {
		lines = append(lines, fmt.Sprintf("neighbour replace %s lladdr %v nud permanent dev eth0", addr,
			net.HardwareAddr(hardware[:])))
	}
	neighbour(relay6, p.wire.MAC)
	for n, c := range p.c.Clients {
		if c.isIPv6() {
			neighbour(table6.LinkLocal(c.hardware(n)).String(), c.hardware(n))
		} else if c.Relay != "" {
			neighbour(c.Relay, p.wire.MAC)
		}
	}
	cmd := p.server.Command(p.t.Context(), "ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	return nil
}

// round restarts both servers, and plays the clients one after the other. In the first round their server
// chooses the address and the client requests it from ours. In the second round the roles are reversed, so
// each server must accept the other's choice.
func (p *caseRun) round(play, play6 func(n int) error) error {
	var err error
	if p.node, err = conformance.NewNode(p.config, p.at); err != nil {
		return err
	}
	if p.hasIPv6() {
		if p.node6, err = table6.NewNode(p.config); err != nil {
			return err
		}
	}
	dir, err := os.MkdirTemp(p.lab.Dir(), p.s.Package)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	running, err := p.start(dir)
	if err != nil {
		return err
	}
	defer running.Kill()
	for n, c := range p.c.Clients {
		if c.isIPv6() {
			err = play6(n)
		} else {
			err = play(n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	return nil
}

func (p *caseRun) hasIPv6() bool {
	return slices.ContainsFunc(p.c.Clients, func(c Client) bool { return c.isIPv6() })
}

// start runs their server with the case's files in dir, and returns when the server is ready.
func (p *caseRun) start(dir string) (*lab.Background, error) {
	text := p.c.Config
	if p.s.Prepare != nil {
		text = p.s.Prepare(text)
	}
	if err := errors.Join(write(dir, p.c.Files), write(dir, map[string]string{p.s.File: text})); err != nil {
		return nil, err
	}
	command := p.s.Command
	if p.hasIPv6() && p.s.Command6 != nil {
		command = p.s.Command6
	}
	running, err := p.server.StartBackground("env", append([]string{"-C", dir}, command...)...)
	if err != nil {
		return nil, err
	}
	idle := func() bool { return sleeps(running.PID()) }
	p.wire.Idle = idle
	p.wire6.Idle = idle
	for began := time.Now(); !strings.Contains(running.Output(), p.s.Ready) || !idle(); {
		pause, cancel := context.WithTimeout(p.t.Context(), 3*time.Millisecond)
		err := running.Wait(pause)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 30*time.Second {
			running.Kill()
			return nil, fmt.Errorf("%s does not start:\n%s", p.s.Name, running.Output())
		}
	}
	return running, nil
}

// sleeps reports whether all threads of a process wait for an event.
func sleeps(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // The pattern is valid.
	return !slices.ContainsFunc(threads, func(name string) bool {
		stat, _ := os.ReadFile(name) // A thread that has just ended counts as busy.
		return !bytes.Contains(stat, []byte(") S "))
	})
}
