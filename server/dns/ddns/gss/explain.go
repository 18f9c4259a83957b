package gss

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"

	"port67/internal/shellquote"
	"port67/storage/zone"
)

// skewMax is the maximum clock difference. Kerberos and TSIG have the same limit (RFC 4120 §8.2,
// RFC 8945 §10).
const skewMax = 5 * time.Minute

func skewed(other time.Time) bool { return time.Since(other).Abs() > skewMax }

func wrongClock(other time.Time) error {
	apart, way := time.Since(other).Round(time.Second), "ahead of"
	if apart < 0 {
		apart, way = -apart, "behind"
	}
	return fmt.Errorf("the clock of this node is %v %s that of the domain controller, and the limit is 5 "+
		"minutes: synchronise both with the same NTP servers", apart, way)
}

// oldKey returns the error for a keytab that does not match the account's current password.
func (a *account) oldKey() error {
	return fmt.Errorf("the keytab of %s is out of date, because the account's password was changed: make a "+
		"new keytab, and add it with %s", a.Principal(), a.replace)
}

// replaceCommand returns the command that gives key a new keytab. Only the name of the file is unknown here.
func replaceCommand(key zone.Key) string {
	return fmt.Sprintf("dhcpctl zone key add %s --principal %s --keytab FILE --kdc %s", key.Name,
		shellquote.Quote(key.Principal), shellquote.Quote(strings.Join(splitKDCs(key.KDC), ",")))
}

// Principal returns the account's name in the form user@REALM.
func (a *account) Principal() string { return a.UserName() + "@" + a.Domain() }

// explain converts a KDC error into a message with a remedy, and returns other errors unchanged. server is
// the server for which a ticket was requested, or empty during the login.
func (a *account) explain(err error, server string) error {
	var refused messages.KRBError
	if !errors.As(err, &refused) {
		return err
	}
	if skewed(refused.STime) {
		return wrongClock(refused.STime)
	}
	switch code := refused.ErrorCode; {
	case code == errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN:
		return fmt.Errorf("the domain has no account %s: create it, or correct --principal in %s", a.Principal(),
			a.replace)
	case code == errorcode.KDC_ERR_PREAUTH_FAILED, code == errorcode.KRB_AP_ERR_BAD_INTEGRITY:
		return a.oldKey()
	case code == errorcode.KDC_ERR_CLIENT_REVOKED, code == errorcode.KDC_ERR_NAME_EXP:
		return fmt.Errorf("the account %s is disabled, locked or expired: enable it in the domain",
			a.Principal())
	case code == errorcode.KDC_ERR_KEY_EXPIRED:
		return fmt.Errorf("the password of %s has expired: set a new password that never expires, make a "+
			"new keytab, and add it with %s", a.Principal(), a.replace)
	case code == errorcode.KDC_ERR_ETYPE_NOSUPP && server == "":
		return fmt.Errorf("the domain accepts none of the ciphers in the keytab of %s: make a new keytab "+
			"with ktpass -crypto AES256-SHA1", a.Principal())
	case code == errorcode.KDC_ERR_ETYPE_NOSUPP:
		return fmt.Errorf("the server %s does not support AES: allow AES for its account in the domain",
			server)
	case code == errorcode.KDC_ERR_WRONG_REALM, code == errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN && server == "":
		return fmt.Errorf("the KDC does not belong to the domain %s: correct --kdc or --principal in %s",
			a.Domain(), a.replace)
	case code == errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return fmt.Errorf("the domain %s has no DNS server %s: write its full name in ddns-zones as setspn -L "+
			"lists it (DNS/…), and use an account of the server's own domain", a.Domain(), server)
	}
	return fmt.Errorf("the KDC of %s refuses %s: %s", a.Domain(), a.Principal(), refused.Error())
}
