package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// The example in the manual works unchanged, with its commands and a token.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/operations/programs.md")
	if err != nil {
		t.Fatal(err)
	}
	parts := regexp.MustCompile("(?s)\n```hcl\n(.*?)\n```\n.*?\n```sh\n(.*?)```\n").FindSubmatch(page)
	if parts == nil {
		t.Fatal("the page has no example with commands")
	}
	n := newNetwork(t)
	example := strings.Replace(string(parts[1]), `"10.67.0.2:6702", "10.67.0.3:6702"`, fmt.Sprintf("%q", n.addr), 1)
	if strings.Contains(example, ":6702") {
		t.Fatalf("the example has other servers than this test knows:\n%s", example)
	}
	ca, err := os.ReadFile(n.ca)
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(n.dir, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(program(t), filepath.Join(bin, "terraform")); err != nil {
		t.Fatal(err)
	}
	n.write(n.dir, "main.tf", example)
	n.write(n.dir, "ca.crt", string(ca))
	n.write(n.dir, "token", n.token(adminv1.Role_ROLE_EDITOR)+"\n")
	n.environ = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	if out, err := n.shell(n.dir, "", "sh", "-ec", string(parts[2])); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	made := n.records()
	if len(made) != 2 || made[0].GetAddress() != "10.67.0.12" || made[1].GetHostname() != "printer-2" ||
		made[1].GetLabels()["rack"] != "b12" {
		t.Errorf("the example has made %v", made)
	}
	n.environ = append(n.environ, "DHCPCTL_TOKEN_FILE=token")
	n.unchanged()
}

// The cluster chooses an address, which the reservation keeps when other attributes change. In another
// subnet, the reservation gets a new address.
func TestReservation_Chosen(t *testing.T) {
	n := newNetwork(t)
	const resource = `
resource "port67_reservation" "a" {
  subnet   = "%s"
  hardware = ["%s"]
  name     = "one"
}
output "address" { value = port67_reservation.a.address }
`
	n.apply(fmt.Sprintf(resource, "10.67.0.0/16", "02:67:00:00:00:aa"))
	first := n.outputs()["address"]
	if !strings.HasPrefix(first, "10.67.1.") {
		t.Errorf("address %s, want one of the pool", first)
	}
	changed := func(subnet, hardware string) string {
		t.Helper()
		out := n.apply(fmt.Sprintf(resource, subnet, hardware))
		if !strings.Contains(out, "0 added, 1 changed, 0 destroyed") {
			t.Errorf("%s in %s: want one change in place:\n%s", hardware, subnet, out)
		}
		return n.outputs()["address"]
	}
	if got := changed("10.67.0.0/16", "02:67:00:00:00:ab"); got != first {
		t.Errorf("a new interface brought %s instead of %s", got, first)
	}
	if got := changed("10.68.0.0/24", "02:67:00:00:00:ab"); !strings.HasPrefix(got, "10.68.0.") {
		t.Errorf("in another subnet the address is %s", got)
	}
	n.must("destroy", "-auto-approve")
	if left := n.records(); len(left) > 0 {
		t.Errorf("after destroy there is %v", left)
	}
}

func TestReservation_AnotherMask(t *testing.T) {
	n := newNetwork(t)
	const resource = "resource \"port67_reservation\" \"a\" {\nsubnet = %q\nhardware = [\"02:67:00:00:00:aa\"]\n}\n"
	n.apply(fmt.Sprintf(resource, "10.68.0.0/24"))
	want := n.records()[0].GetAddress()
	text := strings.Replace(admintest.Source, "10.68.0.0/24", "10.68.0.0/23", 1)
	wider, err := admintest.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	n.cluster.Configure(wider, text)
	n.unchanged()
	n.apply(fmt.Sprintf(resource, "10.68.0.0/23"))
	if got := n.records()[0].GetAddress(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Two users apply at the same time, and each run creates several reservations in parallel. No address is
// reserved twice.
func TestReservation_AtOnce(t *testing.T) {
	n := newNetwork(t)
	var both sync.WaitGroup
	for run := range 2 {
		dir := n.folder()
		n.write(dir, "main.tf", head+fmt.Sprintf(`
resource "port67_reservation" "a" {
  count    = 40
  subnet   = "10.67.0.0/16"
  hardware = [format("02:67:00:00:%d0:%%02x", count.index)]
}
`, run+1))
		both.Go(func() {
			for _, args := range [][]string{{"init"}, {"apply", "-auto-approve"}} {
				if out, err := n.run(dir, args...); err != nil {
					t.Errorf("%v\n%s", err, out)
				}
			}
		})
	}
	both.Wait()
	has := make(map[string]bool)
	for _, r := range n.records() {
		has[r.GetAddress()] = true
	}
	if len(has) != 80 {
		t.Errorf("%d addresses for 80 reservations", len(has))
	}
}

// For every spelling of a value, the plan after the apply is empty. A change of the spelling changes nothing.
func TestReservation_Spelling(t *testing.T) {
	n := newNetwork(t)
	n.apply(`
resource "port67_reservation" "device" {
  address    = "10.67.0.20"
  hardware   = ["02-67-00-00-00-FF", "0267.0000.00AA"]
  client_id  = ["text:laptop"]
  duid       = ["00:03:00:01:02:67:00:00:00:0F"]
  hostname   = ""
  name       = ""
  note       = ""
  one_device = false
  labels     = {}
}
resource "port67_reservation" "place" {
  address    = "10.67.0.21"
  circuit_id = "text:ge-0/0/3"
  relay_id   = ""
  client_id  = []
}
resource "port67_reservation" "six" {
  address = "2001:DB8:67:0::20"
  duid    = ["00:03:00:01:02:67:00:00:00:1F"]
}
`)
	n.write(n.dir, "main.tf", head+`
resource "port67_reservation" "device" {
  address    = "10.67.0.20"
  hardware   = ["02:67:00:00:00:aa", "02:67:00:00:00:ff"]
  client_id  = ["006c6170746f70"]
  duid       = ["000300010267000000 0f"]
  hostname   = ""
  name       = ""
  note       = ""
  one_device = false
  labels     = {}
}
resource "port67_reservation" "place" {
  address    = "10.67.0.21"
  circuit_id = "67652d302f302f33"
  relay_id   = ""
  client_id  = []
}
resource "port67_reservation" "six" {
  address = "2001:db8:67::20"
  duid    = ["00:03:00:01:02:67:00:00:00:1f"]
}
`)
	n.unchanged()
}

// Terraform recreates a reservation that others deleted, and reverts their changes. It does not overwrite a
// change that it has not seen.
func TestReservation_ByOthers(t *testing.T) {
	n := newNetwork(t)
	const resource = `
resource "port67_reservation" "a" {
  address  = "10.67.0.20"
  hardware = ["02:67:00:00:00:aa"]
  note     = "%s"
}
`
	n.apply(fmt.Sprintf(resource, "ours"))
	n.others(&adminv1.ReservationChange{Delete: true, Reservation: n.records()[0]})
	if out := n.apply(fmt.Sprintf(resource, "ours")); !strings.Contains(out, "1 added") {
		t.Errorf("a deleted reservation was not made again:\n%s", out)
	}
	theirs := n.records()[0]
	theirs.Note, theirs.Labels = "theirs", map[string]string{"rack": "b12"}
	n.others(&adminv1.ReservationChange{Reservation: theirs})
	out := n.apply(fmt.Sprintf(resource, "ours"))
	if !strings.Contains(out, `"theirs" -> "ours"`) || !strings.Contains(out, "b12") || n.records()[0].GetNote() != "ours" {
		t.Errorf("the change of others was not shown, or not changed back:\n%s", out)
	}

	n.write(n.dir, "main.tf", head+fmt.Sprintf(resource, "later"))
	n.must("plan", "-out=saved")
	theirs = n.records()[0]
	theirs.Note = "meanwhile"
	n.others(&adminv1.ReservationChange{Reservation: theirs})
	if out, err := n.run(n.dir, "apply", "saved"); err == nil || n.records()[0].GetNote() != "meanwhile" {
		t.Errorf("a change that the plan did not know is overwritten:\n%s", out)
	}

	n.must("plan", "-destroy", "-out=saved")
	n.others(&adminv1.ReservationChange{Delete: true, Reservation: n.records()[0]})
	n.must("apply", "saved")
}

// A table cannot take a reservation that Terraform has updated or created.
func TestReservation_SurvivesATable(t *testing.T) {
	n := newNetwork(t)
	const resource = `
resource "port67_reservation" "r%[1]d" {
  address  = "10.67.0.%[1]d"
  hardware = ["02:67:00:00:00:%[1]d"]
  note     = "%[2]s"
}
`
	n.others(&adminv1.ReservationChange{
		Reservation: &adminv1.Reservation{Address: "10.67.0.20", Hardware: []string{"02:67:00:00:00:20"}},
	})
	n.write(n.dir, "main.tf", head+fmt.Sprintf(resource, 20, "without the mark"))
	n.must("init")
	n.must("import", "port67_reservation.r20", "10.67.0.20")
	n.apply(fmt.Sprintf(resource, 20, "updated") + fmt.Sprintf(resource, 21, "created"))
	got, err := n.api.ImportReservations(t.Context(), &adminv1.ImportReservationsRequest{
		Table: []byte("ip,mac\n10.67.0.20,02:67:00:00:00:aa\n10.67.0.21,02:67:00:00:00:bb\n"), LeaveRefused: true,
	})
	if got.GetRefused() != 2 || !strings.Contains(got.String(), "a program manages") {
		t.Errorf("got %v, %v, want two refused rows", got, err)
	}
}

// The plan after an import is empty. Reservations that Terraform cannot manage are not imported.
func TestReservation_Import(t *testing.T) {
	n := newNetwork(t)
	n.others(&adminv1.ReservationChange{Reservation: &adminv1.Reservation{
		Address: "10.67.0.20", Hardware: []string{"02:67:00:00:00:aa"}, Name: "Printer", Labels: map[string]string{"rack": "b12"},
	}})
	n.write(n.dir, "main.tf", head+`
resource "port67_reservation" "a" {
  subnet   = "10.67.0.0/16"
  hardware = ["02:67:00:00:00:AA"]
  name     = "Printer"
  labels   = { rack = "b12" }
}
`)
	n.must("init")
	for id, want := range map[string]string{
		"10.67.0.21": "no reservation of 10.67.0.21", "10.67.0.100": "in the configuration file", "printer": "Use the reserved address",
	} {
		if out, err := n.run(n.dir, "import", "port67_reservation.a", id); err == nil || !strings.Contains(out, want) {
			t.Errorf("import of %s: %v, want %q:\n%s", id, err, want, out)
		}
	}
	n.must("import", "port67_reservation.a", "10.67.0.20")
	n.unchanged()
}

// A refusal is reported at the attribute that caused it, and changes nothing.
func TestReservation_Refused(t *testing.T) {
	type refusal struct{ line, others, want string }
	const device = `hardware = ["02:67:00:00:00:02"]`
	for name, all := range map[string][]refusal{
		"by the cluster": {
			{`address = "10.67.0.20"`, `hardware = ["02:67:00:00:00:03"]`, "is already reserved"},
			{`address = "10.67.0.100"`, `hardware = ["02:67:00:00:00:04"]`, "reserved in the configuration"},
			{`address = "10.67.0.21"`, "subnet = \"10.68.0.0/24\"\n" + device, "is outside"},
			{`hardware = ["02:67:00:00:00:aa"]`, `address = "10.67.0.21"`, "import it by its address"},
			{`subnet = "10.99.0.0/16"`, device, "add it"},
			{`hostname = "a b"`, "address = \"10.67.0.21\"\n" + device, "hostname"},
		},
		"by the provider": {
			{`hardware = ["02:67:00:00:00"]`, `address = "10.67.0.21"`, "is not a hardware address"},
			{`address = "10.67.0"`, device, "is not an IP address"},
			{`subnet = "10.67.1.0/16"`, device, "use the subnet's prefix"},
			{"", `address = "10.67.0.21"`, "Missing client identifier"},
			{"", device, "Missing address or subnet"},
		},
	} {
		n := newNetwork(t)
		n.others(&adminv1.ReservationChange{Reservation: &adminv1.Reservation{
			Address: "10.67.0.20", Hardware: []string{"02:67:00:00:00:aa"},
		}})
		text := head
		for i, c := range all {
			text += fmt.Sprintf("resource \"port67_reservation\" \"r%d\" {\n%s\n%s\n}\n", i, c.line, c.others)
		}
		n.write(n.dir, "main.tf", text)
		n.must("init")
		out, err := n.run(n.dir, "apply", "-auto-approve")
		refusals := strings.Split(" "+strings.Join(strings.Fields(out), " "), " Error: ")
		if err == nil || len(refusals) != len(all)+1 {
			t.Errorf("%s: %d refusals (%v), want %d:\n%s", name, len(refusals)-1, err, len(all), out)
		}
		for i, c := range all {
			if !slices.ContainsFunc(refusals, func(r string) bool {
				return strings.Contains(r, fmt.Sprintf("reservation.r%d,", i)) && strings.Contains(r, c.line) && strings.Contains(r, c.want)
			}) {
				t.Errorf("%s: no refusal of r%d (%s) says %q", name, i, c.line, c.want)
			}
		}
		if left := n.records(); len(left) != 1 {
			t.Errorf("%s: what was refused left %v", name, left)
		}
		if t.Failed() {
			t.Log(out)
		}
	}
}

// A plan works with values that are known only once a machine exists, also in the provider's settings.
func TestReservation_KnownLater(t *testing.T) {
	n := newNetwork(t)
	n.apply(`
resource "terraform_data" "machine" {
  input = { mac = "02:67:00:00:00:AA", node = "` + n.addr + `" }
}
provider "port67" {
  servers = [terraform_data.machine.output.node]
}
resource "port67_reservation" "a" {
  subnet   = "10.67.0.0/16"
  hardware = [terraform_data.machine.output.mac]
}
`)
}

// The data sources return subnets, reservations and leases.
func TestLookup(t *testing.T) {
	n := newNetwork(t)
	n.apply(`
data "port67_subnet" "a" { prefix = "10.67.0.0/16" }
data "port67_reservation" "printer" { address = "10.67.0.100" }
data "port67_lease" "laptop" { hardware = "02-67-00-00-00-05" }
output "routers" { value = data.port67_subnet.a.options["routers"] }
output "pool" { value = "${data.port67_subnet.a.pools[0].range} ${data.port67_subnet.a.size}" }
output "printer" { value = data.port67_reservation.printer.hostname }
output "laptop" { value = "${data.port67_lease.laptop.address} ${data.port67_lease.laptop.hostname}" }
`)
	for name, want := range map[string]string{
		"routers": "10.67.0.1", "pool": "10.67.1.0-10.67.1.99 100", "printer": "printer", "laptop": "10.67.1.5 laptop",
	} {
		if got := n.outputs()[name]; got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	n.refused(`data "port67_subnet" "a" { prefix = "10.99.0.0/16" }`, "not configured")
	n.refused(`data "port67_reservation" "a" { address = "10.67.0.20" }`, "is not reserved")
	n.refused(`data "port67_lease" "a" { hardware = "02:67:00:00:00:77" }`, "has no lease", "dhcpctl explain")
}

// A machine that Terraform has just started gets its address while the provider waits.
func TestLookup_Wait(t *testing.T) {
	n := newNetwork(t)
	boots := time.AfterFunc(3*time.Second, func() {
		n.cluster.Apply(admintest.Bind(admintest.Client(0x77, "new"), "10.67.0.0/16", "10.67.1.77"))
	})
	defer boots.Stop()
	n.apply(`
data "port67_lease" "a" {
  hardware = "02:67:00:00:00:77"
  wait     = "1m"
}
output "address" { value = data.port67_lease.a.address }
`)
	if got := n.outputs()["address"]; got != "10.67.1.77" {
		t.Errorf("address %s, want 10.67.1.77", got)
	}
}

// A provider that cannot reach the cluster reports what is missing.
func TestProvider_Settings(t *testing.T) {
	n := newNetwork(t)
	n.write(n.dir, "main.tf", head)
	n.must("init")
	const look = `data "port67_subnet" "a" { prefix = "10.67.0.0/16" }` + "\n"
	n.refused(look+`provider "port67" { servers = ["127.0.0.1:1"] }`, "No node of the cluster answers")
	n.refused(look+`provider "port67" { ca = "nowhere.crt" }`, "nowhere.crt: no such file")
	n.refused(look+`provider "port67" { token = "p67_nobody" }`, "Access to the cluster was denied")
	saved := n.dir + "/port67"
	if err := os.Mkdir(saved, 0o700); err != nil {
		t.Fatal(err)
	}
	n.write(saved, "contexts.yaml", fmt.Sprintf("contexts:\n  - {name: lab, servers: [%q], ca: %s, token-file: %s/token}\n",
		n.addr, n.ca, n.dir))
	n.write(n.dir, "token", n.token(adminv1.Role_ROLE_VIEWER))
	n.environ = append(os.Environ(), "XDG_CONFIG_HOME="+n.dir)
	n.apply(look + `provider "port67" { context = "lab" }`)
	n.refused(look+`provider "port67" { context = "office" }`, "context office: not found")
	n.refused(look+`provider "port67" {}`, "no nodes are configured")
	n.refused(look+`provider "port67" { servers = ["n1.example.org"] }`, "ca: missing")
}
