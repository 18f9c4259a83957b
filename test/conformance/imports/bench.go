package imports

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/test/conformance"
	"port67/test/lab"
)

// Case is a configuration of another server, with the clients to test it with.
type Case struct {
	Config string
	Files  map[string]string // the files that Config includes
	// Server is the address of the server's interface; 10.67.0.2/16 if it is empty.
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
	end    *lab.Host
}

// New creates a bench that exists until the test ends.
func New(t *testing.T) *Bench {
	t.Helper()
	l, err := lab.New(t.Context(), lab.Options{Nodes: 1, Members: -1, OwnSignals: true})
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
	return &Bench{t: t, lab: l, server: l.Node(1).Host, end: end}
}

// Compare fails the test if a client gets a different reply than from the other server, unless the difference
// is known.
func (b *Bench) Compare(s *Server, c Case) {
	b.t.Helper()
	all, in, err := b.Play(s, c)
	if err != nil {
		b.t.Error(err)
		return
	}
	seen := make([]bool, len(c.Known))
	for _, d := range all {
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

// Play returns all differences except the usual ones, and the result of the import.
func (b *Bench) Play(s *Server, c Case) ([]Difference, *kea.Imported, error) {
	at, err := netip.ParsePrefix(c.Server)
	if c.Server == "" {
		at, err = netip.MustParsePrefix("10.67.0.2/16"), nil
	}
	if err != nil {
		return nil, nil, err
	}
	in, err := s.Import(s.File, []byte(c.Config), func(name string) ([]byte, error) {
		if text, ok := c.Files[filepath.Clean(name)]; ok {
			return []byte(text), nil
		}
		return nil, os.ErrNotExist
	})
	if err != nil {
		return nil, nil, fmt.Errorf("import: %w", err)
	}
	if len(c.Clients) == 0 {
		c.Clients = Guess(c.Config, at)
	}
	p := &caseRun{s: s, c: c, at: at, config: in.Config}
	if err := errors.Join(b.round(p, true), b.round(p, false)); err != nil {
		return nil, in, err
	}
	return slices.DeleteFunc(p.found, func(d Difference) bool {
		return slices.ContainsFunc(s.Usual, func(u Usual) bool { return u.Fits(&d) })
	}), in, nil
}

// caseRun is the state of one running case.
type caseRun struct {
	s      *Server
	c      Case
	at     netip.Prefix
	config *config.Config
	mu     sync.Mutex // guards node and found
	node   conformance.Subject
	found  []Difference
}

// round restarts both servers and sends them the messages of all clients. In the first round their server
// chooses the address and the client requests it from ours. In the second round the roles are reversed, so
// each server must accept the other's choice.
func (b *Bench) round(p *caseRun, first bool) error {
	var err error
	if p.node, err = conformance.NewNode(p.config, p.at); err != nil {
		return err
	}
	running, err := b.start(p)
	if err != nil {
		return err
	}
	defer running.Kill()
	w, err := conformance.NewWire(b.t.Context(), b.end, b.server, false)
	if err != nil {
		return err
	}
	defer w.Close()
	errs := make([]error, len(p.c.Clients))
	turns := make(chan struct{}, 64)
	var all sync.WaitGroup
	for i := range p.c.Clients {
		turns <- struct{}{}
		all.Go(func() {
			defer func() { <-turns }()
			if first {
				errs[i] = p.compare(w, i)
			} else {
				errs[i] = p.reverse(w, i)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// start runs their server with the case's files, and returns when the server is ready.
func (b *Bench) start(p *caseRun) (*lab.Background, error) {
	ctx := b.t.Context()
	network := fmt.Sprintf("ip addr flush dev eth0 && ip addr add %s dev eth0 && "+
		"ip route replace default dev eth0", p.at)
	if _, err := b.server.Exec(ctx, "sh", "-c", network); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(b.lab.Dir(), p.s.Package)
	if err != nil {
		return nil, err
	}
	text := p.c.Config
	if p.s.Prepare != nil {
		text = p.s.Prepare(text)
	}
	if err := errors.Join(write(dir, p.c.Files), write(dir, map[string]string{p.s.File: text})); err != nil {
		return nil, err
	}
	running, err := b.server.StartBackground("env", append([]string{"-C", dir}, p.s.Command...)...)
	if err != nil {
		return nil, err
	}
	err = lab.Poll(ctx, p.s.Name+" to serve", 5*time.Second, func(context.Context) error {
		if !strings.Contains(running.Output(), p.s.Ready) {
			return errors.New("not yet")
		}
		return nil
	})
	if err != nil {
		running.Kill()
		return nil, fmt.Errorf("%w\n%s", err, running.Output())
	}
	return running, nil
}
