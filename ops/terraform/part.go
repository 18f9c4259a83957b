package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"port67/storage/config"
	"port67/storage/configfile"
)

// parts is the resource port67_part: the whole text of one named part of the configuration.
type parts struct{ *cluster }

func newParts() resource.Resource { return &parts{} }

// part holds the attributes of port67_part.
type part struct {
	Text     types.String `tfsdk:"text"`
	Force    types.Bool   `tfsdk:"force"`
	Name     types.String `tfsdk:"name"`
	Revision types.Int64  `tfsdk:"revision"`
}

// change returns the change that gives the part the text of p. The text loses the revision line of dhcpctl
// config show, because the line would base every later version of the text on that old revision.
func (p *part) change() partChange {
	text, _, _ := configfile.CutHeading(p.Text.ValueString())
	return partChange{
		name:  p.Name.ValueString(),
		text:  text,
		force: p.Force.ValueBool(),
		seen:  uint64(p.Revision.ValueInt64()),
	}
}

// partNameIn returns the name of the part that a text replaces. The main text is an error.
func partNameIn(text string) (string, error) {
	text, problems := configfile.Text(textName, []byte(text))
	if len(problems) > 0 {
		return "", errors.New(problems[0].String())
	}
	name, _, readable := configfile.Peek([]byte(text))
	if !readable {
		if _, problems := configfile.Decode(textName, []byte(text)); len(problems) > 0 {
			return "", errors.New(problems[0].String())
		}
	}
	if config.PartNamed(name) == "" {
		return "", errors.New("this text would replace the main text, which port67_part cannot own: " +
			"name another part with the key part, such as \"part: cloud\"")
	}
	if why := config.CheckPartName(name); why != "" {
		return "", fmt.Errorf("part: %s", why)
	}
	return name, nil
}

// Metadata implements resource.Resource.
func (*parts) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_part"
}

// Configure implements resource.ResourceWithConfigure.
func (r *parts) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	r.cluster, _ = req.ProviderData.(*cluster) // It is nil until the provider is configured.
}

// Schema implements resource.Resource.
func (*parts) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		Description: "Owns one named part of the configuration, with its subnets, pools, options and classes.",
		Attributes: map[string]schema.Attribute{
			"text": schema.StringAttribute{
				Required:    true,
				Description: "The YAML text. Its key part names the part. A new name replaces the resource.",
			},
			"force": schema.BoolAttribute{
				Optional: true,
				Description: "Also make changes for which dhcpctl asks for confirmation, such as taking " +
					"addresses from clients. To destroy or rename the part with force, apply force first.",
			},
			"name": schema.StringAttribute{Computed: true, Description: "The name of the part."},
			"revision": schema.Int64Attribute{
				Computed:    true,
				Description: "The last revision that has changed the part.",
			},
		},
	}
}

// ValidateConfig implements resource.ResourceWithValidateConfig. It checks only the name of the part, because
// the rest of the text may depend on other parts that the same apply changes.
func (*parts) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest,
	resp *resource.ValidateConfigResponse,
) {
	var written part
	resp.Diagnostics.Append(req.Config.Get(ctx, &written)...)
	if !resp.Diagnostics.HasError() && !written.Text.IsUnknown() && !written.Text.IsNull() {
		written.setName(&resp.Diagnostics)
	}
}

// setName takes the name from the text, which must be known.
func (p *part) setName(to *diag.Diagnostics) {
	name, err := partNameIn(p.Text.ValueString())
	if err != nil {
		to.AddAttributeError(path.Root("text"), "Invalid text of a part", err.Error())
		return
	}
	p.Name = types.StringValue(name)
}

// ModifyPlan implements resource.ResourceWithModifyPlan. It replaces a part that gets another name. A text
// that is not known yet is assumed to keep the name, because a replacement would interrupt the service. If
// the name then differs, Terraform stops before it changes the part.
func (*parts) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest,
	resp *resource.ModifyPlanResponse,
) {
	if req.Plan.Raw.IsNull() {
		return
	}
	var plan part
	var state *part // nil for a new resource
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	if !plan.Text.IsUnknown() {
		plan.setName(&resp.Diagnostics)
	} else if state != nil {
		plan.Name = state.Name
	}
	if state != nil && !plan.Name.Equal(state.Name) {
		resp.RequiresReplace.Append(path.Root("name"))
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, plan)...)
}

// Create implements resource.Resource.
func (r *parts) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var plan part
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if resp.Diagnostics.HasError() {
		return
	}
	made, err := r.createPart(ctx, plan.change())
	reportPart(&resp.Diagnostics, &plan, made, err)
	if err != nil {
		return
	}
	plan.Revision = types.Int64Value(int64(made.revision))
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

// Read implements resource.Resource. If the part no longer means the same as the text in the state, the state
// gets the cluster's text, so that the plan shows the difference.
func (r *parts) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var state part
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	stored, err := r.storedPart(ctx, state.Name.ValueString())
	if err != nil {
		reportPart(&resp.Diagnostics, &state, partResult{}, err)
		return
	}
	if stored == nil {
		resp.State.RemoveResource(ctx)
		return
	}
	drifted, err := r.hasDrifted(ctx, state.change().text, stored)
	if err != nil {
		reportPart(&resp.Diagnostics, &state, partResult{}, err)
		return
	}
	if drifted {
		state.Text = types.StringValue(stored.GetSource())
	}
	state.Revision = types.Int64Value(int64(stored.GetRevision()))
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}

// Update implements resource.Resource.
func (r *parts) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var plan, state part
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	plan.Revision = state.Revision
	if !plan.Text.Equal(state.Text) {
		made, err := r.changePart(ctx, plan.change())
		reportPart(&resp.Diagnostics, &plan, made, err)
		if err != nil {
			return
		}
		plan.Revision = types.Int64Value(int64(made.revision))
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

// Delete implements resource.Resource. It also succeeds if the part is already deleted.
func (r *parts) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var state part
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() {
		return
	}
	deletion := state.change()
	deletion.text = ""
	made, err := r.changePart(ctx, deletion)
	if err != nil {
		if left, unread := r.storedPart(ctx, deletion.name); left == nil && unread == nil {
			return
		}
	}
	reportPart(&resp.Diagnostics, &state, made, err)
}

// ImportState implements resource.ResourceWithImportState. The ID is the name of the part.
func (r *parts) ImportState(ctx context.Context, req resource.ImportStateRequest,
	resp *resource.ImportStateResponse,
) {
	if config.PartNamed(req.ID) == "" {
		resp.Diagnostics.AddError("The main text cannot be imported",
			"port67_part owns only named parts. To list all parts: dhcpctl config list")
		return
	}
	found := part{Name: types.StringValue(req.ID)}
	stored, err := r.storedPart(ctx, req.ID)
	switch {
	case err != nil:
		reportPart(&resp.Diagnostics, &found, partResult{}, err)
	case stored == nil:
		resp.Diagnostics.AddError("There is no part "+req.ID, "To list all parts: dhcpctl config list")
	default:
		found.Text = types.StringValue(stored.GetSource())
		found.Revision = types.Int64Value(int64(stored.GetRevision()))
		resp.Diagnostics.Append(resp.State.Set(ctx, found)...)
	}
}

// reportPart adds the diagnostics for the result of a call about p.
func reportPart(to *diag.Diagnostics, p *part, made partResult, err error) {
	name := p.Name.ValueString()
	if len(made.warnings) > 0 {
		to.AddWarning("Check part "+name, strings.Join(made.warnings, "\n"))
	}
	if err == nil {
		return
	}
	problems := problemsIn(err)
	refusal, byProvider := errors.AsType[*partError](err)
	switch {
	case byProvider:
		to.AddError(refusal.summary, refusal.detail)
	case len(problems) > 0:
		to.AddAttributeError(path.Root("text"), "The configuration would be invalid", strings.Join(problems, "\n"))
	case isOutdated(err):
		to.AddError("Part "+name+" has changed since the plan", "Nothing was overwritten. Run the plan again.")
	default:
		to.AddError(describeError(err))
	}
}
