package main

import (
	"fmt"
	"net/url"
	"strings"

	"port67/cmd/port67d/node"
	"port67/server/admin/sso"
	"port67/storage/access"
)

// signInKeys returns the node file keys for single sign-on.
func signInKeys() []settingKey {
	text := func(of func(*sso.Options) *string) func(*node.Settings, rawValue) error {
		return func(s *node.Settings, word rawValue) error {
			*of(&s.SignIn) = strings.Join(word.values, "")
			return nil
		}
	}
	return []settingKey{
		{path: "sign-in.issuer", text: "single sign-on: URL of the OpenID Connect provider", value: "https URL",
			example: "https://login.example.org", unset: "none", take: func(s *node.Settings, word rawValue) error {
				return takeHTTPS(&s.SignIn.Issuer, word)
			}},
		{path: "sign-in.client-id", text: "single sign-on: client ID of this cluster at the provider", value: "text", example: "port67",
			take: text(func(o *sso.Options) *string { return &o.ClientID })},
		{path: "sign-in.secret-file", text: "single sign-on: file with the client secret", value: absolutePath,
			example: "/etc/port67/sign-in.secret", take: func(s *node.Settings, word rawValue) error {
				return takePath(&s.SignIn.SecretFile, strings.Join(word.values, ""))
			}},
		{path: "sign-in.url", text: "single sign-on: URL of this node's web console",
			value: "https URL without a path", example: "https://n1.example.org:6702", take: takeConsole},
		{path: "sign-in.accounts", text: "single sign-on: VALUE=ACCOUNT pairs that map claim values to " +
			"accounts (the first match applies)", value: "pairs of a value and an account",
			example: "netops=operators", list: true, take: takeGrants},
		{path: "sign-in.claim", text: "single sign-on: claim to compare with sign-in.accounts", value: "text", example: "memberOf",
			preset: "groups", take: text(func(o *sso.Options) *string { return &o.Claim })},
		{path: "sign-in.person", text: "single sign-on: claim that names the person in audit records",
			value: "text", example: "preferred_username", preset: "email",
			take: text(func(o *sso.Options) *string { return &o.Person })},
		{path: "sign-in.scopes", text: "single sign-on: scopes to request besides openid",
			value: "list of scopes", example: "groups",
			preset: "profile,email", list: true, take: func(s *node.Settings, word rawValue) error {
				s.SignIn.Scopes = word.values
				return nil
			}},
	}
}

// takeHTTPS parses an https URL without user, query or fragment.
func takeHTTPS(to *string, word rawValue) error {
	v := strings.Join(word.values, "")
	u, err := url.Parse(v)
	if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return fmt.Errorf("%q: must be an https URL, as in https://login.example.org", v)
	}
	*to = v
	return nil
}

// takeConsole parses the URL of the console, which must not have a path.
func takeConsole(s *node.Settings, word rawValue) error {
	err := takeHTTPS(&s.SignIn.URL, word)
	s.SignIn.URL = strings.TrimSuffix(s.SignIn.URL, "/")
	if err == nil && strings.Count(s.SignIn.URL, "/") > 2 {
		err = fmt.Errorf("%q: the console's URL must not have a path: give only its host and port", s.SignIn.URL)
	}
	return err
}

// takeGrants parses VALUE=ACCOUNT pairs. A value may contain =, but an account name cannot.
func takeGrants(s *node.Settings, word rawValue) error {
	for _, v := range word.values {
		i := strings.LastIndexByte(v, '=')
		if i < 1 || !access.ValidName(v[i+1:]) {
			return fmt.Errorf("%q: must be a claim value from the provider and an account name, as in "+
				"netops=operators", v)
		}
		s.SignIn.Grants = append(s.SignIn.Grants, sso.Grant{Value: v[:i], Account: v[i+1:]})
	}
	return nil
}

// missingForSignIn describes the settings that single sign-on still needs. It returns "" if the settings are
// complete or single sign-on is off.
func missingForSignIn(s *node.Settings) string {
	var missing []string
	needed := []struct {
		key   string
		there bool
	}{
		{"issuer", s.SignIn.Issuer != ""}, {"client-id", s.SignIn.ClientID != ""},
		{"secret-file", s.SignIn.SecretFile != ""}, {"url", s.SignIn.URL != ""}, {"accounts", len(s.SignIn.Grants) > 0},
	}
	for _, n := range needed {
		if !n.there {
			missing = append(missing, n.key)
		}
	}
	switch {
	case len(missing) == len(needed):
		return ""
	case len(missing) > 0:
		return "missing " + strings.Join(missing, ", ") + ": set all required sign-in keys, or none"
	case s.AdminListen == "":
		return "the console is off: set admin.listen"
	}
	return ""
}
