package main

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/readtext"
	adminv1 "port67/proto/admin/v1"
)

// zoneNoun returns the commands for zones on external DNS servers.
func zoneNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("zone", "Show and check DNS zones, and set the keys for their updates",
		`Show and check the zones that the cluster updates on your DNS servers (ddns-zones in the
configuration), and add the keys that sign the updates. docs/operations/names.md
explains how to set up the zones.`,
		zoneList(inv), zoneCheck(inv),
		cli.Noun("key", "Show, add and delete keys for DNS servers",
			`Show, add and delete the keys that sign zone updates. The keys are stored on all nodes,
and encrypted in backups. A key's secret is never shown.`,
			zoneKeyList(inv), zoneKeyAdd(inv), zoneKeyDelete(inv)))
}

func zoneList(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use: "list", Short: "List zones",
		Long:    "List the zones into which names are written, and any problem that prevents updates.",
		Example: "  dhcpctl zone list", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).ListZones(c.Context(), &adminv1.ListZonesRequest{Stale: inv.Stale})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error {
				table := output.Table{Columns: []string{"ZONE", "SERVERS", "KEY", "+CONFLICT", "+DHCID", "SINCE",
					"TROUBLE"}}
				for _, z := range resp.GetZones() {
					table.Add(z.GetName(), strings.Join(z.GetServers(), ", "), output.OrNone(z.GetKey()), z.GetConflict(),
						yesNo(z.GetDhcid()), output.OrNone(output.Clock(z.GetTroubleTime())), output.OrNone(z.GetTrouble()))
				}
				return inv.List(&table, wide, "no zones: the configuration has no ddns-zones")
			})
		},
	})
}

func zoneCheck(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use: "check ZONE", Short: "Check whether names can be written into a zone",
		Long: `Ask each DNS server of a zone whether it accepts updates that are signed with the
configured key. The zone is not changed. The exit code is 1 if any server does not
accept them.`,
		Example: "  dhcpctl zone check example.org", Args: cli.Exactly("ZONE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).CheckZone(c.Context(), &adminv1.CheckZoneRequest{Zone: args[0]})
			if err != nil {
				return err
			}
			bad := false
			table := output.Table{Columns: []string{"SERVER", "ANSWER"}}
			for _, a := range resp.GetAnswers() {
				answer := "accepts updates"
				if !a.GetOk() {
					bad, answer = true, a.GetText()
				}
				table.Add(a.GetServer(), answer)
			}
			if err := inv.Show(resp, func(wide bool) error { return table.Print(inv.Out, wide) }); err != nil || !bad {
				return err
			}
			return invocation.Exit(invocation.ExitRefused)
		},
	}
}

func zoneKeyList(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use: "list", Short: "List keys",
		Long:    "List the keys for DNS servers, and the zones that use each key. Secrets are not shown.",
		Example: "  dhcpctl zone key list", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).ListZoneKeys(c.Context(), &adminv1.ListZoneKeysRequest{Stale: inv.Stale})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error {
				table := output.Table{Columns: []string{"NAME", "ALGORITHM", "+PRINCIPAL", "+KDC", "ZONES"}}
				for _, k := range resp.GetKeys() {
					table.Add(k.GetName(), k.GetAlgorithm(), output.OrNone(k.GetPrincipal()), output.OrNone(k.GetKdc()),
						output.OrNone(strings.Join(k.GetZones(), ", ")))
				}
				return inv.List(&table, wide, "no keys")
			})
		},
	})
}

func zoneKeyAdd(inv *invocation.Invocation) *cobra.Command {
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
		Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.PutZoneKeyRequest{Key: key, ValidateOnly: inv.DryRun}
			key.Name = strings.ToLower(strings.TrimSuffix(args[0], "."))
			gss := keytab != "" || key.GetPrincipal() != "" || key.GetKdc() != ""
			if gss && (keytab == "" || key.GetPrincipal() == "" || key.GetKdc() == "") {
				return cli.Usagef(c, "--principal, --keytab and --kdc: give all three for Active Directory, or none")
			}
			var err error
			if gss {
				key.Algorithm = "gss-tsig"
				req.Secret, err = readtext.Bytes(keytab, readtext.Small)
			} else {
				key.Algorithm, req.Secret, err = readZoneKey(inv, c, key.GetName())
			}
			if err != nil {
				return err
			}
			resp, err := inv.API(c).PutZoneKey(c.Context(), req)
			if err != nil {
				return err
			}
			return inv.Report(resp, "key %s (%s)", resp.GetKey().GetName(), resp.GetKey().GetAlgorithm())
		},
	}
	c.Flags().StringVar(&key.Principal, "principal", "",
		"account of the cluster in Active Directory, with its realm")
	c.Flags().StringVar(&keytab, "keytab", "", "keytab file of the Active Directory account")
	c.Flags().StringVar(&key.Kdc, "kdc", "", "address of a domain controller (KDC)")
	c.ValidArgsFunction = completeWith(inv, zoneKeyNames)
	return inv.Changes(c)
}

// readZoneKey reads the named key from standard input.
func readZoneKey(inv *invocation.Invocation, c *cobra.Command, name string,
) (algorithm string, secret []byte, err error) {
	if inv.Interactive {
		return "", nil, cli.Usagef(c, "%s: give the file with the key: %s %s < FILE", c.CommandPath(),
			c.CommandPath(), name)
	}
	text, err := readtext.Stream("standard input", inv.In)
	if err != nil {
		return "", nil, err
	}
	return parseZoneKey(text, name)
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
			"knows the key", name, output.Join(others))
	}
	return "", nil, fmt.Errorf("no key in the file: create one with tsig-keygen %s > %s.key", name, name)
}

func zoneKeyDelete(inv *invocation.Invocation) *cobra.Command {
	c := inv.Changes(&cobra.Command{
		Use: "delete NAME", Short: "Delete a key",
		Long:    "Delete a key that no zone of the configuration uses.",
		Example: "  dhcpctl zone key delete port67", Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).DeleteZoneKey(c.Context(),
				&adminv1.DeleteZoneKeyRequest{Name: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "key %s deleted", resp.GetKey().GetName())
		},
	})
	c.ValidArgsFunction = completeWith(inv, zoneKeyNames)
	return c
}
