package microsoft

import (
	"strings"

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

// noNAP is the entry for Network Access Protection, which isolates computers that fail a health check.
var noNAP = elementResult{
	why: "Network Access Protection is not supported, so all clients get full access", todo: "use 802.1X",
}

// untranslated holds the known elements that the translation does not use, or not always, by parent and name.
var untranslated = map[string]elementResult{
	"DHCPServer/MajorVersion": {}, "DHCPServer/MinorVersion": {},
	"DHCPServer/IPv6": {why: "the DHCPv6 settings of Windows are not converted",
		todo: "configure DHCPv6 by hand: see docs/operations/ipv6.md"},

	"IPv4/NapEnabled": noNAP, "IPv4/NpsUnreachableAction": {}, "Scope/NapEnable": noNAP, "Scope/NapProfile": {},
	"IPv4/DnsSettings": aside(noDNS, toNames), "IPv4/DnsSetting": aside(noDNS, toNames),
	"Scope/DnsSettings": aside(noDNS, toNames), "Scope/DnsSetting": aside(noDNS, toNames),
	"IPv4/MulticastScopes": {why: "multicast scopes (RFC 2730) are not supported"},
	"IPv4/Failover":        aside("failover is not needed: every node of the cluster serves all clients", ""),
	"Scope/Delay": aside("replies are not delayed",
		"no delay is needed, because the cluster decides which node answers"),

	"Class/Description": {}, "Policy/Description": {},
	"Filter/Description":    {},
	"OptionDefinition/Name": {}, "OptionDefinition/Description": {}, "OptionDefinition/DefaultValue": {},
	"OptionDefinition/MultiValued": {},
}

// rest reports every element of the export that is not used, and that is not a part of an omitted element.
func (t *translator) rest(server *element) {
	omitted := make(map[[2]int]bool)
	for _, e := range t.Entries {
		if e.Verdict == importer.Omitted {
			omitted[[2]int{e.Line, e.Column}] = true
		}
	}
	var visit func(e *element, within string)
	visit = func(e *element, within string) {
		if e.Element != e.name {
			within = e.Element + ": "
		}
		for _, i := range e.items {
			switch {
			case omitted[[2]int{i.Line, i.Column}]:
			case i.used:
				visit(i, within)
			case len(i.items) > 0 || !isOff(i.text):
				i.Element = within + i.name
				t.unused(e, i)
			}
		}
	}
	visit(server, "")
}

// isOff reports whether a value turns nothing on.
func isOff(text string) bool { return text == "" || text == "0" || strings.EqualFold(text, "false") }

// unused reports the child e of parent, unless the child means nothing to clients.
func (t *translator) unused(parent, e *element) {
	result, known := untranslated[parent.name+"/"+e.name]
	if !known {
		result = elementResult{why: "the importer does not use this element", todo: "check whether you need it"}
	}
	if result.why != "" {
		t.SayFor(result.concern, e.Place, importer.Omitted, result.why, result.todo)
	}
}
