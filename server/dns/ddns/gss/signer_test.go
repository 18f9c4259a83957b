package gss

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"port67/storage/config"
)

// A security context is used until shortly before it expires, unless the key changes or Forget is called.
func TestSigner_Present(t *testing.T) {
	dc1 := config.ZoneServer{Name: "dc1.ad.example.org", Addr: netip.MustParseAddrPort("10.67.0.10:53")}
	key := adKey(t)
	at := contextKey{dc1, key.Name}
	s := New()
	is := func(what string, want *securityContext) {
		t.Helper()
		if got := s.present(at, key); got != want {
			t.Errorf("%s: %p, want %p", what, got, want)
		}
	}
	is("nothing agreed", nil)
	a := &securityContext{key: key, until: time.Now().Add(lifetime)}
	s.contexts[at] = a
	is("agreed", a)
	if name, signs, err := s.Agree(t.Context(), dc1, key); name != a.name || signs != a || err != nil {
		t.Errorf("agreed anew: %s, %v, %v", name, signs, err)
	}
	key.KDC = "10.67.0.11"
	is("another KDC", nil)
	key = a.key
	a.until = time.Now().Add(expiryMargin / 2)
	is("about to end", nil)
	s.contexts[at] = &securityContext{key: key, until: time.Now().Add(lifetime)}
	s.Forget(dc1)
	is("forgotten", nil)
}

func TestSigner_Agree_NamesWhatIsMissing(t *testing.T) {
	_, _, err := New().Agree(t.Context(), config.ZoneServer{Addr: netip.MustParseAddrPort("10.67.0.10:53")}, adKey(t))
	if err == nil || !strings.Contains(err.Error(), "servers: [dc1.ad.example.org=10.67.0.10]") {
		t.Errorf("a server without a name: %v", err)
	}
}

func TestExplain(t *testing.T) {
	a, err := newAccount(adKey(t))
	if err != nil {
		t.Fatal(err)
	}
	const login, dc1 = "", "dc1.ad.example.org"
	for _, c := range []struct {
		code   int32
		server string
		clock  time.Duration // offset of the KDC's clock
		want   string
	}{
		{errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN, login, 0, "has no account port67@AD.EXAMPLE.ORG"},
		{errorcode.KDC_ERR_PREAUTH_FAILED, login, 0, "make a new keytab"},
		{errorcode.KDC_ERR_PREAUTH_FAILED, login, 7 * time.Minute, "7m0s behind that"},
		{errorcode.KRB_AP_ERR_SKEW, login, -time.Hour, "1h0m0s ahead of that"},
		{errorcode.KDC_ERR_CLIENT_REVOKED, login, 0, "enable it"},
		{errorcode.KDC_ERR_KEY_EXPIRED, login, 0, "password of port67@AD.EXAMPLE.ORG has expired"},
		{errorcode.KDC_ERR_ETYPE_NOSUPP, login, 0, "-crypto AES256-SHA1"},
		{errorcode.KDC_ERR_ETYPE_NOSUPP, dc1, 0, "allow AES"},
		{errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN, login, 0, "correct --kdc"},
		{errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN, dc1, 0, "has no DNS server dc1.ad.example.org"},
		{errorcode.KDC_ERR_POLICY, dc1, 0, "KDC_ERR_POLICY"},
	} {
		refused := messages.NewKRBError(types.PrincipalName{}, "AD.EXAMPLE.ORG", c.code, "")
		refused.STime = refused.STime.Add(c.clock)
		if got := a.explain(refused, c.server).Error(); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %q", errorcode.Lookup(c.code), got, c.want)
		}
	}
}

// The advice for an outdated keytab is a complete command that a shell accepts.
func TestExplain_PrintsTheCompleteCommand(t *testing.T) {
	for _, c := range []struct{ user, kdc, want string }{
		{"port67", "10.67.0.10", "--principal port67@AD.EXAMPLE.ORG --keytab FILE --kdc 10.67.0.10"},
		{"port67", "10.67.0.10, dc2.ad.example.org:88", "--principal port67@AD.EXAMPLE.ORG --keytab FILE --kdc 10.67.0.10,dc2.ad.example.org:88"},
		{"DHCP$", "[2001:db8::10]:88", "--principal 'DHCP$@AD.EXAMPLE.ORG' --keytab FILE --kdc '[2001:db8::10]:88'"},
	} {
		key := adKey(t)
		key.Principal, key.KDC = c.user+"@AD.EXAMPLE.ORG", c.kdc
		key.Secret = keytabOf(t, entry{c.user, "secret", 2, etypeID.AES256_CTS_HMAC_SHA1_96})
		a, err := newAccount(key)
		if err != nil {
			t.Fatal(err)
		}
		for _, code := range []int32{errorcode.KDC_ERR_PREAUTH_FAILED, errorcode.KDC_ERR_KEY_EXPIRED} {
			got := a.explain(messages.NewKRBError(types.PrincipalName{}, "AD.EXAMPLE.ORG", code, ""), "").Error()
			if want := "dhcpctl zone key add ad " + c.want; !strings.HasSuffix(got, want) {
				t.Errorf("%s: got %q, want it to end with %q", errorcode.Lookup(code), got, want)
			}
		}
	}
}
