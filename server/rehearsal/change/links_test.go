package change_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"port67/storage/config"
)

// A key of a subnet or a reservation can affect other links only through a field of config.Compiled.
func TestCompare_KnowsEverythingThatLinksShare(t *testing.T) {
	known := strings.Fields(
		// They come from the keys at the top level, which sameSite compares.
		`Config Global Booking Renewals Decline Limits RelayTrust Quotas denied withSettings layers rank zones
		opaqueDUIDs exactIDs exactPrefixes beforeCeilings beforeSubstitutes beforeGUIDs records recordSteps ` +
			// They are in siteFacts, or follow from them.
			`Pressure Named Patient ReservingTemplates Boots labelled probes definitions ` +
			// They lead a client to a link, a server identifier or a name, so Links joins or touches the links.
			`bySubnet listed byInterface byInterfaceID byRelay byServiceAddr serverIDs names ` +
			// They only index what belongs to one link.
			`Links byLink Ceilings withPrefix probed steps used byPlace reserved ` +
			// They do not affect the answer to a DHCP message.
			`BootFiles bootSources loaded byRARP`)
	for field := range reflect.TypeFor[config.Compiled]().Fields() {
		if !slices.Contains(known, field.Name) {
			t.Errorf("config.Compiled.%s is new: if one link can affect another through it, let Compare "+
				"examine it; then list it here", field.Name)
		}
	}
}
