package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	adminv1 "port67/proto/admin/v1"
)

// lookup is a data source. M holds its attributes, which look fills in. Errors of look are reported at the
// attribute key.
type lookup[M any] struct {
	*cluster
	name, description, key string
	attributes             map[string]schema.Attribute
	look                   func(context.Context, *cluster, *M) error
}

func lookups() []func() datasource.DataSource {
	return []func() datasource.DataSource{findSubnet, findReservation, findLease}
}

// Metadata implements datasource.DataSource.
func (l *lookup[M]) Metadata(_ context.Context, req datasource.MetadataRequest,
	resp *datasource.MetadataResponse,
) {
	resp.TypeName = req.ProviderTypeName + "_" + l.name
}

// Configure implements datasource.DataSourceWithConfigure.
func (l *lookup[M]) Configure(_ context.Context, req datasource.ConfigureRequest,
	_ *datasource.ConfigureResponse,
) {
	l.cluster, _ = req.ProviderData.(*cluster) // It is nil until the provider is configured.
}

// Schema implements datasource.DataSource.
func (l *lookup[M]) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{Description: l.description, Attributes: l.attributes}
}

// Read implements datasource.DataSource.
func (l *lookup[M]) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	var m M
	if resp.Diagnostics.Append(req.Config.Get(ctx, &m)...); resp.Diagnostics.HasError() {
		return
	}
	if err := l.look(ctx, l.cluster, &m); err != nil {
		summary, detail := describeError(err)
		resp.Diagnostics.AddAttributeError(path.Root(l.key), summary, detail)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, &m)...)
}

func wanted(s spelling, description string) schema.StringAttribute {
	return schema.StringAttribute{Required: true, Description: description, Validators: []validator.String{s}}
}

func shown(description string) schema.StringAttribute {
	return schema.StringAttribute{Computed: true, Description: description}
}

func shownMap(description string) schema.MapAttribute {
	return schema.MapAttribute{Computed: true, ElementType: types.StringType, Description: description}
}

func shownNumber(description string) schema.NumberAttribute {
	return schema.NumberAttribute{Computed: true, Description: description}
}

func numberOf(n uint64) types.Number { return types.NumberValue(new(big.Float).SetUint64(n)) }

// subnet holds the attributes of port67_subnet.
type subnet struct {
	Prefix        types.String `tfsdk:"prefix"`
	SharedNetwork types.String `tfsdk:"shared_network"`
	Options       types.Map    `tfsdk:"options"`
	Pools         []pool       `tfsdk:"pools"`
	Size          types.Number `tfsdk:"size"`
	Free          types.Number `tfsdk:"free"`
}

type pool struct {
	Range types.String `tfsdk:"range"`
	Size  types.Number `tfsdk:"size"`
	Free  types.Number `tfsdk:"free"`
}

func findSubnet() datasource.DataSource {
	size, free := shownNumber("The number of addresses."), shownNumber("The number of free addresses.")
	return &lookup[subnet]{
		name: "subnet", key: "prefix", description: "A subnet of the configuration.",
		attributes: map[string]schema.Attribute{
			"prefix":         wanted(spellPrefix, "The prefix of the subnet, such as 10.67.0.0/16."),
			"shared_network": shown("The shared network that the subnet belongs to."),
			"options":        shownMap("The options that clients get, by name, or by code if unnamed."),
			"pools": schema.ListNestedAttribute{
				Computed: true, Description: "The pools.",
				NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
					"range": shown("The range of addresses, or the prefix."), "size": size, "free": free,
				}},
			},
			"size": size, "free": free,
		},
		look: func(ctx context.Context, c *cluster, m *subnet) error {
			ctx, cancel := context.WithTimeout(ctx, callTime)
			defer cancel()
			resp, err := c.subnets.GetSubnet(ctx, &adminv1.GetSubnetRequest{Prefix: m.Prefix.ValueString()})
			if err != nil {
				return err
			}
			s, options := resp.GetSubnet(), make(map[string]string)
			for _, o := range s.GetSettings().GetOptions() {
				name := cmp.Or(o.GetName(), fmt.Sprint(o.GetCode()))
				options[name] = o.GetValue()
			}
			m.SharedNetwork, m.Options = optional(s.GetSharedNetwork()), mapOf(options)
			m.Size, m.Free, m.Pools = numberOf(s.GetUsage().GetSize()), numberOf(s.GetUsage().GetFree()), []pool{}
			for _, p := range s.GetPools() {
				m.Pools = append(m.Pools, pool{
					types.StringValue(p.GetRange()), numberOf(p.GetUsage().GetSize()), numberOf(p.GetUsage().GetFree()),
				})
			}
			return nil
		},
	}
}

func findReservation() datasource.DataSource {
	all := map[string]schema.Attribute{
		"id": shown("The number of the reservation; 0 if it is in the configuration file."),
	}
	for _, a := range attributes {
		switch a.value(&adminv1.Reservation{}).(type) {
		case types.Bool:
			all[a.name] = schema.BoolAttribute{Computed: true, Description: a.found}
		case types.Map:
			all[a.name] = shownMap(a.found)
		case types.Set:
			all[a.name] = schema.SetAttribute{Computed: true, ElementType: types.StringType, Description: a.found}
		default:
			all[a.name] = shown(a.found)
		}
	}
	all["address"] = wanted(spellAddress, "The reserved address.")
	return &lookup[types.Object]{
		name: "reservation", key: "address", attributes: all,
		description: "An existing reservation, inside or outside the configuration file.",
		look: func(ctx context.Context, c *cluster, m *types.Object) error {
			written := reservation(m.Attributes())
			address, err := spellAddress(written.text("address"))
			if err != nil {
				return err
			}
			found, err := c.find(ctx, func(r *adminv1.Reservation) bool { return r.GetAddress() == address })
			if err == nil && found == nil {
				err = fmt.Errorf("%s is not reserved", address)
			}
			if err != nil {
				return err
			}
			now := fromAPI(found)
			now["address"] = written["address"]
			*m = now.object(ctx)
			return nil
		},
	}
}

// lease holds the attributes of port67_lease.
type lease struct {
	Hardware types.String `tfsdk:"hardware"`
	Subnet   types.String `tfsdk:"subnet"`
	Wait     types.String `tfsdk:"wait"`
	Address  types.String `tfsdk:"address"`
	Hostname types.String `tfsdk:"hostname"`
}

// pollTime is the interval between lookups of a device that has no address yet.
const pollTime = 2 * time.Second

func spellWait(s string) (string, error) {
	d, err := time.ParseDuration(s)
	if err != nil || d < 0 || d > time.Hour {
		return "", fmt.Errorf("%q is not a duration of up to one hour: use a value such as 30s or 5m", s)
	}
	return d.String(), nil
}

func findLease() datasource.DataSource {
	return &lookup[lease]{
		name: "lease", key: "hardware", description: "The current lease of a device.",
		attributes: map[string]schema.Attribute{
			"hardware": wanted(spellHardware, "The Ethernet address of the device."),
			"subnet": schema.StringAttribute{
				Optional: true, Validators: []validator.String{spelling(spellPrefix)},
				Description: "The prefix that the address must lie in.",
			},
			"wait": schema.StringAttribute{
				Optional: true, Validators: []validator.String{spelling(spellWait)},
				Description: "How long to wait for a device that has no address yet, such as 2m.",
			},
			"address":  shown("The leased address; the newest if the device has several."),
			"hostname": shown("The host name that the device sent."),
		},
		look: func(ctx context.Context, c *cluster, m *lease) error {
			hardware, err := spellHardware(m.Hardware.ValueString())
			if err != nil {
				return err
			}
			wait, _ := time.ParseDuration(m.Wait.ValueString()) // If wait is not set, do not wait.
			for end := time.Now().Add(wait); ; {
				found, err := c.leaseOf(ctx, hardware, m.Subnet.ValueString())
				if err != nil {
					return err
				}
				if found != nil {
					m.Address, m.Hostname = types.StringValue(found.GetAddress()), optional(found.GetHostname())
					return nil
				}
				if time.Now().After(end) {
					return errors.New(hardware + " has no lease. To find out why: dhcpctl explain --hardware " + hardware)
				}
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-time.After(pollTime):
				}
			}
		},
	}
}

// leaseOf returns the newest lease of a device, or nil if it has none.
func (c *cluster) leaseOf(ctx context.Context, hardware, subnet string) (newest *adminv1.Lease, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	resp, err := c.leases.ListLeases(ctx, &adminv1.ListLeasesRequest{
		Client: hardware, Subnet: subnet, Statuses: []adminv1.LeaseStatus{adminv1.LeaseStatus_LEASE_STATUS_BOUND},
	})
	for _, l := range resp.GetLeases() {
		if newest == nil || l.GetStartTime().AsTime().After(newest.GetStartTime().AsTime()) {
			newest = l
		}
	}
	return newest, err
}
