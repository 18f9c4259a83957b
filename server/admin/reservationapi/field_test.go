package reservationapi

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/reservation"
)

// Each field reaches the API. A record either stores the field, or the field is marked and refused.
func TestFields_StoredOrRefused(t *testing.T) {
	for _, f := range Fields() {
		var e, back Entry
		want := []string{"x"}
		switch v := f.InEntry(&e).(type) {
		case *string:
			*v = "x"
		case *[]string:
			*v = want
		case *bool:
			*v, want = true, []string{"yes"}
		case *netip.Addr:
			*v, want = netip.MustParseAddr("10.67.0.5"), []string{"10.67.0.5"}
		case *netip.Prefix:
			*v, want = netip.MustParsePrefix("2001:db8::/56"), []string{"2001:db8::/56"}
		case *[][]byte:
			*v, want = [][]byte{{0x67}}, []string{"67"}
		case *[]reservation.Label:
			*v, want = []reservation.Label{{Key: "rack", Value: "b12"}}, []string{"rack=b12"}
		default:
			t.Fatalf("%s has the type %T, which Kind does not know", f.Name, v)
		}
		if got := f.Values(e.Message()); !slices.Equal(got, want) {
			t.Errorf("%s is %q in the API, want %q", f.Name, got, want)
		}
		var written reservation.Record
		e.Store(&written)
		r, err := reservation.Parse(written.Append(nil))
		back.Load(&r)
		if stored := err == nil && reflect.DeepEqual(back, e); stored == f.FileOnly {
			t.Errorf("%s: stored in a record is %v, and so is FileOnly: see Record.stored", f.Name, stored)
		}
		if why := WhyNoRecord(e.Message()); (why != "") != f.FileOnly {
			t.Errorf("%s: FileOnly is %v, but WhyNoRecord returns %q", f.Name, f.FileOnly, why)
		}
		if e.Load(&reservation.Record{}); !reflect.DeepEqual(e, Entry{}) {
			t.Errorf("%s keeps its value when an empty record is loaded", f.Name)
		}
	}
}

// A message has nothing of the record before it.
func TestConverter(t *testing.T) {
	c := NewConverter()
	for _, want := range [][2]string{{"10.67.0.0/16", "a"}, {"10.67.0.0/16", ""}, {"10.68.0.0/16", "b"}, {"", ""}} {
		subnet, _ := netip.ParsePrefix(want[0])
		m := c.Message(&reservation.Record{Subnet: subnet, Name: want[1]})
		if got := [2]string{m.GetSubnet(), m.GetName()}; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhyInFile(t *testing.T) {
	type request = adminv1.CreateReservationRequest
	two := []string{"01", "02"}
	for i, c := range []struct {
		change func(*request, *adminv1.Reservation)
		want   string
	}{
		{func(*request, *adminv1.Reservation) {}, ""},
		{func(q *request, _ *adminv1.Reservation) { q.Comment = "why" }, ""},
		{func(q *request, _ *adminv1.Reservation) { q.ExpectedRevision = new(uint64) }, "the request expects a revision"},
		{func(_ *request, r *adminv1.Reservation) { r.Subnet = Global }, "only the file supports the subnet global"},
		{func(_ *request, r *adminv1.Reservation) { r.Class = two }, "only the file supports class"},
		{func(_ *request, r *adminv1.Reservation) { r.Prefix = "2001:db8::/56" }, "only the file supports prefix"},
		{func(_ *request, r *adminv1.Reservation) { r.Rarp = true }, "only the file supports rarp"},
		{func(_ *request, r *adminv1.Reservation) { r.CircuitId = two }, "only the file supports several values of circuit_id"},
		{func(_ *request, r *adminv1.Reservation) { r.RemoteId = two }, "only the file supports several values of remote_id"},
		{func(_ *request, r *adminv1.Reservation) { r.RelayId = two }, "only the file supports several values of relay_id"},
		{func(_ *request, r *adminv1.Reservation) { r.RelayId, r.ClientId = two[:1], two }, ""},
		{func(_ *request, r *adminv1.Reservation) { r.Address = "" }, "it has neither an address nor a host name"},
		{func(_ *request, r *adminv1.Reservation) { r.Address, r.Hostname = "", "printer" }, ""},
		{func(q *request, r *adminv1.Reservation) { r.Address, q.ChooseAddress = "", true }, ""},
	} {
		req := &request{Reservation: &adminv1.Reservation{Address: "10.67.0.5"}}
		c.change(req, req.GetReservation())
		if got := WhyInFile(req); got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
