package authz

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"

	"golang.org/x/crypto/argon2"
)

// tokenPrefix begins every API token, so that people and secret scanners can recognise tokens.
const tokenPrefix = "p67_"

// NewToken returns the secret of a new token, and the hash that the cluster stores.
func NewToken() (secret string, hash [sha256.Size]byte) {
	octets := make([]byte, 32)
	_, _ = rand.Read(octets) // It never fails.
	secret = tokenPrefix + base64.RawURLEncoding.EncodeToString(octets)
	return secret, sha256.Sum256([]byte(secret))
}

// ParseBearer returns the hash of the token in an authorization header, or false if the header has no token.
func ParseBearer(header string) (hash [sha256.Size]byte, ok bool) {
	scheme, secret, _ := strings.Cut(header, " ")
	if !strings.EqualFold(scheme, "bearer") || !strings.HasPrefix(secret, tokenPrefix) {
		return hash, false
	}
	return sha256.Sum256([]byte(secret)), true
}

// The argon2id parameters for new passwords. RFC 9106 leaves the cost to what a machine can spare, and a node
// also has to answer clients. Each hash contains its own parameters.
const (
	argonTime   = 2
	argonMemory = 19 << 10 // KiB
	saltLen     = 16
	keyLen      = 32
)

const (
	// PasswordLenMin and PasswordLenMax limit the length of a password, in bytes.
	PasswordLenMin = 10
	PasswordLenMax = 256
)

// Passwords hashes and verifies passwords. It computes one hash at a time, because each briefly needs a lot
// of memory and a processor.
type Passwords struct {
	turn chan struct{} // semaphore that is held while a hash is computed
	// none is a dummy hash for accounts that have no password or do not exist, so that checking them takes as
	// long as checking other accounts.
	none string
}

// NewPasswords returns a Passwords that is ready for use.
func NewPasswords() *Passwords {
	return &Passwords{turn: make(chan struct{}, 1), none: encode(make([]byte, saltLen), make([]byte, keyLen))}
}

// Hash returns the hash of a password. It fails only if ctx ends.
func (p *Passwords) Hash(ctx context.Context, password string) (string, error) {
	salt := make([]byte, saltLen)
	_, _ = rand.Read(salt) // It never fails.
	key, err := p.key(ctx, password, salt, argonTime, argonMemory)
	return encode(salt, key), err
}

// Match reports whether a password matches hash. It takes the same time if hash is empty. It fails if ctx
// ends, or if hash has an unknown format.
func (p *Passwords) Match(ctx context.Context, password, hash string) (bool, error) {
	known := hash != ""
	if !known {
		hash = p.none
	}
	var version int
	var time, memory uint32
	var lanes uint8
	var rest string
	_, err := fmt.Sscanf(hash, "$argon2id$v=%d$m=%d,t=%d,p=%d$%s", &version, &memory, &time, &lanes, &rest)
	saltText, keyText, _ := strings.Cut(rest, "$")
	salt, saltErr := base64.RawStdEncoding.DecodeString(saltText)
	want, keyErr := base64.RawStdEncoding.DecodeString(keyText)
	if err != nil || saltErr != nil || keyErr != nil || version != argon2.Version || lanes != 1 || time == 0 ||
		len(want) != keyLen {
		return false, fmt.Errorf("the password hash has a format that this release does not support: set the " +
			"password again")
	}
	key, err := p.key(ctx, password, salt, time, memory)
	return err == nil && subtle.ConstantTimeCompare(key, want) == 1 && known, err
}

func (p *Passwords) key(ctx context.Context, password string, salt []byte, time, memory uint32,
) ([]byte, error) {
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-p.turn }()
	return argon2.IDKey([]byte(password), salt, time, memory, 1, keyLen), nil
}

func encode(salt, key []byte) string {
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=1$%s$%s", argon2.Version, argonMemory, argonTime,
		base64.RawStdEncoding.EncodeToString(salt), base64.RawStdEncoding.EncodeToString(key))
}
