package main

import (
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// reservation holds the attributes of port67_reservation.
type reservation struct {
	ID        types.String `tfsdk:"id"` // the number of the reservation
	Subnet    types.String `tfsdk:"subnet"`
	Address   types.String `tfsdk:"address"`
	Hardware  types.Set    `tfsdk:"hardware"`
	ClientID  types.Set    `tfsdk:"client_id"`
	DUID      types.Set    `tfsdk:"duid"`
	CircuitID types.String `tfsdk:"circuit_id"`
	RemoteID  types.String `tfsdk:"remote_id"`
	RelayID   types.String `tfsdk:"relay_id"`
	OneDevice types.Bool   `tfsdk:"one_device"`
	Hostname  types.String `tfsdk:"hostname"`
	Name      types.String `tfsdk:"name"`
	Note      types.String `tfsdk:"note"`
	Labels    types.Map    `tfsdk:"labels"`
}

// duidPrefix marks a DUID in the API's list of client identifiers.
const duidPrefix = "duid:"

// fromAPI returns the attributes of a reservation. Empty fields become null.
func fromAPI(r *adminv1.Reservation) reservation {
	var ids, duids []string
	for _, id := range r.GetClientId() {
		if duid, ok := strings.CutPrefix(id, duidPrefix); ok {
			duids = append(duids, duid)
		} else {
			ids = append(ids, id)
		}
	}
	labels := types.MapNull(types.StringType)
	if len(r.GetLabels()) > 0 {
		labels = mapOf(r.GetLabels())
	}
	out := reservation{
		ID: types.StringValue(strconv.FormatUint(r.GetNumber(), 10)), Subnet: optional(r.GetSubnet()),
		Address: optional(r.GetAddress()), Hardware: setOf(r.GetHardware()), ClientID: setOf(ids),
		DUID:      setOf(duids),
		CircuitID: first(r.GetCircuitId()), RemoteID: first(r.GetRemoteId()), RelayID: first(r.GetRelayId()),
		Hostname: optional(r.GetHostname()), Name: optional(r.GetName()), Note: optional(r.GetNote()),
		Labels: labels,
	}
	if r.GetOneDevice() {
		out.OneDevice = types.BoolValue(true)
	}
	return out
}

// toAPI converts m to a message of the API. An unknown address is omitted.
func (m *reservation) toAPI() *adminv1.Reservation {
	r := &adminv1.Reservation{
		Number: m.number(), Subnet: m.Subnet.ValueString(), Address: m.Address.ValueString(),
		Hardware: texts(m.Hardware.Elements()), ClientId: texts(m.ClientID.Elements()),
		CircuitId: list(m.CircuitID), RemoteId: list(m.RemoteID), RelayId: list(m.RelayID),
		OneDevice: m.OneDevice.ValueBool(),
		Hostname:  m.Hostname.ValueString(), Name: m.Name.ValueString(), Note: m.Note.ValueString(),
		Labels: make(map[string]string),
	}
	for _, duid := range texts(m.DUID.Elements()) {
		r.ClientId = append(r.ClientId, duidPrefix+duid)
	}
	for key, v := range m.Labels.Elements() {
		if s, ok := v.(types.String); ok {
			r.Labels[key] = s.ValueString()
		}
	}
	return r
}

// number returns the number of the reservation, or 0 if it does not exist yet.
func (m *reservation) number() uint64 {
	n, _ := strconv.ParseUint(m.ID.ValueString(), 10, 64) // It was written by fromAPI.
	return n
}

// keep preserves the spelling in before for each attribute whose meaning has not changed.
func (m *reservation) keep(before *reservation, plan bool) {
	keep(&m.Subnet, before.Subnet, spellPrefix, plan)
	keep(&m.Address, before.Address, spellAddress, plan)
	keep(&m.Hardware, before.Hardware, spellHardware, plan)
	keep(&m.ClientID, before.ClientID, spellHex(config.ParseClientID), plan)
	keep(&m.DUID, before.DUID, spellHex(config.ParseDUID), plan)
	keep(&m.CircuitID, before.CircuitID, spellHex(config.ParseRelayValue), plan)
	keep(&m.RemoteID, before.RemoteID, spellHex(config.ParseRelayValue), plan)
	keep(&m.RelayID, before.RelayID, spellHex(config.ParseRelayValue), plan)
	keep(&m.OneDevice, before.OneDevice, plain, plan)
	keep(&m.Hostname, before.Hostname, plain, plan)
	keep(&m.Name, before.Name, plain, plan)
	keep(&m.Note, before.Note, plain, plan)
	keep(&m.Labels, before.Labels, plain, plan)
}

func optional(s string) types.String {
	if s == "" {
		return types.StringNull()
	}
	return types.StringValue(s)
}

func first(values []string) types.String {
	if len(values) == 0 {
		return types.StringNull()
	}
	return types.StringValue(values[0])
}

func list(v types.String) []string {
	if v.ValueString() == "" {
		return nil
	}
	return []string{v.ValueString()}
}

func setOf(values []string) types.Set {
	if len(values) == 0 {
		return types.SetNull(types.StringType)
	}
	var out []attr.Value
	for _, v := range values {
		out = append(out, types.StringValue(v))
	}
	return types.SetValueMust(types.StringType, out)
}

func mapOf(values map[string]string) types.Map {
	out := make(map[string]attr.Value, len(values))
	for key, v := range values {
		out[key] = types.StringValue(v)
	}
	return types.MapValueMust(types.StringType, out)
}

// identifiedBy returns the attribute that identifies the client.
func (m *reservation) identifiedBy() string {
	for _, by := range []struct {
		name  string
		value attr.Value
	}{
		{"hardware", m.Hardware}, {"client_id", m.ClientID}, {"duid", m.DUID}, {"circuit_id", m.CircuitID},
		{"remote_id", m.RemoteID}, {"relay_id", m.RelayID},
	} {
		if unknown(by.value) || meaning(by.value, plain) != "" {
			return by.name
		}
	}
	return ""
}
