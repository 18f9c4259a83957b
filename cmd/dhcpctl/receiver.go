package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	"port67/internal/readtext"
	adminv1 "port67/proto/admin/v1"
)

const (
	// secretPrefix is the prefix of webhook secrets in the Standard Webhooks specification.
	secretPrefix = "whsec_"
	// secretLen is the length of a new secret in bytes.
	secretLen = 32
)

// receiverNoun returns the commands for event receivers.
func receiverNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("receiver", "Show and test event receivers, and set their keys",
		`Show and test the receivers to which the cluster sends events (event-receivers in the
configuration), and set the keys that sign the events. See docs/operations/events.md.`,
		receiverList(inv), receiverTest(inv), receiverResume(inv),
		cli.Noun("key", "Set and delete the credentials for a receiver",
			`Set and delete the credentials that the cluster uses for a receiver. The credentials are
stored on all nodes, and encrypted in backups. A secret is shown only once, when dhcpctl
creates it.`,
			receiverKeySet(inv), receiverKeyDelete(inv)))
}

func receiverList(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use: "list", Short: "List receivers",
		Long: `List the event receivers with their progress, and any problem that prevents delivery.
WAITING is the time of the oldest undelivered event.`,
		Example: "  dhcpctl receiver list", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).ListReceivers(c.Context(), &adminv1.ListReceiversRequest{Stale: inv.Stale})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error {
				table := output.Table{Columns: []string{
					"NAME", "+TARGET", "+SIGNED", "+POSITION", "WAITING", "DROPPED", "SINCE", "TROUBLE",
				}}
				for _, r := range resp.GetReceivers() {
					trouble := r.GetTrouble()
					if r.GetStopped() {
						trouble += "; delivery is stopped until you run dhcpctl receiver resume " + r.GetName()
					}
					table.Add(r.GetName(), r.GetTarget(), yesNo(r.GetSigned()), r.GetLogIndex(),
						output.OrNone(output.Clock(r.GetWaitingTime())), r.GetDropped(),
						output.OrNone(output.Clock(r.GetTroubleTime())), output.OrNone(trouble))
				}
				return inv.List(&table, wide, "no receivers: the configuration has no event-receivers")
			})
		},
	})
}

func receiverTest(inv *invocation.Invocation) *cobra.Command {
	c := &cobra.Command{
		Use: "test NAME", Short: "Send a test event to a receiver",
		Long: `Send a test event to a receiver, from the node that dhcpctl is connected to. The exit
code is 1 if the receiver does not accept the event.`,
		Example: "  dhcpctl receiver test ipam", Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.APIWithin(c, invocation.WaitLong).TestReceiver(c.Context(),
				&adminv1.TestReceiverRequest{Name: args[0]})
			if err != nil {
				return err
			}
			text := "accepts events"
			if resp.GetTrouble() != "" {
				text = "does not accept events: " + resp.GetTrouble()
			}
			if err := inv.Report(resp, "receiver %s %s", args[0], text); err != nil || resp.GetTrouble() == "" {
				return err
			}
			return invocation.Exit(invocation.ExitRefused)
		},
	}
	c.ValidArgsFunction = completeWith(inv, receiverNames)
	return c
}

func receiverResume(inv *invocation.Invocation) *cobra.Command {
	c := inv.Changes(&cobra.Command{
		Use: "resume NAME", Short: "Resume delivery to a receiver that answered 410 Gone",
		Long: `Resume delivery to a receiver that has answered 410 Gone. The receiver gets all events
that have happened since then, as far back as the nodes' history reaches.`,
		Example: "  dhcpctl receiver resume ipam", Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).ResumeReceiver(c.Context(),
				&adminv1.ResumeReceiverRequest{Name: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "receiver %s gets events again", args[0])
		},
	})
	c.ValidArgsFunction = completeWith(inv, receiverNames)
	return c
}

func receiverKeySet(inv *invocation.Invocation) *cobra.Command {
	var secret, authorization, authority string
	c := &cobra.Command{
		Use: "set NAME", Short: "Create a new signing secret, or set a receiver's credentials",
		Long: `Create a new secret for signing a receiver's webhooks, and show it once. Until you change
the secret again, each webhook is signed with both the new and the previous secret, so
you need not update the receiver at once.

With --secret, --authorization or --authority, the values are read from the given files,
and no new secret is created. Use - for standard input.`,
		Example: `  dhcpctl receiver key set ipam
  dhcpctl receiver key set ipam --authorization token.txt   # "Bearer …", in one line
  dhcpctl receiver key set siem --authority ca.crt`,
		Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.PutReceiverKeyRequest{Name: args[0], ValidateOnly: inv.DryRun}
			made := ""
			for _, from := range []struct {
				name string
				set  func(string) error
			}{
				{secret, func(s string) (err error) { req.Secret, err = parseSecret(s); return err }},
				{authorization, func(s string) error { req.Authorization = s; return nil }},
				{authority, func(s string) error { req.Authority = []byte(s); return nil }},
			} {
				if from.name == "" {
					continue
				}
				text, err := readSecretFile(inv, from.name)
				if err == nil {
					err = from.set(text)
				}
				if err != nil {
					return err
				}
			}
			if secret+authorization+authority == "" {
				req.Secret = make([]byte, secretLen)
				_, _ = rand.Read(req.Secret) // It never fails.
				made = secretPrefix + base64.StdEncoding.EncodeToString(req.Secret)
			}
			resp, err := inv.API(c).PutReceiverKey(c.Context(), req)
			if err != nil {
				return err
			}
			if made != "" && !inv.DryRun {
				return inv.ShowFields([]output.Field{{Name: "secret", Value: made}}, func(bool) error {
					_, err := fmt.Fprintln(inv.Out, made)
					return err
				})
			}
			return inv.Report(resp, "key of receiver %s set", args[0])
		},
	}
	c.Flags().StringVar(&secret, "secret", "", "file with a secret, as in whsec_…")
	c.Flags().StringVar(&authorization, "authorization", "", "file with the value of the Authorization header")
	c.Flags().StringVar(&authority, "authority", "", "file with the CA certificates that verify the "+
		"receiver's certificate")
	c.ValidArgsFunction = completeWith(inv, receiverNames)
	return inv.Changes(c)
}

// readSecretFile reads a file, or standard input for -, and trims the surrounding white space.
func readSecretFile(inv *invocation.Invocation, name string) (string, error) {
	read := readtext.File
	if name == "-" {
		read = func(name string) (string, error) { return readtext.Stream(name, inv.In) }
	}
	text, err := read(name)
	if err != nil {
		return "", err
	}
	text = strings.TrimSpace(text)
	if text == "" {
		return "", fmt.Errorf("%s is empty", name)
	}
	return text, nil
}

// parseSecret parses a secret in the format that webhook libraries use.
func parseSecret(s string) ([]byte, error) {
	secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(s, secretPrefix))
	if err != nil {
		return nil, fmt.Errorf("the secret is not %s followed by base64: copy the whole line", secretPrefix)
	}
	return secret, nil
}

func receiverKeyDelete(inv *invocation.Invocation) *cobra.Command {
	c := inv.Changes(&cobra.Command{
		Use: "delete NAME", Short: "Delete the credentials for a receiver",
		Long:    "Delete the credentials for a receiver. Webhooks are not sent without a secret.",
		Example: "  dhcpctl receiver key delete ipam", Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).DeleteReceiverKey(c.Context(),
				&adminv1.DeleteReceiverKeyRequest{Name: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "key of receiver %s deleted", args[0])
		},
	})
	c.ValidArgsFunction = completeWith(inv, receiverNames)
	return c
}

// receiverNames lists the names of the event receivers.
func receiverNames(inv *invocation.Invocation, c *cobra.Command, _ string) ([]string, error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListReceivers(c.Context(),
		&adminv1.ListReceiversRequest{Stale: true})
	return humanize.Each(resp.GetReceivers(), (*adminv1.Receiver).GetName), err
}
