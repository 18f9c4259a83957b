package table6

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server"
	"port67/server/dhcp"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/test/conformance"
)

// ourConfig is Port67's configuration for the test network.
//
//go:embed network/port67.yaml
var ourConfig []byte

// core is the Server of one node, with a replicated state but without a cluster or a socket.
type core struct {
	*conformance.Ports
	server *server.Server
	id     dhcpv6.DUID
	sent   [][]byte
	to     dhcp.Dest // the destination of the last reply
}

// NewCore returns an in-process node of a two-node cluster, which owns all clients. It plays one vector at a
// time.
func NewCore() (Subject, error) {
	c, problems := configfile.Decode("port67.yaml", ourConfig)
	if len(problems) > 0 {
		return nil, fmt.Errorf("port67.yaml: %v", problems)
	}
	s, err := newCore(c)
	if err == nil {
		s.id, err = whoAreYou(s)
	}
	return s, err
}

// NewNode is like NewCore, but with configuration c. Its method Server returns nil.
func NewNode(c *config.Config) (Subject, error) { return newCore(c) }

// newCore is like NewCore, but with configuration c. It does not ask for the server's DUID, because the
// server may not serve its own link.
func newCore(c *config.Config) (*core, error) {
	ports, err := conformance.NewPorts(c, netip.MustParseAddr("10.67.0.2"))
	if err != nil {
		return nil, err
	}
	s := &core{Ports: ports}
	s.server = server.New(server.Options{
		Self: "n1", Cluster: "conformance", Reader: s, Proposer: s, Timekeeper: s, Notifier: s, Sender: s,
		Sender6: s, Observer: s, Clock: s, Logger: slog.New(slog.DiscardHandler),
	})
	return s, nil
}

// stranger0 is a client that no vector uses.
var stranger0 = [6]byte{2, 0x67, 0xfd, 0, 0, 1}

// whoAreYou returns the DUID of a server.
func whoAreYou(s Subject) (dhcpv6.DUID, error) {
	m := &Memory{Hardware: stranger0, DUID: &dhcpv6.DUIDOpaque{Type: 3, Data: stranger0[:]}, xid: 0xffffff}
	r, err := s.Hear(m.draft(dhcpv6.MessageTypeInformationRequest), true)
	if err != nil || r == nil || r.Message.Options.ServerID() == nil {
		return nil, errors.Join(errors.New("no answer to an INFORMATION-REQUEST"), err)
	}
	return r.Message.Options.ServerID(), nil
}

// Server implements Subject.
func (s *core) Server() dhcpv6.DUID { return s.id }

// Ours implements Subject.
func (s *core) Ours() bool { return true }

// Hear implements Subject. Silence needs no timeout, because nothing is sent after Serve6 has returned. Hear
// also checks that the explanation of the message matches its actual result.
func (s *core) Hear(d *Draft, _ bool) (*Reply, error) {
	in := server.Datagram{
		Payload: d.payload(), Heard: s.Wall,
		Ingress: dhcp.Ingress{
			IfIndex: 3, Interface: "eth0", Src: d.Src, Dst: d.Dst, MTU: 1500,
			Prefixes6: []netip.Prefix{netip.PrefixFrom(serverAddr, 64)},
		},
	}
	foretold := s.server.Explain6(context.Background(), in)
	s.sent, s.to = nil, dhcp.Dest{}
	o := s.server.Serve6(context.Background(), in)
	var octets []byte
	if len(s.sent) > 0 {
		octets = s.sent[0]
	}
	if foretold.Outcome != o || !bytes.Equal(foretold.Payload, octets) || foretold.To != s.to {
		return nil, fmt.Errorf("explained as %v with %x to %+v, and came as %v with %x to %+v", foretold.Outcome,
			foretold.Payload, foretold.To, o, octets, s.to)
	}
	switch len(s.sent) {
	case 0:
		return nil, nil
	case 1:
		return decode(octets, netip.AddrPortFrom(s.to.Source, serverPort), netip.AddrPortFrom(s.to.Addr, s.to.Port))
	}
	return nil, fmt.Errorf("%d replies to one message", len(s.sent))
}

// Send4 implements server.Sender4. No vector uses DHCPv4.
func (s *core) Send4(context.Context, []byte, dhcp.Dest) error {
	return errors.New("a message of DHCPv4")
}

// Send6 implements server.Sender6.
func (s *core) Send6(_ context.Context, payload []byte, to dhcp.Dest) error {
	s.sent, s.to = append(s.sent, bytes.Clone(payload)), to
	return nil
}
