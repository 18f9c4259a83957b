package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// cloud is the text of a small part.
const cloud = `part: cloud
lease: 2h
subnets:
  - prefix: 10.80.0.0/24
    pools: [10.80.0.100-10.80.0.199]
    options: {routers: [10.80.0.1]}
`

// partResource returns the resource port67_part.a, with further lines.
func partResource(text string, lines ...string) string {
	return fmt.Sprintf("resource \"port67_part\" \"a\" {\ntext = %q\n%s\n}\n", text, strings.Join(lines, "\n"))
}

// textOf returns the stored text of a part, or "" if there is no such part.
func (n *network) textOf(part string) string {
	n.Helper()
	stored, err := (&cluster{configs: n.configs}).storedPart(n.Context(), part)
	if err != nil {
		n.Fatal(err)
	}
	return stored.GetSource()
}

// wantText checks the stored text of a part.
func (n *network) wantText(part, want string) {
	n.Helper()
	if got := n.textOf(part); got != want {
		n.Errorf("part %s has the text %q, want %q", part, got, want)
	}
}

// othersApply changes the configuration without Terraform, as another user would.
func (n *network) othersApply(req *adminv1.ApplyConfigRequest) {
	n.Helper()
	req.Overwrite = true
	if _, err := n.configs.ApplyConfig(n.Context(), req); err != nil {
		n.Fatal(err, problemsIn(err))
	}
}

// fails runs Terraform, and checks that it fails with a message.
func (n *network) fails(want string, args ...string) {
	n.Helper()
	out, err := n.run(n.dir, args...)
	if err == nil || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
		n.Errorf("%v: %v, want it refused with %q:\n%s", args, err, want, out)
	}
}

func wantIn(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(got, w) {
			t.Errorf("want %q in:\n%s", w, got)
		}
	}
}

// mainText returns a version of the main text.
func mainText(version int) string {
	return strings.Replace(admintest.Source+admintest.Source6, "example.org",
		fmt.Sprintf("v%d.example.org", version), 1)
}

// applyMainRepeatedly starts a job that applies new versions of the main text. stop returns the last version.
func (n *network) applyMainRepeatedly() (stop func() int) {
	var job sync.WaitGroup
	var version int
	stopped, cancel := context.WithCancel(n.Context())
	job.Go(func() {
		for tick := time.Tick(250 * time.Millisecond); stopped.Err() == nil; <-tick {
			version++
			req := &adminv1.ApplyConfigRequest{Source: mainText(version), Protect: version > 1}
			if _, err := n.configs.ApplyConfig(context.WithoutCancel(stopped), req); err != nil {
				n.Errorf("version %d of the main text: %v", version, err)
			}
		}
	})
	n.Cleanup(job.Wait)
	return func() int {
		cancel()
		job.Wait()
		return version
	}
}

// racks is a part with two subnets for each rack. Its arguments are the lease time and the number of racks.
const racks = `
resource "port67_part" "a" {
  text = yamlencode({
    part  = "racks"
    lease = %q
    subnets = flatten([for i in range(1, %d + 1) : [{
      prefix       = "10.80.${i}.0/24"
      pools        = ["10.80.${i}.100-10.80.${i}.199"]
      options      = { routers = ["10.80.${i}.1"] }
      reservations = [{ hardware = format("02:67:00:00:80:%%02x", i), address = "10.80.${i}.5" }]
    }, {
      prefix       = "2001:db8:80:${i}::/64"
      pools        = ["2001:db8:80:${i}::100-2001:db8:80:${i}::1ff",
                      { range = "2001:db8:${8000 + i}::/48", length = 56 }]
      reservations = [{ duid = format("00:03:00:01:02:67:00:00:80:%%02x", i),
                        address = "2001:db8:80:${i}::5" }]
    }]])
  })
}
resource "port67_reservation" "a" {
  for_each   = toset(["10.80.1.0/24", "2001:db8:80:1::/64"])
  subnet     = each.key
  duid       = ["00:03:00:01:02:67:00:00:81:01"]
  depends_on = [port67_part.a]
}
output "part" { value = "${port67_part.a.name} ${port67_part.a.revision}" }
`

// Terraform creates, changes and destroys twenty subnets, while a job applies the main text. The reservations
// of port67_reservation in these subnets are no drift.
func TestPart_BesideMain(t *testing.T) {
	n := newNetwork(t)
	stop := n.applyMainRepeatedly()
	for _, step := range []struct {
		lease, summary string
		racks          int
	}{
		{"2h", "3 added, 0 changed, 0 destroyed", 10},
		{"3h", "0 added, 1 changed, 0 destroyed", 10},
		{"3h", "0 added, 1 changed, 0 destroyed", 9},
	} {
		wantIn(t, n.apply(fmt.Sprintf(racks, step.lease, step.racks)), step.summary)
		wantIn(t, n.textOf("racks"), step.lease, "10.80.9.5", "2001:db8:80:9::5", "2001:db8:8009::/48")
		list, err := n.configs.ListConfigParts(t.Context(), &adminv1.ListConfigPartsRequest{})
		if err != nil || len(list.GetParts()) != 2 {
			t.Fatalf("got %v, %v, want main and racks", list, err)
		}
		stored := list.GetParts()[1]
		if got := int(stored.GetSubnetCount()); got != 2*step.racks {
			t.Errorf("%d subnets, want %d", got, 2*step.racks)
		}
		if got, want := n.outputs()["part"], fmt.Sprint("racks ", stored.GetRevision().GetRevision()); got != want {
			t.Errorf("name and revision are %q, want %q", got, want)
		}
	}
	wantIn(t, n.must("destroy", "-auto-approve"), "3 destroyed")
	n.wantText("racks", "")
	n.wantText("", mainText(stop()))
}

// The example in the manual works with an account that may write only this part.
func TestPart_Manual(t *testing.T) {
	page, err := os.ReadFile("../../docs/operations/programs.md")
	if err != nil {
		t.Fatal(err)
	}
	example := regexp.MustCompile("(?s)```hcl\n(resource \"port67_part\".*?)```").FindSubmatch(page)
	if example == nil {
		t.Fatal("the page has no example of port67_part")
	}
	n := newNetwork(t)
	_, err = n.access.CreateAccount(t.Context(), &adminv1.CreateAccountRequest{Account: &adminv1.Account{
		Name:    "team",
		Role:    adminv1.Role_ROLE_EDITOR,
		Subnets: []string{"10.80.0.0/16"},
		Parts:   []string{"cloud"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	made, err := n.access.CreateAPIToken(t.Context(), &adminv1.CreateAPITokenRequest{Account: "team"})
	if err != nil {
		t.Fatal(err)
	}
	provider := fmt.Sprintf("provider \"port67\" { token = %q }\n", made.GetToken())
	n.apply(provider + string(example[1]))
	wantIn(t, n.textOf("cloud"), "10.80.2.100-10.80.2.199")
	n.refused(provider+string(example[1])+partResource("part: other\n"), "Access to the cluster was denied")
	n.must("destroy", "-auto-approve")
	n.wantText("cloud", "")
}

// Terraform undoes the changes that its plan has shown, and no others.
func TestPart_Drift(t *testing.T) {
	n := newNetwork(t)
	n.apply(partResource(cloud))
	n.othersApply(&adminv1.ApplyConfigRequest{Source: cloud + "# Only a comment.\n"})
	n.unchanged()

	theirs := strings.Replace(cloud, "2h", "5h", 1)
	n.othersApply(&adminv1.ApplyConfigRequest{Source: theirs})
	wantIn(t, n.apply(partResource(cloud)), "- lease: 5h", "+ lease: 2h")
	n.wantText("cloud", cloud)

	n.othersApply(&adminv1.ApplyConfigRequest{DeleteParts: []string{"cloud"}})
	wantIn(t, n.apply(partResource(cloud)), "1 added")
	n.wantText("cloud", cloud)

	n.write(n.dir, "main.tf", head+partResource(cloud+"# Later.\n", "force = true"))
	n.must("plan", "-out=update")
	n.othersApply(&adminv1.ApplyConfigRequest{Source: theirs})
	n.fails("Part cloud has changed since the plan", "apply", "update")
	n.wantText("cloud", theirs)

	n.must("plan", "-destroy", "-out=destroy")
	n.othersApply(&adminv1.ApplyConfigRequest{Source: cloud})
	n.fails("Part cloud has changed since the plan", "apply", "destroy")

	// The text in the state is now invalid, because its subnet is in another part.
	n.othersApply(&adminv1.ApplyConfigRequest{Texts: []*adminv1.ConfigText{
		{Source: "part: cloud\n"}, {Source: strings.Replace(cloud, "cloud", "other", 1)},
	}})
	wantIn(t, n.must("plan"), "+ lease: 2h")

	n.must("plan", "-destroy", "-out=destroy")
	n.othersApply(&adminv1.ApplyConfigRequest{DeleteParts: []string{"cloud"}})
	n.must("apply", "destroy")
}

// A reservation that a command has added to the text is no drift, and survives a new text.
func TestPart_KeptReservation(t *testing.T) {
	n := newNetwork(t)
	const resource = `resource "port67_part" "a" { text = yamlencode(yamldecode(%q)) }`
	n.apply(fmt.Sprintf(resource, cloud))
	stored, err := (&cluster{configs: n.configs}).storedPart(t.Context(), "cloud")
	if err != nil {
		t.Fatal(err)
	}
	// With an expected revision, the reservation goes into the text.
	_, err = n.api.CreateReservation(t.Context(), &adminv1.CreateReservationRequest{
		Reservation:      &adminv1.Reservation{Address: "10.80.0.7", Hardware: []string{"02:67:00:00:00:aa"}},
		ExpectedRevision: &stored.Revision,
	})
	if err != nil {
		t.Fatal(err)
	}
	wantIn(t, n.textOf("cloud"), "10.80.0.7", "keep")
	n.unchanged()
	n.apply(fmt.Sprintf(resource, strings.Replace(cloud, "2h", "3h", 1)))
	wantIn(t, n.textOf("cloud"), "10.80.0.7", "3h")
	n.refused(partResource("part: cloud\n"), "needs confirmation", "A change by others would be undone")
}

// A change that harms clients or reservations needs force.
func TestPart_Force(t *testing.T) {
	n := newNetwork(t)
	n.apply(partResource(cloud))
	n.others(&adminv1.ReservationChange{
		Reservation: &adminv1.Reservation{Address: "10.80.0.7", Hardware: []string{"02:67:00:00:00:aa"}},
	})
	n.refused(partResource("part: cloud\n"), "Reservations would lose their effect", "10.80.0.7")
	n.refused(partResource(cloud+"    reservations: [{hardware: \"02:67:00:00:00:bb\", address: 10.80.0.1}]\n"),
		"Conflict: a device would get 10.80.0.1")
	n.cluster.Apply(admintest.Bind(admintest.Client(0x77, "vm"), "10.80.0.0/24", "10.80.0.150"))
	smaller := strings.Replace(cloud, "0.199", "0.120", 1)
	n.refused(partResource(smaller), "needs confirmation", "10.80.0.150", "set force = true")
	n.fails("first apply the resource with its present text and force = true", "destroy", "-auto-approve")
	n.wantText("cloud", cloud)

	wantIn(t, n.apply(partResource(smaller, "force = true")), "Warning", "10.80.0.150")
	n.wantText("cloud", smaller)
	n.apply(partResource(cloud))
	n.apply(partResource(cloud, "force = true"))
	n.must("destroy", "-auto-approve")
	n.wantText("cloud", "")
}

func TestObjections_UncheckedClients(t *testing.T) {
	unplayed := func(reason string) *adminv1.Rehearsal {
		return &adminv1.Rehearsal{NotPlayed: []*adminv1.UnplayedClients{{Reason: reason}}}
	}
	for rehearsal, want := range map[*adminv1.Rehearsal]int{
		{Failure: "no memory"}:      1,
		unplayed("time_limit"):      1,
		unplayed("address_at_risk"): 1,
		unplayed("no_message"):      0,
	} {
		if got := objectionsTo(&adminv1.DiffConfigResponse{Rehearsal: rehearsal}); len(got) != want {
			t.Errorf("%v: got %q, want %d objections", rehearsal, got, want)
		}
	}
}

// A part with other content must be imported, even with force.
func TestPart_Exists(t *testing.T) {
	n := newNetwork(t)
	n.othersApply(&adminv1.ApplyConfigRequest{Source: cloud})
	n.write(n.dir, "main.tf", head)
	n.must("init")
	n.refused(partResource(strings.Replace(cloud, "2h", "3h", 1), "force = true"),
		"Part cloud already exists with other content", "terraform import")
	n.wantText("cloud", cloud)

	n.write(n.dir, "main.tf", head+partResource(cloud))
	n.fails("The main text cannot be imported", "import", "port67_part.a", "main")
	n.fails("There is no part fog", "import", "port67_part.a", "fog")
	n.must("import", "port67_part.a", "cloud")
	n.unchanged()

	// The output of dhcpctl config show has a revision line, which stays while the text is edited.
	shown, err := n.configs.GetConfig(t.Context(), &adminv1.GetConfigRequest{Part: "cloud"})
	if err != nil {
		t.Fatal(err)
	}
	n.must("state", "rm", "port67_part.a")
	text := shown.GetRevision().GetSource()
	wantIn(t, n.apply(partResource(text)), "already existed with the same content")
	n.apply(partResource(strings.Replace(text, "2h", "3h", 1)))
	n.apply(partResource(text))
	n.wantText("cloud", cloud)
}

// A new name replaces the resource. A text that is unknown during the plan does not.
func TestPart_Rename(t *testing.T) {
	n := newNetwork(t)
	fog := strings.Replace(cloud, "cloud", "fog", 1)
	n.apply(partResource(cloud))
	wantIn(t, n.apply(partResource(fog)), "1 added, 0 changed, 1 destroyed")
	n.wantText("cloud", "")
	n.wantText("fog", fog)

	const later = `
resource "terraform_data" "text" { input = %q }
resource "port67_part" "a" { text = terraform_data.text.output }
`
	changed := strings.Replace(fog, "2h", "3h", 1)
	wantIn(t, n.apply(fmt.Sprintf(later, changed)), "1 added, 1 changed, 0 destroyed")
	n.refused(fmt.Sprintf(later, cloud), "inconsistent final plan")
	n.wantText("fog", changed)
	wantIn(t, n.apply(fmt.Sprintf(later, cloud)), "1 added, 0 changed, 1 destroyed")

	before := n.textOf("")
	n.must("destroy", "-auto-approve")
	n.refused(fmt.Sprintf(later, admintest.Source), "would replace the main text")
	n.wantText("", before)
}

func TestPart_Refused(t *testing.T) {
	n := newNetwork(t)
	n.write(n.dir, "main.tf", head)
	n.must("init")
	for text, want := range map[string]string{
		"":                       "would replace the main text",
		admintest.Source:         "would replace the main text",
		"part: main\n":           "would replace the main text",
		"part: a b\n":            `name "a b"`,
		"part: cloud\nlease: [":  "text:2:",
		cloud + "    color: red": "text:7:",
		strings.ReplaceAll(cloud, "10.80.", "10.68."): "overlaps",
	} {
		n.refused(partResource(text), want)
	}
	n.wantText("cloud", "")
}

func TestPart_FeatureLevel(t *testing.T) {
	n := newNetworkAt(t, feature.Parts-1)
	n.write(n.dir, "main.tf", head)
	n.must("init")
	n.refused(partResource(cloud), "a part needs feature level 12", "dhcpctl cluster upgrade finalize")
	n.wantText("cloud", "")
}

// racedConfigs runs a function before the first ApplyConfig.
type racedConfigs struct {
	adminv1.ConfigServiceClient
	first func()
}

func (r racedConfigs) ApplyConfig(ctx context.Context, req *adminv1.ApplyConfigRequest, o ...grpc.CallOption,
) (*adminv1.ApplyConfigResponse, error) {
	r.first()
	return r.ConfigServiceClient.ApplyConfig(ctx, req, o...)
}

// If others are faster, a new main text does not prevent the first part, and their part is not overwritten.
func TestPart_CreateRace(t *testing.T) {
	theirs := strings.Replace(cloud, "2h", "5h", 1)
	for faster, want := range map[string]string{mainText(1): cloud, theirs: theirs} {
		n := newNetwork(t)
		c := &cluster{configs: racedConfigs{n.configs, sync.OnceFunc(func() {
			n.othersApply(&adminv1.ApplyConfigRequest{Source: faster})
		})}}
		_, err := c.createPart(t.Context(), partChange{name: "cloud", text: cloud, force: true})
		if (err == nil) != (want == cloud) {
			t.Errorf("after %q: got the error %v, want one only if the part exists", faster, err)
		}
		n.wantText("cloud", want)
	}
}

// formerConfigs ignores the part of GetConfig, like a node of a release without parts.
type formerConfigs struct{ adminv1.ConfigServiceClient }

func (f formerConfigs) GetConfig(ctx context.Context, _ *adminv1.GetConfigRequest, o ...grpc.CallOption,
) (*adminv1.GetConfigResponse, error) {
	return f.ConfigServiceClient.GetConfig(ctx, &adminv1.GetConfigRequest{}, o...)
}

func TestPart_FormerNode(t *testing.T) {
	c := &cluster{configs: formerConfigs{newNetwork(t).configs}}
	_, err := c.createPart(t.Context(), partChange{name: "cloud", text: cloud})
	wantIn(t, fmt.Sprint(err), "a release without parts")
}
