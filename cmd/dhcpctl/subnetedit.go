package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/storage/config"
)

// subnetFlags holds the flags that subnet add and subnet update share.
type subnetFlags struct {
	configchange.Flags
	req     adminv1.DraftSubnetRequest
	options adminv1.Reservation
}

// subnetFields maps these flags to the fields of a request.
func subnetFields() map[string]string {
	return map[string]string{
		"name": "name", "note": "note", "pool": "pools", "exclude": "exclude", "router": "routers",
		"dns-server": "dns_servers", "relay": "relays", "lease": "lease_time", "option": "options",
	}
}

func (s *subnetFlags) addTo(c *cobra.Command, poolUsage string) {
	f := c.Flags()
	f.StringVar(&s.req.Name, "name", "", "name of the subnet")
	f.StringVar(&s.req.Note, "note", "", "free-text note")
	f.StringSliceVar(&s.req.Pools, "pool", nil, poolUsage+"; may be repeated")
	f.StringSliceVar(&s.req.Exclude, "exclude", nil, "addresses that the pools never assign; may be repeated")
	f.StringSliceVar(&s.req.Routers, "router", nil, "address of a router; may be repeated")
	f.StringSliceVar(&s.req.DnsServers, "dns-server", nil, "address of a DNS server; may be repeated")
	f.StringSliceVar(&s.req.Relays, "relay", nil, "accept only this relay agent; may be repeated")
	f.StringVar(&s.req.LeaseTime, "lease", "", "default and maximum lease time, such as 8h (default: inherited)")
	cli.AllowEmpty(f, "name", "note")
	optionFlag(f, &s.options)
	s.AddTo(f)
}

// request returns the values of the flags for one subnet.
func (s *subnetFlags) request(prefix string) *adminv1.DraftSubnetRequest {
	req := proto.CloneOf(&s.req)
	req.Prefix = prefix
	req.SingleLeaseTime = req.GetLeaseTime() != "" ||
		slices.Contains(req.GetUpdateMask().GetPaths(), "lease_time")
	req.Options = map[string]string{}
	for _, o := range s.options.GetOptions() {
		req.Options[o.GetName()] = o.GetValue()
	}
	return req
}

// editSubnets lets the node change some subnets in one revision.
func editSubnets(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags,
	result configchange.Result, reqs ...*adminv1.DraftSubnetRequest,
) error {
	var edits []*adminv1.ConfigEdit
	for _, req := range reqs {
		edits = append(edits, &adminv1.ConfigEdit{Kind: &adminv1.ConfigEdit_Subnet{Subnet: req}})
	}
	first := reqs[0]
	name := "subnet " + first.GetPrefix()
	draft := func() (configchange.Draft, error) {
		return inv.APIWithin(c, waitEdit).DraftSubnet(c.Context(), first)
	}
	if len(reqs) > 1 {
		name = output.Count(uint64(len(reqs)), "subnet")
	}
	if len(reqs) > 1 || first.GetUpdateMask() != nil || first.GetLike()+first.GetPart() != "" {
		draft = nil
	}
	return configchange.Edit(inv, c, e, name, edits, result, draft)
}

// subnetAdd returns the command that adds subnets to the configuration.
func subnetAdd(inv *invocation.Invocation) *cobra.Command {
	var s subnetFlags
	var from string
	c := &cobra.Command{
		Use:   "add [NETWORK]",
		Short: "Add a subnet",
		Long: `Add a subnet to the configuration, and show the same preview as dhcpctl config apply.
The rest of the configuration's text is unchanged. Without --pool, only reserved devices
get an address. Commands for different subnets can run at the same time.

--like copies a subnet of the same size into the part of that model. Pools, exclusions,
routers, the gateways of routes and the relay agents inside the model move to the new
prefix. The copy lacks the model's name, note, reservations, interfaces, other relay
agents, server addresses and pools of prefixes. Other flags take precedence.

--from adds all subnets of a table in one revision. The table has the column prefix, and
may have the columns name, note, pool, exclude, router, dns-server, relay, lease and like.
Separate several values in a cell with spaces. A flag applies to the rows whose cell is
empty. If any row is wrong, nothing changes.`,
		Example: `  dhcpctl subnet add 10.70.0.0/24 --name Annex --pool 10.70.0.100-10.70.0.199 --router 10.70.0.1
  dhcpctl subnet add 10.70.1.0/24 --like Annex
  dhcpctl subnet add --from racks.csv --like Annex`,
		Args: func(c *cobra.Command, args []string) error {
			if from != "" {
				return cli.Exactly()(c, args)
			}
			return cli.Exactly("NETWORK")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if from != "" {
				return addSubnetTable(inv, c, &s, from)
			}
			result := configchange.Words("subnet " + args[0] + " is active")
			return editSubnets(inv, c, &s.Flags, result, s.request(args[0]))
		},
	}
	s.addTo(c, "range of addresses for clients")
	c.Flags().StringVar(&s.req.Like, "like", "", "copy this `SUBNET`, which is a prefix or a name")
	c.Flags().StringVar(&s.req.Part, "part", "",
		"add the subnet to this part of the configuration (default: the part of --like, or the main text)")
	c.Flags().StringVar(&from, "from", "", "add the subnets in this CSV `FILE` instead of NETWORK; - is "+
		"standard input")
	cli.Excludes(c.Flags(), "from", "name")
	return inv.Asks(c)
}

// addSubnetTable adds the subnets in a file.
func addSubnetTable(inv *invocation.Invocation, c *cobra.Command, s *subnetFlags, file string) error {
	table, err := readFile(inv, file)
	if err != nil {
		return err
	}
	reqs, remarks, err := devicetable.ReadSubnets(table, s.request(""))
	if err != nil {
		place := sourceName(file) + ": "
		return errors.New(place + strings.ReplaceAll(err.Error(), "\n", "\n"+place))
	}
	for _, remark := range remarks {
		fmt.Fprintf(inv.Err, "note: %s\n", remark)
	}
	return editSubnets(inv, c, &s.Flags, func(d *adminv1.DiffConfigResponse) (what, more string) {
		what = output.Count(uint64(len(reqs)), "subnet") + " added"
		if parts := d.GetParts(); len(parts) > 0 && !slices.Equal(parts, []string{config.MainPart}) {
			what += " to " + describeParts(parts)
		}
		return what, ""
	}, reqs...)
}

// subnetUpdate returns the command that changes subnets.
func subnetUpdate(inv *invocation.Invocation) *cobra.Command {
	var s subnetFlags
	c := &cobra.Command{
		Use:   "update SUBNET...",
		Short: "Change the lease time, options or pools of subnets",
		Long: `Change one or more subnets in one revision, and show the same preview as dhcpctl config
apply. SUBNET is a prefix or a name. Only the settings for which you give a flag are
changed. A flag for a list replaces the whole list. An empty value removes the setting, so
that the subnet inherits it: --lease '' or --option ntp-servers=.

--pool changes the range of the pool that it overlaps, and keeps that pool's settings.
Use --add-pool and --delete-pool to change the number of pools.`,
		Example: `  dhcpctl subnet update Annex --pool 10.70.0.50-10.70.0.249
  dhcpctl subnet update r007 r008 --lease 1h --option ntp-servers=10.67.0.1`,
		Args: cli.AtLeastOne("SUBNET"),
		RunE: func(c *cobra.Command, args []string) error {
			s.req.UpdateMask = &fieldmaskpb.FieldMask{}
			for flag, field := range subnetFields() {
				if c.Flags().Changed(flag) {
					s.req.UpdateMask.Paths = append(s.req.UpdateMask.Paths, field)
				}
			}
			slices.Sort(s.req.UpdateMask.Paths)
			if len(s.req.GetUpdateMask().GetPaths())+len(s.req.GetAddPools())+len(s.req.GetDeletePools()) == 0 {
				return cli.Usagef(c, "%s: nothing to change: give a flag such as --lease, --option or --pool",
					c.CommandPath())
			}
			if len(args) > 1 && s.req.GetName() != "" {
				return cli.Usagef(c, "--name: a name should identify its subnet, so change one subnet at a time")
			}
			var reqs []*adminv1.DraftSubnetRequest
			for _, subnet := range args {
				reqs = append(reqs, s.request(subnet))
			}
			result := "subnet " + args[0]
			if len(args) > 1 {
				result = output.Count(uint64(len(args)), "subnet")
			}
			return editSubnets(inv, c, &s.Flags, configchange.Words(result+" changed"), reqs...)
		},
	}
	s.addTo(c, "new range for the pool that it overlaps")
	c.Flags().StringSliceVar(&s.req.AddPools, "add-pool", nil, "add a pool with this range; may be repeated")
	c.Flags().StringSliceVar(&s.req.DeletePools, "delete-pool", nil,
		"delete the pool with this range; may be repeated")
	cli.AllowEmpty(c.Flags(), "exclude", "router", "dns-server", "relay", "lease")
	return inv.Asks(c)
}
