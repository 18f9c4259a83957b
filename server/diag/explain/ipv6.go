package explain

import (
	"fmt"
	"net/netip"
	"strings"

	"port67/server/dhcp6"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// OfIPv6 is the result of a dry run for a DHCPv6 message. The fields Query and Trace of the embedded
// Explanation are not set.
type OfIPv6 struct {
	Explanation
	Query    dhcp6.Query
	Decision dhcp6.Decision
	Reply    dhcp6.Message // has no type if the node would not reply
}

// Look fills in the state's data about the client, its link and the nodes.
func (x *OfIPv6) Look(v storage.View, key lease.Key) {
	x.Explanation.Look(v, key)
	link := x.Decision.Link()
	if link == nil {
		return
	}
	for _, l := range v.Held(key) {
		if link.Contains(l.Addr) {
			x.Leases = append(x.Leases, l)
		}
	}
	x.lookAtPools(v, link, x.Decision.Classes)
	var keys []lease.Key
	var addr netip.Addr
	for _, ia := range x.Reply.IAs {
		if ia.Kind == dhcp6.IANA {
			keys = append(keys, lease.AddressesKey(ia.IAID, x.Query.ClientID))
		}
		for _, l := range ia.Leases {
			if l.Bits == 0 && l.Valid > 0 && !addr.IsValid() {
				addr = l.Addr
			}
		}
	}
	if len(keys) > 0 {
		x.Name = nameInDNS(v, storage.Client{
			Key: keys[0], Hostname: x.Query.Hostname(), Unnamed: x.Query.Unnamed(),
		}, addr, x.Query.Boots(), keys...)
	}
}

// Message returns the message type, followed by the IAs in the message.
func (x *OfIPv6) Message() string {
	word := x.Query.Type.Word()
	for _, ia := range x.Query.IAs {
		word += ", " + iaWord(ia.Kind, ia.IAID)
	}
	return word
}

func iaWord(kind dhcp6.Kind, iaid uint32) string {
	if kind == dhcp6.IAPD {
		return fmt.Sprintf("IA_PD %d", iaid)
	}
	return fmt.Sprintf("IA_NA %d", iaid)
}

// Lines returns the steps that led to the outcome.
func (x *OfIPv6) Lines() []Line {
	var out []Line
	add := func(topic, text string) {
		if text != "" {
			out = append(out, Line{topic, text})
		}
	}
	add("way", x.way())
	if x.Err != nil {
		add("trouble", x.Err.Error())
	}
	link := x.Decision.Link()
	if link == nil {
		return out
	}
	add("link", link.Name+", subnet "+x.Decision.Subnet().Prefix.String())
	add("client", x.Decision.Key.String()+", classes "+strings.Join(x.Decision.Classes, ", "))
	if r, ok := x.Decision.Reservation(); ok {
		add("reservation", reserved(r))
	}
	for i := range x.Leases {
		l := &x.Leases[i]
		add("lease", fmt.Sprintf("%s of %v: %v", lease.FormatUnit(l.Addr, l.Bits), l.Client, l.StatusAt(x.Clock)))
	}
	add("name", x.Name)
	add("turn", x.turn(x.Decision.Key))
	for i := range x.Reply.IAs {
		ia := &x.Reply.IAs[i]
		var parts []string
		for _, l := range ia.Leases {
			parts = append(parts, fmt.Sprintf("%s for %s, preferred for %s", lease.FormatUnit(l.Addr, l.Bits),
				config.FormatSeconds(lease.Seconds(l.Valid)), config.FormatSeconds(lease.Seconds(l.Preferred))))
		}
		if ia.Status.Text != "" {
			parts = append(parts, "nothing: "+ia.Status.Text)
		}
		add(iaWord(ia.Kind, ia.IAID), strings.Join(parts, "; "))
	}
	if x.Reply.Type != 0 {
		out = append(out, omissionLines(x.Decision.Omissions(&x.Reply))...)
	}
	return out
}

func (x *OfIPv6) way() string {
	text := "from " + x.Ingress.Src.Addr().String()
	if x.Ingress.Interface != "" {
		text += " on interface " + x.Ingress.Interface
	}
	for i := len(x.Query.Relays) - 1; i >= 0; i-- {
		text += ", through a relay agent on the link of " + x.Query.Relays[i].Link.String()
	}
	return text
}

// reserved describes the address and the prefix of a reservation.
func reserved(r *config.CompiledReservation) string {
	var parts []string
	if r.Address.IsValid() {
		parts = append(parts, r.Address.String())
	}
	if r.Prefix.IsValid() {
		parts = append(parts, r.Prefix.String())
	}
	if len(parts) == 0 {
		return "settings, but no address"
	}
	return strings.Join(parts, " and ")
}

// Lease returns the first address or prefix that the reply assigns in an identity association of one kind,
// and its valid lifetime. It returns "" if the reply assigns none.
func (x *OfIPv6) Lease(kind dhcp6.Kind) (string, lease.Seconds) {
	for _, ia := range x.Reply.IAs {
		for _, l := range ia.Leases {
			if ia.Kind == kind && l.Valid > 0 {
				return lease.FormatUnit(l.Addr, l.Bits), lease.Seconds(l.Valid)
			}
		}
	}
	return "", 0
}
