package main

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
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
	all := map[string]schema.Attribute{"id": schema.StringAttribute{
		Computed: true, Description: "The permanent number of the reservation.",
		PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()},
	}}
	for _, a := range attributes {
		switch a.value(&adminv1.Reservation{}).(type) {
		case types.Bool:
			all[a.name] = schema.BoolAttribute{Optional: true, Description: a.resource}
		case types.Map:
			all[a.name] = schema.MapAttribute{Optional: true, ElementType: types.StringType, Description: a.resource}
		case types.Set:
			all[a.name] = schema.SetAttribute{
				Optional: true, ElementType: types.StringType, Description: a.resource,
				Validators: []validator.Set{a.spell},
			}
		default: // The cluster can choose the address and the subnet.
			all[a.name] = schema.StringAttribute{
				Optional: true, Computed: a.Kind == reservationapi.Address, Description: a.resource,
				Validators: []validator.String{a.spell},
			}
		}
	}
	resp.Schema = schema.Schema{
		Description: "Reserves an address for a device, or for any device on a port of a relay agent.",
		Attributes:  all,
	}
}

// ValidateConfig implements resource.ResourceWithValidateConfig.
func (*reservations) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest,
	resp *resource.ValidateConfigResponse,
) {
	m := reservationIn(ctx, req.Config.Get, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	if m.identifiedBy() == "" {
		resp.Diagnostics.AddError("Missing client identifier",
			"Set hardware, client_id or duid for a device, or circuit_id, remote_id or relay_id for a port.")
	}
	if !m["address"].IsUnknown() && !m["subnet"].IsUnknown() && m.text("address")+m.text("subnet") == "" {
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
	written := reservationIn(ctx, req.Config.Get, &resp.Diagnostics)
	plan := reservationIn(ctx, req.Plan.Get, &resp.Diagnostics)
	state := reservationIn(ctx, req.State.Get, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	plan.keep(state, true)
	same := func(a, b attr.Value, s spelling) bool { return !a.IsUnknown() && meaning(a, s) == meaning(b, s) }
	if written["subnet"].IsNull() && same(written["address"], state["address"], spellAddress) {
		plan["subnet"] = state["subnet"]
	}
	if written["address"].IsNull() {
		plan["address"] = types.StringUnknown()
		stays := same(plan["subnet"], state["subnet"], spellPrefix) || state.liesIn(plan)
		if stays && !state["address"].IsNull() {
			plan["address"] = state["address"]
		}
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, plan.object(ctx))...)
}

// Create implements resource.Resource.
func (r *reservations) Create(ctx context.Context, req resource.CreateRequest,
	resp *resource.CreateResponse,
) {
	plan := reservationIn(ctx, req.Plan.Get, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	made, err := r.change(ctx, &adminv1.ReservationChange{
		Reservation: plan.toAPI(), ChooseAddress: plan.text("address") == "", Managed: true,
	})
	if err != nil {
		report(&resp.Diagnostics, plan, err)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, fromAPI(made).keep(plan, false).object(ctx))...)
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
	state := reservationIn(ctx, req.State.Get, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	found, err := r.find(ctx, numbered(state.number()))
	if err != nil {
		report(&resp.Diagnostics, state, err)
		return
	}
	if found == nil {
		resp.State.RemoveResource(ctx)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, fromAPI(found).keep(state, false).object(ctx))...)
	resp.Diagnostics.Append(resp.Private.SetKey(ctx, revisionKey, revision(found))...)
}

// Update implements resource.Resource.
func (r *reservations) Update(ctx context.Context, req resource.UpdateRequest,
	resp *resource.UpdateResponse,
) {
	plan := reservationIn(ctx, req.Plan.Get, &resp.Diagnostics)
	before, diags := req.Private.GetKey(ctx, revisionKey)
	if resp.Diagnostics.Append(diags...); resp.Diagnostics.HasError() {
		return
	}
	wanted := plan.toAPI()
	wanted.RecordRevision = seen(before)
	made, err := r.change(ctx, &adminv1.ReservationChange{
		Reservation: wanted, ChooseAddress: wanted.GetAddress() == "", Managed: true,
	})
	if err != nil {
		report(&resp.Diagnostics, plan, err)
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, fromAPI(made).keep(plan, false).object(ctx))...)
	resp.Diagnostics.Append(resp.Private.SetKey(ctx, revisionKey, revision(made))...)
}

// Delete implements resource.Resource. It also succeeds if the reservation is already deleted.
func (r *reservations) Delete(ctx context.Context, req resource.DeleteRequest,
	resp *resource.DeleteResponse,
) {
	state := reservationIn(ctx, req.State.Get, &resp.Diagnostics)
	before, diags := req.Private.GetKey(ctx, revisionKey)
	if resp.Diagnostics.Append(diags...); resp.Diagnostics.HasError() {
		return
	}
	_, err := r.change(ctx, &adminv1.ReservationChange{
		Delete:      true,
		Managed:     true,
		Reservation: &adminv1.Reservation{Number: state.number(), RecordRevision: seen(before)},
	})
	if err == nil {
		return
	}
	if left, unread := r.find(ctx, numbered(state.number())); left != nil || unread != nil {
		report(&resp.Diagnostics, state, err)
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
		report(&resp.Diagnostics, reservation{}, err)
	case found == nil:
		resp.Diagnostics.AddError("There is no reservation of "+req.ID,
			"Use the reserved address, such as 10.67.0.12. To list all reservations: dhcpctl reservation list")
	case found.GetNumber() == 0:
		resp.Diagnostics.AddError(req.ID+" is reserved in the configuration file",
			"Terraform cannot manage that file. Remove the reservation from it, then create it with Terraform.")
	default:
		resp.Diagnostics.Append(resp.State.Set(ctx, fromAPI(found).object(ctx))...)
	}
}
