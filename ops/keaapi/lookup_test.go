package keaapi_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// fillAtRandom replaces the sample's subnets by four racks, whose hosts and leases share a few identifiers and
// names. The same octets serve as identifiers of all kinds.
func (n *node) fillAtRandom(t *testing.T, r *rand.Rand) {
	t.Helper()
	name := func() string { return []string{"", "db", "DB", "db.example.org", "web"}[r.IntN(5)] }
	c := new(config.Config)
	var commands []storage.Command
	for _, prefix := range []string{"10.1.0.0/24", "10.2.0.0/24", "2001:db8:1::/64", "2001:db8:2::/64"} {
		sub := config.Subnet{Prefix: netip.MustParsePrefix(prefix)}
		a := sub.Prefix.Addr().Next()
		for _, device := range r.Perm(8)[:6] {
			a = a.Next()
			id := [][]byte{{2, 0x67, 0, 0, 0, byte(device)}}
			record := reservation.Record{Subnet: sub.Prefix}
			record.Address = a
			record.Hostname = name()
			switch kind := r.IntN(4); {
			case kind == 0:
				record.Hardware = id
			case kind == 1 || a.Is6():
				record.DUID = id
			case kind == 2:
				record.ClientID = id
			default:
				record.Place.Circuit = string(id[0])
			}
			if r.IntN(2) == 0 {
				sub.Reservations = append(sub.Reservations, *config.FromRecord(&record))
			} else {
				commands = append(commands, storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: record}}})
			}
		}
		first := a.Next()
		for i := range 6 {
			a = a.Next()
			id := []byte{2, 0x67, 0, 0, 1, byte(i)}
			client := storage.Client{HType: 1, CHAddr: string(id[:5]) + string(rune(r.IntN(4))), Hostname: name()}
			client.Key = lease.ClientIDKey(id)
			if a.Is6() {
				client.Key = lease.AddressesKey(1, id)
			}
			commands = append(commands, storage.Bind{Client: client, Addr: a, Mode: storage.Selecting})
		}
		sub.Pools = []config.Pool{{Range: config.AddrRange{First: first, Last: a}}}
		c.Subnets = append(c.Subnets, sub)
	}
	c.Reservations = []config.Reservation{{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}}, Hostname: "db"}}
	text, err := configfile.Encode(c)
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range append([]storage.Result{n.cluster.Configure(c, string(text))}, n.cluster.Apply(commands...)...) {
		if result.Refusal != storage.Granted {
			t.Fatal(result.Detail)
		}
	}
}

// items returns the hosts or leases of an answer.
func (n *node) items(t *testing.T, service, command string, arguments map[string]any) []map[string]any {
	t.Helper()
	text, _ := json.Marshal(arguments)
	got := n.ask(t, service, command, string(text))
	var lists struct{ Hosts, Leases []map[string]any }
	if err := json.Unmarshal([]byte(got.words(t)), &lists); err != nil || len(lists.Hosts)+len(lists.Leases) == 0 {
		t.Fatalf("%s %s: got %q, %v, want a list", command, text, got.Text, err)
	}
	return append(lists.Hosts, lists.Leases...)
}

// valueOf returns a field of a host or a lease as text, or "".
func valueOf(item map[string]any, field string) string {
	if list, ok := item[field+"es"].([]any); ok && len(list) > 0 {
		return list[0].(string)
	}
	text, _ := item[field].(string)
	return strings.ToLower(text)
}

func TestLookUp_EqualsASearchOfTheWholeList(t *testing.T) {
	type arguments = map[string]any
	n := serve(t)
	n.fillAtRandom(t, rand.New(rand.NewPCG(1, 67)))
	for _, version := range []string{"4", "6"} {
		service := "dhcp" + version
		check := func(all []map[string]any, item map[string]any, field, command string, said arguments) {
			want := slices.DeleteFunc(slices.Clone(all), func(o map[string]any) bool {
				elsewhere := said["subnet-id"] != nil && o["subnet-id"] != said["subnet-id"]
				return elsewhere || valueOf(o, field) != valueOf(item, field)
			})
			if valueOf(item, field) == "" {
				return
			}
			if got := n.items(t, service, command, said); !reflect.DeepEqual(got, want) {
				t.Errorf("%s %v: got %v, want %v", command, said, got, want)
			}
		}
		hosts := n.items(t, service, "reservation-get-page", arguments{"limit": 1000})
		for _, h := range hosts {
			for _, subnet := range []any{nil, h["subnet-id"]} {
				for field, by := range map[string]string{"ip-address": "address", "hostname": "hostname"} {
					said := arguments{field: valueOf(h, field)}
					if subnet != nil {
						said["subnet-id"] = subnet
					}
					check(hosts, h, field, "reservation-get-by-"+by, said)
				}
			}
			for _, kind := range []string{"hw-address", "client-id", "duid", "circuit-id"} {
				check(hosts, h, kind, "reservation-get-by-id", arguments{"identifier-type": kind, "identifier": h[kind]})
			}
		}
		leases := n.items(t, service, "lease"+version+"-get-all", arguments{})
		fields := map[string][]string{"4": {"hostname", "hw-address", "client-id"}, "6": {"hostname", "duid"}}
		for _, l := range leases {
			var got map[string]any
			said := fmt.Sprintf(`{"ip-address":%q,"type":%q}`, l["ip-address"], strings.ToUpper(valueOf(l, "type")))
			err := json.Unmarshal([]byte(n.ask(t, service, "lease"+version+"-get", said).words(t)), &got)
			if err != nil || !reflect.DeepEqual(got, l) {
				t.Errorf("%s: got %v, %v, want %v", said, got, err, l)
			}
			for _, field := range fields[version] {
				check(leases, l, field, fmt.Sprintf("lease%s-get-by-%s", version, field), arguments{field: l[field]})
			}
		}
	}
}
