package keaapi_test

import (
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// Kea's commands cannot change the reservation of a source.
func TestReservations_OfASource(t *testing.T) {
	n := serve(t)
	text := admintest.Source + "reservation-sources: [{name: cmdb}]\n"
	c, err := admintest.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	n.cluster.Configure(c, text)
	if _, err := adminv1.NewReservationServiceClient(n.root).ImportReservations(t.Context(), &adminv1.ImportReservationsRequest{
		Source: "cmdb", Table: []byte("address,hardware\n10.67.2.1,02:67:00:00:00:07\n"),
	}); err != nil {
		t.Fatal(err)
	}
	const host = `"subnet-id":172195840,"ip-address":"10.67.2.1"`
	for command, arguments := range map[string]string{
		"reservation-del":    `{` + host + `}`,
		"reservation-update": `{"reservation":{` + host + `,"hw-address":"02:67:00:00:00:07","hostname":"door"}}`,
	} {
		if got := n.ask(t, "dhcp4", command, arguments); got.Result != 1 || !strings.Contains(got.Text, "comes from the source cmdb") {
			t.Errorf("%s: got %+v, want a refusal", command, got)
		}
	}
}
