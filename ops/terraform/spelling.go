package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"port67/internal/textfile"
	"port67/storage/config"
)

// spelling parses a value in any accepted form, and returns its canonical form.
type spelling func(string) (string, error)

func plain(s string) (string, error) { return s, nil }

func spellHardware(s string) (string, error) {
	b, err := config.ParseCard(textfile.Trim(s))
	return config.FormatHardware(b), err
}

// spellHex returns the spelling for the octets that parse accepts.
func spellHex(parse func(string) ([]byte, error)) spelling {
	return func(s string) (string, error) {
		b, err := parse(textfile.Trim(s))
		return hex.EncodeToString(b), err
	}
}

func spellAddress(s string) (string, error) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		return "", fmt.Errorf("%q is not an IP address: use the form 10.67.0.12", s)
	}
	return a.String(), nil
}

func spellPrefix(s string) (string, error) {
	p, err := netip.ParsePrefix(s)
	switch {
	case err != nil:
		return "", fmt.Errorf("%q is not a prefix: use the form 10.67.0.0/16", s)
	case p != p.Masked():
		return "", fmt.Errorf("%s is an address in the subnet %v: use the subnet's prefix", s, p.Masked())
	}
	return p.String(), nil
}

// Description and the next three methods make a spelling a validator of strings and of sets of strings.
func (spelling) Description(context.Context) string {
	return "must be in a format that the cluster accepts"
}

// MarkdownDescription returns the same text as Description.
func (s spelling) MarkdownDescription(ctx context.Context) string { return s.Description(ctx) }

// ValidateString refuses a value that cannot be parsed.
func (s spelling) ValidateString(_ context.Context, req validator.StringRequest,
	resp *validator.StringResponse,
) {
	if v := req.ConfigValue; v.ValueString() != "" {
		if _, err := s(v.ValueString()); err != nil {
			resp.Diagnostics.AddAttributeError(req.Path, "Invalid value", err.Error())
		}
	}
}

// ValidateSet validates each element of a set.
func (s spelling) ValidateSet(_ context.Context, req validator.SetRequest, resp *validator.SetResponse) {
	for _, v := range texts(req.ConfigValue.Elements()) {
		if _, err := s(v); err != nil {
			resp.Diagnostics.AddAttributeError(req.Path, "Invalid value", err.Error())
		}
	}
}

// texts returns the strings of all known values.
func texts(values []attr.Value) (out []string) {
	for _, v := range values {
		if s, ok := v.(types.String); ok && !s.IsUnknown() {
			out = append(out, s.ValueString())
		}
	}
	return out
}

// meaning returns the same string for two values that differ only in spelling. An empty string, set or map
// equals null, and so does false.
func meaning(v attr.Value, s spelling) string {
	usual := func(written string) string {
		if read, err := s(written); err == nil {
			return read
		}
		return written
	}
	var words []string
	switch v := v.(type) {
	case types.String:
		if v.ValueString() == "" {
			return ""
		}
		return usual(v.ValueString())
	case types.Bool:
		if !v.ValueBool() {
			return ""
		}
		return "true"
	case types.Set:
		for _, one := range texts(v.Elements()) {
			words = append(words, usual(one))
		}
	case types.Map:
		for key, one := range v.Elements() {
			words = append(words, fmt.Sprintf("%q=%s", key, one))
		}
	}
	slices.Sort(words)
	return strings.Join(words, "\n")
}

// keep returns before if it has the same meaning as now, otherwise now. In a plan, Terraform does not allow
// this if one of the two values is null.
func keep(now, before attr.Value, s spelling, plan bool) attr.Value {
	if before.IsNull() || plan && now.IsNull() || unknown(now) || unknown(before) ||
		meaning(now, s) != meaning(before, s) {
		return now
	}
	return before
}

// unknown reports whether v, or a part of it, depends on resources that do not exist yet.
func unknown(v attr.Value) bool {
	var parts []attr.Value
	switch v := v.(type) {
	case types.Set:
		parts = v.Elements()
	case types.Map:
		for _, one := range v.Elements() {
			parts = append(parts, one)
		}
	}
	return v.IsUnknown() || slices.ContainsFunc(parts, attr.Value.IsUnknown)
}
