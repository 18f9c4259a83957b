package devicetable_test

import (
	"fmt"
	"strings"
	"testing"

	"port67/server/admin/devicetable"
)

func TestRead_InfobloxClients(t *testing.T) {
	const head = "header-fixedaddress,ip_address*,mac_address,match_option,circuit_id,remote_id,disabled\n"
	for cells, want := range map[string]string{
		"02:67:00:00:00:01,MAC_ADDRESS,,,FALSE":     "[02:67:00:00:00:01] [] []",
		"02:67:00:00:00:01,MAC_ADDRESS,0a,,":        "[02:67:00:00:00:01] [] []",
		"00:00:00:00:00:00,CIRCUIT_ID,00:4:0A,x,":   "[] [00040a] []",
		",CIRCUIT_ID,1001,,":                        "[] [31303031] []",
		",CIRCUIT_ID,11,,":                          "[] [11] []",
		",CIRCUIT_ID,text:a,,":                      "[] [61] []",
		"02:67:00:00:00:01,Remote_ID,,sw 7,":        "[] [] [73772037]",
		"02:67:00:00:00:01,MAC_ADDRESS,,,TRUE":      "[02:67:00:00:00:01] [] [] disabled: the address is disabled",
		"02:67:00:00:00:01,something else,0a,,true": "[02:67:00:00:00:01] [0a] [] disabled: the address is disabled",
	} {
		table, err := devicetable.Read([]byte(head+"fixedaddress,10.67.0.5,"+cells+"\n"), devicetable.Options{})
		if err != nil {
			t.Fatal(err)
		}
		r := table.Rows[0]
		got := fmt.Sprint(r.Reservation.GetHardware(), r.Reservation.GetCircuitId(), r.Reservation.GetRemoteId())
		for _, p := range r.Problems {
			got += " " + p.Column + ": " + p.Text
		}
		if got, _, _ = strings.Cut(got, " in Infoblox"); got != want {
			t.Errorf("%s: got %q, want %q", cells, got, want)
		}
	}
}
