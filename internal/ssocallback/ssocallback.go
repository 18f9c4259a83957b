// Package ssocallback carries the token of a single sign-on from a node through the browser to dhcpctl, which
// listens on the loopback address (RFC 8252 §7.3). The token is encrypted for a key that only that run of
// dhcpctl has, so the browser's history and other local programs learn nothing.
//
// This package is a shell.
package ssocallback

import (
	"crypto/ecdh"
	"crypto/hpke"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

const purpose = "port67 sign-in"

// New returns the request for a token at a local port, and the function that reads the token from the URL
// that the browser then opens. A request consists of hexadecimal digits and a hyphen.
func New(port uint16) (request string, open func(*url.URL) (string, error), err error) {
	key, err := hpke.DHKEM(ecdh.X25519()).GenerateKey()
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("%d-%x", port, key.PublicKey().Bytes()), func(u *url.URL) (string, error) {
		sealed, err := hex.DecodeString(u.Query().Get("sealed"))
		if err != nil {
			return "", err
		}
		token, err := hpke.Open(key, hpke.HKDFSHA256(), hpke.AES128GCM(), []byte(purpose), sealed)
		return string(token), err
	}, nil
}

// URL returns the URL that delivers a token to the sender of a request. Its host is always the loopback
// address.
func URL(request, token string) (string, error) {
	digits, hexKey, _ := strings.Cut(request, "-")
	port, badPort := strconv.ParseUint(digits, 10, 16)
	raw, badHex := hex.DecodeString(hexKey)
	key, badKey := hpke.DHKEM(ecdh.X25519()).NewPublicKey(raw)
	if err := errors.Join(badPort, badHex, badKey); err != nil {
		return "", err
	}
	sealed, err := hpke.Seal(key, hpke.HKDFSHA256(), hpke.AES128GCM(), []byte(purpose), []byte(token))
	return fmt.Sprintf("http://127.0.0.1:%d/?sealed=%x", port, sealed), err
}
