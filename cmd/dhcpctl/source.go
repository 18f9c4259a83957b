package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// sourceNoun returns the commands for reservation sources.
func sourceNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("source", "Show and control the inventories that own reservations",
		`Show and control the inventories from whose tables the cluster takes reservations
(reservation-sources in the configuration). See docs/operations/inventory.md.`,
		sourceList(inv), ofSource(inv, sourceShow(inv)),
		ofSource(inv, sourceSync(inv, &cobra.Command{
			Use: "sync NAME", Short: "Read the table of a source now",
			Long: `Read the URL of a source from the node that dhcpctl is connected to, and apply the table.
--dry-run shows what each row would change, also while the source is paused.

If a row equals a manual reservation, the source adopts that reservation. A row that
collides with any other reservation is refused. If a refused row has neither a valid
address nor a valid identifier, no reservation of the source is removed. The exit code is
1 if changes wait for a person to accept them, or if the source still has a problem, for
example because all or many rows are refused.`,
			Example: "  dhcpctl source sync netbox --dry-run", Args: cli.Exactly("NAME"),
		})),
		ofSource(inv, sourceSync(inv, &cobra.Command{
			Use: "accept NAME DIGEST", Short: "Apply a table that exceeds max-removals",
			Long: `Read the URL of a source, and apply the table if its removals and moves are exactly those
that you were shown together with the checksum DIGEST.`,
			Example: "  dhcpctl source accept netbox 5f0c2a9d41be", Args: cli.Exactly("NAME", "DIGEST"),
		})),
		ofSource(inv, sourcePause(inv, false, &cobra.Command{
			Use: "pause NAME", Short: "Stop following a source, and allow manual changes",
			Long: `Stop applying the tables of a source, and allow manual changes of its reservations. After
24 hours, an alarm reminds you of the pause.`,
			Example: "  dhcpctl source pause netbox",
		})),
		ofSource(inv, sourcePause(inv, true, &cobra.Command{
			Use: "resume NAME", Short: "Follow a paused source again",
			Long: `End the pause of a source. The next table replaces the manual changes of its reservations.
If a node stopped while it was applying a table, this command also lets the nodes read
the source again.`,
			Example: "  dhcpctl source resume netbox",
		})),
		cli.Noun("key", "Set and delete the credentials for a source",
			`Set and delete the credentials for the URL of a source. They are stored on all nodes, and
encrypted in backups. They apply only while the URL keeps its scheme, host and port.`,
			ofSource(inv, sourceKeySet(inv)), ofSource(inv, sourceKeyDelete(inv))))
}

// ofSource makes c complete the names of sources.
func ofSource(inv *invocation.Invocation, c *cobra.Command) *cobra.Command {
	c.ValidArgsFunction = completeWith(inv, sourceNames)
	return c
}

// sourceNames lists the names of the sources.
func sourceNames(inv *invocation.Invocation, c *cobra.Command, _ string) ([]string, error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListSources(c.Context(),
		&adminv1.ListSourcesRequest{Stale: true})
	return humanize.Each(resp.GetSources(), (*adminv1.Source).GetName), err
}

// listSources returns all sources, and the waiting devices of the source with that name.
func listSources(inv *invocation.Invocation, c *cobra.Command, name string,
) (*adminv1.ListSourcesResponse, error) {
	return inv.API(c).ListSources(c.Context(), &adminv1.ListSourcesRequest{Stale: inv.Stale, Name: name})
}

func sourceList(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use: "list", Short: "List sources",
		Long: `List the sources with the outcome of their last tables. UPDATED is the time of the last
table that changed anything. If a job delivers the tables and the source sets "every",
UPDATED is the time of the last delivery.`,
		Example: "  dhcpctl source list", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := listSources(inv, c, "")
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error {
				table := output.Table{Columns: []string{
					"NAME", "+URL", "+TOKEN", "UPDATED", "RESERVATIONS", "REFUSED", "TROUBLE",
				}}
				for _, s := range resp.GetSources() {
					table.Add(s.GetName(), output.OrNone(s.GetUrl()), yesNo(s.GetAuthorized()),
						output.Clock(s.GetUpdateTime()), s.GetReservations(), s.GetRefused(), output.OrNone(s.GetTrouble()))
				}
				return inv.List(&table, wide, "no sources: the configuration has no reservation-sources")
			})
		},
	})
}

func sourceShow(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use: "show NAME", Short: "Show the problems of a source",
		Long: `Show how each column of the last table was interpreted, and why the reservations differ
from the source. The output lists up to 20 of each: refused rows, machines whose boot
scripts are withheld, and machines whose reserved address is still booked for another
client.`,
		Example: "  dhcpctl source show netbox", Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := listSources(inv, c, args[0])
			if err != nil {
				return err
			}
			i := slices.IndexFunc(resp.GetSources(), func(s *adminv1.Source) bool { return s.GetName() == args[0] })
			if i < 0 {
				fmt.Fprintf(inv.Err, "source %s: not listed under reservation-sources in the configuration\n", args[0])
				return invocation.Exit(invocation.ExitRefused)
			}
			s := resp.GetSources()[i]
			return inv.Show(s, func(bool) error {
				lines := slices.Concat(s.GetRemarks(), s.GetProblems(), s.GetWaitingDevices())
				if s.GetTrouble() != "" {
					lines = append(lines, s.GetTrouble(), "remedy: "+s.GetRemedy())
				}
				_, err := fmt.Fprintf(inv.Out, "%s, %s refused, updated %s\n", output.Count(uint64(s.GetReservations()),
					"reservation"), output.Count(uint64(s.GetRefused()), "row"), output.Clock(s.GetUpdateTime()))
				for _, line := range lines {
					fmt.Fprintln(inv.Out, line)
				}
				return err
			})
		},
	})
}

// sourceSync completes a command that reads a source. A second argument is a digest to accept.
func sourceSync(inv *invocation.Invocation, c *cobra.Command) *cobra.Command {
	var all bool
	c.RunE = func(c *cobra.Command, args []string) error {
		req := &adminv1.SyncSourceRequest{Name: args[0], ValidateOnly: inv.DryRun}
		if len(args) > 1 {
			req.Accept = args[1]
		}
		resp, err := inv.APIWithin(c, waitEdit).SyncSource(c.Context(), req)
		if err != nil {
			return err
		}
		err = showSourceRows(inv, resp.GetResult(), all, !inv.DryRun, "dhcpctl source accept "+args[0])
		if err != nil {
			return err
		}
		return checkSource(inv, c, args[0], resp.GetResult(), !inv.DryRun)
	}
	c.Flags().BoolVar(&all, "all", false, "list all changes, not only the first of each kind")
	return inv.Changes(c)
}

// showSourceRows prints the result of a source's table. accept is the command that a digest completes.
func showSourceRows(inv *invocation.Invocation, resp *adminv1.ImportReservationsResponse, all, applied bool,
	accept string,
) error {
	err := inv.Show(resp, func(bool) error {
		if err := rowDetails(inv.Out, resp, all, applied); err != nil {
			return err
		}
		format := "%s to add, %d to change, %d to remove, %d unchanged, %d refused\n"
		if applied {
			format = "%s added, %d changed, %d removed, %d unchanged, %d refused\n"
		}
		_, err := fmt.Fprintf(inv.Out, format, output.Count(uint64(resp.GetAdded()), "reservation"),
			resp.GetChanged(), resp.GetRemoved(), resp.GetUnchanged(), resp.GetRefused())
		return err
	})
	if err != nil || resp.GetWaiting() == 0 {
		return err
	}
	fmt.Fprintf(inv.Err,
		"%s must be accepted, because the table removes or moves too many reservations: if the "+
			"table is right, run %s %s\n", output.Count(uint64(resp.GetWaiting()), "change"), accept, resp.GetDigest())
	return invocation.Exit(invocation.ExitRefused)
}

// checkSource fails if a source is in trouble after its table was applied, so that a job notices. After a
// dry run, it fails if the source would be in trouble.
func checkSource(inv *invocation.Invocation, c *cobra.Command, name string,
	table *adminv1.ImportReservationsResponse, applied bool,
) error {
	trouble := table.GetTrouble()
	if applied {
		resp, err := listSources(inv, c, "")
		if err != nil {
			return fmt.Errorf("the table was applied, but the status of source %s is unknown: %w", name, err)
		}
		for _, s := range resp.GetSources() {
			if s.GetName() == name {
				trouble = s.GetTrouble()
			}
		}
	}
	if trouble != "" {
		fmt.Fprintf(inv.Err, "source %s: %s\n", name, trouble)
		return invocation.Exit(invocation.ExitRefused)
	}
	return nil
}

// sourcePause completes the command that pauses or resumes a source.
func sourcePause(inv *invocation.Invocation, resume bool, c *cobra.Command) *cobra.Command {
	c.Args, c.RunE = cli.Exactly("NAME"), func(c *cobra.Command, args []string) error {
		resp, err := inv.API(c).PauseSource(c.Context(),
			&adminv1.PauseSourceRequest{Name: args[0], Resume: resume, ValidateOnly: inv.DryRun})
		if err != nil {
			return err
		}
		return inv.Report(resp, "source %s %sd", args[0], c.Name())
	}
	return inv.Changes(c)
}

func sourceKeySet(inv *invocation.Invocation) *cobra.Command {
	var authorization, authority string
	c := &cobra.Command{
		Use: "set NAME", Short: "Set the token for a source, or the authority of its certificate",
		Long: `Read the token for a source from standard input, or read the files that the flags name.
A single word is treated as a NetBox token. It is sent as "Bearer WORD" if it begins with
nbt_, and otherwise as "Token WORD". Anything else, such as "Bearer …" or "Basic …", is
sent unchanged as the Authorization header.`,
		Example: "  dhcpctl source key set netbox < token.txt\n  dhcpctl source key set netbox --authority ca.crt",
		Args:    cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			req, pem := &adminv1.PutSourceKeyRequest{Name: args[0]}, ""
			if authorization+authority == "" {
				authorization = "-"
			}
			if authorization != "" {
				req.Authorization, err = readSecretFile(inv, authorization)
			}
			if authority != "" && err == nil {
				pem, err = readSecretFile(inv, authority)
			}
			if req.Authority = []byte(pem); err != nil {
				return err
			}
			return putSourceKey(inv, c, req, "set")
		},
	}
	c.Flags().StringVar(&authorization, "authorization", "", "file with the token")
	c.Flags().StringVar(&authority, "authority", "", "file with the CA certificates that verify the "+
		"server's certificate")
	return inv.Changes(c)
}

func sourceKeyDelete(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use: "delete NAME", Short: "Delete the credentials for a source",
		Long:    "Delete the token and the authority of a source. The URL is then read without a token.",
		Example: "  dhcpctl source key delete netbox", Args: cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			return putSourceKey(inv, c, &adminv1.PutSourceKeyRequest{Name: args[0], Delete: true}, "deleted")
		},
	})
}

func putSourceKey(inv *invocation.Invocation, c *cobra.Command, req *adminv1.PutSourceKeyRequest, done string,
) error {
	req.ValidateOnly = inv.DryRun
	resp, err := inv.API(c).PutSourceKey(c.Context(), req)
	if err != nil {
		return err
	}
	return inv.Report(resp, "key of source %s %s", req.GetName(), done)
}
