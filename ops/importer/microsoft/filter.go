package microsoft

import (
	"fmt"
	"strings"

	"port67/ops/importer"
)

// filters translates the allow and deny lists.
func (t *translator) filters(e *element) {
	lists := map[string][]string{}
	for _, f := range e.items {
		if f.name != "Filter" {
			continue
		}
		mac, _, part := strings.Cut(f.get("MacAddress").text, "*")
		octets, ok := octetsOf(mac)
		if !ok {
			t.Say(f.Place, importer.Omitted, "this is not a hardware address, or the start of one followed by *",
				"correct the value")
			continue
		}
		test := fmt.Sprintf("pkt4.mac == 0x%x", octets)
		if part {
			test = fmt.Sprintf("substring(pkt4.mac, 0, %d) == 0x%x", len(octets), octets)
		}
		lists[f.get("List").text] = append(lists[f.get("List").text], test)
	}
	var tests []string
	if e.get("Deny").text == "true" && len(lists["Deny"]) > 0 {
		tests = append(tests, strings.Join(lists["Deny"], " or "))
	}
	if e.get("Allow").text == "true" {
		tests = append(tests, "not ("+strings.Join(append(lists["Allow"], "pkt4.mac == 0x00"), " or ")+")")
	}
	if len(tests) == 0 {
		return
	}
	v := &importer.Value{Place: e.Place, Form: importer.Object}
	v.Set("name", importer.NewText(e.Place, "DROP"))
	v.Set("test", importer.NewText(e.Place, strings.Join(tests, " or ")))
	t.out.Add("client-classes", v)
}
