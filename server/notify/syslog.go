package notify

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/reflect/protoreflect"

	"port67/internal/apijson"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

const (
	// facility is that of system daemons, and the next three are severities (RFC 5424 §6.2.1).
	facility = 3
	warning  = 4
	notice   = 5
	informal = 6
	// established is the state of a TCP connection that neither side has closed.
	established = 1
	// tcpCheck is between two looks whether the receiver has everything.
	tcpCheck = 2 * time.Millisecond
	// judgeMax is how long a server may take to dislike the certificate of this node.
	judgeMax = time.Second
	// udpMax is how long the same UDP socket is used: its server may move, and its name lead elsewhere.
	udpMax = time.Minute
	// messageMax is what servers take for one message unless told otherwise. rsyslog takes the rest for another.
	messageMax = 8192
)

// syslog sends events by RFC 5424: over UDP one in a datagram (RFC 5426), over TCP and TLS with their length
// before them (RFC 6587 §3.4.1, RFC 5425 §4.3).
//
// Syslog has no answers. What a server gets in the moment in which it closes its connection would be lost. So
// events count as sent when the server's machine has confirmed all octets and the connection still stands.
type syslog struct {
	target  config.Target
	address string
	trust   *tls.Config
	from    Origin
	conn    net.Conn
	since   time.Time    // of conn
	tcp     *net.TCPConn // below conn; nil for UDP
	ended   chan error   // why the server has ended conn; nil for UDP
}

func (s *syslog) Close() {
	if s.conn != nil {
		_ = s.conn.Close() // There is nothing left to lose.
		s.conn, s.tcp = nil, nil
	}
}

// Send writes events, and waits until the server's machine has them.
func (s *syslog) Send(ctx context.Context, events []*adminv1.Event) error {
	ctx, cancel := context.WithTimeout(ctx, sendMax)
	defer cancel()
	err := s.send(ctx, events)
	if err != nil {
		s.Close()
		return explain(err, s.address)
	}
	return nil
}

func (s *syslog) send(ctx context.Context, events []*adminv1.Event) error {
	if s.conn != nil && !s.stands() {
		s.Close()
	}
	if s.conn == nil {
		if err := s.connect(ctx); err != nil {
			return err
		}
	}
	deadline, _ := ctx.Deadline()
	if err := s.conn.SetWriteDeadline(deadline); err != nil {
		return err
	}
	var frames []byte
	for _, e := range events {
		m := Message(e, s.from)
		if s.tcp != nil {
			frames = append(append(strconv.AppendInt(frames, int64(len(m)), 10), ' '), m...)
			continue
		}
		if _, err := s.conn.Write(m); err != nil {
			return err
		}
	}
	if s.tcp == nil {
		return nil
	}
	if _, err := s.conn.Write(frames); err != nil {
		return err
	}
	if err := confirmed(ctx, s.tcp); err != nil {
		return err
	}
	return s.over()
}

// stands says whether the connection can be used: the server may have been restarted since, or have moved.
func (s *syslog) stands() bool {
	if s.tcp == nil {
		return time.Since(s.since) < udpMax
	}
	return s.over() == nil && standing(s.tcp)
}

// over returns why the server has ended the connection; nil: it has not. It may only be asked until then.
func (s *syslog) over() error {
	select {
	case err := <-s.ended:
		return err
	default:
		return nil
	}
}

func (s *syslog) connect(ctx context.Context) error {
	network := "tcp"
	if s.target.Scheme == "udp" {
		network = "udp"
	}
	conn, err := dialer().DialContext(ctx, network, s.address)
	if err != nil {
		return err
	}
	s.conn, s.since = conn, time.Now()
	if s.tcp, _ = conn.(*net.TCPConn); s.tcp == nil {
		return nil
	}
	asked := false
	if s.target.Scheme == "tls" {
		trust := s.trust.Clone()
		trust.GetClientCertificate = func(i *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			asked = true
			return s.trust.GetClientCertificate(i)
		}
		secure := tls.Client(conn, trust)
		if err := secure.HandshakeContext(ctx); err != nil {
			return err
		}
		s.conn = secure
	}
	s.ended = make(chan error, 1)
	go listen(s.conn, s.ended)
	if !asked {
		return nil
	}
	// For this side a handshake is over before the server has looked at the certificate (RFC 8446 §4.4.4). What
	// it gets meanwhile it throws away.
	select {
	case err := <-s.ended:
		return err
	case <-time.After(judgeMax):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// listen waits for the end of a connection. A server says nothing else.
func listen(c net.Conn, ended chan<- error) {
	_, err := io.Copy(io.Discard, c)
	if err == nil {
		err = io.EOF
	}
	ended <- err
}

// confirmed waits until the other machine has all that was written.
func confirmed(ctx context.Context, c *net.TCPConn) error {
	tick := time.NewTicker(tcpCheck)
	defer tick.Stop()
	for {
		info, err := infoOf(c)
		switch {
		case err != nil:
			return err
		case info.State != established:
			return errors.New("the server has closed the connection: start the server, or see its log")
		case info.Unacked == 0 && info.Notsent_bytes == 0:
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

func standing(c *net.TCPConn) bool {
	info, err := infoOf(c)
	return err == nil && info.State == established
}

func infoOf(c *net.TCPConn) (info *unix.TCPInfo, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	inner := raw.Control(func(fd uintptr) {
		info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	})
	return info, errors.Join(inner, err)
}

// Message returns an event as a message for a log (RFC 5424 §6). Its text is that of people, and its
// structured data has the fields that the API has for what the event is about.
func Message(e *adminv1.Event, from Origin) []byte {
	severity := informal
	switch e.GetKind() {
	case adminv1.EventKind_EVENT_KIND_GAP:
		severity = warning
	case adminv1.EventKind_EVENT_KIND_ALARM:
		if severity = warning; e.GetAlarm().GetOver() {
			severity = notice
		}
	case adminv1.EventKind_EVENT_KIND_CONFIG, adminv1.EventKind_EVENT_KIND_NODE,
		adminv1.EventKind_EVENT_KIND_RESERVATION:
		severity = notice
	}
	kind := strings.ToLower(strings.TrimPrefix(e.GetKind().String(), "EVENT_KIND_"))
	b := fmt.Appendf(nil, "<%d>1 %s %s port67 - %s [event@32473 id=\"%s\"", facility*8+severity,
		e.GetTime().AsTime().Format(time.RFC3339), printable(from.Node), kind, escaped(e.GetId()))
	e.ProtoReflect().Range(func(fd protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if fd.Kind() == protoreflect.MessageKind && fd.Name() != "time" { // The one that the event is about.
			b = appendParams(b, v.Message())
		}
		return true
	})
	b = append(append(b, "] "...), inLine(e.GetText())...)
	return bytes.ToValidUTF8(b[:min(len(b), messageMax)], nil)
}

// appendParams appends the fields of m that say something.
func appendParams(b []byte, m protoreflect.Message) []byte {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		fd := fields.Get(i)
		if !m.Has(fd) || fd.IsList() || fd.IsMap() {
			continue
		}
		value, ok := apijson.Value(fd, m.Get(fd)).(json.RawMessage)
		if !ok {
			continue
		}
		text := string(value)
		var plain string
		if json.Unmarshal(value, &plain) == nil {
			text = plain
		}
		if fd.Kind() == protoreflect.EnumKind { // LEASE_EVENT_KIND_BOUND is bound.
			if _, word, ok := strings.Cut(text, "_KIND_"); ok {
				text = word
			}
			text = strings.ToLower(text)
		}
		b = fmt.Appendf(b, " %s=\"%s\"", fd.Name(), escaped(text))
	}
	return b
}

// escaped returns a value as it stands between quotes (RFC 5424 §6.3.3), in one line.
func escaped(s string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, `]`, `\]`).Replace(inLine(s))
}

// inLine returns s without control characters: clients choose their names, and terminals show logs.
func inLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, s)
}

// printable returns the name of a machine as the header takes it (RFC 5424 §6.2.4).
func printable(s string) string {
	s = strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' {
			return -1
		}
		return r
	}, s)
	if s == "" {
		return "-"
	}
	return s[:min(len(s), 255)]
}
