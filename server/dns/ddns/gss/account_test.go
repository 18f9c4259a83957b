package gss

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"port67/storage/zone"
)

// entry is a key in a keytab.
type entry struct {
	principal, password string
	version             uint8
	cipher              int32
}

func keytabOf(t *testing.T, entries ...entry) []byte {
	t.Helper()
	k := keytab.New()
	for _, e := range entries {
		// ktpass writes no timestamps.
		err := k.AddEntry(e.principal, "AD.EXAMPLE.ORG", e.password, time.Unix(0, 0), e.version, e.cipher)
		if err != nil {
			t.Fatal(err)
		}
	}
	octets, err := k.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return octets
}

func adKey(t *testing.T) zone.Key {
	return zone.Key{
		Name: "ad", Algorithm: "gss-tsig", Principal: "port67@AD.EXAMPLE.ORG", KDC: "10.67.0.10",
		Secret: keytabOf(t, entry{"port67", "secret", 2, etypeID.AES256_CTS_HMAC_SHA1_96}),
	}
}

func TestCheck(t *testing.T) {
	good := adKey(t)
	for _, c := range []struct {
		what   string
		change func(*zone.Key)
		want   string // part of the error; empty for no error
	}{
		{"good", func(*zone.Key) {}, ""},
		{"another case", func(k *zone.Key) { k.Principal = "Port67@ad.example.org" }, ""},
		{"no realm", func(k *zone.Key) { k.Principal = "port67" }, "use the form port67@AD.EXAMPLE.ORG"},
		{"no keytab", func(k *zone.Key) { k.Secret = nil }, "the file is not a keytab"},
		{"a text", func(k *zone.Key) { k.Secret = []byte("password") }, "the file is not a keytab"},
		{"half a keytab", func(k *zone.Key) { k.Secret = k.Secret[:20] }, "the file is not a keytab"},
		{"another account", func(k *zone.Key) { k.Principal = "dhcp@AD.EXAMPLE.ORG" }, "it has keys for port67@AD.EXAMPLE.ORG"},
		{"only DES", func(k *zone.Key) {
			k.Secret = keytabOf(t, entry{"port67", "secret", 2, etypeID.DES3_CBC_SHA1_KD})
		}, "ktpass -crypto AES256-SHA1"},
		{"no KDC", func(k *zone.Key) { k.KDC = " " }, "--kdc"},
	} {
		key := good
		c.change(&key)
		err := Check(key)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.what, err, c.want)
		}
	}
}

// A keytab contains old keys in any order. The newest key of each cipher is used, strongest cipher first.
func TestNewAccount_NewestKeys(t *testing.T) {
	key := adKey(t)
	aes, rc4 := int32(etypeID.AES256_CTS_HMAC_SHA1_96), int32(etypeID.RC4_HMAC)
	key.Secret = keytabOf(t, entry{"port67", "new", 3, rc4}, entry{"port67", "old", 2, aes}, entry{"port67", "new", 3, aes},
		entry{"port67", "older", 1, aes}, entry{"somebody", "else", 9, aes})
	a, err := newAccount(key)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(a.types, []int32{aes, rc4}) {
		t.Errorf("ciphers %v, want AES before RC4", a.types)
	}
	for i, e := range a.keys.Entries {
		if e.KVNO != 3 || e.Key.KeyType != a.types[i] {
			t.Errorf("key %d has version %d and cipher %d, want 3 and %d", i, e.KVNO, e.Key.KeyType, a.types[i])
		}
	}
}

func TestKDCs(t *testing.T) {
	got, err := kdcs("10.67.0.10, dc2.ad.example.org 2001:db8::10,[2001:db8::11],[2001:db8::12]:8888,10.67.0.11:750")
	want := []string{
		"10.67.0.10:88", "dc2.ad.example.org:88", "[2001:db8::10]:88", "[2001:db8::11]:88", "[2001:db8::12]:8888",
		"10.67.0.11:750",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v, want %v", got, err, want)
	}
}

// A dead KDC leaves time for the next KDC, and is not tried again.
func TestAsk_PassesDeadKDC(t *testing.T) {
	dead, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer dead.Close()
	alive, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer alive.Close()
	go func() {
		for {
			conn, err := alive.Accept()
			if err != nil {
				return
			}
			e := messages.NewKRBError(types.PrincipalName{NameString: []string{"krbtgt"}}, "AD.EXAMPLE.ORG", 6, "")
			octets, _ := e.Marshal()
			conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(octets))), octets...))
			conn.Close()
		}
	}()
	key := adKey(t)
	key.KDC = dead.Addr().String() + "," + alive.Addr().String()
	a, err := newAccount(key)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	var refused messages.KRBError
	if _, err := a.ask(ctx, []byte("request")); !errors.As(err, &refused) || refused.ErrorCode != 6 {
		t.Errorf("%v, want the refusal of the second KDC", err)
	}
	if !slices.Equal(a.kdcs, []string{alive.Addr().String()}) {
		t.Errorf("%v is asked next", a.kdcs)
	}
}
