package ddnsclient

import (
	"context"
	"encoding/base64"
	"time"

	"github.com/miekg/dns"

	"port67/storage/config"
	"port67/storage/zone"
)

// AlgorithmGSS is the algorithm of keys whose messages a Signer signs.
const AlgorithmGSS = "gss-tsig"

// fudge is the permitted clock difference between a server and the cluster, in seconds (RFC 8945 §10).
const fudge = 300

// Signer signs messages with a security context that is negotiated with the server, instead of a shared
// secret (RFC 3645). Its methods are safe for concurrent use.
type Signer interface {
	// Agree returns the key name of the security context, with a trailing dot, and a provider that signs
	// messages and verifies answers. It negotiates a new context if there is none or the current one is about
	// to expire.
	Agree(ctx context.Context, server config.ZoneServer, key zone.Key) (string, dns.TsigProvider, error)
	// Forget discards the security context for a server that does not recognize it any more.
	Forget(server config.ZoneServer)
}

// sign prepares m to be signed when conn sends it.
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
