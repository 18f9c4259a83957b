package gss

import (
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/spnego"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/miekg/dns"

	"port67/storage/config"
)

var (
	sessionKey = types.EncryptionKey{KeyType: etypeID.AES256_CTS_HMAC_SHA1_96, KeyValue: []byte(strings.Repeat("s", 32))}
	serversKey = types.EncryptionKey{KeyType: etypeID.AES256_CTS_HMAC_SHA1_96, KeyValue: []byte(strings.Repeat("c", 32))}
)

// dnsServer answers TKEY queries on a loopback port. It knows the session key as if it had decrypted the
// ticket.
type dnsServer struct {
	t     *testing.T
	key   types.EncryptionKey
	rcode int
	error uint16
	// refuse is a Kerberos error code, if the token should be an error.
	refuse int32
}

func (s *dnsServer) ServeDNS(w dns.ResponseWriter, question *dns.Msg) {
	answer := new(dns.Msg).SetRcode(question, s.rcode)
	if s.rcode == dns.RcodeSuccess {
		asked := question.Extra[0].(*dns.TKEY)
		sent, _ := hex.DecodeString(asked.Key)
		reply := dns.Copy(asked).(*dns.TKEY)
		token := s.token(sent)
		reply.Error, reply.Key, reply.KeySize = s.error, hex.EncodeToString(token), uint16(len(token))
		answer.Answer = []dns.RR{reply}
	}
	if err := w.WriteMsg(answer); err != nil {
		s.t.Error(err)
	}
}

// token builds the answer to a client's token (RFC 4121 §4.1). The library cannot build server tokens.
func (s *dnsServer) token(sent []byte) []byte {
	var request spnego.KRB5Token
	if err := request.Unmarshal(sent); err != nil {
		s.t.Error(err)
	}
	if s.refuse != 0 {
		e := messages.NewKRBError(types.PrincipalName{NameString: []string{"DNS"}}, "AD.EXAMPLE.ORG", s.refuse, "")
		octets, err := e.Marshal()
		if err != nil {
			s.t.Error(err)
		}
		return mechToken("\x03\x00", octets)
	}
	if err := request.APReq.DecryptAuthenticator(sessionKey); err != nil {
		s.t.Error(err)
	}
	a := request.APReq.Authenticator
	clear := application(s.t, asnAppTag.EncAPRepPart, messages.EncAPRepPart{CTime: a.CTime, Cusec: a.Cusec, Subkey: serversKey})
	secret, err := crypto.GetEncryptedData(clear, s.key, keyusage.AP_REP_ENCPART, 1)
	if err != nil {
		s.t.Error(err)
	}
	return mechToken("\x02\x00", application(s.t, asnAppTag.APREP, messages.APRep{PVNO: 5, MsgType: msgtype.KRB_AP_REP, EncPart: secret}))
}

func application(t *testing.T, tag int, content any) []byte {
	octets, err := asn1.Marshal(content)
	if err != nil {
		t.Error(err)
	}
	return asn1tools.AddASNAppTag(octets, tag)
}

func mechToken(kind string, content []byte) []byte {
	const kerberos = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02" // 1.2.840.113554.1.2.2
	return asn1tools.AddASNAppTag(append([]byte(kerberos+kind), content...), 0)
}

// talk runs a ticket exchange with a server.
func talk(t *testing.T, s *dnsServer) (*securityContext, error) {
	t.Helper()
	s.t = t
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &dns.Server{Listener: l, Handler: s}
	go server.ActivateAndServe()
	defer server.Shutdown()
	who, err := newAccount(adKey(t))
	if err != nil {
		t.Fatal(err)
	}
	k := &ticket{owner: who, session: sessionKey, until: time.Now().Add(10 * time.Hour), Ticket: messages.Ticket{
		TktVNO: 5, Realm: "AD.EXAMPLE.ORG", SName: types.NewPrincipalName(2, "DNS/dc1.ad.example.org"),
	}}
	return k.exchange(t.Context(), config.ZoneServer{
		Name: "dc1.ad.example.org", Addr: netip.MustParseAddrPort(l.Addr().String()),
	})
}

func TestExchange_RFC3645_Refusals(t *testing.T) {
	for _, c := range []struct {
		what   string
		server dnsServer
		want   string
	}{
		{"no GSS-TSIG", dnsServer{rcode: dns.RcodeNotImplemented}, "does not support GSS-TSIG (NOTIMP)"},
		{"BADKEY", dnsServer{key: sessionKey, error: dns.RcodeBadKey}, "does not accept the ticket (BADKEY)"},
		{"another server", dnsServer{key: serversKey}, "another server answers"},
		{"unreadable ticket", dnsServer{refuse: errorcode.KRB_AP_ERR_MODIFIED}, "cannot decrypt a ticket for DNS/dc1.ad.example.org"},
		{"used ticket", dnsServer{refuse: errorcode.KRB_AP_ERR_REPEAT}, "refuses the ticket"},
	} {
		if _, err := talk(t, &c.server); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.what, err, c.want)
		}
	}
}

// Both sides sign with the key that the server has chosen. The server's answers are verified, including those
// of Samba, whose signed data lacks two octets.
func TestAgreement_RFC4121_4_2_6_1_Signatures(t *testing.T) {
	a, err := talk(t, &dnsServer{key: sessionKey})
	if err != nil {
		t.Fatal(err)
	}
	if left := time.Until(a.until); left > lifetime || left < lifetime-time.Minute {
		t.Errorf("the agreement lasts %v, want %v", left, lifetime)
	}
	question := []byte("question")
	numbers := map[uint64]bool{}
	for range 2 {
		octets, err := a.Generate(question, nil)
		if err != nil {
			t.Fatal(err)
		}
		var token gssapi.MICToken
		if err := token.Unmarshal(octets, false); err != nil {
			t.Fatal(err)
		}
		token.Payload = question
		if ok, err := token.Verify(serversKey, keyusage.GSSAPI_INITIATOR_SIGN); !ok {
			t.Errorf("the server does not accept the signature: %v", err)
		}
		numbers[token.SndSeqNum] = true
	}
	if len(numbers) != 2 {
		t.Errorf("two messages have the number %v", numbers)
	}
	const answer = "\x00\x1csignature of the question, answer"
	for _, c := range []struct {
		what, signed string
		by           types.EncryptionKey
		want         error
	}{
		{"as the RFC says", answer, serversKey, nil},
		{"Samba", answer[2:], serversKey, nil},
		{"changed", answer[:5] + answer[6:], serversKey, dns.ErrSig},
		{"another key", answer, sessionKey, dns.ErrSig},
	} {
		token := gssapi.MICToken{
			Flags:   gssapi.MICTokenFlagSentByAcceptor | gssapi.MICTokenFlagAcceptorSubkey,
			Payload: []byte(c.signed),
		}
		if err := token.SetChecksum(c.by, keyusage.GSSAPI_ACCEPTOR_SIGN); err != nil {
			t.Fatal(err)
		}
		octets, err := token.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Verify([]byte(answer), &dns.TSIG{MAC: hex.EncodeToString(octets)}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.what, err, c.want)
		}
	}
	if err := a.Verify([]byte(answer), &dns.TSIG{}); err == nil {
		t.Error("an answer without a signature is accepted")
	}
}
