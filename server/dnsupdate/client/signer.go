package client

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/miekg/dns"

	"port67/storage/config"
	"port67/storage/zone"
)

// AlgorithmGSS is the algorithm of keys whose messages a Signer signs.
const AlgorithmGSS = "gss-tsig"

// fudge is how many seconds the clocks of a server and of the cluster may differ (RFC 8945 §10).
const fudge = 300

// Signer signs messages by what the cluster and a server have agreed on, in place of a secret that both keep
// (RFC 3645). Its methods may be called from any number of goroutines.
type Signer interface {
	// Agree returns the name under which the server knows the agreement, with a dot at the end, and what signs
	// messages and verifies answers by it. It agrees anew if there is none, or if that is about to end.
	Agree(ctx context.Context, server config.ZoneServer, key zone.Key) (string, dns.TsigProvider, error)
	// Forget ends the agreement with a server that knows it no longer.
	Forget(server config.ZoneServer)
}

// sign prepares m to be signed when it is sent by conn.
func (c *Client) sign(ctx context.Context, to Target, m *dns.Msg, conn *dns.Conn) error {
	if to.Key == nil {
		return nil
	}
	if to.Key.Algorithm != AlgorithmGSS {
		name := dns.CanonicalName(to.Key.Name)
		m.SetTsig(name, dns.CanonicalName(to.Key.Algorithm), fudge, time.Now().Unix())
		conn.TsigSecret = map[string]string{name: base64.StdEncoding.EncodeToString(to.Key.Secret)}
		return nil
	}
	if c.opt.Signer == nil {
		return trouble("key", "this node cannot sign updates of %s with gss-tsig: upgrade the node", to.Zone)
	}
	name, signs, err := c.opt.Signer.Agree(ctx, to.Server, *to.Key)
	if err != nil {
		return &Trouble{Result: "key", Text: err.Error()}
	}
	m.SetTsig(name, AlgorithmGSS+".", fudge, time.Now().Unix())
	conn.TsigProvider = signs
	return nil
}

// ValidAlgorithm says whether messages can be signed with a key of that algorithm.
func ValidAlgorithm(algorithm string) error {
	switch dns.CanonicalName(algorithm) {
	case dns.HmacSHA1, dns.HmacSHA224, dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512, AlgorithmGSS + ".":
		return nil
	}
	return fmt.Errorf("algorithm %s is not supported: use hmac-sha256 (tsig-keygen creates such a key)",
		strings.ToLower(algorithm))
}
