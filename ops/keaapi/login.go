package keaapi

import (
	"context"
	"crypto/sha256"
	"net/http"
	"strings"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"port67/internal/fifomap"
	adminv1 "port67/proto/admin/v1"
)

// loginsMax is the maximum number of cached logins.
const loginsMax = 256

// tokenBegins is the prefix of every token of the admin API.
const tokenBegins = "p67_"

// logins converts the user names and passwords that Kea clients send with every request into tokens of the
// admin API. It caches the tokens, because a login is deliberately slow and costs a log entry.
type logins struct {
	access adminv1.AccessServiceClient

	mu     sync.Mutex
	tokens *fifomap.Map[[sha256.Size]byte, string] // by the hash of the Authorization header
}

func newLogins(access adminv1.AccessServiceClient) *logins {
	return &logins{access: access, tokens: fifomap.NewMap[[sha256.Size]byte, string](loginsMax)}
}

// enter returns a context for calls with the request's credentials, if it has any. A token is also accepted
// as the password, with any user name. Every request is checked with the admin API, so that a disabled
// account or a changed password takes effect at once.
func (l *logins) enter(r *http.Request) (context.Context, error) {
	text := r.Header.Get("Authorization")
	name, password, basic := r.BasicAuth()
	if basic && strings.HasPrefix(password, tokenBegins) {
		text, basic = "Bearer "+password, false
	}
	if !basic {
		return l.as(r.Context(), text)
	}
	key := sha256.Sum256([]byte(text))
	l.mu.Lock()
	token, known := l.tokens.Get(key)
	l.mu.Unlock()
	if known {
		if ctx, err := l.as(r.Context(), token); status.Code(err) != codes.Unauthenticated {
			return ctx, err
		}
	}
	resp, err := l.access.Login(r.Context(), &adminv1.LoginRequest{Name: name, Password: password})
	if err != nil {
		return nil, err
	}
	token = "Bearer " + resp.GetToken()
	l.mu.Lock()
	l.tokens.Put(key, token)
	l.mu.Unlock()
	return l.as(r.Context(), token)
}

// as returns a context for calls with a token, and verifies the token. Without a token, the connection's
// certificate identifies the caller.
func (l *logins) as(ctx context.Context, token string) (context.Context, error) {
	if token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", token)
	}
	_, err := l.access.WhoAmI(ctx, &adminv1.WhoAmIRequest{})
	return ctx, err
}
