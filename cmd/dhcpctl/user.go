package main

import (
	"bufio"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/certs"
	"port67/internal/readtext"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
)

const roleHelp = `Each role includes the permissions of the roles listed above it:
  viewer          view leases, the configuration, the cluster and the audit records
  operator        change leases, drain nodes, change the leader and capture messages
  editor          change reservations and the configuration, except receivers and sources
  administrator   everything`

// userNoun returns the commands for accounts.
func userNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("user", "Show and change accounts, tokens and certificates",
		`Show and change the accounts with which people and programs access the cluster, through
the web console, dhcpctl and the API.

`+roleHelp,
		userList(inv), userAdd(inv), userUpdate(inv), userDelete(inv), userPassword(inv), userCertificate(inv),
		userToken(inv))
}

// parseRole parses a role name. An empty name yields the unspecified role.
func parseRole(c *cobra.Command, word string) (adminv1.Role, error) {
	r, ok := adminv1.Role_value["ROLE_"+strings.ToUpper(word)]
	if word != "" && (!ok || r == 0) {
		return 0, cli.Usagef(c, "--role %s: must be one of viewer, operator, editor, administrator", word)
	}
	return adminv1.Role(r), nil
}

func roleWord(r adminv1.Role) string { return enumWord(r, "ROLE_") }

func userList(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the accounts", Long: "List the accounts by name.", Example: "  dhcpctl user list",
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all := &adminv1.ListAccountsResponse{}
			err := invocation.Pages(func(token string) (string, error) {
				page, err := inv.API(c).ListAccounts(c.Context(),
					&adminv1.ListAccountsRequest{PageSize: reservationPage, PageToken: token})
				all.Accounts = append(all.Accounts, page.GetAccounts()...)
				return page.GetNextPageToken(), err
			})
			if err != nil {
				return err
			}
			return inv.Show(all, func(wide bool) error {
				table := output.Table{Columns: []string{"USER", "ROLE", "SUBNETS", "PASSWORD", "STATUS", "+PARTS"}}
				for _, a := range all.GetAccounts() {
					password, status := output.None, "enabled"
					if a.GetHasPassword() {
						password = "set"
					}
					if a.GetDisabled() {
						status = "disabled"
					}
					table.Add(a.GetName(), roleWord(a.GetRole()), nameOr(output.Join(a.GetSubnets()), "all"), password,
						status, output.OrNone(output.Join(a.GetParts())))
				}
				return table.Print(inv.Out, wide)
			})
		},
	}
}

const partsUsage = "let an editor with --subnet write this part of the configuration; may be repeated"

func userAdd(inv *invocation.Invocation) *cobra.Command {
	var role, file string
	var subnets, parts []string
	var without bool
	c := &cobra.Command{
		Use:   "add NAME",
		Short: "Add an account",
		Long: `Add an account. dhcpctl asks for the account's password, or reads it from a file. Use
--no-password for accounts that use only tokens or certificates, such as accounts for
programs.

` + roleHelp,
		Example: "  dhcpctl user add ada --role editor\n" +
			"  dhcpctl user add monitoring --role viewer --no-password",
		Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			r, err := parseRole(c, role)
			if err != nil {
				return err
			}
			if len(parts) > 0 { // A node without parts would create the account without them.
				_, err := inv.API(c).ListConfigParts(c.Context(), &adminv1.ListConfigPartsRequest{Stale: true})
				if status.Code(err) == codes.Unimplemented {
					return configchange.ErrNoParts
				}
			}
			password := ""
			if !without {
				if password, err = readPassword(inv, c, file, "Password for "+args[0]); err != nil {
					return err
				}
			}
			resp, err := inv.API(c).CreateAccount(c.Context(), &adminv1.CreateAccountRequest{
				Account:  &adminv1.Account{Name: args[0], Role: r, Subnets: subnets, Parts: parts},
				Password: password, ValidateOnly: inv.DryRun,
			})
			if err != nil {
				return err
			}
			return inv.Report(resp, "user %s added: %s", args[0], roleWord(resp.GetAccount().GetRole()))
		},
	}
	c.Flags().StringVar(&role, "role", "viewer", "role: viewer, operator, editor or administrator")
	c.Flags().StringSliceVar(&subnets, "subnet", nil,
		"allow changes only to leases and reservations in this subnet; may be repeated")
	c.Flags().StringSliceVar(&parts, "part", nil, partsUsage)
	cli.Requires(c.Flags(), "part", "subnet")
	c.Flags().StringVar(&file, "password-file", "", "read the password from the first line of this file")
	c.Flags().BoolVar(&without, "no-password", false, "create an account without a password")
	cli.Excludes(c.Flags(), "no-password", "password-file")
	return inv.Changes(c)
}

func userUpdate(inv *invocation.Invocation) *cobra.Command {
	var role string
	var a adminv1.Account
	var allSubnets bool
	c := &cobra.Command{
		Use:   "update NAME",
		Short: "Change an account",
		Long: `Change the role, the subnets, the parts or the status of an account. Only the fields for
which you give a flag are changed. --disabled takes effect at once: the account's logins,
tokens and certificates are refused.

After you raise the role, the user must log in again, because a login keeps the role that
it began with. If an account is restricted to a subnet and the subnet gets another mask,
the account stays restricted to the old range of addresses.`,
		Example: "  dhcpctl user update ada --role operator\n  dhcpctl user update ada --disabled",
		Args:    cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			var err error
			if a.Role, err = parseRole(c, role); err != nil {
				return err
			}
			mask := &fieldmaskpb.FieldMask{}
			for flag, field := range map[string]string{
				"role": "role", "subnet": "subnets", "part": "parts", "disabled": "disabled",
			} {
				if c.Flags().Changed(flag) {
					mask.Paths = append(mask.Paths, field)
				}
			}
			if allSubnets {
				mask.Paths = append(mask.Paths, "subnets")
			}
			if len(mask.GetPaths()) == 0 {
				return cli.Usagef(c, "%s: nothing to change: give --role, --subnet, --all-subnets, --part or "+
					"--disabled", c.CommandPath())
			}
			a.Name = args[0]
			resp, err := inv.API(c).UpdateAccount(c.Context(),
				&adminv1.UpdateAccountRequest{Account: &a, UpdateMask: mask, ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "user %s updated", args[0])
		},
	}
	c.Flags().StringVar(&role, "role", "", "new role: viewer, operator, editor or administrator")
	c.Flags().StringSliceVar(&a.Subnets, "subnet", nil,
		"allow changes only to leases and reservations in this subnet; may be repeated")
	c.Flags().BoolVar(&allSubnets, "all-subnets", false, "remove the restriction to subnets")
	cli.Excludes(c.Flags(), "all-subnets", "subnet")
	c.Flags().StringSliceVar(&a.Parts, "part", nil, partsUsage+"; an empty value removes all")
	cli.AllowEmpty(c.Flags(), "part")
	cli.Excludes(c.Flags(), "all-subnets", "part")
	c.Flags().BoolVar(&a.Disabled, "disabled", false, "disable the account; --disabled=false enables it again")
	return inv.Changes(c)
}

func userDelete(inv *invocation.Invocation) *cobra.Command {
	return inv.Asks(&cobra.Command{
		Use: "delete NAME", Short: "Delete an account",
		Long: `Delete an account with its tokens and certificates.

The account named "first" cannot be deleted, because it limits the rights of the
certificate that port67d init creates. Disable that account instead.`,
		Example: "  dhcpctl user delete ada",
		Args:    cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.DeleteAccountRequest{Name: args[0], ValidateOnly: true}
			resp, err := inv.API(c).DeleteAccount(c.Context(), req)
			if err != nil {
				return err
			}
			err = inv.Confirm(c, "Delete user %s and %s?", args[0], output.Count(uint64(resp.GetTokens()), "token"))
			if err != nil {
				return err
			}
			if !inv.DryRun {
				req.ValidateOnly = false
				resp, err = inv.API(c).DeleteAccount(c.Context(), req)
				if err != nil {
					return err
				}
			}
			return inv.Report(resp, "user %s deleted", args[0])
		},
	})
}

func userPassword(inv *invocation.Invocation) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "password NAME",
		Short: "Set the password of an account",
		Long: `Set the password of an account, and end the account's login sessions. API tokens stay
valid. dhcpctl asks for the password, or reads it from a file.`,
		Example: "  dhcpctl user password ada",
		Args:    cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			password, err := readPassword(inv, c, file, "New password for "+args[0])
			if err != nil {
				return err
			}
			resp, err := inv.API(c).SetPassword(c.Context(),
				&adminv1.SetPasswordRequest{Name: args[0], Password: password, ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "password of %s set", args[0])
		},
	}
	c.Flags().StringVar(&file, "password-file", "", "read the password from the first line of this file")
	return inv.Changes(c)
}

// readPassword reads a password from a file or from the terminal. On a terminal it asks twice, without echo.
func readPassword(inv *invocation.Invocation, c *cobra.Command, file, question string) (string, error) {
	first, err := readPasswordOnce(inv, c, file, question)
	if _, hidden := inv.In.(*os.File); err != nil || file != "" || !hidden {
		return first, err
	}
	second, err := readPasswordOnce(inv, c, "", "Repeat the password")
	if err == nil && first != second {
		err = errors.New("nothing was changed: the two passwords differ")
	}
	return first, err
}

// readPasswordOnce is like password, but does not ask for a repetition.
func readPasswordOnce(inv *invocation.Invocation, c *cobra.Command, file, question string) (string, error) {
	if file != "" {
		b, err := readtext.Bytes(file, readtext.Small)
		if err != nil {
			return "", err
		}
		text, err := textfile.Decode(b)
		if err != nil {
			return "", fmt.Errorf("%s: %w", file, err)
		}
		line, _, _ := strings.Cut(text, "\n")
		return line, nil
	}
	if !inv.Interactive {
		return "", cli.Usagef(c, "%s: needs a password, but there is no terminal: add --password-file",
			c.CommandPath())
	}
	fmt.Fprint(inv.Err, question+": ")
	screen, ok := inv.In.(*os.File)
	if !ok {
		line, err := bufio.NewReader(inv.In).ReadString('\n')
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return strings.TrimSuffix(line, "\n"), err
	}
	typed, err := term.ReadPassword(int(screen.Fd()))
	fmt.Fprintln(inv.Err)
	return string(typed), err
}

func userCertificate(inv *invocation.Invocation) *cobra.Command {
	var role, use, out string
	var valid time.Duration
	c := &cobra.Command{
		Use: "certificate NAME", Short: "Create a client certificate for a user",
		Long: `Create a client certificate and its private key, with which a user can run dhcpctl on
another machine (--cert and --key). The key does not leave this machine.

Certificates are listed and revoked like tokens, with dhcpctl user token.`,
		Example: "  dhcpctl user certificate ada --valid-for 8760h\n" +
			"  dhcpctl --server n1.example.org:6702 --cert ada.crt --key ada.key --ca ca.crt lease list",
		Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			r, err := parseRole(c, role)
			if err != nil {
				return err
			}
			csr, key, err := newRequest()
			if err != nil {
				return err
			}
			if out == "" {
				out = args[0]
			}
			resp := &adminv1.CreateAPITokenResponse{}
			ask := func() (err error) {
				resp, err = inv.API(c).CreateAPIToken(c.Context(), &adminv1.CreateAPITokenRequest{
					Account: args[0], Name: use, Role: r, ValidFor: durationpb.New(valid), ValidateOnly: inv.DryRun,
					CertificateRequest: csr,
				})
				return err
			}
			if err := cli.CheckNew(out+".crt", out+".key"); err != nil {
				return fmt.Errorf("%w with --out", err)
			}
			if inv.DryRun {
				err = ask()
			} else {
				err = writePair(out+".crt", out+".key", key, func() (string, error) {
					err := ask()
					return resp.GetCertificate(), err
				})
			}
			if err != nil {
				return err
			}
			return inv.Report(resp, "certificate for %s written to %s.crt, key to %s.key, valid until %s",
				args[0], out, out, output.Clock(resp.GetApiToken().GetExpireTime()))
		},
	}
	c.Flags().StringVar(&out, "out", "",
		"write the files OUT.crt and OUT.key (default: NAME.crt and NAME.key)")
	c.Flags().StringVar(&role, "role", "",
		"restrict the certificate to this role (default: the role of the user)")
	c.Flags().StringVar(&use, "for", "certificate", "purpose, shown in lists")
	c.Flags().DurationVar(&valid, "valid-for", 90*24*time.Hour, "how long the certificate is valid")
	return inv.Changes(c)
}

// newRequest creates a private key (PEM) and a certificate signing request for it (DER).
func newRequest() (csr, key []byte, err error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		return nil, nil, err
	}
	csr, err = x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, k)
	return csr, certs.KeyPEM(der), err
}

// writePair writes a certificate and its key to new files. It requests the certificate only after it has
// created both files, and removes them if the request fails.
func writePair(certFile, keyFile string, key []byte, ask func() (string, error)) error {
	var made []*os.File
	for _, name := range []string{certFile, keyFile} {
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, os.ErrExist) {
			err = fmt.Errorf("%s: the file already exists: remove it, or choose another name with --out", name)
		}
		if err != nil {
			discard(made)
			return err
		}
		made = append(made, f)
	}
	cert, err := ask()
	if err != nil {
		discard(made)
		return err
	}
	_, certErr := io.WriteString(made[0], cert)
	_, keyErr := made[1].Write(key)
	return errors.Join(certErr, keyErr, made[0].Close(), made[1].Close())
}

// discard closes and removes files.
func discard(files []*os.File) {
	for _, f := range files {
		_, _ = f.Close(), os.Remove(f.Name())
	}
}

// userToken returns the commands for API tokens.
func userToken(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("token", "Show, create and revoke API tokens",
		`Show, create and revoke the tokens with which programs access the cluster. A program
passes its token with dhcpctl --token-file or in the HTTP header Authorization: Bearer
TOKEN. To let a new node join, use dhcpctl cluster token.`,
		tokenList(inv), tokenAdd(inv), tokenRevoke(inv))
}

func tokenList(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.ListAPITokensRequest{PageSize: reservationPage}
	c := &cobra.Command{
		Use: "list [NAME]", Short: "List tokens and certificates",
		Long: `List the tokens and certificates of a user, or of all users. ROLE is the role that a token
grants now, which is at most the role of its account. If the account is disabled, ROLE
shows "disabled". The list of all users ends with the unused join tokens.`,
		Example: "  dhcpctl user token list\n  dhcpctl user token list ada --logins",
		Args:    cli.Between(0, "NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			req.Account = strings.Join(args, "")
			all := &adminv1.ListAPITokensResponse{}
			err := invocation.Pages(func(token string) (string, error) {
				req.PageToken = token
				page, err := inv.API(c).ListAPITokens(c.Context(), req)
				all.ApiTokens = append(all.ApiTokens, page.GetApiTokens()...)
				return page.GetNextPageToken(), err
			})
			if err != nil {
				return err
			}
			return inv.Show(all, func(wide bool) error {
				table := output.Table{Columns: []string{"ID", "USER", "ROLE", "FOR", "EXPIRES", "+CREATED", "+PERSON"}}
				for _, k := range all.GetApiTokens() {
					use, person := k.GetName(), ""
					if k.GetLogin() {
						use = "login"
						person = k.GetName()
					}
					role := roleWord(cmp.Or(k.GetEffectiveRole(), k.GetRole()))
					if k.GetAccountDisabled() {
						role = "disabled"
					} else if k.GetJoin() {
						role = output.None
					}
					table.Add(k.GetId(), output.OrNone(k.GetAccount()), role, output.OrNone(use),
						output.Clock(k.GetExpireTime()), output.OrNone(output.Clock(k.GetCreateTime())),
						output.OrNone(person))
				}
				return table.Print(inv.Out, wide)
			})
		},
	}
	c.Flags().BoolVar(&req.Logins, "logins", false, "also list logins")
	return c
}

func tokenAdd(inv *invocation.Invocation) *cobra.Command {
	var role, use string
	var valid time.Duration
	c := &cobra.Command{
		Use: "add NAME", Short: "Create a token for a user",
		Long: `Create a token for a user and print it. The token is not shown again. Keep it secret:
anybody who has the token can act as this user until the token expires or is revoked.`,
		Example: "  dhcpctl user token add monitoring --for grafana > token.txt",
		Args:    cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			r, err := parseRole(c, role)
			if err != nil {
				return err
			}
			resp, err := inv.API(c).CreateAPIToken(c.Context(), &adminv1.CreateAPITokenRequest{
				Account: args[0], Name: use, Role: r, ValidFor: durationpb.New(valid), ValidateOnly: inv.DryRun,
			})
			if err != nil {
				return err
			}
			if inv.DryRun {
				return inv.Report(resp, "a token for %s", args[0])
			}
			return inv.Report(resp, "%s", resp.GetToken())
		},
	}
	c.Flags().StringVar(&role, "role", "", "restrict the token to this role (default: the role of the user)")
	c.Flags().StringVar(&use, "for", "", "purpose, shown in lists")
	cli.AllowEmpty(c.Flags(), "for")
	c.Flags().DurationVar(&valid, "valid-for", 90*24*time.Hour, "how long the token is valid")
	return inv.Changes(c)
}

func tokenRevoke(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use: "revoke ID", Short: "Revoke a token or a certificate",
		Long: `Revoke a token, a certificate, a login or a join token at once. dhcpctl user token list
shows the IDs.`,
		Example: "  dhcpctl user token revoke 3f9a2c", Args: cli.Exactly("ID"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).RevokeAPIToken(c.Context(),
				&adminv1.RevokeAPITokenRequest{Id: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			gone := resp.GetApiToken()
			if gone.GetJoin() {
				return inv.Report(resp, "join token %s revoked", gone.GetId())
			}
			return inv.Report(resp, "token %s of %s revoked", gone.GetId(), gone.GetAccount())
		},
	})
}
