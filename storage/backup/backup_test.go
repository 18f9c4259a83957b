package backup

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"port67/storage"
	"port67/storage/storagetest"
	"port67/test/bulk"
)

// authority returns the certificate and the key of an authority.
func authority(t *testing.T) (cert, key []byte) {
	t.Helper()
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	if cert, err = x509.CreateCertificate(rand.Reader, template, template, k.Public(), k); err != nil {
		t.Fatal(err)
	}
	if key, err = x509.MarshalPKCS8PrivateKey(k); err != nil {
		t.Fatal(err)
	}
	return cert, key
}

// made returns a state and a backup of it, with a recipient's identity.
func made(t *testing.T, sealed []byte, more ...string) (*storage.State, []byte, *age.X25519Identity) {
	t.Helper()
	cert, key := authority(t)
	a := storagetest.New()
	if err := a.Must(storage.Found{
		ClusterID: "c1", CACert: cert, CAKey: key, Node: storagetest.Member("n1", "10.67.0.2"),
	}); err != nil {
		t.Fatal(err)
	}
	id, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	to, err := Recipients(append(more, id.Recipient().String()))
	if err != nil {
		t.Fatal(err)
	}
	m := Manifest{Node: "n1", Created: time.Unix(1_800_000_000, 0).UTC(), Sealed: sealed}
	m.Describe(storage.ViewOf(a.State))
	var b bytes.Buffer
	if err := Write(&b, &m, a.State.Freeze(), key, to); err != nil {
		t.Fatal(err)
	}
	return a.State, b.Bytes(), id
}

func checked(b []byte) (*Archive, error) { return check(bytes.NewReader(b), int64(len(b)), &meter{}) }

func TestState_IsWhatWasWritten(t *testing.T) {
	want, b, id := made(t, nil)
	a, err := checked(b)
	if err != nil {
		t.Fatal(err)
	}
	if a.Cluster != "c1" || a.Index != 1 || a.Node != "n1" {
		t.Errorf("manifest is %+v", a.Manifest)
	}
	got, err := a.State([]age.Identity{id})
	if err != nil {
		t.Fatal(err)
	}
	if got.Digest() != want.Digest() {
		t.Error("another state came back")
	}
	if stranger, _ := age.GenerateX25519Identity(); stranger != nil {
		if _, err := a.State([]age.Identity{stranger}); err == nil {
			t.Error("a stranger's key opens it")
		}
	}
}

// Any change, truncation or addition is detected without a key.
func TestCheck_NoticesEveryChange(t *testing.T) {
	_, b, _ := made(t, nil)
	for i := range b {
		b[i] ^= 0x20
		if _, err := checked(b); err == nil {
			t.Errorf("octet %d of %d was changed, and nobody noticed", i, len(b))
		}
		b[i] ^= 0x20
	}
	for n := range b {
		if _, err := checked(b[:n]); err == nil || !strings.Contains(err.Error(), "copy the file again") {
			t.Errorf("%d of %d octets: got %v, want a refusal with the remedy", n, len(b), err)
		}
	}
	if _, err := checked(append(b, 0)); err == nil {
		t.Error("an octet was added, and nobody noticed")
	}
}

func TestWrite_KeepsSecrets(t *testing.T) {
	s, b, _ := made(t, nil)
	if _, key := storage.ViewOf(s).CA(); bytes.Contains(b, key[40:60]) {
		t.Error("a part of the authority's key stands in the backup")
	}
	if _, err := Recipients(nil); err == nil {
		t.Error("a backup for nobody was not refused")
	}
	if _, err := Recipients([]string{"AGE-SECRET-KEY-1XYZ"}); err == nil || strings.Contains(err.Error(), "1XYZ") {
		t.Errorf("a private key as a recipient: got %v, want an error without the key", err)
	}
}

func TestRestore_ByPassphrase(t *testing.T) {
	bulk.Postpone(t)
	recipient, sealed, err := Seal("\ufeffcorrect horse") // as earlier releases read a file from Notepad
	if err != nil {
		t.Fatal(err)
	}
	want, b, _ := made(t, sealed, recipient)
	dir := t.TempDir()
	file := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	path := file("b", b)
	last := int64(0)
	watch := func(done, all int64) {
		if part := done * 100 / all; part < last || part > 100 {
			t.Errorf("%d %% are done after %d %%", part, last)
		} else {
			last = part
		}
	}
	got, err := Restore(path, RestoreOptions{Keys: Keys{Passphrase: file("right", []byte("\ufeffcorrect horse\r\n"))}, Watch: watch})
	if err != nil {
		t.Fatal(err)
	}
	if got.State.Digest() != want.Digest() {
		t.Error("another state came back")
	}
	if last <= 50 { // The manifest, which is most of this backup, is read once.
		t.Errorf("%d %% are done at the end", last)
	}
	if _, err := Restore(path, RestoreOptions{Keys: Keys{Passphrase: file("wrong", []byte("battery staple"))}}); err == nil {
		t.Error("a wrong passphrase opens it")
	}
}
