package reservations_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/test/bulk"
)

// sourceRig is the sample cluster with reservation sources.
type sourceRig struct {
	*admintest.Cluster
	t       *testing.T
	conn    *grpc.ClientConn
	records adminv1.ReservationServiceClient
	sources adminv1.SourceServiceClient
}

func newSourceRig(t *testing.T, sources string) *sourceRig {
	t.Helper()
	return sourceRigOf(t, admintest.Sample(t), sources)
}

func sourceRigOf(t *testing.T, c *admintest.Cluster, sources string) *sourceRig {
	t.Helper()
	r := &sourceRig{Cluster: c, t: t}
	r.conn = admintest.Connect(t, r.Cluster)
	r.records, r.sources = adminv1.NewReservationServiceClient(r.conn), adminv1.NewSourceServiceClient(r.conn)
	r.configure(sources)
	return r
}

func (r *sourceRig) configure(sources string) {
	r.t.Helper()
	text := admintest.Source + "reservation-sources: [" + sources + "]\n"
	c, err := admintest.Parse(text)
	if err != nil {
		r.t.Fatal(err)
	}
	if result := r.Configure(c, text); result.Refusal != storage.Granted {
		r.t.Fatal(result.Detail)
	}
}

// tableOf expands rows such as "5=a" to the address 10.67.2.5 and a hardware address that ends in 0a. Rows
// with a comma stay as they are.
func tableOf(rows string) string {
	out := "address,hardware,os\n"
	for _, row := range strings.Fields(rows) {
		if a, device, short := strings.Cut(row, "="); short {
			row = fmt.Sprintf("10.67.2.%s,02:67:00:00:01:0%s", a, device)
		}
		out += row + "\n"
	}
	return out
}

func (r *sourceRig) deliver(source, table, accept string) (*adminv1.ImportReservationsResponse, error) {
	return r.records.ImportReservations(admintest.Deadline(r.t), &adminv1.ImportReservationsRequest{
		Table: []byte(table), Source: source, LeaveRefused: true, Accept: accept,
	})
}

func (r *sourceRig) must(source, rows string) *adminv1.ImportReservationsResponse {
	r.t.Helper()
	resp, err := r.deliver(source, tableOf(rows), "")
	if err != nil {
		r.t.Fatal(err)
	}
	return resp
}

// held lists the records of an owner in the notation of tableOf.
func (r *sourceRig) held(owner string) string {
	r.t.Helper()
	resp, err := r.records.ListReservations(admintest.Deadline(r.t), &adminv1.ListReservationsRequest{})
	if err != nil {
		r.t.Fatal(err)
	}
	var out []string
	for _, one := range resp.GetReservations() {
		if one.GetNumber() != 0 && one.GetSource() == owner {
			out = append(out, strings.TrimPrefix(one.GetAddress(), "10.67.2.")+"="+one.GetHardware()[0][16:])
		}
	}
	return strings.Join(out, " ")
}

func (r *sourceRig) want(owner, want string) {
	r.t.Helper()
	if got := r.held(owner); got != want {
		r.t.Fatalf("%q has %q, want %q", owner, got, want)
	}
}

func (r *sourceRig) index() (n uint64) {
	r.Read(func(v storage.View) { n = v.Index() })
	return n
}

func (r *sourceRig) status() *adminv1.Source {
	r.t.Helper()
	resp, err := r.sources.ListSources(admintest.Deadline(r.t), &adminv1.ListSourcesRequest{})
	if err != nil {
		r.t.Fatal(err)
	}
	return resp.GetSources()[0]
}

func TestSource_Rows(t *testing.T) {
	for _, c := range []struct{ name, rows, want, says string }{
		{"add, move and remove", "1=a 4=b 5=d", "1=a 4=b 5=d", "0 removed"},
		{"swap", "1=b 2=a 3=c", "1=b 2=a 3=c", ""},
		{"take the address of a removed record", "1=b 3=c", "1=b 3=c", ""},
		{"a device twice", "1=a 2=a 5=d", "1=a 2=b 5=d", "the device is also in row"},
		{"a bad address keeps the device's record", "10.67.2.x,02:67:00:00:01:0a 2=b", "1=a 2=b", "is not an address"},
		{"a bad identifier keeps the address's record", "10.67.2.1,none 2=b", "1=a 2=b", "is not a hardware address"},
		{"a row for nothing known prevents removals", "Traceback,error 5=d", "1=a 2=b 3=c 5=d", "is not an address"},
		{"no address", ",02:67:00:00:01:0a 2=b", "1=a 2=b", "the cluster chooses none"},
		{"outside the subnets", "10.68.0.5,02:67:00:00:01:0a 2=b", "1=a 2=b", "outside the subnets of the source"},
		{"a refused move keeps both records", "2=a 2=d", "1=a 2=b", "10.67.2.2 is also in row"},
		{"the address of a manual record", "8=a 2=b", "1=a 2=b", "already reserved"},
		{"a manual record differs", "10.67.2.8,02:67:00:00:01:08,linux 2=b", "2=b", "they differ in labels"},
		{"a manual record is equal", "8=8", "8=8", `source ""→"a"`},
		{"the record of another source", "9=9 2=b", "2=b", "comes from the source b"},
		{"the configuration file", "10.67.0.100,02:67:00:00:01:0a 2=b", "1=a 2=b", "is in the configuration file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newSourceRig(t, "{name: a, subnets: [10.67.2.0/16]}, {name: b}")
			r.must("a", "1=a 2=b 3=c")
			r.must("", "8=8")
			r.must("b", "9=9")
			if got := rowsOf(r.must("a", c.rows)); !strings.Contains(got, c.says) {
				t.Errorf("got\n%swant %q", got, c.says)
			}
			r.want("a", c.want)
			r.want("b", "9=9")
			if got, want := int(r.status().GetReservations()), strings.Count(c.want, "="); got != want {
				t.Errorf("the status counts %d reservations, want %d", got, want)
			}
			before := r.index()
			r.must("a", c.rows)
			if r.must("a", c.rows+" ,"); r.index() != before {
				t.Errorf("the same table again wrote %d entries", r.index()-before)
			}
		})
	}
}

func TestSource_Ownership(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	r.must("a", "1=a 2=b")
	ctx, first := admintest.Deadline(t), &adminv1.Reservation{Number: 1, Address: "10.67.2.1", Hardware: []string{"02:67:00:00:01:0f"}, Source: "a"}
	update := func() error {
		_, err := r.records.UpdateReservation(ctx, &adminv1.UpdateReservationRequest{
			Key: "10.67.2.1", Reservation: first, UpdateMask: &fieldmaskpb.FieldMask{Paths: []string{"hardware"}},
		})
		return err
	}
	refusesAll := func() {
		t.Helper()
		_, deleted := r.records.DeleteReservation(ctx, &adminv1.DeleteReservationRequest{Key: "10.67.2.1"})
		_, replaced := r.records.ChangeReservations(ctx, &adminv1.ChangeReservationsRequest{
			Changes: []*adminv1.ReservationChange{{Reservation: first}},
		})
		for i, got := range []any{update(), deleted, replaced, rowsOf(r.must("", "1=f"))} {
			if !strings.Contains(fmt.Sprint(got), "comes from the source a") {
				t.Errorf("way %d: got %v, want a refusal", i, got)
			}
		}
		r.want("a", "1=a 2=b")
	}
	refusesAll()

	for _, resume := range []bool{false, true} {
		_, err := r.sources.PauseSource(ctx, &adminv1.PauseSourceRequest{Name: "a", Resume: resume})
		if admintest.WantCode(t, err, codes.OK); resume {
			break
		}
		admintest.WantCode(t, update(), codes.OK)
		late := storage.ReservationChange{Delete: true}
		late.Record.Number, late.Record.Source = 2, "a"
		r.Apply(storage.ChangeReservations{Changes: []storage.ReservationChange{late}})
		r.want("a", "1=f 2=b")
	}
	r.must("a", "1=a 2=b")

	r.configure("{name: a, subnets: [10.67.2.2/32]}")
	r.want("", "1=a")
	r.configure("")
	r.want("", "1=a 2=b")
	r.configure("{name: a}")
	if result := r.Restore(); result.Refusal != storage.Granted {
		t.Fatal(result.Detail)
	}
	refusesAll()
	r.configure("")
	admintest.WantCode(t, update(), codes.OK)
}

func TestSource_LargeLossesWait(t *testing.T) {
	r := newSourceRig(t, "{name: a, max-removals: 2}")
	r.must("a", "1=a 2=b 3=c 4=d")
	// One removal, one move and one other device; 5=f is harmless, but 2=9 needs the move.
	resp := r.must("a", "6=b 3=e 4=d 5=f 2=9")
	if r.want("a", "1=a 2=b 3=c 4=d 5=f"); resp.GetWaiting() != 4 || resp.GetRefused() != 0 {
		t.Errorf("got %v, want 4 waiting rows", resp)
	}
	if _, alarms := admintest.AlarmRows(t, optionsOf(r.Cluster)); !strings.Contains(fmt.Sprint(alarms), resp.GetDigest()) {
		t.Errorf("no alarm names %s: %v", resp.GetDigest(), alarms)
	}
	_, err := r.deliver("a", tableOf("6=b 3=e 5=f 2=9"), resp.GetDigest())
	admintest.WantCode(t, err, codes.FailedPrecondition)
	_, err = r.deliver("a", tableOf("6=b 3=e 4=d 5=f 2=9 7=7"), resp.GetDigest())
	admintest.WantCode(t, err, codes.OK)
	if r.want("a", "2=9 3=e 4=d 5=f 6=b 7=7"); r.status().GetTrouble() != "" {
		t.Errorf("got %v, want no trouble", r.status())
	}

	r.configure("{name: a}")
	resp = r.must("a", "")
	r.want("a", "2=9 3=e 4=d 5=f 6=b 7=7")
	_, err = r.deliver("a", tableOf(""), resp.GetDigest())
	admintest.WantCode(t, err, codes.OK)
	r.want("a", "")
}

// machines returns a table of n machines, where machine i has the address number at(i).
func machines(n int, at func(int) int) string {
	var b strings.Builder
	b.WriteString("address,hardware,hostname,name,os\n")
	for i := range n {
		a := 512 + at(i)
		fmt.Fprintf(&b, "10.%d.%d.%d,02:68:00:%02x:%02x:%02x,host-%d,\"Host %d\",debian\n", 67+a>>16, a>>8&255, a&255, i>>16, i>>8&255, i&255, i, i)
	}
	return b.String() + "# end\n"
}

// By default a table may lose 10 %. Swaps succeed although the changes need several commands.
func TestSource_LargeTable(t *testing.T) {
	r, n := newSourceRig(t, "{name: a}"), 2400
	same := func(i int) int { return i }
	for _, c := range []struct {
		table  string
		accept bool
		want   string
	}{
		{machines(n, same), false, "2400 0 0 0 in 2"},
		{machines(n, func(i int) int { return n - 1 - i }), true, "0 2400 0 0 in 2"},
		{machines(n-240, func(i int) int { return n - 1 - i }), false, "0 0 240 0 in 1"},
		{machines(n-240-217, func(i int) int { return n - 1 - i }), false, "0 0 0 217 in 0"},
	} {
		resp, err := r.deliver("a", c.table, "")
		if c.accept {
			resp, err = r.deliver("a", c.table, resp.GetDigest())
		}
		got := fmt.Sprint(resp.GetAdded(), resp.GetChanged(), resp.GetRemoved(), resp.GetWaiting(), " in ", resp.GetSteps())
		if err != nil || got != c.want {
			t.Fatalf("added, changed, removed, waiting: got %s, %v; want %s", got, err, c.want)
		}
	}
}

// The additions of a wrong table do not raise the limit for its removals.
func TestSource_LossesKeepWaiting(t *testing.T) {
	r, same := newSourceRig(t, "{name: a}"), func(i int) int { return i }
	wrong := strings.ReplaceAll(machines(200, func(i int) int { return 100 + i }), "02:68", "02:69")
	for i, table := range []string{machines(12, same), wrong, "# another text\n" + wrong} {
		if resp, err := r.deliver("a", table, ""); err != nil || int(resp.GetWaiting()) != 12*min(i, 1) {
			t.Errorf("table %d: %d rows wait, and %d were removed: %v", i, resp.GetWaiting(), resp.GetRemoved(), err)
		}
	}
}

// Random tables and manual changes: a table without refusals is the result, manual records change only by
// hand, and no record is lost whose address and device are still in the table.
func TestSource_Model(t *testing.T) {
	bulk.Postpone(t)
	r, random := newSourceRig(t, "{name: a, max-removals: 1000}"), rand.New(rand.NewPCG(6, 7))
	row := func() string { return fmt.Sprintf("%d=%x", 1+random.IntN(9), 1+random.IntN(12)) }
	for range 100 {
		before := r.held("a")
		if random.IntN(4) == 0 {
			r.must("", row())
		} else {
			_, _ = r.records.DeleteReservation(admintest.Deadline(t), &adminv1.DeleteReservationRequest{Key: "10.67.2." + row()[:1]})
		}
		r.want("a", before)
		table, manual := map[string]bool{row(): true, row(): true}, strings.Fields(r.held(""))
		for _, old := range strings.Fields(before) {
			if random.IntN(2) == 0 {
				table[old] = true
			}
		}
		list := slices.Sorted(maps.Keys(table))
		resp := r.must("a", strings.Join(list, " "))
		if resp.GetRefused() == 0 {
			r.want("a", strings.Join(list, " "))
		}
		now := strings.Fields(r.held("a"))
		if again := r.must("a", strings.Join(list, " ")+" #,compared"); again.GetSteps() > 0 {
			t.Fatalf("%q and the table %q gave %q, and then\n%s", before, list, now, rowsOf(again))
		}
		r.want("", strings.Join(slices.DeleteFunc(manual, func(m string) bool { return table[m] && slices.Contains(now, m) }), " "))
		for _, old := range strings.Fields(before) {
			if table[old] && !slices.Contains(now, old) {
				t.Fatalf("%s was lost: %q and the table %q gave %q", old, before, list, now)
			}
		}
	}
}

// A damaged row neither changes its own reservation nor removes another one.
func TestSource_DamagedRows(t *testing.T) {
	const a, b, c = "10.67.2.1,02:67:00:00:01:0a,", "10.67.2.2,02:67:00:00:01:0b,", "10.67.2.3,02:67:00:00:01:0c,"
	for _, test := range []struct{ rows, says string }{
		{"#N/A,02:67:00:00:01:0a,x\n" + b + "x\n" + c + "ü", "is not an address"},
		{"#REF!,#REF!,x\n" + b + "x\n" + c + "ü", "is not an address"},
		{a + "Smith, John\n" + b + "x,\n" + c + "ü", "more cells than headings"},
		{a + "\"19 inch\n" + b + "x\n" + c + "rack 19\"", "contains other rows"},
		{a + "M\xfcller\n" + b + "x\n" + c + "ü", "not UTF-8"},
		{a + "x\x00\n" + b + "x\n" + c + "ü", "not UTF-8"},
	} {
		r := newSourceRig(t, "{name: a}")
		r.must("a", a+"x "+b+"x "+c+"ü")
		resp, err := r.deliver("a", "address,hardware,os\n"+test.rows+"\n# a remark, with commas, too\n", "")
		if got := rowsOf(resp); resp.GetSteps() > 0 || resp.GetRefused() != 1 || !strings.Contains(got, test.says) {
			t.Errorf("%q: %v; got\n%swant only a refusal with %q", test.rows, err, got, test.says)
		}
	}
}

// An inventory with many refused rows is not followed, although every answer is a table.
func TestSource_ManyRefusedRows(t *testing.T) {
	r, all := newSourceRig(t, "{name: a}"), machines(200, func(i int) int { return i })
	for _, bad := range []int{0, 20, 21, 0, 200} {
		_, err := r.deliver("a", strings.Replace(all, ",02:68", ",zz:68", bad), "")
		if trouble := r.status().GetTrouble(); err != nil || (trouble != "") != (bad > 20) {
			t.Errorf("%d bad rows: %v; the trouble is %q", bad, err, trouble)
		}
	}
}

// Host names, columns of labels, and the removals of the last minutes count as losses. An empty label does not.
func TestSource_OtherLossesWait(t *testing.T) {
	same := func(i int) int { return i }
	all := machines(30, same)
	for name, c := range map[string]struct {
		tables  []string
		waiting int32
	}{
		"no host names":  {[]string{regexp.MustCompile(`host-\d+`).ReplaceAllString(all, "")}, 30},
		"no column":      {[]string{strings.NewReplacer(",os\n", "\n", ",debian", "").Replace(all)}, 30},
		"an empty label": {[]string{strings.ReplaceAll(all, "debian", "")}, 0},
		"in steps":       {[]string{machines(24, same), machines(20, same), machines(19, same)}, 1},
	} {
		r := newSourceRig(t, "{name: a}")
		var resp *adminv1.ImportReservationsResponse
		for _, table := range append([]string{all}, c.tables...) {
			var err error
			resp, err = r.deliver("a", table, "")
			admintest.WantCode(t, err, codes.OK)
		}
		if resp.GetWaiting() != c.waiting {
			t.Errorf("%s: %d rows wait, want %d", name, resp.GetWaiting(), c.waiting)
		}
	}
}
