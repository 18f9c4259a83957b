package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
)

// sealedWith returns an archive that a passphrase opens. Its key derivation is cheap, unlike that of Seal.
func sealedWith(t *testing.T, passphrase string) *Archive {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	to, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		t.Fatal(err)
	}
	to.SetWorkFactor(1)
	var b bytes.Buffer
	w, err := age.Encrypt(&b, to)
	if err == nil {
		_, err = io.WriteString(w, identity.String())
	}
	if err != nil || w.Close() != nil {
		t.Fatalf("not sealed: %v", err)
	}
	return &Archive{Manifest: Manifest{Sealed: b.Bytes()}}
}

// A passphrase file opens the backups that any release has made with the file.
func TestUnlock_ReadingsOfAllReleases(t *testing.T) {
	for name, c := range map[string]struct{ file, now, former string }{
		"random bytes":              {"\x9c\xe1\r\x80\xfa\n\x11", "\x9c\xe1\r\x80\xfa", "\x9c\xe1"},
		"a carriage return at once": {"\r\xe1\x80", "\r\xe1\x80", "\r\xe1\x80"},
		"UTF-16":                    {"\xff\xfea\x00b\x00\r\x00\n\x00", "ab", "\xff\xfea\x00b\x00\r\x00"},
		"UTF-16 without a mark":     {"a\x00b\x00\n\x00", "ab", "a\x00b\x00"},
		"random bytes like UTF-16":  {"\x00a\xdc\x01\xdc\x02", "a\ufffd\ufffd", "\x00a\xdc\x01\xdc\x02"},
		"text with a return":        {"ab\rcd\n", "ab", "ab\rcd"},
		"a byte-order mark":         {"\ufeffab\r\n", "ab", "\ufeffab"},
	} {
		path := filepath.Join(t.TempDir(), "passphrase")
		if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadPassphrase(path); got != c.now {
			t.Errorf("%s: a new backup gets %q, %v, want %q", name, got, err, c.now)
		}
		for passphrase, opens := range map[string]bool{c.now: true, c.former: true, "another": false} {
			if _, err := sealedWith(t, passphrase).unlock(Keys{Passphrase: path}); (err == nil) != opens {
				t.Errorf("%s: sealed with %q: got %v, want opened: %v", name, passphrase, err, opens)
			}
		}
	}
}
