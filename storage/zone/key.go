package zone

import (
	"fmt"
	"slices"
	"strings"
)

// GSSTSIG is the algorithm of keys for Active Directory (RFC 3645).
const GSSTSIG = "gss-tsig"

// Algorithms returns the names of the supported key algorithms (RFC 8945 §6). HMAC-MD5 is omitted, because it
// is broken and DNS servers are dropping it.
func Algorithms() []string {
	return []string{"hmac-sha256", "hmac-sha224", "hmac-sha384", "hmac-sha512", "hmac-sha1", GSSTSIG}
}

// Wrong returns why k is invalid, with the remedy, or "" if it is valid.
func (k *Key) Wrong() string {
	named := func(s string) bool {
		return s != "" && len(s) <= nameLenMax && !strings.ContainsFunc(s, func(r rune) bool {
			return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-_.", r)
		})
	}
	gss := k.Algorithm == GSSTSIG
	switch {
	case !named(k.Name):
		return fmt.Sprintf("key name %q: use only lower-case letters, digits, hyphens, underscores and dots",
			k.Name)
	case k.Algorithm == "hmac-md5" || k.Algorithm == "hmac-md5.sig-alg.reg.int":
		return "hmac-md5 is broken, and DNS servers no longer accept it: create a new key with " +
			"tsig-keygen " + k.Name
	case !slices.Contains(Algorithms(), k.Algorithm):
		return fmt.Sprintf("unknown algorithm %q: use one of %s", k.Algorithm, strings.Join(Algorithms(), ", "))
	case len(k.Secret) == 0 || len(k.Secret) > secretLenMax:
		return fmt.Sprintf("the secret has %d bytes: it must have 1 to %d", len(k.Secret), secretLenMax)
	case gss && (!strings.Contains(k.Principal, "@") || k.KDC == ""):
		return "a key for gss-tsig needs a principal such as port67@AD.EXAMPLE.ORG, and the address of a KDC"
	case !gss && (k.Principal != "" || k.KDC != ""):
		return "only a key for gss-tsig has a principal and a KDC: omit them"
	case len(k.Principal) > 1024 || len(k.KDC) > 1024:
		return "principal or KDC too long"
	}
	return ""
}
