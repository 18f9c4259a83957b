package main

import (
	"cmp"
	"context"
	"net/netip"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
)

// attribute is an attribute of port67_reservation, other than its id.
type attribute struct {
	reservationapi.Field
	name            string // differs from Field.Name for duid, which the API lists in client_id
	spell           spelling
	resource, found string // the descriptions in the resource and in the data source
}

// attributes has an attribute for each field that a record can have. It is read-only.
var attributes = func() (out []attribute) {
	relay := spellHex(config.ParseRelayValue)
	spellings := map[string]spelling{
		"subnet": spellPrefix, "address": spellAddress, "hardware": spellHardware,
		"client_id": spellHex(config.ParseClientID), "duid": spellHex(config.ParseDUID),
		"circuit_id": relay, "remote_id": relay, "relay_id": relay,
	}
	resource := map[string]string{
		"subnet": "The prefix of a configured subnet. Default: that of the address.",
		"address": "The reserved address. Default: the cluster chooses a free address, which the " +
			"reservation keeps until you change subnet.",
		"hardware":   "Ethernet addresses of the device.",
		"client_id":  "Client identifiers: hex digits, or text:NAME.",
		"duid":       "DUIDs of the device, in hex digits.",
		"circuit_id": "The relay agent's circuit ID: hex digits, or text:NAME.",
		"remote_id":  "The relay agent's remote ID.",
		"relay_id":   "The relay agent's relay ID.",
		"one_device": "The port has only one device, so a new device gets the address at once.",
		"hostname":   "The host name that is sent to the client.",
		"name":       "A display name.",
		"note":       "A free-text note.",
		"labels":     "Labels, as keys and values.",
	}
	found := map[string]string{
		"subnet":     "The prefix of its subnet, or global.",
		"client_id":  "Client identifiers of the device, in hex digits.",
		"circuit_id": "The relay agent's circuit ID, in hex digits.",
		"one_device": "The port has only one device.",
	}
	add := func(name string, f reservationapi.Field) {
		text, spell := cmp.Or(resource[name], f.Help+"."), spellings[name]
		if spell == nil {
			spell = plain
		}
		out = append(out, attribute{f, name, spell, text, cmp.Or(found[name], text)})
	}
	for _, f := range reservationapi.Columns() {
		if !f.FileOnly {
			add(f.Name, f)
		}
		if f.Name == "client_id" {
			add("duid", f)
		}
	}
	return out
}()

// value returns the attribute's value in r. An empty field becomes null.
func (a *attribute) value(r *adminv1.Reservation) attr.Value {
	var values []string
	for _, v := range a.Values(r) {
		if duid, is := strings.CutPrefix(v, reservationapi.DUIDMark); a.Name != "client_id" {
			values = append(values, v)
		} else if is == (a.name == "duid") {
			values = append(values, duid)
		}
	}
	switch _, isList := a.In(r).(*[]string); {
	case a.Kind == reservationapi.Switch && len(values) == 0:
		return types.BoolNull()
	case a.Kind == reservationapi.Switch:
		return types.BoolValue(true)
	case a.Kind == reservationapi.Labels && len(values) == 0:
		return types.MapNull(types.StringType)
	case a.Kind == reservationapi.Labels:
		return mapOf(r.GetLabels())
	case isList && !a.Single:
		return setOf(values)
	case len(values) == 0:
		return types.StringNull()
	}
	return types.StringValue(values[0])
}

// reservation holds the attributes of port67_reservation by name. id is the number of the reservation.
type reservation map[string]attr.Value

// reservationIn returns the reservation in a configuration, a plan or a state.
func reservationIn(ctx context.Context, get func(context.Context, any) diag.Diagnostics,
	to *diag.Diagnostics,
) reservation {
	var o types.Object
	to.Append(get(ctx, &o)...)
	return o.Attributes()
}

// object converts m for a plan or a state.
func (m reservation) object(ctx context.Context) types.Object {
	kinds := make(map[string]attr.Type)
	for name, v := range m {
		kinds[name] = v.Type(ctx)
	}
	return types.ObjectValueMust(kinds, m)
}

// text returns a string attribute, or "" if it is null or unknown.
func (m reservation) text(name string) string {
	s, _ := m[name].(types.String)
	return s.ValueString()
}

// fromAPI returns the attributes of a reservation.
func fromAPI(r *adminv1.Reservation) reservation {
	m := reservation{"id": types.StringValue(strconv.FormatUint(r.GetNumber(), 10))}
	for _, a := range attributes {
		m[a.name] = a.value(r)
	}
	return m
}

// toAPI converts m to a message of the API. An unknown address is omitted.
func (m reservation) toAPI() *adminv1.Reservation {
	r := &adminv1.Reservation{Number: m.number(), Labels: make(map[string]string)}
	for _, a := range attributes {
		switch v := m[a.name].(type) {
		case types.Set:
			for _, value := range texts(v.Elements()) {
				if a.name == "duid" {
					value = reservationapi.DUIDMark + value
				}
				a.Set(r, append(a.Values(r), value)...)
			}
		case types.Map:
			for key, value := range v.Elements() {
				if s, ok := value.(types.String); ok {
					r.Labels[key] = s.ValueString()
				}
			}
		default:
			if value := meaning(v, plain); value != "" {
				a.Set(r, value)
			}
		}
	}
	return r
}

// number returns the number of the reservation, or 0 if it does not exist yet.
func (m reservation) number() uint64 {
	n, _ := strconv.ParseUint(m.text("id"), 10, 64) // It was written by fromAPI.
	return n
}

// keep preserves the spelling in before for each attribute whose meaning has not changed, and returns m.
func (m reservation) keep(before reservation, plan bool) reservation {
	for _, a := range attributes {
		m[a.name] = keep(m[a.name], before[a.name], a.spell, plan)
	}
	if !plan && m.liesIn(before) { // The subnet may have got another mask since.
		m["subnet"] = before["subnet"]
	}
	return m
}

// liesIn reports whether the subnet of other contains the address of m.
func (m reservation) liesIn(other reservation) bool {
	subnet, _ := netip.ParsePrefix(other.text("subnet"))
	address, _ := netip.ParseAddr(m.text("address"))
	return subnet.Contains(address)
}

func optional(s string) types.String {
	if s == "" {
		return types.StringNull()
	}
	return types.StringValue(s)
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
func (m reservation) identifiedBy() string {
	for _, a := range attributes {
		if v := m[a.name]; a.Client && v != nil && (unknown(v) || meaning(v, plain) != "") {
			return a.name
		}
	}
	return ""
}
