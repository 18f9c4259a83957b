package main

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// reservations is the resource port67_reservation: a reservation that is stored outside the configuration.
// All its attributes can be updated in place.
type reservations struct{ *cluster }

func newReservations() resource.Resource { return &reservations{} }

// Metadata implements resource.Resource.
func (*reservations) Metadata(_ context.Context, req resource.MetadataRequest,
	resp *resource.MetadataResponse,
) {
	resp.TypeName = req.ProviderTypeName + "_reservation"
}

// Configure implements resource.ResourceWithConfigure.
func (r *reservations) Configure(_ context.Context, req resource.ConfigureRequest,
	_ *resource.ConfigureResponse,
) {
	r.cluster, _ = req.ProviderData.(*cluster) // It is nil until the provider is configured.
}

// Schema implements resource.Resource.
func (*reservations) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	text := func(s spelling, description string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, Description: description, Validators: []validator.String{s}}
	}
	set := func(s spelling, description string) schema.SetAttribute {
		return schema.SetAttribute{
			Optional: true, ElementType: types.StringType, Description: description, Validators: []validator.Set{s},
		}
	}
	chosen := func(s spelling, description string) schema.StringAttribute {
		a := text(s, description)
		a.Computed = true
		return a
	}
	relay := spellHex(config.ParseRelayValue)
	resp.Schema = schema.Schema{
		Description: "Reserves an address for a device, or for any device on a port of a relay agent.",
		Attributes: map[string]schema.Attribute{
			"id": schema.StringAttribute{
				Computed: true, Description: "The permanent number of the reservation.",
				PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()},
			},
			"subnet":     chosen(spellPrefix, "The prefix of a configured subnet. Default: that of the address."),
			"address":    chosen(spellAddress, "The reserved address. Default: the cluster chooses a free address."),
			"hardware":   set(spellHardware, "Ethernet addresses of the device."),
			"client_id":  set(spellHex(config.ParseClientID), "Client identifiers: hex digits, or text:NAME."),
			"duid":       set(spellHex(config.ParseDUID), "DUIDs of the device, in hex digits."),
			"circuit_id": text(relay, "The relay agent's circuit ID: hex digits, or text:NAME."),
			"remote_id":  text(relay, "The relay agent's remote ID."),
			"relay_id":   text(relay, "The relay agent's relay ID."),
			"one_device": schema.BoolAttribute{
				Optional: true, Description: "The port has only one device, so a new device gets the address at once.",
			},
			"hostname": text(plain, "The host name that is sent to the client."),
			"name":     text(plain, "A display name."),
			"note":     text(plain, "A free-text note."),
			"labels": schema.MapAttribute{
				Optional: true, ElementType: types.StringType, Description: "Labels, as keys and values.",
			},
		},
	}
}

// ValidateConfig implements resource.ResourceWithValidateConfig.
func (*reservations) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest,
	resp *resource.ValidateConfigResponse,
) {
	var m reservation
	if resp.Diagnostics.Append(req.Config.Get(ctx, &m)...); resp.Diagnostics.HasError() {
		return
	}
	if m.identifiedBy() == "" {
		resp.Diagnostics.AddError("Missing client identifier",
			"Set hardware, client_id or duid for a device, or circuit_id, remote_id or relay_id for a port.")
	}
	if !m.Address.IsUnknown() && !m.Subnet.IsUnknown() && m.Address.ValueString()+m.Subnet.ValueString() == "" {
		resp.Diagnostics.AddAttributeError(path.Root("address"), "Missing address or subnet",
			"Set address, or set subnet to let the cluster choose a free address in it.")
	}
}

// ModifyPlan implements resource.ResourceWithModifyPlan. It marks the attributes that stay unchanged.
func (*reservations) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest,
	resp *resource.ModifyPlanResponse,
) {
	if req.Plan.Raw.IsNull() || req.State.Raw.IsNull() {
		return
	}
	var written, plan, state reservation
	resp.Diagnostics.Append(req.Config.Get(ctx, &written)...)
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	plan.keep(&state, true)
	same := func(a, b types.String, s spelling) bool { return !a.IsUnknown() && meaning(a, s) == meaning(b, s) }
	if written.Subnet.IsNull() && same(written.Address, state.Address, spellAddress) {
		plan.Subnet = state.Subnet
	}
	if written.Address.IsNull() {
		plan.Address = types.StringUnknown()
		if same(plan.Subnet, state.Subnet, spellPrefix) && !state.Address.IsNull() {
			plan.Address = state.Address
		}
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
}

// Create implements resource.Resource.
func (r *reservations) Create(ctx context.Context, req resource.CreateRequest,
	resp *resource.CreateResponse,
) {
	var plan reservation
	if resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...); resp.Diagnostics.HasError() {
		return
	}
	made, err := r.change(ctx, &adminv1.ReservationChange{
		Reservation: plan.toAPI(), ChooseAddress: plan.Address.ValueString() == "",
	})
	if err != nil {
		report(&resp.Diagnostics, &plan, err)
		return
	}
	now := fromAPI(made)
	now.keep(&plan, false)
	resp.Diagnostics.Append(resp.State.Set(ctx, &now)...)
	resp.Diagnostics.Append(resp.Private.SetKey(ctx, revisionKey, revision(made))...)
}

// revisionKey is the key under which Terraform stores the last revision of the reservation that it has seen.
// The cluster refuses a change that is based on another revision.
const revisionKey = "revision"

func revision(r *adminv1.Reservation) []byte {
	return strconv.AppendUint(nil, r.GetRecordRevision(), 10)
}

func seen(value []byte) (revision uint64) {
	_ = json.Unmarshal(value, &revision) // Without a revision, any revision is accepted.
	return revision
}

// Read implements resource.Resource.
func (r *reservations) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var state reservation
	if resp.Diagnostics.Append(req.State.Get(ctx, &state)...); resp.Diagnostics.HasError() {
		return
	}
	found, err := r.find(ctx, numbered(state.number()))
	if err != nil {
		report(&resp.Diagnostics, &state, err)
		return
	}
	if found == nil {
		resp.State.RemoveResource(ctx)
		return
	}
	now := fromAPI(found)
	now.keep(&state, false)
	resp.Diagnostics.Append(resp.State.Set(ctx, &now)...)
	resp.Diagnostics.Append(resp.Private.SetKey(ctx, revisionKey, revision(found))...)
}

// Update implements resource.Resource.
func (r *reservations) Update(ctx context.Context, req resource.UpdateRequest,
	resp *resource.UpdateResponse,
) {
	var plan reservation
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	before, diags := req.Private.GetKey(ctx, revisionKey)
	if resp.Diagnostics.Append(diags...); resp.Diagnostics.HasError() {
		return
	}
	wanted := plan.toAPI()
	wanted.RecordRevision = seen(before)
	made, err := r.change(ctx, &adminv1.ReservationChange{
		Reservation: wanted, ChooseAddress: wanted.GetAddress() == "",
	})
	if err != nil {
		report(&resp.Diagnostics, &plan, err)
		return
	}
	now := fromAPI(made)
	now.keep(&plan, false)
	resp.Diagnostics.Append(resp.State.Set(ctx, &now)...)
	resp.Diagnostics.Append(resp.Private.SetKey(ctx, revisionKey, revision(made))...)
}

// Delete implements resource.Resource. It also succeeds if the reservation is already deleted.
func (r *reservations) Delete(ctx context.Context, req resource.DeleteRequest,
	resp *resource.DeleteResponse,
) {
	var state reservation
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	before, diags := req.Private.GetKey(ctx, revisionKey)
	if resp.Diagnostics.Append(diags...); resp.Diagnostics.HasError() {
		return
	}
	_, err := r.change(ctx, &adminv1.ReservationChange{
		Delete: true, Reservation: &adminv1.Reservation{Number: state.number(), RecordRevision: seen(before)},
	})
	if err == nil {
		return
	}
	if left, unread := r.find(ctx, numbered(state.number())); left != nil || unread != nil {
		report(&resp.Diagnostics, &state, err)
	}
}

// ImportState implements resource.ResourceWithImportState. The ID is the reservation's address or number.
func (r *reservations) ImportState(ctx context.Context, req resource.ImportStateRequest,
	resp *resource.ImportStateResponse,
) {
	address, notAddress := spellAddress(req.ID)
	number, _ := strconv.ParseUint(req.ID, 10, 64) // An address gives 0, which no reservation has.
	found, err := r.find(ctx, func(one *adminv1.Reservation) bool {
		return notAddress == nil && one.GetAddress() == address || numbered(number)(one)
	})
	switch {
	case err != nil:
		report(&resp.Diagnostics, &reservation{}, err)
	case found == nil:
		resp.Diagnostics.AddError("There is no reservation of "+req.ID,
			"Use the reserved address, such as 10.67.0.12. To list all reservations: dhcpctl reservation list")
	case found.GetNumber() == 0:
		resp.Diagnostics.AddError(req.ID+" is reserved in the configuration file",
			"Terraform cannot manage that file. Remove the reservation from it, then create it with Terraform.")
	default:
		now := fromAPI(found)
		resp.Diagnostics.Append(resp.State.Set(ctx, &now)...)
	}
}
