package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// zoneKeyLenMax is the maximum number of bytes read from a key file.
const zoneKeyLenMax = 1 << 20

// zoneNoun returns the commands for zones on external DNS servers.
func (t *tool) zoneNoun() *cobra.Command {
	return noun("zone", "Show and check DNS zones, and set the keys for their updates",
		`Show and check the zones that the cluster updates on your DNS servers (ddns-zones in the
configuration), and add the keys that sign the updates. docs/operations/zones.md
explains how to set up the zones.`,
		t.zoneList(), t.zoneCheck(),
		noun("key", "Show, add and delete keys for DNS servers",
			`Show, add and delete the keys that sign zone updates. The keys are stored on all nodes,
and encrypted in backups. A key's secret is never shown.`,
			t.zoneKeyList(), t.zoneKeyAdd(), t.zoneKeyDelete()))
}

func (t *tool) zoneList() *cobra.Command {
	return t.reads(&cobra.Command{
		Use: "list", Short: "List zones",
		Long:    "List the zones into which names are written, and any problem that prevents updates.",
		Example: "  dhcpctl zone list", Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewNameServiceClient, adminv1.NameServiceClient.ListZones,
				&adminv1.ListZonesRequest{Stale: t.stale})
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error {
				table := columns{names: []string{"ZONE", "SERVERS", "KEY", "+CONFLICT", "+DHCID", "SINCE", "TROUBLE"}}
				for _, z := range resp.GetZones() {
					table.add(z.GetName(), strings.Join(z.GetServers(), ", "), orNone(z.GetKey()), z.GetConflict(),
						yesNo(z.GetDhcid()), orNone(clock(z.GetTroubleTime())), orNone(z.GetTrouble()))
				}
				return t.list(&table, wide, "no zones: the configuration has no ddns-zones")
			})
		},
	})
}

func (t *tool) zoneCheck() *cobra.Command {
	return &cobra.Command{
		Use: "check ZONE", Short: "Check whether names can be written into a zone",
		Long: `Ask each DNS server of a zone whether it accepts updates that are signed with the
configured key. The zone is not changed. The exit code is 1 if any server does not
accept them.`,
		Example: "  dhcpctl zone check example.org", Args: exactly("ZONE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewNameServiceClient, adminv1.NameServiceClient.CheckZone,
				&adminv1.CheckZoneRequest{Zone: args[0]})
			if err != nil {
				return err
			}
			bad := false
			table := columns{names: []string{"SERVER", "ANSWER"}}
			for _, a := range resp.GetAnswers() {
				answer := "accepts updates"
				if !a.GetOk() {
					bad, answer = true, a.GetText()
				}
				table.add(a.GetServer(), answer)
			}
			if err := t.show(resp, func(wide bool) error { return table.print(t.out, wide) }); err != nil || !bad {
				return err
			}
			return &doneError{exitRefused}
		},
	}
}

func (t *tool) zoneKeyList() *cobra.Command {
	return t.reads(&cobra.Command{
		Use: "list", Short: "List keys",
		Long:    "List the keys for DNS servers, and the zones that use each key. Secrets are not shown.",
		Example: "  dhcpctl zone key list", Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewNameServiceClient, adminv1.NameServiceClient.ListZoneKeys,
				&adminv1.ListZoneKeysRequest{Stale: t.stale})
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error {
				table := columns{names: []string{"NAME", "ALGORITHM", "+PRINCIPAL", "+KDC", "ZONES"}}
				for _, k := range resp.GetKeys() {
					table.add(k.GetName(), k.GetAlgorithm(), orNone(k.GetPrincipal()), orNone(k.GetKdc()),
						orNone(strings.Join(k.GetZones(), ", ")))
				}
				return t.list(&table, wide, "no keys")
			})
		},
	})
}

func (t *tool) zoneKeyAdd() *cobra.Command {
	var keytab string
	key := &adminv1.ZoneKey{}
	c := &cobra.Command{
		Use: "add NAME", Short: "Add or replace a key",
		Long: `Add a key, or replace the key with that name. The key is read from standard input, in
the format of tsig-keygen (BIND) or keymgr -t (Knot). The DNS server must know the key
by the same name.

For Active Directory, give the cluster's account, the account's keytab and a domain
controller.`,
		Example: "  tsig-keygen port67 > port67.key\n  dhcpctl zone key add port67 < port67.key\n" +
			"  dhcpctl zone key add ad --principal port67@AD.EXAMPLE.ORG --keytab port67.keytab --kdc 10.67.0.10",
		Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.PutZoneKeyRequest{Key: key, ValidateOnly: t.dryRun}
			key.Name = strings.ToLower(strings.TrimSuffix(args[0], "."))
			gss := keytab != "" || key.GetPrincipal() != "" || key.GetKdc() != ""
			if gss && (keytab == "" || key.GetPrincipal() == "" || key.GetKdc() == "") {
				return usagef(c, "--principal, --keytab and --kdc: give all three for Active Directory, or none")
			}
			var err error
			if gss {
				key.Algorithm = "gss-tsig"
				req.Secret, err = os.ReadFile(keytab)
			} else {
				key.Algorithm, req.Secret, err = t.readZoneKey(c, key.GetName())
			}
			if err != nil {
				return err
			}
			resp, err := call(t, c, waitDefault, adminv1.NewNameServiceClient,
				adminv1.NameServiceClient.PutZoneKey, req)
			if err != nil {
				return err
			}
			return t.report(resp, "key %s (%s)", resp.GetKey().GetName(), resp.GetKey().GetAlgorithm())
		},
	}
	c.Flags().StringVar(&key.Principal, "principal", "",
		"account of the cluster in Active Directory, with its realm")
	c.Flags().StringVar(&keytab, "keytab", "", "keytab file of the Active Directory account")
	c.Flags().StringVar(&key.Kdc, "kdc", "", "address of a domain controller (KDC)")
	c.ValidArgsFunction = t.completeWith(t.zoneKeyNames)
	return t.changes(c)
}

// readZoneKey reads the named key from standard input.
func (t *tool) readZoneKey(c *cobra.Command, name string) (algorithm string, secret []byte, err error) {
	if t.interactive {
		return "", nil, usagef(c, "%s: give the file with the key: %s %s < FILE", c.CommandPath(), c.CommandPath(),
			name)
	}
	src, err := io.ReadAll(io.LimitReader(t.in, zoneKeyLenMax))
	if err != nil {
		return "", nil, err
	}
	return parseZoneKey(string(src), name)
}

// Patterns for the parts of a key in BIND's format, key "NAME" { algorithm …; secret "…"; };, and in Knot's
// YAML format, id: NAME.
var (
	keyBegins    = regexp.MustCompile(`(?m)^\s*(?:key\s+"?([^\s"{]+)"?\s*\{|-?\s*id:\s*"?([^\s"]+)"?)`)
	keyAlgorithm = regexp.MustCompile(`\balgorithm:?\s+"?([A-Za-z0-9.-]+)`)
	keySecret    = regexp.MustCompile(`\bsecret:?\s+"?([A-Za-z0-9+/=]+)`)
)

// parseZoneKey finds the named key in a BIND or Knot key file.
func parseZoneKey(src, name string) (algorithm string, secret []byte, err error) {
	var others []string
	begins := keyBegins.FindAllStringSubmatchIndex(src, -1)
	for i, at := range begins {
		end := len(src)
		if i+1 < len(begins) {
			end = begins[i+1][0]
		}
		found := keyBegins.FindStringSubmatch(src[at[0]:end])
		if is := strings.ToLower(strings.TrimSuffix(found[1]+found[2], ".")); is != name {
			others = append(others, is)
			continue
		}
		a, s := keyAlgorithm.FindStringSubmatch(src[at[0]:end]), keySecret.FindStringSubmatch(src[at[0]:end])
		if a == nil || s == nil {
			return "", nil, fmt.Errorf("key %s: the file has no algorithm or no secret for it: create a new key "+
				"with tsig-keygen %s", name, name)
		}
		if secret, err = base64.StdEncoding.DecodeString(s[1]); err != nil {
			return "", nil, fmt.Errorf("key %s: the secret is not base64: copy the whole line", name)
		}
		return a[1], secret, nil
	}
	if len(others) > 0 {
		return "", nil, fmt.Errorf("no key %s in the file, which has %s: use the name by which the DNS server "+
			"knows the key", name, joinList(others))
	}
	return "", nil, fmt.Errorf("no key in the file: create one with tsig-keygen %s > %s.key", name, name)
}

func (t *tool) zoneKeyDelete() *cobra.Command {
	c := t.changes(&cobra.Command{
		Use: "delete NAME", Short: "Delete a key",
		Long:    "Delete a key that no zone of the configuration uses.",
		Example: "  dhcpctl zone key delete port67", Args: exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewNameServiceClient,
				adminv1.NameServiceClient.DeleteZoneKey,
				&adminv1.DeleteZoneKeyRequest{Name: args[0], ValidateOnly: t.dryRun})
			if err != nil {
				return err
			}
			return t.report(resp, "key %s deleted", resp.GetKey().GetName())
		},
	})
	c.ValidArgsFunction = t.completeWith(t.zoneKeyNames)
	return c
}
