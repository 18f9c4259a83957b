package gss

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// answerMax is the timeout for one answer from a KDC or DNS server.
	answerMax = 3 * time.Second
	// ticketMax is the maximum size of a KDC's answer. Tickets can be large, because they list the account's
	// groups.
	ticketMax = 256 << 10
)

// ticket is a Kerberos service ticket, which authenticates its owner to one server.
type ticket struct {
	messages.Ticket
	owner   *account
	session types.EncryptionKey // known to the owner and, through the ticket, to the server
	until   time.Time
}

// ticketFor gets a ticket for a DNS server from the KDC (RFC 4120 §3.1, §3.3).
func (a *account) ticketFor(ctx context.Context, server string) (*ticket, error) {
	granting, err := a.login(ctx)
	if err != nil {
		return nil, err
	}
	service := types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "DNS/"+server)
	request, err := messages.NewTGSReq(a.CName(), a.Domain(), a.conf, granting.Ticket,
		granting.DecryptedEncPart.Key, service, false)
	if err != nil {
		return nil, fmt.Errorf("request for a ticket: %w", err)
	}
	octets, err := request.Marshal()
	if err != nil {
		return nil, fmt.Errorf("request for a ticket: %w", err)
	}
	answer, err := a.ask(ctx, octets)
	if err != nil {
		return nil, a.explain(err, server)
	}
	var reply messages.TGSRep
	if err = reply.Unmarshal(answer); err == nil {
		err = reply.DecryptEncPart(granting.DecryptedEncPart.Key)
	}
	if err == nil {
		_, err = reply.Verify(a.conf, request)
	}
	if err != nil {
		return nil, fmt.Errorf("the KDC of %s sent an unusable ticket for %s: %w", a.Domain(), server, err)
	}
	return &ticket{
		Ticket: reply.Ticket, owner: a, session: reply.DecryptedEncPart.Key, until: reply.DecryptedEncPart.EndTime,
	}, nil
}

// login gets a ticket-granting ticket. The KDC's first answer names the ciphers that it accepts for
// pre-authentication.
func (a *account) login(ctx context.Context) (*messages.ASRep, error) {
	request, err := messages.NewASReqForTGT(a.Domain(), a.conf, a.CName())
	if err != nil {
		return nil, fmt.Errorf("login: %w", err)
	}
	answer, err := a.send(ctx, &request)
	var refused messages.KRBError
	wanted := errors.As(err, &refused) && refused.ErrorCode == errorcode.KDC_ERR_PREAUTH_REQUIRED
	if wanted && !skewed(refused.STime) {
		if err := a.prove(&request, refused); err != nil {
			return nil, err
		}
		answer, err = a.send(ctx, &request)
	}
	if err != nil {
		return nil, a.explain(err, "")
	}
	var reply messages.ASRep
	if err := reply.Unmarshal(answer); err != nil {
		return nil, fmt.Errorf("the KDC of %s sent an invalid answer to the login: check its address",
			a.Domain())
	}
	// The library requires the key version that the KDC names, but some keytabs have the right key under a
	// wrong version.
	for i := range a.keys.Entries {
		a.keys.Entries[i].KVNO = uint32(reply.EncPart.KVNO)
	}
	switch ok, err := reply.Verify(a.conf, a.Credentials, request); {
	case ok:
		return &reply, nil
	case !reply.DecryptedEncPart.AuthTime.IsZero() && skewed(reply.DecryptedEncPart.AuthTime):
		return nil, wrongClock(reply.DecryptedEncPart.AuthTime)
	case reply.DecryptedEncPart.AuthTime.IsZero():
		return nil, a.oldKey()
	default:
		return nil, fmt.Errorf("the KDC of %s sent a ticket that cannot be used: %w", a.Domain(), err)
	}
}

func (a *account) send(ctx context.Context, request *messages.ASReq) ([]byte, error) {
	octets, err := request.Marshal()
	if err != nil {
		return nil, fmt.Errorf("login: %w", err)
	}
	return a.ask(ctx, octets)
}

// prove adds the current time to a request, encrypted with a key that the KDC accepts (RFC 4120 §5.2.7.2).
func (a *account) prove(request *messages.ASReq, wanted messages.KRBError) error {
	key := a.keys.Entries[0]
	var hints types.PADataSequence
	if err := hints.Unmarshal(wanted.EData); err == nil {
		for _, hint := range hints {
			if hint.PADataType != patype.PA_ETYPE_INFO2 {
				continue
			}
			accepted, _ := hint.GetETypeInfo2()
			for _, cipher := range accepted {
				if i := slices.Index(a.types, cipher.EType); i >= 0 {
					key = a.keys.Entries[i]
					break
				}
			}
		}
	}
	now, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return fmt.Errorf("login: %w", err)
	}
	proof, err := crypto.GetEncryptedData(now, key.Key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, int(key.KVNO))
	if err != nil {
		return fmt.Errorf("login: %w", err)
	}
	octets, err := proof.Marshal()
	if err != nil {
		return fmt.Errorf("login: %w", err)
	}
	request.PAData = append(request.PAData, types.PAData{
		PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: octets,
	})
	return nil
}

// ask tries the KDCs in order until one answers, and starts with that KDC from then on. A refusal is returned
// as a messages.KRBError.
func (a *account) ask(ctx context.Context, request []byte) ([]byte, error) {
	var silent []string
	for i, kdc := range a.kdcs {
		// Divide the remaining time, so that a dead KDC leaves some for the others.
		each, cancel := context.WithTimeout(ctx, left(ctx)/time.Duration(len(a.kdcs)-i))
		answer, err := askOne(each, kdc, request)
		cancel()
		if err != nil {
			silent = append(silent, err.Error())
			continue
		}
		a.kdcs = a.kdcs[i:]
		var refused messages.KRBError
		if refused.Unmarshal(answer) == nil {
			return nil, refused
		}
		return answer, nil
	}
	return nil, fmt.Errorf("no KDC of %s answers (%s): allow the nodes to reach the domain controllers on "+
		"TCP port 88, or correct --kdc in %s", a.Domain(), strings.Join(silent, "; "), a.replace)
}

// askOne sends a request over TCP (RFC 4120 §7.2.2), because Active Directory tickets do not fit into a
// datagram.
func askOne(ctx context.Context, kdc string, request []byte) ([]byte, error) {
	conn, err := dial(ctx, kdc)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	message := append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)
	if _, err := conn.Write(message); err != nil {
		return nil, err
	}
	var length uint32
	if err := binary.Read(conn, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	if length > ticketMax {
		return nil, fmt.Errorf("%s is not a KDC", kdc)
	}
	answer := make([]byte, length)
	_, err = io.ReadFull(conn, answer)
	return answer, err
}

// left returns the time until the deadline of ctx, at most answerMax.
func left(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return min(time.Until(end), answerMax)
	}
	return answerMax
}

// dial opens a TCP connection that times out after answerMax, or at the deadline of ctx if that is earlier.
func dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	end, _ := ctx.Deadline()
	return conn, conn.SetDeadline(end)
}
