package gss

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/spnego"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/miekg/dns"

	"port67/storage/config"
	"port67/storage/zone"
)

const (
	algorithm = "gss-tsig."
	// lifetime is the maximum time for which a security context is used; its ticket may expire earlier. A
	// server that restarts loses its contexts and reports an error.
	lifetime = time.Hour
	// modeGSS is the TKEY mode for exchanging GSS-API tokens (RFC 2930 §2.5).
	modeGSS = 3
)

// securityContext is a GSS-API security context: a temporary key that this node shares with one DNS server.
type securityContext struct {
	name  string // the key name known to the server, with a trailing dot
	key   zone.Key
	until time.Time

	session  types.EncryptionKey // session key of the ticket
	chosen   types.EncryptionKey // the server's subkey, which replaces session; may be empty
	sequence atomic.Uint64       // sequence number of the next message
}

// Generate signs a message (RFC 4121 §4.2.6.1). The DNS library calls it.
func (a *securityContext) Generate(message []byte, _ *dns.TSIG) ([]byte, error) {
	token := gssapi.MICToken{SndSeqNum: a.sequence.Add(1) - 1, Payload: message}
	key := a.session
	if a.chosen.KeyType != 0 {
		key = a.chosen
		token.Flags = gssapi.MICTokenFlagAcceptorSubkey
	}
	if err := token.SetChecksum(key, keyusage.GSSAPI_INITIATOR_SIGN); err != nil {
		return nil, err
	}
	return token.Marshal()
}

// Verify returns an error if the server did not sign the message. Sequence numbers are not checked, because
// the signed data includes the signature of the request.
func (a *securityContext) Verify(message []byte, signature *dns.TSIG) error {
	octets, err := hex.DecodeString(signature.MAC)
	if err != nil {
		return err
	}
	var token gssapi.MICToken
	if err := token.Unmarshal(octets, true); err != nil {
		return err
	}
	key := a.session
	if token.Flags&gssapi.MICTokenFlagAcceptorSubkey != 0 {
		key = a.chosen
	}
	// Samba 4.17 omits the two length octets before the request's signature (RFC 8945 §5.3.1). That is
	// harmless, because all signatures of one key have the same length.
	for _, signed := range [][]byte{message, message[min(2, len(message)):]} {
		token.Payload = signed
		if ok, _ := token.Verify(key, keyusage.GSSAPI_ACCEPTOR_SIGN); ok {
			return nil
		}
	}
	return dns.ErrSig // The library's error would reveal both checksums.
}

// exchange presents the ticket to its server and negotiates the signing key (RFC 3645 §3).
func (t *ticket) exchange(ctx context.Context, server config.ZoneServer) (*securityContext, error) {
	const options = gssapi.ContextFlagMutual | gssapi.ContextFlagReplay | gssapi.ContextFlagInteg
	owner := client.NewWithKeytab(t.owner.UserName(), t.owner.Domain(), t.owner.keys, t.owner.conf)
	shown, err := spnego.NewKRB5TokenAPREQ(owner, t.Ticket, t.session, []int{options},
		[]int{flags.APOptionMutualRequired})
	if err != nil {
		return nil, fmt.Errorf("token for %s: %w", server.Name, err)
	}
	octets, err := shown.Marshal()
	if err != nil {
		return nil, fmt.Errorf("token for %s: %w", server.Name, err)
	}
	a := &securityContext{name: newName(server.Name), session: t.session, until: time.Now().Add(lifetime)}
	if t.until.Before(a.until) {
		a.until = t.until
	}
	answer, err := askServer(ctx, server, a.question(octets))
	if err != nil {
		return nil, fmt.Errorf("the DNS server %s does not answer over TCP (%w): allow the nodes to reach "+
			"its port %d", server.Name, err, server.Addr.Port())
	}
	token, err := tokenOf(answer, server.Name)
	if err != nil {
		return nil, err
	}
	// Sequence numbers continue from the one in the token, which the library has already encrypted.
	if err := shown.APReq.DecryptAuthenticator(t.session); err != nil {
		return nil, fmt.Errorf("token for %s: %w", server.Name, err)
	}
	a.sequence.Store(uint64(shown.APReq.Authenticator.SeqNumber))
	return a, a.accept(token, shown.APReq.Authenticator, server.Name)
}

// newName returns a unique key name (RFC 3645 §3.1), in the format that nsupdate uses.
func newName(server string) string {
	var n [8]byte
	_, _ = rand.Read(n[:]) // It never fails.
	return hex.EncodeToString(n[:]) + ".sig-" + dns.CanonicalName(server)
}

func (a *securityContext) question(token []byte) *dns.Msg {
	now := time.Now()
	m := new(dns.Msg)
	m.SetQuestion(a.name, dns.TypeTKEY)
	m.RecursionDesired = false
	m.Question[0].Qclass = dns.ClassANY
	m.Extra = []dns.RR{&dns.TKEY{
		Hdr:       dns.RR_Header{Name: a.name, Rrtype: dns.TypeTKEY, Class: dns.ClassANY},
		Algorithm: algorithm, Mode: modeGSS,
		Inception: uint32(now.Unix()), Expiration: uint32(now.Add(lifetime).Unix()),
		KeySize: uint16(len(token)), Key: hex.EncodeToString(token),
	}}
	return m
}

// askServer sends a query over TCP, because tickets are large. The answer may be signed with the key being
// negotiated. That signature is ignored: the token in the answer authenticates the server.
func askServer(ctx context.Context, server config.ZoneServer, question *dns.Msg) (*dns.Msg, error) {
	conn, err := dial(ctx, server.Addr.String())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	c := dns.Conn{Conn: conn}
	if err := c.WriteMsg(question); err != nil {
		return nil, err
	}
	octets, err := c.ReadMsgHeader(nil)
	if err != nil {
		return nil, err
	}
	answer := new(dns.Msg)
	if err := answer.Unpack(octets); err != nil {
		return nil, err
	}
	if answer.Id != question.Id {
		return nil, errors.New("the ID of the answer does not match the query")
	}
	return answer, nil
}

// tokenOf returns the server's token, or an error that explains why the answer has none.
func tokenOf(answer *dns.Msg, server string) ([]byte, error) {
	for _, r := range answer.Answer {
		t, ok := r.(*dns.TKEY)
		if !ok {
			continue
		}
		token, err := hex.DecodeString(t.Key)
		if err != nil || t.Error != 0 || len(token) == 0 {
			return nil, fmt.Errorf("the DNS server %s does not accept the ticket (%s): see the log of that "+
				"server; often its keytab or clock is wrong, or servers in ddns-zones has the address of "+
				"another server", server, dns.RcodeToString[int(t.Error)])
		}
		return token, nil
	}
	return nil, fmt.Errorf("the DNS server %s does not support GSS-TSIG (%s): use a domain controller, or "+
		"a server with a keytab", server, dns.RcodeToString[answer.Rcode])
}

// accept completes the security context with the server's token, which proves that the server could decrypt
// the ticket.
func (a *securityContext) accept(octets []byte, sent types.Authenticator, server string) error {
	var token spnego.KRB5Token
	if err := token.Unmarshal(octets); err != nil {
		return fmt.Errorf("the DNS server %s sent a token that is not a Kerberos token: %w", server, err)
	}
	if token.IsKRBError() {
		return refusedBy(token.KRBError, server)
	}
	clear, err := crypto.DecryptEncPart(token.APRep.EncPart, a.session, keyusage.AP_REP_ENCPART)
	var proof messages.EncAPRepPart
	if err == nil {
		err = proof.Unmarshal(clear)
	}
	if err != nil || !proof.CTime.Equal(sent.CTime.Truncate(time.Second)) || proof.Cusec != sent.Cusec {
		return fmt.Errorf("another server answers at the address of the DNS server %s: correct servers in "+
			"ddns-zones", server)
	}
	a.chosen = proof.Subkey
	return nil
}

// refusedBy explains why a DNS server rejected a ticket.
func refusedBy(e messages.KRBError, server string) error {
	switch {
	case skewed(e.STime):
		return wrongClock(e.STime)
	case e.ErrorCode == errorcode.KRB_AP_ERR_MODIFIED, e.ErrorCode == errorcode.KRB_AP_ERR_NOT_US,
		e.ErrorCode == errorcode.KRB_AP_ERR_BADKEYVER, e.ErrorCode == errorcode.KRB_AP_ERR_NOKEY:
		return fmt.Errorf("the DNS server %s cannot decrypt a ticket for DNS/%s: correct its name in "+
			"ddns-zones, or its keytab", server, server)
	}
	return fmt.Errorf("the DNS server %s refuses the ticket: %s", server, e.Error())
}
