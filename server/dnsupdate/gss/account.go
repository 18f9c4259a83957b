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

// account is who the cluster is in a realm of Kerberos.
type account struct {
	*credentials.Credentials
	keys  *keytab.Keytab
	types []int32  // the ciphers for which there are keys, the strongest first
	kdcs  []string // host and port of each
	conf  *config.Config
}

// signing are the ciphers by which tokens are signed as RFC 4121 says. Those of RC4 look different, and every
// server that has a domain of today knows one of these.
var signing = [...]int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192,
	etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// Check returns what is wrong with the words of a key, as far as one can know without asking anybody.
func Check(key zone.Key) error {
	_, err := newAccount(key)
	return err
}

// newAccount reads the keytab of a key. Its errors never have anything of the keytab but names.
func newAccount(key zone.Key) (*account, error) {
	user, realm, ok := strings.Cut(key.Principal, "@")
	if !ok || user == "" || realm == "" {
		return nil, fmt.Errorf("principal %q has no realm: use the form port67@AD.EXAMPLE.ORG", key.Principal)
	}
	all, err := readKeytab(key.Secret)
	if err != nil {
		return nil, err
	}
	a := &account{keys: keytab.New(), conf: config.New()}
	var others []string
	for _, e := range all.Entries {
		name := e.Principal.String()
		if !strings.EqualFold(name, key.Principal) {
			others = append(others, name)
			continue
		}
		// Names of Active Directory have any case; those of keys have one.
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

// readKeytab reads a keytab. The errors of the library show the keys, so they are replaced.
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

// onlyNewest keeps one key for each cipher, the last: a keytab keeps those from before a change of the
// password. ktpass writes no times, so versions count.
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

// kdcs reads the addresses or names of KDCs, separated by commas or spaces. Their port is 88 if none is
// named.
func kdcs(list string) ([]string, error) {
	var all []string
	for word := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || r == ' ' }) {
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

const portKDC = "88"
