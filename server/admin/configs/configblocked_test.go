package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// withReserved returns the sample configuration with more reservations in its first subnet.
func withReserved(reservations ...string) string {
	const list, item = "    reservations:", "\n      - "
	return strings.Replace(admintest.Source, list, list+item+strings.Join(reservations, item), 1)
}

func TestDiffConfig_NamesBlockedAddresses(t *testing.T) {
	const old, gone = admintest.Source, "identity: {old-device-gone: on}\n"
	newCard := strings.Replace(old, "00:00:01", "00:00:77", 1)
	released := withReserved("{address: 10.67.1.6, hardware: 02:67:00:00:00:77}")
	for name, tt := range map[string]struct {
		before, after, holder string
		down, freed           bool
	}{
		"new card":           {before: old, after: newCard, holder: "01"},
		"released":           {before: old, after: released, holder: "06"},
		"own lease":          {before: old, after: strings.Replace(released, ":77", ":06", 1)},
		"other change":       {before: released, after: strings.Replace(released, "1h", "2h", 1)},
		"being freed":        {before: gone + old, after: gone + newCard, freed: true},
		"setting turned on":  {before: old, after: gone + newCard, freed: true},
		"setting turned off": {before: gone + old, after: newCard, holder: "01"},
		"lease from a pool":  {before: gone + old, after: gone + released, holder: "06"},
		"node down":          {before: gone + old, after: gone + newCard, holder: "01", down: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := &admintest.ThirdDown{Cluster: admintest.Sample(t)}
			client := adminv1.NewConfigServiceClient(admintest.Connect(t, c))
			earlier, err := client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: tt.after})
			admintest.WantCode(t, err, codes.OK)
			_, err = client.ApplyConfig(admintest.Deadline(t), &adminv1.ApplyConfigRequest{Source: tt.before})
			admintest.WantCode(t, err, codes.OK)
			c.Apply(admintest.Bind(admintest.Client(1, ""), "10.67.0.0/16", "10.67.0.100"))
			c.Down.Store(tt.down)
			for _, req := range []*adminv1.DiffConfigRequest{{Source: tt.after}, {RollbackRevision: earlier.GetRevision()}} {
				diff, err := client.DiffConfig(admintest.Deadline(t), req)
				switch {
				case tt.freed:
					admintest.WantWords(t, diff.GetWarnings(), err, "frees 10.67.0.100", "has not released")
				case tt.holder != "":
					admintest.WantWords(t, diff.GetWarnings(), err, "booked for 02:67:00:00:00:"+tt.holder, " UTC", "--old-device-gone")
				case err != nil || len(diff.GetWarnings()) > 0:
					t.Errorf("got %q, %v; want no warning", diff.GetWarnings(), err)
				}
				if len(diff.GetConflicts()) > 0 {
					t.Errorf("got %q, want nothing to confirm", diff.GetConflicts())
				}
			}
		})
	}
}

func TestDiffConfig_CountsFurtherBlockedAddresses(t *testing.T) {
	c := admintest.Sample(t)
	var lines []string
	for n := uint8(20); n < 45; n++ {
		c.Apply(admintest.Bind(admintest.Client(n, ""), "10.67.0.0/16", fmt.Sprint("10.67.1.", n)))
		lines = append(lines, fmt.Sprintf("{address: 10.67.1.%d, hardware: 02:67:00:00:01:%[1]d}", n))
	}
	diff, err := adminv1.NewConfigServiceClient(admintest.Connect(t, c)).DiffConfig(admintest.Deadline(t),
		&adminv1.DiffConfigRequest{Source: withReserved(lines...)})
	admintest.WantWords(t, diff.GetWarnings(), err, "25 reserved addresses")
	if n := len(diff.GetWarnings()); n != 11 {
		t.Errorf("got %d warnings, want 11", n)
	}
}
