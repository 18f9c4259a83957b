package devicetable

import (
	"fmt"
	"strings"
	"testing"
)

func TestReadBlocks(t *testing.T) {
	const both = "02:67:00:00:00:01 Büro 12|b8:27:eb:* |"
	for table, want := range map[string]string{
		"hardware,reason\n02:67:00:00:00:01,Büro 12\nb8:27:eb:*,\n":                        both,
		"Barred\r\n\r\nReason;MAC address\r\nB\xfcro 12;0267.0000.0001\r\n;B827EB*\r\n":    both,
		"#TYPE x\nList,MacAddress,Description\nDeny,026700000001,Büro 12\nDeny,B8-27-EB-*": both,
		"02-67-00-00-00-01\t\"Büro\n12\"\nb8:27:eb:*\n":                                    both,
		"# Barred\n02:67:00:00:00:01 Büro 12\nb8:27:eb:*\n":                                both,
		"02:67:00:00:00:01 # Büro 12\nb8:27:eb:*\n":                                        both,
		"b8:27:eb:*\n02:67:00:00:00:01;x\n":                                                "b8:27:eb:* |02:67:00:00:00:01 x|",

		"mac\n02:67:00:00:00:01\n02:67:00:00:00\n":   `row 3: "02:67:00:00:00" is not a hardware address`,
		"mac\n2.67E+10\n":                            "lost digits",
		"mac\nb8:2*\n":                               "is not a vendor prefix",
		"mac,reason\n,lost\n":                        "row 2: no hardware address",
		"mac,reason\n026700000001,lost, or stolen\n": "row 2: more cells than columns",
		"List,MacAddress\nAllow,026700000001\n":      "row 2: the device is on the allow list",
		"mac,wifi mac\n026700000001,026700000002\n":  "several columns",
		"02:67:00:00:00,a\n02:67:00:00:00:02,b\n":    "no column for hardware addresses",
		"mac\n": "no row below the headings",
		"026700000001," + strings.Repeat("x", 201) + "\n": "the maximum is 200",
	} {
		rows, _, err := ReadBlocks([]byte(table))
		got := ""
		for _, row := range rows {
			got += fmt.Sprint(row.ID, " ", row.Reason, "|")
		}
		if got != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %q, %v; want %q", table, got, err, want)
		}
	}
}

func FuzzReadBlocks(f *testing.F) {
	f.Add([]byte("hardware;reason\n02:67:00:00:00:01;\"a\nb\"\nb8:27:eb:*\n"))
	f.Fuzz(func(t *testing.T, table []byte) {
		rows, _, _ := ReadBlocks(table)
		for _, row := range rows {
			if row.ID.Value == "" || strings.Contains(row.Reason, "\n") {
				t.Errorf("got %+v, want an identifier and a reason of one line", row)
			}
		}
	})
}
