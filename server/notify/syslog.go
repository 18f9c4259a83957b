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
	"port67/server/outbound"
	"port67/storage/config"
)

const (
	// facility is the code for system daemons. The next three constants are severities (RFC 5424 §6.2.1).
	facility      = 3
	warning       = 4
	notice        = 5
	informational = 6
	// established is the state of a TCP connection that neither side has closed.
	established = 1
	// tcpCheck is the interval for checking whether the receiver has acknowledged all data.
	tcpCheck = 2 * time.Millisecond
	// certificateWait is the time that a server gets to reject this node's certificate.
	certificateWait = time.Second
	// udpMax is the lifetime of a UDP socket. A new socket resolves the name again, in case the server has
	// moved.
	udpMax = time.Minute
	// messageMax is the default message size limit of syslog servers. rsyslog treats the excess as a new
	// message.
	messageMax = 8192
)

// syslog sends events as RFC 5424 messages: over UDP one per datagram (RFC 5426), and over TCP and TLS with a
// length prefix (RFC 6587 §3.4.1, RFC 5425 §4.3).
//
// Syslog has no acknowledgements, and data that arrives while the server closes the connection is lost.
// Therefore events count as sent when TCP has acknowledged all octets and the connection is still
// established.
//
// The start of an alarm has the severity warning, and its end has the severity notice. The host name is the
// name of the sending node; syslog-ng shows this name if it has keep-hostname(yes).
type syslog struct {
	target  config.Target
	address string
	trust   *tls.Config
	from    Origin
	conn    net.Conn
	since   time.Time    // when conn was opened
	tcp     *net.TCPConn // underlies conn; nil for UDP
	ended   chan error   // receives the reason when the server closes conn; nil for UDP
}

func (s *syslog) Close() {
	if s.conn != nil {
		_ = s.conn.Close() // No unconfirmed data counts as sent.
		s.conn, s.tcp = nil, nil
	}
}

// Send writes events and, over TCP, waits until the server's host has acknowledged them.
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

// stands reports whether the connection is still usable. The server may have restarted or moved.
func (s *syslog) stands() bool {
	if s.tcp == nil {
		return time.Since(s.since) < udpMax
	}
	return s.over() == nil && isEstablished(s.tcp)
}

// over returns the reason why the server closed the connection, or nil if it is open. The reason is returned
// only once.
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
	conn, err := outbound.Dialer().DialContext(ctx, network, s.address)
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
	// The client finishes the handshake before the server has checked the certificate (RFC 8446 §4.4.4). A
	// server that rejects the certificate discards the data that was sent in the meantime.
	select {
	case err := <-s.ended:
		return err
	case <-time.After(certificateWait):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// listen waits until the connection is closed. A syslog server sends no data.
func listen(c net.Conn, ended chan<- error) {
	_, err := io.Copy(io.Discard, c)
	if err == nil {
		err = io.EOF
	}
	ended <- err
}

// confirmed waits until the peer has acknowledged all written data.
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

func isEstablished(c *net.TCPConn) bool {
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

// Message formats an event as a syslog message (RFC 5424 §6). The text is the event's readable text, and the
// structured data contains the API fields of the event's subject.
func Message(e *adminv1.Event, from Origin) []byte {
	severity := informational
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
		if fd.Kind() == protoreflect.MessageKind && fd.Name() != "time" { // The event's subject.
			b = appendParams(b, kind, v.Message())
		}
		return true
	})
	b = append(append(b, "] "...), inLine(e.GetText())...)
	return bytes.ToValidUTF8(b[:min(len(b), messageMax)], nil)
}

// appendParams appends the populated fields of m, which is the subject of an event of the given kind.
func appendParams(b []byte, kind string, m protoreflect.Message) []byte {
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
		if fd.Kind() == protoreflect.EnumKind { // LEASE_EVENT_KIND_BOUND becomes bound.
			if _, word, ok := strings.Cut(text, "_KIND_"); ok {
				text = word
			}
			text = strings.ToLower(text)
		}
		name := string(fd.Name())
		if name == "id" { // The event's own ID has that name.
			name = kind + "_id"
		}
		b = fmt.Appendf(b, " %s=\"%s\"", name, escaped(text))
	}
	return b
}

// escaped returns a value escaped for use between quotes (RFC 5424 §6.3.3), on one line.
func escaped(s string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, `]`, `\]`).Replace(inLine(s))
}

// inLine replaces control characters with spaces, because clients choose their own names and logs are read on
// terminals.
func inLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, s)
}

// printable returns a host name in the form that the header allows (RFC 5424 §6.2.4).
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
