package keaapi

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// unknownKey returns the first key of fields that has a value and is not known, or "". Comments are allowed
// everywhere, as in Kea.
func unknownKey(fields object, known []string) string {
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if fields[key] != nil && key != "comment" && key != "user-context" && !slices.Contains(known, key) {
			return key
		}
	}
	return ""
}

// checkArguments refuses the arguments of a command if Kea refuses them, too.
func checkArguments(name string, said any) error {
	fields, ok := said.(object)
	if list, isList := said.([]any); !ok && said != nil && said != "" && (!isList || len(list) > 0) {
		return noArguments // PHP and Lua encode an empty map as an empty list, which is therefore accepted.
	}
	for _, c := range [...]struct {
		commands, key string
		values        []any
	}{
		{"lease", "type", []any{"IA_NA", "IA_PD", "V4", "0", "2", "3"}},
		{"reservation", "operation-target", []any{"memory", "database", "all", "default"}},
	} {
		v := fields[c.key]
		if strings.HasPrefix(name, c.commands) && v != nil && v != "" &&
			!slices.Contains(c.values, any(fmt.Sprint(v))) {
			return fmt.Errorf("'%s' parameter value (%v) is not supported: use one of %v", c.key, v, c.values)
		}
	}
	return nil
}

// wantsPrefix reports whether the argument type selects a delegated prefix.
func (q *query) wantsPrefix() bool {
	kind := fmt.Sprint(q.arguments["type"])
	return kind == "IA_PD" || kind == "2"
}

// filter holds the conditions that the arguments of a command put on its leases, hosts or subnets: for each
// field, the acceptable values in canonical form (see the package comment).
type filter map[string][]string

// The fields that identify a lease, a host and a subnet. Times and settings do not.
const (
	leaseFields  = "subnet-id ip-address hw-address client-id duid iaid hostname state type prefix-len"
	hostFields   = "subnet-id ip-address prefixes hw-address client-id duid circuit-id hostname"
	subnetFields = "subnet-id subnet shared-network-name"
)

// fieldOf returns the field that an argument or a key of an answer stands for.
func fieldOf(key string) string {
	switch key {
	case "id", "subnets":
		return "subnet-id"
	case "ip-addresses":
		return "ip-address"
	}
	return key
}

// filter returns the conditions on the given fields. An empty argument is no condition, and neither is the
// argument that a command such as lease4-get-by-hostname looks up itself.
func (q *query) filter(fields string) filter {
	said := maps.Clone(q.arguments)
	// Without an address, the command looks up the identifier.
	if kind, ok := said["identifier-type"].(string); ok && q.has("ip-address") && said["identifier"] != nil {
		said[kind] = said["identifier"]
	}
	if name, ok := said["name"]; ok && strings.HasPrefix(q.name, "network") {
		said["shared-network-name"] = name
	}
	if state, err := q.state(); err == nil {
		said["state"] = state
	}
	switch kind := said["type"]; {
	case !q.v6:
		delete(said, "type")
	case q.wantsPrefix():
		said["type"] = "IA_PD"
	case kind != nil && kind != "":
		said["type"] = "IA_NA"
	}
	f := filter{}
	for _, key := range slices.Sorted(maps.Keys(said)) {
		field, values := fieldOf(key), canonical(key, said[key])
		// The subnet ID 0 stands for global hosts, and otherwise for all subnets.
		all := field == "subnet-id" && fields != hostFields && slices.Equal(values, []string{"0"})
		if slices.Contains(strings.Fields(fields), field) && len(values) > 0 && !all &&
			!strings.HasSuffix(q.name, "-by-"+key) {
			f[field] = values
		}
	}
	if ids := f["subnet-id"]; ids != nil {
		f["subnet-id"] = append(ids, q.presentIDs...)
	}
	return f
}

// admits reports whether the object of a lease, host or subnet meets all conditions. It calls of only if
// there are conditions.
func (f filter) admits(of func() object) bool {
	if len(f) == 0 {
		return true
	}
	met := 0
	for key, v := range of() {
		wanted := f[fieldOf(key)]
		if wanted != nil && slices.ContainsFunc(canonical(key, v), func(has string) bool {
			return slices.Contains(wanted, has)
		}) {
			met++
		}
	}
	return met == len(f)
}

// canonical returns the values of a field in a form that is the same for all notations. It omits empty
// values.
func canonical(key string, v any) (out []string) {
	switch v := v.(type) {
	case nil:
	case []any:
		for _, one := range v {
			out = append(out, canonical(key, one)...)
		}
	case []string:
		for _, one := range v {
			out = append(out, canonical(key, one)...)
		}
	case float64:
		out = []string{fmt.Sprintf("%.0f", v)}
	case string:
		if text := canonicalText(key, v); text != "" {
			out = []string{text}
		}
	default:
		out = []string{fmt.Sprint(v)}
	}
	return out
}

func canonicalText(key, text string) string {
	switch key {
	case "hw-address", "client-id", "duid", "circuit-id":
		if digits, err := (arguments{key: text}).octets(key); err == nil {
			return digits
		}
	case "hostname":
		return strings.ToLower(strings.TrimSuffix(text, "."))
	}
	if p, err := netip.ParsePrefix(text); err == nil {
		return p.String()
	}
	if a, err := netip.ParseAddr(text); err == nil {
		return a.String()
	}
	return text
}
