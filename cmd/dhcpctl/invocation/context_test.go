package invocation

import (
	"slices"
	"testing"

	"port67/client/contexts"
)

// A certificate on the command line takes precedence over the token of a context. The credentials of a
// context that is named with --context take precedence over those in the environment.
func TestContext_OneWayOfShowingWhoOneIs(t *testing.T) {
	withToken, withCert := contexts.Context{Name: "a", Token: "saved.txt"}, contexts.Context{Name: "b", Cert: "saved.crt", Key: "saved.key"}
	for _, c := range []struct {
		name      string
		saved     contexts.Context
		said      *Link
		given     []string // settings given by flags, or by the environment where it takes precedence
		token, by string
	}{
		{"a certificate is said, a token saved", withToken, &Link{Cert: "my.crt", Key: "my.key"}, []string{"cert", "key"}, "", "my.crt"},
		{"a token is said, a certificate saved", withCert, &Link{Token: "my.txt"}, []string{"token-file"}, "my.txt", ""},
		{"a token is in the environment, which does not count", withCert, &Link{Token: "env.txt"}, nil, "", "saved.crt"},
		{"nothing is said, a token saved", withToken, &Link{}, nil, "saved.txt", ""},
	} {
		l := c.said
		l.take(&c.saved, func(flag, _ string) bool { return slices.Contains(c.given, flag) })
		if l.Token != c.token || c.by != "" && l.Cert != c.by {
			t.Errorf("%s: token %q, certificate %q; want %q, %q", c.name, l.Token, l.Cert, c.token, c.by)
		}
	}
}
