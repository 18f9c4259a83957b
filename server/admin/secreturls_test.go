package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// receiverSite applies two revisions with secret paths, and returns the site and the text of the second.
func receiverSite(t *testing.T) (a *accountSite, text string) {
	a = newAccountSite(t)
	root := adminv1.NewConfigServiceClient(admintest.Connect(t, a.cluster))
	for _, secret := range []string{"hush1", "hush2"} {
		text = fmt.Sprintf(`subnets:
  - prefix: 10.67.0.0/16 # the office
event-receivers:
  - name: ipam
    url: https://[2001:db8::7]:8443/in/%[1]s-a # a comment
  - {name: chat, url: "https://[2001:db8::7]:8443?a=1\u0026b=%[1]s-b", format: text}
reservation-sources:
  - {name: ipam, url: "https://[2001:db8::7]:8443/d/%[1]s-c/pub?output=csv", start-paused: true}
`, secret)
		_, err := root.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: text, Overwrite: true})
		a.must(err)
	}
	return a, text
}

// reads returns the answers of the calls that show a part of the configuration.
func (c credential) reads(a *accountSite) map[string]string {
	answers := map[string]string{}
	note := func(name string) func(any, error) {
		return func(m any, err error) {
			a.must(err)
			answers[name] = fmt.Sprint(m)
		}
	}
	conf := adminv1.NewConfigServiceClient(c.conn)
	const other = "subnets: [{prefix: 10.67.0.0/16}]\nevent-receivers: [{name: ipam, url: 'https://example.org/x'}]"
	note("text")(conf.GetConfig(c.ctx(), &adminv1.GetConfigRequest{}))
	note("old text")(conf.GetConfig(c.ctx(), &adminv1.GetConfigRequest{Revision: 2}))
	note("history")(conf.ListRevisions(c.ctx(), &adminv1.ListRevisionsRequest{Changes: true}))
	note("diff")(conf.DiffConfig(c.ctx(), &adminv1.DiffConfigRequest{Source: other, ChangesOnly: true}))
	note("rollback")(conf.DiffConfig(c.ctx(), &adminv1.DiffConfigRequest{RollbackRevision: 2, ChangesOnly: true}))
	note("receivers")(adminv1.NewEventServiceClient(c.conn).ListReceivers(c.ctx(), &adminv1.ListReceiversRequest{}))
	note("sources")(adminv1.NewSourceServiceClient(c.conn).ListSources(c.ctx(), &adminv1.ListSourcesRequest{}))
	note("audit")(adminv1.NewAccessServiceClient(c.conn).ListAudit(c.ctx(), &adminv1.ListAuditRequest{}))
	note("subnet")(adminv1.NewSubnetServiceClient(c.conn).DraftSubnet(c.ctx(), &adminv1.DraftSubnetRequest{Prefix: "10.68.0.0/24"}))
	note("block")(adminv1.NewDeviceServiceClient(c.conn).DraftDeviceBlock(c.ctx(),
		&adminv1.DraftDeviceBlockRequest{Device: "02:67:00:00:09:09"}))
	return answers
}

func TestSecretURLs_OnlyForEditors(t *testing.T) {
	a, _ := receiverSite(t)
	check := func(c credential, whole string) {
		for name, answer := range c.reads(a) {
			want := strings.Contains(whole, name)
			if strings.Contains(answer, "hush") != want || !strings.Contains(answer, "[2001:db8::7]:8443") {
				t.Errorf("%s, %s: got %s, want the host, and the path: %t", c.name, name, answer, want)
			}
		}
	}
	editor := a.token("editor", adminv1.Role_ROLE_EDITOR)
	check(editor, "old text, receivers, sources, subnet, block")
	check(a.token("operator", adminv1.Role_ROLE_OPERATOR), "")
	a.update(&adminv1.Account{Name: "ada", Role: administrator, Subnets: []string{"10.67.0.0/16"}})
	check(editor, "")
}

func TestApplyConfig_HiddenPaths(t *testing.T) {
	a, text := receiverSite(t)
	viewer, admin := a.token("viewer", adminv1.Role_ROLE_VIEWER), a.token("admin", administrator)
	conf := adminv1.NewConfigServiceClient(viewer.conn)
	shown, err := conf.GetConfig(viewer.ctx(), &adminv1.GetConfigRequest{})
	a.must(err)
	hidden := shown.GetRevision().GetSource()
	diff, err := conf.DiffConfig(viewer.ctx(), &adminv1.DiffConfigRequest{Source: hidden})
	if err != nil || len(diff.GetChanges()) > 0 {
		t.Errorf("diff of the viewer's text: got %v, %v, want no changes", diff, err)
	}
	for _, edit := range [][2]string{{"name: ipam", "name: cmdb"}, {"::7]", "::8]"}, {"(secret)", "(secret)/v2"}} {
		source := strings.Replace(hidden, edit[0], edit[1], 1)
		_, err = conf.DiffConfig(viewer.ctx(), &adminv1.DiffConfigRequest{Source: source})
		admintest.WantCode(t, err, codes.InvalidArgument)
		_, err = conf.ApplyConfig(admin.ctx(), &adminv1.ApplyConfigRequest{Source: source})
		admintest.WantCode(t, err, codes.InvalidArgument)
	}
	_, err = conf.ApplyConfig(admin.ctx(), &adminv1.ApplyConfigRequest{Source: hidden + "lease: 2h\n"})
	a.must(err)
	shown, err = conf.GetConfig(admin.ctx(), &adminv1.GetConfigRequest{})
	a.must(err)
	const url = "https://[2001:db8::7]:8443/in/hush2-a"
	want := strings.NewReplacer(url, `"`+url+`"`, `\u0026`, "&").Replace(text) + "lease: 2h\n"
	if got := shown.GetRevision().GetSource(); !strings.HasSuffix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	list, err := adminv1.NewEventServiceClient(admin.conn).ListReceivers(admin.ctx(), &adminv1.ListReceiversRequest{})
	if got := fmt.Sprint(list); err != nil || strings.Count(got, "hush2") != 2 {
		t.Errorf("got %s, %v, want both stored URLs", got, err)
	}
}

func TestSecretURLs_InComments(t *testing.T) {
	a := newAccountSite(t)
	const text = `# - {name: off, url: "https://bot:hush@example.org:8443/hush"}
subnets: [{prefix: 10.67.0.0/16}] # see http://example.org?hush.
boot-scripts:
  a.ipxe: | # from http://example.org/hush
    #!ipxe
    # http://example.org/kept
# ftp://example.org/hush
`
	root := adminv1.NewConfigServiceClient(admintest.Connect(t, a.cluster))
	_, err := root.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: text, Overwrite: true})
	a.must(err)
	for role, want := range map[adminv1.Role]int{adminv1.Role_ROLE_VIEWER: 0, adminv1.Role_ROLE_EDITOR: 5} {
		c := a.token(role.String(), role)
		shown, err := adminv1.NewConfigServiceClient(c.conn).GetConfig(c.ctx(), &adminv1.GetConfigRequest{})
		a.must(err)
		got := fmt.Sprint(shown)
		if strings.Count(got, "hush") != want || !strings.Contains(got, "/kept") || !strings.Contains(got, ":8443/") {
			t.Errorf("%v: got %s, want %d secrets, the hosts and the whole script", role, got, want)
		}
	}
}

func TestSecretURLs_InTheCommentOfARevision(t *testing.T) {
	a := newAccountSite(t)
	const comment = "moved to https://bot:hush@example.org:8443/hush."
	root := admintest.Connect(t, a.cluster)
	_, before := admintest.WatchEvents(t, root, &adminv1.WatchEventsRequest{})
	_, err := adminv1.NewConfigServiceClient(root).ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{
		Source: "subnets: [{prefix: 10.67.0.0/16}]", Comment: comment, Overwrite: true,
	})
	a.must(err)
	_, err = adminv1.NewReservationServiceClient(root).CreateReservation(admintest.Deadline(t),
		&adminv1.CreateReservationRequest{Comment: comment, Reservation: &adminv1.Reservation{
			Subnet: "10.67.0.0/16", Address: "10.67.9.9", Hardware: []string{"02:67:00:00:09:08"},
		}})
	a.must(err)
	for role, whole := range map[adminv1.Role]string{
		adminv1.Role_ROLE_OPERATOR: "",
		adminv1.Role_ROLE_EDITOR:   "old text, history, event",
	} {
		c := a.token(role.String(), role)
		answers := c.reads(a)
		stream, err := adminv1.NewEventServiceClient(c.conn).WatchEvents(c.ctx(), &adminv1.WatchEventsRequest{
			After: before, Kinds: []adminv1.EventKind{adminv1.EventKind_EVENT_KIND_CONFIG},
		})
		a.must(err)
		for !strings.Contains(answers["event"], "moved") {
			event, err := stream.Recv()
			a.must(err)
			answers["event"] = fmt.Sprint(event)
		}
		for _, name := range []string{"text", "old text", "history", "audit", "event"} {
			got, want := answers[name], strings.Contains(whole, name)
			if strings.Contains(got, "hush") != want || !strings.Contains(got, "example.org:8443/") {
				t.Errorf("%v, %s: got %s, want the host, and the path: %t", role, name, got, want)
			}
		}
	}
}
