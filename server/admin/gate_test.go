package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/config"
)

// changeable returns the revision of the configuration, and all records.
func changeable(c *admintest.Cluster) (state string) {
	c.Read(func(v storage.View) {
		state = fmt.Sprint("revision ", v.Revision())
		for r := range v.Reservations().All(0) {
			state += fmt.Sprintf(", %+v", r)
		}
	})
	return state
}

// wantGate expects that a call and its dry run are refused, name finalize, and change nothing. The same call
// must succeed once the cluster has the feature level.
func (r *apiRig) wantGate(level uint32, method, request string) {
	r.t.Helper()
	before := changeable(r.Cluster)
	for _, dry := range []string{" validate_only: true", ""} {
		_, err := r.call(admintest.Deadline(r.t), method, request+dry)
		got := admintest.WantCode(r.t, err, codes.FailedPrecondition).Message()
		if !strings.Contains(got, fmt.Sprintf("needs feature level %d,", level)) ||
			!strings.Contains(got, "dhcpctl cluster upgrade finalize") {
			r.t.Errorf("%s%s: got %q, want level %d and finalize", method, dry, got, level)
		}
	}
	if got := changeable(r.Cluster); got != before {
		r.t.Errorf("got %s, want %s", got, before)
	}
	admintest.Raise(r.t, r.Cluster, level)
	_, err := r.call(admintest.Deadline(r.t), method, request)
	admintest.WantCode(r.t, err, codes.OK)
	if changeable(r.Cluster) == before {
		r.t.Errorf("at level %d: got no change, want one", level)
	}
}

// A change of reservations has one form, so a cluster below the level of that form refuses the change.
func TestGate_Reservations(t *testing.T) {
	const (
		create, update = "CreateReservation", "UpdateReservation"
		device         = `address: "10.67.0.101" hardware: "02:67:00:00:00:02"`
		plain          = `reservation {` + device + `}`
		bootFile       = ` settings: '{"boot_file":"x.efi"}'`
		key            = `key: "10.67.0.101" `
	)
	for name, c := range map[string]struct {
		level           uint32
		hasRecord       bool
		method, request string
	}{
		"record":  {feature.Records, false, create, plain},
		"comment": {feature.Records, false, create, plain + ` comment: "why"`},
		"table": {
			feature.Records, false, "ImportReservations", `table: "ip,mac\n10.67.0.101,02:67:00:00:00:02\n"`,
		},
		"options": {
			feature.RecordOptions, false, create,
			`reservation {` + device + ` options {name: "routers" value: "10.67.0.2"}}`,
		},
		"in the file":    {feature.AddedHosts, false, create, `reservation {` + device + ` rarp: true}`},
		"program's host": {feature.AddedHosts, false, create, plain + ` settings: "{}"`},
		"settings":       {feature.AddedHosts, false, create, plain + bootFile},
		"managed":        {feature.AddedHosts, false, "ChangeReservations", `changes {managed: true ` + plain + `}`},
		"managed deletion": {
			feature.AddedHosts, true, "ChangeReservations", `changes {managed: true delete: true reservation {number: 1}}`,
		},
		"new settings": {feature.AddedHosts, true, update, key + plain + ` update_mask {paths: "address"}` + bootFile},
		"move to the file": {
			feature.AddedHosts, true, update, key + `reservation {rarp: true} update_mask {paths: "rarp"}`,
		},
		"move without an address": {
			feature.AddedHosts, true, update, key + `reservation {} update_mask {paths: "address"}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newAPIRig(t, c.level-1)
			if c.hasRecord {
				_, err := r.call(admintest.Deadline(t), create, plain)
				admintest.WantCode(t, err, codes.OK)
			}
			r.wantGate(c.level, c.method, c.request)
		})
	}
}

// A draft has the form lease: 3h at every level, so a lower level refuses its text.
func TestGate_SingleLeaseTime(t *testing.T) {
	r := newAPIRig(t, feature.SingleLease-1)
	draft, err := adminv1.NewSubnetServiceClient(r.conn).DraftSubnet(admintest.Deadline(t), &adminv1.DraftSubnetRequest{
		Prefix: "10.69.0.0/24", LeaseTime: "3h", SingleLeaseTime: true,
	})
	admintest.WantCode(t, err, codes.OK)
	r.wantGate(feature.SingleLease, "ApplyConfig", fmt.Sprintf("source: %q", draft.GetSource()))
}

// A file does not remove a host that Kea's API of an earlier release has added. That host needs the key keep.
func TestGate_FileWithoutAHostOfKea(t *testing.T) {
	r := newAPIRig(t, feature.AddedHosts-1)
	source := admintest.Source + "reservations: [{hardware: '02:67:00:00:00:02', hostname: door}]\n"
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	r.Apply(storage.SetConfig{Expected: 1, Config: conf, Source: source, Comment: "reservation-add"})
	r.wantGate(feature.AddedHosts, "ApplyConfig", fmt.Sprintf("source: %q", admintest.Source))
	var got []config.Reservation
	r.Read(func(v storage.View) { got = v.Config().Config.Reservations })
	if len(got) != 1 || !got[0].Keep {
		t.Errorf("got %+v, want the host with the key keep", got)
	}
}
