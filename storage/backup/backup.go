// Package backup reads and writes backup files. A file holds a cluster's state, or the changes since another
// file. The manifest is in clear text, the content is encrypted, and the cluster's authority signs both.
//
//	"port67 backup 1\n"
//	length of the manifest, 4 bytes; manifest, JSON
//	content, compressed with gzip and encrypted with age: a snapshot as package storage writes it, or log
//	  entries, each preceded by its index and its length
//	signature; its length, 1 byte
//
// The content is always encrypted, because the state contains the key of the cluster's authority.
//
// # Files of changes
//
// A node can continue a chain of changes only if it remembers the digest at the end of the chain. It
// remembers the digests of 65,536 entries, since its last start from a snapshot. If the digest is no longer
// known, the timer makes a full backup, but at most once per hour, because more would push older backups out
// of the folder.
//
// The chain of changes continues across full backups, so the previous backup can replace a damaged one.
//
// Cluster time is mapped to the calendar at the end of each file. So a moment is exact to about a second, or
// to a minute around a change of leader or advance-time. A file without changes has 2 KB.
//
// This package is a shell.
package backup

import (
	"bytes"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"filippo.io/age"

	"port67/internal/certs"
	"port67/storage"
)

const header = "port67 backup 1\n"

// manifestLenMax limits how much is read before anything is verified.
const manifestLenMax = 1 << 20

// Manifest is the unencrypted description of a backup.
type Manifest struct {
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"`    // name of the node that made the backup
	Version string    `json:"version"` // software version of that node
	Created time.Time `json:"created"`
	Index   uint64    `json:"index"`           // last log index in the backup
	After   uint64    `json:"after,omitempty"` // log index before the first change; 0 for a full backup
	// Zero is the wall time at which cluster time was 0, in seconds since 1970. It is set in files with
	// changes.
	Zero     int64  `json:"zero,omitempty"`
	Revision uint64 `json:"revision"` // of the configuration
	Leases   int    `json:"leases"`   // current and past leases
	Digest   string `json:"digest"`   // of the state, hexadecimal
	// Authority is the certificate (DER) of the cluster's authority, which has signed the backup.
	Authority []byte `json:"authority"`
	// Sealed is the identity that decrypts the backup, encrypted with a passphrase. It is empty if no
	// passphrase was used.
	Sealed []byte `json:"sealed,omitempty"`

	level uint32 // feature level of the state; 0 in backups of releases before 0.8.0
}

// storedManifest is the form of a manifest in a file.
type storedManifest struct {
	Manifest
	Level uint32 `json:"level,omitempty"`
}

// Describe fills in the fields that come from the state. The caller sets the other fields.
func (m *Manifest) Describe(v storage.View) {
	digest := v.Digest()
	m.Cluster, m.Index, m.Revision, m.Leases = v.ClusterID(), v.Index(), v.Revision(), v.LeaseCount()
	m.Digest = hex.EncodeToString(digest[:])
	m.Authority, _ = v.CA()
	m.level = v.Level()
}

// Fingerprint returns the SHA-256 of the authority's certificate, as other tools print it.
func (m *Manifest) Fingerprint() string { return certs.Fingerprint(m.Authority) }

// Recipients parses age public keys (age1…). Its errors do not repeat a text, which may be a private key.
func Recipients(texts []string) ([]age.Recipient, error) {
	if len(texts) == 0 {
		return nil, errors.New("no recipient: a backup contains the cluster's keys, so it is always encrypted")
	}
	var out []age.Recipient
	for i, text := range texts {
		r, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("recipient %d: not an age public key (age1…); create one with age-keygen", i+1)
		}
		out = append(out, r...)
	}
	return out, nil
}

// Seal generates a key pair for one backup. It returns the recipient, and the identity encrypted with the
// passphrase. So the passphrase never leaves the machine on which it was typed.
func Seal(passphrase string) (recipient string, sealed []byte, err error) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return "", nil, err
	}
	to, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return "", nil, fmt.Errorf("passphrase: %w", err)
	}
	var b bytes.Buffer
	w, err := age.Encrypt(&b, to)
	if err == nil {
		_, err = io.WriteString(w, identity.String())
	}
	if err == nil {
		err = w.Close()
	}
	return identity.Recipient().String(), b.Bytes(), err
}

// Unseal returns the identity that decrypts a backup that was made with a passphrase.
func (m *Manifest) Unseal(passphrase string) ([]age.Identity, error) {
	if len(m.Sealed) == 0 {
		return nil, errors.New("the backup is encrypted with public keys, not with a passphrase: specify an " +
			"identity file")
	}
	key, err := age.NewScryptIdentity(passphrase)
	if err != nil {
		return nil, fmt.Errorf("passphrase: %w", err)
	}
	r, err := age.Decrypt(bytes.NewReader(m.Sealed), key)
	if err != nil {
		return nil, errors.New("wrong passphrase")
	}
	return age.ParseIdentities(r)
}

// authority returns the certificate in a manifest.
func (m *Manifest) authority() (*x509.Certificate, error) {
	cert, err := x509.ParseCertificate(m.Authority)
	if err != nil {
		return nil, fmt.Errorf("certificate of the cluster's authority: %w", err)
	}
	return cert, nil
}
