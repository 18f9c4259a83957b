package sim

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"
	"github.com/hashicorp/raft"

	"port67/cluster/logcodec"
	"port67/cluster/salvage"
	"port67/storage"
	"port67/storage/backup"
	"port67/storage/lease"
)

// This file gives the simulator the states that a restore begins with. It stores a simulated cluster's
// data as the product does, and reads the data with the product's code.

// sourceEntry is a log entry.
type sourceEntry struct {
	Index, Term uint64
	Data        []byte // nil for an entry of the consensus library
}

// sourceChanges is the content of a file of changes.
type sourceChanges struct {
	After, Index uint64 // the last entry with commands before the file, and in it
	Entries      []sourceEntry
	Digest       [32]byte      // of the state after the entries
	At           lease.Instant // when the file was made
}

// commitTimeout is the time after which a leader stops waiting for a commit, as in package cluster.
const commitTimeout = 3 * time.Second

// stateFromFolder returns the state in a data folder that has this snapshot, which may be nil, and the log
// after it.
func stateFromFolder(snapshot []byte, log []sourceEntry) (*storage.State, error) {
	var from io.Reader
	if snapshot != nil {
		from = bytes.NewReader(snapshot)
	}
	var stored []*raft.Log
	for _, e := range log {
		l := &raft.Log{Index: e.Index, Term: e.Term, Data: e.Data}
		if e.Data == nil {
			l.Type = raft.LogNoop
		}
		stored = append(stored, l)
	}
	return salvage.Replay(from, stored, commitTimeout)
}

// stateFromBackup returns the state that is restored from a full backup of snapshot and from the changes, up
// to the cluster time until. If until is 0, all changes are applied.
func stateFromBackup(snapshot []byte, changes []sourceChanges, until lease.Instant,
) (s *storage.State, err error) {
	if s, err = storage.Restore(bytes.NewReader(snapshot)); err != nil {
		return nil, err
	}
	f, err := newFolder()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(f.dir)) }()
	m := backup.Manifest{Created: calendar(storage.ViewOf(s).Clock())}
	m.Describe(storage.ViewOf(s))
	whole, err := f.write(m, bytes.NewReader(snapshot))
	if err != nil {
		return nil, err
	}
	for _, c := range changes {
		m.After, m.Index = c.After, c.Index
		m.Created, m.Zero, m.Digest = calendar(c.At), zero, hex.EncodeToString(c.Digest[:])
		if _, err := f.write(m, backup.Changes(c.put)); err != nil {
			return nil, err
		}
	}
	options := backup.RestoreOptions{Keys: backup.Keys{Identity: f.identityFile()}, Decode: logcodec.Decode}
	if until != 0 {
		options.Until = calendar(until)
	}
	r, err := backup.Restore(whole, options)
	if err != nil {
		return nil, err
	}
	return r.State, nil
}

func (c *sourceChanges) put(put func(index uint64, entry []byte) error) error {
	for _, e := range c.Entries {
		if e.Data == nil {
			continue
		}
		if err := put(e.Index, e.Data); err != nil {
			return err
		}
	}
	return nil
}

// zero is the date of cluster time 0 in the manifests, in seconds since 1970.
const zero = 1_800_000_000

func calendar(at lease.Instant) time.Time { return time.Unix(zero+int64(at), 0).UTC() }

// folder is a temporary folder for backups, with the keys that sign and encrypt them.
type folder struct {
	dir       string
	cert, key []byte
	identity  *age.X25519Identity
}

func newFolder() (f folder, err error) {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return f, err
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	f.cert, err = x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	if err != nil {
		return f, err
	}
	if f.key, err = x509.MarshalPKCS8PrivateKey(signer); err != nil {
		return f, err
	}
	if f.identity, err = age.GenerateX25519Identity(); err != nil {
		return f, err
	}
	if f.dir, err = os.MkdirTemp("", "port67-sim-"); err != nil {
		return f, err
	}
	return f, os.WriteFile(f.identityFile(), []byte(f.identity.String()), 0o600)
}

func (f *folder) identityFile() string { return filepath.Join(f.dir, "identity") }

// write writes one file, and returns its path.
func (f *folder) write(m backup.Manifest, content io.WriterTo) (string, error) {
	var b bytes.Buffer
	m.Authority = f.cert
	if err := backup.Write(&b, &m, content, f.key, []age.Recipient{f.identity.Recipient()}); err != nil {
		return "", err
	}
	path := filepath.Join(f.dir, m.Name())
	return path, os.WriteFile(path, b.Bytes(), 0o600)
}
