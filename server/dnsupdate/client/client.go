// Package client sends dynamic updates to DNS servers, and verifies their answers (RFC 2136, RFC 8945).
//
// What a server says about names goes back to server/dnsupdate, which knows what to send next. All else is a
// Trouble, in words for operators: trouble.go. Another way to sign than by a common secret is a Signer.
//
// This package is a shell.
package client

import (
	"context"
	"encoding/hex"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"port67/server/dnsupdate"
	"port67/storage/config"
	"port67/storage/zone"
)

const (
	// waitUsual is how long a server has for an answer.
	waitUsual = 2 * time.Second
	// SentMax is how long after its note in the log an update may leave. The next leader waits that long
	// before its first one, so that no update of a leader that was stopped for a while comes after it.
	SentMax = 5 * time.Second
)

// ErrLate means that an update was not sent because its note in the log is too old.
var ErrLate = errors.New("the update was not sent in time after it was noted in the log, so it will be " +
	"noted again")

// Options say how a Client works. All may be zero.
type Options struct {
	Signer Signer        // for keys with the algorithm gss-tsig
	Wait   time.Duration // for an answer
}

// Client sends messages to DNS servers. It keeps nothing between two of them.
type Client struct{ opt Options }

// New returns a Client.
func New(o Options) *Client {
	if o.Wait == 0 {
		o.Wait = waitUsual
	}
	return &Client{opt: o}
}

// Target is where a message goes, and how it is signed.
type Target struct {
	Server config.ZoneServer
	Zone   string
	Key    *zone.Key // nil: messages are not signed
	// Noted is when the note of the update was proposed to the log; the zero Time if it needs none.
	Noted time.Time
}

// Late says whether it is too late to send. The clock of the machine counts, too: the other one stands still
// while a virtual machine is suspended.
func (t Target) Late() bool {
	now := time.Now()
	return !t.Noted.IsZero() && (now.Sub(t.Noted) > SentMax || now.Round(0).Sub(t.Noted.Round(0)) > SentMax)
}

// Update sends an update, and returns the server's word about the names in it. A long one goes by TCP.
func (c *Client) Update(ctx context.Context, to Target, u dnsupdate.Message) (dnsupdate.Code, error) {
	m := new(dns.Msg)
	m.SetUpdate(dns.Fqdn(to.Zone))
	for _, r := range u.Needs {
		m.Answer = append(m.Answer, record(r))
	}
	for _, r := range u.Changes {
		m.Ns = append(m.Ns, record(r))
	}
	network := "udp"
	if m.Len() > dns.MinMsgSize-tsigMax {
		network = "tcp"
	}
	answer, err := c.exchange(ctx, to, network, m)
	if errors.Is(err, errUnverified) && to.Key.Algorithm == AlgorithmGSS {
		// Samba signs some answers wrongly. A refusal is believed; whether the rest was done is looked up.
		c.opt.Signer.Forget(to.Server)
		if err = nil; answer.Rcode == dns.RcodeSuccess {
			err = c.confirm(ctx, to, u)
		}
	}
	if err != nil {
		return 0, err
	}
	return dnsupdate.Code(answer.Rcode), nil
}

// tsigMax is about how long the signature of a message is.
const tsigMax = 160

// Query returns the records of a name as the server has them.
func (c *Client) Query(ctx context.Context, to Target, name string, types []dnsupdate.Type,
) (dnsupdate.Answer, error) {
	var out dnsupdate.Answer
	for _, t := range types {
		m := new(dns.Msg)
		m.SetQuestion(dns.Fqdn(name), uint16(t))
		m.RecursionDesired = false
		answer, err := c.exchange(ctx, to, "udp", m)
		if err == nil && answer.Truncated {
			answer, err = c.exchange(ctx, to, "tcp", m)
		}
		if err != nil {
			return out, err
		}
		out.Code = dnsupdate.Code(answer.Rcode)
		for _, r := range answer.Answer {
			var raw dns.RFC3597
			if dns.CanonicalName(r.Header().Name) != dns.CanonicalName(name) || raw.ToRFC3597(r) != nil {
				continue // What an alias leads to.
			}
			data, err := hex.DecodeString(raw.Rdata)
			if err != nil {
				return out, err
			}
			out.Found = append(out.Found, dnsupdate.RR{
				Name: name, Type: dnsupdate.Type(r.Header().Rrtype), Class: dnsupdate.ClassIN, TTL: r.Header().Ttl,
				Data: string(data),
			})
		}
	}
	return out, nil
}

// errUnverified means that the signature of an answer is wrong.
var errUnverified = errors.New("the signature of the answer is invalid")

// exchange sends m and returns the answer, if it is the server's and about names.
func (c *Client) exchange(ctx context.Context, to Target, network string, m *dns.Msg) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opt.Wait)
	defer cancel()
	m = m.Copy()
	m.Id = dns.Id()
	conn := new(dns.Conn)
	if err := c.sign(ctx, to, m, conn); err != nil {
		return nil, err
	}
	var dialer net.Dialer
	var err error
	if conn.Conn, err = dialer.DialContext(ctx, network, to.Server.Addr.String()); err != nil {
		return nil, c.silent(to, network, err)
	}
	defer func() { _ = conn.Close() }() // All that matters has been read.
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline)
	}
	if to.Late() {
		return nil, ErrLate
	}
	if err := conn.WriteMsg(m); err != nil {
		return nil, c.silent(to, network, err)
	}
	for {
		answer, err := conn.ReadMsg()
		if answer == nil {
			return nil, c.silent(to, network, err)
		}
		if answer.Id == m.Id && answer.Response {
			return c.judged(to, answer, err)
		}
	}
}

func (c *Client) silent(to Target, network string, err error) error {
	why := "no answer within " + c.opt.Wait.String()
	var call syscall.Errno
	if errors.As(err, &call) {
		why = call.Error()
	}
	return trouble("silent", "%s does not answer on port %d (%s): %s; start the DNS server, or check the "+
		"route and firewalls to it", to.Server.Addr.Addr(), to.Server.Addr.Port(), network, why)
}

// judged returns an answer that is about names, else the Trouble that it means. A refusal is one also without
// a signature: a server cannot sign with a key that it does not know.
func (c *Client) judged(to Target, answer *dns.Msg, verified error) (*dns.Msg, error) {
	signature := answer.IsTsig()
	if !dnsupdate.Code(answer.Rcode).OfName() {
		var wrong uint16
		if signature != nil {
			wrong = signature.Error
		}
		if wrong != 0 && to.Key != nil && to.Key.Algorithm == AlgorithmGSS {
			c.opt.Signer.Forget(to.Server)
		}
		return nil, refusal(to, answer.Rcode, wrong)
	}
	if to.Key == nil {
		return answer, nil
	}
	switch {
	case errors.Is(verified, dns.ErrTime):
		return nil, refusal(to, answer.Rcode, dns.RcodeBadTime)
	case to.Key.Algorithm == AlgorithmGSS && (verified != nil || signature == nil):
		return answer, errUnverified
	case verified != nil || signature == nil:
		return nil, trouble("badsig", "the answer from %s is not signed with the key %s: check whether a "+
			"device between this node and the server answers instead of the server", to.Server.Addr.Addr(),
			to.Key.Name)
	}
	return answer, nil
}

// confirm asks whether the changes of an update are in the zone.
func (c *Client) confirm(ctx context.Context, to Target, u dnsupdate.Message) error {
	to.Key = nil
	for _, r := range u.Changes {
		found, err := c.Query(ctx, to, r.Name, []dnsupdate.Type{r.Type})
		if err != nil {
			return err
		}
		there := false
		for _, f := range found.Found {
			there = there || f.Type == r.Type && f.Data == r.Data
		}
		if there != (r.Class == dnsupdate.ClassIN) {
			return trouble("badsig", "%s signs its answers incorrectly and has not changed %s: see the log "+
				"of that server", to.Server.Addr.Addr(), r.Name)
		}
	}
	return nil
}

// record returns r for the library.
func record(r dnsupdate.RR) dns.RR {
	return &dns.RFC3597{
		Hdr: dns.RR_Header{
			Name: dns.Fqdn(r.Name), Rrtype: uint16(r.Type), Class: uint16(r.Class), Ttl: r.TTL,
		},
		Rdata: hex.EncodeToString([]byte(r.Data)),
	}
}
