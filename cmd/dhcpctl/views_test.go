//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/diag/coverage"
	"port67/server/metrics"
	"port67/storage"
)

// views are the ways in which a node shows its problems.
type views struct {
	t      *testing.T
	node   *admin.Server
	socket string
}

func (c *troubled) views() *views {
	c.options.Cluster, c.options.Socket = c, filepath.Join(c.t.TempDir(), "s")
	v := &views{c.t, admintest.Serve(c.t, c.answers.Fill(c.options)), c.options.Socket}
	if c.token != "" {
		v.callWith(c.token)
	}
	return v
}

func (v *views) callWith(token string) {
	conn, err := grpc.NewClient("unix:"+v.socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		v.t.Fatal(err)
	}
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(v.t.Context(), "authorization", "Bearer "+token)
	if _, err := adminv1.NewAccessServiceClient(conn).WhoAmI(ctx, &adminv1.WhoAmIRequest{}); err != nil {
		v.t.Fatal(err)
	}
}

// run runs dhcpctl without an examination of this machine, and returns its output and its exit code.
func (v *views) run(args ...string) (string, int) {
	var out strings.Builder
	env := map[string]string{"DHCPCTL_SOCKET": v.socket}
	code := run(args, invocation.Terminal{
		In: strings.NewReader(""), Out: &out, Err: v.t.Output(), Getenv: func(k string) string { return env[k] }, NotLinux: true,
	})
	return out.String(), code
}

type listedAlarm struct{ Kind, Subject, Title, Details, Remedy, Page, Cause, Severity string }

// list returns the alarms, with the word that the views must show as the severity.
func (v *views) list() (all []listedAlarm) {
	out, _ := v.run("alarm", "list", "-o", "json")
	var list struct {
		Alarms []struct {
			listedAlarm
			Mute any
		}
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		v.t.Fatal(err, out)
	}
	for _, a := range list.Alarms {
		if a.Severity = strings.ToLower(strings.TrimPrefix(a.Severity, "ALARM_SEVERITY_")); a.Mute != nil {
			a.Severity = "muted"
		}
		all = append(all, a.listedAlarm)
	}
	return all
}

// await returns the alarm of a kind, which may need some seconds to begin.
func (v *views) await(kind string) listedAlarm {
	v.t.Helper()
	for end := time.Now().Add(20 * time.Second); ; <-time.After(200 * time.Millisecond) {
		all := v.list()
		if at := slices.IndexFunc(all, func(a listedAlarm) bool { return a.Kind == kind }); at >= 0 {
			return all[at]
		} else if time.Now().After(end) {
			v.t.Fatalf("got %+v, want an alarm of the kind %s", all, kind)
		}
	}
}

// agree checks that every view shows every alarm with its severity, and has the verdict of the worst.
func (v *views) agree() {
	v.t.Helper()
	all, worst := v.list(), 0
	if len(all) == 0 {
		v.t.Fatal("there is no alarm")
	}
	for _, a := range all {
		worst = max(worst, map[string]int{"warning": 1, "critical": 2}[a.Severity])
	}
	verdict := []string{"OK", "WARNING", "CRITICAL"}[worst]
	status, _ := v.run("status", "-o", "wide")
	cluster, _ := v.run("cluster", "status", "-o", "wide")
	doctor, doctorCode := v.run("doctor")
	check, checkCode := v.run("check", "cluster")
	_, poolsCode := v.run("check", "pools", "--warning", "100", "--critical", "100")
	events, _ := v.run("events", "--kind", "alarm", "--count", fmt.Sprint(len(all)), "-o", "json")
	foreign := func() []server.ForeignServer { // as in overheard
		return []server.ForeignServer{{Addr: netip.MustParseAddr("192.168.1.1"), Interface: "eth0"}}
	}
	scraped := httptest.NewRecorder()
	metrics.New(metrics.Options{Node: "n1", Problems: v.node.Alarms, Foreign: foreign}).Handler().ServeHTTP(scraped,
		httptest.NewRequestWithContext(v.t.Context(), http.MethodGet, "/metrics", http.NoBody))
	if !strings.HasPrefix(status, verdict+": ") || !strings.HasPrefix(check, "DHCP "+verdict) || checkCode != worst ||
		doctorCode != worst/2 {
		v.t.Errorf("want the verdict %s, but doctor exits with %d, and check with %d:\n%s%s", verdict, doctorCode, checkCode, check, status)
	}
	for _, a := range all {
		figures := regexp.MustCompile(`\d+`) // They change between the calls.
		details := figures.ReplaceAllString(regexp.QuoteMeta(a.Details), `\d+`)
		metric := fmt.Sprintf(`muted="false",severity="%s"`, a.Severity)
		if a.Severity == "muted" {
			metric = `muted="true"`
		}
		for _, view := range [][3]string{
			{"status", status, `(?m)^` + a.Severity + ` +` + regexp.QuoteMeta(a.Title)},
			{"cluster status", cluster, `(?m)^problem +` + details + ` \(` + a.Severity + `\)`},
			{"doctor", doctor, `(?m)^` + strings.Replace(a.Severity, "critical", "problem", 1) + ` .* ` + details},
			{"events", events, `"kind": ?"` + a.Kind + `"`},
			{"metrics", scraped.Body.String(), `port67_problems\{kind="` + a.Kind + `",` + metric},
		} {
			if !regexp.MustCompile(view[2]).MatchString(view[1]) {
				v.t.Errorf("%s lacks %s:\n%s", view[0], view[2], view[1])
			}
		}
		// The metrics find the interface through the subject of the alarm.
		name := regexp.MustCompile(`^node n1 (?:does not serve clients|sees replies from .*) on (\w+):`).FindStringSubmatch(a.Details)
		if name != nil && a.Severity != "muted" && !strings.Contains(scraped.Body.String(), `details{interface="`+name[1]+`"`) {
			v.t.Errorf("the metrics lack the interface %s of %s:\n%s", name[1], a.Kind, scraped.Body)
		}
		told := v.node.EventSource().Alarm(a.Subject)
		if severityWord(told) != a.Severity || told.GetKind() != a.Kind {
			v.t.Errorf("receivers get %v, want %+v", told, a)
		}
		if told.GetArea() == "pools" && poolsCode < int(levelOf(told.GetSeverity())) && a.Severity != "muted" {
			v.t.Errorf("check pools exits with %d beside %+v", poolsCode, a)
		}
	}
}

// Each kind of alarm is raised by its cause, and all views agree about it, before and after it is muted.
func TestViews_AgreeOnEveryKind(t *testing.T) { agreeOnEveryKind(t, admintest.Sample) }

func agreeOnEveryKind(t *testing.T, site func(testing.TB) *admintest.Cluster) {
	page, err := os.ReadFile("../../docs/alarms.md") // A test of package alarms compares it with the table.
	if err != nil {
		t.Fatal(err)
	}
	severities := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| [^|]+ \\| (critical|warning|notice)[a-z ]* \\| `(\\w+)` \\|").FindAllStringSubmatch(string(page), -1) {
		severities[row[2]] = row[1]
	}
	if got, want := slices.Sorted(maps.Keys(causes())), slices.Sorted(maps.Keys(severities)); !slices.Equal(got, want) {
		t.Fatalf("there are causes for %q, want %q", got, want)
	}
	for kind, cause := range causes() {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := troubledFrom(t, site)
			cause(c)
			v := c.views()
			a := v.await(kind)
			if a.Severity != severities[kind] || a.Remedy == "" || a.Page == "" || a.Details == "" {
				t.Errorf("got %+v, want the severity %s, a remedy, a page and details", a, severities[kind])
			}
			v.agree()
			if out, code := v.run("alarm", "mute", a.Subject, "--for", "1h", "--reason", "known"); code != 0 {
				t.Fatal(out)
			}
			if a = v.await(kind); a.Severity != "muted" {
				t.Errorf("after the mute: got %+v", a)
			}
			v.agree()
		})
	}
}

func TestViews_OfAHealthyCluster(t *testing.T) {
	got, code := newTroubled(t).views().run("status")
	const want = `OK: no problem is known

nodes     3 of 3 running; leader: n1; answered by n1
survives  can lose 1 more node
devices   2 with an address; 0 waiting for one
`
	if got != want || code != 0 {
		t.Errorf("exit code %d:\n%swant:\n%s", code, got, want)
	}
}

func TestViews_CountDevicesAndNotLeases(t *testing.T) {
	c := newTroubled(t)
	laptop := admintest.Client(5, "laptop")
	if r := c.Apply(admintest.Bind(laptop, "10.68.0.0/24", "10.68.0.12"))[0]; r.Refusal != storage.Granted {
		t.Fatal(r)
	}
	if got, _ := c.views().run("status"); !strings.Contains(got, " 2 with an address") {
		t.Errorf("two devices have three leases, but the status says:\n%s", got)
	}
}

// Missing evidence needs no action, so only -o wide shows it.
func TestViews_EvidenceIsADetail(t *testing.T) {
	v := newTroubled(t).views()
	for _, tt := range []struct{ command, detail string }{
		{"status", "no new client has got an address yet"},
		{"status", "n1, n2 or n3: clients notice nothing"},
		{"check cluster", "no new client has got an address yet"},
	} {
		brief, _ := v.run(strings.Fields(tt.command)...)
		wide, _ := v.run(strings.Fields(tt.command + " -o wide")...)
		if strings.Contains(brief, tt.detail) || !strings.Contains(wide, tt.detail) {
			t.Errorf("%s: got\n%sand with -o wide\n%swant %q only with -o wide", tt.command, brief, wide, tt.detail)
		}
	}
}

// The views show a kind of a later release with the severity that its node has given it.
func TestViews_OfAnUnknownKind(t *testing.T) {
	for _, severity := range []adminv1.AlarmSeverity{adminv1.AlarmSeverity_ALARM_SEVERITY_NOTICE, warning, critical} {
		c := newTroubled(t)
		reported(alarms.NodeReport{Alarms: map[string]string{"fan": "it stands"}, Details: []*adminv1.Alarm{{
			Subject: "fan", Text: "it stands", Kind: "fan_failed", Title: "A fan has failed", Severity: severity, Area: "hardware",
		}}})(c)
		v := c.views()
		if a := v.await("fan_failed"); a.Severity != enumWord(severity, "ALARM_SEVERITY_") {
			t.Errorf("got %+v, want %v", a, severity)
		}
		v.agree()
	}
}

// A cause stands above its consequences, and replaces the guess that offers are lost.
func TestViews_CausesComeFirst(t *testing.T) {
	for name, tt := range map[string]struct {
		causes []string
		want   string
	}{
		"full disks":     {[]string{"offers_lost", "disks_full"}, "disks_full"},
		"a lost quorum":  {[]string{"offers_lost", "quorum_lost"}, "quorum_lost node_not_responding node_not_responding"},
		"a stopped node": {[]string{"node_not_responding", "boot_files_missing"}, "node_not_responding no_margin<node n3 boot_files_missing"},
	} {
		c := newTroubled(t)
		for _, kind := range tt.causes {
			causes()[kind](c)
		}
		var got []string
		for _, a := range c.views().list() {
			got = append(got, strings.TrimSuffix(a.Kind+"<"+a.Cause, "<"))
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %q, want %s", name, got, tt.want)
		}
	}
}

// Declined addresses stay booked after their quarantine. The command says so, and names the command that frees them.
func TestClearDeclined_Force(t *testing.T) {
	c := newTroubled(t)
	causes()["pool_declined"](c)
	v := c.views()
	out, _ := v.run("lease", "clear-declined", "--all", "--yes")
	_, advice, _ := strings.Cut(out, "free them now: dhcpctl ")
	if strings.Contains(out, "back in service") || !strings.Contains(out, "declined: 11, free for other clients") || advice == "" {
		t.Fatalf("got %s, want the number and the end of the bookings, and a command", out)
	}
	v.await("pool_declined")
	next := admintest.Bind(admintest.Client(200, ""), "10.67.0.0/16", "10.67.1.50")
	force := append(strings.Fields(advice), "--yes")

	silent := *c
	causes()["node_not_responding"](&silent)
	if _, code := silent.views().run(force...); code != invocation.ExitRefused || c.Apply(next)[0].Refusal == storage.Granted {
		t.Errorf("while a node is not responding: exit code %d, want a refusal that frees nothing", code)
	}
	if out, code := v.run(force...); code != 0 || !strings.HasPrefix(out, "back in service: 10.67.1.7, 10.67.1.50") {
		t.Errorf("exit code %d: %s", code, out)
	}
	c.must(next)
	if r := c.Apply(admintest.Bind(admintest.Client(201, ""), "10.67.0.0/16", "10.67.1.6"))[0]; r.Refusal == storage.Granted {
		t.Error("an address that was only released has lost its booking")
	}
}

// A bug in a source of alarms stops neither the node nor the list, and the list is not green.
func TestViews_OfAPanic(t *testing.T) {
	c := newTroubled(t)
	c.answers.Foreign = func() []server.ForeignServer { panic("a bug") }
	v := c.views()
	v.node.NodeReport()
	if out, code := v.run("check", "cluster"); code != int(levelWarning) || !strings.Contains(out, "report this bug") {
		t.Errorf("exit code %d: %s", code, out)
	}
}

// A node that only relay agents reach has no subnet on its interface, and that is no problem.
func TestViews_OfANodeBehindRelayAgents(t *testing.T) {
	c := newTroubled(t)
	c.configure("subnets: [{prefix: 10.68.0.0/24}]")
	c.answers.Explainer = c.Explainer()
	if got := c.views().list(); len(got) > 0 {
		t.Errorf("got %+v, want no alarm", got)
	}
}

func TestViews_AGuessHidesNoFact(t *testing.T) {
	c := newTroubled(t)
	causes()["devices_stuck"](c)
	causes()["link_at_risk"](c)
	if got, _ := c.views().run("alarm", "list"); !strings.Contains(got, "Too few nodes serve") {
		t.Errorf("got\n%swant the alarm link_at_risk", got)
	}
}

func TestViews_ADesertedLinkNeedsVictims(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(*coverage.Source)
		want  string
	}{
		"the route to a silent agent is gone": {func(s *coverage.Source) { s.Unrouted = true }, "warning"},
		"rp_filter drops its messages": {func(s *coverage.Source) {
			s.Unrouted = true
			s.Results.Doubted = s.Last + 1
		}, "critical"},
		"firewalls drop a scanner": {func(s *coverage.Source) { s.Measured, s.NoLease = true, true }, "warning"},
		"firewalls drop an agent":  {func(s *coverage.Source) { s.Measured = true }, "critical"},
	} {
		c := newTroubled(t)
		if tt.want == "critical" { // The guess must not hide the fact.
			causes()["offers_lost"](c)
		}
		measured(func(s *coverage.Source, _ int) {
			s.Fault = name
			tt.fault(s)
		})(c)
		if got := c.views().await("link_deserted").Severity; got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
