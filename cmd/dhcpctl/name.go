package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// nameNoun returns the commands for the DNS names of clients.
func nameNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("name", "Show the DNS names of clients",
		`Show the DNS names of clients, and retry the names that DNS servers have refused.
docs/operations/names.md explains where names come from.`,
		nameList(inv), nameRetry(inv))
}

func nameList(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.ListNamesRequest{}
	var limit int
	c := &cobra.Command{
		Use: "list", Short: "List names in the DNS",
		Long: `List the names of clients, reservations and nodes, sorted by address. RECORDS lists the
records that can be resolved: A or AAAA from the name to the address, and PTR from the
address to the name. If a record is missing, TROUBLE shows the reason and the remedy.

--search finds text in the name, address and client.`,
		Example: "  dhcpctl name list --search laptop\n  dhcpctl name list --troubled",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if limit < 0 {
				return cli.Usagef(c, "--limit %d: must not be negative", limit)
			}
			req.Stale = inv.Stale
			all, err := allNames(inv, c, req, limit)
			if err != nil {
				return err
			}
			return inv.Show(all, func(wide bool) error { return nameTable(inv, all, wide) })
		},
	}
	c.Flags().StringVar(&req.Search, "search", "",
		"only entries whose name, address or client contains this text")
	c.Flags().BoolVar(&req.Troubled, "troubled", false, "only names with a problem")
	c.Flags().IntVar(&limit, "limit", 0, "approximate maximum number of names to show (default all)")
	return inv.Reads(c)
}

// allNames fetches all pages of a list, up to about limit names; 0 means no limit.
func allNames(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListNamesRequest, limit int,
) (*adminv1.ListNamesResponse, error) {
	all := &adminv1.ListNamesResponse{}
	err := invocation.Pages(func(token string) (string, error) {
		req.PageToken, req.PageSize = token, leasePage
		if limit > 0 {
			req.PageSize = int32(min(leasePage, limit-len(all.Names)))
		}
		page, err := inv.API(c).ListNames(c.Context(), req)
		all.Names, all.NextPageToken = append(all.Names, page.GetNames()...), page.GetNextPageToken()
		req.Stale = true // The first page was up to date.
		if limit > 0 && len(all.Names) >= limit {
			return "", err
		}
		return page.GetNextPageToken(), err
	})
	return all, err
}

func nameTable(inv *invocation.Invocation, all *adminv1.ListNamesResponse, wide bool) error {
	if len(all.GetNames()) == 0 {
		fmt.Fprintln(inv.Err, "no names")
		return nil
	}
	table := output.Table{Columns: []string{"NAME", "ADDRESS", "RECORDS", "+CLIENT", "+ZONE", "+CHECKED",
		"TROUBLE"}}
	for _, n := range all.GetNames() {
		table.Add(n.GetName(), n.GetAddress(), output.OrNone(strings.Join(n.GetRecords(), ", ")),
			output.OrNone(n.GetClient()), output.OrNone(n.GetZone()), output.OrNone(output.Clock(n.GetWrittenTime())),
			output.OrNone(withRemedy(n.GetTrouble(), n.GetRemedy())))
	}
	if err := table.Print(inv.Out, wide); err != nil {
		return err
	}
	if all.GetNextPageToken() != "" {
		fmt.Fprintln(inv.Err, "there are more names: use a higher --limit")
	}
	return nil
}

// withRemedy joins a problem and its remedy in one line.
func withRemedy(trouble, remedy string) string {
	if remedy == "" {
		return trouble
	}
	return trouble + ": " + remedy
}

func nameRetry(inv *invocation.Invocation) *cobra.Command {
	c := inv.Changes(&cobra.Command{
		Use: "retry [NAME]", Short: "Retry names that DNS servers have refused",
		Long: `Retry a name that a DNS server has refused, or all such names. First fix the cause,
which dhcpctl name list --troubled shows.`,
		Example: "  dhcpctl name retry printer.example.org\n  dhcpctl name retry",
		Args:    cli.Between(0, "NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).RetryNames(c.Context(),
				&adminv1.RetryNamesRequest{Name: strings.Join(args, ""), ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "%s will be retried", output.Count(uint64(resp.GetNames()), "name"))
		},
	})
	c.ValidArgsFunction = completeWith(inv, troubledNames)
	return c
}
