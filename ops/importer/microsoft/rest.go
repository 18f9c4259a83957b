package microsoft

import (
	"strconv"

	"port67/ops/importer"
)

// elementResult is the report entry for an element that the importer does not read: the reason and the
// remedy. An element without a reason needs no entry.
type elementResult struct {
	why, todo string
	concern   importer.Concern
}

// aside returns the entry for an element that changes no answer.
func aside(why, todo string) elementResult { return elementResult{why, todo, importer.ForOthers} }

// Texts for DNS settings. The file does not name the servers that Windows updates.
const (
	noDNS   = "the file does not name the DNS servers"
	toNames = "to enable DNS updates, set ddns and ddns-zones: " + howTo
)

// serverParts, rootParts and scopeParts list the children of DHCPServer, IPv4 and a scope.
var (
	serverParts = map[string]elementResult{
		"MajorVersion": {}, "MinorVersion": {}, "IPv4": {},
		"IPv6": {why: "the DHCPv6 settings of Windows are not converted",
			todo: "configure DHCPv6 by hand: see docs/operations/ipv6.md"},
	}
	rootParts = map[string]elementResult{
		"Classes": {}, "OptionDefinitions": {}, "OptionValues": {}, "Policies": {}, "Scopes": {}, "Filters": {},
		"ActivatePolicies": {}, "NapEnabled": {}, "NpsUnreachableAction": {}, "SuperScopes": {},
		"ConflictDetectionAttempts": {},
		"DnsSettings":               aside(noDNS, toNames), "DnsSetting": aside(noDNS, toNames),
		"MulticastScopes": {why: "multicast scopes (RFC 2730) are not supported"},
		"Failover":        aside("failover is not needed: every node of the cluster serves all clients", ""),
	}
	scopeParts = map[string]elementResult{
		"ScopeId": {}, "Name": {}, "Description": {}, "SubnetMask": {}, "StartRange": {}, "EndRange": {},
		"LeaseDuration": {}, "State": {}, "Type": {}, "MaxBootpClients": {}, "NapEnable": {}, "NapProfile": {},
		"ActivatePolicies": {}, "SuperScopeName": {}, "ExclusionRanges": {}, "Policies": {}, "OptionValues": {},
		"Reservations": {}, "Leases": {}, "IPRanges": {},
		"Delay": aside("replies are not delayed",
			"no delay is needed, because the cluster decides which node answers"),
		"DnsSettings": aside(noDNS, toNames), "DnsSetting": aside(noDNS, toNames),
	}
)

// rest reports the children of e that were not translated.
func (t *translator) rest(e *element, parts map[string]elementResult) {
	for _, i := range e.items {
		p, known := parts[i.name]
		if number, err := strconv.Atoi(i.text); !known && len(i.items) == 0 && i.text == "" ||
			known && p.why == "" || err == nil && number == 0 {
			continue
		}
		if e.name == "Scope" {
			i.Element = e.Element + ": " + i.name
		}
		if !known {
			p = elementResult{why: "the importer does not know this element", todo: "check whether you need it"}
		}
		t.SayFor(p.concern, i.Place, importer.Omitted, p.why, p.todo)
	}
}
