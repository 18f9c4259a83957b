package change_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"port67/server/rehearsal/change"
	"port67/storage/config"
	"port67/storage/configfile"
)

// A key of a subnet or a reservation can affect other links only through a field of config.Compiled.
func TestCompare_KnowsEverythingThatLinksShare(t *testing.T) {
	known := strings.Fields(
		// They come from the keys at the top level, which sameSite compares.
		`Config Global Booking Renewals Decline Limits RelayTrust Quotas denied withSettings layers rank zones
		opaqueDUIDs exactIDs exactPrefixes beforeCeilings beforeSubstitutes beforeGUIDs records recordSteps ` +
			// They are in siteFacts, or follow from them.
			`Pressure Named Patient ReservingTemplates Boots labelled probes definitions ` +
			// They lead a client to a link, a server identifier, a name or a free address, so Links joins or
			// touches the links.
			`bySubnet listed byInterface byInterfaceID byRelay byServiceAddr serverIDs names hosts ` +
			// They only index what belongs to one link.
			`Links byLink Ceilings partOfClass withPrefix probed steps used byPlace reserved ` +
			// They do not affect the answer to a DHCP message.
			`BootFiles bootSources loaded byRARP`)
	for field := range reflect.TypeFor[config.Compiled]().Fields() {
		if !slices.Contains(known, field.Name) {
			t.Errorf("config.Compiled.%s is new: if one link can affect another through it, let Compare "+
				"examine it; then list it here", field.Name)
		}
	}
}

func TestCompareLinks_ServerInThePoolOfAnotherLink(t *testing.T) {
	site := func(server string) *config.Compiled {
		c, problems := configfile.Decode("site", []byte("subnets: [{prefix: 10.1.0.0/24, next-server: "+server+
			"}, {prefix: 10.2.0.0/24, pools: [10.2.0.10-10.2.0.19]}]"))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		compiled, _ := config.Compile(c)
		return compiled
	}
	for server, want := range map[string]int{"10.2.0.9": 1, "10.2.0.10": 0} {
		if got := len(change.CompareLinks(site("10.2.0.8"), site(server)).Untouched()); got != want {
			t.Errorf("next-server %s: %d links are untouched, want %d", server, got, want)
		}
	}
}
