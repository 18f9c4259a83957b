package devicetable

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
)

// FuzzRead checks that Read does not panic, and that valid rows survive a round trip through Write and Read.
func FuzzRead(f *testing.F) {
	f.Add([]byte("sep=;\nip;mac;name;site\n10.67.0.5;02-67-00-00-00-01;\"a\nb\";x\n"))
	f.Add([]byte("10.67.0.5\t026700000001\n"))
	f.Add([]byte("\"ClientId\",\"ScopeId\",\"Name\"\n\"ff-1\",\"10.67.0.0\",\"a b\"\n"))
	f.Add([]byte("header-fixedaddress,ip_address*,EA-x\nfixedaddress,::1,=2\n"))
	f.Add([]byte("02:67:00:00:00:01 10.67.0.5 a b # c\n"))
	f.Add([]byte("host_ip,ipv6,bmc_mac,host_mac,Label:x,pwd\n10.67.0.5,,,02:67:00:00:00:01,\x1b,a\n"))
	f.Add([]byte("header-fixedaddress ip_address mac_address\nfixedaddress ::1 026700000001 a # x\n"))
	f.Fuzz(func(t *testing.T, file []byte) {
		_, _ = Read(file, Options{Whole: true}) // It must not panic.
		first, err := Read(file, Options{})
		if err != nil {
			return
		}
		var sound []*adminv1.Reservation
		for _, r := range first.Rows {
			clients := len(r.Reservation.GetHardware()) + len(r.Reservation.GetClientId())
			if len(r.Problems) == 0 && clients > 0 {
				sound = append(sound, r.Reservation)
			}
		}
		if len(sound) == 0 {
			return
		}
		var again bytes.Buffer
		if err := Write(&again, sound); err != nil {
			t.Fatal(err)
		}
		second, err := Read(again.Bytes(), Options{})
		if err != nil || len(second.Rows) != len(sound) {
			t.Fatalf("%d rows became %v, %v:\n%s", len(sound), second, err, again.String())
		}
		for i, want := range sound {
			want.Name, want.Note = csvfile.Cell(want.GetName()), csvfile.Cell(want.GetNote())
			if got := second.Rows[i]; len(got.Problems) > 0 || !proto.Equal(got.Reservation, want) {
				t.Errorf("got %v, want %v, from\n%s", got, want, again.String())
			}
		}
	})
}
