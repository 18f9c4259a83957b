package dnsnames_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/storage"
)

// Paging returns all names for any page size, and keeps the names of one address on one page.
func TestListNames_ByPage(t *testing.T) {
	cluster := admintest.Sample(t)
	if err := cluster.AddZones(); err != nil {
		t.Fatal(err)
	}
	client := adminv1.NewNameServiceClient(admintest.Connect(t, cluster))
	var want string
	for _, size := range []int32{0, 1, 2, 3, 7} {
		var got []string
		req := &adminv1.ListNamesRequest{PageSize: size}
		for {
			page, err := client.ListNames(admintest.Deadline(t), req)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range page.GetNames() {
				got = append(got, n.GetName()+" "+n.GetAddress())
			}
			if req.PageToken = page.GetNextPageToken(); req.PageToken == "" {
				break
			}
		}
		if all := strings.Join(got, "\n"); want == "" {
			want = all
		} else if all != want {
			t.Errorf("by %d:\n%s\nwant\n%s", size, all, want)
		}
	}
}

// A search skips addresses early, and still finds the names that match in the whole list.
func TestListNames_SearchEqualsFilteredList(t *testing.T) {
	c := admintest.Sample(t)
	if err := errors.Join(c.AddIPv6(), c.AddZones()); err != nil {
		t.Fatal(err)
	}
	source := "ddns: {domain: example.org}\nddns-zones: [{zone: example.org, servers: [10.67.0.53]}]\n" +
		"reservations: [{hardware: \"02:67:00:00:00:63\", address: 10.67.1.23, hostname: b-ro}]\n" +
		admintest.Source + admintest.Source6
	for n, name := range []string{"Büro-Lampe", "打印机", "laptop", "Bäro"} {
		admintest.BindNamed(c, uint8(20+n), name)
	}
	c.Apply(storage.Release{Key: admintest.Client(23, "").Key, Addr: netip.MustParseAddr("10.67.1.23")})
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Configure(conf, source); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	client := adminv1.NewNameServiceClient(admintest.ConnectWith(t, admintest.Answers{LastMessages: c.LastMessages}.For(c)))
	list := func(words string) []*adminv1.Name {
		page, err := client.ListNames(admintest.Deadline(t), &adminv1.ListNamesRequest{Search: words})
		if err != nil {
			t.Fatal(err)
		}
		return page.GetNames()
	}
	all := list("")
	backend := api.Backend{Cluster: api.AuditedCluster{Cluster: c}, LastMessages: c.LastMessages}
	for _, words := range []string{
		"LAPTOP", "ada", "printer", "n1.", "example", "10.67.1.2", "010.067.001.005/16", "2001:db8:67::5",
		"0267.0000.0014", "00:05", "Büro", "Büro-Lampe", "打印机",
	} {
		search := api.SearchFor(words)
		api.AddSenders(admintest.Deadline(t), backend, &search)
		want := slices.DeleteFunc(slices.Clone(all), func(n *adminv1.Name) bool {
			return !search.In(n.GetName(), n.GetAddress(), n.GetClient())
		})
		same := func(a, b *adminv1.Name) bool { return proto.Equal(a, b) }
		if got := list(words); len(want) == 0 || !slices.EqualFunc(got, want, same) {
			t.Errorf("%q: got %v, want %v, and at least one name", words, got, want)
		}
	}
}

// The names of nodes are not written to zones on DNS servers, and are not reported as pending.
func TestListNames_OfNodes(t *testing.T) {
	cluster := admintest.Sample(t)
	if err := cluster.AddZones(); err != nil {
		t.Fatal(err)
	}
	client := adminv1.NewNameServiceClient(admintest.Connect(t, cluster))
	page, err := client.ListNames(admintest.Deadline(t), &adminv1.ListNamesRequest{Search: "n1."})
	if err != nil || len(page.GetNames()) == 0 {
		t.Fatal(page, err)
	}
	if got := page.GetNames()[0].GetTrouble(); !strings.Contains(got, "does not write the names of its nodes") {
		t.Errorf("of %s it says %q", page.GetNames()[0].GetName(), got)
	}
}

// A zone that could not be updated for a long time is an impairment, which doctor, status and alarms report.
func TestImpairments_ZoneInTrouble(t *testing.T) {
	cluster := admintest.Sample(t)
	if err := cluster.AddZones(); err != nil {
		t.Fatal(err)
	}
	if n := admin.CountImpairments(admin.Impairments(admintest.HourAgoCluster{Cluster: cluster}, alarms.Exchanges{}))[alarms.ImpairedZone]; n != 1 {
		t.Errorf("%d zones in trouble, want 1", n)
	}
}
