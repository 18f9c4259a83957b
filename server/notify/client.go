package notify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/receiver"
)

const (
	// dialMax is how long a connection may take, sendMax how long until the receiver has answered.
	dialMax = 5 * time.Second
	sendMax = 15 * time.Second
)

// Client sends events to one receiver. It is for one goroutine.
type Client interface {
	// Send sends events, and returns when the receiver has them. Other errors than a *Trouble are those of ctx.
	Send(ctx context.Context, events []*adminv1.Event) error
	Close()
}

// Origin is from where events come.
type Origin struct {
	Node, Version string
	// Identity returns the certificate of this node, for receivers that ask for one; nil: there is none.
	Identity func() (*tls.Certificate, error)
}

// show returns the certificate for a receiver that asks for one. One that names authorities which have not
// signed it gets none: it may do without.
func (o Origin) show(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	if o.Identity != nil {
		if own, err := o.Identity(); err != nil || asked.SupportsCertificate(own) == nil {
			return own, err
		}
	}
	return &tls.Certificate{}, nil
}

// NewClient returns what speaks with r. key may be nil. The error says what the operator has to do first.
func NewClient(r *config.Receiver, key *receiver.Key, from Origin) (Client, error) {
	if key == nil {
		key = &receiver.Key{}
	}
	t, err := config.ParseTarget(r.Target())
	if err != nil {
		return nil, err
	}
	trust := &tls.Config{MinVersion: tls.VersionTLS12, GetClientCertificate: from.show}
	if len(key.Authority) > 0 {
		trust.RootCAs = x509.NewCertPool()
		trust.RootCAs.AppendCertsFromPEM(key.Authority) // It was checked; else no server is trusted.
	}
	if r.URL != "" {
		if len(key.Secrets) == 0 {
			return nil, errors.New("the receiver has no key to sign its webhooks: create one with dhcpctl " +
				"receiver key set " +
				r.Name)
		}
		return newWebhook(r, key, trust, from), nil
	}
	trust.ServerName = t.Host // With HTTP it depends: the connection may be one to a proxy.
	return &syslog{
		target: t, trust: trust, from: from, address: net.JoinHostPort(t.Host, strconv.Itoa(int(t.Port))),
	}, nil
}

// CheckAuthority says what is wrong with certificates in PEM. None is nothing wrong.
func CheckAuthority(pem []byte) error {
	if len(pem) > 0 && !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return errors.New("the file contains no certificate: use a file with -----BEGIN CERTIFICATE-----")
	}
	return nil
}

// Trouble is why a receiver did not take events.
type Trouble struct {
	Text string // for people: the cause, and what to do
	// Refused says that it did not like what it got: others may go. Gone says that it wants no events any more.
	Refused, Gone bool
	After         time.Duration // how long it wants to be left alone; 0: it did not say
}

// Error returns the text.
func (t *Trouble) Error() string { return t.Text }

// dialer opens connections to receivers, wherever their names lead, but not to where none can be.
func dialer() *net.Dialer {
	return &net.Dialer{Timeout: dialMax, Control: func(_, address string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		if why := config.WhyNoReceiver(at.Addr()); why != "" {
			return errors.New(why)
		}
		return nil
	}}
}

// explain turns an error of a connection into what an operator can act on.
func explain(err error, address string) *Trouble {
	var known *Trouble
	if errors.As(err, &known) {
		return known
	}
	var op *net.OpError // Its text has the port of this side, which is another each time.
	alert := errors.As(err, &op) && op.Op == "remote error"
	if op != nil && !op.Timeout() {
		err = op.Err
	}
	var (
		dns       *net.DNSError
		unknown   x509.UnknownAuthorityError
		name      x509.HostnameError
		untimely  x509.CertificateInvalidError
		text      = fmt.Sprintf("%s: %v", address, err)
		wantsMore = ": add the certificate of that authority with dhcpctl receiver key set NAME " +
			"--authority FILE"
	)
	switch {
	case errors.As(err, &dns):
		text = fmt.Sprintf("the name %s cannot be resolved on this node (%s): check the name, and the DNS "+
			"servers that the nodes use", dns.Name, dns.Err)
	case errors.As(err, &unknown):
		text = address + " has a certificate from an unknown authority" + wantsMore
	case errors.As(err, &name), errors.As(err, &untimely):
		text = fmt.Sprintf("%s has an invalid certificate: %v", address, err)
	case alert, errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		text = fmt.Sprintf("%s closed the connection (%v): see its log. If it requires a client "+
			"certificate, configure it to trust the file ca.crt from the data folder of any node", address,
			err)
	case errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		text = address + " did not answer in time: check that it is running, and check the firewalls " +
			"between it and the nodes"
	case errors.Is(err, syscall.ECONNREFUSED):
		text = address + " refuses connections: start the receiver, or check its port"
	}
	return &Trouble{Text: text}
}

func isTimeout(err error) bool {
	var t net.Error
	return errors.As(err, &t) && t.Timeout()
}
