// Package ddnsclient sends dynamic updates to DNS servers, and verifies their answers (RFC 2136, RFC 8945).
//
// Response codes about names go back to server/dns/ddns, which decides what to send next. Every other
// failure is a Trouble with a message for operators (trouble.go). A Signer signs messages without a shared
// secret.
//
// This package is a shell.
package ddnsclient

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"port67/server/dns/ddns"
	"port67/storage/config"
	"port67/storage/zone"
)

const (
	// waitDefault is the default timeout for an answer.
	waitDefault = 2 * time.Second
	// SentMax is the maximum time between noting an update in the log and sending it. A new leader waits that
	// long before its first update, so that no update from a paused former leader can arrive after it.
	SentMax = 5 * time.Second
)

// ErrLate means that an update was not sent because its note in the log is too old.
var ErrLate = errors.New("the update was not sent in time after it was noted in the log, so it will be " +
	"noted again")

// Options configure a Client. All fields may be zero.
type Options struct {
	Signer Signer        // for keys with the algorithm gss-tsig
	Wait   time.Duration // timeout for an answer
}

// Client sends messages to DNS servers. It keeps no state between messages.
type Client struct{ opt Options }

// New returns a Client.
func New(o Options) *Client {
	o.Wait = cmp.Or(o.Wait, waitDefault)
	return &Client{opt: o}
}

// Target is the destination of a message and the key that signs it.
type Target struct {
	Server config.ZoneServer
	Zone   string
	Key    *zone.Key // nil: messages are not signed
	// Noted is the time at which the update's note was proposed to the log, or zero if it needs no note.
	Noted time.Time
}

// Late reports whether it is too late to send the update. It also checks the wall clock, because the
// monotonic clock stops while a virtual machine is suspended.
func (t Target) Late() bool {
	now := time.Now()
	return !t.Noted.IsZero() && (now.Sub(t.Noted) > SentMax || now.Round(0).Sub(t.Noted.Round(0)) > SentMax)
}

// Update sends an update and returns the server's response code for its names. Long updates are sent over
// TCP.
func (c *Client) Update(ctx context.Context, to Target, u ddns.Message) (ddns.Code, error) {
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
	m.Compress = !u.Fits() // The update of one name with very many addresses cannot be split.
	answer, err := c.exchange(ctx, to, network, m)
	if errors.Is(err, errUnverified) && to.Key.Algorithm == AlgorithmGSS {
		// Samba signs some answers incorrectly. Accept a refusal as it is, and verify a success with a query.
		c.opt.Signer.Forget(to.Server)
		if err = nil; answer.Rcode == dns.RcodeSuccess {
			err = c.confirm(ctx, to, u)
		}
	}
	if err != nil {
		return 0, err
	}
	return ddns.Code(answer.Rcode), nil
}

// tsigMax is the approximate length of a message's signature.
const tsigMax = 160

// Query returns the server's records for a name. It does not sign with GSS-TSIG, because Samba signs some
// answers incorrectly. A forged answer cannot cause a wrong update, because the prerequisites of the update
// repeat the answer.
func (c *Client) Query(ctx context.Context, to Target, name string, types []ddns.Type,
) (ddns.Answer, error) {
	if to.Key != nil && to.Key.Algorithm == AlgorithmGSS {
		to.Key = nil
	}
	var out ddns.Answer
	for _, t := range types {
		m := new(dns.Msg)
		m.SetQuestion(dns.Fqdn(name), uint16(t))
		m.RecursionDesired = false
		answer, err := c.exchange(ctx, to, "udp", m)
		if err == nil && answer.Truncated {
			answer, err = c.exchange(ctx, to, "tcp", m)
		}
		if t, ok := errors.AsType[*Trouble](err); ok && t.Result == Refused {
			return out, refusedQuery(to)
		}
		if err != nil {
			return out, err
		}
		out.Code = ddns.Code(answer.Rcode)
		for _, r := range answer.Answer {
			var raw dns.RFC3597
			if dns.CanonicalName(r.Header().Name) != dns.CanonicalName(name) || raw.ToRFC3597(r) != nil {
				continue // Skip the records of an alias's target.
			}
			data, err := hex.DecodeString(raw.Rdata)
			if err != nil {
				return out, err
			}
			out.Found = append(out.Found, ddns.RR{
				Name: name, Type: ddns.Type(r.Header().Rrtype), Class: ddns.ClassIN, TTL: r.Header().Ttl,
				Data: string(data),
			})
		}
	}
	return out, nil
}

// errUnverified means that the signature of an answer is invalid.
var errUnverified = errors.New("the signature of the answer is invalid")

// exchange sends m and returns the answer, if it is authentic and its response code is about names.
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
	defer func() { _ = conn.Close() }() // The answer has been read by then.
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
			return c.checkAnswer(to, answer, err)
		}
	}
}

func (c *Client) silent(to Target, network string, err error) error {
	why := "no answer within " + c.opt.Wait.String()
	if call, ok := errors.AsType[syscall.Errno](err); ok {
		why = call.Error()
	}
	return trouble("silent", "%s does not answer on port %d (%s): %s; start the DNS server, or check the "+
		"route and firewalls to it", to.Server.Addr.Addr(), to.Server.Addr.Port(), network, why)
}

// checkAnswer returns the answer if its response code is about names, and the corresponding Trouble
// otherwise. A refusal is accepted without a signature, because a server cannot sign with a key that it does
// not know.
func (c *Client) checkAnswer(to Target, answer *dns.Msg, verified error) (*dns.Msg, error) {
	signature := answer.IsTsig()
	if !ddns.Code(answer.Rcode).OfName() {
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

// confirm queries the server to verify that the changes of an update are in the zone.
func (c *Client) confirm(ctx context.Context, to Target, u ddns.Message) error {
	for _, r := range u.Changes {
		found, err := c.Query(ctx, to, r.Name, []ddns.Type{r.Type})
		if err != nil {
			return err
		}
		there := slices.ContainsFunc(found.Found, func(f ddns.RR) bool {
			return f.Type == r.Type && f.Data == r.Data
		})
		if there != (r.Class == ddns.ClassIN) {
			return trouble("badsig", "%s signs its answers incorrectly and has not changed %s: see the log "+
				"of that server", to.Server.Addr.Addr(), r.Name)
		}
	}
	return nil
}

// record converts r to the record type of the DNS library.
func record(r ddns.RR) dns.RR {
	return &dns.RFC3597{
		Hdr: dns.RR_Header{
			Name: dns.Fqdn(r.Name), Rrtype: uint16(r.Type), Class: uint16(r.Class), Ttl: r.TTL,
		},
		Rdata: hex.EncodeToString([]byte(r.Data)),
	}
}
