package trust

import (
	"crypto/sha256"
	"encoding/base64"
	"testing"
)

// FuzzParseToken: any text is accepted or refused without a panic, and a token survives a round trip. The
// input is also tried with a correct checksum, so that it reaches the parser.
func FuzzParseToken(f *testing.F) {
	t, err := NewToken("0e67c1de", []byte("certificate"))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(t.String(), []byte(nil))
	f.Add("", append(append(t.Pin[:], t.Secret...), t.Cluster...))
	f.Fuzz(func(t *testing.T, text string, body []byte) {
		sum := sha256.Sum256(body)
		sealed := tokenPrefix + base64.RawURLEncoding.EncodeToString(append(body[:len(body):len(body)], sum[:4]...))
		for _, s := range []string{text, sealed} {
			token, err := ParseToken(s)
			if err != nil {
				continue
			}
			again, err := ParseToken(token.String())
			if err != nil || again.String() != token.String() || again.Hash() != token.Hash() {
				t.Errorf("%q is %+v, and that is %+v, %v", s, token, again, err)
			}
		}
	})
}
