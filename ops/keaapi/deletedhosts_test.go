package keaapi_test

import (
	"maps"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
)

// labelledSite returns a node with a described record, and the host of that record as Stork keeps it.
func labelledSite(t *testing.T) (*node, object) {
	n := site(t, storage.Level)
	_, err := adminv1.NewReservationServiceClient(n.root).CreateReservation(t.Context(),
		&adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
			Address:  "10.67.3.1",
			Hardware: []string{"02:67:00:00:03:01"},
			Hostname: "door",
			Name:     "Door",
			Note:     "left",
			Labels:   map[string]string{"rack": "b12"},
		}})
	if err != nil {
		t.Fatal(err)
	}
	h := n.send(t, "dhcp4", "reservation-get", object{"subnet-id": 4, "ip-address": "10.67.3.1"}).Arguments
	asStork(h.(object))
	return n, h.(object)
}

// descriptions joins the names, the notes and the label rack of all reservations.
func (n *node) descriptions(t *testing.T) (all string) {
	t.Helper()
	client := adminv1.NewReservationServiceClient(n.root)
	list, err := client.ListReservations(t.Context(), &adminv1.ListReservationsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range list.GetReservations() {
		all += r.GetName() + r.GetNote() + r.GetLabels()["rack"]
	}
	return all
}

func TestEdit_KeepsTheDescription(t *testing.T) {
	const kept, card = "Doorleftb12", "02:67:00:00:03:02"
	for name, c := range map[string]struct {
		edit object
		want string
	}{
		"another address":   {object{"ip-address": "10.67.3.2"}, kept},
		"another host name": {object{"hostname": "gate"}, kept},
		"a boot file":       {object{"boot-file-name": "a.efi"}, kept},
		"another card":      {object{"hw-address": card}, kept},
		"another device":    {object{"hw-address": card, "hostname": "gate"}, ""},
		"its own labels":    {object{"user-context": object{"port67": object{"name": "Gate"}}}, "Gate"},
		"only for the file": {object{"ip-address": "", "hostname": ""}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			n, h := labelledSite(t)
			n.send(t, "dhcp4", "reservation-del", h)
			maps.Copy(h, c.edit)
			n.send(t, "dhcp4", "reservation-add", object{"reservation": h})
			if got := n.descriptions(t); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestEdit_KeepsTheDescriptionAfterARefusal(t *testing.T) {
	n, h := labelledSite(t)
	n.send(t, "dhcp4", "reservation-del", h)
	wrong := `{"reservation":{"subnet-id":4,"hw-address":"02:67:00:00:03:01","ip-address":"10.99.0.1"}}`
	if got := n.ask(t, "dhcp4", "reservation-add", wrong); got.Result != 1 {
		t.Fatalf("got %d %q, want a refusal", got.Result, got.Text)
	}
	n.send(t, "dhcp4", "reservation-add", object{"reservation": h})
	h["boot-file-name"] = "a.efi"
	n.send(t, "dhcp4", "reservation-update", object{"reservation": h})
	if got := n.descriptions(t); got != "Doorleftb12" {
		t.Errorf("got %q, want the description", got)
	}
}

// The host in the file shows no labels, because they belong to the record that it repeats.
func TestEdit_KeepsTheDescriptionOfARepeatedRecord(t *testing.T) {
	for _, commands := range []string{"update", "del add"} {
		n, h := labelledSite(t)
		n.send(t, "dhcp4", "reservation-del", h)
		n.send(t, "dhcp4", "reservation-add", object{"reservation": h}) // It belongs to a program now.
		n.apply(t, strings.Replace(siteFile, "kea-id: 4",
			`kea-id: 4, reservations: [{hardware: "02:67:00:00:03:01", address: 10.67.3.1, hostname: door}]`, 1))
		for command := range strings.FieldsSeq(commands) {
			arguments := h
			if command != "del" {
				h["ip-address"] = "10.67.3.2"
				arguments = object{"reservation": h}
			}
			got := n.ask(t, "dhcp4", "reservation-"+command, answer{Arguments: arguments}.words(t))
			t.Log(command, got.Text)
		}
		if got := n.descriptions(t); got != "Doorleftb12" {
			t.Errorf("%s: got %q, want the description", commands, got)
		}
	}
}
