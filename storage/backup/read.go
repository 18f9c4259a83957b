package backup

import (
	"bufio"
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"

	"port67/internal/feature"
	"port67/internal/readtext"
	"port67/storage"
)

// Archive is a backup with a valid signature.
type Archive struct {
	Manifest
	content *io.SectionReader
	meter   *meter
}

// Watch receives the number of backup bytes read so far, and the total. It may be nil.
type Watch func(done, all int64)

// meter counts the bytes that are read.
type meter struct {
	watch     Watch
	done, all int64
}

// Write is part of io.Writer. It counts b as read.
func (m *meter) Write(b []byte) (int, error) {
	m.done += int64(len(b))
	if m.watch != nil {
		m.watch(m.done, m.all)
	}
	return len(b), nil
}

// readManifest returns the unverified manifest of a backup, and its end offset.
func readManifest(from io.ReaderAt, size int64) (m Manifest, end int64, err error) {
	head := make([]byte, len(header)+4)
	n, err := from.ReadAt(head, 0)
	if !strings.HasPrefix(header, string(head[:min(n, len(header))])) || err != nil && !errors.Is(err, io.EOF) {
		return m, 0, errors.New("not a Port67 backup, or made by a later release")
	}
	length := int64(binary.BigEndian.Uint32(head[len(header):]))
	end = int64(len(head)) + length
	if length > manifestLenMax || end >= size {
		return m, 0, errCutOff
	}
	about := make([]byte, length)
	if _, err := from.ReadAt(about, int64(len(head))); err != nil {
		return m, 0, errCutOff
	}
	var stored storedManifest
	if err := json.Unmarshal(about, &stored); err != nil {
		return m, 0, errAltered
	}
	m = stored.Manifest
	m.level = stored.Level
	return m, end, nil
}

// Open reads a whole backup and verifies its signature with the certificate in the manifest. This proves that
// nothing was altered or cut off after signing. The caller decides whether to trust the certificate, and
// closes the file.
func Open(path string, watch Watch) (*Archive, *os.File, error) {
	return open(path, &meter{watch: watch, all: sizeOf(path)})
}

// check verifies the content of a file for Open.
func check(from io.ReaderAt, size int64, m *meter) (*Archive, error) {
	about, begin, err := readManifest(from, size)
	if err != nil {
		return nil, err
	}
	var n [1]byte
	if _, err := from.ReadAt(n[:], size-1); err != nil {
		return nil, err
	}
	signature := make([]byte, n[0])
	end := size - 1 - int64(n[0])
	if end <= begin {
		return nil, errCutOff
	}
	if _, err := from.ReadAt(signature, end); err != nil {
		return nil, err
	}
	sum := sha256.New()
	if _, err := io.Copy(io.MultiWriter(sum, m), io.NewSectionReader(from, 0, end)); err != nil {
		return nil, err
	}
	cert, err := about.authority()
	if err != nil {
		return nil, errAltered
	}
	key, ok := cert.PublicKey.(*ecdsa.PublicKey)
	if !ok || !ecdsa.VerifyASN1(key, sum.Sum(nil), signature) {
		return nil, errAltered
	}
	return &Archive{about, io.NewSectionReader(from, begin, end-begin), m}, nil
}

var (
	errCutOff  = errors.New("cut off: the end of the backup is missing" + damagedRemedy)
	errAltered = errors.New("altered or cut off: its signature is wrong" + damagedRemedy)
)

const damagedRemedy = "; copy the file again from its source, in binary mode, or use an earlier backup"

// openStored opens a backup, which cannot be a pipe, because it is read more than once.
func openStored(path string) (*os.File, error) {
	if err := readtext.CheckStored(path); err != nil {
		return nil, err
	}
	return os.Open(path)
}

func open(path string, m *meter) (*Archive, *os.File, error) {
	f, err := openStored(path)
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat()
	if err == nil {
		var a *Archive
		if a, err = check(f, info.Size(), m); err == nil {
			return a, f, nil
		}
	}
	return nil, nil, errors.Join(fmt.Errorf("%s: %w", path, err), f.Close())
}

// sizeOf returns the total size of the files, for progress reports.
func sizeOf(paths ...string) (size int64) {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			size += info.Size()
		}
	}
	return size
}

// open decrypts the content.
func (a *Archive) open(identities []age.Identity) (*bufio.Reader, error) {
	if _, err := a.content.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	opened, err := age.Decrypt(bufio.NewReaderSize(io.TeeReader(a.content, a.meter), 1<<16), identities...)
	if err != nil {
		return nil, fmt.Errorf("none of these keys can decrypt the backup: %w", err)
	}
	unpacked, err := gzip.NewReader(opened)
	if err != nil {
		return nil, err
	}
	return bufio.NewReaderSize(unpacked, 1<<16), nil
}

// State decrypts and restores the state, and checks its digest against the manifest.
func (a *Archive) State(identities []age.Identity) (*storage.State, error) {
	if a.After > 0 {
		return nil, errors.New("contains only changes: specify the preceding full backup, and this file is " +
			"read as well")
	}
	content, err := a.open(identities)
	if err != nil {
		return nil, err
	}
	s, err := storage.Restore(content)
	if err != nil {
		return nil, a.explain(err)
	}
	return s, a.explain(a.checkDigest(s))
}

// explain replaces an error in the decrypted content if the backup is newer than this program. Unknown data
// looks like damage to the parsers, but the signature has shown that the file is intact.
func (a *Archive) explain(err error) error {
	if err == nil || a.level <= feature.Latest {
		return err
	}
	return fmt.Errorf("the backup is newer than this program (it has feature level %d, and this release "+
		"supports up to %d): use Port67 %s or later", a.level, feature.Latest, a.Version)
}

// checkDigest returns an error if s is not the state that the cluster had at the end of the backup.
func (a *Archive) checkDigest(s *storage.State) error {
	if digest := s.Digest(); hex.EncodeToString(digest[:]) != a.Digest {
		return fmt.Errorf("the digest of the state is %x, but the manifest says %s", digest, a.Digest)
	}
	return nil
}

// Keys names the file that decrypts a backup: a file with age identities, or with a passphrase. Only one
// field is set.
type Keys struct{ Identity, Passphrase string }

// unlock returns the identities for keys.
func (a *Archive) unlock(keys Keys) ([]age.Identity, error) {
	if keys.Identity != "" {
		text, err := readtext.File(keys.Identity)
		if err != nil {
			return nil, fmt.Errorf("identity: %w", err)
		}
		ids, err := age.ParseIdentities(strings.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("identity %s: %w", keys.Identity, err)
		}
		return ids, nil
	}
	readings, err := passphrasesIn(keys.Passphrase)
	if err != nil {
		return nil, err
	}
	for _, passphrase := range readings {
		var ids []age.Identity
		if ids, err = a.Unseal(passphrase); err == nil {
			return ids, nil
		}
	}
	return nil, fmt.Errorf("passphrase %s: %w", keys.Passphrase, err)
}
