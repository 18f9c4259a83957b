package conformance

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"log/slog"
	"net/netip"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/explain"
	"port67/storage/config"
	"port67/storage/configfile"
)

// ourConfig is Port67's configuration for the test network.
//
//go:embed network/port67.yaml
var ourConfig []byte

// core is the Server of one node, with a replicated state but without a cluster or a socket.
type core struct {
	*Ports
	at     netip.Prefix // the address of its interface
	server *server.Server
	rarp   *server.RARP
	sent   []*Reply
	broken error // an unreadable reply in Send4, or a wrong explanation
	octets []byte
	to     dhcp.Dest // the destination of the last reply
}

// NewCore returns an in-process node of a two-node cluster, which owns all clients. It plays one vector at a
// time.
func NewCore() (Subject, error) {
	c, problems := configfile.Decode("port67.yaml", ourConfig)
	if len(problems) > 0 {
		return nil, fmt.Errorf("port67.yaml: %v", problems)
	}
	return NewNode(c, netip.PrefixFrom(serverAddr, 16))
}

// NewNode is like NewCore, but with configuration c and the interface address at.
func NewNode(c *config.Config, at netip.Prefix) (Subject, error) {
	ports, err := NewPorts(c, at.Addr())
	s := &core{Ports: ports, at: at}
	s.server = server.New(server.Options{
		Self: "n1", Cluster: "conformance", Reader: s, Proposer: s, Timekeeper: s, Notifier: s, Sender: s,
		Observer: s, Clock: s, Logger: slog.New(slog.DiscardHandler),
	})
	s.rarp = server.NewRARP(server.RARPOptions{
		Self: "n1", Cluster: "conformance", Reader: s, Timekeeper: s, Notifier: s, Sender: s, Observer: s,
		Clock: s, Logger: slog.New(slog.DiscardHandler),
	})
	return s, err
}

// Hear implements Subject. Silence needs no timeout, because nothing is sent after Serve4 has returned.
func (s *core) Hear(d *Draft, _ *Memory, _ bool) (*Reply, error) {
	in := server.Datagram{
		Payload: d.payload(), Heard: s.Wall,
		Ingress: dhcp.Ingress{
			IfIndex: 3, Interface: "eth0", Src: d.Src, Dst: d.Dst.Addr(), Local: s.at.Addr(), MTU: 1500,
			Prefixes: []netip.Prefix{s.at},
		},
	}
	foretold := s.server.Explain4(context.Background(), in)
	s.sent, s.broken, s.octets, s.to = nil, nil, nil, dhcp.Dest{}
	outcome := s.server.Serve4(context.Background(), in)
	if s.broken == nil {
		s.broken = s.compare(foretold, outcome)
	}
	return s.reply()
}

// HearRARP implements Subject.
func (s *core) HearRARP(d *RARPDraft, _ bool) (*Reply, error) {
	s.sent, s.broken = nil, nil
	s.rarp.Serve(context.Background(), server.RARPFrame{
		Octets: d.frame(), Own: [6]byte{2, 0x67, 0xfe, 0, 0, 0xfe}, Heard: s.Wall,
		Ingress: dhcp.Ingress{
			IfIndex: 3, Interface: "eth0", Local: s.at.Addr(), MTU: 1500,
			Prefixes: []netip.Prefix{s.at},
		},
	})
	return s.reply()
}

// reply returns the reply to the last message.
func (s *core) reply() (*Reply, error) {
	switch {
	case s.broken != nil:
		return nil, s.broken
	case len(s.sent) == 0:
		return nil, nil
	case len(s.sent) > 1:
		return nil, fmt.Errorf("%d replies to one message", len(s.sent))
	}
	return s.sent[0], nil
}

// compare returns an error if the explanation of a message differs from its actual result. Every vector
// checks this in addition to its own expectations.
func (s *core) compare(x *explain.Explanation, o outcome.Outcome) error {
	if x.Outcome == o && bytes.Equal(x.Payload, s.octets) && x.To == s.to {
		return nil
	}
	return fmt.Errorf("explained as %v with %x to %+v, and came as %v with %x to %+v", x.Outcome, x.Payload,
		x.To, o, s.octets, s.to)
}

// Ours implements Subject.
func (s *core) Ours() bool { return true }

// Send4 implements server.Sender4.
func (s *core) Send4(_ context.Context, payload []byte, to dhcp.Dest) error {
	s.octets, s.to = append([]byte(nil), payload...), to
	f := Frame{
		Src: netip.AddrPortFrom(to.Source, serverPort), Dst: netip.AddrPortFrom(to.Addr, to.Port), TTL: 64,
	}
	switch to.Kind {
	case dhcp.DestRaw:
		f.EthDst = to.HW[:]
	case dhcp.DestBroadcast:
		f.EthDst = []byte{255, 255, 255, 255, 255, 255}
	case dhcp.DestRouted:
	}
	r, err := decodeReply(append([]byte(nil), payload...), f)
	if err != nil {
		s.broken = err
	}
	s.sent = append(s.sent, r)
	return nil
}

// SendRARP implements server.SenderRARP.
func (s *core) SendRARP(_ context.Context, _ int, frame []byte) error {
	r, ok := readRARP(frame)
	if !ok {
		s.broken = fmt.Errorf("no reply by RARP: % x", frame)
	}
	s.sent = append(s.sent, r)
	return nil
}
