package main

import (
	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// subnetAdd returns the command that adds a subnet to the text of the configuration.
func (t *tool) subnetAdd() *cobra.Command {
	req, options := &adminv1.DraftSubnetRequest{Options: map[string]string{}}, &adminv1.Reservation{}
	var e edit
	c := &cobra.Command{
		Use:   "add NETWORK",
		Short: "Add a subnet",
		Long: `Add a subnet to the configuration, and show the same preview as dhcpctl config apply.
The rest of the text stays as it is. Without --pool, only reserved devices get an address.`,
		Example: "  dhcpctl subnet add 10.70.0.0/24 --name Annex --pool 10.70.0.100-10.70.0.199 --router 10.70.0.1",
		Args:    exactly("NETWORK"),
		RunE: func(c *cobra.Command, args []string) error {
			req.Prefix = args[0]
			req.SingleLeaseTime = c.Flags().Changed("lease")
			for _, o := range options.GetOptions() {
				req.Options[o.GetName()] = o.GetValue()
			}
			draft, err := call(t, c, waitEdit, adminv1.NewSubnetServiceClient,
				adminv1.SubnetServiceClient.DraftSubnet, req)
			if err != nil {
				return err
			}
			return t.replaceConfig(c, &e, "subnet "+args[0], e.basedOn(c, draft))
		},
	}
	f := c.Flags()
	f.StringVar(&req.Name, "name", "", "name of the subnet")
	f.StringVar(&req.Note, "note", "", "free-text note")
	f.StringSliceVar(&req.Pools, "pool", nil, "range of addresses for clients; may be repeated")
	f.StringSliceVar(&req.Exclude, "exclude", nil, "addresses that the pools never assign; may be repeated")
	f.StringSliceVar(&req.Routers, "router", nil, "address of a router; may be repeated")
	f.StringSliceVar(&req.DnsServers, "dns-server", nil, "address of a DNS server; may be repeated")
	f.StringSliceVar(&req.Relays, "relay", nil, "accept only this relay agent; may be repeated")
	f.StringVar(&req.LeaseTime, "lease", "", "default and maximum lease time, such as 8h (default: inherited)")
	optionFlag(f, options)
	e.flags(f)
	return t.asks(c)
}
