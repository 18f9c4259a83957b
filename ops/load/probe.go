package load

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Probe is a single client that reports its messages and their answers. It is on Interface, or behind Relay.
type Probe struct {
	Interface string
	Relay     Relay
	Circuit   string // the circuit ID that the relay agent adds; if empty, there is no option 82
	Hardware  [6]byte
	// Bind makes the probe accept the first offer, and then release the address.
	Bind bool
	// Wait is the time for which the probe collects the answers to each message.
	Wait time.Duration
}

// ProbeMessage is one message of the exchange of a Probe.
type ProbeMessage struct {
	After   time.Duration // the delay since the client's message; 0 for the client's own messages
	Type    dhcpv4.MessageType
	From    netip.Addr // the sender of an answer; invalid for the client's own messages
	Address netip.Addr // the assigned, requested or released address; invalid if there is none
	Options []ProbeOption
}

// ProbeOption is an option of an answer.
type ProbeOption struct {
	Code uint8
	Data []byte
}

// The errors of an incomplete exchange.
var (
	ErrNoAnswer = errors.New("no server answered")
	ErrRefused  = errors.New("the server refused the address that it had offered")
)

// exchange is the state of a running Probe.
type exchange struct {
	Probe
	sockets *sockets
	heard   chan datagram
	tell    func(ProbeMessage)
	message request
	sent    time.Time
}

// Run runs the exchange, and calls tell for each message that is sent or received.
func (p Probe) Run(ctx context.Context, tell func(ProbeMessage)) error {
	o := Options{Interface: p.Interface, NoUnicast: true}
	if p.Interface == "" {
		o.Relays = []Relay{p.Relay}
	}
	s, err := openSockets(o)
	if err != nil {
		return err
	}
	s.ownFrames = s.ifi != nil && string(s.ifi.HardwareAddr) == string(p.Hardware[:])
	ctx, cancel := context.WithCancel(ctx)
	x := &exchange{Probe: p, sockets: s, heard: make(chan datagram, 64), tell: tell}
	read := make(chan error, 1)
	go func() { read <- s.run(ctx, x.heard) }()
	x.message = request{
		kind: dhcpv4.MessageTypeDiscover, xid: rand.Uint32(), hw: p.Hardware, broadcast: p.Interface != "",
		params: []byte{1, 3, 6, 12, 15, 26, 28, 42, 43, 51, 54, 58, 59, 66, 67, 119, 121, 150},
	}
	err = x.play(ctx)
	cancel()
	return errors.Join(err, <-read)
}

// play sends a DISCOVER. If Bind is set, it accepts the first offer and then releases the address.
func (x *exchange) play(ctx context.Context) error {
	offers, err := x.say(ctx, dhcpv4.MessageTypeOffer, 0)
	switch {
	case err != nil:
		return err
	case len(offers) == 0:
		return ErrNoAnswer
	case !x.Bind:
		return nil
	}
	x.message.kind = dhcpv4.MessageTypeRequest
	x.message.server, x.message.requested = offers[0].server, offers[0].yiaddr
	answers, err := x.say(ctx, dhcpv4.MessageTypeAck, dhcpv4.MessageTypeNak)
	switch {
	case err != nil:
		return err
	case len(answers) == 0:
		return ErrNoAnswer
	case answers[0].kind == dhcpv4.MessageTypeNak:
		return ErrRefused
	}
	x.message.kind = dhcpv4.MessageTypeRelease
	x.message.requested, x.message.ciaddr = netip.Addr{}, answers[0].yiaddr
	x.message.xid++
	return x.send()
}

// send sends the current message.
func (x *exchange) send() error {
	m := &x.message
	p := outgoing{relay: -1, hw: x.Hardware, payload: m.encode(netip.Addr{}, "")}
	if x.Interface == "" {
		p.relay, p.payload = 0, m.encode(x.Relay.GIAddr, x.Circuit)
	}
	said := ProbeMessage{Type: m.kind, Address: m.requested}
	if m.ciaddr.IsValid() {
		said.Address = m.ciaddr
	}
	x.tell(said)
	x.sent = time.Now()
	return x.sockets.send(p)
}

// say sends the current message, and returns the answers of the wanted types. If last is not 0, it returns at
// the first answer. Otherwise it collects the answers of all servers for the time Wait.
func (x *exchange) say(ctx context.Context, wanted, last dhcpv4.MessageType) (answers []reply, err error) {
	if err := x.send(); err != nil {
		return nil, err
	}
	patience := time.NewTimer(x.Wait)
	defer patience.Stop()
	for last == 0 || len(answers) == 0 {
		select {
		case <-ctx.Done():
			return answers, ctx.Err()
		case <-patience.C:
			return answers, nil
		case d := <-x.heard:
			r, ok := decode(d.payload)
			if !ok || r.xid != x.message.xid || r.hw != x.Hardware {
				continue
			}
			x.tell(saidBy(d, r, time.Since(x.sent)))
			if r.kind == wanted || r.kind == last {
				answers = append(answers, r)
			}
		}
	}
	return answers, nil
}

// saidBy converts a server's answer to a Said.
func saidBy(d datagram, r reply, after time.Duration) ProbeMessage {
	said := ProbeMessage{After: after, Type: r.kind, From: d.from}
	if !r.yiaddr.IsUnspecified() {
		said.Address = r.yiaddr
	}
	for _, code := range codesIn(d.payload) {
		data, there := r.options[code]
		if there && code != dhcpv4.OptionDHCPMessageType.Code() { // The message type has its own field.
			said.Options = append(said.Options, ProbeOption{code, data})
		}
		delete(r.options, code)
	}
	return said
}

// codesIn returns the option codes of a message in their original order, because some clients depend on the
// order and the library does not keep it. Names in file and sname can produce spurious codes.
func codesIn(b []byte) (codes []uint8) {
	for _, field := range [][]byte{b[optionsAt:], b[fileAt:vendAt], b[snameAt:fileAt]} {
		walk(field, func(code uint8, _ int, _ []byte) { codes = append(codes, code) })
	}
	return codes
}
