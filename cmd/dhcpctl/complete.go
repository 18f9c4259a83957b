package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// completionsMax is the maximum number of completions requested from a node. A longer list would not be read.
const completionsMax = 50

// completionTimeout is the timeout for fetching completions from a node.
const completionTimeout = 3 * time.Second

// completer is the function that cobra calls to get completions.
type completer = func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective)

// lister lists the candidates for a word that starts with begin.
type lister = func(inv *invocation.Invocation, c *cobra.Command, begin string) ([]string, error)

// completionCommand returns the command that prints a shell completion script.
func completionCommand(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Print a shell completion script",
		Long: `Print a shell completion script. The script completes commands, flags and contexts. If a
node can be reached, it also completes node names, subnets, addresses, reservations and
revisions.`,
		Example: `  dhcpctl completion bash > /etc/bash_completion.d/dhcpctl
  dhcpctl completion zsh > "${fpath[1]}/_dhcpctl"
  dhcpctl completion fish > ~/.config/fish/completions/dhcpctl.fish`,
		ValidArgs: []string{"bash", "zsh", "fish"},
		Args:      cli.Exactly("bash, zsh or fish"),
		RunE: func(c *cobra.Command, args []string) error {
			switch args[0] {
			case "bash":
				return c.Root().GenBashCompletionV2(inv.Out, true)
			case "zsh":
				return c.Root().GenZshCompletion(inv.Out)
			case "fish":
				return c.Root().GenFishCompletion(inv.Out, true)
			}
			return cli.Usagef(c, "completion %s: must be bash, zsh or fish", args[0])
		},
	}
}

// addCompletions adds completions to a command and its subcommands. Arguments are recognized by their name in
// the usage line, and flags by the flag name. Existing completions are kept.
func addCompletions(inv *invocation.Invocation, c *cobra.Command) {
	if !c.HasParent() {
		formats := cobra.FixedCompletions(invocation.Formats(), cobra.ShellCompDirectiveNoFileComp)
		_ = c.RegisterFlagCompletionFunc("output", formats) // It fails only for flags that do not exist.
		_ = c.RegisterFlagCompletionFunc("context", ofFlag(completeWith(inv, contextNames)))
	}
	for _, sub := range c.Commands() {
		addCompletions(inv, sub)
	}
	words := map[string]completer{
		"NODE": completeWith(inv, nodeNames), "PREFIX": completeWith(inv, subnetPrefixes),
		"ADDRESS":        completeWith(inv, leaseAddresses),
		"ADDRESS|CLIENT": completeWith(inv, leaseAddresses), "KEY": completeWith(inv, reservationKeys),
		"ZONE": completeWith(inv, zoneNames), "REVISION": completeWith(inv, revisionNumbers), "FILE": yamlFiles,
	}
	_, argument, _ := strings.Cut(c.Use, " ")
	if f := words[strings.Trim(argument, "[].")]; f != nil && c.ValidArgsFunction == nil {
		c.ValidArgsFunction = f
	} else if len(c.ValidArgs) == 0 && c.ValidArgsFunction == nil && !c.HasSubCommands() {
		c.ValidArgsFunction = cobra.NoFileCompletions
	}
	for flag, f := range map[string]completer{
		"subnet": completeWith(inv, subnetPrefixes), "link": completeWith(inv, subnetPrefixes),
		"node":   completeWith(inv, nodeNames),
		"like":   completeWith(inv, subnetPrefixes),
		"part":   completeWith(inv, partNames),
		"status": cobra.FixedCompletions(leaseStatuses(), cobra.ShellCompDirectiveNoFileComp),
		"family": cobra.FixedCompletions([]string{"ipv4", "ipv6"}, cobra.ShellCompDirectiveNoFileComp),
		"kind":   cobra.FixedCompletions(eventKinds(), cobra.ShellCompDirectiveNoFileComp),
	} {
		if c.Flags().Lookup(flag) != nil {
			_ = c.RegisterFlagCompletionFunc(flag, ofFlag(f)) // It fails only for flags that do not exist.
		}
	}
}

// ofFlag returns a completer for the value of a flag, which may follow the command's arguments.
func ofFlag(f completer) completer {
	return func(c *cobra.Command, _ []string, begin string) ([]string, cobra.ShellCompDirective) {
		return f(c, nil, begin)
	}
}

// yamlFiles completes the names of YAML files.
func yamlFiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return []string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
}

// completeWith builds a completer from a function that lists candidates for a prefix. If no node can be
// reached, there are no completions, because error messages would disturb the command line.
func completeWith(inv *invocation.Invocation, list lister) completer {
	return func(c *cobra.Command, args []string, begin string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		words, err := list(inv, c, begin)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, begin) }),
			cobra.ShellCompDirectiveNoFileComp
	}
}

// nodeNames lists the names of the nodes.
func nodeNames(inv *invocation.Invocation, c *cobra.Command, _ string) ([]string, error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListNodes(c.Context(), &adminv1.ListNodesRequest{})
	return humanize.Each(resp.GetNodes(), (*adminv1.Node).GetName), err
}

// subnetPrefixes lists the prefixes and the names of the subnets.
func subnetPrefixes(inv *invocation.Invocation, c *cobra.Command, _ string) ([]string, error) {
	resp, err := allSubnets(inv, c, true)
	words := humanize.Each(resp.GetSubnets(), (*adminv1.Subnet).GetPrefix)
	for _, s := range resp.GetSubnets() {
		if s.GetName() != "" {
			words = append(words, s.GetName()+"\t"+s.GetPrefix())
		}
	}
	return words, err
}

// leaseAddresses lists addresses that have leases. If there are too many, it prefers the bound leases.
func leaseAddresses(inv *invocation.Invocation, c *cobra.Command, begin string) ([]string, error) {
	list := func(statuses ...adminv1.LeaseStatus) ([]string, error) {
		resp, err := inv.APIWithin(c, completionTimeout).ListLeases(c.Context(),
			&adminv1.ListLeasesRequest{Search: begin, Statuses: statuses, PageSize: completionsMax, Stale: true})
		return humanize.Each(resp.GetLeases(), (*adminv1.Lease).GetAddress), err
	}
	first, err := list()
	if len(first) < completionsMax {
		return first, err
	}
	bound, _ := list(adminv1.LeaseStatus_LEASE_STATUS_BOUND) // After an error, the first list is still useful.
	others := slices.DeleteFunc(first, func(a string) bool { return slices.Contains(bound, a) })
	return append(bound, others...)[:completionsMax], nil
}

// reservationKeys lists the addresses and hardware addresses that identify reservations.
func reservationKeys(inv *invocation.Invocation, c *cobra.Command, begin string) (keys []string, err error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListReservations(c.Context(),
		&adminv1.ListReservationsRequest{Search: begin, PageSize: completionsMax, Stale: true})
	for _, r := range resp.GetReservations() {
		for _, key := range append([]string{r.GetAddress()}, r.GetHardware()...) {
			if key != "" {
				keys = append(keys, key)
			}
		}
	}
	return keys, err
}

// zoneNames lists the zones into which names are written.
func zoneNames(inv *invocation.Invocation, c *cobra.Command, _ string) ([]string, error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListZones(c.Context(),
		&adminv1.ListZonesRequest{Stale: true})
	return humanize.Each(resp.GetZones(), (*adminv1.Zone).GetName), err
}

// zoneKeyNames lists the keys for DNS servers.
func zoneKeyNames(inv *invocation.Invocation, c *cobra.Command, _ string) ([]string, error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListZoneKeys(c.Context(),
		&adminv1.ListZoneKeysRequest{Stale: true})
	return humanize.Each(resp.GetKeys(), (*adminv1.ZoneKey).GetName), err
}

// troubledNames lists names that cannot be resolved.
func troubledNames(inv *invocation.Invocation, c *cobra.Command, begin string) ([]string, error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListNames(c.Context(),
		&adminv1.ListNamesRequest{Search: begin, Troubled: true, PageSize: completionsMax, Stale: true})
	return humanize.Each(resp.GetNames(), (*adminv1.Name).GetName), err
}

// partNames lists the parts of the configuration.
func partNames(inv *invocation.Invocation, c *cobra.Command, _ string) ([]string, error) {
	resp, err := inv.APIWithin(c, completionTimeout).ListConfigParts(c.Context(),
		&adminv1.ListConfigPartsRequest{Stale: true})
	return humanize.Each(resp.GetParts(), (*adminv1.ConfigPart).GetName), err
}

// revisionNumbers lists the revisions with their comments, newest first.
func revisionNumbers(inv *invocation.Invocation, c *cobra.Command, _ string) (numbers []string, err error) {
	part, _ := c.Flags().GetString("part")
	resp, err := inv.APIWithin(c, completionTimeout).ListRevisions(c.Context(),
		&adminv1.ListRevisionsRequest{Stale: true, Part: part})
	for _, r := range resp.GetRevisions() {
		numbers = append(numbers, fmt.Sprintf("%d\t%s", r.GetRevision(), r.GetComment()))
	}
	return numbers, err
}
