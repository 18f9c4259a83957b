package notify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strconv"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/outbound"
	"port67/storage/config"
	"port67/storage/receiver"
)

// sendMax is the timeout for the receiver's answer.
const sendMax = 15 * time.Second

// Client sends events to one receiver. It is not safe for concurrent use.
type Client interface {
	// Send returns when the receiver has the events. An error is either a *Trouble or the error of ctx.
	Send(ctx context.Context, events []*adminv1.Event) error
	Close()
}

// Origin identifies the node that sends the events.
type Origin struct {
	Node, Version string
	// Identity returns this node's certificate, for receivers that request one. It may be nil.
	Identity func() (*tls.Certificate, error)
}

// NewClient returns a Client for r. key may be nil. An error says what the operator has to do first.
func NewClient(r *config.Receiver, key *receiver.Key, from Origin) (Client, error) {
	if key == nil {
		key = &receiver.Key{}
	}
	t, err := config.ParseTarget(r.Target())
	if err != nil {
		return nil, err
	}
	trust := outbound.Trust(key.Authority)
	trust.GetClientCertificate = outbound.ShowCertificate(from.Identity)
	if r.URL != "" {
		if len(key.Secrets) == 0 && !r.IsChat() {
			return nil, errors.New("the receiver has no key to sign its webhooks: create one with " +
				"dhcpctl receiver key set " + r.Name)
		}
		return newWebhook(r, key, trust, from), nil
	}
	trust.ServerName = t.Host // Not for HTTP, where the connection may go to a proxy.
	return &syslog{
		target: t, trust: trust, from: from, address: net.JoinHostPort(t.Host, strconv.Itoa(int(t.Port))),
	}, nil
}

// CheckAuthority returns an error if pem is not empty and contains no certificate.
func CheckAuthority(pem []byte) error {
	if len(pem) > 0 && !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return errors.New("the file contains no certificate: use a file with -----BEGIN CERTIFICATE-----")
	}
	return nil
}

// Trouble is the reason why a receiver did not accept events.
type Trouble struct {
	Text string // for operators: the cause and the remedy
	// Refused is true if the receiver rejected these events but may accept others. Gone is true if it wants
	// no more events.
	Refused, Gone bool
	After         time.Duration // the delay that the receiver requested, or 0
	// Limited is true if the receiver has reached its rate limit, and wants the same events later.
	Limited bool
	fitting int // the number of refused events that fit into one message, or 0 if that is unknown
}

// Error returns the text.
func (t *Trouble) Error() string { return t.Text }

// explain converts a connection error into a Trouble with a remedy.
func explain(err error, address string) *Trouble {
	if known, ok := errors.AsType[*Trouble](err); ok {
		return known
	}
	return &Trouble{Text: outbound.Explain(err, address, "receiver")}
}
