// Package certs holds the forms of certificates on which nodes and their callers must agree.
//
// This package is a shell.
package certs

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"strings"

	"port67/internal/readtext"
)

// NodeServerName is the TLS server name with which dhcpctl and package client of every release ask for the
// node's own certificate.
const NodeServerName = "port67"

// PEM encodes certificates (DER) for a file.
func PEM(certs ...[]byte) []byte {
	var b []byte
	for _, c := range certs {
		b = append(b, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c})...)
	}
	return b
}

// KeyPEM encodes a private key (PKCS #8 DER) for a file.
func KeyPEM(key []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

// Fingerprint returns the SHA-256 of a certificate (DER), as OpenSSL prints it.
func Fingerprint(cert []byte) string {
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(cert)), " ", ":")
}

// ReadFile returns the PEM text of a certificate or key file, even if an editor has saved it as UTF-16.
func ReadFile(name string) ([]byte, error) {
	text, err := readtext.File(name)
	return []byte(text), err
}
