package keaapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/option"
	"port67/storage/option6"
)

type object = map[string]any

// send is ask with arguments that are not JSON yet. The result must be 0.
func (n *node) send(t *testing.T, service, command string, arguments any) answer {
	t.Helper()
	words := answer{Arguments: arguments}.words(t)
	got := n.ask(t, service, command, words)
	if got.Result != 0 {
		t.Fatalf("%s %.300s: got %d %q, want success", command, words, got.Result, got.Text)
	}
	return got
}

// list returns the leases or hosts of an answer.
func (a answer) list(key string) (out []object) {
	for _, v := range a.Arguments.(object)[key].([]any) {
		out = append(out, v.(object))
	}
	return out
}

func (n *node) apply(t *testing.T, text string) {
	t.Helper()
	_, err := adminv1.NewConfigServiceClient(n.root).ApplyConfig(t.Context(), &adminv1.ApplyConfigRequest{Source: text})
	if err != nil {
		t.Fatal(err, status.Convert(err).Details())
	}
}

// stored returns the reservations in the configuration and the records, in one form and sorted.
func (n *node) stored(t *testing.T) (out []string) {
	t.Helper()
	now, err := adminv1.NewConfigServiceClient(n.root).GetConfig(t.Context(), &adminv1.GetConfigRequest{})
	c, problems := configfile.Decode("", []byte(now.GetRevision().GetSource()))
	if c == nil {
		t.Fatal(err, problems)
	}
	n.cluster.Read(func(v storage.View) {
		for r := range v.Reservations().All(0) {
			i := slices.IndexFunc(c.Subnets, func(s config.Subnet) bool { return s.Prefix == r.Subnet })
			c.Subnets[i].Reservations = append(c.Subnets[i].Reservations, *config.FromRecord(&r))
		}
	})
	for i, list := range [][]config.Reservation{c.Reservations, c.Subnets[0].Reservations, c.Subnets[1].Reservations} {
		for _, r := range list {
			r.Keep = false
			text, _ := json.MarshalIndent(r, "", " ")
			out = append(out, fmt.Sprint(i, string(text)))
		}
	}
	slices.Sort(out)
	return out
}

// everyOption returns the keys options and options6 with each option of the registries.
func everyOption() (four, six string) {
	for _, def := range option.Standard() {
		if config.RefusedOption(def.Code) == "" {
			four += "\n          " + def.Name + ": " + def.Example
		}
	}
	for _, def := range option6.Standard() {
		if option6.Refused(def.Code) == "" {
			six += "\n          " + def.Name + ": " + def.Example
		}
	}
	return "options:" + four, "options6:" + six
}

// asStork changes a host as Stork 2.5 does when it reads the host and writes it again.
func asStork(host object) {
	delete(host, "user-context")
	for _, v := range host["option-data"].([]any) {
		o := v.(object)
		data, _ := o["data"].(string)
		o["data"] = strings.NewReplacer(`\,`, ",", ", ", ",").Replace(data)
		name := fmt.Sprint(o["space"], " ", o["code"])
		if slices.Contains([]string{"dhcp4 43", "dhcp6 94", "dhcp6 95", "dhcp6 96"}, name) {
			delete(o, "data")
			o["csv-format"] = true
		} else if slices.Contains([]string{"dhcp4 15", "dhcp4 63", "dhcp4 99", "dhcp4 124", "dhcp4 125", "dhcp4 159",
			"dhcp6 17", "dhcp6 36", "dhcp6 60"}, name) {
			o["csv-format"] = true
		}
	}
}

const twoSubnets = `
option-definitions: [{name: rack, code: 230, type: [uint16, text]}]
classes: [{name: phones, test: 'pkt.hardware == "02:67:00:00:00:99"'}]
reservations: [%s]
subnets:
  - prefix: 10.67.0.0/16
    kea-id: 4
    options: {routers: [10.67.0.1]}
    reservations:
      - %s
  - prefix: 2001:db8:67::/64
    kea-id: 6
    pools: [{range: "2001:db8:1000::/36", length: 56}]
    reservations:
      - %s
`

// A host that is updated with itself, or deleted and added again, is stored as before.
func TestRoundTrip_Hosts(t *testing.T) {
	const card, duid = `hardware: "02:67:00:00:00:21"`, `duid: "00:03:00:01:02:67:00:00:00:21"`
	const host4, host6 = card + ", address: 10.67.2.1", duid + `, address: "2001:db8:67::21"`
	four, six := everyOption()
	for _, c := range []struct {
		name, global, four, six string
		stork                   bool // Stork, which drops the user-context of a host, loses nothing either
	}{
		{"every option", "", card + "\n        " + four, duid + "\n        " + six, true},
		{"every option in a record", "", card + "\n        hostname: a\n        " + four, duid + "\n        hostname: a\n        " + six, true},
		{
			"odd values", "", `{` + host4 + `, hostname: Door, options: {routers: [10.67.0.1], domain-name: " x", 224: "hex:00",
			root-path: 'a\b,c', rack: [7, top], 43: "text:5A1D;B2", mobile-ip-home-agent: []}, always-send: [routers, 224],
			never-send: [ntp-servers, forcerenew-nonce-capable]}`,
			`{` + host6 + `, options6: {bootfile-param: ["a,b", c], 999: "hex:01"}, always-send6: [999], never-send6: [23]}`, true,
		},
		{
			"no address", `{client-id: "text:door", options: {domain-name: example.org}}`,
			`{circuit-id: "text:port-7", boot-file-name: x.efi, next-server: 10.67.0.9, server-name: boot}`,
			`{` + duid + `, prefix: "2001:db8:1000:2100::/56", options6: {bootfile-url: "tftp://x/y"}}`, true,
		},
		{
			"fields that Kea lacks", `{hardware: "02:67:00:00:00:23", options: {domain-name: a}, options6: {new-tzdb-timezone: UTC}}`,
			`{` + host4 + `, rarp: on, lease: {default: 2h}, always-send: [routers], user-context: '{"it''s":[1,{"a":"<b>"}]}',
			options: {domain-name: [{value: a, classes: [phones]}, {value: b}]}}`, `{` + host6 + `, preference: 3}`, false,
		},
		{
			"several devices", "", `{hardware: ["02:67:00:00:00:21", "02:67:00:00:00:22"], address: 10.67.2.1, hostname: [a, b]}`,
			`{` + host6 + `, ` + card + `}`, false,
		},
	} {
		n := serve(t)
		n.apply(t, strings.ReplaceAll(fmt.Sprintf(twoSubnets, c.global, c.four, c.six), "\n\t\t\t", " "))
		want := n.stored(t)
		check := func(after string) {
			t.Helper()
			if diff := cmp.Diff(want, n.stored(t)); diff != "" {
				t.Fatalf("%s, after %s (-want +got):\n%s", c.name, after, diff)
			}
		}
		for _, service := range []string{"dhcp4", "dhcp6"} {
			hosts := n.send(t, service, "reservation-get-page", object{"limit": 9}).list("hosts")
			for i, h := range hosts {
				if c.name == "several devices" && i > 0 { // The first host has brought the others back.
					n.send(t, service, "reservation-add", object{"reservation": h})
					check("adding the second host")
					continue
				}
				n.send(t, service, "reservation-update", object{"reservation": h})
				check("an update")
				n.send(t, service, "reservation-del", h)
				n.send(t, service, "reservation-add", object{"reservation": h})
				check("deleting and adding")
				if c.stork {
					n.send(t, service, "reservation-del", h)
					asStork(h)
					n.send(t, service, "reservation-add", object{"reservation": h})
					check("an edit in Stork")
				}
			}
		}
	}
}

// Stork deletes a global host in all services that it edits, and then adds it in each.
func TestRoundTrip_HostOfBothServices(t *testing.T) {
	const card = `hardware: "02:67:00:00:00:23", hostname: door`
	const four, six = ", options: {domain-name: a}", ", options6: {new-tzdb-timezone: UTC}"
	n := serve(t)
	key := object{"subnet-id": 0, "identifier-type": "hw-address", "identifier": "026700000023"}
	for _, settings := range []string{"", four, six, four + six} {
		for _, services := range [][]string{{"dhcp4", "dhcp6"}, {"dhcp6", "dhcp4"}, {"dhcp4"}, {"dhcp6"}} {
			n.apply(t, fmt.Sprintf(twoSubnets, "{"+card+settings+"}", "{"+card+"}", "{"+card+"}"))
			want, hosts := n.stored(t), map[string]object{}
			for _, service := range services {
				hosts[service] = n.send(t, service, "reservation-get", key).Arguments.(object)
			}
			for _, service := range services {
				n.ask(t, service, "reservation-del", answer{Arguments: key}.words(t))
			}
			if left := len(n.stored(t)); len(services) == 2 && left != 2 {
				t.Errorf("%q: %d reservations after deleting in %v, want 2", settings, left, services)
			}
			for _, service := range services {
				asStork(hosts[service])
				n.send(t, service, "reservation-add", object{"reservation": hosts[service]})
			}
			if diff := cmp.Diff(want, n.stored(t)); diff != "" {
				t.Errorf("%q, edited in %v (-want +got):\n%s", settings, services, diff)
			}
		}
	}
}

// A record comes back as a record, with its description.
func TestRoundTrip_Record(t *testing.T) {
	n := serve(t)
	client := adminv1.NewReservationServiceClient(n.root)
	_, err := client.CreateReservation(t.Context(), &adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
		Address: "10.67.2.1", CircuitId: []string{"07"}, OneDevice: true, Name: "Door", Note: "left",
		Labels: map[string]string{"rack": "b12"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	h := n.send(t, "dhcp4", "reservation-get", object{"subnet-id": 172195840, "ip-address": "10.67.2.1"}).Arguments
	n.send(t, "dhcp4", "reservation-update", object{"reservation": h})
	n.send(t, "dhcp4", "reservation-del", h)
	n.send(t, "dhcp4", "reservation-add", object{"reservation": h})
	list, err := client.ListReservations(t.Context(), &adminv1.ListReservationsRequest{Search: "10.67.2.1"})
	if all := list.GetReservations(); len(all) != 1 || all[0].GetNumber() == 0 || !all[0].GetOneDevice() ||
		all[0].GetName()+all[0].GetNote()+all[0].GetLabels()["rack"] != "Doorleftb12" {
		t.Errorf("got %v, %v; want the record as before", all, err)
	}
}

// The user-context is returned with all its digits. If it cannot be stored, the answer says so.
func TestReservations_UserContext(t *testing.T) {
	n := serve(t)
	const context = `"user-context":{"asset":9007199254740993,"comment":"left"}`
	command := func(name string, last int) string {
		return fmt.Sprintf(`{"command":%q,"arguments":{"reservation":{"subnet-id":172195840,"hw-address":"02:67:00:00:00:%d",`+
			`"ip-address":"10.67.2.%[2]d","option-data":[{"name":"routers","data":"10.67.0.1"}],`+
			`"comment":"left","user-context":{"asset":9007199254740993}}}}`, name, last)
	}
	expect := func(body, as, want string) {
		t.Helper()
		if _, got := n.post(t, "/dhcp4", body, as); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
	expect(command("reservation-add", 21), "", `"Host added."`)
	expect(command("reservation-update", 21), "", `"Host updated."`)
	expect(`{"command":"reservation-get-by-address","arguments":{"ip-address":"10.67.2.21"}}`, "", context)
	floor := "Bearer " + n.withAccount(t, "floor", adminv1.Role_ROLE_EDITOR, "10.67.0.0/16")
	expect(command("reservation-add", 22), floor, "Host added. Without its user-context, because this account")
	expect(command("reservation-update", 22), floor, "Host updated. Without its user-context, because this account")
	expect(strings.Replace(command("reservation-add", 23), "10.67.0.1", "10.67.0.2", 1), floor, `"result":1`)
}

// The admin API lists the DHCPv6 options of a host, and Kea's names for the options of the configuration work.
func TestReservations_OptionsInTheAdminAPI(t *testing.T) {
	n := serve(t)
	n.apply(t, fmt.Sprintf(twoSubnets, "", `{client-id: "text:a"}`, `{duid: "00:03:00:01:02"}`))
	for service, host := range map[string]string{
		"dhcp4": `"subnet-id":4,"option-data":[{"name":"rack","data":"7, top"}]`,
		"dhcp6": `"subnet-id":6,"option-data":[{"name":"dns-servers","data":"2001:db8::53"}]`,
	} {
		n.send(t, service, "reservation-add", json.RawMessage(`{"reservation":{"hw-address":"026700000021",`+host+`}}`))
	}
	list, err := adminv1.NewReservationServiceClient(n.root).ListReservations(t.Context(), &adminv1.ListReservationsRequest{})
	var got []string
	for _, r := range list.GetReservations() {
		for _, o := range slices.Concat(r.GetOptions(), r.GetOptions6()) {
			got = append(got, o.GetName()+"="+o.GetValue())
		}
	}
	if want := []string{"rack=7, top", "dns-servers=2001:db8::53"}; !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// Each lease is found and deleted by all its fields, but not if one of its identifiers differs.
func TestRoundTrip_Leases(t *testing.T) {
	n := serve(t)
	for _, digit := range []string{"4", "6"} {
		service, lease := "dhcp"+digit, "lease"+digit
		for _, l := range n.send(t, service, lease+"-get-all", nil).list("leases") {
			if got := n.send(t, service, lease+"-get", l).Arguments; !cmp.Equal(got, any(l)) {
				t.Errorf("got %v, want %v", got, l)
			}
			for key, other := range (object{
				"hw-address": "02:67:00:00:00:99", "duid": "00:03:00:01:99", "client-id": "01:99", "subnet-id": 9, "hostname": "x",
			}) {
				wrong := answer{Arguments: object{"ip-address": l["ip-address"], "type": l["type"], key: other}}.words(t)
				if got := n.ask(t, service, lease+"-del", wrong); got.Result != 3 {
					t.Errorf("%s-del %s: got %v, want result 3", lease, wrong, got)
				}
			}
			n.send(t, service, lease+"-del", l)
		}
	}
}

// No command refuses a spare argument. One that names a field of the results narrows them.
func TestSpareArguments(t *testing.T) {
	n := serve(t)
	const printer = `"subnet-id":172195840,"ip-address":"10.67.0.100"`
	for _, c := range []struct {
		command, arguments string
		result             int
		text               string
	}{
		{"version-get", `{"verbose":true,"type":"long"}`, 0, "2.2.0"},
		{"lease4-get-all", `{"subnet-id":172228736,"cltt":1}`, 0, "1 IPv4"},
		{"lease4-get-all", `{"subnet-id":0,"hostname":"Camera.","hw-address":""}`, 0, "1 IPv4"},
		{"lease4-get-all", `{"state":"declined"}`, 0, "1 IPv4"},
		{"lease4-get-page", `{"from":"start","limit":1,"hw-address":"026700000008"}`, 0, "1 IPv4"},
		{"lease4-get-by-hostname", `{"hostname":"camera","subnet-id":172195840}`, 3, "0 IPv4"},
		{"lease4-get-by-hw-address", `{"hw-address":"","subnet-id":172228736}`, 3, "0 IPv4"},
		{"lease4-del", `{"ip-address":"10.68.0.11","identifier-type":"hw-address","identifier":"026700000099"}`, 3, "not found"},
		{"subnet4-list", `{"id":172228736}`, 0, "1 IPv4"},
		{"subnet4-get", `{"id":172228736,"subnet":"10.67.0.0/16"}`, 3, "No subnet"},
		{"reservation-get-all", `{"subnet-id":172195840,"hostname":"door"}`, 3, "0 IPv4"},
		{"reservation-get-by-id", `{"identifier-type":"hw-address","identifier":"026700000001","subnet-id":172228736}`, 3, "0 IPv4"},
		{"reservation-del", `{` + printer + `,"hw-address":"02:67:00:00:00:99"}`, 3, "not found"},
		{"reservation-del", `{` + printer + `,"hw-address":"02-67-00-00-00-01","boot-file-name":"x"}`, 0, "deleted"},
	} {
		if got := n.ask(t, "dhcp4", c.command, c.arguments); got.Result != c.result || !strings.Contains(got.Text, c.text) {
			t.Errorf("%s %s: got %d %q, want %d %q", c.command, c.arguments, got.Result, got.Text, c.result, c.text)
		}
	}
}
