package main

import (
	"bytes"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

// Clients choose their host names, so a spreadsheet must not evaluate a host name as a formula.
func TestWriteLeaseTable_NoFormula(t *testing.T) {
	for name, want := range map[string]string{
		"=cmd|' /C calc'!A0": "'=cmd|' /C calc'!A0", "-1": "'-1", "@x": "'@x", "laptop": "laptop", "": "",
	} {
		var out bytes.Buffer
		if err := writeLeaseTable(&out, []*adminv1.Lease{{Address: "10.67.1.5", Hostname: name}}); err != nil {
			t.Fatal(err)
		}
		head, row, _ := strings.Cut(out.String(), "\n")
		columns, cells := strings.Split(head, ","), strings.Split(strings.TrimSpace(row), ",")
		for i, c := range columns {
			if c == "hostname" && cells[i] != want {
				t.Errorf("host name %q became %q, want %q", name, cells[i], want)
			}
		}
	}
}
