package devicetable_test

import (
	"strings"
	"testing"

	"port67/server/admin/devicetable"
)

func TestRead_Comments(t *testing.T) {
	const rows = "#10.67.0.1,02:67:00:00:00:01\n10.67.0.2,02:67:00:00:00:02\n# retired, see the list\n"
	for _, head := range []string{"", "ip,mac\n", "# ip,mac\n"} {
		got, err := devicetable.Read([]byte(head+rows), devicetable.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if len(got.Rows) != 1 || got.Rows[0].Reservation.GetAddress() != "10.67.0.2" ||
			!strings.HasPrefix(strings.Join(got.Remarks, ""), "2 rows were skipped") {
			t.Errorf("%q: got %v and %q, want only 10.67.0.2 and a remark", head, got.Rows, got.Remarks)
		}
	}
}

func TestRead_Workbook(t *testing.T) {
	for file, want := range map[string]string{
		"PK\x03\x04\x00xl/worksheets/a.xml":                "an Excel workbook: save the sheet as CSV",
		"PK\x03\x04\x00vnd.oasis.opendocument.spreadsheet": "an OpenDocument workbook: save",
		"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\x00":             "an Excel workbook (.xls",
	} {
		if _, err := devicetable.Read([]byte(file), devicetable.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", file, err, want)
		}
	}
}
