package reservations_test

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
)

func optionsOf(c admin.Cluster) admin.Options { return admin.Options{Cluster: c} }

// inventory is an HTTPS server on loopback whose answer a test replaces.
type inventory struct {
	*httptest.Server
	answer atomic.Pointer[http.HandlerFunc]
}

func newInventory(t *testing.T) *inventory {
	i := &inventory{}
	i.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*i.answer.Load())(w, r) }))
	i.Config.ErrorLog = log.New(io.Discard, "", 0)
	i.StartTLS()
	t.Cleanup(i.Close)
	return i
}

func (i *inventory) set(f http.HandlerFunc) { i.answer.Store(&f) }

func says(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status); fmt.Fprint(w, body) }
}

// saysRaw answers 200, followed by these bytes on the wire.
func saysRaw(answer string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			fmt.Fprint(conn, "HTTP/1.1 200 OK\r\n"+answer)
			_ = conn.Close()
		}
	}
}

// follow makes i the source a.
func (r *sourceRig) follow(i *inventory, token string) {
	r.t.Helper()
	r.configure(fmt.Sprintf("{name: a, url: %q}", i.URL))
	_, err := r.sources.PutSourceKey(admintest.Deadline(r.t), &adminv1.PutSourceKeyRequest{
		Name: "a", Authorization: token, Authority: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.Certificate().Raw}),
	})
	admintest.WantCode(r.t, err, codes.OK)
}

func (r *sourceRig) sync() error {
	_, err := r.sources.SyncSource(admintest.Deadline(r.t), &adminv1.SyncSourceRequest{Name: "a"})
	return err
}

func TestSource_BadAnswersChangeNothing(t *testing.T) {
	r, i, good := newSourceRig(t, ""), newInventory(t), tableOf("1=a 2=b")+"# end\n"
	r.follow(i, "")
	i.set(saysRaw("\r\n" + tableOf("1=a")))
	if err := r.sync(); !strings.Contains(fmt.Sprint(err), "the answer has no length") {
		t.Errorf("got %v for an answer that may be cut off", err)
	}
	less := tableOf("1=a") + "# end\n"
	for want, answer := range map[string]http.HandlerFunc{
		"403 Forbidden: set a token":   says(403, "secret"),
		"from node n1: ":               says(401, ""),
		"500 Internal":                 says(500, less),
		"206 Partial":                  says(206, less),
		"304 Not Modified":             says(304, ""),
		"redirects are not followed":   http.RedirectHandler("/secret", http.StatusFound).ServeHTTP,
		"a web page":                   says(200, "\n<html>secret\n"+less),
		"the text is not a table":      says(200, `{"secret": 1}`),
		"is not a table with headings": says(200, "10.67.0.1,02:67:00:00:01:0a\n# end\n"),
		"headings for the address":     says(200, "hardware,name\n02:67:00:00:01:0a,secret\n# end\n"),
		"a row such as":                says(200, ""),
		`its last row is not "# end"`:  says(200, tableOf("1=a")),
		"was cut off: see its log":     saysRaw("Content-Length: 999\r\n\r\n" + less),
	} {
		i.set(says(200, good))
		if admintest.WantCode(t, r.sync(), codes.OK); r.status().GetTrouble() != "" {
			t.Errorf("the trouble stays after a good answer: %v", r.status())
		}
		i.set(answer)
		err := r.sync()
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "secret") || !strings.Contains(r.status().GetTrouble(), want) {
			t.Errorf("got %v and %v, want %q", err, r.status(), want)
		}
		before := r.index()
		if _ = r.sync(); r.index() != before {
			t.Errorf("%s: the same trouble was written again", want)
		}
		r.want("a", "1=a 2=b")
	}
	const title = "WARNING Reservations do not follow source a"
	for c, want := range map[admin.Cluster]bool{r.Cluster: false, admintest.HourAgoCluster{Cluster: r.Cluster}: true} {
		if got, _ := admintest.AlarmRows(t, optionsOf(c)); strings.Contains(fmt.Sprint(got), title) != want {
			t.Errorf("got the alarms %q; want %q: %v", got, title, want)
		}
	}
}

func TestSource_LateJob(t *testing.T) {
	for every, want := range map[string]bool{"10m": true, "58m": false} {
		r := newSourceRig(t, "{name: a, every: "+every+"}")
		if got, _ := admintest.AlarmRows(t, optionsOf(admintest.HourAgoCluster{Cluster: r.Cluster})); strings.Contains(fmt.Sprint(got), "source a") != want {
			t.Errorf("every %s: got %q an hour after the last table", every, got)
		}
		r.must("a", "1=a")
		first := r.status().GetUpdateTime().AsTime()
		r.Advance(time.Minute)
		if r.must("a", "1=a"); !r.status().GetUpdateTime().AsTime().After(first) {
			t.Error("an unchanged table does not count as a delivery")
		}
	}
}

func TestSource_KeyAndETag(t *testing.T) {
	r, i, other := newSourceRig(t, ""), newInventory(t), newInventory(t)
	var header atomic.Value
	answer := func(w http.ResponseWriter, req *http.Request) {
		header.Store(req.Header.Get("Authorization") + req.Header.Get("If-None-Match"))
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, req, "", time.Time{}, strings.NewReader(tableOf("1=a")))
	}
	i.set(answer)
	other.set(answer)
	want := func(want string) {
		t.Helper()
		if admintest.WantCode(t, r.sync(), codes.OK); header.Load() != want {
			t.Errorf("the request had %q, want %q", header.Load(), want)
		}
		r.want("a", "1=a")
	}
	for token, sent := range map[string]string{"word": "Token word", "nbt_a.b": "Bearer nbt_a.b", "Basic YQ==": "Basic YQ=="} {
		r.follow(i, token)
		want(sent)
	}
	r.follow(i, "word")
	want("Token word")
	want(`Token word"1"`)
	r.must("", "2=b") // The same table may now have another result.
	want("Token word")
	r.follow(other, "")
	want("")
}

func TestSource_Roles(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	root, conn := adminv1.NewAccessServiceClient(r.conn), admintest.ConnectTLS(t, r.Cluster)
	admintest.AddAccount(t, root, "ada", adminv1.Role_ROLE_EDITOR)
	admintest.AddAccount(t, root, "bob", adminv1.Role_ROLE_OPERATOR)
	_, err := adminv1.NewConfigServiceClient(conn).ApplyConfig(admintest.Login(t, conn, "ada"), &adminv1.ApplyConfigRequest{Source: admintest.Source, Overwrite: true})
	admintest.WantCode(t, err, codes.PermissionDenied)
	_, err = adminv1.NewSourceServiceClient(conn).SyncSource(admintest.Login(t, conn, "bob"), &adminv1.SyncSourceRequest{Name: "a", Accept: "0"})
	admintest.WantCode(t, err, codes.PermissionDenied)
}

// BenchmarkSource_Unchanged measures the processor time for an unchanged table of 100,000 rows, if a node
// knows the table's digest and if it has to compare all rows. The time includes the inventory's.
func BenchmarkSource_Unchanged(b *testing.B) {
	c, table := admintest.Sample(b), machines(100_000, func(i int) int { return i })
	i := httptest.NewServer(says(200, table))
	defer i.Close()
	text := fmt.Sprintf("subnets: [{prefix: 10.64.0.0/12}]\nreservation-sources: [{name: a, url: %q}]\n", i.URL)
	conf, err := admintest.Parse(text)
	if err != nil {
		b.Fatal(err)
	}
	c.Configure(conf, text)
	client := adminv1.NewSourceServiceClient(admintest.Connect(b, c))
	sync := func(b *testing.B, req *adminv1.SyncSourceRequest) *adminv1.ImportReservationsResponse {
		resp, err := client.SyncSource(b.Context(), req, grpc.MaxCallRecvMsgSize(64<<20))
		if err != nil {
			b.Fatal(err)
		}
		return resp.GetResult()
	}
	sync(b, &adminv1.SyncSourceRequest{Name: "a"})
	spent := func() float64 {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
	}
	for name, compare := range map[string]bool{"known": false, "compared": true} {
		b.Run(name, func(b *testing.B) {
			began, index := spent(), c.Status().AppliedIndex
			for b.Loop() {
				if n := sync(b, &adminv1.SyncSourceRequest{Name: "a", ValidateOnly: compare}).GetUnchanged(); n != 100_000 {
					b.Fatalf("%d rows are unchanged", n)
				}
			}
			b.ReportMetric((spent()-began)/float64(b.N), "cpu-s/op")
			b.ReportMetric(float64(c.Status().AppliedIndex-index), "entries")
		})
	}
}

func TestSource_AnotherURLKeepsTheCount(t *testing.T) {
	r, old, failing := newSourceRig(t, ""), newInventory(t), newInventory(t)
	r.follow(old, "")
	old.set(says(200, tableOf("1=a 2=b")))
	admintest.WantCode(t, r.sync(), codes.OK)

	r.follow(failing, "")
	failing.set(says(500, ""))
	if err := r.sync(); err == nil {
		t.Fatal("got no error from the failing inventory")
	}
	r.want("a", "1=a 2=b")
	if got := r.status().GetReservations(); got != 2 {
		t.Errorf("got a count of %d reservations, want 2", got)
	}
}
