package reservations_test

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/admin/reservations"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/test/bulk"
)

// The advice for an ambiguous table works word for word, and the status says what became of the columns.
func TestSource_NamedColumns(t *testing.T) {
	r, i := newSourceRig(t, ""), newInventory(t)
	r.follow(i, "")
	i.set(says(200, "bmc_ip,bmc_mac,host_ip,host_mac,bmc_password\n# racks\n"+
		"10.67.2.1,02:67:00:00:01:0a,10.67.2.2,02:67:00:00:01:0b,word\n"))
	admintest.WantCode(t, r.sync(), codes.FailedPrecondition)
	r.want("a", "")
	r.configure(fmt.Sprintf("{name: a, url: %q, %s}", i.URL,
		regexp.MustCompile(`columns: \[.*\]`).FindString(r.status().GetTrouble())))
	admintest.WantCode(t, r.sync(), codes.OK)
	r.want("a", "1=a 2=b")
	const want = "columns: bmc_ip → bmc.address, bmc_mac → bmc.hardware, host_ip → address, host_mac → hardware\n" +
		"columns that are left out as secrets, unless you name them: bmc_password\n" +
		"1 row was skipped, because it begins with #: row 2"
	if s := r.status(); strings.Join(s.GetRemarks(), "\n") != want || len(s.GetProblems()) > 0 {
		t.Errorf("got %v, want the remarks\n%s", s, want)
	}
}

func TestSource_StartPaused(t *testing.T) {
	r := newSourceRig(t, "{name: a, start-paused: on}")
	if _, err := r.deliver("a", tableOf("1=a"), ""); !strings.Contains(fmt.Sprint(err), "source resume a") {
		t.Errorf("got %v for the first table", err)
	}
	_, err := r.sources.PauseSource(admintest.Deadline(t), &adminv1.PauseSourceRequest{Name: "a", Resume: true})
	admintest.WantCode(t, err, codes.OK)
	r.configure("{name: a, start-paused: on, max-removals: 5}")
	r.must("a", "1=a")
	r.want("a", "1=a")
}

func TestSource_NoRowReservesARouter(t *testing.T) {
	// At this level, the log accepts a router with a reserved address.
	older := admintest.SampleAt(t, feature.Together-1)
	r := sourceRigOf(t, older, "")
	const text = `reservation-sources: [{name: a}]
subnets:
  - prefix: 10.67.0.0/16
    relays: [10.67.2.2]
    options: {routers: [10.67.2.1]}
    pools: [{range: 10.67.1.0-10.67.1.9, options: {routers: [10.67.2.3]}}]
`
	c, err := admintest.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	r.Configure(c, text)
	for _, source := range []string{"", "a"} {
		got := r.must(source, "1=a 2=b 3=c 4=d")
		if strings.Count(rowsOf(got), "is a router or relay agent") != 3 {
			t.Errorf("source %q: got\n%s", source, rowsOf(got))
		}
		r.want(source, "4=d")
	}
	later := strings.Replace(text, "10.67.2.1", "10.67.2.4", 1)
	if c, err = admintest.Parse(later); err != nil {
		t.Fatal(err)
	}
	r.Configure(c, later)
	if got := fmt.Sprint(reservations.Findings(r.Read)); !strings.Contains(got, "10.67.2.4") {
		t.Errorf("got %s for a router whose address was reserved before", got)
	}
}

func TestSource_WaitingDevices(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	r.must("a", "1=a 2=b")
	for address, last := range map[string]byte{"10.67.2.1": 0x0a, "10.67.2.2": 0x0b} {
		card := []byte{0x02, 0x67, 0, 0, 1, last}
		if result := r.Apply(storage.Bind{
			Client: storage.Client{Key: lease.HardwareKey(1, card), HType: 1, CHAddr: string(card)},
			Link:   "10.67.0.0/16", Addr: netip.MustParseAddr(address), Mode: storage.Selecting,
		}); result[0].Refusal != storage.Granted {
			t.Fatal(result)
		}
	}
	applied := r.must("a", "1=a 2=c")
	resp, err := r.sources.ListSources(admintest.Deadline(t), &adminv1.ListSourcesRequest{Name: "a"})
	admintest.WantCode(t, err, codes.OK)
	want := regexp.MustCompile(`^the device cannot .* 10.67.2.2 until 2\d+-.* booked for 02:67:00:00:01:0b.*--old-device-gone.*$`)
	for _, got := range [][]string{applied.GetRemarks(), resp.GetSources()[0].GetWaitingDevices()} {
		if !want.MatchString(strings.Join(got, "\n")) {
			t.Errorf("got %q, want %v", got, want)
		}
	}
}

func TestSource_PartsAndReasons(t *testing.T) {
	r, i := newSourceRig(t, ""), newInventory(t)
	r.follow(i, "")
	with := func(name, value string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(name, value)
			fmt.Fprint(w, tableOf("1=a")+"# end\n")
		}
	}
	for _, c := range []struct {
		want   string
		answer http.HandlerFunc
	}{
		{"only the first page", with("Link", `</t?page=9>; rel="last", </t?page=2>; rel="next"`)},
		{"only the first page", with("Content-Range", "items 0-0/7")},
		{"only the first page", with("X-Total-Count", "7")},
		{"export=port67", says(200, `{"count":7,"next":"/t?offset=1","results":[]}`)},
		{`it says "tag: Select a valid choice.`, says(400, `{"tag": ["Select a valid choice.\u001b"]}`)},
		{"400 Bad Request: check url", says(400, "<p>secret")},
	} {
		i.set(c.answer)
		if err := r.sync(); !strings.Contains(fmt.Sprint(err), c.want) || strings.Contains(fmt.Sprint(err), "\x1b") {
			t.Errorf("got %v, want %s", err, c.want)
		}
		r.want("a", "")
	}
}

// After a node has ended in a large table, no node reads a large table of that source until it is resumed.
func TestSource_UnfinishedTable(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	large := tableOf("1=a") + strings.Repeat("# filler\n", 40_000)
	r.Apply(storage.NoteSource{
		Name: "a", Failed: true, Status: storage.SourceStatus{Trouble: alarms.Unfinished("n2", 1<<20)},
	})
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	_, err := r.records.ImportReservations(ctx, &adminv1.ImportReservationsRequest{Source: "a", Table: []byte(large)})
	if _, wrong := r.deliver("a", "<html>", ""); err == nil || wrong == nil ||
		!strings.Contains(r.status().GetRemedy(), "dhcpctl source resume a") {
		t.Errorf("got %v, %v and %v", err, wrong, r.status())
	}
	r.want("a", "")
	_, err = r.sources.PauseSource(admintest.Deadline(t), &adminv1.PauseSourceRequest{Name: "a", Resume: true})
	admintest.WantCode(t, err, codes.OK)
	for _, table := range []string{large, "x\n" + large[30:], large + "\n"} {
		if _, _ = r.deliver("a", table, ""); alarms.IsUnfinished(r.status().GetTrouble()) {
			t.Errorf("the note stays: %v", r.status())
		}
	}
	r.want("a", "1=a")
}

// A chain of moves whose end is blocked is refused in a few rounds, and not in one round per row.
func TestSource_BlockedChain(t *testing.T) {
	bulk.Postpone(t)
	const n = 3000
	r := newSourceRig(t, "{name: a, max-removals: 100000}")
	table := func(shift int) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, "10.67.%d.%d,02:67:00:01:%02x:%02x\n", 100+(i+shift)/200, 1+(i+shift)%200, i>>8, i&255)
		}
		return "address,hardware\n" + b.String()
	}
	r.must("", fmt.Sprintf("10.67.%d.1,02:67:00:00:01:0a", 100+n/200))
	for shift, want := range []int32{0, n} {
		if got, err := r.deliver("a", table(shift), ""); err != nil || got.GetRefused() != want {
			t.Fatalf("shifted by %d: got %v and %d refused rows, want %d", shift, err, got.GetRefused(), want)
		}
	}
}

// Labels that an earlier release has stored stay usable, and doctor names the secrets among them.
func TestReservations_StoredLabels(t *testing.T) {
	r := newSourceRig(t, "")
	for i := range byte(6) {
		r.Apply(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: reservation.Record{
			Subnet: netip.MustParsePrefix("10.67.0.0/16"), Address: netip.AddrFrom4([4]byte{10, 67, 2, 1 + i}),
			Hardware: [][]byte{{2, 0x67, 0, 0, 1, 1 + i}},
			Labels:   []reservation.Label{{Key: "bmc_password", Value: strings.Repeat("x", 100<<10)}},
		}}}})
	}
	if got, err := r.deliver("", "address,note\n10.67.2.1,kept\n", ""); err != nil || got.GetChanged() != 1 {
		t.Errorf("a record with a long label cannot be changed: %v, %.300v", err, got)
	}
	_, err := r.records.CreateReservation(admintest.Deadline(t), &adminv1.CreateReservationRequest{
		Reservation: &adminv1.Reservation{
			Address: "10.67.2.9", Hardware: []string{"02:67:00:00:01:09"}, Labels: map[string]string{"a": "\x1b[2J"},
		},
	})
	if !strings.Contains(fmt.Sprint(err), "control character") {
		t.Errorf("got %v for a label with an escape sequence", err)
	}
	if got := fmt.Sprint(reservations.Findings(r.Read)); !strings.Contains(got, "that have it: 6") {
		t.Errorf("got %s", got)
	}
}

func TestSource_RemovesASecretWithoutPrintingIt(t *testing.T) {
	r := newSourceRig(t, "{name: a, max-removals: 0}")
	const row = "bmc_password\n10.67.2.1,02:67:00:00:01:0a,word\n"
	_, err := r.deliver("a", "address,hardware,label:"+row, "")
	admintest.WantCode(t, err, codes.OK)
	got, err := r.deliver("a", "address,hardware,"+row, "")
	if err != nil || got.GetChanged() != 1 || strings.Contains(got.String(), "=word") {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestReservations_PasswordInAURL(t *testing.T) {
	r := newSourceRig(t, "")
	const row = "bmc_url\n10.67.2.1,02:67:00:00:01:0a,ipmi://root:word@bmc1\n"
	_, err := r.deliver("", "address,hardware,label:"+row, "")
	if got := fmt.Sprint(reservations.Findings(r.Read)); err != nil || !strings.Contains(got, "bmc_url") {
		t.Errorf("got %v and %s, want a finding about the stored label", err, got)
	}
	got, err := r.deliver("", "address,hardware,"+row, "")
	if err != nil || got.GetChanged() != 1 || strings.Contains(got.String(), ":word") {
		t.Errorf("got %v, %v, want one change, without the password", got, err)
	}
	if got := reservations.Findings(r.Read); len(got) > 0 {
		t.Errorf("afterwards: got %v", got)
	}
}

// A heading gets the spelling of the configuration's label, unless records have the heading's spelling.
func TestSource_SpellingOfLabels(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	const table = "address,hardware,Image,Role,Root_PW\n10.67.2.1,02:67:00:00:01:0a,base,web,hash\n"
	if _, err := r.deliver("a", strings.Replace(table, "Image", "x", 1), ""); err != nil {
		t.Fatal(err)
	}
	r.configure(`{name: a}]
boot-scripts: {s: "{{label.image}} {{label.role}} {{label.root_pw}}"}
#`)
	got, err := r.deliver("a", table, "")
	if err != nil {
		t.Fatal(err)
	}
	if labels := fmt.Sprint(got.GetRows()[0].GetReservation().GetLabels()); labels != "map[Role:web image:base root_pw:hash]" {
		t.Errorf("got %s", labels)
	}
}
