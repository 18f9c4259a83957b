package config

import (
	"encoding/hex"
	"reflect"
	"testing"

	"port67/storage/reservation"
)

// Logs, snapshots and digests contain the JSON of reservations, so its names and their order must not change.
func TestReservation_StoredForm(t *testing.T) {
	c := &Config{Reservations: []Reservation{{
		Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}}, ClientID: [][]byte{{0, 'p'}}, DUID: [][]byte{{0, 3, 0, 1}},
		CircuitID: [][]byte{{1}, {2}}, RemoteID: [][]byte{{3}}, RelayID: [][]byte{{4}}, Class: []string{"pxe"},
		Address: addr("10.67.0.12"), Prefix: prefix("2001:db8::/56"), Hostname: "a", Hostnames: []string{"b", "c"},
		RARP: true, OneDevice: true, Settings: Settings{BootFile: "x.efi"},
	}}}
	const want = `{"reservations":[{"hardware":["AmcAAAAB"],"client_id":["AHA="],"duid":["AAMAAQ=="],` +
		`"circuit_id":["AQ==","Ag=="],"remote_id":["Aw=="],"relay_id":["BA=="],"class":["pxe"],` +
		`"address":"10.67.0.12","prefix":"2001:db8::/56","hostname":"a","hostnames":["b","c"],"rarp":true,` +
		`"one_device":true,"boot_file":"x.efi"}]}`
	if got, err := c.Marshal(); string(got) != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
	if got, err := Unmarshal([]byte(want)); !reflect.DeepEqual(got, c) {
		t.Errorf("read back as %+v, %v", got, err)
	}
}

// The same holds for the encoding of records.
func TestRecord_StoredForm(t *testing.T) {
	for want, r := range map[string]reservation.Record{
		"0709" + "040a43000010" + "040a43000c" + "0206026700000001" + "06026700000002" + "01020070" + "010400030001" +
			"01" + "0163" + "0172" + "0179" + "0168" + "016e" + "0174" + "03616461" + "03626f62" + "8601" + "8801" +
			"02" + "0161" + "0131" + "0162" + "00": {
			Number: 7, Revision: 9, Subnet: prefix("10.67.0.0/16"), Address: addr("10.67.0.12"),
			Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}, {2, 0x67, 0, 0, 0, 2}}, ClientID: [][]byte{{0, 'p'}},
			DUID: [][]byte{{0, 3, 0, 1}}, Place: reservation.RelayIdentity{Circuit: "c", Remote: "r", Relay: "y"},
			OneDevice: true, Hostname: "h", Name: "n", Note: "t",
			Labels:  []reservation.Label{{Key: "a", Value: "1"}, {Key: "b"}},
			Created: reservation.Stamp{At: 67, By: "ada"}, Changed: reservation.Stamp{At: 68, By: "bob"},
		},
		"0700" + "00ff" + "00" + "000000" + "00" + "0000000000000000" + "0000" + "00": {Number: 7}, // as in a deletion
	} {
		stored := r.Append(nil)
		if got := hex.EncodeToString(stored); got != want {
			t.Errorf("got %s\nwant %s", got, want)
		}
		if got, err := reservation.Parse(stored); !reflect.DeepEqual(got, r) {
			t.Errorf("read back as %+v, %v\nwant %+v", got, err, r)
		}
		if got, err := reservation.Parse(stored[:len(stored)-1]); err == nil {
			t.Errorf("without its last byte, read back as %+v", got)
		}
	}
}
