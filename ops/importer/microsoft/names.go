package microsoft

import (
	"cmp"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// The flags of option 81 in an export, which control the DNS updates of Windows (MS-DHCPM §3.3.1). The
// default is updatesOn and endsWithLease.
const (
	updatesOn      = 0x01
	endsWithLease  = 0x04
	nameProtection = 0x20
	withoutPTR     = 0x40
)

const conflictMode = "ddns-conflict-resolution-mode"

const howTo = "see docs/operations/names.md"

// updates translates the DNS update settings of the server or a scope. The file does not name the servers to
// update, so the DNS servers from option 6 are used, which usually have the zone.
func (t *translator) updates(e *element, obj *importer.Value) {
	at := optionOf(e, "81")
	switch {
	case at == nil && e == t.root:
		place := e.Place
		place.Element += ": DNS updates"
		t.Say(place, importer.Changed, "Windows writes the names of clients that request it, but the cluster "+
			"writes no names; domain members register their own names",
			"if other clients need names, set ddns and ddns-zones: "+
				howTo)
		return
	case at == nil:
		t.inheritedUpdates(e, obj)
		return
	}
	at.Element = e.Element + ": DNS updates"
	flags, err := strconv.ParseUint(at.get("Value").text, 0, 32)
	if err != nil {
		t.SayFor(importer.ForOthers, at.Place, importer.Omitted,
			"the value is not a number", "set ddns: see docs/operations/names.md")
		return
	}
	obj.Set("ddns-send-updates", importer.NewTruth(at.Place, flags&updatesOn != 0))
	if flags&updatesOn == 0 {
		t.Say(at.Place, importer.Imported, "DNS updates are disabled", "")
		return
	}
	domain := cmp.Or(optionOf(e, "15"), optionOf(t.root, "15"))
	servers := cmp.Or(optionOf(e, "6"), optionOf(t.root, "6"))
	if domain == nil || servers == nil {
		t.SayFor(importer.ForOthers, at.Place, importer.Omitted,
			"no domain (option 15) or no DNS servers (option 6) are configured",
			"set ddns and ddns-zones: "+howTo)
		return
	}
	obj.Set("dns-domain", importer.NewText(at.Place, domainIn(domain)))
	t.zone(at, domainIn(domain), servers, flags)
	t.remarks(at, flags)
}

// inheritedUpdates translates the domain of a scope that inherits the DNS updates of the server.
func (t *translator) inheritedUpdates(e *element, obj *importer.Value) {
	inherited, domain, usual := optionOf(t.root, "81"), optionOf(e, "15"), optionOf(t.root, "15")
	servers := cmp.Or(optionOf(e, "6"), optionOf(t.root, "6"))
	hasOwnDomain := domain != nil && (usual == nil || domainIn(usual) != domainIn(domain))
	if inherited == nil || servers == nil || !hasOwnDomain {
		return
	}
	flags, _ := strconv.ParseUint(inherited.get("Value").text, 0, 32) // The server's level reports an error.
	if flags&updatesOn != 0 {
		obj.Set("dns-domain", importer.NewText(domain.Place, domainIn(domain)))
		t.zone(inherited, domainIn(domain), servers, flags)
	}
}

// domainIn returns the value of option 15 in the form of a zone's name.
func domainIn(o *element) string { return strings.ToLower(strings.Trim(o.get("Value").text, ".")) }

// strayUpdates reports the option 81 of the level e, unless updates translates it.
func (t *translator) strayUpdates(e, o *element) {
	if e != t.root && e.name != "Scope" || optionOf(e, "81") != o {
		t.SayFor(importer.ForOthers, o.Place, importer.Omitted, "DNS updates can only be set for a whole subnet",
			"set ddns in the subnet")
	}
}

// zone adds a forward zone, unless it already exists.
func (t *translator) zone(at *element, name string, servers *element, flags uint64) {
	all := t.out.Get("DhcpDdns")
	if all == nil {
		all = &importer.Value{Place: at.Place, Form: importer.Object}
		all.Set("forward-ddns", &importer.Value{Place: at.Place, Form: importer.Object})
		on := &importer.Value{Place: at.Place, Form: importer.Object}
		on.Set("enable-updates", importer.NewTruth(at.Place, true))
		t.out.Set("DhcpDdns", all)
		t.out.Set("dhcp-ddns", on)
		// Windows overwrites all names that its account may change.
		t.out.Set(conflictMode, importer.NewText(at.Place, "no-check-without-dhcid"))
	}
	if flags&nameProtection != 0 { // One mode applies to all zones, so the safer mode wins.
		t.out.Set(conflictMode, importer.NewText(at.Place, "check-exists-with-dhcid"))
	}
	domains := all.Get("forward-ddns")
	if list := domains.Get("ddns-domains"); list != nil {
		for _, z := range list.Items {
			if z.Get("name").Text == name {
				return
			}
		}
	}
	z := &importer.Value{Place: at.Place, Form: importer.Object}
	z.Set("name", importer.NewText(at.Place, name))
	z.Set("key-name", importer.NewText(at.Place, "ad"))
	for _, v := range servers.items {
		if v.name == "Value" {
			server := &importer.Value{Place: servers.Place, Form: importer.Object}
			server.Set("ip-address", importer.NewText(servers.Place, v.text))
			z.Add("dns-servers", server)
		}
	}
	domains.Add("ddns-domains", z)
}

// remarks reports how DNS updates differ from Windows.
func (t *translator) remarks(at *element, flags uint64) {
	t.Say(at.Place, importer.Changed, "names are written to the DNS servers from option 6, with the key "+
		"named ad",
		"add each server's host name before its address, then add the key and the reverse zones: "+howTo)
	if flags&nameProtection != 0 {
		t.Say(at.Place, importer.Changed, "name protection was converted to conflict: newest; a name goes to "+
			"the newest client, whereas Windows keeps it for the first",
			"set conflict: first in ddns-zones if other DHCP servers also update the zone")
	}
	if flags&endsWithLease == 0 {
		t.Say(at.Place, importer.Changed,
			"Windows keeps a name after its lease has expired, but the cluster removes it", "")
	}
	if flags&withoutPTR != 0 {
		t.Say(at.Place, importer.Imported, "no PTR records are written, so no reverse zone is needed", "")
	}
}

// optionOf returns an option that applies to all clients of a server or scope, or nil if it is not set.
func optionOf(e *element, code string) *element {
	for _, o := range e.all("OptionValues", "OptionValue") {
		if standardCode(o) == code && o.get("UserClass").text == "" && o.get("Value").text != "" {
			return o
		}
	}
	return nil
}
