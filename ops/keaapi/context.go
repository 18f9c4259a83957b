package keaapi

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer/kea"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/reservation"
)

// unexpressed holds the parts of a reservation for which Kea's hosts have no field. They travel in the
// user-context (see the package comment).
type unexpressed struct {
	config.Reservation
	Name   string              `json:"name,omitempty"`
	Note   string              `json:"note,omitempty"`
	Labels []reservation.Label `json:"labels,omitempty"`
}

// jsonOf returns the JSON of a value that always has one.
func jsonOf(v any) string {
	var b strings.Builder
	to := json.NewEncoder(&b)
	to.SetEscapeHTML(false)
	_ = to.Encode(v)
	return strings.TrimSpace(b.String())
}

func isEmpty(v any) bool { return jsonOf(v) == "{}" }

// identifierKinds returns Kea's names for the identifiers of hosts.
func identifierKinds() []string { return []string{"hw-address", "duid", "client-id", "circuit-id"} }

// identifiers returns the field of r that holds the identifiers of one kind.
func identifiers(r *config.Reservation, kind string) *[][]byte {
	return []*[][]byte{&r.Hardware, &r.DUID, &r.ClientID, &r.CircuitID}[slices.Index(identifierKinds(), kind)]
}

// withoutValue returns a copy of identifiers without the one that has these digits.
func withoutValue(identifiers [][]byte, digits string) [][]byte {
	return slices.DeleteFunc(slices.Clone(identifiers), func(b []byte) bool {
		return hex.EncodeToString(b) == digits
	})
}

// nameIndex returns the index in r.Hostnames that belongs to an identifier, or -1.
func nameIndex(r *config.Reservation, kind, digits string) int {
	i := slices.IndexFunc(*identifiers(r, kind), func(b []byte) bool { return hex.EncodeToString(b) == digits })
	switch {
	case i >= 0 && kind == "hw-address":
		return i
	case i >= 0 && kind == "client-id":
		return len(r.Hardware) + i
	}
	return -1
}

// entry returns the whole reservation of h. The caller must not modify its lists.
func (h *host) entry() (e reservationapi.Entry) {
	if h.file != nil {
		return reservationapi.Entry{Reservation: *h.file}
	}
	e.Address, _ = netip.ParseAddr(h.GetAddress()) // The API returns a valid value or none.
	e.Prefix, _ = netip.ParsePrefix(h.GetPrefix())
	e.Hostname, e.OneDevice, e.Name, e.Note = h.GetHostname(), h.GetOneDevice(), h.GetName(), h.GetNote()
	for _, key := range slices.Sorted(maps.Keys(h.GetLabels())) {
		e.Labels = append(e.Labels, reservation.Label{Key: key, Value: h.GetLabels()[key]})
	}
	for _, one := range allHostsOf(h.Reservation) {
		octets, _ := hex.DecodeString(one.digits)
		to := identifiers(&e.Reservation, one.kind)
		*to = append(*to, octets)
	}
	if settings := h.GetSettings(); settings != "" {
		_ = reservationapi.DecodeSettings(&e.Reservation, settings) // This node has encoded them.
	}
	return e
}

// split returns a host in the form of Kea's configuration, and the rest of its reservation.
func (h *host) split(v6 bool) (o object, rest reservationapi.Entry) {
	rest = h.entry()
	rest.Keep = false
	o = object{h.kind: strings.ToUpper(h.digits), "hostname": rest.Hostname, "client-classes": orNone(nil)}
	if h.kind == "hw-address" || h.kind == "duid" {
		o[h.kind] = withColons(h.digits)
	}
	if i := nameIndex(&rest.Reservation, h.kind, h.digits); i >= 0 && i < len(rest.Hostnames) {
		o["hostname"], rest.Hostnames = rest.Hostnames[i], slices.Delete(slices.Clone(rest.Hostnames), i, i+1)
	}
	own := identifiers(&rest.Reservation, h.kind)
	*own = withoutValue(*own, h.digits)
	rest.Address, rest.Prefix, rest.Hostname, rest.UserContext = netip.Addr{}, netip.Prefix{}, "", ""
	o["option-data"], rest.Settings = h.conf.options(v6).Split(rest.Settings)
	if v6 {
		o["ip-addresses"] = orNone(strings.Fields(h.GetAddress()))
		o["prefixes"] = orNone(strings.Fields(h.GetPrefix()))
		return o, rest
	}
	if h.GetAddress() != "" {
		o["ip-address"] = h.GetAddress()
	}
	o["next-server"], o["server-hostname"], o["boot-file-name"] = noAddress, rest.ServerName, rest.BootFile
	if rest.NextServer.IsValid() {
		o["next-server"] = rest.NextServer.String()
	}
	rest.NextServer, rest.ServerName, rest.BootFile = netip.Addr{}, "", ""
	return o, rest
}

// object returns a host in the form of Kea's configuration, with its user-context.
func (h *host) object(v6 bool) object {
	o, rest := h.split(v6)
	context := map[string]json.RawMessage{}
	if own := h.entry().UserContext; own != "" {
		_ = json.Unmarshal([]byte(own), &context) // It was validated.
	}
	if text := jsonOf(&unexpressed{rest.Reservation, rest.Name, rest.Note, rest.Labels}); text != "{}" {
		context[kea.ContextKey] = json.RawMessage(text)
	}
	if len(context) > 0 {
		o["user-context"] = context
	}
	return o
}

// rest returns what object has put into the user-context of a host.
func (q *query) rest() (reservationapi.Entry, error) {
	var u unexpressed
	context, _ := q.arguments["user-context"].(object)
	if err := json.Unmarshal([]byte(jsonOf(context[kea.ContextKey])), &u); err != nil {
		return reservationapi.Entry{}, fmt.Errorf("user-context: %s is not what reservation-get has returned: "+
			"leave it unchanged, or remove it", kea.ContextKey)
	}
	return reservationapi.Entry{Reservation: u.Reservation, Name: u.Name, Note: u.Note, Labels: u.Labels}, nil
}

// userContext returns the caller's own part of the user-context of a host as JSON, or "" if it is empty. As
// in Kea, a comment becomes a part of it.
func (q *query) userContext() (string, error) {
	said, ok := q.arguments["user-context"].(object)
	if list, isList := q.arguments["user-context"].([]any); !ok && q.arguments["user-context"] != nil &&
		(!isList || len(list) > 0) {
		return "", errors.New("'user-context' parameter must be a map")
	}
	context := object{}
	maps.Copy(context, said)
	if comment, _ := q.arguments["comment"].(string); comment != "" {
		context["comment"] = comment
	}
	if delete(context, kea.ContextKey); len(context) == 0 {
		return "", nil
	}
	return jsonOf(context), nil
}
