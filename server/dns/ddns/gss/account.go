package gss

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"port67/storage/zone"
)

// account is the cluster's account in a Kerberos realm.
type account struct {
	*credentials.Credentials
	keys  *keytab.Keytab
	types []int32  // the ciphers that have keys, strongest first
	kdcs  []string // host:port of each KDC
	conf  *config.Config
	// replace is the command that replaces the keytab and keeps the other settings of the key.
	replace string
}

// signing lists the ciphers whose tokens are signed according to RFC 4121. RC4 tokens have a different
// format, and every current domain supports one of these ciphers.
var signing = [...]int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192,
	etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// Check returns the problems of a key that can be found without contacting any server.
func Check(key zone.Key) error {
	_, err := newAccount(key)
	return err
}

// newAccount reads the keytab of a key. Its errors reveal nothing from the keytab except principal names.
func newAccount(key zone.Key) (*account, error) {
	user, realm, ok := strings.Cut(key.Principal, "@")
	if !ok || user == "" || realm == "" {
		return nil, fmt.Errorf("principal %q has no realm: use the form port67@AD.EXAMPLE.ORG", key.Principal)
	}
	all, err := readKeytab(key.Secret)
	if err != nil {
		return nil, err
	}
	a := &account{keys: keytab.New(), conf: config.New(), replace: replaceCommand(key)}
	var others []string
	for _, e := range all.Entries {
		name := e.Principal.String()
		if !strings.EqualFold(name, key.Principal) {
			others = append(others, name)
			continue
		}
		// Active Directory ignores the case of names, but key lookup does not, so use the keytab's spelling.
		user, realm, _ = strings.Cut(name, "@")
		a.keys.Entries = append(a.keys.Entries, e)
	}
	if len(a.keys.Entries) == 0 {
		slices.Sort(others)
		return nil, fmt.Errorf("the keytab has no key for %s (it has keys for %s): use a principal from "+
			"the keytab, or make a new keytab",
			key.Principal, cmp.Or(strings.Join(slices.Compact(others), ", "), "nobody"))
	}
	a.onlyNewest()
	if len(a.types) == 0 {
		return nil, fmt.Errorf("the keytab has no AES key for %s: make a new keytab with ktpass -crypto "+
			"AES256-SHA1", key.Principal)
	}
	if a.kdcs, err = kdcs(key.KDC); err != nil {
		return nil, err
	}
	a.Credentials = credentials.New(user, realm).WithKeytab(a.keys)
	a.conf.LibDefaults.DefaultRealm = realm
	a.conf.LibDefaults.DefaultTktEnctypeIDs = a.types
	a.conf.LibDefaults.DefaultTGSEnctypeIDs = signing[:]
	return a, nil
}

// readKeytab parses a keytab. It replaces the library's errors, because they contain the keys.
func readKeytab(octets []byte) (k *keytab.Keytab, err error) {
	defer func() {
		if recover() != nil {
			err = errKeytab
		}
	}()
	k = keytab.New()
	if len(octets) == 0 || k.Unmarshal(octets) != nil {
		return nil, errKeytab
	}
	return k, nil
}

var errKeytab = errors.New("the file is not a keytab: use the file that ktpass, ktutil or kadmin has written")

// onlyNewest keeps only the newest key of each cipher, because a keytab retains keys from before a password
// change. It compares key versions, because ktpass writes no timestamps.
func (a *account) onlyNewest() {
	all := a.keys.Entries
	a.keys.Entries = nil
	for _, cipher := range append(signing[:len(signing):len(signing)], etypeID.RC4_HMAC) {
		newest := -1
		for i, e := range all {
			if e.Key.KeyType == cipher && (newest < 0 || e.KVNO > all[newest].KVNO) {
				newest = i
			}
		}
		if newest >= 0 {
			a.keys.Entries = append(a.keys.Entries, all[newest])
			a.types = append(a.types, cipher)
		}
	}
}

// kdcs parses a list of KDC addresses or names, separated by commas or spaces. The default port is 88.
func kdcs(list string) ([]string, error) {
	var all []string
	for _, word := range splitKDCs(list) {
		if a, err := netip.ParseAddr(strings.Trim(word, "[]")); err == nil {
			word = net.JoinHostPort(a.String(), portKDC)
		} else if _, _, err := net.SplitHostPort(word); err != nil {
			word = net.JoinHostPort(word, portKDC)
		}
		all = append(all, word)
	}
	if len(all) == 0 {
		return nil, errors.New("no KDC is specified: give the address of a domain controller with --kdc")
	}
	return all, nil
}

// splitKDCs splits a list at commas and spaces.
func splitKDCs(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

const portKDC = "88"
